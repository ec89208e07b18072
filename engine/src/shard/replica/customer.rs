//! A replica's state for one customer: the record, the last decision, recent signal IDs and
//! in-memory executions. The `slot` module packs and evicts it.

mod slot;

pub use slot::{
    Slot, bucket_chain_hash, idle_since, pack, packed_chain_hash, slot_chain_hash, unpack,
};
pub(crate) use slot::{bytes_after_header, hash_decision_ids, unpack_part};

use crate::convert::state::{
    customer_from_proto, customer_to_proto, execution_from_proto, execution_to_proto,
};
use crate::convert::{Unreadable, require_field};
use crate::decision_id::DecisionId;
use crate::request::CustomerKey;
use crate::shard::replica::link_record::{Record, record_from_proto, record_to_proto};
use bytes::Bytes;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::executions::owed::{needs_queue_release, next_wake_up_time};
use sojourn_paths::Trace;
use sojourn_proto::stored;
use std::collections::VecDeque;
use std::sync::Arc;

/// How many signal ids a customer record keeps itself; older ones are in the receipt index.
pub const MAX_RECENT_IDS: usize = 8;

/// A recent signal: its id's hash and the log index of its decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecentSignalId {
    /// See [`crate::history::id_hash`].
    pub hash: u128,
    /// The log index of the signal's decision.
    pub index: u64,
}

/// One customer of one workspace.
#[derive(Clone, Debug, PartialEq)]
pub struct CustomerState {
    pub workspace: String,
    pub customer: Arc<Customer>,
    /// The executions that are active or have pending effects.
    pub executions: Vec<Arc<Execution>>,
    /// The last applied decision, which the next one must name as its predecessor.
    pub last: Option<DecisionId>,
    /// The time of the last decision.
    pub last_at: Time,
    /// The time of the last activity if the last decision only evicted the record or expired its
    /// history, and otherwise 0.
    pub active_at: Time,
    /// The deduplication keys of the latest signals and commands, oldest first.
    pub recent: VecDeque<RecentSignalId>,
    /// Whether older IDs have been dropped from `recent`.
    pub recent_overflowed: bool,
    /// The log index at which the customer's history starts.
    pub first_index: u64,
    /// The part of the history that has [expired by age](crate::expiry).
    pub expired: Option<Box<stored::ExpiredHistory>>,
    /// Executions whose events could not be applied.
    pub quarantined: Vec<Quarantine>,
    /// The customer's signals, with their types numbered by
    /// [`crate::shard::replica::traces::Traces`].
    pub trace: Trace,
    /// The record's state in the merge protocol.
    pub linking: Record,
    /// When the record was last erased.
    pub erased_at: Option<Time>,
    /// If the record was erased for inactivity, the retention cutoff at that time; otherwise 0.
    /// Signals that occurred up to the cutoff are refused, and later ones recreate the customer.
    pub late_before: Time,
    /// The customer's [recent messages](crate::shard::replica::send_log); `None` until their first
    /// decision at feature level 9.
    pub sends: Option<stored::SendLog>,
}

/// An execution whose events could not be applied. It gets no further decisions.
#[derive(Clone, Debug, PartialEq)]
pub struct Quarantine {
    pub journey: String,
    /// The instance key.
    pub instance: Option<String>,
    pub run: u32,
    pub why: String,
    /// The log index of the failure.
    pub index: u64,
}

impl CustomerKey {
    /// The key of a record in the bucket with this hash.
    pub(crate) fn from_record(hash: u64, record: &CustomerState) -> CustomerKey {
        CustomerKey {
            hash,
            workspace: record.workspace.as_str().into(),
            key: record.customer.key.clone(),
        }
    }
}

impl CustomerState {
    /// A customer seen for the first time.
    pub fn new(workspace: String, customer: Customer, first_index: u64) -> Self {
        CustomerState {
            workspace,
            customer: Arc::new(customer),
            executions: Vec::new(),
            last: None,
            last_at: Time(0),
            active_at: Time(0),
            recent: VecDeque::new(),
            recent_overflowed: false,
            first_index,
            quarantined: Vec::new(),
            linking: Record::default(),
            erased_at: None,
            late_before: Time(0),
            expired: None,
            sends: None,
            trace: Trace::default(),
        }
    }

    /// A copy without the trace, which deciding does not need.
    pub fn without_trace(&self) -> Self {
        CustomerState {
            workspace: self.workspace.clone(),
            customer: self.customer.clone(),
            executions: self.executions.clone(),
            last: self.last,
            last_at: self.last_at,
            active_at: self.active_at,
            recent: self.recent.clone(),
            recent_overflowed: self.recent_overflowed,
            first_index: self.first_index,
            expired: self.expired.clone(),
            quarantined: self.quarantined.clone(),
            linking: self.linking.clone(),
            erased_at: self.erased_at,
            late_before: self.late_before,
            sends: self.sends.clone(),
            trace: Trace::default(),
        }
    }

    /// Whether an execution is quarantined, and why.
    pub fn find_quarantine(
        &self,
        journey: &str,
        instance: Option<&str>,
        run: u32,
    ) -> Option<&Quarantine> {
        self.quarantined
            .iter()
            .find(|q| q.run == run && q.journey == journey && q.instance.as_deref() == instance)
    }

    /// The executions that are not quarantined.
    pub(crate) fn unquarantined_executions(&self) -> impl Iterator<Item = &Arc<Execution>> {
        let quarantine =
            |e: &Execution| self.find_quarantine(&e.journey, e.instance.as_deref(), e.run);
        (self.executions.iter()).filter(move |e| quarantine(e).is_none())
    }

    /// When the last signal, command, timer, action result or merge reached the record. For a
    /// record that was evicted before feature level 9, this is the time of the eviction.
    pub fn last_activity(&self) -> Time {
        match self.active_at {
            Time(0) => self.last_at,
            at => at,
        }
    }

    /// The latest time at which the record changed, including changes that do not count as
    /// activity.
    pub fn changed_at(&self) -> Time {
        self.last_at.max(self.customer.audiences.record().at)
    }

    /// The log index from which history has all of the record's decisions.
    pub fn history_complete_from(&self) -> u64 {
        let expired = self.expired.as_ref().map_or(0, |expired| expired.before);
        self.first_index.max(expired)
    }

    pub fn remember_signal_id(&mut self, recent: RecentSignalId) {
        if self.recent.len() >= MAX_RECENT_IDS {
            self.recent.pop_front();
            self.recent_overflowed = true;
        }
        self.recent.push_back(recent);
    }

    /// Finds an execution among those in memory.
    pub fn execution(
        &self,
        journey: &str,
        instance: Option<&str>,
        run: u32,
    ) -> Option<&Arc<Execution>> {
        self.executions
            .iter()
            .find(|e| e.run == run && e.journey == journey && e.instance.as_deref() == instance)
    }

    /// Whether nothing is active or pending, so that the customer can be evicted after the
    /// deduplication window.
    pub fn is_idle(&self) -> bool {
        self.executions.is_empty()
            && self.quarantined.is_empty()
            && self.customer.waiting.is_empty()
            && !self.owes_membership_notices()
            && !self.linking.has_unfinished_steps()
            && !self.is_tombstone()
    }

    /// Whether one of the customer's accounts has yet to confirm a change of membership.
    pub fn owes_membership_notices(&self) -> bool {
        self.customer.owed_memberships().next().is_some()
    }

    /// When the next timer or action is due, if there is one. `Time(i64::MIN)` means immediately.
    pub fn next_due(&self) -> Option<Time> {
        if self.linking.has_unfinished_steps()
            || !self.customer.waiting.is_empty()
            || self.owes_membership_notices()
        {
            return Some(Time(i64::MIN));
        }
        self.executions.iter().filter_map(|e| next_effect_due(e)).min()
    }

    fn to_stored(&self) -> stored::CustomerState {
        let mut hashes = Vec::with_capacity(16 * self.recent.len());
        for recent in &self.recent {
            hashes.extend_from_slice(&recent.hash.to_be_bytes());
        }
        let mut hashes = bytes::Bytes::from(hashes);

        let mut to = stored::CustomerState {
            workspace: self.workspace.clone(),
            last: self.last.map(Into::into),
            last_at: self.last_at.0,
            active_at: self.active_at.0,
            recent: self
                .recent
                .iter()
                .map(|r| stored::RecentId { hash: hashes.split_to(16), index: r.index })
                .collect(),
            recent_overflowed: self.recent_overflowed,
            executions: self.executions.iter().map(|e| execution_to_proto(e)).collect(),
            first_index: self.first_index,
            expired: self.expired.clone(),
            quarantined: self
                .quarantined
                .iter()
                .map(|q| stored::Quarantine {
                    journey: q.journey.clone(),
                    instance: q.instance.clone(),
                    run: q.run,
                    why: q.why.clone(),
                    index: q.index,
                })
                .collect(),
            trace: bytes::Bytes::copy_from_slice(self.trace.bytes()),
            linking: record_to_proto(&self.linking),
            erased_at: self.erased_at.map(|at| at.0),
            late_before: self.late_before.0,
            sends: self.sends.clone(),
            ..stored::CustomerState::default()
        };
        customer_to_proto(&self.customer, &mut to);
        to
    }

    fn from_stored(mut from: stored::CustomerState) -> Result<Self, Unreadable> {
        let customer = customer_from_proto(&mut from)?;
        let executions = from
            .executions
            .into_iter()
            .map(|e| execution_from_proto(e, &customer.key).map(Arc::new))
            .collect::<Result<_, _>>()?;
        let recent = from
            .recent
            .into_iter()
            .map(|r| {
                let hash = <[u8; 16]>::try_from(r.hash.as_ref());
                require_field(hash.ok(), "a recent id")
                    .map(|hash| RecentSignalId { hash: u128::from_be_bytes(hash), index: r.index })
            })
            .collect::<Result<_, _>>()?;

        Ok(CustomerState {
            workspace: from.workspace,
            customer: Arc::new(customer),
            executions,
            last: from.last.map(Into::into),
            last_at: Time(from.last_at),
            active_at: Time(from.active_at),
            recent,
            recent_overflowed: from.recent_overflowed,
            first_index: from.first_index,
            expired: from.expired,
            quarantined: from
                .quarantined
                .into_iter()
                .map(|q| Quarantine {
                    journey: q.journey,
                    instance: q.instance,
                    run: q.run,
                    why: q.why,
                    index: q.index,
                })
                .collect(),
            trace: Trace::new(from.trace.into()),
            linking: record_from_proto(from.linking)?,
            erased_at: from.erased_at.map(Time),
            late_before: Time(from.late_before),
            sends: from.sends,
        })
    }
}

/// When an execution's next effect is due. `Time(i64::MIN)` means immediately.
pub fn next_effect_due(e: &Execution) -> Option<Time> {
    let owed = e.owed.iter().map(|o| o.next.unwrap_or(Time(i64::MIN)));
    let release = needs_queue_release(e).then_some(Time(i64::MIN));
    owed.chain(next_wake_up_time(e)).chain(release).min()
}

/// All customers of one 64-bit hash: one, except when two keys collide.
pub type Bucket = Vec<CustomerState>;

/// Finds a customer in a bucket by workspace and key.
pub fn customer_of<'a>(
    bucket: &'a Bucket,
    workspace: &str,
    key: &Identifier,
) -> Option<&'a CustomerState> {
    bucket.iter().find(|c| c.workspace == workspace && c.customer.key == *key)
}

/// Packs a customer and executions for a merge, without the parts of the record that stay on the
/// original shard.
pub fn pack_for_merge(
    customer: Arc<Customer>,
    executions: Vec<Arc<Execution>>,
    last_at: Time,
) -> Bytes {
    let empty = CustomerState::new(String::new(), Customer::new(customer.key.clone()), 0);
    let state = CustomerState { customer, executions, last_at, ..empty };
    pack(&vec![state]).into()
}

/// Reads the result of [`pack_for_merge`].
pub fn unpack_merged(packed: &[u8]) -> Result<CustomerState, Unreadable> {
    require_field(unpack(packed)?.pop(), "the customer of a merge")
}
