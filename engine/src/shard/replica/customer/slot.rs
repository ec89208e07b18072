//! The three forms of a bucket in memory (awake, packed and evicted), and the byte format of the
//! last two.

use super::{Bucket, CustomerState};
use crate::convert::Unreadable;
use crate::decision_id::DecisionId;
use crate::wire;
use prost::Message;
use sojourn_journey::data::time::Time;
use sojourn_proto::stored;
use std::num::NonZeroI64;
use std::sync::Arc;

/// A bucket in memory.
#[derive(Clone)]
pub enum Slot {
    /// Decoded, because it was used recently.
    Awake(Arc<Bucket>),
    /// Encoded, to save memory.
    Packed(Arc<[u8]>),
    /// Moved to history after a long idle period. The slot keeps the chain hash
    /// ([`bucket_chain_hash`]), so that a decision applies only to the state that it was made on,
    /// and the time at which the customers' audiences are due.
    Evicted(u64, Option<NonZeroI64>),
}

// Every customer keeps a slot forever, so the evicted form must not make `Slot` any larger than the
// packed form does.
const _: () = assert!(size_of::<Slot>() <= 24);

/// The header, `format u8 | flags u8 | i64 LE`, lets an owner scan buckets without decoding them.
/// The flags say what the number means.
const HEADER_BYTES: usize = 10;
const FORMAT: u8 = 1;
/// Most customers fit in this many bytes, apart from their trace.
const TYPICAL_CUSTOMER_BYTES: usize = 1_024;
/// The header's number is the next due time.
const HAS_DUE_FLAG: u8 = 1;
/// Nothing can become due, and the header's number is the time of the last decision.
const IDLE_FLAG: u8 = 2;
/// The header is followed by another `i64 LE`: when the customers' audiences are due. Used from
/// feature level 9.
const AUDIENCES_DUE_FLAG: u8 = 4;
/// The format of an evicted bucket. It has no messages, and the header's number is its chain hash.
const EVICTED_FORMAT: u8 = 2;

fn encode_header(format: u8, flags: u8, number: i64, audiences_due: Option<Time>) -> Vec<u8> {
    let mut out = vec![format, flags];
    out.extend_from_slice(&number.to_le_bytes());
    if let Some(due) = audiences_due {
        out[1] |= AUDIENCES_DUE_FLAG;
        out.extend_from_slice(&due.0.to_le_bytes());
    }
    out
}

fn audiences_due_of(packed: &[u8]) -> Option<Time> {
    let (flags, _) = decode_header(packed)?;
    let due =
        packed.get(HEADER_BYTES..HEADER_BYTES + 8).filter(|_| flags & AUDIENCES_DUE_FLAG != 0)?;
    Some(Time(i64::from_le_bytes(due.try_into().ok()?)))
}

fn audiences_due(bucket: &Bucket) -> Option<Time> {
    bucket.iter().filter_map(|c| c.customer.audiences.due()).min()
}

/// The length-delimited protobuf messages after a packed bucket's header, one per customer.
pub(crate) fn bytes_after_header(packed: &[u8]) -> &[u8] {
    let start = HEADER_BYTES + audiences_due_of(packed).map_or(0, |_| 8);
    packed.get(start..).unwrap_or_default()
}

/// The flags and number in a packed bucket's header.
fn decode_header(packed: &[u8]) -> Option<(u8, i64)> {
    let number = packed.get(2..HEADER_BYTES)?.try_into().ok()?;
    Some((packed[1], i64::from_le_bytes(number)))
}

/// A slot's [`bucket_chain_hash`], even if it is evicted.
pub fn slot_chain_hash(slot: &Slot) -> Result<u64, Unreadable> {
    match slot {
        Slot::Awake(bucket) => Ok(bucket_chain_hash(bucket)),
        Slot::Packed(packed) => packed_chain_hash(packed),
        Slot::Evicted(chain, _) => Ok(*chain),
    }
}

/// The *chain hash*: a hash of the last decision ID of each customer in a bucket, which identifies
/// the bucket's version. A decision that reloads an evicted bucket applies only if its copy has the
/// expected chain hash.
pub fn bucket_chain_hash(bucket: &Bucket) -> u64 {
    hash_decision_ids(bucket.iter().filter_map(|c| c.last))
}

/// A packed bucket's [`bucket_chain_hash`], without decoding the rest of it.
pub fn packed_chain_hash(packed: &[u8]) -> Result<u64, Unreadable> {
    let mut rest = bytes_after_header(packed);
    let mut ids = Vec::with_capacity(1);
    while !rest.is_empty() {
        let customer = stored::CustomerLast::decode_length_delimited(&mut rest).map_err(|e| {
            Unreadable { what: "the last decision of a packed customer", why: e.to_string() }
        })?;
        ids.extend(customer.last.map(DecisionId::from));
    }
    Ok(hash_decision_ids(ids.into_iter()))
}

pub(crate) fn hash_decision_ids(ids: impl Iterator<Item = DecisionId>) -> u64 {
    let mut bytes = Vec::with_capacity(32);
    for id in ids {
        for part in [id.term, id.node, id.epoch, id.counter] {
            bytes.extend_from_slice(&part.to_be_bytes());
        }
    }
    xxhash_rust::xxh3::xxh3_64(&bytes)
}

/// The time of the last decision, if the bucket's only customer is idle. Customers that share a
/// hash are never evicted.
pub fn idle_since(bucket: &Bucket) -> Option<Time> {
    match bucket.as_slice() {
        [only] if only.is_idle() => Some(only.last_at),
        _ => None,
    }
}

pub fn pack(bucket: &Bucket) -> Vec<u8> {
    let due = bucket.iter().filter_map(CustomerState::next_due).min();
    let (flags, number) = match (due, idle_since(bucket)) {
        (Some(due), _) => (HAS_DUE_FLAG, due.0),
        (None, Some(since)) => (IDLE_FLAG, since.0),
        (None, None) => (0, 0),
    };
    let mut out = encode_header(FORMAT, flags, number, audiences_due(bucket));
    for customer in bucket {
        out.reserve(TYPICAL_CUSTOMER_BYTES + customer.trace.bytes().len());
        // Encoding into a `Vec` cannot fail.
        customer.to_stored().encode_length_delimited(&mut out).unwrap_or_default();
    }
    out
}

pub fn unpack(packed: &[u8]) -> Result<Bucket, Unreadable> {
    unpack_part(packed, bytes::Bytes::copy_from_slice)
}

/// Unpacks a bucket, decoding only what `select` copies from each `stored::CustomerState`.
pub(crate) fn unpack_part(
    packed: &[u8],
    select: impl Fn(&[u8]) -> bytes::Bytes,
) -> Result<Bucket, Unreadable> {
    let unreadable = |why: String| Unreadable { what: "a packed customer", why };
    if packed.first() != Some(&FORMAT) || packed.len() < HEADER_BYTES {
        return Err(unreadable(format!(
            "format {:?}, this version reads {FORMAT}",
            packed.first()
        )));
    }
    let mut rest = bytes_after_header(packed);
    let mut bucket = Vec::with_capacity(1);
    while !rest.is_empty() {
        let state =
            wire::take_bytes(&mut rest).ok_or_else(|| unreadable("it is cut short".into()))?;
        let state =
            stored::CustomerState::decode(select(state)).map_err(|e| unreadable(e.to_string()))?;
        bucket.push(CustomerState::from_stored(state)?);
    }
    Ok(bucket)
}

impl Slot {
    /// The stub that stays in memory when `bucket` is evicted.
    pub fn evicted(bucket: &Bucket) -> Slot {
        Slot::evicted_until(bucket_chain_hash(bucket), audiences_due(bucket))
    }

    fn evicted_until(chain: u64, audiences_due: Option<Time>) -> Slot {
        Slot::Evicted(chain, audiences_due.and_then(|due| NonZeroI64::new(due.0.max(1))))
    }

    /// When the bucket's audience memberships must next be re-evaluated. Does not unpack the
    /// bucket.
    pub fn audiences_due(&self) -> Option<Time> {
        match self {
            Slot::Awake(bucket) => audiences_due(bucket),
            Slot::Packed(bytes) => audiences_due_of(bytes),
            Slot::Evicted(_, due) => due.map(|due| Time(due.get())),
        }
    }

    /// Reads the output of [`Self::bytes`]. Fails if this release does not know its format.
    pub fn from_bytes(bytes: &[u8]) -> Result<Slot, Unreadable> {
        match (bytes.first(), decode_header(bytes)) {
            (Some(&FORMAT), Some(_)) => Ok(Slot::Packed(bytes.into())),
            (Some(&EVICTED_FORMAT), Some((_, chain))) => {
                Ok(Slot::evicted_until(chain.cast_unsigned(), audiences_due_of(bytes)))
            }
            (format, _) => Err(Unreadable {
                what: "a packed customer",
                why: format!(
                    "format {format:?} in {} bytes, this version reads {FORMAT} and {EVICTED_FORMAT}",
                    bytes.len()
                ),
            }),
        }
    }

    /// The bucket's next due time, without unpacking it.
    pub fn next_due(&self) -> Option<Time> {
        match self {
            Slot::Awake(bucket) => bucket.iter().filter_map(CustomerState::next_due).min(),
            Slot::Packed(bytes) => {
                let (flags, number) = decode_header(bytes)?;
                (flags & HAS_DUE_FLAG != 0).then_some(Time(number))
            }
            Slot::Evicted(..) => None,
        }
    }

    /// When the customer became idle, without unpacking the bucket.
    pub fn idle_since(&self) -> Option<Time> {
        match self {
            Slot::Packed(bytes) => {
                let (flags, number) = decode_header(bytes)?;
                (flags & IDLE_FLAG != 0).then_some(Time(number))
            }
            Slot::Awake(bucket) => idle_since(bucket),
            Slot::Evicted(..) => None,
        }
    }

    /// The decoded bucket; `None` if it is evicted.
    pub fn open(&self) -> Result<Option<Arc<Bucket>>, Unreadable> {
        match self {
            Slot::Awake(bucket) => Ok(Some(bucket.clone())),
            Slot::Packed(bytes) => unpack(bytes).map(|bucket| Some(Arc::new(bucket))),
            Slot::Evicted(..) => Ok(None),
        }
    }

    /// Encodes the slot for checkpoints and state hashes. Awake and packed slots give the same
    /// bytes.
    pub fn bytes(&self) -> Arc<[u8]> {
        match self {
            Slot::Awake(bucket) => pack(bucket).into(),
            Slot::Packed(bytes) => bytes.clone(),
            Slot::Evicted(chain, _) => {
                encode_header(EVICTED_FORMAT, 0, chain.cast_signed(), self.audiences_due()).into()
            }
        }
    }
}
