//! The feature level in effect on this node.

use super::ClusterState;
use sojourn_journey::feature::Feature;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use tokio::sync::watch;

/// The cluster's feature level: the one stored in the catalog, or a higher one that this node knows
/// the cluster has reached. It never falls. Clones share their state.
#[derive(Clone)]
pub struct ClusterLevel {
    catalog: watch::Receiver<Arc<ClusterState>>,
    reached: watch::Sender<u32>,
    /// A cache of the level, which lets [`Self::has`] succeed without locking.
    seen: Arc<AtomicU32>,
}

impl ClusterLevel {
    /// Follows the level stored in a catalog.
    pub fn new(catalog: watch::Receiver<Arc<ClusterState>>) -> ClusterLevel {
        ClusterLevel { catalog, reached: watch::Sender::new(0), seen: Arc::default() }
    }

    /// A level without a catalog, for simulations.
    pub fn fixed(level: u32) -> ClusterLevel {
        let fixed = ClusterLevel::new(watch::channel(Arc::default()).1);
        fixed.raise(level);
        fixed
    }

    pub fn get(&self) -> u32 {
        // Read the catalog directly, so that the level is never behind a change that depends on it.
        let stored = self.catalog.borrow().level;
        stored.max(*self.reached.borrow())
    }

    /// Whether the cluster may use a feature.
    pub fn has(&self, feature: Feature) -> bool {
        if feature.is_available_at(self.seen.load(Relaxed)) {
            return true;
        }
        let level = self.get();
        let is_available = feature.is_available_at(level);
        if is_available {
            self.seen.fetch_max(level, Relaxed);
        }
        is_available
    }

    /// Records that the cluster has reached a level. A lower level is ignored.
    pub fn raise(&self, level: u32) {
        self.reached.send_if_modified(|now| std::mem::replace(now, level.max(*now)) < level);
    }

    /// Waits until the cluster may use a feature.
    pub async fn wait_for(&self, feature: Feature) {
        let mut catalog = self.catalog.clone();
        let mut reached = self.reached.subscribe();
        while !self.has(feature) {
            tokio::select! {
                Ok(()) = catalog.changed() => {}
                _ = reached.changed() => {}
            }
        }
    }
}
