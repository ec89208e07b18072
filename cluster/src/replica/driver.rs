//! Adapts [`Replica`] to openraft's state machine interface for applying entries and for building
//! and installing snapshots.

use super::{CHECKPOINT_RETRY_DELAY, Replica};
use crate::checkpoint;
use crate::error::CheckpointError;
use crate::format::{Covering, Manifest};
use crate::id::Position;
use crate::types::{
    Entry, LogId, Reply, SnapshotHandle, SnapshotMeta, StorageError, StorageIoError,
    StoredMembership, TypeConfig,
};
use openraft::storage::RaftStateMachine;
use openraft::{AnyError, OptionalSend, RaftSnapshotBuilder, Snapshot};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

fn snapshot_error(error: &CheckpointError) -> StorageError {
    StorageIoError::write_snapshot(None, AnyError::new(error)).into()
}

#[derive(Clone)]
pub struct StateMachine {
    pub(crate) replica: Arc<Replica>,
}

impl StateMachine {
    /// Installs a snapshot in the state machine and the store. Store errors are retried until the
    /// group closes, because a partly restored machine must not run, and a group that fails stays
    /// closed until the node restarts.
    async fn install_with_retries(
        &self,
        snapshot: Arc<SnapshotHandle>,
        manifest: Manifest,
    ) -> Result<Manifest, CheckpointError> {
        let replica = &*self.replica;
        loop {
            let shared = self.replica.clone();
            let snapshot = snapshot.clone();
            let manifest = manifest.clone();
            let installing = replica.run_store_operation("installing a snapshot", move || {
                let store = &*shared.store;
                let pins = &shared.pins;
                if snapshot.own {
                    // Restore first, so that a manifest is written only for a snapshot that the
                    // machine accepts.
                    shared.restore(&manifest).map_err(CheckpointError::from)?;
                    checkpoint::finish(store, shared.group, &manifest)?;
                    return Ok(manifest);
                }

                let copied =
                    checkpoint::copy(&*snapshot.store, store, pins, shared.group, &manifest)?;
                shared.restore(&copied).map_err(CheckpointError::from)?;
                Ok(copied)
            });

            match installing.await {
                Err(CheckpointError::Store(why)) if !*replica.ending.borrow() => {
                    tracing::warn!(group = %replica.group, %why, "cannot install a snapshot yet; retrying");
                    let mut ending = replica.watch_closing();
                    let ended = ending.wait_for(|ending| *ending);
                    drop(tokio::time::timeout(CHECKPOINT_RETRY_DELAY, ended).await);
                }
                installed => return installed,
            }
        }
    }
}

impl RaftSnapshotBuilder<TypeConfig> for StateMachine {
    async fn build_snapshot(&mut self) -> Result<Snapshot<TypeConfig>, StorageError> {
        // Usually a completed checkpoint only needs reporting to openraft. Otherwise, write one
        // now.
        let unreported = {
            let state = self.replica.state.lock();
            state.manifest.as_ref().and_then(Covering::log_id) > state.reported
        };
        if !unreported {
            self.replica.checkpoint().await.map_err(|e| snapshot_error(&e))?;
        }
        let snapshot = self.replica.snapshot().unwrap_or_else(|| Snapshot {
            meta: SnapshotMeta::default(),
            snapshot: Box::new(self.replica.empty_snapshot()),
        });
        self.replica.state.lock().reported = snapshot.meta.last_log_id;
        Ok(snapshot)
    }
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotBuilder = StateMachine;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership), StorageError> {
        let state = self.replica.state.lock();
        Ok((state.applied, state.membership.clone()))
    }

    async fn apply<I>(&mut self, entries: I) -> Result<Vec<Reply>, StorageError>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let replica = &*self.replica;
        replica.wait_for_room().await;
        let (replies, applied) = {
            // Checkpoints capture the state under this lock, so they never see a partly applied
            // entry.
            let mut state = replica.state.lock();
            let mut replies = Vec::new();
            for entry in entries {
                replies.push(replica.apply_entry(&mut state, entry)?);
            }
            (replies, state.applied)
        };
        replica.applied.send_replace(applied.map(Position::from));
        if replica.live.load(Ordering::Relaxed) && replica.is_checkpoint_due(Duration::MAX) {
            (replica.request_checkpoint)();
        }
        Ok(replies)
    }

    async fn get_snapshot_builder(&mut self) -> StateMachine {
        self.clone()
    }

    async fn begin_receiving_snapshot(&mut self) -> Result<Box<SnapshotHandle>, StorageError> {
        Ok(Box::new(self.replica.empty_snapshot()))
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        snapshot: Box<SnapshotHandle>,
    ) -> Result<(), StorageError> {
        let replica = &*self.replica;
        let _one = replica.checkpoint_lock.lock().await;

        let manifest = match snapshot.manifest.clone() {
            None => None,
            Some(manifest) => {
                let installed = self.install_with_retries(Arc::from(snapshot), manifest).await;
                Some(installed.map_err(|e| {
                    if !*replica.ending.borrow() {
                        let why = format!("cannot install a snapshot of {}: {e}", replica.group);
                        *replica.broken.lock() = Some(why);
                        // Unblock the log's purge, which would otherwise wait for this snapshot
                        // forever.
                        replica.begin_closing();
                    }
                    snapshot_error(&e)
                })?)
            }
        };

        {
            let mut state = replica.state.lock();
            state.applied = meta.last_log_id;
            state.membership = meta.last_membership.clone();
            state.reported = meta.last_log_id;
            state.manifest = manifest;
            state.replay_bytes = 0;
            state.full_next = false;
        }

        replica.delete_unused_generations().await;
        replica.applied.send_replace(meta.last_log_id.map(Position::from));
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot<TypeConfig>>, StorageError> {
        Ok(self.replica.snapshot())
    }
}
