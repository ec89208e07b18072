//! Reads the replicas in a copy of one node's data directory.

use sojourn_cluster::{GroupId, Host, HostConfig, Machine, NodeId, Position, ShardId};
use sojourn_engine::backup::import::empty_shard;
use sojourn_engine::catalog::CatalogMachine;
use sojourn_engine::history::Store;
use sojourn_engine::shard::replica::machine::ShardMachine;
use sojourn_node_runtime::folder::{Folder, copy_durably, truncation};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A group's state after the last entry of a replica's log, and that entry's position.
pub(super) type ReplayedState<M> = (Arc<M>, Position);

/// An open copy of a node's data directory.
pub(super) struct SurvivingNodeData {
    /// The original directory.
    pub dir: PathBuf,
    pub node: NodeId,
    pub history: Arc<Store>,
    /// The log has lost its end: to a torn record, to `repair`, or before an unfinished rebuild.
    pub was_truncated: bool,
    host: Host,
}

impl SurvivingNodeData {
    /// Copies a node's log and checkpoints into `copy`, and its history to `history`.
    pub(super) fn copy(folder: &Folder, copy: &Path, history: &Path) -> io::Result<()> {
        for (part, to) in [
            ("history", history.to_owned()),
            ("log", copy.join("log")),
            ("checkpoints", copy.join("checkpoints")),
        ] {
            let from = folder.dir.join(part);
            // Checkpoints are optional, as they can be rebuilt from the log and the history.
            if part != "checkpoints" || from.exists() {
                copy_durably(&from, &to).map_err(|error| {
                    io::Error::new(error.kind(), format!("copying {}: {error}", from.display()))
                })?;
            }
        }
        Ok(())
    }

    /// Opens what [`SurvivingNodeData::copy`] has copied.
    pub(super) async fn open(
        folder: &Folder,
        copy: &Path,
        history: &Path,
    ) -> Result<SurvivingNodeData, String> {
        let dir = folder.dir.clone();
        let damaged = |why: String| format!("{} cannot be read: {why}", dir.display());
        let history = Store::open(history).map_err(|e| damaged(e.to_string()))?;
        let host = Host::open(HostConfig {
            dir: copy.to_owned(),
            node: folder.node,
            ..HostConfig::default()
        })
        .await
        .map_err(|e| damaged(e.to_string()))?;
        let was_truncated = !host.report().torn.is_empty()
            || log_was_cut_by_repair(&dir.join("log"))
            || truncation::has_marker(&dir)
            || host.has_lost_entries();
        Ok(SurvivingNodeData {
            dir,
            was_truncated,
            node: folder.node,
            history: Arc::new(history),
            host,
        })
    }

    pub(super) async fn close(self) {
        self.host.close().await;
    }

    /// Replays the catalog; `None` if the node never received it.
    pub(super) fn replay_catalog(&self) -> Result<Option<ReplayedState<CatalogMachine>>, String> {
        let machine = Arc::new(CatalogMachine::new(self.history.clone()));
        let position = self
            .host
            .replay_all(GroupId::CATALOG, machine.clone())?
            .filter(|_| machine.state().bootstrap.is_some());
        Ok(position.map(|position| (machine, position)))
    }

    /// Replays a shard on top of `history`, which is this node's or has received the shard from it.
    /// Returns `None` if the node has no replica of the shard.
    pub(super) fn replay_shard(
        &self,
        shard: u16,
        history: &Arc<Store>,
    ) -> Result<Option<ReplayedState<ShardMachine>>, String> {
        let group = GroupId::of_shard(ShardId(shard));
        if self.host.partly_deleted_groups().contains(&group) {
            return Ok(None);
        }

        let machine = Arc::new(empty_shard(shard, history.clone()));
        let mut position = self.host.replay_all(group, machine.clone())?;
        history.ensure_not_corrupt().map_err(|e| e.to_string())?;
        // The replica was receiving a snapshot, whose history arrives before its state.
        if machine.history_upto() > position {
            machine.rebuild()?;
            position = machine.history_upto();
        }

        let reach = history.highest_possible_index(shard).map_err(|e| e.to_string())?;
        if position.is_some_and(|position| reach > position.index) {
            return Err("the node stopped while receiving its history".to_owned());
        }
        Ok(position.map(|position| (machine, position)))
    }
}

/// Whether `repair` has set part of a log aside.
fn log_was_cut_by_repair(log: &Path) -> bool {
    std::fs::read_dir(log)
        .into_iter()
        .flatten()
        .flatten()
        .any(|entry| entry.file_name().to_string_lossy().contains(".damaged-"))
}
