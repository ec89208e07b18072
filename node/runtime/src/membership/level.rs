//! How a node learns the cluster's feature level, and which peers it refuses.
//!
//! The catalog stores the level. A node whose replica is behind also learns it from its peers, and
//! every node records it in its data folder.

use super::ClusterContext;
use sojourn_journey::feature::NEWEST_LEVEL;
use std::sync::Arc;
use std::time::Duration;

/// The pause before another attempt to record the level.
const RETRY_DELAY: Duration = Duration::from_secs(5);

/// Checks that a node which supports levels up to `supported` may belong to a cluster at `level`.
///
/// # Errors
/// The message for that node's operator.
pub fn check_level_supported(supported: u32, level: u32) -> Result<(), String> {
    if supported >= level {
        return Ok(());
    }
    Err(format!(
        "the cluster is at feature level {level}, which this node's version of Sojourn does not support; \
         run the same version as the other nodes"
    ))
}

/// The highest level that the cluster is known to have reached.
fn known_level(membership: &ClusterContext) -> u32 {
    let own = membership.catalog.level().get().max(membership.folder_level.reached_level());
    let heard = membership.topology.peer_statuses();
    heard
        .values()
        .filter_map(|heard| heard.status.as_ref())
        .map(|status| status.cluster_level.min(NEWEST_LEVEL))
        .fold(own, u32::max)
}

/// Brings the folder's level, and then the level in effect, up to date. Returns whether that
/// succeeded.
pub async fn refresh(membership: &ClusterContext) -> bool {
    let level = known_level(membership);
    let folder = membership.folder_level.clone();
    if level > folder.reached_level() {
        let recorded =
            tokio::task::spawn_blocking(move || folder.record_reached_level(level)).await;
        if let Err(error) = recorded.unwrap_or_else(|error| Err(error.into())) {
            tracing::warn!(%error, "cannot record the feature level in the data directory");
            return false;
        }
    }
    membership.catalog.level().raise(level);
    true
}

/// Makes the releases below `level` refuse this node's data folder.
///
/// # Errors
/// The folder cannot be written.
pub async fn lock_out_older_releases(
    membership: &ClusterContext,
    level: u32,
) -> std::io::Result<()> {
    let folder = membership.folder_level.clone();
    tokio::task::spawn_blocking(move || folder.lock_out_releases_below(level)).await?
}

/// Keeps the level up to date, and tells the other nodes when it rises.
pub async fn keep_up_to_date(membership: Arc<ClusterContext>) {
    let mut version = membership.topology.version();
    let mut announced = 0;
    loop {
        if !refresh(&membership).await {
            tokio::time::sleep(RETRY_DELAY).await;
            continue;
        }
        let level = membership.catalog.level().get();
        if level > announced {
            announced = level;
            tracing::info!("the cluster is at feature level {level}");
            membership.topology.notify_own_change();
        }
        if version.changed().await.is_err() {
            return;
        }
    }
}
