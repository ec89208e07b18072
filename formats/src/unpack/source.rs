//! Random access to a file's bytes, for formats whose index is at their end.

use super::Deadline;
use std::collections::BTreeMap;
use std::io::{self, Read, Seek, SeekFrom};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

trait Seekable: Read + Seek + Send {}

impl<T: Read + Seek + Send> Seekable for T {}

/// A handle to shared bytes. Each clone has its own position.
#[derive(Clone)]
pub(crate) struct SeekableSource {
    bytes: Arc<Mutex<dyn Seekable>>,
    size: u64,
    position: u64,
    /// Counts the bytes read, for progress bars.
    read: Arc<AtomicU64>,
    deadline: Deadline,
    /// Replacement bytes by file offset, applied to every read. They repair inconsistent ZIP
    /// headers.
    pub(super) patches: Arc<OnceLock<BTreeMap<u64, u8>>>,
}

impl SeekableSource {
    pub fn new(
        bytes: impl Read + Seek + Send + 'static,
        size: u64,
        read: Arc<AtomicU64>,
    ) -> SeekableSource {
        SeekableSource {
            bytes: Arc::new(Mutex::new(bytes)),
            size,
            position: 0,
            read,
            deadline: Deadline::current(),
            patches: Arc::default(),
        }
    }

    /// Copies a stream to a temporary file.
    pub fn copy_of(mut stream: impl Read) -> io::Result<SeekableSource> {
        let mut file = crate::temporary::temporary_file()?;
        let size = io::copy(&mut stream, &mut file)?;
        Ok(SeekableSource::new(file, size, Arc::default()))
    }

    pub fn size(&self) -> u64 {
        self.size
    }

    /// A handle that starts at `position`.
    pub fn clone_at(&self, position: u64) -> SeekableSource {
        SeekableSource { position, ..self.clone() }
    }

    /// A handle whose reads do not count as progress.
    pub fn without_progress(&self) -> SeekableSource {
        SeekableSource { read: Arc::default(), ..self.clone() }
    }
}

impl Read for SeekableSource {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.deadline.check()?;
        let mut bytes = self.bytes.lock().unwrap_or_else(PoisonError::into_inner);
        bytes.seek(SeekFrom::Start(self.position))?;
        let count = bytes.read(buffer)?;
        if let Some(patches) = self.patches.get() {
            for (at, byte) in patches.range(self.position..self.position + count as u64) {
                buffer[(at - self.position) as usize] = *byte;
            }
        }
        self.position += count as u64;
        // Cap the progress at the file's size, because indexes and headers are read more than once.
        let left = self.size.saturating_sub(self.read.load(Ordering::Relaxed));
        self.read.fetch_add(left.min(count as u64), Ordering::Relaxed);
        Ok(count)
    }
}

impl Seek for SeekableSource {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let position = match to {
            SeekFrom::Start(position) => Some(position),
            SeekFrom::End(offset) => self.size.checked_add_signed(offset),
            SeekFrom::Current(offset) => self.position.checked_add_signed(offset),
        };
        self.position = position.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.position)
    }
}
