//! Decides when a replica stands for election. openraft's own timer is off.
//!
//! A follower that stops hearing from its leader asks the leader whether it still leads. If the
//! leader is gone, the follower starts an election only when a majority has reached the same
//! conclusion and would vote for it, as in Raft's pre-vote.
//!
//! Timeouts are counted in ticks and unanswered requests instead of elapsed time, so that a node
//! that resumes after being frozen does not conclude that the leader has been silent.

use super::GroupInner;
use super::contact::RollCallReply;
use crate::runtime::align_to_tick;
use crate::types::Vote;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::Instant;

/// The interval of heartbeats and the length of a tick, in milliseconds.
pub(crate) const HEARTBEAT_MS: u64 = 100;
/// openraft refuses to vote for this many milliseconds after it has heard from a leader.
pub(crate) const LEASE_MS: u64 = 380;

/// After this many ticks without an append, a follower asks its leader whether it still leads. This
/// is longer than [`LEASE_MS`].
const TICKS_BEFORE_LEADER_CHECK: u32 = 5;
/// After this many ticks without an append, a follower reports that it wants an election. A leader
/// that loses its majority this way gives up ownership.
const TICKS_BEFORE_WANTING_ELECTION: u32 = 90;
/// After this many ticks without an append, a follower considers the leader gone even if it still
/// claims to lead.
const TICKS_BEFORE_OVERRULING_LEADER: u32 = 120;
/// The value of `LeaderSilence::suspicion` at which a follower considers its leader gone. Two timed-out
/// status requests reach it.
const LEADER_SUSPICION_THRESHOLD: u32 = 20;
/// A restarted replica waits this many ticks for its leader to connect, plus two for each voter
/// ahead of it in the order of preference.
const RESTART_WAIT_TICKS: u32 = 12;
/// Voters start elections one tick apart, in order of preference (rank 0 first). Ranks from this
/// one up all wait equally long.
const MAX_ELECTION_RANK: u32 = 4;
/// Each lost election doubles the wait for the next, up to this many times.
const MAX_BACKOFF_DOUBLINGS: u32 = 5;

/// What has happened since a replica last heard from its leader, or changed its vote.
#[derive(Clone, Copy, Default)]
pub(super) struct LeaderSilence {
    vote: Vote,
    ticks: u32,
    suspicion: u32,
}

impl LeaderSilence {
    fn is_leader_gone(&self) -> bool {
        self.suspicion >= LEADER_SUSPICION_THRESHOLD || self.ticks >= TICKS_BEFORE_OVERRULING_LEADER
    }

    /// Updates the suspicion that the leader has failed, from the leader's reply to a
    /// status request.
    fn update_suspicion(&mut self, reply: &RollCallReply) {
        self.suspicion = match reply {
            // An append arrived during the call.
            _ if self.ticks < TICKS_BEFORE_LEADER_CHECK => 0,
            RollCallReply::Present(leader) if leader.leads && leader.vote >= self.vote => 0,
            RollCallReply::Present(_)
            | RollCallReply::Absent
            | RollCallReply::NoReplica
            | RollCallReply::Opening => LEADER_SUSPICION_THRESHOLD,
            RollCallReply::Late => self.suspicion.saturating_add(LEADER_SUSPICION_THRESHOLD / 2),
        };
    }
}

impl GroupInner {
    /// Records an append from the leader with this vote.
    pub(super) fn record_leader_contact(&self, vote: Vote) {
        if vote >= self.log.latest_vote() {
            self.contact.lock().silence = LeaderSilence::default();
            self.stop_listening();
        }
    }

    fn stop_listening(&self) {
        if self.is_listening.swap(false, Ordering::AcqRel) {
            self.update_candidacy();
        }
    }

    pub(super) fn wants_election(&self) -> bool {
        let silence = self.contact.lock().silence;
        (silence.is_leader_gone() || silence.ticks >= TICKS_BEFORE_WANTING_ELECTION)
            && silence.vote == self.log.latest_vote()
    }

    fn is_leader_gone(&self) -> bool {
        let silence = self.contact.lock().silence;
        silence.is_leader_gone() && silence.vote == self.log.latest_vote()
    }

    /// Counts one more tick without hearing from a leader. The count restarts while a vote is being
    /// saved, so that a slow disk does not make an election time out.
    fn tick(&self) -> LeaderSilence {
        let vote = self.log.latest_vote();
        let is_saving = self.log.is_saving_vote();
        let silence = &mut self.contact.lock().silence;
        if is_saving || silence.vote != vote {
            *silence = LeaderSilence { vote, ..LeaderSilence::default() };
        }
        silence.ticks = silence.ticks.saturating_add(1);
        *silence
    }

    async fn check_leader(&self, silence: LeaderSilence) {
        if silence.ticks < TICKS_BEFORE_LEADER_CHECK || silence.is_leader_gone() {
            return;
        }
        let leader = silence.vote.leader_id;
        let reply = if leader.term == 0 || leader.node_id == self.settings.node {
            RollCallReply::Absent
        } else {
            self.send_roll_call(leader.node_id).await
        };
        self.contact.lock().silence.update_suspicion(&reply);
    }

    /// Whether a majority wants an election and would vote for this replica.
    async fn could_win(&self, silence: LeaderSilence) -> bool {
        // Wait for openraft to finish any pending write. An election queued behind a slow write
        // might no longer be needed by the time it started.
        drop(self.raft.with_raft_state(|_| ()).await);
        let would_vote = |voter, reply| {
            if voter == silence.vote.leader_id.node_id {
                self.contact.lock().silence.update_suspicion(&reply);
            }
            match reply {
                RollCallReply::Present(other) => {
                    let own_last = self.log.last();
                    other.wants_election
                        && other.last <= own_last
                        && other.vote_condition.is_met_by(own_last)
                }
                RollCallReply::Absent
                | RollCallReply::NoReplica
                | RollCallReply::Opening
                | RollCallReply::Late => false,
            }
        };
        self.roll_call(would_vote).await && self.is_leader_gone()
    }

    fn is_sole_voter(&self) -> bool {
        let members = self.raft.metrics().borrow().membership_config.clone();
        let membership = members.membership();
        let mut voters = membership.get_joint_config().iter().flatten().peekable();
        voters.peek().is_some() && voters.all(|voter| *voter == self.settings.node)
    }
}

/// Watches the leader, or the followers while this node leads. Never returns.
pub(super) async fn run(group: &GroupInner) {
    let rank = group.settings.rank.min(MAX_ELECTION_RANK as usize) as u32;
    let mut listen_ticks = RESTART_WAIT_TICKS + 2 * rank;
    let mut ticks_waited = 0_u32;
    let mut lost_elections = 0;

    loop {
        let next = Instant::now() + Duration::from_millis(HEARTBEAT_MS);
        tokio::time::sleep_until(align_to_tick(next)).await;

        listen_ticks = listen_ticks.saturating_sub(1);
        let is_alone = group.is_sole_voter();
        if listen_ticks == 0 || is_alone {
            group.stop_listening();
        }

        if group.log.latest_vote().committed {
            lost_elections = 0;
        }
        if group.is_elected() {
            group.check_followers().await;
            continue;
        }

        let silence = group.tick();
        // Skip the wait and the pre-vote if a rival candidate has a shorter log, because the
        // rival cannot get this replica's vote.
        let is_urgent = is_alone || group.contact.lock().weaker_rival == Some(silence.vote);
        if !is_urgent || !*group.campaigns.lock() {
            group.check_leader(silence).await;
            ticks_waited = if group.is_leader_gone() { ticks_waited.saturating_add(1) } else { 0 };
            let is_lagging = ticks_waited > 0 && group.settings.assessment.lock().fitness().lagging;
            let turn =
                (1 << lost_elections) + if is_lagging { MAX_ELECTION_RANK + 1 } else { rank };
            if ticks_waited < turn || !group.could_win(silence).await {
                continue;
            }
        }

        // openraft ignores the trigger on a learner.
        if *group.campaigns.lock() && !group.log.is_saving_vote() {
            drop(group.raft.trigger().elect().await);
            drop(group.raft.with_raft_state(|_| ()).await);
            ticks_waited = 0;
            lost_elections = MAX_BACKOFF_DOUBLINGS.min(lost_elections + 1);
        }
    }
}
