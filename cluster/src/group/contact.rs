//! Tracks whether a leader and its followers are still in contact.
//!
//! openraft sends and answers nothing while it waits for the disk, so a silent peer may still be
//! alive. A replica that stops hearing from its peers therefore sends them a roll call: a status
//! request that they answer from memory, bypassing openraft. Commits and linearizable reads never
//! rely on roll calls.

use super::{GroupInner, Role};
use crate::fitness::is_majority;
use crate::id::NodeId;
use crate::transport::{FrameBody, TransportError};
use crate::types::{LogId, Vote};
use crate::wire::{self, Presence};
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use openraft::ServerState;
use parking_lot::Mutex;
use sojourn_proto::cluster::RollCall;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::Instant;

/// How long a replica has to answer a roll call.
const ROLL_CALL_TIMEOUT: Duration = Duration::from_secs(1);
/// A follower that acknowledged the leader this recently still honours the leader's lease, and will
/// not vote for another node.
pub(super) const LEASE_SAFE_PERIOD: Duration = Duration::from_millis(300);
/// A leader gives up ownership after this long without a majority. Its followers wait longer before
/// they replace it.
const MAJORITY_LOSS_TIMEOUT: Duration = Duration::from_secs(2);
/// Replaces [`MAJORITY_LOSS_TIMEOUT`] when the followers might elect a new leader sooner, because
/// their connections have closed.
const SHORT_MAJORITY_LOSS_TIMEOUT: Duration = Duration::from_secs(1);

/// Shared by a group and its network.
pub(crate) type SharedContact = Arc<Mutex<PeerContact>>;

/// What a replica has recently heard from the others.
#[derive(Default)]
pub(crate) struct PeerContact {
    /// For each follower, when this node sent the latest request that confirmed its leadership.
    confirmed: BTreeMap<NodeId, Instant>,
    /// Whether this leader's last roll call found no majority even though no request timed out, so
    /// the followers are not merely slow.
    is_deserted: bool,
    /// The vote of a rival candidate with a shorter log.
    pub weaker_rival: Option<Vote>,
    pub(super) silence: super::election::LeaderSilence,
}

impl PeerContact {
    pub fn confirm(&mut self, follower: NodeId, sent: Instant) {
        let latest = self.confirmed.entry(follower).or_insert(sent);
        *latest = sent.max(*latest);
    }
}

/// One replica's response to a roll call.
pub(super) enum RollCallReply {
    Present(Presence),
    /// The peer is unreachable, or its replica cannot take part in the group at the moment.
    Absent,
    /// The peer stores nothing for the group.
    NoReplica,
    /// The peer is starting, and has not opened its replica yet.
    Opening,
    /// The request timed out. The peer may be busy, frozen or partitioned.
    Late,
}

impl GroupInner {
    /// This replica's answer to a roll call by `caller`. `None` if the replica is closed or is
    /// installing a snapshot.
    pub(super) fn presence(&self, caller: NodeId) -> Option<Presence> {
        if self.log.is_waiting_for_snapshot() || matches!(*self.role.borrow(), Role::Closed { .. })
        {
            return None;
        }
        let vote = self.log.latest_vote();
        let is_elected = self.is_elected();
        // A leader that has lost its majority keeps reporting that it leads until it has given up
        // ownership, so that the followers do not elect a second owner.
        let owns = matches!(*self.role.borrow(), Role::Owner { .. });
        let leads = is_elected && (owns || !self.has_lost_group());
        Some(Presence {
            vote,
            last: self.log.catch_up_target().or(self.log.last()),
            leads,
            wants_election: if is_elected { !leads } else { self.wants_election() },
            cannot_stand: !self.is_eligible_for_election() || !self.is_voter(),
            acknowledged: self.last_entry_acknowledged_by(caller),
            vote_condition: self.recovery.vote_condition(caller),
        })
    }

    fn is_voter(&self) -> bool {
        let members = self.raft.metrics().borrow().membership_config.clone();
        // The list is empty for a moment after opening.
        let mut voters = members.voter_ids().peekable();
        voters.peek().is_none() || voters.any(|voter| voter == self.settings.node)
    }

    /// The last entry that `follower` has acknowledged to this leader.
    fn last_entry_acknowledged_by(&self, follower: NodeId) -> Option<LogId> {
        let receiver = self.raft.metrics();
        let metrics = receiver.borrow();
        // The metrics lag, and may still describe a leadership that has ended.
        if metrics.vote != self.log.latest_vote() {
            return None;
        }
        *metrics.replication.as_ref()?.get(&follower)?
    }

    pub(super) async fn send_roll_call(&self, node: NodeId) -> RollCallReply {
        let deadline = Instant::now() + ROLL_CALL_TIMEOUT;
        let body = FrameBody::RollCall(RollCall {});
        match self.transport.ask(node, self.id, body, ROLL_CALL_TIMEOUT).await {
            Ok(FrameBody::Presence(frame)) if frame.no_replica => RollCallReply::NoReplica,
            Ok(FrameBody::Presence(frame)) if frame.vote.is_none() && frame.undecided => {
                RollCallReply::Opening
            }
            Ok(FrameBody::Presence(frame)) => {
                wire::decode_presence(&frame).map_or(RollCallReply::Absent, RollCallReply::Present)
            }
            Ok(_) | Err(TransportError::Unreachable { .. }) => RollCallReply::Absent,
            Err(_) => {
                // A full send queue fails immediately, but does not mean that the peer is down.
                // Treat it as a timeout.
                tokio::time::sleep_until(deadline).await;
                RollCallReply::Late
            }
        }
    }

    /// Asks the other voters for their status. Returns whether this node and the voters whose
    /// replies satisfy `agrees` form a majority.
    pub(super) async fn roll_call(
        &self,
        mut agrees: impl FnMut(NodeId, RollCallReply) -> bool,
    ) -> bool {
        let members = self.raft.metrics().borrow().membership_config.clone();
        let mut calls = FuturesUnordered::new();
        for voter in members.voter_ids() {
            if voter != self.settings.node {
                calls.push(async move { (voter, self.send_roll_call(voter).await) });
            }
        }
        let mut agreed = std::collections::BTreeSet::from([self.settings.node]);
        for voters in members.membership().get_joint_config() {
            while !is_majority(voters.intersection(&agreed).count(), voters.len()) {
                let Some((voter, reply)) = calls.next().await else {
                    return false;
                };
                if agrees(voter, reply) {
                    agreed.insert(voter);
                }
            }
        }
        true
    }

    /// Whether this node won the latest election that it knows of. openraft's metrics still show
    /// the winner as a candidate until its vote has been saved.
    pub(super) fn is_elected(&self) -> bool {
        let vote = self.log.latest_vote();
        let state = self.raft.metrics().borrow().state;
        vote.committed
            && vote.leader_id.node_id == self.settings.node
            && matches!(state, ServerState::Leader | ServerState::Candidate)
    }

    /// The time since a majority last confirmed this node's leadership, if one ever has.
    pub(super) fn unconfirmed_for(&self) -> Option<Duration> {
        let members = self.raft.metrics().borrow().membership_config.clone();
        let contact = self.contact.lock();
        let now = Instant::now();
        let confirmed = |voter: &NodeId| {
            if *voter == self.settings.node {
                Some(now)
            } else {
                contact.confirmed.get(voter).copied()
            }
        };
        let mut oldest = now;
        for voters in members.membership().get_joint_config() {
            let mut times: Vec<Instant> = voters.iter().filter_map(confirmed).collect();
            times.sort_unstable();
            oldest = oldest.min(*times.iter().nth_back(voters.len() / 2)?);
        }
        Some(now - oldest)
    }

    /// Asks the followers whether they still follow this leader, unless a majority has confirmed it
    /// recently.
    pub(super) async fn check_followers(&self) {
        let leader = self.log.latest_vote().leader_id;
        let sent = Instant::now();
        let mut is_any_late = false;
        let follows = |voter, reply| {
            is_any_late |= matches!(reply, RollCallReply::Late);
            let follows = matches!(reply, RollCallReply::Present(other) if other.vote.leader_id == leader && !other.wants_election);
            if follows {
                self.contact.lock().confirm(voter, sent);
            }
            follows
        };
        let is_followed = self.unconfirmed_for().is_some_and(|age| age < LEASE_SAFE_PERIOD)
            || self.roll_call(follows).await;
        self.contact.lock().is_deserted = !is_followed && !is_any_late;
    }

    /// Whether this leader must not act as the owner, because another may be elected. openraft 0.9
    /// does not check this.
    pub(super) fn has_lost_group(&self) -> bool {
        let led_for = self.led_since.lock().elapsed();
        let age = self.unconfirmed_for().map_or(led_for, |age| age.min(led_for));
        let is_deserted = self.contact.lock().is_deserted;
        self.yielding.resigned.load(Ordering::Acquire)
            || age > MAJORITY_LOSS_TIMEOUT
            || (age > SHORT_MAJORITY_LOSS_TIMEOUT && is_deserted)
    }
}
