//! Chooses the next step that moves a group towards the layout's voters, or the reason to wait.
//!
//! It is pure except for [`NodeAvailability::for_shard`], and does not run the step.

use super::{ClusterContext, leader_balancer};
use sojourn_cluster::NodeId;
use sojourn_proto::cluster as wire;
use std::collections::BTreeSet;
use wire::step_request::Step;

/// A group's actual membership, as its owner reports it.
#[derive(Debug)]
pub struct GroupMembership {
    pub owner: NodeId,
    /// During joint consensus, the voters of both configurations.
    pub voters: BTreeSet<NodeId>,
    pub learners: BTreeSet<NodeId>,
    /// Whether its members are being changed, or were by an entry that the owner has not applied.
    pub changing: bool,
    /// During joint consensus, the voters of the new configuration.
    pub target: BTreeSet<NodeId>,
    /// The catalog position that the shard's decisions use.
    pub catalog: u64,
}

/// Why a shard's move is blocked.
#[derive(Debug)]
pub struct MoveBlocker {
    pub why: String,
    /// The unreachable node that is blocking it, if any.
    pub node: Option<NodeId>,
}

impl From<String> for MoveBlocker {
    fn from(why: String) -> MoveBlocker {
        MoveBlocker { why, node: None }
    }
}

/// The availability of nodes, as far as this one knows.
#[derive(Default)]
pub struct NodeAvailability {
    /// The unreachable nodes.
    pub unreachable: BTreeSet<NodeId>,
    /// The nodes that could own the shard now.
    pub can_own: BTreeSet<NodeId>,
}

impl NodeAvailability {
    pub fn for_shard(
        membership: &ClusterContext,
        shard: u16,
        truth: &GroupMembership,
    ) -> NodeAvailability {
        let able =
            |node: &NodeId| leader_balancer::can_own(membership, *node, shard, truth.catalog);
        NodeAvailability {
            unreachable: super::auto_rebalance::unreachable_nodes(membership).into_keys().collect(),
            can_own: truth.voters.iter().filter(|n| able(n)).copied().collect(),
        }
    }
}

/// The next action towards a group's target voters.
#[derive(Debug)]
pub enum NextAction {
    /// The group already has its target voters.
    Moved,
    Take(Step),
    /// A step that cannot be taken now.
    Wait(MoveBlocker),
}

/// Chooses the next step towards the target voters. `caught_up` lists the nodes with complete
/// replicas.
pub fn next_step(
    truth: &GroupMembership,
    target: &[NodeId],
    caught_up: &BTreeSet<NodeId>,
    around: &NodeAvailability,
) -> NextAction {
    let wanted: BTreeSet<NodeId> = target.iter().copied().collect();
    let is_away = |node: &NodeId| around.unreachable.contains(node);

    let belongs = |n: &NodeId| truth.voters.contains(n) || truth.learners.contains(n);
    let mut strangers = wanted.iter().filter(|n| !belongs(n));
    if let Some(node) = strangers.find(|n| !is_away(n)) {
        return NextAction::Take(Step::AddLearner(*node));
    }

    if truth.voters == wanted && !truth.changing {
        let left = truth.learners.iter().find(|n| !wanted.contains(n));
        return left.map_or(NextAction::Moved, |node| NextAction::Take(Step::RemoveLearner(*node)));
    }

    // A learner must catch up before it becomes a voter.
    let mut behind = wanted.iter().filter(|n| !truth.voters.contains(n) && !caught_up.contains(n));
    if let Some(node) = behind.clone().find(|n| !is_away(n)) {
        return NextAction::Take(Step::AwaitCaughtUp(*node));
    }
    if let Some(node) = behind.next() {
        return NextAction::Wait(MoveBlocker {
            why: format!("node {node} should receive a replica but cannot be reached"),
            node: Some(*node),
        });
    }

    // A departing owner transfers leadership first, so that the group is never without one.
    let mut voters = wanted.clone();
    if !wanted.contains(&truth.owner) {
        let mut heirs = target.iter().filter(|n| truth.voters.contains(n));
        match heirs.find(|n| around.can_own.contains(n)) {
            Some(heir) if !truth.changing => return NextAction::Take(Step::Transfer(*heir)),
            // No further candidate for ownership will be added.
            None if wanted.is_subset(&truth.voters) && !truth.changing => {
                return NextAction::Wait(MoveBlocker {
                    why: format!(
                        "none of nodes {target:?} can take over from its owner at the moment"
                    ),
                    node: target.iter().find(|n| is_away(n)).copied(),
                });
            }
            _ => drop(voters.insert(truth.owner)),
        }
    }

    // A change that has started must finish, because it needs both majorities until then.
    let lost: Vec<NodeId> = voters.iter().filter(|n| is_away(n)).copied().collect();
    if !truth.changing && lost.len() * 2 >= voters.len() {
        return NextAction::Wait(MoveBlocker {
            why: format!(
                "without {lost:?}, which cannot be reached, {voters:?} would have no majority"
            ),
            node: lost.first().copied(),
        });
    }
    NextAction::Take(Step::ChangeVoters(wire::StepVoters { voters: voters.into_iter().collect() }))
}

pub fn describe(step: &Step) -> String {
    match step {
        Step::AddLearner(node) => format!("add node {node} as a learner"),
        Step::AwaitCaughtUp(node) => format!("wait until node {node} has caught up"),
        Step::ChangeVoters(set) => format!("make {:?} the voters", set.voters),
        Step::RemoveLearner(node) => format!("remove node {node}"),
        Step::Transfer(node) => format!("transfer ownership to node {node}"),
    }
}

#[cfg(test)]
mod tests;
