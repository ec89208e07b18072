//! Chooses the next step of a scale-down, without I/O.
//!
//! The surplus nodes are drained, stopped and then removed, because a running node would rejoin
//! after its removal. Their volume claims go last, so that no customer data is left where erasures
//! cannot reach it.

use super::api::StatefulSet;
use super::nodes::PodAddresses;
use sojourn_proto::v1::wish::Wish;
use sojourn_proto::v1::{Change, ClusterStatus, NodeState};
use std::fmt;
use std::ops::Range;

#[derive(Debug, PartialEq)]
pub(super) enum ScaleDownStep {
    /// Wait until this has happened.
    Wait(String),
    /// Record the current size, so that a later job can finish or undo the scale-down.
    BeginShrinking,
    SetReplicas(u32),
    /// Cancel the change with this ID.
    CancelDrain(String),
    ChangeNodes(Vec<Wish>),
    DeleteClaimsAndFinish(Range<u32>),
}

impl fmt::Display for ScaleDownStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ScaleDownStep::Wait(condition) => write!(f, "waiting until {condition}"),
            ScaleDownStep::BeginShrinking => f.write_str("scaling down"),
            ScaleDownStep::SetReplicas(pods) => write!(f, "setting the number of pods to {pods}"),
            ScaleDownStep::CancelDrain(id) => {
                write!(f, "cancelling change {id}, which drains too many")
            }
            ScaleDownStep::ChangeNodes(wishes) => {
                let parts = wishes.iter().map(|wish| match wish {
                    Wish::Drain(node) => format!("draining node {node}"),
                    Wish::Activate(node) => format!("activating node {node}"),
                    Wish::Remove(node) | Wish::RemoveUnused(node) => {
                        format!("removing node {node}")
                    }
                });
                f.write_str(&Vec::from_iter(parts).join(", "))
            }
            ScaleDownStep::DeleteClaimsAndFinish(_) => {
                f.write_str("deleting the surplus volume claims")
            }
        }
    }
}

/// A node that belongs to the StatefulSet. A pod that has lost its volume briefly has two.
struct PodNode {
    node: u64,
    pod: u32,
    state: NodeState,
    is_reachable: bool,
    /// Whether it votes in the catalog or in a shard, or is about to.
    is_voter: bool,
}

fn stateful_set_nodes(status: &ClusterStatus, addresses: &PodAddresses) -> Vec<PodNode> {
    let members = status.nodes.iter().filter_map(|node| {
        let info = node.info.as_ref()?;
        let in_shards = status.shards.iter().flat_map(|s| s.layout.iter().chain(&s.voters));
        Some(PodNode {
            node: info.id,
            pod: addresses.pod_ordinal_of(&info.peer)?,
            state: info.state(),
            is_reachable: node.reachable,
            is_voter: in_shards.chain(&status.catalog_voters).any(|voter| *voter == info.id),
        })
    });
    members.collect()
}

/// The next step towards `target` pods, for a StatefulSet that has at least as many.
pub(super) fn next_step(
    target: u32,
    set: &StatefulSet,
    status: &ClusterStatus,
    addresses: &PodAddresses,
) -> ScaleDownStep {
    let members = stateful_set_nodes(status, addresses);

    // Pods that were stopped without a drain come back first.
    let last_voter = members.iter().filter(|member| member.is_voter).map(|member| member.pod).max();
    if let Some(pod) = last_voter.filter(|pod| *pod >= set.replicas) {
        return ScaleDownStep::SetReplicas(pod + 1);
    }
    // Any other node's view may be out of date.
    if status.node != status.catalog_owner {
        return ScaleDownStep::Wait("the catalog has an owner".to_owned());
    }

    let (staying, leaving): (Vec<PodNode>, Vec<PodNode>) =
        members.into_iter().partition(|member| member.pod < target);
    if set.shrinking_from.is_some()
        && let Some(step) = step_to_undo_drain(&staying, status)
    {
        return step;
    }
    if let Some(condition) = unmet_scale_down_precondition(target, &staying, status) {
        return ScaleDownStep::Wait(condition);
    }
    next_scale_down_step(target, set, &leaving)
}

fn change_in_progress(status: &ClusterStatus) -> Option<&Change> {
    status.change.as_ref().filter(|change| change.ended_at == 0)
}

/// Takes back the nodes that an unfinished scale-down to a smaller size has begun to drain.
fn step_to_undo_drain(staying: &[PodNode], status: &ClusterStatus) -> Option<ScaleDownStep> {
    if let Some(change) = change_in_progress(status) {
        let is_drained = |member: &PodNode| {
            change.wishes.iter().any(|wish| wish.wish == Some(Wish::Drain(member.node)))
        };
        return staying
            .iter()
            .any(is_drained)
            .then(|| ScaleDownStep::CancelDrain(change.id.clone()));
    }

    let drained = staying.iter().filter(|m| m.state == NodeState::Draining && m.is_reachable);
    let wishes = Vec::from_iter(drained.map(|member| Wish::Activate(member.node)));
    (!wishes.is_empty()).then_some(ScaleDownStep::ChangeNodes(wishes))
}

/// Names what must happen before the cluster can spare a node.
fn unmet_scale_down_precondition(
    target: u32,
    staying: &[PodNode],
    status: &ClusterStatus,
) -> Option<String> {
    if let Some(change) = change_in_progress(status) {
        let Change { id, moved, moves, .. } = change;
        return Some(format!("change {id} has ended ({moved} of {moves} shards moved)"));
    }

    for pod in 0..target {
        let nodes = Vec::from_iter(staying.iter().filter(|member| member.pod == pod));
        if !matches!(nodes[..], [PodNode { state: NodeState::Active, is_reachable: true, .. }]) {
            return Some(format!("pod {pod} is an active and reachable node"));
        }
    }

    let ownerless = status.shards.iter().find(|shard| shard.owner == 0)?;
    Some(format!("shard {} has an owner", ownerless.shard))
}

fn next_scale_down_step(target: u32, set: &StatefulSet, leaving: &[PodNode]) -> ScaleDownStep {
    let former_size = set.shrinking_from.unwrap_or(target);
    if set.replicas > former_size {
        return ScaleDownStep::BeginShrinking;
    }

    let undrained = leaving.iter().filter(|m| m.is_voter || m.state == NodeState::Active);
    let drains = Vec::from_iter(undrained.map(|member| Wish::Drain(member.node)));
    if !drains.is_empty() {
        return ScaleDownStep::ChangeNodes(drains);
    }

    if set.replicas > target {
        return ScaleDownStep::SetReplicas(target);
    }
    if !set.has_reached_replicas || leaving.iter().any(|member| member.is_reachable) {
        return ScaleDownStep::Wait("the surplus pods have stopped".to_owned());
    }

    if !leaving.is_empty() {
        return ScaleDownStep::ChangeNodes(
            leaving.iter().map(|m| Wish::RemoveUnused(m.node)).collect(),
        );
    }
    ScaleDownStep::DeleteClaimsAndFinish(target..former_size)
}

#[cfg(test)]
mod tests;
