//! Monitors free disk space and decides whether to admit signals.
//!
//! A node that is low on space hands over its shards and continues as a follower. If the nodes with enough space are
//! not a majority, signals are rejected, because they would fill disks that the shard depends on.

use super::ClusterContext;
use sojourn_cluster::NodeId;
use sojourn_engine::disk::free_bytes;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

/// The disk of the data folder.
pub struct Disk {
    dir: PathBuf,
    least: u64,
    free: AtomicU64,
}

impl Disk {
    /// As it is now; it is short below `least` bytes.
    pub fn of(dir: PathBuf, least: u64) -> Disk {
        let free = AtomicU64::new(free_bytes(&dir).unwrap_or(least));
        Disk { dir, least, free }
    }

    /// Free bytes, a second ago at most.
    pub fn free(&self) -> u64 {
        self.free.load(Ordering::Relaxed)
    }

    /// Whether that is below the limit.
    pub fn is_short(&self) -> bool {
        self.free() < self.least
    }
}

/// Looks once a second, and keeps `refusing`.
pub async fn watch(membership: Arc<ClusterContext>, refusing: Arc<AtomicBool>) {
    let disk = &membership.disk;
    let mut tick = tokio::time::interval(Duration::from_secs(1));
    let mut was_short = false;
    loop {
        tick.tick().await;
        let (free, least) = (free_bytes(&disk.dir).unwrap_or(disk.free()), disk.least);
        disk.free.store(free, Ordering::Relaxed);
        let is_short = disk.is_short();
        if std::mem::replace(&mut was_short, is_short) != is_short {
            if is_short {
                tracing::error!(
                    free,
                    least,
                    "the disk is nearly full: signals are rejected unless another node can store them"
                );
            } else {
                tracing::info!(free, least, "the disk has enough free space again");
            }
            membership.topology.own_changed();
        }
        refusing.store(any_lacks_room(&membership), Ordering::Relaxed);
    }
}

/// Whether a shard with these voters needs a node that is short of disk for its majority.
pub fn lacks_room(voters: &[NodeId], short: &[NodeId], away: &[NodeId]) -> bool {
    let with_room = voters
        .iter()
        .filter(|node| !short.contains(node) && !away.contains(node));
    voters.iter().any(|node| short.contains(node)) && with_room.count() * 2 <= voters.len()
}

fn any_lacks_room(membership: &ClusterContext) -> bool {
    let heard = membership.topology.heard();
    let others = heard.iter().filter(|(_, heard)| {
        heard
            .status
            .as_ref()
            .is_some_and(|status| status.disk_short)
    });
    let short: Vec<NodeId> = others
        .map(|(node, _)| *node)
        .chain(membership.disk.is_short().then_some(membership.me))
        .collect();
    if short.is_empty() {
        return false;
    }
    let away = Vec::from_iter(super::auto_rebalance::away(membership).into_keys());
    membership
        .shards
        .all()
        .iter()
        .any(|shard| lacks_room(&Vec::from_iter(shard.group.members().voters), &short, &away))
}
