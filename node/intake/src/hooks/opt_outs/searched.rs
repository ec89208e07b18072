//! Remembers whom finished searches found, so that a sender's retry succeeds without repeating a slow search.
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

/// A generation ends after this time, or at this many searches and customers. An entry lasts for one or two generations.
const GENERATION_TIME: Duration = Duration::from_secs(86_400);
const GENERATION_SIZE: usize = 100_000;

/// The keys of the customers who were found, by workspace and search.
type Generation = BTreeMap<(String, u128), Vec<Identifier>>;

#[derive(Default)]
struct Generations {
    /// The current one, and the one before it.
    both: [Generation; 2],
    started: Option<Instant>,
    size: usize,
}

/// The finished searches of the requests that have not been acknowledged.
#[derive(Default)]
pub struct Searched(Mutex<Generations>);

fn key(hook: &CatalogHook, opt_out: &OptOut) -> (String, u128) {
    let search = (&hook.name, &opt_out.identifiers, opt_out.fingerprint);
    let hash = xxh3_128(format!("{search:?}").as_bytes());
    (hook.workspace.clone(), hash)
}

impl Searched {
    pub(super) fn get(&self, hook: &CatalogHook, opt_out: &OptOut) -> Option<Vec<Identifier>> {
        let (key, all) = (key(hook, opt_out), self.0.lock());
        all.both.iter().find_map(|one| one.get(&key)).cloned()
    }

    pub(super) fn insert(&self, hook: &CatalogHook, opt_out: &OptOut, found: Vec<Identifier>) {
        self.expire();
        let mut all = self.0.lock();
        all.started.get_or_insert_with(Instant::now);
        all.size += 1 + found.len();
        all.both[0].insert(key(hook, opt_out), found);
    }

    /// Forgets a search once its request is acknowledged, because an identical request would then be a new opt-out.
    pub(in crate::hooks) fn remove(&self, hook: &CatalogHook, opt_out: &OptOut) {
        let key = key(hook, opt_out);
        for generation in &mut self.0.lock().both {
            generation.remove(&key);
        }
    }

    /// Starts a new generation if the current one is old or full.
    pub(super) fn expire(&self) {
        let mut all = self.0.lock();
        let is_old = (all.started).is_some_and(|at| at.elapsed() > GENERATION_TIME);
        if is_old || all.size >= GENERATION_SIZE {
            all.both[1] = std::mem::take(&mut all.both[0]);
            (all.started, all.size) = (Some(Instant::now()), 0);
        }
    }

    /// Forgets a workspace's searches, which may name a customer who has been erased.
    pub(in crate::hooks) fn erase(&self, workspace: &str) {
        for generation in &mut self.0.lock().both {
            generation.retain(|key, _| key.0 != workspace);
        }
    }
}
