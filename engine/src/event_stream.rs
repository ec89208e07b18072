//! Reads one shard's part of an event stream.
//!
//! While a workspace has a stream, the owner marks each decision that [`is_relevant`]. History
//! keeps an index of the marked decisions, so a read costs the same however many customers there
//! are. The events themselves are derived from the customers' records, and so are erased and expire
//! with them.
//!
//! `node/insight/src/event_streams` orders the events across merges, posts them and keeps the
//! cursor in the catalog.

mod events;
pub(crate) mod messages;

pub use events::{DEFAULT_EVENT_TYPES, batch_id, is_relevant};
pub(crate) use messages::consent_change;
pub use messages::{MESSAGE_TYPES, has_message_types};

use crate::catalog::event_streams::events::subscribes_to_type_prefix;
use crate::history::stream_index::{StreamPosition, workspace_hash};
use crate::limits::{STREAM_PAGE_BYTES, STREAM_RETENTION};
use crate::messages::{may_have_events, replay};
use crate::shard::decision::Decision;
use crate::shard::leader::context::ShardContext;
use crate::shard::queries::read::{ReadError, Replica, decisions_at, records_while};
use sojourn_journey::data::time::Time;
use sojourn_proto::stored::{cause::Cause, link_step::Step};
use sojourn_proto::v1;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

/// The message events within the log indexes of one page. Each customer's history is replayed at
/// most once for them.
struct PageMessages {
    indexes: RangeInclusive<u64>,
    replayed: BTreeSet<u64>,
    by_decision: BTreeMap<String, Vec<v1::MessageEvent>>,
}

impl PageMessages {
    fn take(
        &mut self,
        shard: &ShardContext,
        of: &Decision,
    ) -> Result<Vec<v1::MessageEvent>, ReadError> {
        if may_have_events(of) && self.replayed.insert(of.hash) {
            replay(
                shard,
                (&of.workspace, of.hash),
                self.indexes.clone(),
                |_, decision, events| {
                    self.by_decision.insert(decision.id.to_string(), events);
                    true
                },
            )?;
        }
        Ok(self.by_decision.remove(&of.id.to_string()).unwrap_or_default())
    }
}

/// The time since which none of a shard's events can have expired.
fn events_retained_since(shard: &ShardContext) -> i64 {
    let kept = shard
        .retention
        .map(|kept| kept.0.max(shard.dedup_window.0))
        .map_or(STREAM_RETENTION.0, |kept| kept.min(STREAM_RETENTION.0));
    shard.env.clock.now().0.saturating_sub(kept)
}

/// Lists up to `limit` of a workspace's streamed decisions from a position on. Also returns the
/// last applied log index.
fn list_streamed_decisions(
    shard: &ShardContext,
    workspace: &str,
    from: StreamPosition,
    limit: usize,
) -> Result<(Vec<(StreamPosition, Time)>, u64), ReadError> {
    let workspace = workspace_hash(workspace.as_bytes());
    // Memory is read first, so that a checkpoint in between cannot hide an entry.
    let (applied, mut found): (u64, BTreeMap<_, _>) = {
        let state = shard.state().lock();
        (state.applied, state.history_buffer.stream_entries(workspace, from, limit))
    };
    found.extend(shard.history.stream_entries(shard.shard, workspace, from, limit)?);
    let found = found.into_iter().filter(|((index, _), _)| *index <= applied);
    Ok((found.take(limit).collect(), applied))
}

/// Finds the position just before a time, or the end of the log.
///
/// # Errors
/// The history cannot be read.
pub fn find_stream_position(
    shard: &ShardContext,
    request: &v1::GetStreamPositionRequest,
) -> Result<v1::GetStreamPositionResponse, ReadError> {
    let mut index = shard.state().lock().applied;
    if let Some(before) = request.before {
        let mut low = 0;
        while low < index {
            let middle = low + (index - low) / 2;
            let (next, _) = list_streamed_decisions(shard, &request.workspace, (middle + 1, 0), 1)?;
            match next.first() {
                Some((_, at)) if at.0 < before => low = middle + 1,
                _ => index = middle,
            }
        }
    }
    let customer = u64::MAX;
    Ok(v1::GetStreamPositionResponse {
        position: Some(v1::StreamPosition { index, customer }),
        complete_since: events_retained_since(shard),
    })
}

/// Returns the changes after a position, including those without a selected event.
///
/// # Errors
/// The history cannot be read.
pub fn list_changes(
    shard: &ShardContext,
    request: &v1::ListShardEventsRequest,
) -> Result<v1::ListShardEventsResponse, ReadError> {
    let after = request.after.unwrap_or_default();
    let from = match after.customer.checked_add(1) {
        Some(customer) => (after.index, customer),
        None => (after.index + 1, 0),
    };
    let limit = request.limit.max(1) as usize;
    let (found, applied) = list_streamed_decisions(shard, &request.workspace, from, limit + 1)?;

    let mut page = v1::ListShardEventsResponse {
        read_up_to: applied,
        complete_since: events_retained_since(shard),
        ..Default::default()
    };
    let mut bytes = 0;
    let mut page_messages = PageMessages {
        indexes: from.0..=found.last().map_or(0, |((index, _), _)| *index),
        replayed: BTreeSet::new(),
        by_decision: BTreeMap::new(),
    };

    for ((index, customer), at) in found {
        if page.changes.len() == limit || bytes >= STREAM_PAGE_BYTES {
            page.read_up_to = index.saturating_sub(1);
            page.more = true;
            break;
        }
        let change = read_stream_change(shard, request, (index, customer), at, &mut page_messages)?;
        bytes += change.events.iter().map(|event| event.len()).sum::<usize>();
        page.changes.push(change);
    }
    Ok(page)
}

fn read_stream_change(
    shard: &ShardContext,
    request: &v1::ListShardEventsRequest,
    (index, customer): StreamPosition,
    at: Time,
    page_messages: &mut PageMessages,
) -> Result<v1::StreamChange, ReadError> {
    let mut change = v1::StreamChange {
        position: Some(v1::StreamPosition { index, customer }),
        at: at.0,
        ..Default::default()
    };

    let mut decisions = decisions_at(shard, customer, index)?;
    decisions.retain(|decision| decision.workspace == request.workspace);
    // History is deleted only before the erasure's log entry. Skip the decisions that precede the
    // erasure within that entry too.
    if let Some(last) = decisions.iter().rposition(|d| d.erasure().is_some()) {
        decisions.drain(..=last);
        change.erased = true;
    } else if decisions.is_empty() {
        records_while(shard, customer, index, |next| {
            change.erased = Decision::decode(&next.bytes)?.erasure().is_some();
            Ok(false)
        })?;
        change.expired = !change.erased;
    }

    let everything = v1::EventStream::default();
    let stream = request.stream.as_ref().unwrap_or(&everything);
    for decision in &decisions {
        change.merges.extend(events::merged_customer_of(decision));
        if has_message_types(stream) {
            let events = if subscribes_to_type_prefix(stream, "message.") {
                page_messages.take(shard, decision)?
            } else {
                Vec::new()
            };
            change.events.extend(messages::select_events(stream, decision, &events));
        }
        change.events.extend(events::select_events(stream, decision));
    }
    Ok(change)
}

/// For each merge, finds the log index at which the merged record was frozen. That record has no
/// events after it.
///
/// # Errors
/// The history cannot be read.
pub fn locate_merges(
    shard: &ShardContext,
    request: &v1::ListShardMergesRequest,
) -> Result<v1::ListShardMergesResponse, ReadError> {
    let mut indexes = Vec::with_capacity(request.merges.len());
    for merge in &request.merges {
        let mut found = 0;
        records_while(shard, merge.customer, request.from, |record| {
            let decision = Decision::decode(&record.bytes)?;
            if let Cause::Link(link) = &decision.cause
                && let Some(Step::Freeze(freeze)) = &link.step
                && decision.workspace == request.workspace
                && freeze.revision + 1 == merge.revision
            {
                found = record.index;
            }
            Ok(found == 0)
        })?;
        indexes.push(found);
    }
    Ok(v1::ListShardMergesResponse { indexes })
}
