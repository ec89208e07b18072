//! Finds the records that have history older than their workspace's retention period, and asks them
//! to [expire](crate::expiry) it.

use super::Shard;
use super::audiences::submit_all;
use crate::actions::scheduler::turns;
use crate::expiry;
use crate::linking::route::Router;
use crate::request::{CustomerInput, CustomerKey};
use crate::shard::leader::context::ShardContext;
use crate::shard::queries::read::ReadError;
use crate::shard::replica::trim::HistoryTrim;
use crate::{audience, limits};
use sojourn_journey::customers::customer::Run;
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::{Span, Time};
use std::time::Duration;
use tokio::time::Instant;

/// The maximum number of expiries per record in one retention period, because each expiry stores a
/// copy of the record.
const MAX_EXPIRIES_PER_PERIOD: i64 = 10;
/// The interval between scans of the shard. An incomplete scan is retried sooner.
const SCAN_INTERVAL: Span = Span::from_seconds(86_400);
const RETRY_DELAY: Span = Span::from_seconds(600);
/// How often the clock is checked. One long sleep would miss a jump in the node's time.
const CLOCK_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How many buckets are read at a time.
const BUCKETS_PER_PAGE: usize = 512;
/// How many records expire concurrently. Each reads its history on a separate thread, whose heap
/// does not shrink afterwards.
const MAX_CONCURRENT_EXPIRIES: usize = 4;

struct DueExpiry {
    key: CustomerKey,
    cutoff: Time,
    /// The executions that have left the record, and where they went.
    moved: Vec<(ExecutionId, Identifier)>,
}

/// Scans the shard daily while this node owns it, and at once when a retention period changes.
pub(super) async fn run(shard: &Shard) {
    let context = &shard.context;
    let mut catalog = context.watch_catalog_position();
    let mut known = Vec::new();
    let mut quiet = Time(0)..Time(0);
    loop {
        let periods = retention_days_by_workspace(context);
        if periods.is_empty() {
            known.clear();
            // This cannot fail, because the context holds the sender.
            let _ = catalog.changed().await;
            continue;
        }
        if let Some(now) = context.env.clock.confirmed_now()
            && (periods != known || !quiet.contains(&now))
        {
            let is_complete = expire_due_records(shard).await.unwrap_or_else(|error| {
                tracing::error!(shard = shard.number, error, "cannot search for expired history");
                false
            });
            known = periods;
            quiet = now..now.plus(if is_complete { SCAN_INTERVAL } else { RETRY_DELAY });
        }
        tokio::time::sleep(CLOCK_POLL_INTERVAL).await;
    }
}

fn retention_days_by_workspace(context: &ShardContext) -> Vec<(String, u32)> {
    let view = context.view();
    view.workspaces
        .iter()
        .filter_map(|(name, space)| Some((name.clone(), space.history_days?)))
        .collect()
}

/// Scans every record once, and returns whether all due expiries succeeded.
async fn expire_due_records(shard: &Shard) -> Result<bool, String> {
    let context = &shard.context;
    let mut next = Some(0);
    let mut is_complete = true;
    while let Some(from) = next {
        let reader = context.clone();
        let read = move || find_due(&reader, from).map_err(|e| e.to_string());
        let read = async { context.env.executor.blocking(read).await };
        let (found, after) =
            turns::run_in_turn(shard.runner.timer_turn_semaphore(), read).await.flatten()?;
        for chunk in found.chunks(MAX_CONCURRENT_EXPIRIES) {
            let mut inputs = Vec::new();
            for due in chunk {
                inputs.push((
                    due.key.clone(),
                    CustomerInput::Expire(expired_moved_executions(context, due).await),
                ));
            }
            is_complete &= submit_all(shard, inputs).await;
        }
        next = after;
    }
    Ok(is_complete)
}

/// The records of one page that are due, and the start of the next page. Blocks.
fn find_due(context: &ShardContext, from: u64) -> Result<(Vec<DueExpiry>, Option<u64>), ReadError> {
    let mut found = Vec::new();
    let next = audience::scan_records(context, from, BUCKETS_PER_PAGE, &mut |hash, record| {
        let Some((period, cutoff)) = expiry::cutoff(context, &record.workspace) else {
            return Ok(());
        };
        let previous = record.expired.as_ref().map_or(0, |expired| expired.cutoff);
        if (cutoff.0 - previous).abs() < period.0 / MAX_EXPIRIES_PER_PERIOD {
            return Ok(());
        }
        // Damaged history must not hold up the other records.
        let boundary = expiry::expired_history_end(context, hash, record, cutoff).inspect_err(|error| {
            tracing::error!(shard = context.shard, %error, "cannot read a customer's old history");
        });
        let has_old = matches!(boundary, Ok(Some(_)));
        let kept = HistoryTrim::new(record).kept;
        let moved = record.linking.moved.clone();
        if moved.iter().any(|(id, _)| kept.contains(id)) || has_old {
            found.push(DueExpiry { key: CustomerKey::from_record(hash, record), cutoff, moved });
        }
        Ok(())
    })?;
    Ok((found, next))
}

/// The executions that moved to another record and ended before the cutoff. This is looked up
/// before the expiry is requested: a record that asked while handling it could deadlock with the
/// other record reading its history.
async fn expired_moved_executions(context: &ShardContext, due: &DueExpiry) -> Vec<ExecutionId> {
    let workspace = &*due.key.workspace;
    let mut released = Vec::new();
    let Some(records) = context.remote.records() else {
        return released;
    };
    for (id, to) in &due.moved {
        let mut router =
            Router::new(&*records, workspace, Instant::now() + limits::DEFAULT_REQUEST_DEADLINE);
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
