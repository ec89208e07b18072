//! Reads a shard's customers in hash order, including evicted ones. It holds the shard's lock only
//! to copy slots, and fetches evicted customers by range.

use crate::convert::Unreadable;
use crate::shard::queries::read::{self, ReadError, Replica};
use crate::shard::replica::customer::{Bucket, Slot, bucket_chain_hash, unpack_part};
use crate::wire;
use bytes::Bytes;
use sojourn_journey::customers::audience::Audience;
use std::ops::{Bound, RangeInclusive};
use std::sync::Arc;

/// The number of slots to copy under one lock.
const SLOTS_PER_LOCK: usize = 256;
/// The number of wanted hashes that may share a range.
const HASHES_PER_RANGE: usize = 64;

/// The parts of a shard that a scan has to read, in ascending order.
#[derive(Clone, Debug)]
pub struct HashRanges(Vec<RangeInclusive<u64>>);

impl HashRanges {
    pub fn all() -> HashRanges {
        let every_hash = 0..=u64::MAX;
        HashRanges(vec![every_hash])
    }

    /// Covers these sorted hashes, and everything from the higher hash `rest` on.
    pub fn covering(replica: &impl Replica, hashes: &[u64], rest: Option<u64>) -> HashRanges {
        let mut ranges = Vec::new();
        for chunk in hashes.chunks(HASHES_PER_RANGE) {
            // If at least half of a range is wanted, reading all of it is cheaper than a seek for
            // each hash.
            let whole = chunk[0]..=chunk[chunk.len() - 1];
            if copy_slots(replica, whole.clone(), 2 * chunk.len()).1.is_none() {
                ranges.push(whole);
            } else {
                ranges.extend(chunk.iter().map(|hash| *hash..=*hash));
            }
        }
        ranges.extend(rest.map(|first| first..=u64::MAX));
        HashRanges(ranges)
    }

    /// The ranges, cut to lie between two hashes.
    pub fn between(&self, first: u64, last: u64) -> impl Iterator<Item = RangeInclusive<u64>> {
        let all = self.0.iter().map(move |one| first.max(*one.start())..=last.min(*one.end()));
        all.filter(|range| !range.is_empty())
    }
}

/// How much of each record a reader needs.
#[derive(Clone, Copy)]
pub enum RecordDetail<'a> {
    Whole,
    /// Enough to compute this audience's verdict. Even attributes may be missing.
    Verdict(&'a Audience),
    /// Identifiers, attributes, memberships and links. Runs, executions and activity may be missing.
    Profile,
}

impl RecordDetail<'_> {
    /// Decodes this much of a packed bucket.
    ///
    /// # Errors
    /// It is malformed.
    pub fn unpack(self, packed: &[u8]) -> Result<Bucket, Unreadable> {
        unpack_part(packed, |state| self.select_fields(state))
    }

    /// Copies the needed fields of a `stored::CustomerState`.
    fn select_fields(self, state: &[u8]) -> Bytes {
        let audience = match self {
            RecordDetail::Whole => return Bytes::copy_from_slice(state),
            RecordDetail::Verdict(audience) => Some(audience),
            RecordDetail::Profile => None,
        };

        let has_measures = audience.is_some_and(|audience| !audience.measures().is_empty());
        let mut oldest = i64::MAX;
        let mut is_unused = |attribute: &[u8]| -> Result<bool, Unreadable> {
            // Measures depend on how long the customer has been known, which their oldest attribute
            // may show.
            if has_measures {
                let occurred = wire::field(attribute, 3)?.value.cast_signed();
                if occurred < oldest {
                    oldest = occurred;
                    return Ok(false);
                }
            }
            let name = wire::field(attribute, 1)?.bytes;
            Ok(audience.is_some_and(|audience| !audience.reads_attribute(name)))
        };

        wire::without_fields(state, |field| match field.number {
            // attributes; the decoder reports a malformed one
            4 => is_unused(field.bytes).unwrap_or(false),
            // runs, recent, trace and activity
            5 | 8 | 15 | 40 => !has_measures,
            // audiences
            18 => audience.is_some() && !has_measures,
            // executions, sends and broadcasts
            10 | 41 | 210 => true,
            _ => false,
        })
    }
}

/// Copies the first slots in a range. Also returns the next hash in the range, if there is one.
pub fn copy_slots(
    replica: &impl Replica,
    hashes: RangeInclusive<u64>,
    limit: usize,
) -> (Vec<(u64, Slot)>, Option<u64>) {
    let state = replica.state().lock();
    let mut all = state
        .buckets
        .iter_from(Bound::Included(*hashes.start()))
        .take_while(|(hash, _)| hashes.contains(*hash));
    let first = all.by_ref().take(limit).map(|(hash, slot)| (*hash, slot.clone())).collect();
    (first, all.next().map(|(hash, _)| *hash))
}

/// Iterates over the buckets in a range of hashes. Each is at least as new as the start of the
/// iteration. Blocks.
pub fn buckets(
    replica: &impl Replica,
    hashes: RangeInclusive<u64>,
    detail: RecordDetail<'_>,
) -> impl Iterator<Item = Result<(u64, Arc<Bucket>), ReadError>> {
    let mut next = Some(*hashes.start());
    let batches = std::iter::from_fn(move || {
        let (batch, after) = copy_slots(replica, next?..=*hashes.end(), SLOTS_PER_LOCK);
        next = after;
        Some(batch)
    });

    batches.flat_map(move |batch| {
        let stored = prefetch_evicted(replica, batch.iter().map(|(hash, slot)| (*hash, slot)));
        batch.into_iter().map(move |(hash, slot)| {
            let unpack = |packed: &[u8]| detail.unpack(packed).map(Arc::new);
            let bucket = match slot {
                Slot::Awake(bucket) => bucket,
                Slot::Packed(packed) => unpack(&packed)?,
                Slot::Evicted(chain, _) => {
                    let at = stored.binary_search_by_key(&hash, |(hash, _)| *hash).ok();
                    match at.map(|at| unpack(&stored[at].1)) {
                        Some(Ok(bucket)) if bucket_chain_hash(&bucket) == chain => bucket,
                        // Fall back to a single read, because the store lags behind recent
                        // evictions and reloads.
                        _ => read::bucket(replica, hash)?.0,
                    }
                }
            };
            Ok((hash, bucket))
        })
    })
}

/// Reads a batch's evicted customers in one range scan. Errors are ignored, because callers fall
/// back to single reads, which report them.
pub(super) fn prefetch_evicted<'a>(
    replica: &impl Replica,
    batch: impl Iterator<Item = (u64, &'a Slot)>,
) -> Vec<(u64, Bytes)> {
    let mut evicted = batch.filter(|(_, slot)| matches!(slot, Slot::Evicted(..)));
    let Some((first, _)) = evicted.next() else { return Vec::new() };
    let others = evicted.count();
    if others == 0 {
        return Vec::new();
    }
    let stored = replica.history().evicted_buckets_from(replica.shard(), first, others + 1);
    stored.unwrap_or_default()
}
