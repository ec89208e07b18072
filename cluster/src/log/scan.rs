//! Scans raft-engine's files record by record, to distinguish a torn final write from damage.
//!
//! It depends on raft-engine's file layout (version 2, unaligned, not recycled) and reads only
//! groups and indexes from the records. Its only write is to truncate a torn tail.

use crate::error::{OpenError, damage_advice};
use crate::id::GroupId;
use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::path::{Path, PathBuf};

const MAGIC: &[u8] = b"RAFT-LOG-FILE-HEADER-9986AB3E47F320B394C8E84916EB0ED5";
/// Magic, version, alignment.
const FILE_HEADER_BYTES: usize = MAGIC.len() + 16;
const RECORD_HEADER_BYTES: usize = 16;
const CHECKSUM_BYTES: usize = 4;

/// An incomplete final write that was truncated from the log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TornTail {
    pub file: PathBuf,
    /// Where the good records end.
    pub offset: u64,
    /// The number of bytes truncated, excluding preallocated space.
    pub bytes: u64,
}

/// One of raft-engine's two queues of files.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum FileQueue {
    /// New records.
    Append,
    /// Live records that were copied out of old files.
    Rewrite,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileScan {
    pub path: PathBuf,
    pub row: FileQueue,
    /// The file's sequence number in its queue.
    pub number: u64,
    pub bytes: u64,
    /// The length of the file's valid prefix.
    pub good_bytes: u64,
    /// The last index of each group in the good records.
    pub last: BTreeMap<GroupId, u64>,
    pub rest: FileTail,
}

/// The contents of a file after its valid prefix.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FileTail {
    Nothing,
    /// Preallocated space, filled with zeros.
    Reserved,
    /// An invalid record with no valid record after it.
    Torn {
        /// The length, excluding trailing zeros.
        bytes: u64,
    },
    /// An invalid record followed by valid ones.
    Damaged {
        /// Where the next good record begins.
        next_good: u64,
        /// The last index of each group in the records after the damage.
        last: BTreeMap<GroupId, u64>,
    },
}

struct Record {
    bytes: usize,
    last: BTreeMap<GroupId, u64>,
}

/// Reads the record at `offset`, or returns `None` if it is incomplete or invalid.
fn read_record(data: &[u8], offset: usize, number: u64) -> Option<Record> {
    let head = data.get(offset..offset + RECORD_HEADER_BYTES)?;
    let length_and_type = u64::from_be_bytes(head[..8].try_into().ok()?);
    let footer_at = usize::try_from(u64::from_be_bytes(head[8..].try_into().ok()?)).ok()?;
    let bytes = usize::try_from(length_and_type >> 8).ok()?;
    if length_and_type & 0xff > 1
        || footer_at < RECORD_HEADER_BYTES
        || footer_at.checked_add(CHECKSUM_BYTES)? >= bytes
    {
        return None;
    }
    let whole = data.get(offset..offset.checked_add(bytes)?)?;
    let footer = &whole[footer_at..];
    // The checksum includes the low 32 bits of the file number, so a record from another file fails
    // it.
    if check_sum(footer)? ^ (number & 0xffff_ffff) as u32 != stored_checksum(footer)? {
        return None;
    }
    let entries = &whole[RECORD_HEADER_BYTES..footer_at];
    if !entries.is_empty() && check_sum(entries)? != stored_checksum(entries)? {
        return None;
    }
    let mut last = BTreeMap::new();
    read_last_indexes(&footer[..footer.len() - CHECKSUM_BYTES], &mut last)?;
    Some(Record { bytes, last })
}

fn check_sum(block: &[u8]) -> Option<u32> {
    Some(crc32fast::hash(block.get(..block.len().checked_sub(CHECKSUM_BYTES)?)?))
}

fn stored_checksum(block: &[u8]) -> Option<u32> {
    let at = block.len().checked_sub(CHECKSUM_BYTES)?;
    Some(u32::from_le_bytes(block[at..].try_into().ok()?))
}

/// Parses a record's footer, and updates `last` with each group's last index.
fn read_last_indexes(mut footer: &[u8], last: &mut BTreeMap<GroupId, u64>) -> Option<()> {
    let count = read_varint(&mut footer)?;
    for _ in 0..count {
        let group = read_varint(&mut footer)?.checked_sub(1).map(GroupId);
        match read_byte(&mut footer)? {
            1 => {
                let entries = read_varint(&mut footer)?;
                if entries > 0 {
                    let first = read_varint(&mut footer)?;
                    for _ in 0..entries {
                        read_varint(&mut footer)?;
                    }
                    last.insert(group?, first.checked_add(entries - 1)?);
                }
            }
            2 => {
                if read_byte(&mut footer)? == 2 {
                    read_varint(&mut footer)?;
                }
            }
            3 => {
                let put = read_byte(&mut footer)? == 1;
                for _ in 0..if put { 2 } else { 1 } {
                    let length = usize::try_from(read_varint(&mut footer)?).ok()?;
                    footer = footer.get(length..)?;
                }
            }
            _ => return None,
        }
    }
    Some(())
}

fn read_byte(bytes: &mut &[u8]) -> Option<u8> {
    let (first, rest) = bytes.split_first()?;
    *bytes = rest;
    Some(*first)
}

fn read_varint(bytes: &mut &[u8]) -> Option<u64> {
    let mut value = 0;
    for shift in (0..64).step_by(7) {
        let next = read_byte(bytes)?;
        value |= u64::from(next & 0x7f) << shift;
        if next & 0x80 == 0 {
            return Some(value);
        }
    }
    None
}

/// The files of a log, in order.
pub(crate) fn list_log_files(dir: &Path) -> Result<Vec<(FileQueue, u64, PathBuf)>, OpenError> {
    let listed =
        std::fs::read_dir(dir).map_err(|e| OpenError::io("listing the log directory", dir, e))?;
    let mut found = Vec::new();
    for entry in listed {
        let path = entry.map_err(|e| OpenError::io("listing the log directory", dir, e))?.path();
        let Some(name) = path.file_name().and_then(|n| n.to_str()) else {
            continue;
        };
        let Some((digits, suffix)) = name.split_at_checked(16) else {
            continue;
        };
        let row = match suffix {
            ".raftlog" => FileQueue::Append,
            ".rewrite" => FileQueue::Rewrite,
            _ => continue,
        };
        if let Ok(number) = digits.parse() {
            found.push((row, number, path));
        }
    }
    found.sort();
    Ok(found)
}

/// Whether the file header has the expected format: version 2, unaligned.
fn is_header(header: &[u8]) -> bool {
    header
        .strip_prefix(MAGIC)
        .is_some_and(|rest| rest[..8] == 2_u64.to_be_bytes() && rest[8..] == [0; 8])
}

/// Scans a whole file.
pub(crate) fn scan_file(row: FileQueue, number: u64, path: &Path) -> Result<FileScan, OpenError> {
    let data = std::fs::read(path).map_err(|e| OpenError::io("reading the log", path, e))?;
    let mut good = 0;
    let mut last = BTreeMap::new();
    if data.get(..FILE_HEADER_BYTES).is_some_and(is_header) {
        good = FILE_HEADER_BYTES;
        while let Some(found) = read_record(&data, good, number) {
            good += found.bytes;
            last.extend(found.last);
        }
    }
    let rest = classify_tail(&data, good, number);
    Ok(FileScan {
        path: path.to_owned(),
        row,
        number,
        bytes: data.len() as u64,
        good_bytes: good as u64,
        last,
        rest,
    })
}

fn classify_tail(data: &[u8], good: usize, number: u64) -> FileTail {
    if good == data.len() {
        return FileTail::Nothing;
    }
    let Some(end) = data[good..].iter().rposition(|b| *b != 0).map(|at| good + at + 1) else {
        return FileTail::Reserved;
    };
    let mut at = good + 1;
    let mut next_good = None;
    let mut last = BTreeMap::new();
    // A good record begins with the high bytes of its length, which are zero for anything below 4
    // GiB.
    while at + RECORD_HEADER_BYTES < end {
        match read_record(data, at, number) {
            Some(found) => {
                next_good.get_or_insert(at as u64);
                last.extend(found.last);
                at += found.bytes;
            }
            None => at += 1,
        }
    }
    match next_good {
        Some(next_good) => FileTail::Damaged { next_good, last },
        None => FileTail::Torn { bytes: (end - good) as u64 },
    }
}

/// Truncates the newest file of each queue after its last valid record.
///
/// # Errors
/// [`OpenError::Damaged`] if valid records follow an invalid one. The file is left unchanged.
pub(crate) fn truncate_torn_tails(dir: &Path) -> Result<Vec<TornTail>, OpenError> {
    let files = list_log_files(dir)?;

    // raft-engine would silently ignore everything before a missing file.
    for pair in files.windows(2) {
        if let [(row, number, _), (next_row, next, path)] = pair
            && row == next_row
            && number + 1 != *next
        {
            return Err(OpenError::Damaged {
                what: format!("log file {} is missing", number + 1),
                where_: format!("before {}", path.display()),
                consequence: "its entries may be needed, so this node's replicas stay closed"
                    .to_owned(),
                todo: damage_advice(
                    "put the file back, or run `sojourn repair` to see what would be lost without it",
                ),
            });
        }
    }

    let follows = |row, number| files.iter().any(|(r, n, _)| *r == row && *n < number);
    let mut torn = Vec::new();
    for row in [FileQueue::Append, FileQueue::Rewrite] {
        let Some((_, number, path)) = files.iter().rev().find(|(r, ..)| *r == row) else {
            continue;
        };
        let scan = scan_file(row, *number, path)?;
        let bytes = match scan.rest {
            // The disk filled up just after this file was created. If it is the only file, it may
            // have been wiped instead.
            FileTail::Nothing if scan.bytes == 0 && follows(row, *number) => 0,
            FileTail::Nothing => continue,
            FileTail::Reserved => 0,
            FileTail::Torn { bytes } => bytes,
            FileTail::Damaged { .. } => return Err(damaged_file_error(&scan)),
        };

        if scan.good_bytes == 0 {
            // The header is synced before the first record, so a longer file with a bad header is
            // corrupt rather than torn.
            if bytes as usize > FILE_HEADER_BYTES {
                return Err(damaged_file_error(&scan));
            }
            std::fs::remove_file(path)
                .map_err(|e| OpenError::io("removing an unfinished log file", path, e))?;
        } else {
            truncate_file(path, scan.good_bytes)?;
        }
        if bytes > 0 {
            tracing::warn!(file = %path.display(), offset = scan.good_bytes, bytes, "truncated a torn record at the end of the log");
            torn.push(TornTail { file: path.clone(), offset: scan.good_bytes, bytes });
        }
    }

    if !torn.is_empty() {
        sync(dir)?;
    }
    Ok(torn)
}

pub(crate) fn truncate_file(path: &Path, bytes: u64) -> Result<(), OpenError> {
    let file = OpenOptions::new()
        .write(true)
        .open(path)
        .map_err(|e| OpenError::io("opening a log file", path, e))?;
    file.set_len(bytes)
        .and_then(|()| file.sync_all())
        .map_err(|e| OpenError::io("truncating a log file", path, e))
}

/// Syncs a file or directory.
pub(crate) fn sync(path: &Path) -> Result<(), OpenError> {
    File::open(path).and_then(|file| file.sync_all()).map_err(|e| OpenError::io("syncing", path, e))
}

/// Locates the first corruption in `dir`, which raft-engine's error `why` does not do.
pub(crate) fn locate_damage(dir: &Path, why: &str) -> OpenError {
    let scans = list_log_files(dir)
        .and_then(|files| files.iter().map(|(row, n, path)| scan_file(*row, *n, path)).collect());
    let scans: Vec<FileScan> = match scans {
        Ok(scans) => scans,
        Err(e) => return e,
    };
    match scans.iter().find(|scan| scan.rest != FileTail::Nothing) {
        Some(scan) => damaged_file_error(scan),
        None => OpenError::Damaged {
            what: format!("the log files are intact but inconsistent with each other ({why})"),
            where_: dir.display().to_string(),
            consequence: "this node's replicas stay closed".to_owned(),
            todo: damage_advice("put back any missing files, or restore the directory from a copy"),
        },
    }
}

fn damaged_file_error(scan: &FileScan) -> OpenError {
    let behind = match &scan.rest {
        FileTail::Damaged { next_good, .. } => {
            format!(", followed by valid records at offset {next_good}")
        }
        _ => String::new(),
    };
    OpenError::Damaged {
        what: format!("a damaged record in the log{behind}"),
        where_: format!("{}, offset {}", scan.path.display(), scan.good_bytes),
        consequence:
            "entries acknowledged after it cannot be read, so this node's replicas stay closed"
                .to_owned(),
        todo: damage_advice(
            "`sojourn repair` shows what would be lost and can truncate the log there",
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_empty_file_is_removed_unless_it_is_the_only_one() {
        let folder = tempfile::tempdir().unwrap();
        let made = |number: u64| folder.path().join(format!("{number:016}.raftlog"));
        let mut header = MAGIC.to_vec();
        header.extend(2_u64.to_be_bytes());
        header.extend([0; 8]);
        assert!(is_header(&header));
        std::fs::write(made(1), &header).unwrap();
        std::fs::write(made(2), b"").unwrap();
        assert_eq!(truncate_torn_tails(folder.path()).unwrap().len(), 0);
        assert!(made(1).exists() && !made(2).exists());
        // A file with only a header is kept.
        assert_eq!(truncate_torn_tails(folder.path()).unwrap().len(), 0);
        assert_eq!(std::fs::read(made(1)).unwrap(), header);
        // A wiped log must not be mistaken for a new one.
        std::fs::write(made(1), b"").unwrap();
        assert_eq!(truncate_torn_tails(folder.path()).unwrap().len(), 0);
        assert!(made(1).exists());
    }

    #[test]
    fn a_record_with_an_invalid_footer_offset_is_rejected() {
        // A length of 64 and a valid type, but a footer offset that is out of range.
        for footer_at in [u64::MAX, u64::MAX - 3, u64::MAX - CHECKSUM_BYTES as u64, 60, 0] {
            let mut data = vec![0xab; 64];
            data[..8].copy_from_slice(&(64_u64 << 8).to_be_bytes());
            data[8..16].copy_from_slice(&footer_at.to_be_bytes());
            assert!(read_record(&data, 0, 1).is_none(), "footer at {footer_at}");
            assert_eq!(classify_tail(&data, 0, 1), FileTail::Torn { bytes: 64 });
        }
    }
}
