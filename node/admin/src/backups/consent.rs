//! The consent log, which keeps changes of consent and of the suppression list beside the backups.
//! See docs/decisions/0022-consent-log.md.
//!
//! The `recorder` runs one `writer` per location, which copies the changes of each `replica` to the
//! log's `files`. A restore uses [`read`]. The writer also keeps the catalog's `stops` up to date.

pub(super) mod files;
pub mod read;
pub(super) mod recorder;
mod replica;
pub(super) mod stops;
mod writer;

pub(super) use files::prune;

/// A shard, or `None` for the catalog.
pub(super) type GroupKey = Option<u32>;
/// A log index for each group.
pub(super) type GroupLogIndexes = std::collections::BTreeMap<GroupKey, u64>;

pub(super) fn log_indexes_of_backup(backup: &super::manifest::Manifest) -> GroupLogIndexes {
    (0..)
        .map(Some)
        .zip(&backup.shards)
        .chain([(None, &backup.catalog)])
        .map(|(key, group)| (key, group.position))
        .collect()
}
