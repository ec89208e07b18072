//! Re-evaluates a customer's audiences when the passage of time changes a membership, or an
//! audience or date trigger is due. This includes evicted customers.

mod sweep;
mod topics;

use super::Shard;
use crate::actions::scheduler::turns;
use crate::limits;
use crate::request::{CustomerInput, CustomerKey, Reply, Responder};
use crate::shard::leader::context::ShardContext;
use crate::shard::queries::read::{self, ReadError};
use crate::shard::replica::customer::CustomerState;
use sojourn_journey::data::time::{Span, Time};
use std::ops::Bound;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;

/// Only records that are due within this period are queued in memory.
const QUEUE_HORIZON: Span = Span::from_seconds(3_600);
/// The shard is scanned again this long before the queued period ends.
const RESCAN_MARGIN: Span = Span::from_seconds(600);
/// How many buckets are scanned under one lock.
const BUCKETS_PER_LOCK: usize = 4_096;
/// The delay before retrying a record that could not be updated.
const RETRY_DELAY: Span = Span::from_seconds(1);
/// Sleeps are limited to this, so that a jump in the node's time is noticed.
const MAX_SLEEP: Duration = Duration::from_secs(5);

/// Stops queueing due times when the leadership ends.
struct DueQueueGuard<'a>(&'a ShardContext);

impl Drop for DueQueueGuard<'_> {
    fn drop(&mut self) {
        self.0.state.lock().audiences_due.set_horizon(None);
    }
}

/// Keeps memberships and results up to date while this node owns the shard, once any workspace has
/// definitions for them.
pub(super) async fn run(shard: &Shard) {
    let context = &shard.context;
    let mut catalog = context.watch_catalog_position();
    let is_needed = || {
        let view = context.view();
        let mut workspaces = view.workspaces.values();
        let is_defined = workspaces.any(|w| !w.audiences.is_empty() || !w.results.is_empty());
        let state = context.state.lock();
        let was_defined =
            !state.audiences.0.is_empty() || state.results.workspace_names().next().is_some();
        !view.suspended && (is_defined || was_defined)
    };
    while !is_needed() {
        // This cannot fail, because the context holds the sender.
        let _ = catalog.changed().await;
    }
    futures::future::join3(wake_due_customers(shard), sweep::run(shard), topics::run(shard)).await;
}

async fn wake_due_customers(shard: &Shard) {
    let context = &shard.context;
    let mut catalog = context.watch_catalog_position();
    while context.view().sending.holds_timers() {
        // This cannot fail, because the context holds the sender.
        let _ = catalog.changed().await;
    }

    let _queueing = DueQueueGuard(context);
    let earlier = context.state.lock().audiences_due.earlier.clone();
    let mut horizon = Time(i64::MIN);
    loop {
        let now = context.env.clock.now();
        if now.plus(RESCAN_MARGIN) >= horizon {
            horizon = now.plus(QUEUE_HORIZON);
            queue_due_buckets(context, horizon).await;
        }

        let (hashes, first) = {
            let due = &mut context.state.lock().audiences_due;
            (due.take(now, turns::MAX_REFRESHES_PER_TURN, now.plus(RETRY_DELAY)), due.first())
        };
        if hashes.is_empty() {
            let sleep = first
                .map(|first| first.since(now).0.unsigned_abs())
                .map_or(MAX_SLEEP, Duration::from_micros);
            let _ = tokio::time::timeout(sleep.min(MAX_SLEEP), earlier.notified()).await;
            continue;
        }

        let reader = context.clone();
        let read = move || records_due(&reader, &hashes, now);
        match context.env.executor.blocking(read).await {
            Ok(records) => _ = refresh(shard, records).await,
            Err(error) => tracing::error!(shard = shard.number, error, "cannot read due records"),
        }
    }
}

/// Queues every bucket that is due by `horizon`. Buckets that change during the scan are queued as
/// their decisions are applied.
async fn queue_due_buckets(context: &ShardContext, horizon: Time) {
    let mut from = Bound::Unbounded;
    loop {
        {
            let state = &mut *context.state.lock();
            state.audiences_due.set_horizon(Some(horizon));
            let mut last = None;
            for (hash, slot) in state.buckets.iter_from(from).take(BUCKETS_PER_LOCK) {
                if let Some(due) = slot.audiences_due() {
                    state.audiences_due.set_due(*hash, Some(due));
                }
                last = Some(*hash);
            }
            let Some(last) = last else { return };
            from = Bound::Excluded(last);
        }
        tokio::task::yield_now().await;
    }
}

/// The records under these hashes that are due. A record that cannot be read does not hold up the
/// others. Blocks.
fn records_due(context: &ShardContext, hashes: &[u64], now: Time) -> Vec<CustomerKey> {
    let report = |error: &ReadError| {
        tracing::error!(shard = context.shard, %error, "cannot read a record whose audiences are due");
    };
    let is_due = |r: &&CustomerState| r.customer.audiences.due().is_some_and(|due| due <= now);
    let mut found = Vec::new();
    for &hash in hashes {
        if let Ok((bucket, _)) = read::bucket(context, hash).inspect_err(report) {
            found.extend(bucket.iter().filter(is_due).map(|r| CustomerKey::from_record(hash, r)));
        }
    }
    found
}

/// Updates the audiences of these records, and returns whether every update succeeded.
async fn refresh(shard: &Shard, records: Vec<CustomerKey>) -> bool {
    let inputs = Vec::from_iter(records.into_iter().map(|key| (key, CustomerInput::Audiences)));
    submit_all(shard, inputs).await
}

/// Submits these inputs as background work, and returns whether all of them were decided.
pub(super) async fn submit_all(shard: &Shard, inputs: Vec<(CustomerKey, CustomerInput)>) -> bool {
    let context = &shard.context;
    // Wait for a checkpoint if the history buffer is filling up. Each decision on an evicted record
    // adds a full copy of that record to it.
    while context.state.lock().history_buffer.bytes() > limits::MAX_BUFFERED_HISTORY_BYTES / 2 {
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    let replies = inputs.into_iter().map(|(customer, input)| {
        let (sender, reply) = oneshot::channel();
        // If the request is rejected, dropping it replies with an unknown outcome, which counts as
        // a failure below.
        let _ =
            shard.customers.submit_internal(customer, Arc::new(input), Responder::oneshot(sender));
        reply
    });
    let decided = async { futures::future::join_all(replies.collect::<Vec<_>>()).await };
    let replies = turns::run_in_turn(shard.runner.timer_turn_semaphore(), decided).await;
    replies.iter().all(|r| matches!(r, Ok(Reply::Receipt(_))))
}
