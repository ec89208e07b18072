//! Lets a caller copy a group's applied entries elsewhere, and holds back the log's purge until it
//! has.

use super::{Group, Role};
use crate::machine::MachineEntry;
use std::time::Duration;
use tokio::time::Instant;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// How far a group's log has been copied. It is stored with the log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShippedMark {
    /// The entries before this index may be purged.
    pub keep_from: u64,
    /// Nothing up to this index remains to be copied.
    pub through: u64,
    /// The caller's own description of this position.
    pub note: Vec<u8>,
}

impl ShippedMark {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let parts: [&[u8]; 3] =
            [&self.keep_from.to_le_bytes(), &self.through.to_le_bytes(), &self.note];
        parts.concat()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<ShippedMark> {
        let (keep_from, rest) = bytes.split_first_chunk::<8>()?;
        let (through, note) = rest.split_first_chunk::<8>()?;
        Some(ShippedMark {
            keep_from: u64::from_le_bytes(*keep_from),
            through: u64::from_le_bytes(*through),
            note: note.to_vec(),
        })
    }
}

/// A stretch of the log.
#[derive(Debug)]
pub struct AppliedEntries {
    /// The entries in it that the state machine applies.
    pub entries: Vec<MachineEntry>,
    /// Its last index.
    pub through: u64,
}

impl Group {
    /// Reads the entry `from` and some of those that follow, up to `to` at most. Blocks.
    ///
    /// # Errors
    /// The entry has been purged, is not applied yet, or cannot be read.
    pub fn read_applied(&self, from: u64, to: u64) -> Result<AppliedEntries, String> {
        let applied = self.inner.replica.applied().borrow().map_or(0, |at| at.index);
        let (entries, next) = self.inner.log.read_machine_entries(from..to.min(applied) + 1)?;
        Ok(AppliedEntries { entries, through: next - 1 })
    }

    /// How far this replica knows its log to have been copied.
    pub fn shipped(&self) -> Option<ShippedMark> {
        self.inner.log.shipped()
    }

    /// Records how far the log has been copied, by this node or another. A crash may lose the last
    /// few of these.
    pub fn set_shipped(&self, mark: ShippedMark) {
        // The role stays borrowed, because a write after the group is closed and deleted would make
        // it reappear.
        let role = self.inner.role.borrow();
        if !matches!(*role, Role::Closed { .. }) {
            self.inner.log.set_shipped(mark);
        }
    }

    /// Waits until the log has been copied up to `index`, but not past `until`. A log that has
    /// never been copied is not waited for.
    pub(crate) async fn wait_until_shipped(&self, index: u64, until: Instant) {
        while self.shipped().is_some_and(|mark| mark.through < index) && Instant::now() < until {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}
