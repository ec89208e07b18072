//! Versions of the journey are published while the world goes on, and nodes learn of them one by one: who decides with an older
//! catalog than the shard has seen must find out by itself. How the catalog's group brings them to the nodes is not here.

use super::journey::{self, VERSIONS};
use crate::simulation::{STEP, World};
use sojourn_cluster::NodeId;
use sojourn_cluster::sim::Dice;

/// How long it takes until a node has learnt of a version, at most, in microseconds.
const ARRIVES: u64 = 3_000_000;
/// The same for most changes to batches, each of which takes several in a row.
const ARRIVES_SOON: u64 = 60_000;

/// What is published, and who will learn of it.
pub struct Publishing {
    dice: Dice,
    /// The newest version, counted from 0.
    newest: usize,
    /// The position of the catalog that is on its way to all nodes.
    announced: u64,
    /// When a node learns of a position.
    learns: Vec<(u64, NodeId, u64)>,
}

impl Publishing {
    /// Nothing is published yet, of the world of a seed.
    pub fn new(seed: u64) -> Publishing {
        Publishing {
            dice: Dice::new(seed ^ super::OPERATORS.rotate_left(13)),
            newest: 0,
            announced: 1,
            learns: Vec::new(),
        }
    }
}

impl World {
    /// One step of the fault phase: perhaps something is published.
    pub(in crate::simulation) fn publish(&mut self) {
        let rate = self.plan.publishes;
        if rate == 0 || self.publishing.newest + 1 == VERSIONS {
            return;
        }
        if self.publishing.dice.below(rate * 1_000) < STEP {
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

    /// A node will learn what is newest now. One that has just started knows the first version only: that is harsher than it
    /// is, for a node finds on its disk most of what it knew.
    pub(in crate::simulation) fn announce(&mut self, node: NodeId) {
        self.announce_within(node, ARRIVES);
    }

    fn announce_within(&mut self, node: NodeId, longest: u64) {
        let publishing = &mut self.publishing;
        if publishing.announced > 1 {
            let at = self.now + publishing.dice.below(longest);
            publishing.learns.push((at, node, publishing.announced));
        }
    }

    /// What has arrived at nodes that run is known there.
    pub(in crate::simulation) fn learn(&mut self) {
        let Some(common) = &self.common else { return };
        let (now, catalog) = (self.now, common.catalog.clone());
        let position = catalog.state().position;
        if std::mem::replace(&mut self.publishing.announced, position) < position {
            for id in 1..=self.plan.nodes {
                let is_slow = self.publishing.dice.once_in(10);
                self.announce_within(id, if is_slow { ARRIVES } else { ARRIVES_SOON });
            }
        }
        let learns = std::mem::take(&mut self.publishing.learns);
        for (at, id, position) in learns {
            let node = self.nodes.get(&id).filter(|node| node.runs());
            match (node, catalog.view(position)) {
                // it is announced again when it starts
                (None, _) | (_, None) => {}
                // one that is paused learns of it when it goes on
                (Some(node), Some(view)) if at <= now && node.paused_until.is_none() => {
                    node.learn(&view);
                }
                _ => self.publishing.learns.push((at, id, position)),
            }
        }
    }
}
