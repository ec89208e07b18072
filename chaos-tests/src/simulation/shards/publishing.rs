//! Publishes versions of the journey, and delivers them to each node after a random delay. An owner
//! must notice for itself that its catalog is older than one that its shard has used. The catalog's
//! real replication is not simulated.

use super::journey::{self, VERSIONS};
use crate::simulation::{STEP_MICROS, Simulation};
use sojourn_cluster::NodeId;
use sojourn_cluster::sim::Dice;

/// The maximum delay before a node receives a version, in microseconds.
const MAX_VERSION_DELAY_MICROS: u64 = 3_000_000;
/// The usual maximum delay for other catalog changes, in microseconds. It is short because a batch
/// needs several consecutive changes to finish.
const MAX_CHANGE_DELAY_MICROS: u64 = 60_000;

/// The published versions and their pending deliveries.
pub struct Publisher {
    dice: Dice,
    /// The newest version, counted from 0.
    newest: usize,
    /// The latest catalog position whose delivery has been scheduled.
    announced: u64,
    /// The time, node and catalog position of each pending delivery.
    learns: Vec<(u64, NodeId, u64)>,
}

impl Publisher {
    pub fn new(seed: u64) -> Publisher {
        Publisher {
            dice: Dice::new(seed ^ super::OPERATOR_SEED_SALT.rotate_left(13)),
            newest: 0,
            announced: 1,
            learns: Vec::new(),
        }
    }
}

impl Simulation {
    /// Occasionally publishes the next version.
    pub(in crate::simulation) fn publish(&mut self) {
        let rate = self.plan.publishes;
        if rate == 0 || self.publishing.newest + 1 == VERSIONS {
            return;
        }
        if self.publishing.dice.below(rate * 1_000) < STEP_MICROS {
            self.publishing.newest += 1;
            if let Some(common) = &self.common {
                common.catalog.change(|state| {
                    journey::publish(state, self.publishing.newest as u32 + 1);
                    true
                });
                self.publishing.announced = common.catalog.state().position;
            }
            self.count("published");
            for id in 1..=self.plan.nodes {
                self.announce(id);
            }
        }
    }

    /// Schedules the latest catalog's delivery to a node. A restarted node has only the first
    /// version until then, which is harsher than reality, where it recovers most of the catalog
    /// from disk.
    pub(in crate::simulation) fn announce(&mut self, node: NodeId) {
        self.announce_within(node, MAX_VERSION_DELAY_MICROS);
    }

    fn announce_within(&mut self, node: NodeId, longest: u64) {
        let publishing = &mut self.publishing;
        if publishing.announced > 1 {
            let at = self.now + publishing.dice.below(longest);
            publishing.learns.push((at, node, publishing.announced));
        }
    }

    /// Schedules new catalog changes, and delivers those that are due to the running nodes.
    pub(in crate::simulation) fn deliver_catalog_changes(&mut self) {
        let Some(common) = &self.common else { return };
        let now = self.now;
        let catalog = common.catalog.clone();
        let position = catalog.state().position;
        if std::mem::replace(&mut self.publishing.announced, position) < position {
            for id in 1..=self.plan.nodes {
                let is_slow = self.publishing.dice.once_in(10);
                self.announce_within(
                    id,
                    if is_slow { MAX_VERSION_DELAY_MICROS } else { MAX_CHANGE_DELAY_MICROS },
                );
            }
        }
        let learns = std::mem::take(&mut self.publishing.learns);
        for (at, id, position) in learns {
            let node = self.nodes.get(&id).filter(|node| node.is_running());
            match (node, catalog.view(position)) {
                // A stopped node gets a new delivery when it starts.
                (None, _) | (_, None) => {}
                // A paused node receives the view when it resumes.
                (Some(node), Some(view)) if at <= now && node.paused_until.is_none() => {
                    node.receive_catalog(&view);
                }
                _ => self.publishing.learns.push((at, id, position)),
            }
        }
    }
}
