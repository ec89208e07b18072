//! Damages one node's disk so that it loses writes that it had confirmed.
//!
//! Nothing acknowledged may be lost as long as the damaged node can reach its peers. Partitions and
//! pauses therefore end with the damage, and no further node is stopped until it has recovered.

use super::Simulation;
use sojourn_cluster::NodeId;

/// The most writes that a disk loses when it forgets its cache.
const MAX_LOST_WRITES: u64 = 30;

impl Simulation {
    /// Cuts the power of a random node, and sometimes of all, and damages that node's disk.
    pub(super) fn damage_disk(&mut self) {
        if !self.all_groups_have_begun() || self.has_lost_disk() {
            return;
        }
        self.reconnect_all();

        let victim = self.random_node();
        if self.dice.once_in(3) {
            for id in 1..=self.plan.nodes {
                self.cut_power(id, "power cut");
            }
        } else {
            self.cut_power(victim, "power cut");
        }

        let Some(node) = self.nodes.get(&victim) else {
            return;
        };
        let (kind, lost_writes) = match self.dice.below(4) {
            0 | 1 => ("last log record corrupted", 1),
            2 => ("recent log writes lost", 1 + self.dice.below(MAX_LOST_WRITES)),
            _ => ("log rolled back", 1 + self.dice.below(node.log_writes())),
        };
        node.lose_log_writes(lost_writes);
        self.count(kind);
        self.nemesis.damaged = Some(victim);
    }

    /// Whether a damaged node still depends on its peers.
    pub(super) fn is_recovering_from_damage(&mut self) -> bool {
        let has_recovered = |id: &mut NodeId| self.nodes[id].trusts_its_logs();
        self.nemesis.damaged.take_if(has_recovered);
        self.nemesis.damaged.is_some()
    }
}
