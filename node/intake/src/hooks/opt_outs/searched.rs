//! Remembers the opt-outs of unacknowledged requests, so that a sender's retry keeps their time and
//! succeeds without repeating a slow search.
//!
//! Losing an entry loses no opt-out: the retry then starts the search again.

use parking_lot::Mutex;
use sojourn_formats::hook::OptOut;
use sojourn_proto::stored::CatalogHook;
use sojourn_proto::v1::Identifier;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;
use xxhash_rust::xxh3::xxh3_128;

/// A generation ends after this time, or at this many opt-outs and customers. An entry lasts for
/// one or two generations.
const MAX_GENERATION_AGE: Duration = Duration::from_secs(86_400);
const MAX_GENERATION_ENTRIES: usize = 100_000;

/// A workspace, and a hash that is the same for each delivery of an opt-out.
pub(super) type SearchKey = (String, u128);

pub(super) fn key(hook: &CatalogHook, opt_out: &OptOut) -> SearchKey {
    let who = (&opt_out.identifiers, &opt_out.address, opt_out.channel);
    let what = (opt_out.reason, opt_out.is_in_signal, opt_out.fingerprint);
    let message = (&opt_out.message_ids, &opt_out.provider_id);
    let hash = xxh3_128(format!("{:?}", (&hook.name, who, what, message)).as_bytes());
    (hook.workspace.clone(), hash)
}

struct Entry {
    /// The opt-out's time in the first attempt.
    time: Option<i64>,
    /// The keys of the customers who were found, once the search has finished.
    found: Option<Vec<Identifier>>,
    /// Whether this bounce or complaint has reached the message records.
    is_reported: bool,
}

impl Entry {
    fn size(&self) -> usize {
        1 + self.found.as_ref().map_or(0, Vec::len)
    }
}

#[derive(Default)]
struct SearchCacheGenerations {
    /// The current one, and the one before it.
    both: [BTreeMap<SearchKey, Entry>; 2],
    started: Option<Instant>,
    /// The size of the current one.
    size: usize,
    /// The number of erasures in each workspace.
    erasures: BTreeMap<String, u64>,
}

impl SearchCacheGenerations {
    fn get(&self, key: &SearchKey) -> Option<&Entry> {
        self.both.iter().find_map(|one| one.get(key))
    }

    fn take(&mut self, key: &SearchKey) -> Option<Entry> {
        let current = self.both[0].remove(key);
        self.size -= current.as_ref().map_or(0, Entry::size);
        current.or_else(|| self.both[1].remove(key))
    }

    /// Adds an entry that neither generation has.
    fn put(&mut self, key: SearchKey, entry: Entry) {
        self.expire();
        self.started.get_or_insert_with(Instant::now);
        self.size += entry.size();
        self.both[0].insert(key, entry);
    }

    fn expire(&mut self) {
        let is_old = (self.started).is_some_and(|at| at.elapsed() > MAX_GENERATION_AGE);
        if is_old || self.size >= MAX_GENERATION_ENTRIES {
            self.both[1] = std::mem::take(&mut self.both[0]);
            self.started = Some(Instant::now());
            self.size = 0;
        }
    }
}

/// The opt-outs of the requests that this node has not acknowledged, with the results of their
/// searches.
#[derive(Default)]
pub struct SearchCache(Mutex<SearchCacheGenerations>);

impl SearchCache {
    /// Remembers an opt-out, unless an earlier attempt has done so.
    pub(in crate::hooks) fn insert(&self, hook: &CatalogHook, opt_out: &OptOut) {
        let key = key(hook, opt_out);
        let mut all = self.0.lock();
        if all.get(&key).is_none() {
            let time = opt_out.time;
            all.put(key, Entry { time, found: None, is_reported: false });
        }
    }

    /// The time that an opt-out had in its first attempt.
    pub(in crate::hooks) fn first_attempt_time(
        &self,
        hook: &CatalogHook,
        opt_out: &OptOut,
    ) -> Option<i64> {
        let key = key(hook, opt_out);
        self.0.lock().get(&key)?.time
    }

    pub(super) fn found_customers(
        &self,
        hook: &CatalogHook,
        opt_out: &OptOut,
    ) -> Option<Vec<Identifier>> {
        let key = key(hook, opt_out);
        self.0.lock().get(&key)?.found.clone()
    }

    pub(in crate::hooks) fn is_reported(&self, hook: &CatalogHook, opt_out: &OptOut) -> bool {
        let key = key(hook, opt_out);
        self.0.lock().get(&key).is_some_and(|entry| entry.is_reported)
    }

    pub(in crate::hooks) fn set_reported(&self, hook: &CatalogHook, opt_out: &OptOut) {
        let key = key(hook, opt_out);
        let mut all = self.0.lock();
        if let Some(entry) = all.both.iter_mut().find_map(|one| one.get_mut(&key)) {
            entry.is_reported = true;
        }
    }

    /// The count to read before a search, and to pass to [`SearchCache::store_result`].
    pub(super) fn erasure_count(&self, workspace: &str) -> Option<u64> {
        self.0.lock().erasures.get(workspace).copied()
    }

    /// Stores a search's result, unless its request was acknowledged or a customer was erased in
    /// the meantime.
    pub(super) fn store_result(
        &self,
        key: SearchKey,
        erasures: Option<u64>,
        found: Vec<Identifier>,
    ) {
        let mut all = self.0.lock();
        if all.erasures.get(&key.0).copied() == erasures
            && let Some(mut entry) = all.take(&key)
        {
            entry.found = Some(found);
            all.put(key, entry);
        }
    }

    /// Forgets an opt-out once its request is acknowledged, because an identical request would then
    /// be a new one.
    pub(in crate::hooks) fn remove(&self, hook: &CatalogHook, opt_out: &OptOut) {
        let key = key(hook, opt_out);
        self.0.lock().take(&key);
    }

    /// Starts a new generation if the current one is old or full.
    pub(super) fn expire(&self) {
        self.0.lock().expire();
    }

    /// Forgets the results of a workspace's searches, which may name a customer who has been
    /// erased.
    pub(in crate::hooks) fn erase(&self, workspace: &str) {
        let mut all = self.0.lock();
        *all.erasures.entry(workspace.to_owned()).or_default() += 1;
        for (key, entry) in all.both.iter_mut().flatten() {
            if key.0 == workspace {
                entry.found = None;
            }
        }
        all.size = all.both[0].values().map(Entry::size).sum();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_result_is_discarded_after_an_erasure_or_acknowledgement() {
        let searched = SearchCache::default();
        let hook = &CatalogHook::default();
        let at = |time| OptOut { time: Some(time), ..OptOut::default() };
        let first = &at(1);
        let retry = &at(2);
        let found = vec![Identifier::default()];
        let finish = |erasures| searched.store_result(key(hook, first), erasures, found.clone());
        searched.insert(hook, first);
        searched.insert(hook, retry);

        let before = searched.erasure_count(&hook.workspace);
        finish(before);
        searched.erase(&hook.workspace);
        finish(before);
        assert_eq!(searched.found_customers(hook, retry), None);
        assert_eq!(searched.first_attempt_time(hook, retry), Some(1));

        let after = searched.erasure_count(&hook.workspace);
        finish(after);
        assert_eq!(searched.found_customers(hook, retry), Some(found.clone()));
        searched.remove(hook, retry);
        finish(after);
        assert_eq!(searched.first_attempt_time(hook, retry), None);
        assert_eq!(searched.0.lock().size, 0);
    }
}
