//! The file in which an export collects its pages. Each page is stored together with the cursor
//! that follows it, so the export resumes exactly after the last intact one.

use prost::Message;
use sha2::{Digest as _, Sha256};
use sojourn_proto::rpc::MAX_RESPONSE_BYTES;
use std::fs::{File, TryLockError};
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::path::Path;

const MAGIC: &[u8] = b"sojourn export 1\n";
const CHECKSUM_BYTES: usize = 8;

/// A sequence of messages, each preceded by its length and checksum. Only one process can have it
/// open.
pub(super) struct Journal {
    file: File,
    /// The end of the last message that was read or written.
    offset: u64,
}

impl Journal {
    /// Opens or creates a journal, at its first message.
    pub fn open(path: &Path) -> io::Result<Journal> {
        let mut options = File::options();
        options.read(true).write(true).create(true).truncate(false);
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        let mut file = options.open(path)?;
        // Ignore other locking errors, because some network file systems do not support locks.
        if let Err(TryLockError::WouldBlock) = file.try_lock() {
            return Err(io::Error::other("another export is writing to it"));
        }
        let mut start = Vec::new();
        (&file).take(MAGIC.len() as u64).read_to_end(&mut start)?;
        let Some(missing) = MAGIC.strip_prefix(start.as_slice()) else {
            return Err(io::Error::other(
                "it exists and is not an interrupted export; move or delete it",
            ));
        };
        file.write_all(missing)?;
        let offset = MAGIC.len() as u64;
        Ok(Journal { file, offset })
    }

    /// Returns to the first message.
    pub fn rewind(&mut self) {
        self.offset = MAGIC.len() as u64;
    }

    /// Reads the next message; `None` at the end or at a damaged one.
    pub fn read<M: Message + Default>(&mut self) -> io::Result<Option<M>> {
        self.file.seek(SeekFrom::Start(self.offset))?;
        let next = |count: usize| {
            let mut bytes = Vec::new();
            let read = (&self.file).take(count as u64).read_to_end(&mut bytes);
            read.map(|_| bytes)
        };
        let head = next(size_of::<u32>() + CHECKSUM_BYTES)?;
        let Some((length, checksum)) = head.split_first_chunk::<4>() else {
            return Ok(None);
        };
        let body = next((u32::from_be_bytes(*length) as usize).min(MAX_RESPONSE_BYTES))?;
        if Sha256::digest(&body)[..CHECKSUM_BYTES] != *checksum {
            return Ok(None);
        }
        let message = M::decode(body.as_slice()).map_err(io::Error::other)?;
        self.offset += (head.len() + body.len()) as u64;
        Ok(Some(message))
    }

    /// Writes a message after the last one that was read or written, and drops whatever followed
    /// that.
    pub fn append(&mut self, message: &impl Message) -> io::Result<()> {
        let body = message.encode_to_vec();
        let length = u32::try_from(body.len()).map_err(io::Error::other)?.to_be_bytes();
        let checksum = Sha256::digest(&body);
        let frame = [&length[..], &checksum[..CHECKSUM_BYTES], &body[..]].concat();
        self.file.set_len(self.offset)?;
        self.file.seek(SeekFrom::Start(self.offset))?;
        self.file.write_all(&frame)?;
        self.offset += frame.len() as u64;
        Ok(())
    }

    pub fn sync(&self) -> io::Result<()> {
        self.file.sync_all()
    }
}
