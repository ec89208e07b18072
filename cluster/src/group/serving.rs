//! Handles requests from the group's other members, and decides whether this replica may stand for
//! election.
//!
//! Requests are validated before openraft sees them.

use super::contact::LEASE_SAFE_PERIOD;
use super::{Group, GroupInner};
use crate::id::NodeId;
use crate::replica::catch_machine_panic;
use crate::transport::FrameBody;
use crate::types::{TypeConfig, Vote};
use crate::wire::{self, refusal_frame};
use openraft::Snapshot;
use openraft::raft::{AppendEntriesResponse, VoteResponse};
use sojourn_proto::cluster as proto;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tokio::time::Instant;

/// Prevents this replica from standing for election until it is dropped.
pub(crate) struct CandidacyBlock {
    inner: Arc<GroupInner>,
}

impl Drop for CandidacyBlock {
    fn drop(&mut self) {
        self.inner.held_back.fetch_sub(1, Ordering::AcqRel);
        self.inner.update_candidacy();
    }
}

impl GroupInner {
    /// Updates whether this replica may stand for election now.
    pub(super) fn update_candidacy(&self) {
        // Hold the lock throughout, so that a stale result cannot overwrite a newer one.
        let mut campaigns = self.campaigns.lock();
        *campaigns = self.is_eligible_for_election()
            && self.recovery.is_confirmed()
            && !self.is_listening.load(Ordering::Acquire);
    }

    /// Whether this replica may stand for election once it has finished restarting. It may not if
    /// its history has gaps, because it could not answer queries. Nor may it if its log is shorter
    /// than it once was, because it might lack acknowledged entries.
    pub(super) fn is_eligible_for_election(&self) -> bool {
        self.held_back.load(Ordering::Acquire) == 0
            && !self.yielding.abstains.load(Ordering::Acquire)
            && self.log.catch_up_target().is_none()
            && self.has_complete_history()
    }

    pub(super) fn has_complete_history(&self) -> bool {
        let machine = self.replica.machine();
        // A state machine that panics must not become the owner.
        catch_machine_panic(&*machine, |m| Ok(m.history_is_whole())).unwrap_or(false)
    }
}

impl Group {
    pub(crate) async fn answer(&self, from: NodeId, body: FrameBody) -> FrameBody {
        if self.inner.log.is_waiting_for_snapshot() && !matches!(body, FrameBody::RollCall(_)) {
            return refusal_frame("it is installing a snapshot".to_owned());
        }
        self.inner.recovery.mark_peer_reachable(from);

        let answered = match body {
            FrameBody::Append(frame) => self.answer_append(from, &frame).await,
            FrameBody::Vote(frame) => self.answer_vote(from, &frame).await,
            FrameBody::Elect(frame) => self.answer_elect(from, &frame).await,
            FrameBody::RollCall(_) => Ok(wire::encode_presence(self.inner.presence(from))),
            FrameBody::Probe(_) => Err("probes are answered by the host".to_owned()),
            FrameBody::AppendAnswer(_)
            | FrameBody::VoteAnswer(_)
            | FrameBody::ElectAnswer(_)
            | FrameBody::Presence(_)
            | FrameBody::Refused(_) => Err("received a response instead of a request".to_owned()),
        };
        answered.unwrap_or_else(|why| {
            tracing::debug!(group = %self.id(), node = from, %why, "refused a request");
            refusal_frame(why)
        })
    }

    async fn answer_append(
        &self,
        from: NodeId,
        frame: &proto::Append,
    ) -> Result<FrameBody, String> {
        let request = wire::decode_append(from, frame)?;
        self.inner.check_may_follow_leader(request.vote)?;
        self.inner.check_log_against_leader(&request)?;

        let sent = Instant::now();
        let committed = request.leader_commit.map_or(0, |id| id.index);
        let vote = request.vote;
        self.inner.record_leader_contact(vote);
        let answer = self.inner.raft.append_entries(request).await.map_err(|e| e.to_string())?;
        if !matches!(answer, AppendEntriesResponse::HigherVote(_)) {
            let mut heard = self.inner.heard.lock();
            if heard
                .replace(sent)
                .is_none_or(|before| before.elapsed() >= super::STALENESS_THRESHOLD)
            {
                self.inner.missed.store(committed, Ordering::Release);
            }
            drop(heard);
            // Restart the election timer again, because openraft renews the leader's lease only
            // when it processes the append.
            self.inner.record_leader_contact(vote);
        }
        Ok(wire::encode_append_response(&answer))
    }

    async fn answer_vote(&self, from: NodeId, frame: &proto::Vote) -> Result<FrameBody, String> {
        let request = wire::decode_vote_request(from, frame)?;
        if let Some(vote) = self.undisputed_leader_vote(from) {
            let last = self.inner.log.last();
            return Ok(wire::encode_vote_response(&VoteResponse::new(vote, last, false)));
        }
        if let Some(left) = self.inner.log.catch_up_target()
            && request.last_log_id < Some(left)
        {
            let answer = VoteResponse::new(self.vote(), Some(left), false);
            return Ok(wire::encode_vote_response(&answer));
        }

        self.inner.check_may_follow_leader(request.vote)?;
        if !self.inner.recovery.vote_condition(from).is_met_by(request.last_log_id) {
            return Err(
                "it has restarted, and another node may have more than the candidate".to_owned()
            );
        }

        let answer = self.inner.raft.vote(request).await.map_err(|e| e.to_string())?;
        Ok(wire::encode_vote_response(&answer))
    }

    /// Returns this leader's vote if a majority has just confirmed it. openraft's followers reject
    /// candidates while they hear from a leader, but the leader does not, so a node that merely
    /// cannot receive messages would unseat it.
    fn undisputed_leader_vote(&self, candidate: NodeId) -> Option<Vote> {
        if *self.inner.transferring.borrow() == Some(candidate) {
            return None;
        }
        let is_confirmed =
            self.inner.is_elected() && self.inner.unconfirmed_for()? < LEASE_SAFE_PERIOD;
        (is_confirmed && self.members().voters.len() > 1).then(|| self.vote())
    }

    async fn answer_elect(&self, from: NodeId, frame: &proto::Elect) -> Result<FrameBody, String> {
        let inner = &*self.inner;
        let (vote, last) = wire::decode_election_request(from, frame)?;
        if self.vote() == vote && !self.can_call_majority().await {
            return Ok(wire::retry_later_frame("it cannot call a majority of the voters"));
        }
        let found = inner.log.latest_vote();
        if found != vote {
            return Err(format!("found vote {found}, expected the leader's vote, {vote}"));
        }
        if inner.log.last() != last {
            return Ok(wire::retry_later_frame("its log is behind the leader's"));
        }
        if !inner.recovery.is_confirmed() {
            return Ok(wire::retry_later_frame(
                "it has restarted, and is comparing its log with its peers'",
            ));
        }
        let less = inner.log.catch_up_target().is_some();
        if less || inner.held_back.load(Ordering::Acquire) > 0 || !inner.has_complete_history() {
            return Err("its history is incomplete".to_owned());
        }
        if !self.members().voters.contains(&inner.settings.node) {
            return Err("it is not a voter in the group".to_owned());
        }
        inner.raft.trigger().elect().await.map_err(|e| e.to_string())?;
        Ok(FrameBody::ElectAnswer(proto::ElectAnswer {}))
    }

    /// The highest vote that this node knows.
    pub(crate) fn vote(&self) -> Vote {
        self.inner.raft.metrics().borrow().vote
    }

    /// The highest term that this node knows.
    pub fn term(&self) -> u64 {
        self.vote().leader_id.term
    }

    /// Prevents this replica from standing for election until the guard is dropped.
    pub(crate) fn block_candidacy(&self) -> CandidacyBlock {
        self.inner.held_back.fetch_add(1, Ordering::AcqRel);
        self.inner.update_candidacy();
        CandidacyBlock { inner: self.inner.clone() }
    }

    /// Rechecks whether this replica may stand for election.
    pub(crate) fn update_candidacy(&self) {
        self.inner.update_candidacy();
    }

    /// Fails if this replica must not follow the leader with this vote yet.
    pub(crate) fn check_may_follow_leader(&self, vote: Vote) -> Result<(), String> {
        self.inner.check_may_follow_leader(vote)
    }

    /// Installs a received snapshot, and returns the highest vote that this node has seen.
    pub(crate) async fn install_snapshot(
        &self,
        vote: Vote,
        snapshot: Snapshot<TypeConfig>,
    ) -> Result<Vote, String> {
        let installed = self.inner.raft.install_full_snapshot(vote, snapshot).await;
        installed.map(|answer| answer.vote).map_err(|e| e.to_string())
    }
}
