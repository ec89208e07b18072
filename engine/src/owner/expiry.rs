//! Finds the records that have history older than their workspace's retention period, and asks them
//! to [expire](crate::expiry) it.

use super::Shard;
use super::audiences::decide;
use crate::actions::scheduler::turns;
use crate::expiry::{self, Trim};
use crate::linking::route::Router;
use crate::request::{CustomerKey, Input};
use crate::shard::leader::context::ShardContext;
use crate::shard::queries::read::ReadError;
use crate::{audience, limits};
use sojourn_journey::customers::customer::Run;
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::{Span, Time};
use std::time::Duration;
use tokio::time::Instant;

/// The maximum number of expiries per record in one retention period, because each expiry stores a
/// copy of the record.
const STEPS: i64 = 10;
/// The interval between scans of the shard. An incomplete scan is retried sooner.
const ROUND: Span = Span::from_seconds(86_400);
const RETRY: Span = Span::from_seconds(600);
/// How often the clock is checked. One long sleep would miss a jump in the node's time.
const TICK: Duration = Duration::from_secs(1);
/// How many buckets are read at a time.
const PAGE: usize = 512;
/// How many records expire concurrently. Each reads its history on a separate thread, whose heap
/// does not shrink afterwards.
const TOGETHER: usize = 4;

struct Due {
    key: CustomerKey,
    cutoff: Time,
    /// The executions that have left the record, and where they went.
    moved: Vec<(ExecutionId, Identifier)>,
}

/// Scans the shard daily while this node owns it, and at once when a retention period changes.
pub(super) async fn run(shard: &Shard) {
    let context = &shard.context;
    let mut catalog = context.decides_with();
    let mut known = Vec::new();
    let mut quiet = Time(0)..Time(0);
    loop {
        let periods = periods(context);
        if periods.is_empty() {
            known.clear();
            // This cannot fail, because the context holds the sender.
            let _ = catalog.changed().await;
            continue;
        }
        if let Some(now) = context.env.clock.confirmed()
            && (periods != known || !quiet.contains(&now))
        {
            let is_complete = round(shard).await.unwrap_or_else(|error| {
                tracing::error!(shard = shard.number, error, "cannot search for expired history");
                false
            });
            known = periods;
            quiet = now..now.plus(if is_complete { ROUND } else { RETRY });
        }
        tokio::time::sleep(TICK).await;
    }
}

fn periods(context: &ShardContext) -> Vec<(String, u32)> {
    let view = context.view();
    view.workspaces
        .iter()
        .filter_map(|(name, space)| Some((name.clone(), space.history_days?)))
        .collect()
}

/// Scans every record once, and returns whether all due expiries succeeded.
async fn round(shard: &Shard) -> Result<bool, String> {
    let context = &shard.context;
    let mut next = Some(0);
    let mut is_complete = true;
    while let Some(from) = next {
        let reader = context.clone();
        let read = move || find_due(&reader, from).map_err(|e| e.to_string());
        let read = async { context.env.executor.blocking(read).await };
        let (found, after) = turns::take(shard.runner.turns(), read).await.flatten()?;
        for chunk in found.chunks(TOGETHER) {
            let mut inputs = Vec::new();
            for due in chunk {
                inputs.push((due.key.clone(), Input::Expire(released(context, due).await)));
            }
            is_complete &= decide(shard, inputs).await;
        }
        next = after;
    }
    Ok(is_complete)
}

/// The records of one page that are due, and the start of the next page. Blocks.
fn find_due(context: &ShardContext, from: u64) -> Result<(Vec<Due>, Option<u64>), ReadError> {
    let mut found = Vec::new();
    let next = audience::scan_records(context, from, PAGE, &mut |hash, record| {
        let Some((period, cutoff)) = expiry::cutoff(context, &record.workspace) else {
            return Ok(());
        };
        let previous = record.expired.as_ref().map_or(0, |expired| expired.cutoff);
        if (cutoff.0 - previous).abs() < period.0 / STEPS {
            return Ok(());
        }
        // Damaged history must not hold up the other records.
        let boundary = expiry::boundary(context, hash, record, cutoff).inspect_err(|error| {
            tracing::error!(shard = context.shard, %error, "cannot read a customer's old history");
        });
        let has_old = matches!(boundary, Ok(Some(_)));
        let kept = Trim::new(record).kept;
        let moved = record.linking.moved.clone();
        if moved.iter().any(|(id, _)| kept.contains(id)) || has_old {
            found.push(Due { key: CustomerKey::of(hash, record), cutoff, moved });
        }
        Ok(())
    })?;
    Ok((found, next))
}

/// The executions that moved to another record and ended before the cutoff. This is looked up
/// before the expiry is requested: a record that asked while handling it could deadlock with the
/// other record reading its history.
async fn released(context: &ShardContext, due: &Due) -> Vec<ExecutionId> {
    let workspace = &*due.key.workspace;
    let mut released = Vec::new();
    let Some(records) = context.remote.records() else {
        return released;
    };
    for (id, to) in &due.moved {
        let mut router = Router::new(&*records, workspace, Instant::now() + limits::DEADLINE);
        let Ok(end) = router.resolve(to).await else {
            break;
        };
        let is_needed = |run: &Run| {
            run.id(workspace, &end.customer.key) == *id
                && run.ended.is_none_or(|at| at >= due.cutoff)
        };
        released.extend((!end.customer.runs.iter().any(is_needed)).then_some(*id));
    }
    released
}
