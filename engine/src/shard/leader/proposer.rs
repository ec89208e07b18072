//! Collects decisions while the previous entry is in flight, and proposes them as one entry.

use crate::decision_id::DecisionId;
use crate::limits;
use crate::shard::decision::Decision;
use crate::shard::leader::pace::AdaptiveLimit;
use crate::shard::leader::pending::PendingDecisions;
use bytes::Bytes;
use prost::Message;
use sojourn_cluster::{EntryKind, Group, ProposeError};
use sojourn_proto::{stored, v1};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::Instant;

/// The maximum number of decisions per entry.
const MAX_DECISIONS_PER_ENTRY: usize = 1_024;
/// The target size of an entry.
const TARGET_ENTRY_BYTES: usize = 1 << 20;
/// The maximum number of times that the proposer yields to customers that are still deciding.
const MAX_YIELDS: usize = 8;

/// An entry with this many decisions is not delayed to collect more.
const MIN_DECISIONS_TO_SKIP_DELAY: usize = 32;

/// How long to delay the next log entry, given the size and commit time of the last one.
///
/// The callers that were just answered send their next requests during the delay, and share an
/// entry with the callers already waiting. Without it, the two groups would alternate in half-full
/// entries. There is no delay if callers are few or commits are fast.
fn commit_delay(decisions: usize, took: Duration) -> Duration {
    if decisions >= 4 && took > Duration::from_millis(4) {
        (took / 2).min(Duration::from_millis(10))
    } else {
        Duration::ZERO
    }
}

/// A decision on its way to the log.
pub struct Proposal {
    pub decision: Arc<Decision>,
    /// The encoded decision.
    pub bytes: Bytes,
    /// The audit row, if an audited operation caused the decision.
    pub audit: Option<Box<v1::AuditRow>>,
}

/// Briefly collects more decisions while some requests in flight are undecided, because an entry
/// costs about the same however many it has. A lone decision is not delayed.
async fn gather_more_proposals(
    gathered: &mut Vec<Proposal>,
    proposals: &mut mpsc::UnboundedReceiver<Proposal>,
    pace: &AdaptiveLimit,
) {
    for turn in 0..=MAX_YIELDS {
        while gathered.len() < MAX_DECISIONS_PER_ENTRY
            && let Ok(more) = proposals.try_recv()
        {
            gathered.push(more);
        }
        if turn == MAX_YIELDS
            || gathered.len() >= pace.requests_in_flight().min(MAX_DECISIONS_PER_ENTRY)
        {
            return;
        }
        tokio::task::yield_now().await;
    }
}

/// Proposes decisions until the channel closes or this node loses the shard. `stale` receives the
/// customers whose pending state must be discarded.
pub async fn run(
    group: Group,
    pending: Arc<PendingDecisions>,
    node: u64,
    epoch: u64,
    mut proposals: mpsc::UnboundedReceiver<Proposal>,
    stale: mpsc::UnboundedSender<(u64, DecisionId)>,
    (mut pace, deadline): (AdaptiveLimit, Duration),
) {
    let mut gathered: Vec<Proposal> = Vec::new();
    let mut entry = 0u64;
    let mut next_at = Instant::now();

    loop {
        if gathered.is_empty()
            && proposals.recv_many(&mut gathered, MAX_DECISIONS_PER_ENTRY).await == 0
        {
            return;
        }
        if gathered.len() < MIN_DECISIONS_TO_SKIP_DELAY && next_at > Instant::now() {
            tokio::time::sleep_until(next_at).await;
        }
        gather_more_proposals(&mut gathered, &mut proposals, &pace).await;

        let fits = count_proposals_fitting_entry(&gathered);
        let mut batch: Vec<Proposal> = gathered.drain(..fits).collect();
        let ids: Vec<DecisionId> = batch.iter().map(|p| p.decision.id).collect();

        entry += 1;
        let audit = audit_rows(&batch);
        let encoded = batch.iter_mut().map(|p| std::mem::take(&mut p.bytes));
        let message = stored::Decisions { audit, decisions: encoded.collect(), node, epoch, entry };
        let decisions: Vec<Arc<Decision>> = batch.into_iter().map(|p| p.decision).collect();
        let hashes: Vec<(u64, DecisionId)> = decisions.iter().map(|d| (d.hash, d.id)).collect();
        pending.entries.lock().insert((epoch, entry), decisions);
        let body: Bytes = message.encode_to_vec().into();
        drop(message);

        let until = Instant::now() + deadline;
        pending.mark_proposed(&ids);
        let begun = Instant::now();
        let outcome = group.propose(EntryKind::Decisions, body, until).await;
        let took = begun.elapsed();
        pace.record_commit_time(took);
        next_at = begun + took + commit_delay(ids.len(), took);

        let Err(error) = outcome else { continue };
        for decided in hashes {
            // A failed send is harmless: if the owner's loop has ended, there is no pending state
            // left to discard.
            let _ = stale.send(decided);
        }

        match error {
            ProposeError::NotOwner { .. }
            | ProposeError::TooLarge { .. }
            | ProposeError::Closed { .. } => {
                pending.entries.lock().remove(&(epoch, entry));
                tracing::warn!(%error, "an entry was not proposed");
                pending.reply_not_owner(&ids);
                if matches!(error, ProposeError::NotOwner { .. }) {
                    // Later proposals would be refused too, so end the leadership.
                    return;
                }
            }
            error => {
                tracing::warn!(%error, decisions = ids.len(), "the outcome of a proposed entry is unknown");

                // The entry may still be applied, in which case apply answers its callers.
                let pending = pending.clone();
                let why = error.to_string();
                tokio::spawn(async move {
                    tokio::time::sleep_until(until).await;
                    pending.reply_timed_out(&ids, &why);
                });
            }
        }
    }
}

/// How many of the leading proposals fit into one entry. The first always does.
fn count_proposals_fitting_entry(proposals: &[Proposal]) -> usize {
    let mut bytes = 0;
    proposals
        .iter()
        .take_while(|proposal| {
            let is_first = bytes == 0;
            bytes += proposal.bytes.len();
            is_first || bytes <= TARGET_ENTRY_BYTES
        })
        .count()
}

fn audit_rows(batch: &[Proposal]) -> Vec<stored::DecisionAudit> {
    (0..)
        .zip(batch)
        .filter_map(|(sub, proposal)| {
            let row = Some(proposal.audit.as_deref()?.clone());
            Some(stored::DecisionAudit { sub, row })
        })
        .collect()
}

/// Proposes a change to the shard as a whole, and waits until it has been applied or ignored.
pub(crate) async fn commit(group: &Group, entry: stored::CatalogAt) -> Result<(), String> {
    let body = entry.encode_to_vec();
    let until = Instant::now() + limits::DEFAULT_REQUEST_DEADLINE;
    group
        .propose(EntryKind::CatalogAt, body.into(), until)
        .await
        .map(drop)
        .map_err(|error| error.to_string())
}
