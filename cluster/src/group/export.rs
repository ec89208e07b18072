//! Exports a replica's state at one position for a backup: its last checkpoint and the entries
//! after it.

use super::Group;
use crate::checkpoint::{self, StoreFault};
use crate::format::Covering;
use crate::id::{GroupId, Position};
use crate::machine::MachineEntry;
use crate::types::SnapshotHandle;
use std::collections::VecDeque;
use std::ops::Range;

/// Blocks the replica's checkpoints until dropped, so that its durable history is stable and later
/// entries stay in the log.
pub struct HeldCheckpoint<'a> {
    group: &'a Group,
    _one: tokio::sync::MutexGuard<'a, ()>,
}

/// A pinned checkpoint and the log entries after it.
pub struct Export {
    /// The checkpoint's position.
    pub at: Position,
    /// The entries after `at`.
    pub entries: VecDeque<MachineEntry>,
    group: GroupId,
    handle: SnapshotHandle,
    /// The range of unread chunks in each generation.
    unread: VecDeque<(u64, Range<u32>)>,
}

impl Group {
    /// Blocks this group's checkpoints. Release it quickly: if one is due, the other groups'
    /// checkpoints queue behind it.
    pub async fn hold_checkpoint(&self) -> HeldCheckpoint<'_> {
        HeldCheckpoint { group: self, _one: self.inner.replica.hold_checkpoints().await }
    }
}

impl HeldCheckpoint<'_> {
    /// The state at the applied entry `index`.
    ///
    /// # Errors
    /// There is no checkpoint yet, or the log cannot be read.
    pub fn export(self, index: u64) -> Result<Export, String> {
        const NO_CHECKPOINT_MESSAGE: &str = "it has no checkpoint yet";
        let inner = &self.group.inner;
        let handle = *inner.replica.snapshot().ok_or(NO_CHECKPOINT_MESSAGE)?.snapshot;
        let manifest = handle.manifest.as_ref().ok_or(NO_CHECKPOINT_MESSAGE)?;
        let at = Position::from(manifest.log_id().ok_or(NO_CHECKPOINT_MESSAGE)?);
        let mut entries = VecDeque::new();
        inner.log.for_each_machine_entry(at.index + 1..index + 1, |entry| {
            entries.push_back(entry);
            Ok(())
        })?;
        let unread = manifest.generations.iter().map(|g| (g.number, 0..g.chunks)).collect();
        Ok(Export { at, entries, group: inner.id, handle, unread })
    }
}

impl Export {
    /// Reads, verifies and decompresses the next chunk. Blocks.
    pub fn next_chunk(&mut self) -> Result<Option<Vec<u8>>, String> {
        while let Some((generation, chunks)) = self.unread.front_mut() {
            let Some(wanted) = chunks.next() else {
                self.unread.pop_front();
                continue;
            };
            let missing = || format!("chunk {wanted} of generation {generation} is missing");
            let mut found = None;
            let read = self.handle.store.read_chunks_from(
                self.group,
                *generation,
                wanted,
                &mut |number, chunk| {
                    found = (number == wanted).then(|| checkpoint::unpack(chunk));
                    // Returning an error stops the read after one chunk.
                    Err(StoreFault { what: missing(), damaged: false })
                },
            );
            return match found {
                Some(chunk) => chunk.map(Some),
                None => Err(read.map_or_else(|fault| fault.what, |()| missing())),
            };
        }
        Ok(None)
    }
}
