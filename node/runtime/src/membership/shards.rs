//! The shard replicas that are open on this node, by shard number.

use crate::signal_types::SignalTypes;
use parking_lot::RwLock;
use sojourn_cluster::ring;
use sojourn_engine::owner::Shard;
use std::sync::Arc;

/// The replicas on this node.
pub struct Shards {
    slots: RwLock<Vec<Option<Arc<Shard>>>>,
    count: u16,
    /// Learns of the signals that these replicas decide.
    pub signal_types: Arc<SignalTypes>,
}

impl Shards {
    /// Creates an empty set for a cluster of `count` shards.
    pub fn new(count: u16, signal_types: Arc<SignalTypes>) -> Shards {
        Shards { slots: RwLock::new(vec![None; usize::from(count)]), count, signal_types }
    }

    /// How many shards the cluster has.
    pub fn count(&self) -> u16 {
        self.count
    }

    /// The shard of a customer's hash.
    pub fn shard_of(&self, hash: u64) -> u16 {
        ring::shard_of(hash, self.count).0
    }

    /// This node's replica of a shard, if it has one.
    pub fn local(&self, number: u16) -> Option<Arc<Shard>> {
        self.slots.read().get(usize::from(number)).cloned().flatten()
    }

    /// All replicas of this node, by number.
    pub fn all(&self) -> Vec<Arc<Shard>> {
        self.slots.read().iter().flatten().cloned().collect()
    }

    pub fn put(&self, shard: Arc<Shard>) {
        if let Some(slot) = self.slots.write().get_mut(usize::from(shard.number)) {
            *slot = Some(shard);
        }
    }

    pub fn take(&self, number: u16) -> Option<Arc<Shard>> {
        self.slots.write().get_mut(usize::from(number))?.take()
    }
}
