//! Removes applied entries and old checkpoints from the host's files, for when their content must
//! not stay on disk.

use super::Host;
use crate::checkpoint;
use crate::group::Group;
use crate::id::GroupId;

/// Writes a full checkpoint even if the last one is up to date. The last one may have come from a
/// snapshot, and installing a snapshot does not replace the older copy of the state that the
/// machine keeps with its history.
async fn force_full_checkpoint(group: &Group) -> Result<(), String> {
    let before = {
        let _held = group.hold_checkpoint().await;
        group.replica().require_full_checkpoint();
        group.figures().checkpoints
    };
    group.checkpoint_now().await.map_err(|e| e.to_string())?.map_err(|e| e.to_string())?;
    if group.figures().checkpoints == before {
        return Err("it is still receiving snapshots".to_owned());
    }
    Ok(())
}

impl Host {
    /// Checkpoints every group and purges its log up to the last applied entry. A follower that
    /// still needs those entries gets a snapshot instead, and shipping gets only a few seconds.
    ///
    /// # Errors
    /// A stored group is not open, a checkpoint fails, or a snapshot or backup still uses an older
    /// checkpoint.
    pub async fn release_applied(&self) -> Result<(), String> {
        let mut groups: Vec<(Group, u64)> = Vec::new();
        for id in self.stored_groups() {
            let group = self.group(id).ok_or_else(|| format!("{id} is not open"))?;
            let applied = *group.applied().borrow();
            groups.extend(applied.map(|at| (group, at.index)));
        }
        self.wait_for_shipping(&groups).await;

        for (group, applied) in groups {
            let failed = |why: String| format!("{}: {why}", group.id());
            force_full_checkpoint(&group).await.map_err(failed)?;
            group.release_log(applied).await.map_err(failed)?;
            let _held = group.hold_checkpoint().await;
            group.replica().delete_unused_generations().await;
            self.require_one_checkpoint(group.id()).await.map_err(failed)?;
        }
        Ok(())
    }

    async fn require_one_checkpoint(&self, id: GroupId) -> Result<(), String> {
        let store = self.shared.env.checkpoints.clone();
        let check = move || {
            let manifest = checkpoint::manifest(&*store, id).map_err(|fault| fault.what)?;
            let named = manifest.unwrap_or_default().generations;
            let stored = store.generations(id).map_err(|fault| fault.what)?;
            if stored.iter().all(|number| named.iter().any(|g| g.number == *number)) {
                Ok(())
            } else {
                Err("a snapshot or backup is still using an older checkpoint".to_owned())
            }
        };
        self.shared.env.executor.blocking(check).await?
    }

    /// Rewrites the files of the log and the checkpoints, so that they hold only what is still in
    /// use.
    ///
    /// # Errors
    /// A file cannot be written. Failing to write a log file also stops the host.
    pub async fn scrub(&self) -> Result<(), String> {
        let shared = self.shared.clone();
        // Purges are written asynchronously, so drain the writer first.
        shared.writer.write_and_wait([]).await.map_err(|failure| failure.to_string())?;
        let executor = shared.env.executor.clone();
        // Spawn a task, so that the lock is held until the rewrite ends even if the caller is
        // cancelled.
        let scrubbing = tokio::spawn(async move {
            let _freeing = shared.freeing.lock().await;
            let log = shared.env.log.clone();
            if let Err(error) = executor.blocking(move || log.scrub()).await? {
                shared.writer.fail(&error.what);
                return Err(error.what);
            }
            let checkpoints = shared.env.checkpoints.clone();
            executor.blocking(move || checkpoints.scrub()).await?.map_err(|fault| fault.what)
        });
        scrubbing.await.map_err(|error| error.to_string())?
    }
}
