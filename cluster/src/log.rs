//! The log: one store and one writer for all of a node's groups, with one fsync per batch.
//!
//! [`LogStore`] is raft-engine in production and a simulated disk in simulations. It deals only in
//! bytes, groups and indexes.

pub(crate) mod engine;
pub(crate) mod group;
pub(crate) mod scan;
mod synced_rewrites;
pub(crate) mod writer;

use crate::id::GroupId;
use bytes::Bytes;
use std::fmt;

/// The key of a mark: a metadata value that is stored with a group's entries.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum MetaKey {
    /// This node's latest vote.
    Vote = b'v',
    /// The last entry known to be committed. It may lag behind the actual commit index.
    Committed = b'c',
    /// The last entry that was purged.
    Purged = b'p',
    /// The first truncated index. Stored entries from there on are ignored until the next append
    /// clears this mark.
    End = b'e',
    /// Set while the group is being deleted, to prevent it from being opened.
    Forgetting = b'f',
    /// The last vote and log position of a replica that was deleted (its tombstone), or that has
    /// lost entries. It survives [`Op::Clean`], and [`LogStore::groups`] ignores it.
    Left = b'l',
    /// How far the log has been copied elsewhere; see [`crate::ShippedMark`].
    Shipped = b's',
}

/// A change to the log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Op {
    /// Appends entries at index `first`, replacing all existing entries from that index on.
    Append {
        group: GroupId,
        first: u64,
        /// Encoded by [`crate::format::encode_entry`]. Never empty.
        entries: Vec<Bytes>,
    },
    Put {
        group: GroupId,
        key: MetaKey,
        value: Vec<u8>,
    },
    Delete {
        group: GroupId,
        key: MetaKey,
    },
    /// Drops the entries before `before`.
    Compact {
        group: GroupId,
        before: u64,
    },
    /// Deletes all of the group's entries and metadata, except [`MetaKey::Left`].
    Clean {
        group: GroupId,
    },
}

impl Op {
    pub(crate) fn entry_bytes(&self) -> usize {
        match self {
            Op::Append { entries, .. } => entries.iter().map(Bytes::len).sum(),
            Op::Put { .. } | Op::Delete { .. } | Op::Compact { .. } | Op::Clean { .. } => 0,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoreError {
    pub what: String,
    /// Whether stored bytes failed their checksum, as opposed to a file system error.
    pub damaged: bool,
}

impl fmt::Display for StoreError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.what)
    }
}

impl std::error::Error for StoreError {}

/// A log for many groups.
///
/// Calls to `write` are serialised, but the other methods may run concurrently with it.
pub trait LogStore: Send + Sync + 'static {
    /// Applies `ops` in order, atomically and durably.
    ///
    /// Each write is synced before the next starts, so a crash can tear only the last record. A bad
    /// record followed by good ones is therefore corruption.
    ///
    /// # Errors
    /// After any error the disk's contents are unknown, so the caller must never write again.
    fn write(&self, ops: &[Op]) -> Result<(), StoreError>;

    /// Called after a write, just before its callers are notified. A simulated disk may lose a
    /// write in a crash until then; a real one has nothing to do.
    fn settle(&self) {}

    /// Reads a non-empty prefix of the entries `from..to`, up to about `max_bytes`.
    ///
    /// # Errors
    /// The entries are missing or corrupt.
    fn read(
        &self,
        group: GroupId,
        from: u64,
        to: u64,
        max_bytes: usize,
    ) -> Result<Vec<Bytes>, StoreError>;

    /// First and last index that the store has for `group`.
    fn bounds(&self, group: GroupId) -> Option<(u64, u64)>;

    fn meta(&self, group: GroupId, key: MetaKey) -> Option<Vec<u8>>;

    /// Every group that has stored data other than a tombstone.
    fn groups(&self) -> Vec<GroupId>;

    /// Deletes obsolete files, and returns the groups that need a checkpoint before more can be
    /// deleted.
    ///
    /// # Errors
    /// As for `write`.
    fn purge_expired(&self) -> Result<Vec<GroupId>, StoreError>;

    /// Rewrites the files so that deleted entries no longer remain on disk. Must not run
    /// concurrently with `purge_expired`.
    ///
    /// # Errors
    /// As for `write`.
    fn scrub(&self) -> Result<(), StoreError> {
        Ok(())
    }

    /// Bytes that the log takes on disk.
    fn used_bytes(&self) -> u64;

    /// The log's location, for error messages.
    fn place(&self) -> String;
}
