//! Reads a group's log as its state machine sees it, without Raft, for backups and restores.

use super::{GroupLog, LIMITED_READ_BYTES};
use crate::machine::{EntryKind, MachineEntry};

impl GroupLog {
    /// Calls `each` for the entries in `range` that the state machine applies.
    pub(crate) fn for_each_machine_entry(
        &self,
        mut range: std::ops::Range<u64>,
        mut each: impl FnMut(MachineEntry) -> Result<(), String>,
    ) -> Result<(), String> {
        while !range.is_empty() {
            let entries =
                self.read(range.start, range.end, LIMITED_READ_BYTES).map_err(|e| e.to_string())?;
            if entries.first().map(|entry| entry.log_id.index) != Some(range.start) {
                return Err(format!("entry {} is not in the log", range.start));
            }
            range.start += entries.len() as u64;
            for entry in entries {
                if let openraft::EntryPayload::Normal(proposal) = entry.payload
                    && !matches!(proposal.kind, EntryKind::Barrier | EntryKind::NoOp)
                {
                    each(MachineEntry {
                        at: entry.log_id.into(),
                        kind: proposal.kind,
                        body: proposal.body,
                    })?;
                }
            }
        }
        Ok(())
    }
}
