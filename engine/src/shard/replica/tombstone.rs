//! Replaces an erased record with a tombstone.
//!
//! A tombstone has an anonymous key and no workspace, so no query finds it. It continues the
//! record's decision chain, merge revision and run numbers, so that stale decisions and merge steps
//! are rejected and execution IDs are never reused.

use super::customer::{Bucket, CustomerState, Slot, customer_of, hash_decision_ids};
use super::state::{ShardState, Verdict};
use crate::convert::{Unreadable, require_field};
use crate::history::Record;
use crate::record_id::RecordId;
use crate::shard::decision::Decision;
use crate::shard::queries::census::findings;
use bytes::Bytes;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::event::{Event, EventKind};
use sojourn_journey::executions::execution::Status;
use sojourn_journey::reports::tally::hourly::HourlyEvent;
use sojourn_proto::stored;
use std::sync::Arc;

/// The outcome under which reports count the executions that an erasure ended.
pub const ERASED_OUTCOME: &str = "erased";

impl CustomerState {
    /// Whether this is all that remains of an erased record.
    pub fn is_tombstone(&self) -> bool {
        self.customer.key.name.is_empty()
    }

    pub fn id(&self) -> RecordId {
        RecordId::from_key(&self.workspace, &self.customer.key)
    }

    /// Turns a tombstone into an empty customer, with any consent that a restore has left for them.
    fn revive(&mut self, workspace: &str, key: &Identifier) {
        let mut customer = Customer::new(key.clone());
        customer.forgotten = self.customer.forgotten;
        customer.attributes.clone_from(&self.customer.attributes);
        customer.consent.clone_from(&self.customer.consent);
        self.customer = Arc::new(customer);
        workspace.clone_into(&mut self.workspace);
    }
}

impl Decision {
    /// The erasure's details, if this decision erases its record.
    pub fn erasure(&self) -> Option<&stored::EraseRecord> {
        match &self.cause {
            stored::cause::Cause::Link(stored::LinkStep {
                step: Some(stored::link_step::Step::Erase(step)),
                ..
            }) => Some(step),
            _ => None,
        }
    }
}

/// The record or tombstone with an ID.
pub fn find(bucket: &Bucket, id: RecordId) -> Option<&CustomerState> {
    bucket.iter().find(|record| record.id() == id)
}

/// Finds the record to decide on, without its trace. A tombstone is returned as an empty customer,
/// and the flag is then true.
pub fn record_for_actor(
    bucket: &Bucket,
    workspace: &str,
    key: &Identifier,
) -> (Option<CustomerState>, bool) {
    let found = match customer_of(bucket, workspace, key) {
        None if !bucket.is_empty() => find(bucket, RecordId::from_key(workspace, key)),
        found => found,
    };
    let mut known = found.map(CustomerState::without_trace);
    let is_vacant = known
        .as_mut()
        .filter(|known| known.is_tombstone())
        .map(|known| known.revive(workspace, key))
        .is_some();
    (known, is_vacant)
}

/// The index in `bucket` of the tombstone of the decision's customer, if they were erased.
pub(crate) fn position_in_bucket(bucket: &Bucket, decision: &Decision) -> Option<usize> {
    let id = || RecordId::from_key(&decision.workspace, &decision.customer);
    bucket.iter().position(|c| c.is_tombstone() && c.id() == id())
}

/// If `record` is a tombstone, turns it into an empty customer for `decision` and returns true.
pub(crate) fn revive(record: &mut CustomerState, decision: &Decision) -> bool {
    let was_erased = record.is_tombstone();
    if was_erased {
        record.revive(&decision.workspace, &decision.customer);
    }
    was_erased
}

/// Applies an erasure, unless the record has changed since the decision was made.
///
/// The decision outlives the customer's data, so it has no amounts. The owner therefore reloads an
/// evicted record that has results before it erases it.
pub(crate) fn apply(
    state: &mut ShardState,
    (index, sub): (u64, u32),
    decision: &Decision,
    step: &stored::EraseRecord,
    bytes: &Bytes,
) -> Result<Verdict, Unreadable> {
    let id = require_field(RecordId::parse(&step.record), "an erased record")?;
    let bucket = state.bucket_in_memory(id.hash)?.unwrap_or_default();
    let record = find(&bucket, id);
    let (follows, was_evicted) = match state.buckets.get(&id.hash) {
        Some(Slot::Evicted(last, _)) => {
            (*last == hash_decision_ids(decision.previous.into_iter()), true)
        }
        _ => (record.and_then(|r| r.last) == decision.previous, false),
    };
    if !follows {
        state.ignored += 1;
        return Ok(Verdict::Ignored);
    }

    let hourly_since = state.hourly_counts_start();
    let mut exits = Vec::new();
    let executions = record.iter().flat_map(|record| &record.executions);
    for execution in executions.filter(|execution| !execution.is_ended()) {
        let end = Event {
            number: execution.next,
            at: decision.at,
            occurred: decision.at,
            what: EventKind::Ended {
                status: Status::Stopped,
                lapsed: None,
                stage: execution.visit.stage.clone(),
                outcome: Some(ERASED_OUTCOME.to_owned()),
                by: None,
            },
        };
        let counters = &mut state.counters;
        let events = [end];
        counters.count(&decision.workspace, Some(execution), &events);
        exits.extend(HourlyEvent::from_events(Some(execution), &events, false, None));
    }
    state.count_hourly(decision, hourly_since, exits);
    if let Some(record) = record {
        let awaited = record.customer.awaited_journeys();
        state.counters.count_waiting(&decision.workspace, &awaited, &Default::default());
        state.results.remove_record(record, decision.at);
    }

    write_unchecked(state, index, decision, step)?;
    state.customers = state.customers.saturating_sub(u64::from(step.was_customer));
    state.audiences.remove(&decision.workspace, step.audiences.iter().copied());
    state.merge_steps += 1;
    state.last_at = state.last_at.max(decision.at);
    state.stale_base = index;
    state.history_buffer.record_erasure(id.hash, index);

    if index > state.history_up_to {
        let bytes = bytes.clone();
        let record = Record { index, sub, bytes };
        state.history_buffer.push(id.hash, record, None);
        if was_evicted {
            state.history_buffer.set_evicted(id.hash, None);
        }
        for hash in &step.receipts {
            let hash = require_field(<[u8; 16]>::try_from(hash.as_ref()).ok(), "an ID hash")?;
            let hash = u128::from_be_bytes(hash);
            state.history_buffer.add_receipt(hash, (index, sub));
        }
    }
    Ok(Verdict::Applied { index, sub })
}

/// Writes the tombstone without checking the record's previous decision. A rebuild calls this
/// directly, because the history before an erasure has been deleted.
pub(crate) fn write_unchecked(
    state: &mut ShardState,
    index: u64,
    decision: &Decision,
    step: &stored::EraseRecord,
) -> Result<(), Unreadable> {
    let id = require_field(RecordId::parse(&step.record), "an erased record")?;
    if let Some(Slot::Evicted(..)) = state.buckets.get(&id.hash) {
        state.put(id.hash, Slot::Packed(super::customer::pack(&Vec::new()).into()));
    }

    let mut customer = Customer::new(id.anonymous_key());
    customer.forgotten = step.highest_run;
    let mut tombstone = CustomerState::new(String::new(), customer, index + 1);
    tombstone.last = Some(decision.id);
    tombstone.last_at = decision.at;
    tombstone.erased_at = Some(Time(step.at));
    tombstone.late_before = Time(step.late_before);
    tombstone.linking.revision = step.revision.unwrap_or(0) + 1;

    let bucket = state.bucket_mut(id.hash)?;
    let before = findings(bucket);
    match bucket.iter_mut().find(|record| record.id() == id) {
        Some(record) => *record = tombstone,
        None => bucket.push(tombstone),
    }
    let after = findings(bucket);
    if state.census.covers(id.hash) {
        state.census.replace(before, after);
    }
    Ok(())
}

/// Adds the record's details to an erase request, so that replicas can build the tombstone and
/// update their counts even if the record is evicted.
pub(crate) fn erase_step_for(
    record: Option<&CustomerState>,
    is_vacant: bool,
    request: &stored::EraseRecord,
) -> stored::EraseRecord {
    let erased_at = record.and_then(|record| record.erased_at);
    let counted_in =
        record.iter().flat_map(|record| record.customer.audiences.recorded_audiences());
    stored::EraseRecord {
        at: erased_at.map_or(request.at, |earlier| earlier.0.max(request.at)),
        revision: Some(record.map_or(0, |record| record.linking.revision)),
        highest_run: record.map_or(0, |record| record.customer.highest_run()),
        was_customer: !is_vacant && record.is_some_and(|record| record.pointer().is_none()),
        audiences: counted_in.map(|key| key.0).collect(),
        ..request.clone()
    }
}
