//! Converts shards and the catalog to backup pages ([`export`]) and back ([`import`]). [`shipped`]
//! does the same for the log entries that follow a backup, and [`replay`] applies them.
//!
//! [`consent`] and [`stops`] apply later opt-outs, pauses and revocations to a restore; see
//! `docs/decisions/0022-consent-log.md`.

pub mod accounts;
pub mod consent;
pub mod export;
pub mod import;
pub mod repeats;
pub mod replay;
pub mod shipped;
pub mod stops;

use prost::Message;
use sojourn_proto::stored::BackupPart;
use sojourn_proto::stored::backup_part::Part;
use std::io::{BufRead, BufReader, Read};

/// The maximum size of one encoded `BackupPart`. Checkpoint chunks are the largest parts.
const MAX_PART_BYTES: usize = 65 << 20;

fn push_part(page: &mut Vec<u8>, part: Part) {
    let part = BackupPart { part: Some(part) }.encode_to_vec();
    page.extend_from_slice(&(part.len() as u32).to_le_bytes());
    page.extend_from_slice(&part);
}

/// Visits the parts in a sequence of concatenated pages.
fn for_each_part(
    pages: &[u8],
    mut each: impl FnMut(Part) -> Result<(), String>,
) -> Result<(), String> {
    let unreadable = |e: std::io::Error| format!("it cannot be decompressed: {e}");
    let mut reader = BufReader::new(zstd::Decoder::new(pages).map_err(unreadable)?);
    while !reader.fill_buf().map_err(unreadable)?.is_empty() {
        let mut length = [0; 4];
        reader.read_exact(&mut length).map_err(unreadable)?;
        let length = u32::from_le_bytes(length) as usize;
        if length > MAX_PART_BYTES {
            return Err(format!("a part has {length} bytes, the limit is {MAX_PART_BYTES}"));
        }
        let mut bytes = vec![0; length];
        reader.read_exact(&mut bytes).map_err(unreadable)?;
        let part = BackupPart::decode(bytes::Bytes::from(bytes)).map_err(|e| e.to_string())?;
        each(part.part.ok_or("a part was written by a later version of Sojourn")?)?;
    }
    Ok(())
}

/// Formats a hash for display and the API.
pub fn format_hash(hash: u128) -> String {
    format!("{hash:032x}")
}
