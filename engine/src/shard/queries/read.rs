//! Reads committed customers, executions, records and original receipts. Evicted customers and
//! ended executions come from history.

use crate::convert::signal::signal_from_stored;
use crate::convert::state::execution_from_proto;
use crate::convert::value::identifier_from_proto;
use crate::convert::{Unreadable, require_field};
use crate::history::lower_bound::DecisionPredicate;
use crate::history::lower_bound::is_decision_older_than;
use crate::history::{HistoryError, Record, RunKey, Store};
use crate::shard::decision::Decision;
use crate::shard::replica::customer::{Bucket, CustomerState, Slot, bucket_chain_hash, unpack};
use crate::shard::replica::state::SharedState;
use bytes::Bytes;
use prost::Message;
use sojourn_journey::data::identifier::{ExecutionId, customer_hash, slot_hash};
use sojourn_journey::data::signal::Signal;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::event::Event;
use sojourn_journey::executions::execution::Execution;
use sojourn_proto::stored;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

/// Read access to one replica of a shard.
pub trait Replica {
    fn shard(&self) -> u16;
    fn state(&self) -> &SharedState;
    /// The node's history.
    fn history(&self) -> &Arc<Store>;
}

#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The state in memory cannot be decoded.
    #[error(transparent)]
    State(#[from] Unreadable),
    /// The history on disk cannot be read.
    #[error(transparent)]
    History(#[from] HistoryError),
    /// A signal has a receipt, but its record is missing.
    #[error(
        "the record of this id, at log index {index}, is missing from the history; check it with `sojourn repair`"
    )]
    Missing { index: u64 },
    /// History does not have an evicted customer's latest state.
    #[error(
        "the evicted customers with hash {hash:016x} are missing from the history or have changed; check it with `sojourn repair`"
    )]
    Lost { hash: u64 },
    /// The history from before a merge is on a shard that did not answer.
    #[error(
        "a customer's history from before a merge is on a shard that is unavailable; try again"
    )]
    Elsewhere,
    /// This replica's history and state are at different positions, because it is receiving a
    /// snapshot or still catching up. No data is lost.
    #[error(
        "this replica of shard {shard} is behind: it has applied the log up to entry {applied}, its history is at {history}; try again"
    )]
    Behind {
        shard: u16,
        /// Log index of the last entry applied.
        applied: u64,
        /// The highest log index in its history.
        history: u64,
    },
}

/// Returns `lost`, unless the data is missing only because this replica is behind.
fn missing_data_error(replica: &impl Replica, lost: ReadError) -> ReadError {
    let (applied, restored) = {
        let state = replica.state().lock();
        (state.applied, state.restored)
    };
    let shard = replica.shard();
    match replica.history().highest_possible_index(shard) {
        Ok(history) if history > applied || history < restored => {
            ReadError::Behind { shard, applied, history }
        }
        Ok(_) => lost,
        Err(damaged) => damaged.into(),
    }
}

/// Reads the customers with this hash. If they are evicted, reads them from history and also
/// returns their packed bytes.
pub fn bucket(
    replica: &impl Replica,
    hash: u64,
) -> Result<(Arc<Bucket>, Option<Bytes>), ReadError> {
    // Retry, because the customers may be reloaded and evicted again between the lookup and the
    // disk read.
    for _ in 0..3 {
        let (slot, waiting) = {
            let state = replica.state().lock();
            (state.buckets.get(&hash).cloned(), state.history_buffer.evicted_bucket(hash))
        };
        let chain = match slot {
            None => return Ok((Arc::default(), None)),
            Some(Slot::Evicted(chain, _)) => chain,
            Some(slot) => return Ok((slot.open()?.unwrap_or_default(), None)),
        };

        let packed = match waiting {
            Some(packed) => Some(Bytes::copy_from_slice(&packed)),
            None => replica.history().evicted_bucket(replica.shard(), hash)?,
        };
        let Some(packed) = packed else { continue };

        let bucket = unpack(&packed)?;
        if bucket_chain_hash(&bucket) == chain {
            return Ok((Arc::new(bucket), Some(packed)));
        }
    }

    Err(missing_data_error(replica, ReadError::Lost { hash }))
}

/// A decision from history, with its log index.
pub struct FoundDecision {
    pub decision: Decision,
    pub index: u64,
    /// A hash of the input's content.
    pub content: u64,
}

/// The position of the decision with this ID, according to the receipt index.
///
/// # Errors
/// The history cannot be read.
pub fn receipt(replica: &impl Replica, id: u128) -> Result<Option<(u64, u32)>, ReadError> {
    let waiting = replica.state().lock().history_buffer.receipt(id);
    match waiting {
        None => Ok(replica.history().receipt_position(replica.shard(), id)?),
        found => Ok(found),
    }
}

/// Finds the original decision on a signal or command by its deduplication key.
pub fn original_decision(
    replica: &impl Replica,
    customer: u64,
    id: u128,
) -> Result<Option<FoundDecision>, ReadError> {
    let (applied, waiting) = {
        let state = replica.state().lock();
        (state.applied, state.history_buffer.receipt(id))
    };

    let recent = || -> Result<Option<u64>, ReadError> {
        let (bucket, _) = bucket(replica, customer)?;
        let mut recent = bucket.iter().flat_map(|c| &c.recent);
        Ok(recent.find(|r| r.hash == id).map(|r| r.index))
    };
    let index = match waiting {
        Some((index, _)) => Some(index),
        None => recent()?,
    };
    let index = match index {
        Some(index) => Some(index),
        None => replica
            .history()
            .receipt_position(replica.shard(), id)?
            .map(|(index, _)| index)
            // Ignore entries that this replica has not applied yet.
            .filter(|index| *index <= applied),
    };
    let Some(index) = index else {
        return Ok(None);
    };

    for decision in decisions_at(replica, customer, index)? {
        if decision.id_hash == Some(id) {
            return Ok(Some(FoundDecision { content: decision.content, decision, index }));
        }
    }

    // The record has expired, so treat the input as new. Receipts expire a whole day at a time, and
    // can outlive their records if the retention period is short.
    if bucket(replica, customer)?
        .0
        .first()
        .is_some_and(|known| index < known.history_complete_from())
    {
        return Ok(None);
    }

    // This is certainly a duplicate, but its result is lost. Failing is safer than processing it
    // twice.
    Err(missing_data_error(replica, ReadError::Missing { index }))
}

/// The decisions of a customer hash at one log index, in their order.
pub fn decisions_at(
    replica: &impl Replica,
    customer: u64,
    index: u64,
) -> Result<Vec<Decision>, ReadError> {
    // Read the buffer before the store, so that a checkpoint in between can repeat a record but
    // never hide one.
    let mut records = {
        let state = replica.state().lock();
        if index < state.history_buffer.erased_before(customer) {
            return Ok(Vec::new());
        }
        state.history_buffer.records(customer)
    };
    records.retain(|r| r.index == index);
    if records.is_empty() {
        let history = replica.history();
        records = history.records_in_same_write(replica.shard(), customer, index)?;
        records.retain(|r| r.index == index);
    }
    let mut decisions = Vec::with_capacity(records.len());
    for record in records {
        decisions.push(Decision::decode(&record.bytes)?);
    }
    Ok(decisions)
}

/// The records of a customer hash from a log index on, in log order.
pub fn records(replica: &impl Replica, customer: u64, from: u64) -> Result<Vec<Record>, ReadError> {
    let mut all = Vec::new();
    records_while(replica, customer, from, |record| {
        all.push(record);
        Ok(true)
    })?;
    Ok(all)
}

/// Visits stored and then buffered records in log order, and stops reading when `f` returns false.
pub fn records_while(
    replica: &impl Replica,
    customer: u64,
    from: u64,
    mut f: impl FnMut(Record) -> Result<bool, ReadError>,
) -> Result<(), ReadError> {
    // Read the buffer before the store, so that a checkpoint in between can repeat a record but
    // never hide one.
    let (applied, from, waiting, trim) = {
        let state = replica.state().lock();
        let from = from.max(state.history_buffer.erased_before(customer));
        (
            state.applied,
            from,
            state.history_buffer.records(customer),
            state.history_buffer.latest_history_trim(customer),
        )
    };
    let mut f = |record: Record| -> Result<bool, ReadError> {
        replica.history().count_read_record();
        match &trim {
            Some(trim) => trim.apply(record)?.map_or(Ok(true), &mut f),
            None => f(record),
        }
    };

    let mut last = None;
    let mut more = Ok(true);
    let history = replica.history();
    history.records_while(replica.shard(), customer, from, |record| {
        // History may be ahead of this replica's state.
        if record.index > applied {
            return false;
        }
        last = Some((record.index, record.sub));
        more = f(record);
        matches!(more, Ok(true))
    })?;
    if !more? {
        return Ok(());
    }

    for record in waiting {
        let place = (record.index, record.sub);
        if record.index >= from && Some(place) > last && !f(record)? {
            break;
        }
    }
    Ok(())
}

/// The log index from which [`records_while`] must read to see everything that is dated `since` or
/// later; `None` if there is nothing. Older events can still follow it, such as late signals.
pub fn first_index_since(
    replica: &impl Replica,
    customer: u64,
    since: Time,
) -> Result<Option<u64>, ReadError> {
    // Read the buffer before the store, so that a checkpoint in between hides no record.
    let waiting = replica.state().lock().history_buffer.records(customer);
    if let Some(start) = replica.history().find_period_start(replica.shard(), customer, since)? {
        return Ok(Some(start.index));
    }

    for record in waiting {
        if !is_decision_older_than(&record.bytes, since)? {
            return Ok(Some(record.index));
        }
    }
    Ok(None)
}

/// The log index of a customer's last decision that passes `test`. Nothing before it is read.
pub(crate) fn last_decision_index_where(
    replica: &impl Replica,
    customer: u64,
    test: DecisionPredicate<'_>,
) -> Result<Option<u64>, ReadError> {
    let waiting = replica.state().lock().history_buffer.records(customer);
    for record in waiting.iter().rev() {
        if test(&record.bytes)? {
            return Ok(Some(record.index));
        }
    }
    Ok(replica.history().last_decision_index_where(replica.shard(), customer, test)?)
}

/// Identifies one of a customer's executions.
pub struct ExecutionSelector<'a> {
    pub journey: &'a str,
    /// The instance key.
    pub instance: Option<&'a str>,
    pub run: u32,
}

/// An execution that ended and left memory.
pub struct EndedRun {
    pub key: RunKey,
    pub workspace: String,
    /// The final state.
    pub execution: Arc<Execution>,
}

/// Lists the ended executions in a range of keys, in key order and up to a limit.
pub fn ended_executions(
    replica: &impl Replica,
    from: RunKey,
    to: RunKey,
    at_most: usize,
) -> Result<Vec<EndedRun>, ReadError> {
    ended_executions_in_slots(replica, (from, to), at_most, &|_| true)
}

/// Like [`ended_executions`], for those whose [`slot_hash`] is wanted.
pub fn ended_executions_in_slots(
    replica: &impl Replica,
    (from, to): (RunKey, RunKey),
    at_most: usize,
    is_slot_wanted: &dyn Fn(u64) -> bool,
) -> Result<Vec<EndedRun>, ReadError> {
    // Read the buffer before the store, so that a checkpoint in between can repeat a record but
    // never hide one.
    let (applied, deleted, waiting) = {
        let state = replica.state().lock();
        let waiting = &state.history_buffer;
        (state.applied, waiting.deletions(&(from.0..=to.0)), waiting.ended_executions(from, to))
    };
    let is_wanted = |customer: u64, index: u64| {
        index <= applied && deleted.get(&customer).is_none_or(|at| index > *at)
    };

    let history = replica.history();
    let stored = history.ended_executions_where(
        replica.shard(),
        (from, to),
        at_most,
        is_slot_wanted,
        is_wanted,
    )?;
    let mut all: BTreeMap<RunKey, stored::EndedExecution> = stored.into_iter().collect();
    for (key, bytes) in waiting.into_iter().filter(|(key, _)| is_slot_wanted(key.1)) {
        let ended = stored::EndedExecution::decode(bytes)
            .map_err(|e| Unreadable { what: "an ended execution", why: e.to_string() })?;
        if is_wanted(key.0, ended.index) {
            all.insert(key, ended);
        }
    }

    let mut found = Vec::with_capacity(all.len().min(at_most));
    for (key, ended) in all.into_iter().take(at_most) {
        let customer = require_field(ended.customer, "the customer of an ended execution")?;
        let execution = require_field(ended.execution, "an ended execution")?;
        let execution = execution_from_proto(execution, &identifier_from_proto(customer))?;
        found.push(EndedRun { key, workspace: ended.workspace, execution: Arc::new(execution) });
    }
    Ok(found)
}

/// An execution, from memory or, once it has ended, from the index.
pub fn execution(
    replica: &impl Replica,
    customer: &CustomerState,
    hash: u64,
    wanted: &ExecutionSelector<'_>,
) -> Result<Option<Arc<Execution>>, ReadError> {
    let ExecutionSelector { journey, instance, run } = wanted;
    if let Some(execution) = customer.execution(journey, *instance, *run) {
        return Ok(Some(execution.clone()));
    }
    let key = (hash, slot_hash(journey, *instance), *run);
    let indexed = ended_execution(replica, customer, key)?;
    match indexed {
        Some(execution) => Ok(Some(execution)),
        None => replay_execution(replica, customer, hash, wanted),
    }
}

/// Rebuilds an execution from its timeline, if it ended before the index existed.
fn replay_execution(
    replica: &impl Replica,
    customer: &CustomerState,
    hash: u64,
    wanted: &ExecutionSelector<'_>,
) -> Result<Option<Arc<Execution>>, ReadError> {
    let mut events: Vec<Event> = Vec::new();
    records_while(replica, hash, customer.first_index, |record| {
        let decision = Decision::decode(&record.bytes)?;
        if decision.workspace != customer.workspace || decision.customer != customer.customer.key {
            return Ok(true);
        }
        let ours = decision.parts.into_iter().filter(|p| {
            p.run == wanted.run
                && p.journey == wanted.journey
                && p.instance.as_deref() == wanted.instance
        });
        events.extend(ours.flat_map(|p| p.events));
        Ok(true)
    })?;
    Ok(Execution::replay(&events).map(Arc::new))
}

/// The maximum number of ended runs to search for an execution that arrived in a merge.
const MAX_SEARCHED_RUNS: usize = 100_000;

/// Finds one of this customer's executions by ID.
pub fn execution_by_id(
    replica: &impl Replica,
    customer: &CustomerState,
    id: ExecutionId,
) -> Result<Option<Arc<Execution>>, ReadError> {
    let is =
        |e: &Execution| e.run == id.run && slot_hash(&e.journey, e.instance.as_deref()) == id.slot;

    if !customer.linking.adopted.is_empty() {
        if let Some(execution) = customer.execution_by_id(id) {
            return Ok(Some(execution.clone()));
        }

        // A merge gives an execution a new run number but keeps its ID. The index uses the new
        // number, so search all runs of the journey and instance.
        let hash = customer_hash(&customer.workspace, &customer.customer.key);
        let first = (hash, id.slot, 0);
        let last = (hash, id.slot, u32::MAX);
        let found = ended_executions(replica, first, last, MAX_SEARCHED_RUNS)?
            .into_iter()
            .find(|e| e.execution.id(&e.workspace) == id);
        return Ok(found.map(|e| e.execution));
    }

    if let Some(execution) = customer.executions.iter().find(|e| is(e)) {
        return Ok(Some(execution.clone()));
    }

    let key = (id.customer, id.slot, id.run);
    if let Some(execution) = ended_execution(replica, customer, key)? {
        return Ok(Some(execution));
    }

    let run = customer.customer.runs.iter().find(|r| {
        slot_hash(&r.journey, r.instance.as_deref()) == id.slot && (1..=r.run).contains(&id.run)
    });
    let Some(run) = run else { return Ok(None) };
    let wanted =
        ExecutionSelector { journey: &run.journey, instance: run.instance.as_deref(), run: id.run };
    replay_execution(replica, customer, id.customer, &wanted)
}

fn ended_execution(
    replica: &impl Replica,
    customer: &CustomerState,
    key: RunKey,
) -> Result<Option<Arc<Execution>>, ReadError> {
    // The entry may belong to another customer with the same hash.
    let ours = ended_executions(replica, key, key, 1)?.into_iter().find(|e| {
        e.workspace == customer.workspace && e.execution.customer == customer.customer.key
    });
    Ok(ours.map(|e| e.execution))
}

/// The maximum number of signals that [`signals_before`] returns.
const MAX_EARLIER_SIGNALS: usize = 256;

/// A customer's last signals before an execution started, oldest first.
pub fn signals_before(
    replica: &impl Replica,
    customer: &CustomerState,
    hash: u64,
    execution: &Execution,
) -> Result<Vec<Signal>, ReadError> {
    let mut found = VecDeque::new();
    records_while(replica, hash, customer.first_index, |record| {
        let decision = Decision::decode(&record.bytes)?;
        if decision.workspace != customer.workspace || decision.customer != customer.customer.key {
            return Ok(true);
        }

        let begins = decision.parts.iter().any(|p| {
            p.run == execution.run
                && p.journey == execution.journey
                && p.instance == execution.instance
        });
        if begins {
            return Ok(false);
        }

        if let stored::cause::Cause::Signal(sent) = decision.cause {
            let mut signal = signal_from_stored(sent)?;
            signal.time = Some(decision.occurred);
            if found.len() == MAX_EARLIER_SIGNALS {
                found.pop_front();
            }
            found.push_back(signal);
        }
        Ok(true)
    })?;
    Ok(found.into())
}
