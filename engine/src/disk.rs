//! Measures free disk space.

use std::path::Path;

/// The bytes available to this process on a directory's file system; `None` if unknown.
pub fn free_bytes(dir: &Path) -> Option<u64> {
    let stat = rustix::fs::statvfs(dir).ok()?;
    Some(stat.f_bavail.saturating_mul(stat.f_frsize))
}
