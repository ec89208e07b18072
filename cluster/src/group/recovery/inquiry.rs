//! What a restarted replica has learnt from its peers, and what follows from that. It does no I/O.
//!
//! A committed entry that the replica has lost is still on another node, and so is any vote that
//! has elected a leader. A replica that has caught up with every peer therefore lacks nothing that
//! matters. A peer that is down cannot be asked, and must not block the group, so it is waited for
//! only for a while, unless the replica knows that its log was truncated.

use crate::fitness::is_majority;
use crate::group::contact::RollCallReply;
use crate::id::NodeId;
use crate::types::{LogId, Vote};
use crate::wire::VoteCondition;
use openraft::LeaderId;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// How long a majority waits for a peer that does not answer, or that is ahead but cannot lead.
const PEER_TIMEOUT: Duration = Duration::from_secs(5);
/// The number of voters that a replica assumes while its log is too short to list them.
const FALLBACK_VOTER_COUNT: usize = 3;

/// What is known about one peer.
#[derive(Default)]
struct PeerLogState {
    has_answered: bool,
    /// The shortest log that it has reported. Every answer came after this replica's restart, so
    /// each covers whatever the two of them had committed before.
    last: Option<LogId>,
    /// The leader or candidate that it last reported voting for.
    supports: Option<LeaderId<NodeId>>,
    /// How long it has been unable to help, while the others could have elected a leader.
    waited: Duration,
}

impl PeerLogState {
    fn record_shortest_reported_log(&mut self, last: Option<LogId>) {
        if !self.has_answered || last < self.last {
            self.last = last;
        }
        self.has_answered = true;
    }

    fn is_known_not_ahead_of(&self, last: Option<LogId>) -> bool {
        self.has_answered && self.last <= last
    }

    fn has_timed_out(&self) -> bool {
        self.waited >= PEER_TIMEOUT
    }
}

pub(in crate::group) struct RecoveryInquiry {
    witnesses: BTreeMap<NodeId, PeerLogState>,
    /// This node, and the peers that have answered it or have called it.
    reachable: BTreeSet<NodeId>,
    highest_vote: Vote,
    has_time_limit: bool,
}

impl RecoveryInquiry {
    pub(super) fn new(own_node: NodeId, peers: &BTreeSet<NodeId>) -> RecoveryInquiry {
        RecoveryInquiry {
            witnesses: peers.iter().map(|peer| (*peer, PeerLogState::default())).collect(),
            reachable: BTreeSet::from([own_node]),
            highest_vote: Vote::default(),
            has_time_limit: true,
        }
    }

    /// Gives up on a peer only once a leader has shown that the peer can add nothing.
    pub(super) fn disable_peer_timeout(&mut self) {
        self.has_time_limit = false;
    }

    pub(super) fn mark_peer_reachable(&mut self, peer: NodeId) {
        self.reachable.insert(peer);
    }

    pub(super) fn highest_vote(&self) -> Vote {
        self.highest_vote
    }

    /// The peers that have not answered yet, or are ahead of a log that ends at `own_last`.
    /// Without a time limit, the others are asked too: only their votes for a new leader can end
    /// the wait for a silent peer.
    pub(super) fn peers_to_ask(&self, own_last: Option<LogId>) -> Vec<NodeId> {
        self.witnesses
            .iter()
            .filter(|(_, witness)| !self.has_time_limit || !witness.is_known_not_ahead_of(own_last))
            .map(|(peer, _)| *peer)
            .collect()
    }

    /// Records a round of roll calls that `took` this long. `voter_sets` has the group's voters, or
    /// both the old and the new ones during a change.
    pub(super) fn record_roll_call_round(
        &mut self,
        replies: &[(NodeId, RollCallReply)],
        took: Duration,
        voter_sets: &[BTreeSet<NodeId>],
    ) {
        let mut worth_waiting_for = BTreeSet::new();
        for (peer, reply) in replies {
            self.record_reply(*peer, reply);
            let will_help = match reply {
                RollCallReply::Present(presence) => !presence.cannot_stand,
                _ => matches!(reply, RollCallReply::Opening),
            };
            if will_help {
                worth_waiting_for.insert(*peer);
            }
        }

        // Time counts only while waiting costs something. Otherwise the first node to start after a
        // power cut would have given up on the others before they were back.
        let is_blocking = is_majority_of_every_voter_set(&self.reachable, voter_sets);
        let has_heard_enough = self.has_reply_from_majority_backed_leader(voter_sets);
        for (peer, witness) in &mut self.witnesses {
            if has_heard_enough && !witness.has_answered {
                witness.waited = PEER_TIMEOUT;
            } else if worth_waiting_for.contains(peer) {
                witness.waited = Duration::ZERO;
            } else if is_blocking && self.has_time_limit {
                witness.waited = witness.waited.saturating_add(took);
            }
        }
    }

    fn record_reply(&mut self, peer: NodeId, reply: &RollCallReply) {
        let witness = self.witnesses.entry(peer).or_default();
        match reply {
            RollCallReply::Present(presence) => {
                witness.record_shortest_reported_log(presence.last);
                witness.supports = Some(presence.vote.leader_id);
                if presence.vote > self.highest_vote {
                    self.highest_vote = presence.vote;
                }
            }
            RollCallReply::NoReplica => witness.record_shortest_reported_log(None),
            RollCallReply::Opening | RollCallReply::Absent | RollCallReply::Late => return,
        }
        self.reachable.insert(peer);
    }

    /// Whether a leader has answered that has a majority without this replica. There is then no
    /// later one, and it has every committed entry, so the silent peers can add nothing.
    fn has_reply_from_majority_backed_leader(&self, voter_sets: &[BTreeSet<NodeId>]) -> bool {
        let leader = self.highest_vote.leader_id;
        let supporters: BTreeSet<NodeId> = self
            .witnesses
            .iter()
            .filter(|(_, witness)| witness.supports == Some(leader))
            .map(|(peer, _)| *peer)
            .collect();
        supporters.contains(&leader.node_id)
            && is_majority_of_every_voter_set(&supporters, voter_sets)
    }

    /// Whether `leader` is at least as recent as any for which this replica may have voted.
    pub(super) fn may_follow_leader(&self, leader: LeaderId<NodeId>) -> bool {
        let has_heard_everyone =
            vote_condition_from_peer_logs(self.witnesses.values()) != VoteCondition::Undecided;
        has_heard_everyone && leader >= self.highest_vote.leader_id
    }

    /// What `candidate` must have in order to have everything that the other peers do.
    pub(super) fn vote_condition(&self, candidate: NodeId) -> VoteCondition {
        let others = self.witnesses.iter().filter(|(peer, _)| **peer != candidate);
        vote_condition_from_peer_logs(others.map(|(_, witness)| witness))
    }

    /// Whether a replica with this vote and log has caught up with its peers.
    pub(super) fn is_complete(&self, own_vote: Vote, own_last: Option<LogId>) -> bool {
        self.may_follow_leader(own_vote.leader_id)
            && vote_condition_from_peer_logs(self.witnesses.values()).is_met_by(own_last)
    }

    /// The peers that may have more than a log that ends at `own_last`, but are not waited for.
    pub(super) fn timed_out_peers(&self, own_last: Option<LogId>) -> Vec<NodeId> {
        let mut peers = self.peers_to_ask(own_last);
        peers.retain(|peer| self.witnesses.get(peer).is_some_and(PeerLogState::has_timed_out));
        peers
    }
}

fn vote_condition_from_peer_logs<'a>(
    witnesses: impl Iterator<Item = &'a PeerLogState>,
) -> VoteCondition {
    let mut longest = None;
    for witness in witnesses.filter(|witness| !witness.has_timed_out()) {
        if !witness.has_answered {
            return VoteCondition::Undecided;
        }
        longest = longest.max(witness.last);
    }
    VoteCondition::LogReaches(longest)
}

fn is_majority_of_every_voter_set(
    nodes: &BTreeSet<NodeId>,
    voter_sets: &[BTreeSet<NodeId>],
) -> bool {
    if voter_sets.iter().all(BTreeSet::is_empty) {
        return is_majority(nodes.len(), FALLBACK_VOTER_COUNT);
    }
    voter_sets.iter().all(|voters| is_majority(voters.intersection(nodes).count(), voters.len()))
}

#[cfg(test)]
mod tests;
