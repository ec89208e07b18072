//! Applies an expiry of history, which reduces each old decision to the events of the executions
//! that are kept. Reads apply the same rule, so they give the same result before and after the data
//! is deleted from disk.

use crate::convert::{Unreadable, require_field};
use crate::history::Record;
use crate::shard::decision::Decision;
use crate::shard::replica::customer::{CustomerState, pack_for_merge, unpack_merged};
use crate::shard::replica::state::ShardState;
use bytes::Bytes;
use prost::Message;
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_journey::executions::event::{Event, EventKind};
use sojourn_proto::stored::{self, cause::Cause, link_step::Step};
use std::collections::BTreeSet;

/// The part of a customer's history that has expired.
pub(crate) struct HistoryTrim {
    /// Decisions from this log index on are untouched.
    pub before: u64,
    pub kept: BTreeSet<ExecutionId>,
}

impl HistoryTrim {
    pub fn new(record: &CustomerState) -> HistoryTrim {
        let kept = record.expired.iter().flat_map(|expired| &expired.kept);
        HistoryTrim {
            before: record.expired.as_ref().map_or(0, |expired| expired.before),
            kept: kept.filter_map(|id| id.parse().ok()).collect(),
        }
    }

    /// Reads the expired range and the kept executions from an expiry decision.
    pub fn from_expiry(expiry: &Record) -> Result<HistoryTrim, Unreadable> {
        Ok(HistoryTrim::new(&record_stored_in_expiry(&Decision::decode(&expiry.bytes)?)?))
    }

    /// The part of a history record that survives the expiry; `None` if nothing does.
    pub fn apply(&self, record: Record) -> Result<Option<Record>, Unreadable> {
        let index = record.index;
        let sub = record.sub;
        if index >= self.before {
            return Ok(Some(record));
        }
        Ok(self.trim_encoded_decision(record.bytes)?.map(|bytes| Record { index, sub, bytes }))
    }

    /// What remains of an encoded decision that is older than [`HistoryTrim::before`].
    pub fn trim_encoded_decision(&self, bytes: Bytes) -> Result<Option<Bytes>, Unreadable> {
        let decision = Decision::decode(&bytes)?;
        // Keep erasures and full expiries, which tell lagging replicas and backups that the earlier
        // history is gone.
        if decision.erasure().is_some() || decision.is_expiry() {
            return Ok(Some(bytes));
        }

        let is_lasting = |event: &Event| {
            !matches!(decision.cause, Cause::Signal(_)) || !is_routine_bookkeeping(event)
        };
        let mut keeps = decision.parts.iter().map(|part| {
            part.events.iter().any(is_lasting) && self.kept.contains(&decision.execution_id(part))
        });
        // Keep merge steps if any execution is kept, because they record where it came from or
        // went.
        let is_needed_step = matches!(decision.cause, Cause::Link(_)) && !self.kept.is_empty();
        if !is_needed_step && !keeps.clone().any(|keep| keep) {
            return Ok(None);
        }

        let mut rest = require_field(stored::Decision::decode(bytes).ok(), "a decision")?;
        rest.parts.retain(|_| keeps.next() == Some(true));
        // Mark the decision as expired by making it its own predecessor (see
        // `Decision::is_kept_only_for_timeline`), so that reports don't count its signal or
        // messages.
        rest.traced = false;
        rest.returned = Bytes::new();
        rest.replaced = None;
        rest.previous = rest.id;
        if let Some(Cause::Link(link)) = rest.cause.as_mut().and_then(|c| c.cause.as_mut())
            && let Some(Step::Adopt(adopt)) = &mut link.step
        {
            let mut merged = unpack_merged(&adopt.packed)?;
            merged.executions.retain(|e| self.kept.contains(&e.id(&decision.workspace)));
            adopt.packed = pack_for_merge(merged.customer, merged.executions, merged.last_at);
        }
        Ok(Some(rest.encode_to_vec().into()))
    }
}

/// Whether an event is routine bookkeeping for a signal. Such events don't save a decision from
/// expiring: every signal causes one in each active execution, so nothing would ever expire.
fn is_routine_bookkeeping(event: &Event) -> bool {
    matches!(
        event.what,
        EventKind::Unmatched { .. }
            | EventKind::Refused { .. }
            | EventKind::CaughtUp(_)
            | EventKind::Fact { .. }
            | EventKind::Seen { .. }
            | EventKind::Forgotten { .. }
            | EventKind::TimerArmed(_)
            | EventKind::TimerCancelled { .. }
    )
}

/// The customer's state after an expiry, which is stored in the expiry's decision.
fn record_stored_in_expiry(expiry: &Decision) -> Result<CustomerState, Unreadable> {
    unpack_merged(require_field(expiry.returned.as_deref(), "the record of an expiry")?)
}

/// Applies an expiry to the record at `place` in its bucket.
pub(super) fn apply_expiry(
    state: &mut ShardState,
    index: u64,
    decision: &Decision,
    place: usize,
) -> Result<(), Unreadable> {
    let after = record_stored_in_expiry(decision)?;
    if index > state.history_up_to {
        state.history_buffer.record_trim(decision.hash, HistoryTrim::new(&after));
    }
    let record = &mut state.bucket_mut(decision.hash)?[place];
    record.trace = after.trace;
    record.recent = after.recent;
    record.expired = after.expired;
    Ok(())
}
