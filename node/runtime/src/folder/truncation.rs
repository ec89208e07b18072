//! The marker that `sojourn repair` leaves when it truncates the log of a node with peers.
//!
//! It sets [`sojourn_cluster::HostConfig::is_log_truncated`] at every start, until the peers have
//! sent the missing entries.

use super::write_durably;
use sojourn_cluster::Host;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

pub(super) const MARKER_FILE: &str = "log-truncated";
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// # Errors
/// The directory cannot be written.
pub fn write_marker(dir: &Path) -> io::Result<()> {
    write_durably(
        dir,
        MARKER_FILE,
        "This node waits for its peers to send the entries that it lost.",
    )
}

/// # Errors
/// There is no marker, or it cannot be deleted.
pub fn remove_marker(dir: &Path) -> io::Result<()> {
    std::fs::remove_file(dir.join(MARKER_FILE))
}

pub fn has_marker(dir: &Path) -> bool {
    dir.join(MARKER_FILE).exists()
}

/// Deletes the marker once every replica has caught up.
pub(crate) async fn remove_marker_when_rebuilt((dir, host): (PathBuf, Arc<Host>)) {
    if !has_marker(&dir) {
        return;
    }
    while !host.are_logs_confirmed() {
        tokio::time::sleep(POLL_INTERVAL).await;
    }

    match tokio::fs::remove_file(dir.join(MARKER_FILE)).await {
        Ok(()) => tracing::info!("the peers have rebuilt the truncated log"),
        Err(error) => tracing::warn!(%error, "cannot delete {MARKER_FILE} in the data directory"),
    }
}
