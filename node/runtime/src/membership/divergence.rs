//! The shards whose replicas were found to differ. Nodes keep this in memory and pass it on in
//! their status, so it survives any restart that leaves one node running.

use parking_lot::Mutex;
use sojourn_proto::cluster::Comparison;
use sojourn_proto::v1::ReplicaHash;
use std::collections::BTreeMap;

/// The latest comparison of each shard whose replicas have ever differed.
#[derive(Default)]
pub struct Divergence(Mutex<BTreeMap<u32, Comparison>>);

impl Divergence {
    /// Records the hashes of a shard's replicas at a log index. Returns whether other nodes need to
    /// hear of it.
    pub fn record(&self, shard: u32, index: u64, replicas: &[ReplicaHash]) -> bool {
        let reported: Vec<&str> = replicas
            .iter()
            .map(|replica| replica.hash.as_str())
            .filter(|hash| !hash.is_empty())
            .collect();
        let differs = reported.iter().any(|hash| *hash != reported[0]);
        // A replica that did not respond may be the one that differed.
        let healed = reported.len() == replicas.len() && self.differs(shard);
        (differs || healed) && self.merge(&[Comparison { shard, index, differs }])
    }

    /// Takes over the comparisons that are newer than the known ones. Returns whether there were
    /// any.
    pub fn merge(&self, comparisons: &[Comparison]) -> bool {
        let mut latest = self.0.lock();
        let mut changed = false;
        for comparison in comparisons {
            let known = latest.get(&comparison.shard);
            if known.is_none_or(|known| known.index < comparison.index) {
                latest.insert(comparison.shard, *comparison);
                changed = true;
            }
        }
        changed
    }

    /// Whether a shard's replicas differed when they were last compared.
    pub fn differs(&self, shard: u32) -> bool {
        self.0.lock().get(&shard).is_some_and(|last| last.differs)
    }

    /// The comparisons to pass on.
    pub fn all(&self) -> Vec<Comparison> {
        self.0.lock().values().copied().collect()
    }
}
