//! A replica's state for one customer: the record, decision chain, recent IDs and in-memory executions. A customer is
//! awake, packed or evicted.

use crate::convert::linking::{record_from, record_to};
use crate::convert::state::{customer_from, customer_to, execution_from, execution_to};
use crate::convert::{Unreadable, need};
use crate::linking::record::Record;
use prost::Message;
use sojourn_journey::customer::Customer;
use sojourn_journey::execution::Execution;
use sojourn_journey::id_text::IdText;
use sojourn_journey::owed::{next_due, owes_release};
use sojourn_journey::signal::Identifier;
use sojourn_journey::time::Time;
use sojourn_paths::Trace;
use sojourn_proto::stored;
use std::collections::VecDeque;
use std::num::NonZeroI64;
use std::sync::Arc;

/// How many signal ids a customer record keeps itself; older ones are in the receipt index.
pub const RECENT_IDS: usize = 8;

/// The id of a decision, unique forever.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DecisionId {
    /// The term of the leader that decided.
    pub term: u64,
    /// Its node.
    pub node: u64,
    /// When that owner's session began, microseconds: never twice the same on one node.
    pub epoch: u64,
    /// Its counter.
    pub counter: u64,
}

impl std::fmt::Display for DecisionId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let DecisionId {
            term,
            node,
            epoch,
            counter,
        } = self;
        let mut text = IdText::default();
        for part in [term, node, epoch] {
            text.hex(*part, 1).separator(b'.');
        }
        f.write_str(text.hex(*counter, 1).as_str())
    }
}

impl From<stored::DecisionId> for DecisionId {
    fn from(id: stored::DecisionId) -> Self {
        DecisionId {
            term: id.term,
            node: id.node,
            epoch: id.epoch,
            counter: id.counter,
        }
    }
}

impl From<DecisionId> for stored::DecisionId {
    fn from(id: DecisionId) -> Self {
        stored::DecisionId {
            term: id.term,
            node: id.node,
            epoch: id.epoch,
            counter: id.counter,
        }
    }
}

/// A recent signal: its id's hash and the log index of its decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Recent {
    /// See [`crate::history::id_hash`].
    pub hash: u128,
    /// Where its record is.
    pub index: u64,
}

/// One customer of one workspace.
#[derive(Clone, Debug, PartialEq)]
pub struct CustomerState {
    /// The workspace.
    pub workspace: String,
    /// The record.
    pub customer: Arc<Customer>,
    /// Executions that move or owe something.
    pub executions: Vec<Arc<Execution>>,
    /// The last decision applied: what the next one must name.
    pub last: Option<DecisionId>,
    /// Its `at`.
    pub last_at: Time,
    /// The time of the last activity if that decision only evicted the record or expired its history, and otherwise 0.
    pub active_at: Time,
    /// The newest ids, oldest first.
    pub recent: VecDeque<Recent>,
    /// Older ids exist.
    pub recent_overflowed: bool,
    /// Log index of the first record.
    pub first_index: u64,
    /// Executions whose events could not be applied.
    pub quarantined: Vec<Quarantine>,
    /// Their signals; types have the numbers of [`super::traces::Traces`].
    pub trace: Trace,
    /// The record's state in the merge protocol.
    pub linking: Record,
    /// When the record was last erased.
    pub erased_at: Option<Time>,
    /// The cutoff of the retention period that erased it, and otherwise 0. Newer signals are not refused as late.
    pub late_before: Time,
    /// Their [recent messages](super::send_log); `None` until their first decision at feature level 9.
    pub sends: Option<stored::SendLog>,
}

/// An execution whose events could not be applied: nothing is decided for it any more.
#[derive(Clone, Debug, PartialEq)]
pub struct Quarantine {
    /// The journey.
    pub journey: String,
    /// The instance key.
    pub instance: Option<String>,
    /// The run.
    pub run: u32,
    /// What went wrong.
    pub why: String,
    /// At which log index.
    pub index: u64,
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
            sends: None,
            trace: Trace::default(),
        }
    }

    /// The same without the trace, for code that only decides.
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
            quarantined: self.quarantined.clone(),
            linking: self.linking.clone(),
            erased_at: self.erased_at,
            late_before: self.late_before,
            sends: self.sends.clone(),
            trace: Trace::default(),
        }
    }

    /// Whether an execution is quarantined, and why.
    pub fn quarantine(
        &self,
        journey: &str,
        instance: Option<&str>,
        run: u32,
    ) -> Option<&Quarantine> {
        self.quarantined
            .iter()
            .find(|q| q.run == run && q.journey == journey && q.instance.as_deref() == instance)
    }

    /// When the last signal, command, timer, action result or merge reached the record. For a record that was evicted
    /// before feature level 9, this is the time of the eviction.
    pub fn last_activity(&self) -> Time {
        match self.active_at {
            Time(0) => self.last_at,
            at => at,
        }
    }

    /// The latest time at which the record changed, including changes that do not count as activity.
    pub fn changed_at(&self) -> Time {
        self.last_at.max(self.customer.audiences.record().at)
    }

    /// Remembers an id.
    pub fn remember(&mut self, recent: Recent) {
        if self.recent.len() >= RECENT_IDS {
            self.recent.pop_front();
            self.recent_overflowed = true;
        }
        self.recent.push_back(recent);
    }

    /// The execution of a run that is in memory.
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

    /// Whether nothing of theirs is in memory that could move: once the dedup window is over they may leave.
    pub fn is_idle(&self) -> bool {
        self.executions.is_empty()
            && self.quarantined.is_empty()
            && !self.linking.owes()
            && !self.is_tombstone()
    }

    /// When the next timer or retry is due; `Time(i64::MIN)`: something is owed at once; `None`: nothing.
    pub fn next_due(&self) -> Option<Time> {
        if self.linking.owes() {
            return Some(Time(i64::MIN));
        }
        self.executions.iter().filter_map(|e| due(e)).min()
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
                .map(|r| stored::RecentId {
                    hash: hashes.split_to(16),
                    index: r.index,
                })
                .collect(),
            recent_overflowed: self.recent_overflowed,
            executions: self.executions.iter().map(|e| execution_to(e)).collect(),
            first_index: self.first_index,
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
            linking: record_to(&self.linking),
            erased_at: self.erased_at.map(|at| at.0),
            late_before: self.late_before.0,
            sends: self.sends.clone(),
            ..stored::CustomerState::default()
        };
        customer_to(&self.customer, &mut to);
        to
    }

    fn from_stored(mut from: stored::CustomerState) -> Result<Self, Unreadable> {
        let customer = customer_from(&mut from)?;
        let executions = from
            .executions
            .into_iter()
            .map(|e| execution_from(e, &customer.key).map(Arc::new))
            .collect::<Result<_, _>>()?;
        let recent = from
            .recent
            .into_iter()
            .map(|r| {
                let hash = <[u8; 16]>::try_from(r.hash.as_ref());
                need(hash.ok(), "a recent id").map(|hash| Recent {
                    hash: u128::from_be_bytes(hash),
                    index: r.index,
                })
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
            linking: record_from(from.linking)?,
            erased_at: from.erased_at.map(Time),
            late_before: Time(from.late_before),
            sends: from.sends,
        })
    }
}

/// When something of an execution is due; `Time(i64::MIN)`: at once.
pub fn due(e: &Execution) -> Option<Time> {
    let owed = e.owed.iter().map(|o| o.next.unwrap_or(Time(i64::MIN)));
    let release = owes_release(e).then_some(Time(i64::MIN));
    owed.chain(next_due(e)).chain(release).min()
}

/// All customers of one 64-bit hash: one, except when two keys collide.
pub type Bucket = Vec<CustomerState>;

/// The customer of a key, if known.
pub fn customer_of<'a>(
    bucket: &'a Bucket,
    workspace: &str,
    key: &Identifier,
) -> Option<&'a CustomerState> {
    bucket
        .iter()
        .find(|c| c.workspace == workspace && c.customer.key == *key)
}

/// A bucket in memory.
#[derive(Clone)]
pub enum Slot {
    /// As values, because it was touched lately.
    Awake(Arc<Bucket>),
    /// As bytes.
    Packed(Arc<[u8]>),
    /// In history, because nothing of it has been active for long. The hash of the customers' last decisions stays
    /// ([`chain_of`]), so that a decision is applied to the very state it was decided on and no other. So does the
    /// time at which their audiences are due.
    Evicted(u64, Option<NonZeroI64>),
}

// Every customer has a slot for ever, so an evicted one must fit in the space that a packed one needs.
const _: () = assert!(size_of::<Slot>() <= 24);

/// `format u8 | flags u8 | i64 LE` precede the messages, so that an owner looks at ten bytes each. What the
/// number is, the flags say.
const HEAD: usize = 10;
const FORMAT: u8 = 1;
/// Most customers fit in this many bytes, apart from their trace.
const USUAL_BYTES: usize = 1_024;
/// When something is due next.
const HAS_DUE: u8 = 1;
/// Nothing can become due: the `at` of the last decision.
const IDLE: u8 = 2;
/// Another `i64 LE` follows the head: when the audiences of its customers are due. From level 9.
const AUDIENCES_DUE: u8 = 4;
/// The format of a bucket that is away: no messages follow, and the number is the hash of its last decisions.
const EVICTED: u8 = 2;

fn head(format: u8, flags: u8, number: i64, audiences_due: Option<Time>) -> Vec<u8> {
    let mut out = vec![format, flags];
    out.extend_from_slice(&number.to_le_bytes());
    if let Some(due) = audiences_due {
        out[1] |= AUDIENCES_DUE;
        out.extend_from_slice(&due.0.to_le_bytes());
    }
    out
}

fn audiences_due_of(packed: &[u8]) -> Option<Time> {
    let (flags, _) = head_of(packed)?;
    let due = packed
        .get(HEAD..HEAD + 8)
        .filter(|_| flags & AUDIENCES_DUE != 0)?;
    Some(Time(i64::from_le_bytes(due.try_into().ok()?)))
}

fn audiences_due(bucket: &Bucket) -> Option<Time> {
    bucket
        .iter()
        .filter_map(|c| c.customer.audiences.due())
        .min()
}

/// The messages of a packed bucket.
pub(crate) fn messages(packed: &[u8]) -> &[u8] {
    let start = HEAD + audiences_due_of(packed).map_or(0, |_| 8);
    packed.get(start..).unwrap_or_default()
}

/// What a packed bucket begins with: flags and number.
fn head_of(packed: &[u8]) -> Option<(u8, i64)> {
    let number = packed.get(2..HEAD)?.try_into().ok()?;
    Some((packed[1], i64::from_le_bytes(number)))
}

/// [`chain_of`] of a slot, whether its customers are in memory or away.
///
/// # Errors
/// They are damaged.
pub fn chain_of_slot(slot: &Slot) -> Result<u64, Unreadable> {
    match slot {
        Slot::Awake(bucket) => Ok(chain_of(bucket)),
        Slot::Packed(packed) => chain_of_packed(packed),
        Slot::Evicted(chain, _) => Ok(*chain),
    }
}

/// Hash of the last decisions of all customers of a bucket: what the next decision of an absent bucket is checked by.
pub fn chain_of(bucket: &Bucket) -> u64 {
    chain(bucket.iter().filter_map(|c| c.last))
}

/// The same of a packed bucket, of which no more is read.
///
/// # Errors
/// It is damaged.
pub fn chain_of_packed(packed: &[u8]) -> Result<u64, Unreadable> {
    let mut rest = messages(packed);
    let mut ids = Vec::with_capacity(1);
    while !rest.is_empty() {
        let customer = stored::CustomerLast::decode_length_delimited(&mut rest);
        let customer = customer.map_err(|e| Unreadable {
            what: "the last decision of a packed customer",
            why: e.to_string(),
        })?;
        ids.extend(customer.last.map(DecisionId::from));
    }
    Ok(chain(ids.into_iter()))
}

pub(crate) fn chain(ids: impl Iterator<Item = DecisionId>) -> u64 {
    let mut bytes = Vec::with_capacity(32);
    for id in ids {
        for part in [id.term, id.node, id.epoch, id.counter] {
            bytes.extend_from_slice(&part.to_be_bytes());
        }
    }
    xxhash_rust::xxh3::xxh3_64(&bytes)
}

/// The `at` of the last decision of a bucket whose only customer is idle. Two customers of one hash stay.
pub fn idle_since(bucket: &Bucket) -> Option<Time> {
    match bucket.as_slice() {
        [only] if only.is_idle() => Some(only.last_at),
        _ => None,
    }
}

/// Packs a bucket.
pub fn pack(bucket: &Bucket) -> Vec<u8> {
    let due = bucket.iter().filter_map(CustomerState::next_due).min();
    let (flags, number) = match (due, idle_since(bucket)) {
        (Some(due), _) => (HAS_DUE, due.0),
        (None, Some(since)) => (IDLE, since.0),
        (None, None) => (0, 0),
    };
    let mut out = head(FORMAT, flags, number, audiences_due(bucket));
    for customer in bucket {
        out.reserve(USUAL_BYTES + customer.trace.bytes().len());
        // encoding into a Vec cannot fail: it grows
        customer
            .to_stored()
            .encode_length_delimited(&mut out)
            .unwrap_or_default();
    }
    out
}

/// Unpacks a bucket.
pub fn unpack(packed: &[u8]) -> Result<Bucket, Unreadable> {
    let unreadable = |why: String| Unreadable {
        what: "a packed customer",
        why,
    };
    if packed.first() != Some(&FORMAT) || packed.len() < HEAD {
        return Err(unreadable(format!(
            "format {:?}, this version reads {FORMAT}",
            packed.first()
        )));
    }
    let mut rest = bytes::Bytes::copy_from_slice(messages(packed));
    let mut bucket = Vec::with_capacity(1);
    while !rest.is_empty() {
        let state = stored::CustomerState::decode_length_delimited(&mut rest)
            .map_err(|e| unreadable(e.to_string()))?;
        bucket.push(CustomerState::from_stored(state)?);
    }
    Ok(bucket)
}

impl Slot {
    /// What stays in memory of a bucket that is evicted.
    pub fn evicted(bucket: &Bucket) -> Slot {
        Slot::evicted_until(chain_of(bucket), audiences_due(bucket))
    }

    fn evicted_until(chain: u64, audiences_due: Option<Time>) -> Slot {
        Slot::Evicted(
            chain,
            audiences_due.and_then(|due| NonZeroI64::new(due.0.max(1))),
        )
    }

    /// When the audiences of its customers are due, without unpacking it.
    pub fn audiences_due(&self) -> Option<Time> {
        match self {
            Slot::Awake(bucket) => audiences_due(bucket),
            Slot::Packed(bytes) => audiences_due_of(bytes),
            Slot::Evicted(_, due) => due.map(|due| Time(due.get())),
        }
    }

    /// From canonical bytes.
    ///
    /// # Errors
    /// They are of a format that this version does not know.
    pub fn from_bytes(bytes: &[u8]) -> Result<Slot, Unreadable> {
        match (bytes.first(), head_of(bytes)) {
            (Some(&FORMAT), Some(_)) => Ok(Slot::Packed(bytes.into())),
            (Some(&EVICTED), Some((_, chain))) => Ok(Slot::evicted_until(
                chain.cast_unsigned(),
                audiences_due_of(bytes),
            )),
            (format, _) => Err(Unreadable {
                what: "a packed customer",
                why: format!(
                    "format {format:?} in {} bytes, this version reads {FORMAT} and {EVICTED}",
                    bytes.len()
                ),
            }),
        }
    }

    /// When something of the bucket is due, without unpacking it.
    pub fn next_due(&self) -> Option<Time> {
        match self {
            Slot::Awake(bucket) => bucket.iter().filter_map(CustomerState::next_due).min(),
            Slot::Packed(bytes) => {
                let (flags, number) = head_of(bytes)?;
                (flags & HAS_DUE != 0).then_some(Time(number))
            }
            Slot::Evicted(..) => None,
        }
    }

    /// Since when its customer is idle, without unpacking it.
    pub fn idle_since(&self) -> Option<Time> {
        match self {
            Slot::Packed(bytes) => {
                let (flags, number) = head_of(bytes)?;
                (flags & IDLE != 0).then_some(Time(number))
            }
            Slot::Awake(bucket) => idle_since(bucket),
            Slot::Evicted(..) => None,
        }
    }

    /// The bucket as values; `None`: it is away.
    pub fn open(&self) -> Result<Option<Arc<Bucket>>, Unreadable> {
        match self {
            Slot::Awake(bucket) => Ok(Some(bucket.clone())),
            Slot::Packed(bytes) => unpack(bytes).map(|bucket| Some(Arc::new(bucket))),
            Slot::Evicted(..) => Ok(None),
        }
    }

    /// The canonical bytes.
    pub fn bytes(&self) -> Arc<[u8]> {
        match self {
            Slot::Awake(bucket) => pack(bucket).into(),
            Slot::Packed(bytes) => bytes.clone(),
            Slot::Evicted(chain, _) => {
                head(EVICTED, 0, chain.cast_signed(), self.audiences_due()).into()
            }
        }
    }
}
