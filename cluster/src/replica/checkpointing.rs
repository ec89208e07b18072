//! Writes a replica's checkpoints and offers the latest one as a snapshot.

use super::{CHECKPOINT_HANG_TIMEOUT, Replica, describe_position};
use crate::background;
use crate::checkpoint::{self, CheckpointStore, Pins};
use crate::env::Executor;
use crate::error::{CheckpointError, panic_text};
use crate::format::{self, Cover, Covering, Manifest};
use crate::id::GroupId;
use crate::machine::Cut;
use crate::types::{LogId, SnapshotHandle, SnapshotMeta, TypeConfig};
use openraft::Snapshot;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tokio::time::Instant;

impl Replica {
    /// Checkpoints the applied state, and returns the position of the last completed checkpoint.
    pub(crate) async fn checkpoint(&self) -> Result<Option<LogId>, CheckpointError> {
        let _one = self.checkpoint_lock.lock().await;
        // A closing replica's state machine may hold a partly installed snapshot.
        if self.closed.load(Ordering::Acquire) || *self.ending.borrow() {
            return Err(CheckpointError::Closed);
        }

        let started = Instant::now();
        let (begun, cover, last, replay_bytes) = {
            let mut state = self.state.lock();
            let covered = state.manifest.as_ref().and_then(Covering::log_id);
            let Some(at) = state.applied else {
                return Ok(None);
            };
            if covered == Some(at) && !state.full_next {
                return Ok(covered);
            }

            let base = state.full_next
                || self.machine.needs_full_cut()
                || checkpoint::needs_full_checkpoint(state.manifest.as_ref());
            let cut = self.call_machine(|machine| Ok(machine.cut(at.into(), base)));
            let cover = format::cover(self.group.0, Some(at), &state.membership);
            let last = if base { None } else { state.manifest.clone() };
            state.last_try = started;
            (cut, cover, last, std::mem::take(&mut state.replay_bytes))
        };

        let written = match begun {
            Ok(cut) => self.write(cut, cover, last).await,
            Err(why) => Err(CheckpointError::Machine(why)),
        };

        let result = {
            let mut state = self.state.lock();
            match written {
                Ok(manifest) => {
                    let at = manifest.log_id();
                    state.manifest = Some(manifest);
                    state.full_next = false;
                    state.completed += 1;
                    state.took = started.elapsed();
                    state.failed = None;
                    Ok(at)
                }
                Err(error) => {
                    state.replay_bytes += replay_bytes;
                    match &error {
                        CheckpointError::Damaged(why) => {
                            self.store.mark_corrupt(why);
                            state.full_next = true;
                        }
                        // The machine's change tracking is now in an unknown state, so a delta
                        // would be unsafe.
                        CheckpointError::Machine(_) => state.full_next = true,
                        CheckpointError::History(_)
                        | CheckpointError::Store(_)
                        | CheckpointError::Closed => {}
                    }
                    state.failed = Some(error.to_string());
                    tracing::error!(group = %self.group, %error, "a checkpoint failed; keeping the log and retrying");
                    Err(error)
                }
            }
        };

        self.attempts.send_modify(|n| *n += 1);
        if result.is_ok() {
            self.delete_unused_generations().await;
        }
        result
    }

    /// Makes the next checkpoint a full one, even if nothing has been applied since the last.
    pub(crate) fn require_full_checkpoint(&self) {
        self.state.lock().full_next = true;
    }

    async fn write(
        &self,
        cut: Box<dyn Cut>,
        cover: Cover,
        last: Option<Manifest>,
    ) -> Result<Manifest, CheckpointError> {
        let store = self.store.clone();
        let group = self.group;
        let pins = self.pins.clone();
        let executor = self.executor.clone();
        self.run_store_operation("the checkpoint", move || {
            let write = || write_cut(&*store, &pins, group, cover, last, cut);
            match executor {
                Executor::Threads => background::run(write)
                    .map_err(|e| CheckpointError::Machine(format!("cannot start a thread: {e}")))?,
                Executor::Tasks { .. } => write(),
            }
        })
        .await
    }

    /// Runs `work` where blocking is allowed. A store that never answers stops the host: the next
    /// checkpoint of any group would wait for it.
    pub(super) async fn run_store_operation<T: Send + 'static>(
        &self,
        what: &str,
        work: impl FnOnce() -> Result<T, CheckpointError> + Send + 'static,
    ) -> Result<T, CheckpointError> {
        match tokio::time::timeout(CHECKPOINT_HANG_TIMEOUT, self.executor.blocking(work)).await {
            Ok(Ok(done)) => done,
            Ok(Err(why)) => Err(CheckpointError::Machine(why)),
            Err(_) => {
                let what = format!(
                    "{what} of {} in {} did not finish within {} s: its store is not responding",
                    self.group,
                    self.store.place(),
                    CHECKPOINT_HANG_TIMEOUT.as_secs()
                );
                (self.fail_host)(&what);
                Err(CheckpointError::Store(what))
            }
        }
    }

    /// Deletes the generations that the latest checkpoint does not use. This is safe once that
    /// checkpoint is published, because older ones get no new readers and existing readers hold
    /// pins.
    pub(crate) async fn delete_unused_generations(&self) {
        let Some(manifest) = self.state.lock().manifest.clone() else {
            return;
        };
        let store = self.store.clone();
        let group = self.group;
        let pins = self.pins.clone();
        let deleted = self.executor.blocking(move || {
            checkpoint::delete_unused_generations(&*store, &pins, group, &manifest)
        });
        let failed = match tokio::time::timeout(CHECKPOINT_HANG_TIMEOUT, deleted).await {
            Ok(Ok(Ok(()))) => return,
            Ok(Ok(Err(error))) => error.to_string(),
            Ok(Err(why)) => why,
            Err(_) => "the store is not responding".to_owned(),
        };
        tracing::warn!(group = %self.group, why = %failed, "cannot remove old chunks; retrying at the next checkpoint");
    }

    /// Blocks checkpoints and snapshot installation until the guard is dropped.
    pub(crate) async fn hold_checkpoints(&self) -> tokio::sync::MutexGuard<'_, ()> {
        self.checkpoint_lock.lock().await
    }

    pub(crate) fn snapshot(&self) -> Option<Snapshot<TypeConfig>> {
        let state = self.state.lock();
        let manifest = state.manifest.clone()?;
        let number = manifest.generations.last().map_or(0, |g| g.number);
        let meta = SnapshotMeta {
            last_log_id: manifest.log_id(),
            last_membership: manifest.stored_membership(),
            snapshot_id: format!(
                "{}-{}-{number}",
                self.group.0,
                describe_position(manifest.log_id())
            ),
        };
        // Pin before releasing the state lock, so that a newer checkpoint cannot delete these
        // generations first.
        let pin = self.pins.hold(manifest.generations.iter().map(|g| g.number));
        let handle = SnapshotHandle {
            manifest: Some(manifest),
            store: self.store.clone(),
            machine: Some(self.machine.clone()),
            _pin: Some(Arc::new(pin)),
            own: false,
        };
        Some(Snapshot { meta, snapshot: Box::new(handle) })
    }

    pub(super) fn empty_snapshot(&self) -> SnapshotHandle {
        SnapshotHandle {
            manifest: None,
            store: self.store.clone(),
            machine: None,
            _pin: None,
            own: false,
        }
    }
}

/// Writes the state captured in `cut` as a checkpoint, and reports the outcome through
/// [`Cut::done`].
fn write_cut(
    store: &dyn CheckpointStore,
    pins: &Pins,
    group: GroupId,
    cover: Cover,
    last: Option<Manifest>,
    mut cut: Box<dyn Cut>,
) -> Result<Manifest, CheckpointError> {
    let written = catch_unwind(AssertUnwindSafe(|| {
        checkpoint::write(store, pins, group, cover, last, &mut *cut)
    }))
    .unwrap_or_else(|panic| Err(CheckpointError::Machine(panic_text(&*panic))));
    let ok = written.is_ok();
    let reported = catch_unwind(AssertUnwindSafe(|| cut.done(ok)));
    let manifest = written?;
    reported.map_err(|panic| CheckpointError::Machine(panic_text(&*panic)))?;
    Ok(manifest)
}
