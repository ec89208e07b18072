//! Finds a signal by its ID once the receipt index may have dropped it.
//!
//! For each customer that an import touches, the shard caches a list of fingerprints of their older
//! signal IDs, and extends it as more IDs leave the index. Every match is checked against history,
//! so erasure and expiry need not update the lists.

use crate::history::id_hash;
use crate::shard::decision::Decision;
use crate::shard::decision::outline::DecisionOutline;
use crate::shard::leader::context::ShardContext;
use crate::shard::queries::read::{ReadError, decisions_at, records_while};
use crate::wire::field;
use sojourn_journey::data::time::{Span, Time};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The receipt index is relied on for at most this long, because it drops its older days if it runs
/// out of space.
const RELIABLE_INDEX_PERIOD: Span = Span::from_seconds(86_400);
/// The memory limit of one shard's cache. A list that exceeds it alone is still cached.
const CACHE_BYTES: usize = 8 << 20;
/// The approximate size of an empty [`CustomerOldIds`], in bytes.
const EMPTY_LIST_BYTES: usize = 96;

/// One customer's signal IDs that may have expired from the receipt index.
#[derive(Clone, Default)]
struct CustomerOldIds {
    /// The low 64 bits of each ID's hash, with its log index. Sorted.
    ids: Vec<(u64, u64)>,
    /// The log index at which the next read starts.
    next: u64,
    /// After this time the list must be extended, because more IDs may have left the receipt index.
    valid_until: Time,
}

impl CustomerOldIds {
    fn bytes(&self) -> usize {
        EMPTY_LIST_BYTES + size_of_val(self.ids.as_slice())
    }

    fn indexes(&self, id: u128) -> Vec<u64> {
        let from = self.ids.partition_point(|known| known.0 < id as u64);
        self.ids[from..]
            .iter()
            .take_while(|known| known.0 == id as u64)
            .map(|known| known.1)
            .collect()
    }
}

/// A shard's cache of old signal IDs, by customer hash.
#[derive(Default)]
pub(crate) struct OldSignalIdCache {
    lists: BTreeMap<u64, Arc<CustomerOldIds>>,
    bytes: usize,
}

impl OldSignalIdCache {
    /// Whether the customer is known to have no old signal with this ID.
    pub fn rules_out(&self, hash: u64, id: u128, now: Time) -> bool {
        self.lists
            .get(&hash)
            .is_some_and(|list| now <= list.valid_until && list.indexes(id).is_empty())
    }

    /// Caches a list, evicting the lists of the following hashes if necessary. Unlike evicting the
    /// oldest, this still gives some hits when an import cycles through more customers than fit.
    fn insert(&mut self, hash: u64, list: CustomerOldIds) {
        self.bytes += list.bytes();
        let mut dropped = Some(hash);
        while let Some(next) = dropped {
            self.bytes -= self.lists.remove(&next).map_or(0, |old| old.bytes());
            let following = self.lists.range(hash..).chain(&self.lists).next();
            dropped = following.map(|(hash, _)| *hash).filter(|_| self.bytes > CACHE_BYTES);
        }
        self.lists.insert(hash, Arc::new(list));
    }
}

/// Finds the original decision for a signal ID that the receipt index may have dropped, from log
/// index `from` on. Returns it with its index. Blocks.
pub(crate) fn find_original_decision(
    context: &ShardContext,
    hash: u64,
    from: u64,
    id: u128,
    now: Time,
) -> Result<Option<(u64, Decision)>, ReadError> {
    let known = context.old_ids.lock().lists.get(&hash).cloned().unwrap_or_default();
    let mut indexes = known.indexes(id);

    if known.valid_until < now {
        let mut list = CustomerOldIds::clone(&known);
        let margin = Span(context.dedup_window.0.min(RELIABLE_INDEX_PERIOD.0) / 2);
        records_while(context, hash, from.max(known.next), |record| {
            let outline = DecisionOutline::read(&record.bytes)?;
            if let Some(signal) = outline.signal {
                let id = id_hash(hash, field(signal, 2)?.text()?, field(signal, 1)?.text()?);
                list.ids.push((id as u64, record.index));
            }
            list.next = record.index;
            Ok(now.since(Time(outline.at)) >= margin)
        })?;

        list.ids.retain(|known| known.1 >= from);
        list.ids.sort_unstable();
        list.ids.dedup();
        list.ids.shrink_to_fit();
        list.valid_until = now.plus(margin);

        indexes = list.indexes(id);
        context.old_ids.lock().insert(hash, list);
    }

    for index in indexes.into_iter().filter(|index| *index >= from) {
        let mut decisions = decisions_at(context, hash, index)?.into_iter();
        if let Some(first) = decisions.find(|decision| decision.id_hash == Some(id)) {
            return Ok(Some((index, first)));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_old_id_cache_stays_within_its_byte_limit_and_keeps_the_newest_list() {
        let mut cache = OldSignalIdCache::default();
        for n in 0..100_u64 {
            let hash = n * 7 % 40;
            let ids = vec![(5, 1); 50_000];
            cache.insert(hash, CustomerOldIds { ids, next: 1, valid_until: Time(9) });
            assert_eq!(cache.bytes, cache.lists.values().map(|list| list.bytes()).sum::<usize>());
            assert!(cache.bytes <= CACHE_BYTES);
            assert!(cache.rules_out(hash, 6, Time(9)));
            assert!(!cache.rules_out(hash, 5, Time(9)) && !cache.rules_out(hash, 6, Time(10)));
        }
    }
}
