//! A replica: a machine that follows its group's log, writes checkpoints and recovers from them.

mod checkpointing;
mod driver;

pub use driver::StateMachine;

use crate::checkpoint::{self, CheckpointStore, IncomingCheckpoint, Pins, StoreFault};
use crate::env::Executor;
use crate::error::{CheckpointError, OpenError, damage_advice, panic_text};
use crate::format::{self, Covering, Manifest};
use crate::id::{GroupId, Position};
use crate::log::group::GroupLog;
use crate::machine::{EntryKind, Machine};
use crate::types::{Entry, LogId, Reply, StorageError, StorageIoError, StoredMembership};
use openraft::{AnyError, EntryPayload};
use parking_lot::Mutex;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

/// The approximate size of a log entry, excluding its body.
const ENTRY_OVERHEAD_BYTES: u64 = 32;
/// The delay before a blocked replica retries a failed checkpoint.
const CHECKPOINT_RETRY_DELAY: Duration = Duration::from_millis(500);
/// A checkpoint that takes longer than this is considered hung. sled's flush can block forever, and
/// only a restart helps.
const CHECKPOINT_HANG_TIMEOUT: Duration = Duration::from_secs(600);

// A node's groups share one checkpoint store. One bad chunk causes the whole store to be set aside
// at the next start, and every group is then rebuilt from its history.

/// The sizes that trigger a checkpoint. At twice these sizes, the replica stops applying entries.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CheckpointLimits {
    pub log_bytes: u64,
    pub waiting_bytes: u64,
}

/// The source from which a replica recovered its state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Source {
    /// The group is new, or its whole log was replayed.
    Log,
    /// The last completed checkpoint.
    Checkpoint { at: Option<Position> },
    /// History, because there was no readable checkpoint.
    History { at: Option<Position> },
}

/// How a replica was opened.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Opened {
    /// The source of the initial state, on top of which the log was replayed.
    pub source: Source,
    /// The reason why the checkpoint was unusable, if it was.
    pub damage: Option<String>,
}

struct ReplicaState {
    applied: Option<LogId>,
    membership: StoredMembership,
    /// The last completed checkpoint.
    manifest: Option<Manifest>,
    /// The last checkpoint that was reported to openraft.
    reported: Option<LogId>,
    /// The next checkpoint must be a full one rather than a delta.
    full_next: bool,
    replay_bytes: u64,
    last_try: Instant,
    took: Duration,
    completed: u64,
    failed: Option<String>,
}

/// One replica. Shared by openraft, by the task that makes checkpoints and by its group.
pub(crate) struct Replica {
    pub(crate) group: GroupId,
    machine: Arc<dyn Machine>,
    store: Arc<dyn CheckpointStore>,
    executor: Executor,
    bounds: CheckpointLimits,
    state: Mutex<ReplicaState>,
    applied: watch::Sender<Option<Position>>,
    /// Counts finished checkpoint attempts, including failures.
    attempts: watch::Sender<u64>,
    checkpoint_lock: tokio::sync::Mutex<()>,
    /// Held while a snapshot is being received.
    snapshot_lock: tokio::sync::Mutex<()>,
    pins: Pins,
    /// Asks the host for a checkpoint.
    request_checkpoint: Box<dyn Fn() + Send + Sync>,
    /// Stops the host.
    fail_host: Box<dyn Fn(&str) + Send + Sync>,
    /// Set once replay has finished. Only then may applying entries block on a checkpoint.
    live: AtomicBool,
    held_back: AtomicBool,
    broken: Mutex<Option<String>>,
    /// Set when the group is closing, to stop retry loops.
    ending: watch::Sender<bool>,
    /// Prevents further checkpoints.
    closed: AtomicBool,
}

pub(crate) struct ReplicaMetrics {
    pub applied: Option<LogId>,
    pub checkpoint: Option<LogId>,
    pub checkpoint_bytes: u64,
    pub checkpoint_took: Duration,
    pub checkpoints: u64,
    pub checkpoint_failed: Option<String>,
    pub replay_bytes: u64,
    pub waiting_bytes: u64,
    pub held_back: bool,
}

impl Replica {
    pub(crate) fn new(
        group: GroupId,
        machine: Arc<dyn Machine>,
        store: Arc<dyn CheckpointStore>,
        executor: Executor,
        bounds: CheckpointLimits,
        ask: Box<dyn Fn() + Send + Sync>,
        give_up: Box<dyn Fn(&str) + Send + Sync>,
    ) -> Self {
        Replica {
            group,
            machine,
            store,
            executor,
            bounds,
            state: Mutex::new(ReplicaState {
                applied: None,
                membership: StoredMembership::default(),
                manifest: None,
                reported: None,
                full_next: false,
                replay_bytes: 0,
                last_try: Instant::now(),
                took: Duration::ZERO,
                completed: 0,
                failed: None,
            }),
            applied: watch::Sender::new(None),
            attempts: watch::Sender::new(0),
            checkpoint_lock: tokio::sync::Mutex::new(()),
            snapshot_lock: tokio::sync::Mutex::new(()),
            pins: Pins::default(),
            request_checkpoint: ask,
            fail_host: give_up,
            live: AtomicBool::new(false),
            held_back: AtomicBool::new(false),
            broken: Mutex::new(None),
            ending: watch::Sender::new(false),
            closed: AtomicBool::new(false),
        }
    }

    /// Stops the retry loops, because the group is closing.
    pub(crate) fn begin_closing(&self) {
        self.ending.send_replace(true);
    }

    /// Watches whether the replica is closing or has failed.
    pub(crate) fn watch_closing(&self) -> watch::Receiver<bool> {
        self.ending.subscribe()
    }

    /// Prevents new checkpoints. Returns the reason why the store is still in use, if it is.
    pub(crate) fn release_store(&self) -> Option<&'static str> {
        self.closed.store(true, Ordering::Release);
        if self.checkpoint_lock.try_lock().is_err() {
            Some("its checkpoint is being written")
        } else if self.snapshot_lock.try_lock().is_err() {
            Some("it is receiving a snapshot")
        } else if !self.pins.is_free() {
            Some("it is sending a snapshot")
        } else {
            None
        }
    }

    /// Recovers the state from the checkpoint, falling back to the whole log and then to history.
    /// Blocks.
    pub(crate) fn load(&self, log: &GroupLog) -> Result<Opened, OpenError> {
        let damage = match self.load_checkpoint(log) {
            Ok(Some(at)) => {
                return Ok(Opened { source: Source::Checkpoint { at }, damage: None });
            }
            Ok(None) => None,
            Err(fault) => {
                tracing::warn!(group = %self.group, what = fault.what, "the checkpoint is unusable; rebuilding the state");
                if fault.damaged {
                    // The whole store will be set aside at the next start.
                    self.store.mark_corrupt(&fault.what);
                }
                Some(fault.what)
            }
        };

        // Keep the damaged checkpoint until a new base replaces it, in case the state cannot be
        // rebuilt.
        self.state.lock().full_next = damage.is_some();
        if log.starts_at_first_entry() {
            let begun = self.call_machine(|machine| {
                machine.restore_begin();
                machine.restore_end(None)
            });
            begun.map_err(|why| self.machine_error(why))?;
            return Ok(Opened { source: Source::Log, damage });
        }

        let rebuilt = self
            .call_machine(|machine| {
                machine.restore_begin();
                machine.rebuild()
            })
            .map_err(|why| self.unrecoverable_state_error(damage.as_deref(), &why))?;
        let Some(rebuilt) = rebuilt else {
            return Err(self.unrecoverable_state_error(
                damage.as_deref(),
                "there is no history to rebuild it from",
            ));
        };

        let cover = format::decode_cover(&rebuilt.manifest)
            .map_err(|e| self.unrecoverable_state_error(damage.as_deref(), &e.to_string()))?;
        if cover.group != self.group.0 || cover.log_id() < log.purged() {
            return Err(self.unrecoverable_state_error(
                damage.as_deref(),
                &format!(
                    "the history is complete up to {}, but the log starts after {}",
                    describe_position(cover.log_id()),
                    describe_position(log.purged())
                ),
            ));
        }

        let at = cover.log_id();
        let mut state = self.state.lock();
        state.applied = at;
        state.membership = cover.stored_membership();
        state.full_next = true;
        drop(state);
        self.applied.send_replace(at.map(Position::from));
        Ok(Opened { source: Source::History { at: at.map(Position::from) }, damage })
    }

    fn load_checkpoint(&self, log: &GroupLog) -> Result<Option<Option<Position>>, StoreFault> {
        let Some(manifest) = checkpoint::manifest(&*self.store, self.group)? else {
            return Ok(None);
        };
        let at = manifest.log_id();
        if at < log.purged() {
            let what = format!(
                "the checkpoint covers entries up to {}, but the log starts after {}",
                describe_position(at),
                describe_position(log.purged())
            );
            return Err(StoreFault { what, damaged: true });
        }
        self.restore(&manifest)?;
        let mut state = self.state.lock();
        state.applied = at;
        state.membership = manifest.stored_membership();
        state.reported = at;
        state.manifest = Some(manifest);
        drop(state);
        self.applied.send_replace(at.map(Position::from));
        Ok(Some(at.map(Position::from)))
    }

    fn restore(&self, manifest: &Manifest) -> Result<(), StoreFault> {
        let fault = |what: String| StoreFault { what, damaged: true };
        let at = manifest.log_id().map(Position::from);
        self.call_machine(|machine| {
            machine.restore_begin();
            Ok(())
        })
        .map_err(fault)?;
        checkpoint::read(&*self.store, self.group, manifest, &mut |raw| {
            self.call_machine(|machine| machine.restore_chunk(raw))
        })?;
        self.call_machine(|machine| machine.restore_end(at)).map_err(fault)
    }

    /// Calls the machine; its panics become errors.
    pub(crate) fn call_machine<T>(
        &self,
        call: impl FnOnce(&dyn Machine) -> Result<T, String>,
    ) -> Result<T, String> {
        catch_machine_panic(&*self.machine, call)
    }

    pub(crate) fn machine(&self) -> Arc<dyn Machine> {
        self.machine.clone()
    }

    pub(crate) fn store(&self) -> Arc<dyn CheckpointStore> {
        self.store.clone()
    }

    pub(crate) fn executor(&self) -> Executor {
        self.executor.clone()
    }

    pub(crate) fn applied_log_id(&self) -> Option<LogId> {
        self.state.lock().applied
    }

    /// Acquires the lock for receiving a snapshot, or returns `None` if one is already being
    /// received.
    pub(crate) fn try_lock_for_snapshot(&self) -> Option<tokio::sync::MutexGuard<'_, ()>> {
        self.snapshot_lock.try_lock().ok()
    }

    /// Starts receiving a checkpoint from another node.
    pub(crate) async fn begin_incoming_checkpoint(
        self: Arc<Self>,
    ) -> Result<IncomingCheckpoint, CheckpointError> {
        let replica = self.clone();
        self.run_store_operation("starting to receive a snapshot", move || {
            replica.begin_incoming_checkpoint_blocking()
        })
        .await
    }

    fn begin_incoming_checkpoint_blocking(&self) -> Result<IncomingCheckpoint, CheckpointError> {
        // Delete the chunks left by interrupted snapshots. The next checkpoint normally does this,
        // but a joining replica writes none. Skip it during a checkpoint, whose chunks are not in a
        // manifest yet.
        if let Ok(_one) = self.checkpoint_lock.try_lock()
            && let Ok(named) = checkpoint::manifest(&*self.store, self.group)
        {
            let named = named.unwrap_or_default();
            checkpoint::delete_unused_generations(&*self.store, &self.pins, self.group, &named)?;
        }
        IncomingCheckpoint::begin(self.store.clone(), &self.pins, self.group)
    }

    fn machine_error(&self, why: String) -> OpenError {
        OpenError::Machine { group: self.group, why }
    }

    fn unrecoverable_state_error(&self, damage: Option<&str>, why: &str) -> OpenError {
        OpenError::Damaged {
            what: format!(
                "no readable checkpoint ({}), and {why}",
                damage.unwrap_or("there is none")
            ),
            where_: format!("{} ({})", self.store.place(), self.group),
            consequence: format!("the state of {} cannot be rebuilt on this node", self.group),
            todo: damage_advice("restore the data directory from a copy"),
        }
    }

    /// Marks the end of replay, and requests a checkpoint if one is due.
    pub(crate) fn finish_replay(&self) {
        self.live.store(true, Ordering::Release);
        if self.is_checkpoint_due(Duration::MAX) {
            (self.request_checkpoint)();
        }
    }

    /// The last entry applied.
    pub(crate) fn applied(&self) -> &watch::Sender<Option<Position>> {
        &self.applied
    }

    /// The state machine failure that stopped this replica, if any.
    pub(crate) fn broken_reason(&self) -> Option<String> {
        self.broken.lock().clone()
    }

    /// Whether a checkpoint is due, by size or because the state has changed and `every` has
    /// elapsed since the last attempt.
    pub(crate) fn is_checkpoint_due(&self, every: Duration) -> bool {
        let every = every.saturating_mul(self.machine.checkpoint_intervals());
        let waiting = self.machine.waiting_bytes();
        let state = self.state.lock();
        if !state.full_next && state.applied == state.manifest.as_ref().and_then(Covering::log_id) {
            return false;
        }
        state.replay_bytes >= self.bounds.log_bytes
            || waiting >= self.bounds.waiting_bytes
            || state.full_next
            || state.last_try.elapsed() >= every
    }

    /// The newest checkpoint that openraft was handed.
    pub(crate) fn last_reported_checkpoint(&self) -> Option<LogId> {
        self.state.lock().reported
    }

    /// Bytes of log that a restart would replay.
    pub(crate) fn replay_bytes(&self) -> u64 {
        self.state.lock().replay_bytes
    }

    fn is_over_hard_limit(&self) -> bool {
        let waiting = self.machine.waiting_bytes();
        let state = self.state.lock();
        // If everything is already checkpointed, another checkpoint would free nothing and the wait
        // would never end.
        let covered = state.applied == state.manifest.as_ref().and_then(Covering::log_id);
        !covered
            && (state.replay_bytes >= self.bounds.log_bytes.saturating_mul(2)
                || waiting >= self.bounds.waiting_bytes.saturating_mul(2))
    }

    /// Applies backpressure: at the hard limit, waits until a checkpoint completes or the group
    /// closes.
    async fn wait_for_room(&self) {
        if !self.live.load(Ordering::Acquire) || !self.is_over_hard_limit() {
            return;
        }
        self.held_back.store(true, Ordering::Relaxed);
        let mut attempts = self.attempts.subscribe();
        let mut ending = self.watch_closing();
        while self.is_over_hard_limit() {
            (self.request_checkpoint)();
            // A closing group makes no further attempts, and cannot be reopened or deleted until
            // this wait has ended.
            tokio::select! {
                biased;
                _ = ending.wait_for(|ending| *ending) => break,
                _ = attempts.changed() => {}
            }
            if self.state.lock().failed.is_some() {
                tokio::time::sleep(CHECKPOINT_RETRY_DELAY).await;
            }
        }
        self.held_back.store(false, Ordering::Relaxed);
    }

    fn apply_entry(&self, state: &mut ReplicaState, entry: Entry) -> Result<Reply, StorageError> {
        let reply = match entry.payload {
            EntryPayload::Blank => Reply::default(),
            EntryPayload::Membership(membership) => {
                state.membership = StoredMembership::new(Some(entry.log_id), membership);
                Reply::default()
            }
            EntryPayload::Normal(proposal) => {
                state.replay_bytes += proposal.body.len() as u64;
                match proposal.kind {
                    EntryKind::Barrier | EntryKind::NoOp => Reply::default(),
                    kind @ (EntryKind::Decisions | EntryKind::CatalogAt | EntryKind::Verify) => {
                        let at = entry.log_id.into();
                        let applied = self
                            .call_machine(|machine| Ok(machine.apply(at, kind, &proposal.body)));
                        Reply(applied.map_err(|why| self.stop(entry.log_id, why))?)
                    }
                }
            }
        };
        state.replay_bytes += ENTRY_OVERHEAD_BYTES;
        state.applied = Some(entry.log_id);
        Ok(reply)
    }

    fn stop(&self, at: LogId, why: String) -> StorageError {
        let reason =
            format!("entry {} of {} cannot be applied: {why}", Position::from(at), self.group);
        tracing::error!(%reason, "this replica is stopping; the others continue");
        *self.broken.lock() = Some(reason.clone());
        StorageIoError::apply(at, AnyError::error(reason)).into()
    }

    pub(crate) fn metrics(&self) -> ReplicaMetrics {
        let waiting_bytes = self.machine.waiting_bytes();
        let state = self.state.lock();
        ReplicaMetrics {
            applied: state.applied,
            checkpoint: state.manifest.as_ref().and_then(Covering::log_id),
            checkpoint_bytes: state
                .manifest
                .iter()
                .flat_map(|m| &m.generations)
                .map(|g| g.stored_bytes)
                .sum(),
            checkpoint_took: state.took,
            checkpoints: state.completed,
            checkpoint_failed: state.failed.clone(),
            replay_bytes: state.replay_bytes,
            waiting_bytes,
            held_back: self.held_back.load(Ordering::Relaxed),
        }
    }
}

/// Calls a machine; its panics become errors.
pub(crate) fn catch_machine_panic<T>(
    machine: &dyn Machine,
    call: impl FnOnce(&dyn Machine) -> Result<T, String>,
) -> Result<T, String> {
    catch_unwind(AssertUnwindSafe(|| call(machine)))
        .unwrap_or_else(|panic| Err(format!("the state machine panicked: {}", panic_text(&*panic))))
}

fn describe_position(at: Option<LogId>) -> String {
    at.map_or_else(|| "nothing".to_owned(), |id| Position::from(id).to_string())
}
