//! Transfers a group's leadership to another voter.
//!
//! openraft 0.9 has no transfer operation. Instead, once the target has every entry, it is asked to
//! start an election and this node votes for it.

use super::{Group, GroupInner, Role};
use crate::id::NodeId;
use crate::network::commit_notice::COMMIT_NOTICE_DELAY;
use crate::transport::FrameBody;
use crate::types::Vote;
use crate::wire;
use openraft::ServerState;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

/// A margin added to the lease to allow for timer granularity.
const LEASE_MARGIN: Duration = Duration::from_millis(20);
/// The delay before asking the target to lead again.
const LEAD_REQUEST_RETRY_DELAY: Duration = Duration::from_millis(100);
/// How long to wait for an election that has started.
const ELECTION_TIMEOUT: Duration = Duration::from_millis(500);
/// How long a leader pauses its heartbeats so that its lease expires on the other voters.
const HEARTBEAT_PAUSE: Duration = Duration::from_millis(600);
/// The number of disk writes that a transfer's timeout allows for: six consecutive ones, each of
/// which may queue behind one other.
const DISK_WRITES_PER_TRANSFER: u32 = 12;
/// The largest group in which the leader and the target form a majority by themselves.
const MAX_VOTERS_FOR_MAJORITY_OF_TWO: usize = 3;
/// A voter within this many entries of the leader counts as nearly caught up.
const MAX_TARGET_LAG_ENTRIES: u64 = 64;
/// The longest time for which a transfer rejects proposals, not counting the heartbeat pause and
/// the allowance for slow writes.
const MAX_PROPOSAL_PAUSE: Duration = Duration::from_secs(1);

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TransferError {
    #[error("this node does not own the group{}", match leader { Some(n) => format!("; node {n} leads it"), None => "; its leader is unknown".to_owned() })]
    NotOwner { leader: Option<NodeId> },
    /// The target is not a voter.
    #[error("node {node} is not a voter in the group; the voters are {voters:?}")]
    NoVoter { node: NodeId, voters: BTreeSet<NodeId> },
    /// Another transfer or a membership change is in progress.
    #[error("{why}; try again later")]
    Busy { why: String },
    /// The target declined to lead.
    #[error("node {node} refused: {why}")]
    Refused { node: NodeId, why: String },
    /// A node other than the target was elected.
    #[error("node {leader} was elected instead")]
    Elsewhere { leader: NodeId },
    /// The deadline passed. This node may or may not still own the group.
    #[error("not transferred before the deadline: {why}")]
    Late {
        /// The step that timed out.
        why: String,
    },
}

/// Proposals are rejected until this guard is dropped.
struct HandoverGuard<'a> {
    inner: &'a GroupInner,
    silent: bool,
}

impl Drop for HandoverGuard<'_> {
    fn drop(&mut self) {
        self.inner.transferring.send_replace(None);
        if self.silent {
            self.inner.raft.runtime_config().heartbeat(true);
        }
    }
}

impl GroupInner {
    fn time_for_writes(&self, heir: NodeId) -> Duration {
        self.settings.assessment.lock().max_write_delay_with(heir) * DISK_WRITES_PER_TRANSFER
    }

    /// The earliest time at which this leader can vote for another node, which is when its own
    /// election's lease expires.
    fn own_lease_expiry(&self) -> Instant {
        let lease = Duration::from_millis(self.raft.config().election_timeout_max);
        *self.led_since.lock() + lease + LEASE_MARGIN
    }
}

/// How a node answered the request to lead.
enum LeadReply {
    Campaigns,
    /// The target is not ready or is unreachable, so the request can be retried.
    NotYet(String),
    /// The target declined, which ends the transfer.
    Refuses(String),
}

impl Group {
    /// Watches the target of the leadership transfer in progress. Proposals are rejected during a
    /// transfer.
    pub fn transferring(&self) -> watch::Receiver<Option<NodeId>> {
        self.inner.transferring.subscribe()
    }

    /// Whether a member has nearly caught up with the log. Always false unless this node leads.
    pub fn is_nearly_caught_up(&self, node: NodeId) -> bool {
        let inner = &*self.inner;
        let last = inner.log.last().map_or(0, |id| id.index);
        let receiver = inner.raft.metrics();
        let metrics = receiver.borrow();
        metrics
            .replication
            .as_ref()
            .and_then(|r| r.get(&node))
            .copied()
            .flatten()
            .is_some_and(|at| at.index + MAX_TARGET_LAG_ENTRIES >= last)
    }

    /// Waits until `node` has nearly caught up ([`Group::is_nearly_caught_up`]), or this node stops
    /// leading.
    async fn wait_until_nearly_caught_up(&self, node: NodeId) {
        let mut metrics = self.inner.raft.metrics();
        loop {
            let leads = metrics.borrow_and_update().state == ServerState::Leader;
            if !leads || self.is_nearly_caught_up(node) || metrics.changed().await.is_err() {
                return;
            }
        }
    }

    /// Transfers the leadership to the voter `node`, waiting until `deadline` for it to nearly
    /// catch up. Proposals in flight are applied first. New ones fail with `NotOwner`, naming
    /// `node`, for about a second (longer on slow disks). Returns once this node is a follower. A
    /// failed transfer loses no entries.
    pub async fn transfer_to(&self, node: NodeId, deadline: Instant) -> Result<(), TransferError> {
        let inner = &*self.inner;
        match &*inner.role.borrow() {
            Role::Owner { node: me, .. } if *me == node => return Ok(()),
            Role::Owner { .. } => {}
            Role::Leading => {
                let leader = Some(inner.settings.node);
                return Err(TransferError::NotOwner { leader });
            }
            Role::Follower { leader } => {
                return Err(TransferError::NotOwner { leader: *leader });
            }
            Role::Closed { .. } => return Err(TransferError::NotOwner { leader: None }),
        }

        let members = self.members();
        if !members.voters.contains(&node) {
            let voters = members.voters;
            return Err(TransferError::NoVoter { node, voters });
        }
        if members.changing {
            let why = "the voters are being changed".to_owned();
            return Err(TransferError::Busy { why });
        }
        if inner.own_lease_expiry() > deadline {
            let why = "it has been the leader for less than one lease period".to_owned();
            return Err(TransferError::Late { why });
        }

        // Do the unavoidable waiting first, while proposals are still accepted.
        tokio::time::sleep_until(inner.own_lease_expiry()).await;
        if tokio::time::timeout_at(deadline, self.wait_until_nearly_caught_up(node)).await.is_err()
        {
            let why = format!(
                "node {node} is more than {MAX_TARGET_LAG_ENTRIES} entries behind, or is not responding"
            );
            return Err(TransferError::Late { why });
        }

        {
            let mut before = None;
            inner.transferring.send_if_modified(|to| {
                before = *to;
                *to = before.or(Some(node));
                before.is_none()
            });
            if let Some(other) = before {
                let why = format!("a transfer to node {other} is in progress");
                return Err(TransferError::Busy { why });
            }
        }

        // A target that cannot call this node cannot request its vote, so it needs the other
        // voters' leases to expire.
        let is_one_way = inner.settings.assessment.lock().is_not_called_by(node);
        let silent = members.voters.len() > MAX_VOTERS_FOR_MAJORITY_OF_TWO || is_one_way;
        let _handing_over = HandoverGuard { inner, silent };
        let silence = if silent { HEARTBEAT_PAUSE } else { Duration::ZERO };
        let deadline = deadline
            .min(Instant::now() + MAX_PROPOSAL_PAUSE + silence + inner.time_for_writes(node));

        let mut why = "the node does not have every entry yet".to_owned();
        let waiting = self.hand_over(node, silent, &mut why);
        match tokio::time::timeout_at(deadline, waiting).await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(error)) => Err(error),
            Err(_) => Err(TransferError::Late { why }),
        }
    }

    /// If `silent`, heartbeats stop for one lease so that the other voters are free to vote for the
    /// target.
    async fn hand_over(
        &self,
        node: NodeId,
        silent: bool,
        why: &mut String,
    ) -> Result<(), TransferError> {
        let inner = &*self.inner;
        let mut metrics = inner.raft.metrics();
        let mut proposing = inner.proposing.subscribe();

        loop {
            let none_under_way = *proposing.borrow_and_update() == 0;
            let (vote, ready) = {
                let now = metrics.borrow_and_update();
                if now.state != ServerState::Leader {
                    match now.current_leader {
                        Some(leader) if leader == node => break,
                        Some(leader) if leader != inner.settings.node => {
                            return Err(TransferError::Elsewhere { leader });
                        }
                        _ => {}
                    }
                    "no leader has been elected yet".clone_into(why);
                    (now.vote, None)
                } else {
                    let last = inner.log.last();
                    let matched = now.replication.as_ref().and_then(|r| r.get(&node)).copied();
                    let applied = inner.replica.applied_log_id();
                    let ready = none_under_way && matched.flatten() == last && applied == last;
                    (now.vote, ready.then_some(last))
                }
            };

            if let Some(last) = ready {
                tokio::time::sleep_until(inner.own_lease_expiry()).await;
                if silent {
                    // A final heartbeat makes all leases expire together.
                    let sent = inner.raft.trigger().heartbeat().await;
                    inner.raft.runtime_config().heartbeat(false);
                    if sent.is_err() {
                        return Err(TransferError::NotOwner { leader: None });
                    }
                    // Allow for the network layer delaying that heartbeat by `COMMIT_NOTICE_DELAY`;
                    // see `commit_notice`.
                    tokio::time::sleep(HEARTBEAT_PAUSE + COMMIT_NOTICE_DELAY).await;
                }

                match self.ask_to_lead(node, &vote, last).await {
                    LeadReply::Campaigns => {}
                    LeadReply::NotYet(refused) => {
                        *why = refused;
                        tokio::time::sleep(LEAD_REQUEST_RETRY_DELAY).await;
                        continue;
                    }
                    LeadReply::Refuses(why) => return Err(TransferError::Refused { node, why }),
                }

                "the election is still in progress".clone_into(why);
                let elected = metrics.wait_for(|now| now.current_leader == Some(node));
                let within = ELECTION_TIMEOUT + inner.time_for_writes(node);
                if let Ok(Err(_)) = tokio::time::timeout(within, elected).await {
                    return Err(TransferError::NotOwner { leader: None });
                }
                if silent {
                    inner.raft.runtime_config().heartbeat(true);
                    // If the new leader cannot call this node, this node learns of the election
                    // only from a heartbeat response.
                    let deposed = metrics.wait_for(|now| now.state != ServerState::Leader);
                    drop(tokio::time::timeout(ELECTION_TIMEOUT, deposed).await);
                }
                continue;
            }

            let more = tokio::select! {
                changed = metrics.changed() => changed.is_ok(),
                changed = proposing.changed() => changed.is_ok(),
            };
            if !more {
                return Err(TransferError::NotOwner { leader: None });
            }
        }

        // Make sure that the published role has changed before returning.
        let mut role = inner.role.subscribe();
        role.wait_for(|role| !matches!(role, Role::Owner { .. } | Role::Leading))
            .await
            .map(drop)
            .map_err(|_| TransferError::NotOwner { leader: None })
    }

    async fn ask_to_lead(
        &self,
        node: NodeId,
        vote: &Vote,
        last: Option<crate::types::LogId>,
    ) -> LeadReply {
        let body = wire::encode_election_request(vote, last);
        let inner = &*self.inner;
        let asked = inner.transport.ask(node, inner.id, body, ELECTION_TIMEOUT);
        match asked.await {
            Ok(FrameBody::ElectAnswer(_)) => LeadReply::Campaigns,
            Ok(FrameBody::Refused(refused)) if refused.behind => LeadReply::NotYet(refused.why),
            Ok(FrameBody::Refused(refused)) => LeadReply::Refuses(refused.why),
            Ok(_) => LeadReply::Refuses("it sent the wrong kind of response".to_owned()),
            Err(error) => LeadReply::NotYet(error.to_string()),
        }
    }
}
