//! Fills a record's new measures from its trace, which has the types and times of its signals, or else from its history.

use crate::convert::signal::signal_from_stored;
use crate::limits::TRACE_EVENTS;
use crate::shard::context::ShardContext;
use crate::shard::customer::CustomerState;
use crate::shard::decision::Decision;
use crate::shard::read::{self, ReadError};
use sojourn_journey::audience::{Audiences, Fill};
use sojourn_journey::time::{Span, Time};
use sojourn_proto::stored::cause::Cause;

/// The result of trying to fill from memory.
pub(crate) enum Filling {
    Done(Fill),
    /// The trace lacks signals, or a measure needs their data.
    NeedsHistory,
}

/// Fills from a committed record's trace, without blocking.
pub(crate) fn fill_from_trace(
    context: &ShardContext,
    audiences: &Audiences,
    record: &CustomerState,
) -> Filling {
    let mut fill = audiences.fill(&record.customer);
    if audiences.is_empty() || audiences.is_current(&record.customer) {
        return Filling::Done(fill);
    }
    let (mut earliest, mut length) = (None, 0);
    let state = context.state.lock();
    // A shard that has traced nothing yet may still have signals from before traces were kept.
    let since = state.traces.since();
    let mut is_complete = record.recent.is_empty() || (since > 0 && record.first_index >= since);
    for step in sojourn_paths::steps(record.trace.bytes()) {
        let time = Time(step.time);
        earliest = earliest.or(Some(time));
        length += 1;
        let number = (step.activity as usize).checked_sub(1);
        match number.and_then(|n| state.traces.types().get(n)) {
            Some(kind) if !fill.wants_data_at(kind, time) => fill.add(kind, time, None),
            _ => is_complete = false,
        }
        if !fill.wants_any() {
            break;
        }
    }
    drop(state);
    if fill.wants_any() && (!is_complete || length >= TRACE_EVENTS) {
        return Filling::NeedsHistory;
    }
    Filling::Done(finish(context, record, fill, earliest))
}

/// Fills from a committed record's history. Blocks.
pub(crate) fn fill_from_history(
    context: &ShardContext,
    audiences: &Audiences,
    hash: u64,
    record: &CustomerState,
) -> Result<Fill, ReadError> {
    let mut fill = audiences.fill(&record.customer);
    let mut earliest: Option<Time> = None;
    read::records_while(context, hash, record.first_index, |stored| {
        let decision = Decision::decode(&stored.bytes)?;
        let is_last = Some(decision.id) == record.last;
        if decision.workspace == record.workspace
            && decision.customer == record.customer.key
            && let Cause::Signal(sent) = decision.cause
        {
            let (kind, time) = (sent.r#type.clone(), decision.occurred);
            let wanted = fill.wants_data_at(&kind, time);
            let signal = wanted.then(|| signal_from_stored(sent)).transpose()?;
            fill.add(&kind, time, signal.as_ref());
            earliest = Some(earliest.map_or(time, |earliest| earliest.min(time)));
        }
        Ok(!is_last)
    })?;
    Ok(finish(context, record, fill, earliest))
}

/// Notes when the customer was first seen, and what retention may have deleted before their `earliest` remaining signal.
fn finish(
    context: &ShardContext,
    record: &CustomerState,
    mut fill: Fill,
    earliest: Option<Time>,
) -> Fill {
    let earliest = earliest.unwrap_or(record.last_at);
    fill.known_at(earliest);
    if let Some(known_since) = record.customer.audiences.record().known_since {
        fill.known_at(known_since);
    }
    // History expires only after a whole retention period without a signal.
    if let Some(retention) = context.retention {
        fill.cut_at(earliest.plus(Span(-retention.0)));
    }
    fill
}
