//! Membership changes that replace a voter with a spare node. Each step goes to the group's current
//! owner. As in the real executor, a node deletes its replica only after its removal is committed.

use super::Simulation;
use super::node::{Node, Participation};
use parking_lot::Mutex;
use sojourn_cluster::{GroupId, NodeId};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How long one step may take.
const STEP_TIMEOUT: Duration = Duration::from_secs(3);
/// The polling interval, in microseconds.
const POLL_INTERVAL_MICROS: u64 = 100_000;

/// The changes in progress, at most one per group.
#[derive(Default)]
pub(super) struct Moves {
    in_progress: BTreeMap<GroupId, Move>,
    /// The node that has lost its disk.
    lost: Option<NodeId>,
    /// The groups that have elected their first owner. No disk is destroyed until all have, because
    /// voters that have voted but have no log entry yet cannot proceed without the first candidate.
    /// Real nodes avoid this by creating each group with a single voter.
    begun: BTreeSet<GroupId>,
}

struct Move {
    /// The target set of voters.
    wanted: BTreeSet<NodeId>,
    /// The node being added.
    newcomer: NodeId,
    /// Whether an owner has reported that the newcomer has caught up.
    ready: Arc<Mutex<bool>>,
    /// Whether a linearizable read has confirmed that the change is committed.
    confirmed: Arc<Mutex<bool>>,
    /// The node that is running the current step, its incarnation, and a flag that is set when the
    /// step finishes.
    asked: Option<(NodeId, Option<u64>, Arc<Mutex<bool>>)>,
    next_poll_at: u64,
}

impl Simulation {
    /// Starts replacing a voter of a random group, if there is a spare node.
    pub(super) fn begin_move(&mut self) {
        let group = self.groups[self.dice.below(self.groups.len() as u64) as usize];
        self.replace_voter(group);
    }

    /// Destroys a node and its data. This happens at most once per simulation, and only if another
    /// node can replace it.
    pub(super) fn lose_disk(&mut self, id: NodeId) {
        if !self.has_lost_disk()
            && self.all_groups_have_begun()
            && self.moves.in_progress.is_empty()
            && self.nodes.len() > 3
            && let Some(mut node) = self.nodes.remove(&id)
        {
            node.crash(&mut self.dice);
            self.moves.lost = Some(id);
            self.count("disk lost");
        }
    }

    pub(super) fn has_lost_disk(&self) -> bool {
        self.moves.lost.is_some()
    }

    pub(super) fn all_groups_have_begun(&self) -> bool {
        self.moves.begun.len() == self.groups.len()
    }

    fn replace_voter(&mut self, group: GroupId) {
        let Some(newcomer) = self.random_spare_node(group) else {
            return;
        };
        let Some(owner) = self.owner(group) else {
            return;
        };
        if self.moves.in_progress.contains_key(&group) {
            return;
        }
        let Some(members) =
            self.nodes.get(&owner).and_then(|n: &Node| n.replica(group)).map(|r| r.group.members())
        else {
            return;
        };
        if members.changing || !members.learners.is_empty() {
            return;
        }

        let leaves = self.dice.below(members.voters.len() as u64) as usize;
        let mut wanted = members.voters.clone();
        let lost = self.moves.lost.and_then(|lost| members.voters.get(&lost));
        if let Some(leaves) = lost.or(members.voters.iter().nth(leaves)) {
            wanted.remove(leaves);
        }
        wanted.insert(newcomer);

        if let Some(node) = self.nodes.get_mut(&newcomer) {
            node.parts.insert(group, Participation::Joins);
            node.reconcile_replica(group);
        }

        let begun = Move {
            wanted,
            newcomer,
            ready: Arc::default(),
            confirmed: Arc::default(),
            asked: None,
            next_poll_at: self.now,
        };
        self.moves.in_progress.insert(group, begun);
        self.count("voter replaced");
    }

    fn random_spare_node(&mut self, group: GroupId) -> Option<NodeId> {
        let spare: Vec<NodeId> =
            self.nodes.values_mut().filter_map(|n| n.is_spare(group).then_some(n.id)).collect();
        let at = self.dice.below(spare.len() as u64) as usize;
        spare.get(at).copied()
    }

    /// Advances every change in progress.
    pub(super) fn moves_step(&mut self) {
        for group in &self.groups {
            if !self.moves.begun.contains(group) && self.owner(*group).is_some() {
                self.moves.begun.insert(*group);
            }
        }
        if let Some(lost) =
            self.moves.lost.filter(|_| self.now.is_multiple_of(POLL_INTERVAL_MICROS))
        {
            for group in self.groups.clone() {
                let owner = self.owner(group).and_then(|id| self.nodes.get(&id)?.replica(group));
                if owner.is_some_and(|owner| owner.group.members().voters.contains(&lost)) {
                    self.replace_voter(group);
                }
            }
        }
        let groups: Vec<GroupId> = self.moves.in_progress.keys().copied().collect();
        for group in groups {
            let Some(mut change) = self.moves.in_progress.remove(&group) else {
                continue;
            };
            if !self.advance_move(group, &mut change) {
                self.moves.in_progress.insert(group, change);
            }
        }
    }

    /// Takes a change's next step, and returns whether it has finished.
    fn advance_move(&mut self, group: GroupId, change: &mut Move) -> bool {
        if let Some((node, life, over)) = &change.asked {
            let now = self.nodes.get(node).and_then(Node::incarnation);
            if now.is_some() && now == *life && !*over.lock() {
                return false;
            }
            change.asked = None;
        }
        if self.now < change.next_poll_at {
            return false;
        }
        change.next_poll_at = self.now + POLL_INTERVAL_MICROS;

        let Some(owner) = self.owner(group) else {
            return false;
        };
        let Some(node) = self.nodes.get(&owner) else {
            return false;
        };
        let Some(replica) = node.replica(group) else {
            return false;
        };

        let members = replica.group.members();
        let is_learner = members.learners.contains(&change.newcomer);
        if members.voters == change.wanted && members.learners.is_empty() && !members.changing {
            return self.finish_move(group, change, owner);
        }

        let over = Arc::new(Mutex::new(false));
        change.asked = Some((owner, node.incarnation(), over.clone()));
        let wanted = change.wanted.clone();
        let newcomer = change.newcomer;
        let ready = change.ready.clone();
        let group = replica.group;
        node.spawn(async move {
            let until = Instant::now() + STEP_TIMEOUT;
            let voters = &members.voters;
            if members.changing {
                // Repeating the request completes a joint configuration.
                drop(group.change_voters(wanted, until).await);
            } else if !voters.contains(&newcomer) && !is_learner {
                *ready.lock() = false;
                drop(group.add_learner(newcomer, until).await);
            } else if !voters.contains(&newcomer) && !*ready.lock() {
                *ready.lock() = group.wait_until_caught_up(newcomer, until).await.is_ok();
            } else if *voters != wanted {
                drop(group.change_voters(wanted, until).await);
            } else if let Some(learner) = members.learners.iter().next() {
                drop(group.remove_learner(*learner, until).await);
            }
            *over.lock() = true;
        });
        false
    }

    /// Confirms with the owner that the change is committed, then makes former members delete their
    /// replicas. Returns `false` while the confirmation is pending.
    fn finish_move(&mut self, group: GroupId, change: &mut Move, owner: NodeId) -> bool {
        let Some(node) = self.nodes.get(&owner) else {
            return false;
        };
        let Some(replica) = node.replica(group) else {
            return false;
        };

        if !*change.confirmed.lock() {
            let over = Arc::new(Mutex::new(false));
            let confirmed = change.confirmed.clone();
            change.asked = Some((owner, node.incarnation(), over.clone()));
            let wanted = change.wanted.clone();
            node.spawn(async move {
                let until = Instant::now() + STEP_TIMEOUT;
                if let Ok(applied) = replica.group.read_index(until).await {
                    // An owner sees a membership before it is committed, so check that it has been
                    // applied.
                    let members = replica.group.members();
                    let settled = members.learners.is_empty() && !members.changing;
                    *confirmed.lock() =
                        settled && members.voters == wanted && members.at <= Some(applied);
                }
                *over.lock() = true;
            });
            return false;
        }

        let wanted = change.wanted.clone();
        let leaving: Vec<NodeId> = self
            .nodes
            .values()
            .filter(|n| !wanted.contains(&n.id))
            .filter(|n| {
                matches!(n.parts.get(&group), Some(Participation::Begins(_) | Participation::Joins))
            })
            .map(|n| n.id)
            .collect();
        for id in leaving {
            if let Some(node) = self.nodes.get_mut(&id) {
                node.parts.insert(group, Participation::Leaves);
                node.reconcile_replica(group);
            }
        }
        true
    }
}
