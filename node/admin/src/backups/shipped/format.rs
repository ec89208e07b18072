//! The content of a shipped object:
//!
//! | Bytes | Content |
//! | --- | --- |
//! | 8 | `SOJLOG01` |
//! | 4 | the header's length, little-endian |
//! | 4 | the header's CRC-32C, little-endian |
//! | as stated | the header, which a node can read without the secret key |
//! | the rest | the pages of each range in turn, encrypted together if the backups are |

use crate::backups::BackupError::{self, Damaged};
use crate::backups::age;
use crate::backups::archive::Archive;
use bytes::{Buf, Bytes};
use prost::Message;
use sojourn_cluster::MachineEntry;
use sojourn_engine::backup::shipped::{decode_entries, link_to};
use sojourn_journey::feature::NEWEST_LEVEL;
use sojourn_proto::stored::{ShippedHeader, ShippedRange};

const MAGIC: &[u8; 8] = b"SOJLOG01";
const PREFIX_BYTES: usize = 16;
/// How much is read to get a header. This is enough for 1,024 shards.
const MAX_HEADER_BYTES: u64 = 128 << 10;

/// A shipped object that has been checked and decrypted.
pub struct ShippedObject {
    pub name: String,
    pub header: ShippedHeader,
    body: Bytes,
}

impl ShippedObject {
    /// Reads an object. Fails with [`Damaged`] if it is missing, truncated or altered, and with
    /// [`BackupError::Key`] if the archive's keys do not open it.
    pub async fn read(archive: &Archive, name: &str) -> Result<ShippedObject, BackupError> {
        let (header, body) = split_header(name, archive.read(name).await?)?;
        if body.len() as u64 != header.body_bytes || crc32c::crc32c(&body) != header.body_checksum {
            return Err(Damaged(format!("{name} does not match its checksum")));
        }

        let is_encrypted = age::is_encrypted(&body);
        let body = if is_encrypted { archive.keys.decrypt(name, &body)?.into() } else { body };
        Ok(ShippedObject { name: name.to_owned(), header, body })
    }

    /// The entries of a shard, or of the catalog for `None`. They follow their range's `after`, and
    /// end with its `last`. Blocks.
    pub fn entries(&self, shard: Option<u32>) -> Result<Vec<MachineEntry>, BackupError> {
        let damaged = |why: &str| Damaged(format!("{}: {why}", self.name));
        let mut rest = &self.body[..];
        for range in &self.header.ranges {
            let length = usize::try_from(range.bytes).unwrap_or(usize::MAX);
            let (pages, later) =
                rest.split_at_checked(length).ok_or_else(|| damaged("a range is cut short"))?;
            rest = later;
            if range.shard != shard || !has_entries(range) {
                continue;
            }

            let entries = decode_entries(pages).map_err(|why| damaged(&why))?;
            if entries.last().map(link_to) != range.last {
                return Err(damaged("a range does not end with the entry that its header names"));
            }
            return Ok(entries);
        }
        Ok(Vec::new())
    }
}

/// Whether a range holds entries, rather than only saying how far its group has been shipped.
pub fn has_entries(range: &ShippedRange) -> bool {
    range.after != range.last
}

/// Reads only an object's header, which needs no key. The rest of the object may still be damaged.
pub async fn read_header(archive: &Archive, name: &str) -> Result<ShippedHeader, BackupError> {
    let start = archive.read_start(name, MAX_HEADER_BYTES).await?;
    split_header(name, start).map(|(header, _)| header)
}

/// Writes an object and returns its size. `pages` holds the pages of the header's ranges, in order.
pub async fn write(
    archive: &Archive,
    name: &str,
    header: ShippedHeader,
    pages: Vec<u8>,
) -> Result<u64, BackupError> {
    let body = archive.encrypt_if_enabled(pages).await?;
    let body_checksum = crc32c::crc32c(&body);
    let header = ShippedHeader { body_bytes: body.len() as u64, body_checksum, ..header };
    let header = header.encode_to_vec();
    let length = u32::try_from(header.len()).map_err(BackupError::store)?;

    let checksum = crc32c::crc32c(&header);
    let parts: [&[u8]; 5] = [MAGIC, &length.to_le_bytes(), &checksum.to_le_bytes(), &header, &body];
    let file = parts.concat();
    let size = file.len() as u64;
    archive.write(name, file).await?;
    Ok(size)
}

/// Decodes the header, and returns it with the bytes that follow it.
fn split_header(name: &str, mut file: Bytes) -> Result<(ShippedHeader, Bytes), BackupError> {
    let damaged = || Damaged(format!("{name} has a damaged header"));
    if file.len() < PREFIX_BYTES || !file.starts_with(MAGIC) {
        return Err(damaged());
    }
    file.advance(MAGIC.len());
    let length = file.get_u32_le() as usize;
    let checksum = file.get_u32_le();
    if file.get(..length).is_none_or(|header| crc32c::crc32c(header) != checksum) {
        return Err(damaged());
    }

    let header = ShippedHeader::decode(file.split_to(length)).map_err(|_| damaged())?;
    if header.level > NEWEST_LEVEL {
        return Err(BackupError::Usage(format!(
            "{name} was written by a later version of Sojourn; restore it with that version"
        )));
    }
    Ok((header, file))
}
