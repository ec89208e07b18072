//! The shipped log, which continues a backup with the entries that were committed after it. See
//! docs/decisions/0039-continuous-backup.md.
//!
//! [`files`] names the objects, and [`format`] encodes them. The `shipper` writes them for the
//! groups that this node owns: it finds the `base` backup, asks `chain` where each group continues
//! it, and copies each `replica`'s entries. `progress` shares the result with the other nodes, and
//! `protection` turns it into "protected up to".

mod base;
mod chain;
pub mod files;
pub mod format;
pub(super) mod progress;
pub(super) mod protection;
mod replica;
pub(super) mod shipper;

/// A shard, or `None` for the catalog.
type GroupKey = Option<u32>;

/// How far a backup's ID may be ahead of the clock. Backups made in the same second take later IDs.
const MAX_ID_LEAD_MICROS: i64 = 60_000_000;

/// Whether a wrong clock dated a backup in the future. Entries in its folder would be kept too
/// long.
pub(super) fn is_misdated(backup_at: i64) -> bool {
    sojourn_engine::clock::is_future(backup_at.saturating_sub(MAX_ID_LEAD_MICROS))
}

/// A time up to which a group is said to be complete, or 0 if a wrong clock dated it in the future.
pub(super) fn credible_time(complete_at: i64) -> i64 {
    if sojourn_engine::clock::is_future(complete_at) { 0 } else { complete_at }
}

fn describe_group(key: GroupKey) -> String {
    key.map_or_else(|| "the catalog".to_owned(), |shard| format!("shard {shard}"))
}
