//! Checks a restarted replica's log against its peers' before the replica takes part in elections.
//!
//! Raft assumes that a disk keeps whatever it has confirmed. A damaged disk does not, and a node
//! cannot always tell: a corrupt last record looks like a write that a power cut interrupted, and a
//! log that was rolled back looks like one that is merely old. So every restart is treated as if it
//! had lost writes. The replica holds roll calls until its [`RecoveryInquiry`] is complete, and
//! meanwhile
//!
//! - does not stand for election,
//! - votes only for a candidate that has everything that its peers have, and
//! - ignores any leader that it may have voted out.
//!
//! See docs/decisions/0032-recovery.md.

mod inquiry;

pub(super) use inquiry::RecoveryInquiry;

use super::contact::RollCallReply;
use super::election::HEARTBEAT_MS;
use super::{Group, GroupInner, GroupSettings};
use crate::id::{NodeId, Position};
use crate::runtime::align_to_tick;
use crate::types::{LogId, TypeConfig, Vote};
use crate::wire::{Presence, VoteCondition};
use futures::future::join_all;
use openraft::raft::{AppendEntriesRequest, VoteRequest};
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

/// The pause between two rounds of roll calls.
const PAUSE_BETWEEN_ROLL_CALLS: Duration = Duration::from_millis(HEARTBEAT_MS);
/// A round counts as no longer than this, so that a node that was frozen does not conclude that
/// its peers have been silent.
const MAX_TIME_COUNTED_PER_ROLL_CALL: Duration = Duration::from_millis(1_200);

/// Whether a replica can rely on its own log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogTrust {
    /// The replica has restarted, and is comparing its log with its peers'.
    Unconfirmed,
    /// The replica has lost entries that it had acknowledged, and its peers are sending them again.
    Rebuilding,
    /// The replica had lost entries, and has them all again.
    Rebuilt,
    Confirmed,
}

/// A replica's progress in confirming its log.
pub(super) struct LogRecovery {
    /// `None` once the log is confirmed.
    inquiry: Mutex<Option<RecoveryInquiry>>,
    is_confirmed: watch::Sender<bool>,
    /// The vote that the replica found on its disk.
    stored_vote: Vote,
    has_lost_entries: AtomicBool,
}

impl LogRecovery {
    pub(super) fn new(settings: &GroupSettings, stored_vote: Vote) -> LogRecovery {
        let mut inquiry = RecoveryInquiry::new(settings.node, &settings.peers);
        if settings.is_log_truncated {
            inquiry.disable_peer_timeout();
        }

        let inquiry = (!settings.peers.is_empty()).then_some(inquiry);
        LogRecovery {
            is_confirmed: watch::Sender::new(inquiry.is_none()),
            inquiry: Mutex::new(inquiry),
            stored_vote,
            has_lost_entries: AtomicBool::new(settings.is_log_truncated && !settings.is_new),
        }
    }

    pub(super) fn is_confirmed(&self) -> bool {
        *self.is_confirmed.borrow()
    }

    /// Records that `peer` is running and can reach this replica.
    pub(super) fn mark_peer_reachable(&self, peer: NodeId) {
        if let Some(inquiry) = &mut *self.inquiry.lock() {
            inquiry.mark_peer_reachable(peer);
        }
    }

    /// What `candidate` needs, beyond Raft's own rules, to get this replica's vote.
    pub(super) fn vote_condition(&self, candidate: NodeId) -> VoteCondition {
        match &*self.inquiry.lock() {
            Some(inquiry) => inquiry.vote_condition(candidate),
            None => VoteCondition::LogReaches(None),
        }
    }
}

impl Group {
    /// Whether this replica can rely on its own log.
    pub fn log_trust(&self) -> LogTrust {
        let recovery = &self.inner.recovery;
        if recovery.has_lost_entries.load(Ordering::Acquire) {
            if recovery.is_confirmed() && self.inner.log.catch_up_target().is_none() {
                LogTrust::Rebuilt
            } else {
                LogTrust::Rebuilding
            }
        } else if recovery.is_confirmed() {
            LogTrust::Confirmed
        } else {
            LogTrust::Unconfirmed
        }
    }

    pub(crate) fn is_log_confirmed(&self) -> bool {
        self.inner.recovery.is_confirmed()
    }

    /// The voters according to this replica, once it has confirmed its log. Empty if it closes
    /// first.
    pub async fn confirmed_voters(&self) -> BTreeSet<NodeId> {
        self.wait_until_log_confirmed().await;
        let voters = self.inner.raft.with_raft_state(|state| {
            state.membership_state.effective().membership().voter_ids().collect()
        });
        voters.await.unwrap_or_default()
    }

    /// Resolves once this replica has confirmed its log, or has closed.
    pub(crate) fn wait_until_log_confirmed(&self) -> impl Future<Output = ()> + Send + use<> {
        let mut is_confirmed = self.inner.recovery.is_confirmed.subscribe();
        let mut role = self.role();
        async move {
            tokio::select! {
                biased;
                _ = is_confirmed.wait_for(|is_confirmed| *is_confirmed) => {}
                _ = role.wait_for(|role| matches!(role, super::Role::Closed { .. })) => {}
            }
        }
    }
}

impl GroupInner {
    /// Fails if openraft must not see a request with this vote yet, because the replica may have
    /// forgotten a promise to ignore it.
    pub(super) fn check_may_follow_leader(&self, vote: Vote) -> Result<(), String> {
        let own_vote = self.log.latest_vote();
        match &*self.recovery.inquiry.lock() {
            Some(inquiry) if !inquiry.may_follow_leader(own_vote.leader_id.max(vote.leader_id)) => {
                Err("it has restarted, and is asking its peers for their votes".to_owned())
            }
            _ => Ok(()),
        }
    }

    /// Compares the log with the entries that a leader sends.
    ///
    /// # Errors
    /// The leader's log contradicts an entry that this replica has applied. The group has then lost
    /// that entry through a double fault, and the node is stopped, because its state has diverged.
    pub(super) fn check_log_against_leader(
        &self,
        append: &AppendEntriesRequest<TypeConfig>,
    ) -> Result<(), String> {
        if append.vote < self.log.latest_vote() {
            return Ok(());
        }
        let sent = append.entries.iter().map(|entry| entry.log_id);
        let mut leaders_entries = append.prev_log_id.into_iter().chain(sent);

        if !self.recovery.is_confirmed() {
            for entry in leaders_entries.clone() {
                self.detect_lost_entry_from_own_leadership(entry);
            }
        }

        let Some(applied) = self.replica.applied().borrow().map(LogId::from) else {
            return Ok(());
        };
        let Some(entry) = leaders_entries.find(|entry| log_ids_conflict(*entry, applied)) else {
            return Ok(());
        };
        let what = format!(
            "{} has diverged: this node has applied entry {}, but its leader has entry {}",
            self.id,
            Position::from(applied),
            Position::from(entry)
        );
        self.log.fail_as_damaged(&what);
        Err(what)
    }

    /// Looks for a loss, given an entry in another replica's log. A leader syncs each entry before
    /// it sends it, and only a later leader can make it drop one.
    fn detect_lost_entry_from_own_leadership(&self, entry: LogId) {
        let is_own = entry.leader_id.node_id == self.settings.node;
        if is_own && entry.leader_id >= self.recovery.stored_vote.leader_id {
            self.record_loss_if_entry_missing(entry);
        }
    }

    /// Looks for a loss, given a peer's answer to a roll call.
    fn check_roll_call_for_lost_entries(&self, peer: &Presence) {
        if let Some(entry) = peer.last {
            self.detect_lost_entry_from_own_leadership(entry);
        }
        if let Some(entry) = peer.acknowledged
            && peer.vote >= self.log.latest_vote()
        {
            self.record_loss_if_entry_missing(entry);
        }
    }

    /// Records a loss if the log ends before `entry`, which this replica once had on its disk. It
    /// then stays out of elections until it has caught up, however long its peers are away.
    fn record_loss_if_entry_missing(&self, entry: LogId) {
        if !self.log.record_lost_entry(entry) {
            return;
        }
        if !self.recovery.has_lost_entries.swap(true, Ordering::AcqRel) {
            tracing::warn!(
                group = %self.id,
                lost_up_to = %Position::from(entry),
                event = "replica_rebuilding",
                "the disk has lost entries that this node had acknowledged; its peers are rebuilding the replica"
            );
        }
    }

    /// Raises this replica's vote to `vote`, without supporting anyone's election. openraft refuses
    /// while a leader's lease runs, in which case the next round tries again.
    async fn adopt_vote(&self, vote: Vote) {
        if self.log.latest_vote().leader_id < vote.leader_id {
            let uncommitted = Vote::new(vote.leader_id.term, vote.leader_id.node_id);
            let request = VoteRequest::new(uncommitted, self.log.last());
            drop(self.raft.vote(request).await);
        }
    }
}

/// Whether two entries are in one order by index, but in the other by leader.
fn log_ids_conflict(one: LogId, other: LogId) -> bool {
    (one.index <= other.index && one.leader_id > other.leader_id)
        || (one.index >= other.index && one.leader_id < other.leader_id)
}

/// Questions the peers until the log is confirmed.
pub(super) async fn run(group: &GroupInner) {
    let recovery = &group.recovery;
    let mut previous_round = Instant::now();
    loop {
        let own_last = group.log.last();
        let peers = match &*recovery.inquiry.lock() {
            Some(inquiry) => inquiry.peers_to_ask(own_last),
            None => return,
        };
        let calls = peers.into_iter().map(async |peer| (peer, group.send_roll_call(peer).await));
        let replies = join_all(calls).await;

        for (_, reply) in &replies {
            if let RollCallReply::Present(presence) = reply {
                group.check_roll_call_for_lost_entries(presence);
            }
        }

        let now = Instant::now();
        let took = (now - previous_round).min(MAX_TIME_COUNTED_PER_ROLL_CALL);
        previous_round = now;
        let members = group.raft.metrics().borrow().membership_config.clone();
        let highest_vote = {
            let mut inquiry = recovery.inquiry.lock();
            let Some(inquiry) = &mut *inquiry else { return };
            inquiry.record_roll_call_round(&replies, took, members.membership().get_joint_config());
            inquiry.highest_vote()
        };
        group.adopt_vote(highest_vote).await;

        if inquiry_is_complete(group) {
            return mark_log_confirmed(group).await;
        }
        tokio::time::sleep_until(align_to_tick(Instant::now() + PAUSE_BETWEEN_ROLL_CALLS)).await;
    }
}

fn inquiry_is_complete(group: &GroupInner) -> bool {
    let own_vote = group.log.latest_vote();
    let own_last = group.log.last();
    let inquiry = group.recovery.inquiry.lock();
    inquiry.as_ref().is_none_or(|inquiry| inquiry.is_complete(own_vote, own_last))
}

async fn mark_log_confirmed(group: &GroupInner) {
    // openraft answers only once the entries and the vote that it has accepted are on disk.
    drop(group.raft.with_raft_state(|_| ()).await);

    let inquiry = group.recovery.inquiry.lock().take();
    let unheard = inquiry.map(|inquiry| inquiry.timed_out_peers(group.log.last()));
    if let Some(nodes) = unheard.filter(|nodes| !nodes.is_empty()) {
        tracing::info!(group = %group.id, ?nodes, "continuing without these nodes' copies of the log");
    }

    group.recovery.is_confirmed.send_replace(true);
    group.update_candidacy();
}
