//! The objects of the shipped log, named `log/CLUSTER/BACKUP/TIME-NODE-RANDOM.log`.
//!
//! `BACKUP` is the ID of the latest backup that had marked the group when an entry was committed,
//! so the entries after a backup are in its folder and in later ones. That backup may have failed,
//! or gone to another location. A folder therefore belongs to the newest backup here that is not
//! newer than it, and is deleted with that backup.

use crate::backups::archive::Archive;
use crate::backups::manifest::{backup_id_for_time, time_from_backup_id};
use crate::backups::{BackupError, timestamp};

const LOG_FOLDER: &str = "log";
const SUFFIX: &str = ".log";

/// An object of the shipped log.
#[derive(Clone, Debug)]
pub struct ShippedFile {
    /// Its path within the backup location.
    pub name: String,
    /// The node that wrote it.
    pub node: u64,
}

/// A name for a new object of entries that follow the mark of the backup of time `backup_at`.
pub fn new_name(cluster: &str, backup_at: i64, node: u64, now: i64) -> String {
    let backup = backup_id_for_time(timestamp(backup_at));
    let time = timestamp(now).strftime("%Y%m%dT%H%M%S%.6fZ");
    // Simulations write no files.
    #[allow(clippy::disallowed_methods)]
    let unique: u32 = rand::random();
    format!("{LOG_FOLDER}/{cluster}/{backup}/{time}-{node}-{unique:08x}{SUFFIX}")
}

/// The backup IDs that name a cluster's folders, oldest first.
async fn folders(archive: &Archive, cluster: &str) -> Result<Vec<String>, BackupError> {
    let mut ids = archive.folders_in(&format!("{LOG_FOLDER}/{cluster}")).await?;
    ids.retain(|id| time_from_backup_id(id).is_some());
    ids.sort();
    Ok(ids)
}

/// The objects in one folder, in the order of their writers' clocks.
async fn files_in(
    archive: &Archive,
    cluster: &str,
    folder: &str,
) -> Result<Vec<ShippedFile>, BackupError> {
    let parse = |name: String| {
        let stem = name.rsplit('/').next()?.strip_suffix(SUFFIX)?;
        let node = stem.split('-').nth(1)?.parse().ok()?;
        Some(ShippedFile { name, node })
    };
    let files = archive.files_in(&format!("{LOG_FOLDER}/{cluster}/{folder}")).await?;
    Ok(files.into_keys().filter_map(parse).collect())
}

/// The objects that may continue a backup, roughly oldest first. Only their links give the exact
/// order, and ranges may overlap.
pub async fn list_after(
    archive: &Archive,
    cluster: &str,
    backup: &str,
) -> Result<Vec<ShippedFile>, BackupError> {
    let mut files = Vec::new();
    for folder in folders(archive, cluster).await? {
        if folder.as_str() >= backup {
            files.extend(files_in(archive, cluster, &folder).await?);
        }
    }
    Ok(files)
}
