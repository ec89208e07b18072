//! Skips the ended executions of unwanted broadcasts by their keys, without decoding them.
//!
//! A key's slot is the hash of a journey and an instance key. Broadcasts have no instance keys, so
//! all executions of one broadcast have the same slot.

use super::filter::Filter;
use sojourn_engine::history::RunKey;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::read::{self, EndedRun, ReadError};
use sojourn_journey::customers::broadcast::{broadcast_of_journey, journey_name};
use sojourn_journey::data::identifier::slot_hash;
use std::collections::BTreeSet;

/// The number of buckets to examine per lock acquisition.
const BUCKETS_PER_SCAN: usize = 1_024;
/// The same, if each takes a lookup of its own. A full page wastes the remaining lookups.
const BUCKETS_PER_LOOKUP_ROUND: usize = 24;

/// The slots in which a filter can match.
pub(super) enum BroadcastSlotFilter {
    Only(u64),
    AllExcept(BTreeSet<u64>),
}

impl BroadcastSlotFilter {
    pub fn new(shard: &Shard, filter: &Filter) -> BroadcastSlotFilter {
        match filter.journeys() {
            [] => BroadcastSlotFilter::AllExcept(BTreeSet::new()),
            [journey] if broadcast_of_journey(journey).is_some() => {
                BroadcastSlotFilter::Only(slot_hash(journey, None))
            }
            wanted => {
                let view = shard.view();
                let broadcasts = view.workspace_or_empty(&filter.workspace).broadcasts.keys();
                let unwanted = broadcasts
                    .map(|name| journey_name(name))
                    .filter(|journey| !wanted.contains(journey))
                    .map(|journey| slot_hash(&journey, None));
                BroadcastSlotFilter::AllExcept(unwanted.collect())
            }
        }
    }

    pub fn accepts(&self, slot: u64) -> bool {
        match self {
            BroadcastSlotFilter::Only(wanted) => slot == *wanted,
            BroadcastSlotFilter::AllExcept(unwanted) => !unwanted.contains(&slot),
        }
    }

    pub fn buckets_per_read(&self) -> usize {
        match self {
            BroadcastSlotFilter::Only(_) => BUCKETS_PER_LOOKUP_ROUND,
            BroadcastSlotFilter::AllExcept(_) => BUCKETS_PER_SCAN,
        }
    }

    /// Reads up to `limit` ended executions in a range of keys, whose customers have these `hashes`.
    pub fn read_ended_executions(
        &self,
        shard: &Shard,
        hashes: impl Iterator<Item = u64>,
        (from, to): (RunKey, RunKey),
        limit: usize,
    ) -> Result<Vec<EndedRun>, ReadError> {
        let &BroadcastSlotFilter::Only(slot) = self else {
            return read::ended_executions_in_slots(shard, (from, to), limit, &|slot| {
                self.accepts(slot)
            });
        };

        let mut found = Vec::new();
        for hash in hashes {
            let first = from.max((hash, slot, 0));
            let last = to.min((hash, slot, u32::MAX));
            if first <= last {
                found.extend(read::ended_executions(shard, first, last, limit - found.len())?);
            }
        }
        Ok(found)
    }
}
