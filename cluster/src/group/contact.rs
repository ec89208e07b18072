//! Tracks whether a leader and its followers are still in contact.
//!
//! openraft sends and answers nothing while it waits for the disk, so silence proves little. A replica that misses its peers
//! therefore holds a roll call, which they answer from memory. Commits and linearizable reads never rely on it.

use super::{GroupInner, Role};
use crate::fitness::is_majority;
use crate::id::NodeId;
use crate::transport::{FrameBody, TransportError};
use crate::types::Vote;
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
const ANSWER_WITHIN: Duration = Duration::from_secs(1);
/// A majority that responded this recently is still within its lease, and votes for nobody else.
pub(super) const UNDISPUTED_FOR: Duration = Duration::from_millis(300);
/// A leader gives up ownership after this long without a majority. Its followers wait longer before they replace it.
const UNHEARD_FOR: Duration = Duration::from_secs(2);
/// The same limit when the followers may not wait, because their connections have closed or they run an earlier release.
const DESERTED_FOR: Duration = Duration::from_secs(1);

/// Shared by a group and its network.
pub(crate) type SharedContact = Arc<Mutex<Contact>>;

/// What a replica has recently heard from the others.
#[derive(Default)]
pub(crate) struct Contact {
    /// For each follower, when this node sent the latest request that confirmed its leadership.
    confirmed: BTreeMap<NodeId, Instant>,
    /// This leader's last roll call failed without a timeout.
    is_deserted: bool,
    /// The vote of a rival candidate with a shorter log.
    pub weaker_rival: Option<Vote>,
    pub(super) silence: super::election::Silence,
}

impl Contact {
    pub fn confirm(&mut self, follower: NodeId, sent: Instant) {
        let latest = self.confirmed.entry(follower).or_insert(sent);
        *latest = sent.max(*latest);
    }
}

/// One replica's response to a roll call.
pub(super) enum RollCallReply {
    Present(Presence),
    /// Its connection has closed, or its replica cannot take part.
    Absent,
    /// It may be busy, frozen or cut off.
    Late,
    /// It runs 0.3.0 or earlier.
    Unsupported,
}

impl GroupInner {
    /// This replica's answer to a roll call.
    pub(super) fn presence(&self) -> Option<Presence> {
        if self.log.waits() || matches!(*self.role.borrow(), Role::Closed { .. }) {
            return None;
        }
        let (vote, is_elected) = (self.log.latest_vote(), self.is_elected());
        // It gives up ownership before it lets the followers elect another.
        let owns = matches!(*self.role.borrow(), Role::Owner { .. });
        let leads = is_elected && (owns || !self.has_lost_group());
        Some(Presence {
            vote,
            last: self.log.behind_left().or(self.log.last()),
            leads,
            wants_election: if is_elected {
                !leads
            } else {
                self.wants_election()
            },
        })
    }

    pub(super) async fn call(&self, node: NodeId) -> RollCallReply {
        let deadline = Instant::now() + ANSWER_WITHIN;
        let body = FrameBody::RollCall(RollCall {});
        match self.transport.ask(node, self.id, body, ANSWER_WITHIN).await {
            Ok(FrameBody::Presence(frame)) => {
                wire::presence_from(&frame).map_or(RollCallReply::Absent, RollCallReply::Present)
            }
            Ok(_) => RollCallReply::Unsupported,
            Err(TransportError::Unreachable { .. }) => RollCallReply::Absent,
            Err(_) => {
                // A full queue fails at once, but is no more evidence than a timeout.
                tokio::time::sleep_until(deadline).await;
                RollCallReply::Late
            }
        }
    }

    /// Calls the other voters, and returns whether those that agree form a majority with this node.
    pub(super) async fn roll_call(
        &self,
        mut agrees: impl FnMut(NodeId, RollCallReply) -> bool,
    ) -> bool {
        let members = self.raft.metrics().borrow().membership_config.clone();
        let mut calls = FuturesUnordered::new();
        for voter in members.voter_ids() {
            if voter != self.settings.node {
                calls.push(async move { (voter, self.call(voter).await) });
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

    /// Whether this node won the latest election that it knows of. The metrics show a candidate until that is on disk.
    pub(super) fn is_elected(&self) -> bool {
        let (vote, state) = (self.log.latest_vote(), self.raft.metrics().borrow().state);
        vote.committed
            && vote.leader_id.node_id == self.settings.node
            && matches!(state, ServerState::Leader | ServerState::Candidate)
    }

    /// The time since a majority last confirmed this node's leadership, if one ever has.
    pub(super) fn unconfirmed_for(&self) -> Option<Duration> {
        let members = self.raft.metrics().borrow().membership_config.clone();
        let (contact, now) = (self.contact.lock(), Instant::now());
        let confirmed = |voter: &NodeId| match *voter == self.settings.node {
            true => Some(now),
            false => contact.confirmed.get(voter).copied(),
        };
        let mut oldest = now;
        for voters in members.membership().get_joint_config() {
            let mut times: Vec<Instant> = voters.iter().filter_map(confirmed).collect();
            times.sort_unstable();
            oldest = oldest.min(*times.iter().nth_back(voters.len() / 2)?);
        }
        Some(now - oldest)
    }

    /// Holds a roll call if this leader's appends have not been answered lately.
    pub(super) async fn check_followers(&self) {
        let (leader, sent) = (self.log.latest_vote().leader_id, Instant::now());
        let mut is_any_late = false;
        let follows = |voter, reply| {
            is_any_late |= matches!(reply, RollCallReply::Late);
            let follows = matches!(reply, RollCallReply::Present(other) if other.vote.leader_id == leader && !other.wants_election);
            if follows {
                self.contact.lock().confirm(voter, sent);
            }
            follows
        };
        let is_followed = self
            .unconfirmed_for()
            .is_some_and(|age| age < UNDISPUTED_FOR)
            || self.roll_call(follows).await;
        self.contact.lock().is_deserted = !is_followed && !is_any_late;
    }

    /// Whether this leader must not act as the owner, because another may be elected. openraft 0.9 does not check this.
    pub(super) fn has_lost_group(&self) -> bool {
        let led_for = self.led_since.lock().elapsed();
        let age = self
            .unconfirmed_for()
            .map_or(led_for, |age| age.min(led_for));
        let is_deserted = self.contact.lock().is_deserted;
        self.yielding.resigned.load(Ordering::Acquire)
            || age > UNHEARD_FOR
            || (age > DESERTED_FOR
                && (is_deserted || self.settings.assessment.lock().has_older_peer()))
    }
}
