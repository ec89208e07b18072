//! Reads a group's log as its state machine sees it, without Raft, for backups and restores.

use super::GroupLog;
use crate::machine::{EntryKind, MachineEntry};
use std::ops::Range;

/// The approximate size of one read. Appends wait for it, so it is small.
const READ_BYTES: usize = 256 << 10;

impl GroupLog {
    /// Calls `each` for the entries in `range` that the state machine applies.
    pub(crate) fn for_each_machine_entry(
        &self,
        mut range: Range<u64>,
        mut each: impl FnMut(MachineEntry) -> Result<(), String>,
    ) -> Result<(), String> {
        while !range.is_empty() {
            let (entries, next) = self.read_machine_entries(range.clone())?;
            entries.into_iter().try_for_each(&mut each)?;
            range.start = next;
        }
        Ok(())
    }

    /// Reads the start of `range`. Returns the entries in it that the state machine applies, and
    /// the first index that was not read.
    pub(crate) fn read_machine_entries(
        &self,
        range: Range<u64>,
    ) -> Result<(Vec<MachineEntry>, u64), String> {
        let entries = self.read(range.start, range.end, READ_BYTES).map_err(|e| e.to_string())?;
        if entries.first().map(|entry| entry.log_id.index) != Some(range.start) {
            return Err(format!("entry {} is not in the log", range.start));
        }

        let next = range.start + entries.len() as u64;
        let mut applied = Vec::with_capacity(entries.len());
        for entry in entries {
            if let openraft::EntryPayload::Normal(proposal) = entry.payload
                && !matches!(proposal.kind, EntryKind::Barrier | EntryKind::NoOp)
            {
                let at = entry.log_id.into();
                applied.push(MachineEntry { at, kind: proposal.kind, body: proposal.body });
            }
        }
        Ok((applied, next))
    }
}
