//! Maps a hook's external records, such as orders, to their customers.
//!
//! Each record keeps a timestamped history of its links to customers, rather than only the current
//! ones. Routing therefore does not depend on the order in which requests arrive, and a redelivered
//! event goes to the same customer as before.

use crate::catalog::packed::{PackedMap, unpack};
use crate::record_id::RecordId;
use bytes::Bytes;
use prost::Message;
use sojourn_proto::stored::{HookRecord, RecordLink};

/// The maximum number of links per record, which also limits how many customers can share it.
pub const MAX_LINKS_PER_RECORD: usize = 32;

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct ExternalRecords {
    all: PackedMap,
    /// An index for expiry. Each key is the time at which a record was last linked, followed by the
    /// record's key.
    by_age: PackedMap,
    /// An index for erasure. Each key is a customer's ID followed by the key of a record linked to
    /// them.
    by_customer: PackedMap,
    bytes: usize,
    /// The number of records for which [`is_full`] holds.
    full: usize,
}

fn age_key(record: &HookRecord) -> Vec<u8> {
    [&record.touched_at.to_be_bytes()[..], &record.key[..]].concat()
}

fn customer_prefix(id: RecordId) -> Vec<u8> {
    [id.hash, id.check].map(u64::to_be_bytes).concat()
}

fn customer_keys(workspace: &str, record: &HookRecord) -> Vec<Vec<u8>> {
    record
        .links
        .iter()
        .filter_map(|link| link.customer.as_ref())
        .map(|customer| RecordId::from_stored_key(workspace, Some(customer)))
        .map(|id| [&customer_prefix(id)[..], &record.key[..]].concat())
        .collect()
}

/// The sort key for links. At equal times a removal sorts last, and so wins. Remaining ties are
/// broken by customer rather than by arrival.
fn link_sort_key(link: &RecordLink) -> (i64, bool, Option<(&str, &str)>) {
    let customer = link.customer.as_ref().map(|key| (key.name.as_str(), key.value.as_str()));
    (link.time, link.removed, customer)
}

fn add_link(links: &mut Vec<RecordLink>, link: RecordLink) {
    if links.contains(&link) {
        return;
    }
    let place = links.partition_point(|other| link_sort_key(other) <= link_sort_key(&link));
    links.insert(place, link);
    // Every update of a record, such as an order, repeats its link. Of consecutive identical links,
    // keep only the first and last.
    let is_same = |a: &RecordLink, b: &RecordLink| {
        (&a.customer, a.shared, a.removed, a.effect) == (&b.customer, b.shared, b.removed, b.effect)
    };
    let mut runs = links.windows(3);
    if let Some(run) = runs.position(|run| is_same(&run[0], &run[1]) && is_same(&run[1], &run[2])) {
        links.remove(run + 1);
    }
    if links.len() > MAX_LINKS_PER_RECORD {
        let is_superseded = |at: &usize| {
            let link = &links[*at];
            let mut later = links[at + 1..].iter();
            later.any(|later| later.customer == link.customer && later.effect == link.effect)
        };
        let superseded = (0..links.len()).find(is_superseded);
        let least_useful = superseded.or_else(|| links.iter().position(|link| link.removed));
        links.remove(least_useful.unwrap_or(0));
    }
}

fn holders_at(links: Vec<RecordLink>, time: i64) -> Vec<RecordLink> {
    let mut holders = Vec::<RecordLink>::new();
    let mut until = time;
    for link in links {
        if link.time > until {
            if !holders.is_empty() {
                break;
            }
            until = link.time;
        }
        let keeps_others = link.shared || link.removed;
        holders.retain(|holder| keeps_others && holder.customer != link.customer);
        if !link.removed {
            holders.push(link);
        }
    }
    holders
}

/// Whether a record has so many customers that a further one displaces the oldest.
fn is_full(record: &HookRecord) -> bool {
    record.links.len() >= MAX_LINKS_PER_RECORD
        && holders_at(record.links.clone(), i64::MAX).len() >= MAX_LINKS_PER_RECORD
}

impl ExternalRecords {
    pub fn len(&self) -> usize {
        self.all.len()
    }

    pub fn bytes(&self) -> usize {
        self.bytes
    }

    pub fn full_count(&self) -> usize {
        self.full
    }

    /// The links to the customers who had the record at `time` or, if nobody did, to its next
    /// holders.
    pub fn holders_at(&self, key: &[u8], time: i64) -> Vec<RecordLink> {
        holders_at(self.links(key), time)
    }

    /// All of a record's links, in order of time.
    pub fn links(&self, key: &[u8]) -> Vec<RecordLink> {
        let record: HookRecord = self.all.get(key).map(unpack).unwrap_or_default();
        record.links
    }

    /// When a record that several customers can share was last linked.
    pub fn last_link_time_if_shared(&self, key: &[u8]) -> Option<i64> {
        let record: HookRecord = unpack(self.all.get(key)?);
        let is_shared = record.links.iter().any(|link| link.shared);
        is_shared.then_some(record.touched_at)
    }

    pub fn has_customer(&self, id: RecordId) -> bool {
        let prefix = customer_prefix(id);
        let first = self.by_customer.ascending(&prefix).next();
        first.is_some_and(|(key, _)| key.starts_with(&prefix))
    }

    /// Adds the links of `new` to its record.
    pub fn link(&mut self, workspace: &str, new: HookRecord, at: i64) {
        let mut record = self.remove(workspace, &new.key).unwrap_or_default();
        record.key = new.key;
        record.touched_at = at;
        for link in new.links {
            add_link(&mut record.links, link);
        }
        self.insert(workspace, &record);
    }

    /// Adds a record that is not there yet.
    pub fn insert(&mut self, workspace: &str, record: &HookRecord) {
        self.bytes += record.encoded_len();
        self.full += usize::from(is_full(record));
        self.all.insert(&record.key, &record.encode_to_vec());
        self.by_age.insert(&age_key(record), &[]);
        for key in customer_keys(workspace, record) {
            self.by_customer.insert(&key, &[]);
        }
    }

    fn remove(&mut self, workspace: &str, key: &[u8]) -> Option<HookRecord> {
        let record: HookRecord = unpack(&self.all.remove(key)?);
        self.bytes -= record.encoded_len();
        self.full -= usize::from(is_full(&record));
        self.by_age.remove(&age_key(&record));
        for key in customer_keys(workspace, &record) {
            self.by_customer.remove(&key);
        }
        Some(record)
    }

    fn oldest(&self) -> Option<(i64, &[u8])> {
        let (key, _) = self.by_age.ascending(&[]).next()?;
        let (time, key) = key.split_first_chunk::<8>()?;
        Some((i64::from_be_bytes(*time), key))
    }

    /// When the least recently linked record was last linked.
    pub fn oldest_time(&self) -> Option<i64> {
        self.oldest().map(|(time, _)| time)
    }

    /// Removes the least recently linked record, and returns its key.
    pub fn remove_oldest(&mut self, workspace: &str) -> Option<Bytes> {
        let key = self.oldest()?.1.to_vec();
        self.remove(workspace, &key).map(|record| record.key)
    }

    /// Clears an erased customer's key from their links up to `until`. The anonymous links stay, so
    /// that later events about those records are discarded instead of waiting for a customer.
    pub fn erase(&mut self, workspace: &str, id: RecordId, until: i64) {
        let prefix = customer_prefix(id);
        let found = self.by_customer.ascending(&prefix);
        let keys = found.map_while(|(key, _)| Some(key.strip_prefix(prefix.as_slice())?.to_vec()));
        for key in keys.collect::<Vec<_>>() {
            let Some(mut record) = self.remove(workspace, &key) else {
                continue;
            };
            for link in record.links.iter_mut().filter(|link| link.time <= until) {
                link.customer.take_if(|customer| {
                    RecordId::from_stored_key(workspace, Some(&*customer)) == id
                });
            }
            self.insert(workspace, &record);
        }
    }

    pub fn to_stored(&self) -> Vec<Bytes> {
        let all = self.all.ascending(&[]);
        all.map(|(_, record)| Bytes::copy_from_slice(record)).collect()
    }
}
