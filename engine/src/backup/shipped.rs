//! Converts log entries to the pages of the shipped log, and back.
//!
//! Each range of entries names the entry before it by its hash. Every shipped entry has a body that
//! is unique to its history, so equal links prove that two ranges belong together.

use super::export::COMPRESSION_LEVEL;
use super::{for_each_part, push_part};
use sojourn_cluster::{EntryKind, MachineEntry, Position, entry_hash};
use sojourn_proto::stored::backup_part::Part;
use sojourn_proto::stored::{BackupEntry, LogLink};

/// Whether an entry is shipped. A `Verify` entry without a body changes nothing, and could be the
/// same in two histories.
pub fn is_shipped(entry: &MachineEntry) -> bool {
    entry.kind != EntryKind::Verify || !entry.body.is_empty()
}

/// The link with which later entries refer to this one.
pub fn link_to(entry: &MachineEntry) -> LogLink {
    LogLink { index: entry.at.index, hash: entry_hash(entry.at, entry.kind, &entry.body) }
}

/// Encodes entries as pages, in the format of a backup's. Blocks.
///
/// # Errors
/// They cannot be compressed.
pub fn encode_entries(entries: &[MachineEntry]) -> Result<Vec<u8>, String> {
    let mut page = Vec::with_capacity(entries.iter().map(|entry| entry.body.len() + 32).sum());
    for entry in entries {
        let Position { term, node, index } = entry.at;
        let kind = entry.kind as u32;
        let body = entry.body.clone();
        push_part(&mut page, Part::Entry(BackupEntry { term, node, index, kind, body }));
    }
    zstd::bulk::compress(&page, COMPRESSION_LEVEL).map_err(|e| e.to_string())
}

/// Decodes what [`encode_entries`] wrote. Blocks.
///
/// # Errors
/// The pages are damaged, or from a later release.
pub fn decode_entries(pages: &[u8]) -> Result<Vec<MachineEntry>, String> {
    let mut entries = Vec::new();
    for_each_part(pages, |part| {
        let Part::Entry(BackupEntry { term, node, index, kind, body }) = part else {
            return Err("found part of a backup, expected a log entry".to_owned());
        };
        let kind = EntryKind::from_number(kind)
            .ok_or("an entry was written by a later version of Sojourn")?;
        entries.push(MachineEntry { at: Position { term, node, index }, kind, body });
        Ok(())
    })?;
    Ok(entries)
}
