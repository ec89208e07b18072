//! Closes one group while the host keeps running, and deletes a group that this node has left.
//!
//! The caller must establish that the node is no longer a member.

use super::{GroupLock, Host, HostShared};
use crate::checkpoint;
use crate::error::{Failure, ForgetError};
use crate::format::{self, Tombstone};
use crate::id::GroupId;
use crate::log::group::GroupLog;
use crate::log::{MetaKey, Op};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How long to wait for a closed group to be released, including any checkpoint in progress.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(30);
/// The polling interval during that wait.
const RELEASE_POLL_INTERVAL: Duration = Duration::from_millis(5);

impl Host {
    /// Closes a group if it is open, keeping its log and checkpoints so that it can be reopened.
    /// Avoid calling this while another call on the group is in progress, because it then waits for
    /// up to several seconds.
    ///
    /// # Errors
    /// `Busy` if another caller is opening or closing the group, or if a checkpoint or snapshot is
    /// still running after 30 s. In the latter case the replica has stopped, and repeating the call
    /// finishes closing it.
    pub async fn close_group(&self, id: GroupId) -> Result<(), ForgetError> {
        let opening = self.shared.lock_group(id)?;
        opening.close().await
    }

    /// Closes a group and durably marks it for deletion, so that the caller can delete its own data
    /// first. The group cannot be opened until [`Host::forget_group`] completes. This node's
    /// removal from the group must already be committed.
    pub async fn mark_forgotten(&self, id: GroupId) -> Result<(), ForgetError> {
        let opening = self.shared.lock_group(id)?;
        opening.close().await?;
        opening.mark_for_deletion().await
    }

    /// Groups whose deletion was interrupted.
    pub fn partly_deleted_groups(&self) -> Vec<GroupId> {
        let log = &self.shared.env.log;
        let mut groups = log.groups();
        groups.retain(|id| log.meta(*id, MetaKey::Forgetting).is_some());
        groups
    }

    /// Closes a group and durably deletes its log and checkpoints, if any, but not the state
    /// machine's history. Its last vote and log position are kept, because other members may still
    /// rely on them. [`Host::join_group`] can rejoin it later.
    ///
    /// After an error or a crash, repeating the call resumes the deletion. Until then,
    /// [`Host::stored_groups`] lists the group and opening it fails with
    /// [`crate::OpenError::HalfForgotten`].
    ///
    /// The caller must ensure that this node's removal from the group is committed
    /// ([`crate::Group::change_voters`], [`crate::Group::remove_learner`]). Otherwise acknowledged
    /// entries could be lost.
    pub async fn forget_group(&self, id: GroupId) -> Result<(), ForgetError> {
        let opening = self.shared.lock_group(id)?;
        // Spawn the deletion so that it finishes even if the caller stops waiting.
        let forgetting = tokio::spawn(async move {
            opening.close().await?;
            opening.forget().await
        });
        forgetting
            .await
            .unwrap_or_else(|ended| Err(ForgetError::Busy { group: id, why: ended.to_string() }))
    }
}

impl HostShared {
    fn lock_group(self: &Arc<Self>, id: GroupId) -> Result<GroupLock, ForgetError> {
        GroupLock::try_acquire(self, id).ok_or_else(|| ForgetError::Busy {
            group: id,
            why: "it is being opened or closed".to_owned(),
        })
    }
}

impl GroupLock {
    /// Closes the group if it is open. It stays registered until it is released, so that it cannot
    /// be opened twice.
    async fn close(&self) -> Result<(), ForgetError> {
        let Some(group) = self.shared.group(self.id) else {
            return Ok(());
        };
        group.close().await;
        let until = Instant::now() + RELEASE_TIMEOUT;
        while let Some(why) = group.in_use_reason() {
            if Instant::now() >= until {
                return Err(ForgetError::Busy { group: self.id, why: why.to_owned() });
            }
            tokio::time::sleep(RELEASE_POLL_INTERVAL).await;
        }
        // Drain the writer. A Raft instance that stopped by itself may have left writes queued,
        // which could remove entries after the group is reopened. If this fails, the host reports
        // the failure.
        drop(self.shared.writer.write_and_wait([]).await);
        self.shared.groups.lock().remove(&self.id);
        Ok(())
    }

    async fn mark_for_deletion(&self) -> Result<(), ForgetError> {
        let shared = &*self.shared;
        let group = self.id;
        shared.writer.drop_commit_mark(group);
        let mark = Op::Put { group, key: MetaKey::Forgetting, value: vec![format::FORMAT] };
        shared.writer.write_and_wait([mark]).await.map_err(ForgetError::Failed)
    }

    /// Deletes a closed group's data. A marker is written first, so that a partly deleted group is
    /// never opened. The log holds the marker, so it is deleted last.
    async fn forget(&self) -> Result<(), ForgetError> {
        self.mark_for_deletion().await?;
        let shared = &*self.shared;
        let group = self.id;
        let failed = |failure: Failure| ForgetError::Failed(failure);
        let store = shared.env.checkpoints.clone();
        let deleted = shared
            .env
            .executor
            .blocking(move || checkpoint::delete_all(&*store, group).map_err(|fault| fault.what));
        deleted.await.flatten().map_err(|why| ForgetError::Store { group, why })?;
        let writer = shared.writer.clone();
        let log = shared.env.executor.blocking(move || GroupLog::open(group, writer, 0));
        let why = |why: String| ForgetError::Store { group, why };
        let log = log.await.map_err(why)?.map_err(|e| why(e.to_string()))?;
        let left = log.to_tombstone();
        let mut ops = vec![Op::Clean { group }];
        if left != Tombstone::default() {
            let value = format::encode_tombstone(&left);
            ops.push(Op::Put { group, key: MetaKey::Left, value });
        }
        let _freeing = shared.freeing.lock().await;
        shared.writer.write_and_wait(ops).await.map_err(failed)?;
        tracing::info!(%group, "deleted a group's replica");
        Ok(())
    }
}
