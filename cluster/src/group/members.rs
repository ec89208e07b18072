//! Changes a group's membership, one change at a time and each with a deadline.
//!
//! The planner and its executor decide which changes to make.

use super::{Group, Role};
use crate::error::ProposeError;
use crate::id::{NodeId, Position};
use crate::types::TypeConfig;
use openraft::error::{ClientWriteError, RaftError};
use openraft::raft::ClientWriteResponse;
use openraft::{ChangeMembers, EmptyNode};
use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use tokio::time::Instant;

/// This node's view of a group's membership. Only the owner's view is authoritative.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Members {
    /// During a change, this includes both the old and the new voters.
    pub voters: BTreeSet<NodeId>,
    pub learners: BTreeSet<NodeId>,
    /// The position of the membership entry, if there is one yet.
    pub at: Option<Position>,
    /// Whether a change of voters (joint consensus) is in progress.
    pub changing: bool,
    /// The voters after the change in progress. Empty if there is no change.
    pub target: BTreeSet<NodeId>,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MemberError {
    /// This node does not own the group. Nothing was changed.
    #[error("this node does not own the group{}", match leader { Some(n) => format!("; node {n} leads it"), None => "; its leader is unknown".to_owned() })]
    NotOwner { leader: Option<NodeId> },
    /// The group is closed on this node. Nothing was changed.
    #[error("the group is closed on this node: {reason}")]
    Closed { reason: String },
    /// The change is invalid in the current state. Nothing was changed.
    #[error("{why}")]
    Refused { why: String },
    /// The change was started and may still take effect; see [`Group::members`].
    #[error("outcome unknown: {why}")]
    Unknown { why: String },
}

impl From<ProposeError> for MemberError {
    fn from(error: ProposeError) -> Self {
        match error {
            ProposeError::NotOwner { leader } => MemberError::NotOwner { leader },
            ProposeError::Closed { reason } => MemberError::Closed { reason },
            ProposeError::Unknown { why } => MemberError::Unknown { why },
            ProposeError::TooLarge { .. } => MemberError::Refused { why: error.to_string() },
        }
    }
}

type MembershipWriteResult =
    Result<ClientWriteResponse<TypeConfig>, RaftError<NodeId, ClientWriteError<NodeId, EmptyNode>>>;

fn refusal_error(why: String) -> MemberError {
    MemberError::Refused { why }
}

impl Group {
    pub fn members(&self) -> Members {
        let metrics = self.inner.raft.metrics();
        let stored = metrics.borrow().membership_config.clone();
        let voters: BTreeSet<NodeId> = stored.voter_ids().collect();
        let sets = stored.membership().get_joint_config();
        let changing = sets.len() > 1;
        let target = sets.last().filter(|_| changing).cloned();
        Members {
            learners: stored
                .nodes()
                .map(|(node, _)| *node)
                .filter(|node| !voters.contains(node))
                .collect(),
            voters,
            at: stored.log_id().map(Position::from),
            target: target.unwrap_or_default(),
            changing,
        }
    }

    /// Waits for the membership, which appears empty just after opening. This never resolves on a
    /// node that is not added to the group, so the caller must set a timeout.
    pub async fn known_members(&self) -> Members {
        let mut metrics = self.inner.raft.metrics();
        let known = metrics.wait_for(|m| m.membership_config.voter_ids().next().is_some());
        // If the group closes first, return the empty membership.
        drop(known.await);
        self.members()
    }

    /// The last entry replicated to each other member, if known. Empty unless this node leads.
    pub fn progress(&self) -> BTreeMap<NodeId, Option<Position>> {
        let receiver = self.inner.raft.metrics();
        let metrics = receiver.borrow();
        metrics
            .replication
            .iter()
            .flatten()
            .filter(|(node, _)| **node != self.inner.settings.node)
            .map(|(node, at)| (*node, at.map(Position::from)))
            .collect()
    }

    /// Adds `node` as a learner, which receives the log or a snapshot, and returns the change's
    /// position in the log. The node does not have to be reachable. An existing member keeps its
    /// role.
    pub async fn add_learner(
        &self,
        node: NodeId,
        deadline: Instant,
    ) -> Result<Position, MemberError> {
        self.inner.require_ownership()?;
        let raft = self.inner.raft.clone();
        let adding = async move { raft.add_learner(node, EmptyNode::new(), false).await };
        wait_for_change(deadline, adding).await
    }

    /// Replaces the voters with `voters`, which must already be members. Former voters leave the
    /// group. Returns the log position of the change's last step.
    ///
    /// # Errors
    /// After `Unknown`, the group may be in joint consensus. Repeating the call completes the
    /// change.
    pub async fn change_voters(
        &self,
        voters: BTreeSet<NodeId>,
        deadline: Instant,
    ) -> Result<Position, MemberError> {
        self.inner.require_ownership()?;
        if voters.is_empty() {
            return Err(refusal_error("no voters were given, expected at least one".to_owned()));
        }
        let members = self.members();
        let strangers: Vec<NodeId> = voters
            .iter()
            .filter(|node| !members.voters.contains(node) && !members.learners.contains(node))
            .copied()
            .collect();
        if !strangers.is_empty() {
            return Err(refusal_error(format!(
                "nodes {strangers:?} do not belong to the group; add them as learners first"
            )));
        }
        let change = ChangeMembers::ReplaceAllVoters(voters);
        let raft = self.inner.raft.clone();
        let changing = async move { raft.change_membership(change, false).await };
        wait_for_change(deadline, changing).await
    }

    pub async fn remove_learner(
        &self,
        node: NodeId,
        deadline: Instant,
    ) -> Result<Position, MemberError> {
        self.inner.require_ownership()?;
        let members = self.members();
        if members.voters.contains(&node) {
            return Err(refusal_error(format!(
                "node {node} is a voter; change the voters to remove it"
            )));
        }
        if !members.learners.contains(&node) {
            return Err(refusal_error(format!("node {node} does not belong to the group")));
        }
        let change = ChangeMembers::RemoveNodes(BTreeSet::from([node]));
        let raft = self.inner.raft.clone();
        let removing = async move { raft.change_membership(change, false).await };
        wait_for_change(deadline, removing).await
    }

    /// Waits until `node` has replicated every entry that is in the log now, and returns that
    /// position.
    ///
    /// # Errors
    /// `Unknown` when it has not by the `deadline`; `NotOwner` when this node no longer leads;
    /// `Refused` when the node does not belong to the group.
    pub async fn wait_until_caught_up(
        &self,
        node: NodeId,
        deadline: Instant,
    ) -> Result<Position, MemberError> {
        self.inner.require_ownership()?;
        let last = self.inner.log.last();
        let mut metrics = self.inner.raft.metrics();

        loop {
            {
                let now = metrics.borrow_and_update();
                let Some(replication) = &now.replication else {
                    let leader = now.current_leader;
                    return Err(MemberError::NotOwner { leader });
                };
                match replication.get(&node) {
                    None => {
                        return Err(refusal_error(format!(
                            "node {node} does not belong to the group"
                        )));
                    }
                    Some(at) if *at >= last => {
                        let at =
                            last.ok_or_else(|| refusal_error("the log is empty".to_owned()))?;
                        return Ok(at.into());
                    }
                    Some(_) => {}
                }
            }

            match tokio::time::timeout_at(deadline, metrics.changed()).await {
                Ok(Ok(())) => {}
                Ok(Err(_)) => {
                    let reason = match &*self.inner.role.borrow() {
                        Role::Closed { reason } => reason.clone(),
                        _ => "its task has ended".to_owned(),
                    };
                    return Err(MemberError::Closed { reason });
                }
                Err(_) => {
                    return Err(MemberError::Unknown {
                        why: format!("node {node} did not catch up before the deadline"),
                    });
                }
            }
        }
    }
}

/// Waits for a membership change. Anything but a definite success or rejection is `Unknown`.
async fn wait_for_change(
    deadline: Instant,
    change: impl Future<Output = MembershipWriteResult> + Send + 'static,
) -> Result<Position, MemberError> {
    let unknown = |why: String| MemberError::Unknown { why };
    // A change of voters has two steps. Spawn it so that it finishes even if the caller stops
    // waiting.
    match tokio::time::timeout_at(deadline, tokio::spawn(change)).await {
        Ok(Ok(Ok(written))) => Ok(written.log_id.into()),
        Ok(Ok(Err(RaftError::APIError(ClientWriteError::ChangeMembershipError(error))))) => {
            Err(refusal_error(error.to_string()))
        }
        Ok(Ok(Err(error))) => Err(unknown(error.to_string())),
        Ok(Err(ended)) => Err(unknown(ended.to_string())),
        Err(_) => Err(unknown("not completed before the deadline".to_owned())),
    }
}
