//! Chooses the next step that moves a group towards the layout's voters, or the reason to wait.
//!
//! It is pure except for [`Around::of`], and does not run the step.

use super::{ClusterContext, leader_balancer};
use sojourn_cluster::NodeId;
use sojourn_proto::cluster as wire;
use std::collections::BTreeSet;
use wire::step_request::Step;

/// How a group is, at its owner.
#[derive(Debug)]
pub struct Truth {
    /// Who owns it.
    pub owner: NodeId,
    /// Who votes; between two sets of voters, those of both.
    pub voters: BTreeSet<NodeId>,
    /// Who listens.
    pub learners: BTreeSet<NodeId>,
    /// Whether its members are being changed, or were by an entry that the owner has not applied.
    pub changing: bool,
    /// Between two sets of voters: who votes when that has ended.
    pub target: BTreeSet<NodeId>,
    /// The position of the catalog that it decides with.
    pub catalog: u64,
}

/// Why a shard cannot be moved on now.
#[derive(Debug)]
pub struct Waits {
    /// In words.
    pub why: String,
    /// The node that has to come back first, if it is that.
    pub node: Option<NodeId>,
}

impl From<String> for Waits {
    fn from(why: String) -> Waits {
        Waits { why, node: None }
    }
}

/// Who is there.
#[derive(Default)]
pub struct Around {
    /// Who cannot be reached now.
    pub away: BTreeSet<NodeId>,
    /// Who could own the shard now.
    pub able: BTreeSet<NodeId>,
}

impl Around {
    /// As far as this node knows.
    pub fn of(membership: &ClusterContext, shard: u16, truth: &Truth) -> Around {
        let able =
            |node: &NodeId| leader_balancer::can_own(membership, *node, shard, truth.catalog);
        Around {
            away: super::auto_rebalance::away(membership)
                .into_keys()
                .collect(),
            able: truth.voters.iter().filter(|n| able(n)).copied().collect(),
        }
    }
}

/// What brings a group nearer to its voters.
#[derive(Debug)]
pub enum Next {
    /// Nothing: it has them.
    Moved,
    /// A step.
    Take(Step),
    /// A step that cannot be taken now.
    Wait(Waits),
}

/// The next step that brings a group nearer to its voters. `caught_up`: who has everything.
pub fn next_step(
    truth: &Truth,
    target: &[NodeId],
    caught_up: &BTreeSet<NodeId>,
    around: &Around,
) -> Next {
    let wanted: BTreeSet<NodeId> = target.iter().copied().collect();
    let is_away = |node: &NodeId| around.away.contains(node);
    let belongs = |n: &NodeId| truth.voters.contains(n) || truth.learners.contains(n);
    let mut strangers = wanted.iter().filter(|n| !belongs(n));
    if let Some(node) = strangers.find(|n| !is_away(n)) {
        return Next::Take(Step::AddLearner(*node));
    }
    if truth.voters == wanted && !truth.changing {
        let left = truth.learners.iter().find(|n| !wanted.contains(n));
        return left.map_or(Next::Moved, |node| Next::Take(Step::RemoveLearner(*node)));
    }
    // each has everything before it votes
    let mut behind = wanted
        .iter()
        .filter(|n| !truth.voters.contains(n) && !caught_up.contains(n));
    if let Some(node) = behind.clone().find(|n| !is_away(n)) {
        return Next::Take(Step::AwaitCaughtUp(*node));
    }
    if let Some(node) = behind.next() {
        return Next::Wait(Waits {
            why: format!("node {node} should receive a replica but cannot be reached"),
            node: Some(*node),
        });
    }
    // an owner that leaves would leave its group without one: it hands over first
    let mut voters = wanted.clone();
    if !wanted.contains(&truth.owner) {
        let mut heirs = target.iter().filter(|n| truth.voters.contains(n));
        match heirs.find(|n| around.able.contains(n)) {
            Some(heir) if !truth.changing => return Next::Take(Step::Transfer(*heir)),
            // there will be no other heir
            None if wanted.is_subset(&truth.voters) && !truth.changing => {
                return Next::Wait(Waits {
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
        return Next::Wait(Waits {
            why: format!(
                "without {lost:?}, which cannot be reached, {voters:?} would have no majority"
            ),
            node: lost.first().copied(),
        });
    }
    Next::Take(Step::ChangeVoters(wire::StepVoters {
        voters: voters.into_iter().collect(),
    }))
}

/// A step in words.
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
