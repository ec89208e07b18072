//! Detects that a wrong clock has left a shard's decision time in the future, and repairs it when
//! an operator asks.
//!
//! Each record is repaired by a decision of its own. The shard's time goes back last, so an
//! interrupted repair leaves the problem visible and can simply be repeated.

use super::Shard;
use crate::actors::session::LeaderSession;
use crate::clock::trust::NEGLIGIBLE_DRIFT;
use crate::request::{CustomerInput, CustomerKey, Reply, Responder};
use crate::shard::leader::context::ShardContext;
use crate::shard::leader::proposer;
use crate::shard::queries::read;
use crate::shard::replica::customer::CustomerState;
use sojourn_journey::data::time::{Span, Time};
use sojourn_proto::stored;
use std::ops::Bound;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;

/// A shard is ahead if its time exceeds the node's by more than two agreeing clocks can explain.
const MAX_TIME_AHEAD: Span = Span::from_seconds(5);
/// How many buckets are read and repaired at a time.
const BUCKETS_PER_PAGE: usize = 128;
/// The pause between two passes over the shard.
const PAUSE_BETWEEN_PASSES: Duration = Duration::from_millis(250);

impl Shard {
    /// How far the shard's time is ahead of the confirmed time, if it is.
    pub fn time_ahead(&self) -> Option<Span> {
        let last_at = self.context.state.lock().last_at;
        // Check the leadership's clock too. If it started while the node's clock was wrong, it is
        // ahead even before its first decision.
        let session = self.customers.session();
        let time = session.map_or(last_at, |session| session.decision_time().max(last_at));
        let ahead = time.since(self.context.env.clock.confirmed_now()?);
        (ahead > MAX_TIME_AHEAD).then_some(ahead)
    }

    /// Starts to repair the shard's time, if this node owns it. The repair ends with the
    /// leadership.
    pub fn repair_time(&self) {
        if let Some(session) = self.customers.session() {
            session.repair_wanted.notify_one();
        }
    }
}

/// Waits for repair requests, and repeats passes over the shard until its time is no longer ahead.
pub(super) async fn run(shard: &Shard, session: &LeaderSession) {
    loop {
        session.repair_wanted.notified().await;
        while shard.time_ahead().is_some() {
            if let Err(error) = run_repair_pass(shard, session).await {
                tracing::warn!(shard = shard.number, error, "the time repair will be retried");
            }
            tokio::time::sleep(PAUSE_BETWEEN_PASSES).await;
        }
    }
}

/// Repairs the records that have future times or, if there are none, the shard's own time.
async fn run_repair_pass(shard: &Shard, session: &LeaderSession) -> Result<(), String> {
    let context = &shard.context;
    let is_ahead = || session.decision_time().since(context.env.clock.now()) > NEGLIGIBLE_DRIFT;
    // Decisions dated by the old clock may still be in flight and be missed by this pass. If the
    // clock had to be rewound, another pass must follow.
    let was_ahead = is_ahead();
    session.rewind_clock();
    proposer::commit(&shard.group, stored::CatalogAt::default()).await?;
    let pass = submit_to_future_dated_records(shard, CustomerInput::RepairTime, |record, now| {
        record.changed_at() > now
    })
    .await?;
    let is_clean = !was_ahead && pass.found == 0;
    // Check the clock again: merging in a record from an unrepaired shard pushes it forward.
    if is_clean && !is_ahead() {
        let entry = stored::CatalogAt {
            at: session.decision_time().0,
            rewinds: true,
            ..stored::CatalogAt::default()
        };
        proposer::commit(&shard.group, entry).await?;
        tracing::info!(shard = shard.number, "the shard's time has been repaired");
    }
    Ok(())
}

/// Tests whether a record has a timestamp later than the given time.
type IsFutureDatedFn = fn(&CustomerState, Time) -> bool;

/// How many records one pass over a shard found, and how many of those refused the input.
#[derive(Default)]
pub(super) struct PassCounts {
    pub found: usize,
    pub refused: usize,
}

/// Submits `input` to every record that `is_ahead` selects, and waits for the replies.
pub(super) async fn submit_to_future_dated_records(
    shard: &Shard,
    input: CustomerInput,
    is_ahead: IsFutureDatedFn,
) -> Result<PassCounts, String> {
    let context = &shard.context;
    let input = Arc::new(input);
    let mut pass = PassCounts::default();
    let mut from = Bound::Unbounded;
    loop {
        let hashes: Vec<u64> = {
            let state = context.state.lock();
            let page = state.buckets.iter_from(from).take(BUCKETS_PER_PAGE);
            page.map(|(hash, _)| *hash).collect()
        };
        let Some(last) = hashes.last() else {
            return Ok(pass);
        };
        from = Bound::Excluded(*last);

        let reader = context.clone();
        let found =
            context.env.executor.blocking(move || future_dated_records(&reader, &hashes, is_ahead));
        let mut replies = Vec::new();
        for customer in found.await.flatten()? {
            let (sender, reply) = oneshot::channel();
            let responder = Responder::oneshot(sender);
            if let Err(refused) =
                shard.customers.submit_internal(customer, input.clone(), responder)
            {
                refused.responder.send(refused.reply);
            }
            replies.push(reply);
        }

        for reply in futures::future::join_all(replies).await {
            pass.found += 1;
            pass.refused += usize::from(!matches!(reply, Ok(Reply::Receipt(_))));
        }
    }
}

/// The records with these hashes that `is_ahead` selects, including evicted ones.
fn future_dated_records(
    context: &ShardContext,
    hashes: &[u64],
    is_ahead: IsFutureDatedFn,
) -> Result<Vec<CustomerKey>, String> {
    let mut found = Vec::new();
    for &hash in hashes {
        let (bucket, _) = read::bucket(context, hash).map_err(|error| error.to_string())?;
        let limit = context.env.clock.now().plus(NEGLIGIBLE_DRIFT);
        let ahead = bucket.iter().filter(|r| is_ahead(r, limit) && !r.is_tombstone());
        found.extend(ahead.map(|record| CustomerKey::from_record(hash, record)));
    }
    Ok(found)
}
