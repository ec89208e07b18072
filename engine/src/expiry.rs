//! Deletes history that is older than a workspace's retention period, even for active customers.
//!
//! The shard's owner finds the records that are due, and each customer decides a [`plan`]. That
//! decision carries the whole record, because the decisions that led to it are about to be deleted.
//! Every replica then trims its own history. `docs/decisions/0005-customers-that-leave.md` explains
//! the design.

use crate::convert::Unreadable;
use crate::convert::activity::{activity_from_proto, activity_to_proto};
use crate::limits::{MAX_EVENTS_PER_TRACE, STREAM_RETENTION};
use crate::messages::{MessageTracker, SENT_SIGNAL};
use crate::past::ActivityCollector;
use crate::shard::decision::Decision;
use crate::shard::decision::outline::DecisionOutline;
use crate::shard::leader::context::ShardContext;
use crate::shard::queries::read::{ReadError, records_while};
use crate::shard::replica::customer::{CustomerState, unpack_merged};
use crate::shard::replica::trim::HistoryTrim;
use sojourn_journey::customers::activity::HistoryCollector;
use sojourn_journey::customers::broadcast::ENROLLED_SIGNAL_TYPE;
use sojourn_journey::customers::notice::is_internal;
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_journey::data::time::{Span, Time};
use sojourn_proto::stored::{self, cause::Cause, link_step::Step};
use std::collections::BTreeSet;

/// How long history is kept under a setting of `days`: at least as long as duplicates, caps and
/// event streams need it.
pub fn effective_retention(context: &ShardContext, workspace: &str, days: u32) -> Span {
    let has_streams = context.view().workspace_or_empty(workspace).has_streams;
    let needed = [
        Some(context.dedup_window),
        context.remote.longest_cap(workspace),
        has_streams.then_some(STREAM_RETENTION),
    ];
    needed.into_iter().flatten().fold(Span::from_seconds(i64::from(days) * 86_400), Span::max)
}

/// A workspace's retention period for history, and the time before which history has expired.
/// `None` if it has no period, the node's time is unconfirmed, or the periods of its caps are
/// unknown.
pub(crate) fn cutoff(context: &ShardContext, workspace: &str) -> Option<(Span, Time)> {
    let days = context.view().workspace(workspace)?.history_days?;
    if context.remote.is_policy_unreadable(workspace) {
        return None;
    }

    let period = effective_retention(context, workspace, days);
    Some((period, context.env.clock.confirmed_now()?.plus(Span(-period.0))))
}

/// Finds where a record's expired history ends: the log index just after its last decision before
/// `cutoff`. Returns `None` if no further decision has expired since the previous expiry. Blocks.
pub(crate) fn expired_history_end(
    context: &ShardContext,
    hash: u64,
    record: &CustomerState,
    cutoff: Time,
) -> Result<Option<u64>, ReadError> {
    let mut found = None;
    records_while(context, hash, record.history_complete_from(), |stored| {
        let at = Time(DecisionOutline::read(&stored.bytes)?.at);
        if at < cutoff && !stored.expires_by_age() {
            found = Some(stored.index + 1);
        }
        // Continue past a decision that a wrong clock dated in the future, so that it cannot stop
        // later decisions from expiring.
        Ok(at < cutoff || context.env.clock.is_future(at))
    })?;
    Ok(found)
}

/// The effect of an expiry on one record.
pub struct ExpiryPlan {
    /// The record afterwards.
    pub record: CustomerState,
    /// How many signals expire.
    pub signals: u64,
    /// How many ended executions are deleted.
    pub executions: u64,
}

/// Plans the expiry of what a committed record stored before `cutoff`; `None` if nothing would
/// change. Blocks.
///
/// An execution keeps its timeline if it is active, has unfinished actions or has an event after
/// the cutoff. An execution that has moved to another record keeps its timeline until it is listed
/// in `released`.
///
/// # Errors
/// The history cannot be read.
pub fn plan(
    context: &ShardContext,
    hash: u64,
    record: &CustomerState,
    cutoff: Time,
    released: &[ExecutionId],
) -> Result<Option<ExpiryPlan>, ReadError> {
    let earlier = HistoryTrim::new(record);
    let before = match expired_history_end(context, hash, record, cutoff)? {
        Some(before) => before,
        None if released.iter().any(|id| earlier.kept.contains(id)) => earlier.before,
        None => return Ok(None),
    };

    let moved = record.linking.moved.iter().map(|(id, _)| *id);
    let unsettled = record.executions.iter().map(|e| e.id(&record.workspace));
    let mut needed =
        BTreeSet::from_iter(moved.filter(|id| !released.contains(id)).chain(unsettled));

    let mut after = record.without_trace();
    let mut seen = ActivityCollector(activity_from_proto(
        after.expired.take().and_then(|expired| expired.seen),
    ));
    let mut old = earlier.kept;
    let mut signals = 0;
    let mut messages = MessageTracker::new(context);

    records_while(context, hash, record.first_index, |stored| {
        let decision = Decision::decode(&stored.bytes)?;
        let is_old = stored.index < before;
        if is_old && messages.add(&decision)?.iter().any(|event| messages.lacks_signal(event)) {
            seen.add(SENT_SIGNAL, decision.occurred, None);
        }
        if stored.index < earlier.before {
            return Ok(true);
        }

        collect_execution_ids(&decision, if is_old { &mut old } else { &mut needed })?;
        match &decision.cause {
            Cause::Signal(signal) if signal.r#type == ENROLLED_SIGNAL_TYPE && !decision.traced => {}
            Cause::Signal(signal) if is_old && !is_internal(&signal.r#type) => {
                seen.add(&signal.r#type, decision.occurred, None);
                signals += 1;
            }
            Cause::Signal(signal) if !is_old && decision.traced => {
                let number = context.state.lock().traces.signal_type_number(&signal.r#type);
                after.trace.insert(number, decision.occurred.0, MAX_EVENTS_PER_TRACE);
            }
            _ => {}
        }
        Ok(true)
    })?;

    after.recent.retain(|recent| recent.index >= before);
    after.expired = Some(Box::new(stored::ExpiredHistory {
        before,
        cutoff: cutoff.0,
        kept: old.intersection(&needed).map(ToString::to_string).collect(),
        seen: activity_to_proto(&seen.0),
    }));
    Ok(Some(ExpiryPlan {
        record: after,
        signals,
        executions: old.difference(&needed).count() as u64,
    }))
}

/// Collects the IDs of the executions that a decision changes or takes over in a merge.
fn collect_execution_ids(
    decision: &Decision,
    to: &mut BTreeSet<ExecutionId>,
) -> Result<(), Unreadable> {
    let changed = decision.parts.iter().filter(|part| !part.events.is_empty());
    to.extend(changed.map(|part| decision.execution_id(part)));
    if let Cause::Link(link) = &decision.cause
        && let Some(Step::Adopt(adopt)) = &link.step
    {
        to.extend(
            unpack_merged(&adopt.packed)?.executions.iter().map(|e| e.id(&decision.workspace)),
        );
    }
    Ok(())
}
