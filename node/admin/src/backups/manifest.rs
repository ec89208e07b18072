//! `ID/manifest.json`, which lists a backup's contents. It is written last, and a backup without it
//! does not exist. Add fields but never change them.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use sojourn_proto::stored::LogLink;

/// The format of unencrypted backups.
pub const FORMAT: u32 = 1;
/// The format of encrypted backups, which earlier releases refuse.
pub const ENCRYPTED_FORMAT: u32 = 2;
const ID_TIME_FORMAT: &str = "%Y%m%dT%H%M%SZ";

#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Manifest {
    /// The version of this format.
    pub format: u32,
    /// The cluster's feature level. Releases that do not support it refuse the backup.
    pub level: u32,
    /// The name of its directory, which is the time at which it began.
    pub id: String,
    /// The ID of the cluster.
    pub cluster: String,
    /// The source that the cluster was restored from, if any. This tells a rehearsal from the
    /// original.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restored_from: Option<String>,
    /// The backup contains everything acknowledged before this time.
    pub at: Timestamp,
    /// The `at` of the full backup that this one builds on, or its own if it is full.
    pub full_at: Timestamp,
    /// For how many days it was meant to be kept; 0 if an earlier release made it.
    #[serde(default)]
    pub keep_days: u16,
    /// The public key for which its objects are encrypted. Their sizes and checksums are those of
    /// the encrypted files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub encrypted_for: Option<String>,
    pub catalog: Group,
    /// Indexed by shard number.
    pub shards: Vec<Group>,
}

/// A shard, or the catalog.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Group {
    /// The index of the last log entry that it includes.
    pub position: u64,
    /// The hash of the state at that position.
    pub hash: String,
    /// The hash of the log entry at that position. Without it, the shipped log cannot continue this
    /// backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub entry_hash: Option<String>,
    /// Oldest first; all but the last are shared with earlier backups.
    pub history: Vec<Segment>,
    /// The pages of the state.
    pub state: Vec<Object>,
}

/// The history between two backups.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Segment {
    /// The last log index that it covers.
    pub up_to: u64,
    /// A hash of the newest decision up to there.
    pub newest: u64,
    pub objects: Vec<Object>,
}

/// A file of a backup; written once.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Object {
    /// Its path within the backup location.
    pub name: String,
    pub bytes: u64,
    /// Its checksum, in hex.
    pub sha256: String,
}

impl Group {
    /// The entry that the shipped log must follow to continue this group.
    pub fn anchor(&self) -> Option<LogLink> {
        let hash = u64::from_str_radix(self.entry_hash.as_ref()?, 16).ok()?;
        Some(LogLink { index: self.position, hash })
    }
}

impl Manifest {
    /// The objects that a restore reads.
    pub fn objects(&self) -> impl Iterator<Item = &Object> {
        self.shards.iter().chain([&self.catalog]).flat_map(|group| {
            group.history.iter().flat_map(|segment| &segment.objects).chain(&group.state)
        })
    }

    /// The total size of the objects, and the size of those that this backup added.
    pub fn bytes(&self) -> (u64, u64) {
        let own = self.objects().filter(|object| object.name.starts_with(&self.id));
        (self.objects().map(|object| object.bytes).sum(), own.map(|object| object.bytes).sum())
    }
}

/// The id of a backup of this time.
pub fn backup_id_for_time(at: Timestamp) -> String {
    at.strftime(ID_TIME_FORMAT).to_string()
}

/// Parses the time in a backup ID.
pub fn time_from_backup_id(id: &str) -> Option<Timestamp> {
    let time = jiff::civil::DateTime::strptime(ID_TIME_FORMAT, id).ok()?;
    jiff::tz::Offset::UTC.to_timestamp(time).ok()
}
