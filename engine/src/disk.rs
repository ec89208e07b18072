//! Measures free disk space.

use std::path::Path;

/// Bytes free for us on the disk of a folder; `None` when the system does not say.
pub fn free_bytes(dir: &Path) -> Option<u64> {
    let stat = rustix::fs::statvfs(dir).ok()?;
    Some(stat.f_bavail.saturating_mul(stat.f_frsize))
}
