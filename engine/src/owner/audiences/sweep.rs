//! Brings a shard's records up to date after a workspace's audiences, date entries, purchase rules
//! or goals have changed.
//!
//! The sweep reads every record, and asks for a decision only where something changes. It commits
//! its cursor, so that a new owner continues where it stopped.

use super::{Shard, refresh};
use crate::actions::scheduler::turns;
use crate::audience;
use crate::catalog::WorkspaceView;
use crate::past::PastSignalScan;
use crate::request::CustomerKey;
use crate::results::staleness;
use crate::shard::leader::context::ShardContext;
use crate::shard::leader::proposer;
use crate::shard::queries::read::ReadError;
use crate::shard::replica::customer::CustomerState;
use sojourn_journey::customers::audience::Audiences;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::results::ResultDefinitions;
use sojourn_journey::data::time::Time;
use sojourn_proto::stored::{self, AudienceSweep};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How many buckets are read at a time.
const BUCKETS_PER_PAGE: usize = 512;
/// How often the cursor is committed.
const COMMIT_INTERVAL: Duration = Duration::from_secs(2);
/// The pause before a page is tried again.
const RETRY_DELAY: Duration = Duration::from_millis(250);

/// The workspaces that need a sweep, with their definitions. One pass serves all of them.
#[derive(Default)]
struct PendingSweeps {
    audiences: BTreeMap<String, Arc<Audiences>>,
    results: BTreeMap<String, Arc<ResultDefinitions>>,
}

impl PendingSweeps {
    fn is_empty(&self) -> bool {
        self.audiences.is_empty() && self.results.is_empty()
    }

    /// Whether the pass must start again, because definitions have changed since it began.
    fn is_outdated(&self, context: &ShardContext) -> bool {
        let (pending, _) = pending_sweeps(context);
        let view = context.view();
        let has_new_audiences = |(name, audiences): (&String, &Arc<Audiences>)| {
            view.workspace_or_empty(name).audiences.fingerprint() != audiences.fingerprint()
        };
        let has_new_results = |(name, results): (&String, &Arc<ResultDefinitions>)| {
            view.workspace_or_empty(name).results.fingerprint() != results.fingerprint()
        };
        // A recount takes long, so an audience that is saved meanwhile must not wait for its end.
        let is_waiting =
            |name: &String| !self.audiences.contains_key(name) && self.results.contains_key(name);
        self.audiences.iter().any(has_new_audiences)
            || self.results.iter().any(has_new_results)
            || pending.audiences.keys().any(is_waiting)
    }
}

pub(super) async fn run(shard: &Shard) {
    let mut catalog = shard.context.watch_catalog_position();
    loop {
        catalog.mark_unchanged();
        let (wanted, from) = pending_sweeps(&shard.context);
        if wanted.is_empty() {
            // This cannot fail, because the context holds the sender.
            let _ = catalog.changed().await;
        } else if let Err(error) = sweep(shard, Arc::new(wanted), from).await {
            tracing::warn!(shard = shard.number, error, "the audience sweep will be retried");
            tokio::time::sleep(RETRY_DELAY * 4).await;
        }
    }
}

/// The workspaces with an unfinished sweep, and the hash at which a single pass must start to cover
/// them all.
fn pending_sweeps(context: &ShardContext) -> (PendingSweeps, u64) {
    let view = context.view();
    let state = context.state.lock();
    let names = view.workspaces.keys().chain(state.audiences.0.keys());
    let mut wanted = PendingSweeps::default();
    let mut from = u64::MAX;
    for name in names.chain(state.results.workspace_names()).collect::<BTreeSet<_>>() {
        let WorkspaceView { audiences, results, .. } = view.workspace_or_empty(name);
        let sweep = state.audiences.latest_sweep(name);
        let is_same = sweep.definitions == audiences.fingerprint();
        if let Some(next) = if is_same { sweep.next } else { Some(0) } {
            from = from.min(next);
            wanted.audiences.insert(name.clone(), audiences.clone());
        }
        if let Some(next) = staleness::sweep_cursor(state.results.get(name), results) {
            from = from.min(next);
            wanted.results.insert(name.clone(), results.clone());
        }
    }
    (wanted, from)
}

/// Sweeps to the end of the shard, or until the definitions change again.
async fn sweep(shard: &Shard, wanted: Arc<PendingSweeps>, from: u64) -> Result<(), String> {
    let context = &shard.context;
    // Wait for the decisions made with the earlier definitions, which could otherwise change a
    // record behind the cursor.
    shard.customers.await_running_decisions().await;
    commit_sweep_cursor(shard, &wanted, Some(from)).await?;

    let mut next = Some(from);
    let mut committed = Instant::now();
    while let Some(from) = next {
        if wanted.is_outdated(context) {
            return Ok(());
        }

        let reader = context.clone();
        let definitions = wanted.clone();
        let read = move || outdated_records(&reader, &definitions, from).map_err(|e| e.to_string());
        let reading = async { context.env.executor.blocking(read).await };
        let (behind, after) =
            turns::run_in_turn(shard.runner.timer_turn_semaphore(), reading).await.flatten()?;

        let mut is_done = true;
        for records in behind.chunks(turns::MAX_REFRESHES_PER_TURN) {
            is_done &= refresh(shard, records.to_vec()).await;
        }
        if !is_done {
            tokio::time::sleep(RETRY_DELAY).await;
            continue;
        }

        next = after;
        if next.is_none() || committed.elapsed() >= COMMIT_INTERVAL {
            commit_sweep_cursor(shard, &wanted, next).await?;
            committed = Instant::now();
        }
    }
    Ok(())
}

/// The records in one page that need updating, and the start of the next page. Blocks.
fn outdated_records(
    context: &ShardContext,
    wanted: &PendingSweeps,
    from: u64,
) -> Result<(Vec<CustomerKey>, Option<u64>), ReadError> {
    let now = context.env.clock.now();
    let mut behind = Vec::new();
    let next =
        audience::scan_all_customers(context, from, BUCKETS_PER_PAGE, &mut |hash, record| {
            let mut is_behind = false;
            if let Some(results) = wanted.results.get(&record.workspace) {
                is_behind = staleness::needs_decision(context, results, hash, record)?;
            }
            if !is_behind && let Some(audiences) = wanted.audiences.get(&record.workspace) {
                is_behind = has_outdated_memberships(context, audiences, hash, record, now)?;
            }
            behind.extend(is_behind.then(|| CustomerKey::from_record(hash, record)));
            Ok(())
        })?;
    Ok((behind, next))
}

fn has_outdated_memberships(
    context: &ShardContext,
    audiences: &Audiences,
    hash: u64,
    record: &CustomerState,
    now: Time,
) -> Result<bool, ReadError> {
    if audiences.is_current(&record.customer) {
        return Ok(false);
    }

    let mut reading = PastSignalScan::for_audiences(context, audiences, record);
    // Don't read merged records on other shards here, one at a time. Ask the customer to update
    // itself, so that many such reads run concurrently.
    if reading.needs_other_records() {
        return Ok(true);
    }

    reading.read_local_record(context, hash, record)?;
    let fill = reading.into_backfill(context, record);
    let mut customer = Customer::clone(&record.customer);
    Ok(audiences.catch_up(&mut customer, fill, now))
}

async fn commit_sweep_cursor(
    shard: &Shard,
    wanted: &PendingSweeps,
    next: Option<u64>,
) -> Result<(), String> {
    let audience_sweeps = wanted.audiences.iter().map(|(workspace, audiences)| {
        let sweep = AudienceSweep {
            definitions: audiences.fingerprint(),
            position: audiences.position(),
            next,
        };
        (workspace.clone(), sweep)
    });
    let results_sweeps = wanted
        .results
        .iter()
        .map(|(workspace, results)| (workspace.clone(), staleness::sweep_for(results, next)));
    let entry = stored::CatalogAt {
        audience_sweeps: audience_sweeps.collect(),
        results_sweeps: results_sweeps.collect(),
        ..stored::CatalogAt::default()
    };
    proposer::commit(&shard.group, entry).await
}
