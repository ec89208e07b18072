//! A Raft group, which commits proposals, confirms reads and reports its owner.
//!
//! Only this module and its neighbours use openraft. Proposals are opaque to it.

mod contact;
pub(crate) mod election;
mod export;
mod members;
mod recovery;
mod release;
mod role;
mod serving;
mod shipping;
mod transfer;
mod yielding;

pub(crate) use contact::SharedContact;
pub use export::{Export, HeldCheckpoint};
pub use members::{MemberError, Members};
pub use recovery::LogTrust;
pub use role::Role;
pub use shipping::{AppliedEntries, ShippedMark};
pub use transfer::TransferError;

use crate::bugs::{self, Bug};
use crate::error::{CheckpointError, Failure, ProposeError};
use crate::fitness::Assessment;
use crate::id::{GroupId, NodeId, Position};
use crate::log::group::GroupLog;
use crate::machine::EntryKind;
use crate::replica::{Opened, Replica};
use crate::stats::GroupFigures;
use crate::transport::Transport;
use crate::types::{LogId, Proposal, Raft};
use bytes::Bytes;
use openraft::error::{CheckIsLeaderError, RaftError};
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::Instant;

/// How long to wait for openraft to register a checkpoint. On timeout, purging is left to the next
/// checkpoint.
const CHECKPOINT_REGISTRATION_TIMEOUT: Duration = Duration::from_secs(10);
/// The delay before retrying a leadership check that reached no majority.
const LEADERSHIP_CHECK_RETRY_DELAY: Duration = Duration::from_millis(20);
/// One round of confirming leadership for reads takes at most this long. It may wait for several
/// slow writes.
const LEADERSHIP_CHECK_TIMEOUT: Duration = Duration::from_secs(5);
/// A replica counts as stale after this long without contact from a leader.
const STALENESS_THRESHOLD: Duration = Duration::from_secs(2);
/// How long `close` waits for openraft's tasks to release the files.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(5);

/// An entry that was applied on this node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Proposed {
    pub at: Position,
    /// The state machine's reply. Empty for barriers and no-ops.
    pub reply: Bytes,
}

type ReadAnswer = oneshot::Sender<Result<Position, ProposeError>>;

/// Pending reads. One leadership check serves all reads that arrived before it started.
#[derive(Default)]
struct PendingReads {
    waiting: Vec<ReadAnswer>,
    in_progress: bool,
}

impl PendingReads {
    fn add(&mut self, reader: ReadAnswer) {
        if self.waiting.len() == self.waiting.capacity() {
            // Drop the readers that have timed out before growing the vector.
            self.waiting.retain(|reader| !reader.is_closed());
        }
        self.waiting.push(reader);
    }
}

/// Counts a proposal as in flight until it is dropped.
struct ProposalGuard<'a>(&'a watch::Sender<usize>);

impl ProposalGuard<'_> {
    fn begin(count: &watch::Sender<usize>) -> ProposalGuard<'_> {
        count.send_modify(|n| *n += 1);
        ProposalGuard(count)
    }
}

impl Drop for ProposalGuard<'_> {
    fn drop(&mut self) {
        self.0.send_modify(|n| *n = n.saturating_sub(1));
    }
}

pub(crate) enum CheckpointRequest {
    /// Make a checkpoint if one is due.
    Due(GroupId),
    /// Make a checkpoint now, and report the result.
    Now(GroupId, oneshot::Sender<Result<Option<Position>, CheckpointError>>),
}

/// How many bytes of checkpointed entries a group keeps.
#[derive(Clone, Copy)]
pub(crate) struct KeptLog {
    pub for_followers: u64,
    /// The limit for entries that have not been shipped; 0 if the log is not shipped.
    pub unshipped: u64,
}

pub(crate) struct GroupSettings {
    pub node: NodeId,
    pub assessment: Arc<Mutex<Assessment>>,
    pub max_entry_bytes: usize,
    pub keep_log_bytes_alone: u64,
    /// This node's place among the voters, with the preferred owner first.
    pub rank: usize,
    /// Nothing was stored for the group when it was opened.
    pub is_new: bool,
    /// See [`crate::HostConfig::is_log_truncated`].
    pub is_log_truncated: bool,
    /// The nodes with which the replica compares its log before it takes part in elections.
    pub peers: BTreeSet<NodeId>,
}

pub(crate) struct GroupInner {
    id: GroupId,
    raft: Raft,
    replica: Arc<Replica>,
    log: GroupLog,
    role: watch::Sender<Role>,
    reads: Mutex<PendingReads>,
    requests: mpsc::UnboundedSender<CheckpointRequest>,
    /// Why the host has stopped, once it has.
    failed: watch::Receiver<Option<Failure>>,
    /// A request for a checkpoint is queued.
    pub(crate) asked: Arc<AtomicBool>,
    settings: GroupSettings,
    opened: Opened,
    closing: AtomicBool,
    /// The entries covered by a checkpoint are being purged.
    purging: AtomicBool,
    transport: Arc<dyn Transport>,
    /// The target of a leadership transfer in progress. New proposals are rejected while this is
    /// set.
    transferring: watch::Sender<Option<NodeId>>,
    /// The number of proposals in flight.
    proposing: watch::Sender<usize>,
    /// The number of live `CandidacyBlock` guards. This replica does not stand for election while
    /// any exist.
    held_back: AtomicUsize,
    /// Whether this replica may stand for election.
    campaigns: Mutex<bool>,
    /// This replica has restarted and is waiting to hear from an existing leader.
    is_listening: AtomicBool,
    contact: SharedContact,
    /// When this node last became leader.
    led_since: Mutex<Instant>,
    /// When this replica last accepted a request from the leader.
    heard: Mutex<Option<Instant>>,
    /// The commit index when contact with a leader resumed. The replica is stale until it has
    /// applied this index.
    missed: AtomicU64,
    yielding: yielding::YieldState,
    recovery: recovery::LogRecovery,
}

/// A shared handle to a group that is open on this node.
#[derive(Clone)]
pub struct Group {
    inner: Arc<GroupInner>,
}

impl std::fmt::Debug for Group {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Group")
            .field("id", &self.inner.id)
            .field("role", &*self.inner.role.borrow())
            .finish()
    }
}

impl Group {
    #[allow(clippy::too_many_arguments)] // one call, in the host, of parts that it has just made
    pub(crate) fn start(
        id: GroupId,
        raft: Raft,
        replica: Arc<Replica>,
        log: GroupLog,
        requests: mpsc::UnboundedSender<CheckpointRequest>,
        asked: Arc<AtomicBool>,
        failed: watch::Receiver<Option<Failure>>,
        settings: GroupSettings,
        opened: Opened,
        transport: Arc<dyn Transport>,
        contact: SharedContact,
    ) -> Group {
        let is_listening = AtomicBool::new(!settings.is_new);
        let recovery = recovery::LogRecovery::new(&settings, log.latest_vote());
        let inner = Arc::new(GroupInner {
            id,
            raft,
            replica,
            log,
            role: watch::Sender::new(Role::Follower { leader: None }),
            reads: Mutex::default(),
            requests,
            failed,
            asked,
            settings,
            opened,
            closing: AtomicBool::new(false),
            purging: AtomicBool::new(false),
            transport,
            transferring: watch::Sender::new(None),
            proposing: watch::Sender::new(0),
            held_back: AtomicUsize::new(0),
            campaigns: Mutex::new(true),
            is_listening,
            contact,
            led_since: Mutex::new(Instant::now()),
            heard: Mutex::new(None),
            missed: AtomicU64::new(0),
            yielding: yielding::YieldState::default(),
            recovery,
        });
        inner.update_candidacy();

        let watched = inner.clone();
        tokio::spawn(async move {
            tokio::select! {
                biased;
                () = role::watch_role(watched.clone()) => {}
                _ = futures::future::join(recovery::run(&watched), election::run(&watched)) => {}
            }
        });
        Group { inner }
    }

    pub fn id(&self) -> GroupId {
        self.inner.id
    }

    /// Watches this node's role in the group.
    pub fn role(&self) -> watch::Receiver<Role> {
        self.inner.role.subscribe()
    }

    /// Watches the position of the last entry applied on this node.
    pub fn applied(&self) -> watch::Receiver<Option<Position>> {
        self.inner.replica.applied().subscribe()
    }

    /// How stale this replica may be: the time since a leader last heard from a majority, or a
    /// follower from its leader. `None` if there has been no such contact since the group was
    /// opened.
    pub fn age(&self) -> Option<Duration> {
        if self.inner.raft.metrics().borrow().state == openraft::ServerState::Leader {
            return self.inner.unconfirmed_for();
        }
        self.inner.heard.lock().map(|heard| heard.elapsed())
    }

    /// Whether this replica is in contact with its leader (or, as leader, a majority) and has
    /// caught up after any outage.
    pub fn is_current(&self) -> bool {
        let applied = self.inner.replica.applied().borrow().map_or(0, |at| at.index);
        self.age().is_some_and(|age| age < STALENESS_THRESHOLD)
            && applied >= self.inner.missed.load(Ordering::Acquire)
    }

    /// Whether this replica may stand for election when there is no leader. It may not while its
    /// history has gaps, while it receives a snapshot, while it defers to a healthier voter, or
    /// after a restart until it has confirmed its log and listened for a leader.
    pub fn may_campaign(&self) -> bool {
        *self.inner.campaigns.lock()
    }

    /// How the replica recovered its state when it was opened.
    pub fn opened(&self) -> &Opened {
        &self.inner.opened
    }

    /// Proposes an entry and waits until it is applied locally. Only the owner may propose.
    ///
    /// Entries are ordered by when these futures are first polled.
    ///
    /// # Errors
    /// `NotOwner`, `TooLarge` and `Closed` guarantee that the entry was not appended. Any other
    /// failure, including a missed `deadline`, is `Unknown`.
    pub async fn propose(
        &self,
        kind: EntryKind,
        body: Bytes,
        deadline: Instant,
    ) -> Result<Proposed, ProposeError> {
        // openraft 0.9 syncs each entry before it appends the next, so only different groups share
        // an fsync. A group's throughput is the disk's sync rate times the work that callers batch
        // into an entry.
        let inner = &*self.inner;
        // Count the proposal before checking for a transfer. A transfer must wait for every
        // admitted proposal, which could otherwise be truncated from the old leader's log.
        let _proposing = ProposalGuard::begin(&inner.proposing);
        inner.require_ownership()?;
        let limit = inner.settings.max_entry_bytes;
        if body.len() > limit {
            return Err(ProposeError::TooLarge { bytes: body.len(), limit });
        }

        // From here on, any error leaves the outcome unknown. Even openraft's "forward to leader"
        // can be returned for an entry that another leader later commits.
        let unknown = |why: String| ProposeError::Unknown { why };
        match tokio::time::timeout_at(deadline, inner.raft.client_write(Proposal { kind, body }))
            .await
        {
            Ok(Ok(written)) => Ok(Proposed { at: written.log_id.into(), reply: written.data.0 }),
            Ok(Err(error)) => Err(unknown(error.to_string())),
            Err(_) => Err(unknown("not applied before the deadline".to_owned())),
        }
    }

    /// Confirms that this node still leads, and waits until everything committed before this call
    /// is applied here. A read of the machine after it is linearizable. Reads that come together
    /// share one confirmation.
    ///
    /// # Errors
    /// `NotOwner`, `Closed`; `Unknown` when leadership could not be confirmed before `deadline`.
    pub async fn read_index(&self, deadline: Instant) -> Result<Position, ProposeError> {
        self.inner.require_ownership()?;
        if bugs::has(Bug::StaleRead)
            && let Some(at) = *self.inner.replica.applied().borrow()
        {
            return Ok(at);
        }
        let (tx, rx) = oneshot::channel();
        let begin = {
            let mut reads = self.inner.reads.lock();
            reads.add(tx);
            !std::mem::replace(&mut reads.in_progress, true)
        };
        if begin {
            tokio::spawn(confirm_reads(self.inner.clone()));
        }
        match tokio::time::timeout_at(deadline, rx).await {
            Ok(Ok(answer)) => answer,
            Ok(Err(_)) => Err(ProposeError::Unknown { why: "the group is closing".to_owned() }),
            Err(_) => Err(ProposeError::Unknown {
                why: "leadership was not confirmed before the deadline".to_owned(),
            }),
        }
    }

    /// Requests a checkpoint of all applied entries. The receiver yields the position that it
    /// covers.
    pub fn checkpoint_now(&self) -> oneshot::Receiver<Result<Option<Position>, CheckpointError>> {
        let (tx, rx) = oneshot::channel();
        if let Err(refused) = self.inner.requests.send(CheckpointRequest::Now(self.inner.id, tx))
            && let CheckpointRequest::Now(_, tx) = refused.0
        {
            // The caller may have stopped waiting.
            drop(tx.send(Err(CheckpointError::Closed)));
        }
        rx
    }

    pub fn figures(&self) -> GroupFigures {
        let replica = self.inner.replica.metrics();
        GroupFigures {
            group: self.inner.id,
            first_index: self.inner.log.purged().map(|id| id.index + 1),
            last_index: self.inner.log.last().map(|id| id.index),
            applied_index: replica.applied.map(|id| id.index),
            checkpoint_index: replica.checkpoint.map(|id| id.index),
            checkpoint_bytes: replica.checkpoint_bytes,
            checkpoint_took: replica.checkpoint_took,
            checkpoints: replica.checkpoints,
            checkpoint_failed: replica.checkpoint_failed,
            replay_bytes: replica.replay_bytes,
            waiting_bytes: replica.waiting_bytes,
            held_back: replica.held_back,
        }
    }

    /// Stops the replica, keeping its applied state, log and checkpoints. Avoid calling this while
    /// another call on the group is in progress, because it then waits for up to several seconds.
    pub async fn close(&self) {
        self.inner.closing.store(true, Ordering::Release);
        self.inner.replica.begin_closing();
        if let Err(error) = self.inner.raft.shutdown().await {
            tracing::warn!(group = %self.inner.id, %error, "a group did not shut down cleanly");
        }
        self.closed().await;
        // openraft's tasks release the log and the replica shortly after shutdown. They send no
        // notification, so poll.
        let until = Instant::now() + RELEASE_TIMEOUT;
        while (Arc::strong_count(&self.inner.replica) > 1 || !self.inner.log.is_released())
            && Instant::now() < until
        {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }

    /// Waits until the group is closed on this node.
    pub(crate) async fn closed(&self) {
        let mut role = self.inner.role.subscribe();
        // Cannot fail: the sender is in `inner`.
        drop(role.wait_for(|role| matches!(role, Role::Closed { .. })).await);
    }

    /// Returns the reason why a closed group is still in use, if it is.
    pub(crate) fn in_use_reason(&self) -> Option<&'static str> {
        if Arc::strong_count(&self.inner.replica) > 1 || !self.inner.log.is_released() {
            return Some("its tasks are still running");
        }
        self.inner.replica.release_store()
    }

    pub(crate) fn replica(&self) -> &Arc<Replica> {
        &self.inner.replica
    }

    pub(crate) fn log(&self) -> &GroupLog {
        &self.inner.log
    }

    pub(crate) fn checkpoint_requested(&self) -> &AtomicBool {
        &self.inner.asked
    }

    /// Writes a checkpoint and purges the entries that it covers, except for those to `keep`.
    pub(crate) async fn checkpoint(
        &self,
        keep: KeptLog,
    ) -> Result<Option<Position>, CheckpointError> {
        let covered = self.inner.replica.checkpoint().await?;
        if let Some(covered) = covered
            && !self.inner.purging.swap(true, Ordering::AcqRel)
        {
            // Purge in the background to avoid a deadlock: openraft registers the checkpoint
            // between two applied batches, and the current batch may be waiting for the next
            // checkpoint.
            let inner = self.inner.clone();
            tokio::spawn(async move {
                inner.purge(covered, keep).await;
                inner.purging.store(false, Ordering::Release);
            });
        }
        Ok(covered.map(Position::from))
    }
}

impl GroupInner {
    fn require_ownership(&self) -> Result<(), ProposeError> {
        if let Some(failure) = &*self.failed.borrow() {
            return Err(ProposeError::Closed { reason: failure.to_string() });
        }
        if let Some(target) = *self.transferring.borrow() {
            return Err(ProposeError::NotOwner { leader: Some(target) });
        }
        match &*self.role.borrow() {
            Role::Owner { .. } => Ok(()),
            Role::Leading => Err(ProposeError::NotOwner { leader: Some(self.settings.node) }),
            Role::Follower { leader } => Err(ProposeError::NotOwner { leader: *leader }),
            Role::Closed { reason } => Err(ProposeError::Closed { reason: reason.clone() }),
        }
    }

    async fn purge(&self, covered: LogId, kept: KeptLog) {
        let metrics = self.raft.metrics();
        let alone = metrics.borrow().membership_config.nodes().count() <= 1;
        let keep = if alone { self.settings.keep_log_bytes_alone } else { kept.for_followers };
        let shipped = self.log.shipped().map_or(0, |mark| mark.keep_from.saturating_sub(1));
        let over_limit = self.log.last_index_to_purge(covered.index, kept.unshipped);
        let upto = self.log.last_index_to_purge(covered.index, keep).min(shipped.max(over_limit));
        let keeps_all = upto == 0 && keep.max(kept.unshipped) > 0;
        if self.log.purged().is_some_and(|purged| purged.index >= upto) || keeps_all {
            return;
        }

        // openraft only purges entries that are covered by a snapshot it has registered.
        let known = async {
            let mut metrics = self.raft.metrics();
            let mut asked = false;
            while metrics.borrow_and_update().snapshot < Some(covered) {
                // Trigger only once. The metrics change for many reasons, and each trigger would
                // write another checkpoint.
                if !asked && self.replica.last_reported_checkpoint() < Some(covered) {
                    asked = true;
                    self.raft.trigger().snapshot().await.map_err(|e| e.to_string())?;
                }
                metrics.changed().await.map_err(|e| e.to_string())?;
            }
            self.raft.trigger().purge_log(upto).await.map_err(|e| e.to_string())
        };

        match tokio::time::timeout(CHECKPOINT_REGISTRATION_TIMEOUT, known).await {
            Ok(Ok(())) => {}
            // The log will be purged after the group is reopened.
            Ok(Err(_)) if self.closing.load(Ordering::Acquire) => {}
            Ok(Err(why)) => tracing::warn!(group = %self.id, %why, "the log was not purged"),
            Err(_) => {
                tracing::warn!(group = %self.id, "the log was not purged in time; retrying at the next checkpoint")
            }
        }
    }

    async fn confirm_leadership(&self) -> Result<Position, ProposeError> {
        let unknown = |why: String| ProposeError::Unknown { why };
        let confirmed = loop {
            match self.raft.ensure_linearizable().await {
                Ok(confirmed) => break confirmed,
                Err(RaftError::APIError(CheckIsLeaderError::ForwardToLeader(forward))) => {
                    return Err(ProposeError::NotOwner { leader: forward.leader_id });
                }
                // No majority answered this round of heartbeats. Retry, since the next round may
                // succeed.
                Err(RaftError::APIError(CheckIsLeaderError::QuorumNotEnough(_))) => {
                    tokio::time::sleep(LEADERSHIP_CHECK_RETRY_DELAY).await;
                    self.require_ownership()?;
                }
                Err(RaftError::Fatal(error)) => return Err(unknown(error.to_string())),
            }
        };
        let id = confirmed.ok_or_else(|| unknown("the group has no entries yet".to_owned()))?;
        // openraft's applied index can run ahead of the state that readers see, so wait for the
        // replica's own.
        let mut applied = self.replica.applied().subscribe();
        let seen = applied.wait_for(|at| at.is_some_and(|at| at.index >= id.index)).await;
        seen.map(|at| at.unwrap_or_else(|| id.into())).map_err(|e| unknown(e.to_string()))
    }
}

async fn confirm_reads(inner: Arc<GroupInner>) {
    loop {
        let waiting = {
            let mut reads = inner.reads.lock();
            if reads.waiting.is_empty() {
                reads.in_progress = false;
                return;
            }
            std::mem::take(&mut reads.waiting)
        };
        let answer = tokio::time::timeout(LEADERSHIP_CHECK_TIMEOUT, inner.confirm_leadership())
            .await
            .unwrap_or_else(|_| {
                Err(ProposeError::Unknown {
                    why: "leadership was not confirmed in time".to_owned(),
                })
            });
        for reader in waiting {
            // The reader may have timed out.
            drop(reader.send(answer.clone()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cancelled_reads_do_not_accumulate() {
        let mut reads = PendingReads::default();
        let staying: Vec<_> = (0..10_000)
            .filter_map(|n| {
                let (tx, rx) = oneshot::channel();
                reads.add(tx);
                (n % 1000 == 0).then_some(rx)
            })
            .collect();
        assert!(reads.waiting.len() < 100, "{} wait", reads.waiting.len());
        let there = reads.waiting.iter().filter(|tx| !tx.is_closed()).count();
        assert_eq!(there, staying.len());
    }
}
