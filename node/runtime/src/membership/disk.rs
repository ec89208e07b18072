//! Monitors the data directory's disk: its free space, which decides whether signals are admitted,
//! and whether it responds.
//!
//! A node that is low on space hands over its shards and continues as a follower. If the nodes with
//! enough space are not a majority, signals are rejected, because they would fill disks that the
//! shard depends on.

use super::ClusterContext;
use sojourn_cluster::{DiskWatch, NodeId};
use sojourn_engine::disk::free_bytes;
use std::fs::File;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

/// How often the disk is checked.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// How long a scrape waits for the history's size.
const MEASURE_TIMEOUT: Duration = Duration::from_secs(1);

/// The disk of the data folder.
pub struct Disk {
    dir: PathBuf,
    min_free_bytes: u64,
    free: AtomicU64,
    history_bytes: AtomicU64,
    measuring: parking_lot::Mutex<()>,
}

impl Disk {
    /// Measures the disk, which counts as low on space below `least` bytes.
    pub fn new(dir: PathBuf, least: u64) -> Disk {
        let free = AtomicU64::new(free_bytes(&dir).unwrap_or(least));
        Disk {
            dir,
            min_free_bytes: least,
            free,
            history_bytes: AtomicU64::new(0),
            measuring: parking_lot::Mutex::new(()),
        }
    }

    /// The size of the history when it was [last measured](measure_history).
    pub fn history_bytes(&self) -> u64 {
        self.history_bytes.load(Ordering::Relaxed)
    }

    /// The free bytes, as measured within the last second.
    pub fn free_bytes(&self) -> u64 {
        self.free.load(Ordering::Relaxed)
    }

    /// Whether that is below the limit.
    pub fn is_low_on_space(&self) -> bool {
        self.free_bytes() < self.min_free_bytes
    }
}

/// Checks the disk every second and updates `refusing`.
pub async fn monitor_free_space(membership: Arc<ClusterContext>, refusing: Arc<AtomicBool>) {
    let disk = &membership.disk;
    let mut tick = tokio::time::interval(CHECK_INTERVAL);
    tick.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut was_short = false;
    loop {
        tick.tick().await;
        let free = probe_free_space(&membership).await.unwrap_or(disk.free_bytes());
        let least = disk.min_free_bytes;
        disk.free.store(free, Ordering::Relaxed);
        let is_short = disk.is_low_on_space();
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
            membership.topology.notify_own_change();
        }
        refusing.store(any_quorum_lacks_space(&membership), Ordering::Relaxed);
    }
}

/// Returns the free space. It also syncs a file, so that a node with nothing to write notices a
/// stall before a request does.
async fn probe_free_space(membership: &ClusterContext) -> Option<u64> {
    let dir = membership.disk.dir.clone();
    let watch = membership.host.disk().clone();
    // A single node has nobody to hand over to, and may be a laptop whose disk should rest.
    let has_peers = membership.topology.cluster().members().count() > 1;
    let checked = tokio::task::spawn_blocking(move || {
        let _running = watch.begin();
        if has_peers {
            // Only the duration matters here. The log reports a disk that returns errors.
            drop(File::open(dir.join("FORMAT")).and_then(|file| file.sync_data()));
        }
        free_bytes(&dir)
    });
    checked.await.ok()?
}

/// Blocks until a single write has been running for `seconds`. It needs its own thread, because a
/// stalled disk can block all of the runtime's.
pub fn wait_for_stall(watch: &DiskWatch, seconds: u64) {
    let mut oldest = None;
    let mut lasted = 0;
    while lasted < seconds {
        std::thread::sleep(Duration::from_secs(1));
        let before = std::mem::replace(&mut oldest, watch.oldest_write());
        lasted = if oldest.is_some() && oldest == before { lasted + 1 } else { 0 };
    }
}

/// Updates [`Disk::history_bytes`]. Measuring waits for the history's running sync, so a slow disk
/// leaves the previous value.
pub async fn measure_history(membership: Arc<ClusterContext>) {
    let measured = tokio::task::spawn_blocking(move || {
        if let Some(_measuring) = membership.disk.measuring.try_lock() {
            let bytes = membership.catalog.history().disk_bytes();
            membership.disk.history_bytes.store(bytes, Ordering::Relaxed);
        }
    });
    drop(tokio::time::timeout(MEASURE_TIMEOUT, measured).await);
}

/// Whether a shard with these voters needs a node that is short of disk for its majority.
pub fn quorum_lacks_space(voters: &[NodeId], short: &[NodeId], away: &[NodeId]) -> bool {
    let with_room = voters.iter().filter(|node| !short.contains(node) && !away.contains(node));
    voters.iter().any(|node| short.contains(node)) && with_room.count() * 2 <= voters.len()
}

fn any_quorum_lacks_space(membership: &ClusterContext) -> bool {
    let heard = membership.topology.peer_statuses();
    let short: Vec<NodeId> = heard
        .iter()
        .filter(|(_, heard)| heard.status.as_ref().is_some_and(|status| status.disk_short))
        .map(|(node, _)| *node)
        .chain(membership.disk.is_low_on_space().then_some(membership.me))
        .collect();
    if short.is_empty() {
        return false;
    }
    let away = Vec::from_iter(super::auto_rebalance::unreachable_nodes(membership).into_keys());
    membership.shards.all().iter().any(|shard| {
        quorum_lacks_space(&Vec::from_iter(shard.group.members().voters), &short, &away)
    })
}
