//! The checkpoint store on sled.
//!
//! It uses only sequential keys and packed values, because one key per execution takes a hundred
//! times the memory. It flushes only on request. Every call is guarded, because sled panics on some
//! kinds of damage.

pub(crate) mod inspect;
mod rewrite;
mod unflushed;

use self::unflushed::UnflushedWrites;
use super::{CheckpointStore, EachChunk, StoreFault};
use crate::error::{OpenError, panic_text};
use crate::id::GroupId;
use parking_lot::{Mutex, RwLock};
use std::ops::Bound;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

/// A marker file that causes the store to be set aside at the next start.
const CORRUPTION_MARKER_FILE: &str = "damaged";
/// The file in which sled keeps its pages.
const DATABASE_FILE: &str = "db";

/// A folder of checkpoints that could not be used and was renamed; nothing in it is read again.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SetAside {
    pub to: PathBuf,
    pub why: String,
}

/// Writes are rejected when less space than this is free. Once sled hits a full disk, its next
/// flush may hang.
const RESERVE_BYTES: u64 = 32 << 20;
/// Values are read this many at a time.
const VALUES_PER_READ: usize = 64;
/// A larger chunk is stored in pieces of this size. Sled keeps up to 17 values on a page, and a
/// page of more than 128 KiB in a file of its own, which it never removes when the page is replaced
/// (0.34.7, `SegmentAccountant::mark_replace`). It also keeps 256 pages in memory however small its
/// cache is, one for each shard of its LRU list.
const PIECE_BYTES: usize = 1_000;

struct OpenSled {
    /// Distinguishes this sled instance from earlier ones.
    number: u64,
    db: sled::Db,
    chunks: sled::Tree,
    manifests: sled::Tree,
}

pub(crate) struct SledStore {
    /// `None` after a failure: sled then refuses everything until it is opened again.
    opened: RwLock<Option<OpenSled>>,
    unflushed: Mutex<UnflushedWrites>,
    cache_bytes: u64,
    dir: PathBuf,
}

fn chunk_key(group: GroupId, generation: u64, sequence: u32) -> [u8; 20] {
    let mut key = [0; 20];
    key[..8].copy_from_slice(&group.0.to_be_bytes());
    key[8..16].copy_from_slice(&generation.to_be_bytes());
    key[16..].copy_from_slice(&sequence.to_be_bytes());
    key
}

/// The key for any piece of a chunk except the first: the chunk's key followed by the piece number.
fn piece_key(chunk: &[u8; 20], piece: u32) -> [u8; 24] {
    let mut key = [0; 24];
    key[..20].copy_from_slice(chunk);
    key[20..].copy_from_slice(&piece.to_be_bytes());
    key
}

/// Returns the generation, the chunk number, and whether this is the chunk's first piece.
fn parse_key(key: &[u8]) -> Option<(u64, u32, bool)> {
    let generation = u64::from_be_bytes(key.get(8..16)?.try_into().ok()?);
    let sequence = u32::from_be_bytes(key.get(16..20)?.try_into().ok()?);
    matches!(key.len(), 20 | 24).then_some((generation, sequence, key.len() == 20))
}

/// A chunk that is being reassembled from its pieces.
struct PartialChunk {
    sequence: u32,
    first: sled::IVec,
    rest: Vec<u8>,
}

impl PartialChunk {
    fn emit(self, each: &mut EachChunk<'_>) -> Result<(), StoreFault> {
        if self.rest.is_empty() {
            each(self.sequence, &self.first)
        } else {
            each(self.sequence, &[&self.first, &self.rest[..]].concat())
        }
    }
}

/// Calls sled, converting its errors and panics to faults.
fn catch_sled_failure<T>(
    doing: &str,
    call: impl FnOnce() -> sled::Result<T>,
) -> Result<T, StoreFault> {
    match catch_unwind(AssertUnwindSafe(call)) {
        Ok(Ok(value)) => Ok(value),
        Ok(Err(e)) => {
            let damaged = match &e {
                sled::Error::Io(io) => matches!(
                    io.kind(),
                    std::io::ErrorKind::InvalidData
                        | std::io::ErrorKind::UnexpectedEof
                        | std::io::ErrorKind::InvalidInput
                ),
                sled::Error::Corruption { .. }
                | sled::Error::ReportableBug(_)
                | sled::Error::Unsupported(_) => true,
                sled::Error::CollectionNotFound(_) => false,
            };
            Err(StoreFault { what: format!("{doing}: {e}"), damaged })
        }
        Err(panic) => {
            Err(StoreFault { what: format!("{doing}: {}", panic_text(&*panic)), damaged: true })
        }
    }
}

impl SledStore {
    /// Opens or creates the store in `dir`. A corrupt store is set aside and reported.
    ///
    /// # Errors
    /// An I/O error occurs, or another process has the store open.
    pub(crate) fn open(
        dir: &Path,
        cache_bytes: u64,
    ) -> Result<(Self, Option<SetAside>), OpenError> {
        rewrite::recover(dir)
            .map_err(|e| OpenError::io("finishing a rewrite of the checkpoints", dir, e))?;
        let marker = dir.join(CORRUPTION_MARKER_FILE);
        let mut aside = match std::fs::read_to_string(&marker) {
            Ok(why) => Some(set_aside(dir, why)?),
            Err(e) if e.kind() == std::io::ErrorKind::NotFound => None,
            Err(e) => {
                return Err(OpenError::io("reading the marker of damaged checkpoints", &marker, e));
            }
        };

        loop {
            match Self::try_open(dir, cache_bytes) {
                Ok(store) => return Ok((store, aside)),
                Err(fault) if fault.damaged && aside.is_none() => {
                    aside = Some(set_aside(dir, fault.what)?)
                }
                Err(fault) if fault.what.contains("could not acquire lock") => {
                    return Err(OpenError::Locked { path: dir.to_owned() });
                }
                Err(fault) => {
                    return Err(OpenError::io("opening the checkpoints", dir, fault.what));
                }
            }
        }
    }

    fn try_open(dir: &Path, cache_bytes: u64) -> Result<Self, StoreFault> {
        let opened = RwLock::new(Some(open_sled(dir, cache_bytes)?));
        Ok(SledStore { opened, unflushed: Mutex::default(), cache_bytes, dir: dir.to_owned() })
    }

    /// Fails if the disk is nearly full; see [`RESERVE_BYTES`].
    fn check_free_space(&self, doing: &str) -> Result<(), StoreFault> {
        let refused =
            |what: String| Err(StoreFault { what: format!("{doing}: {what}"), damaged: false });
        match fs2::available_space(&self.dir) {
            Ok(free) if free >= RESERVE_BYTES => Ok(()),
            Ok(free) => refused(format!(
                "the disk of {} has {free} bytes left, expected at least {RESERVE_BYTES}; free some space",
                self.dir.display()
            )),
            Err(e) => {
                refused(format!("cannot determine the free space of {}: {e}", self.dir.display()))
            }
        }
    }

    /// Calls sled. After a failure it is closed, and the next call opens it again: the disk may
    /// have space by then.
    fn with_sled<T>(
        &self,
        doing: &str,
        call: impl FnOnce(&OpenSled) -> sled::Result<T>,
    ) -> Result<T, StoreFault> {
        if self.opened.read().is_none() {
            let mut opened = self.opened.write();
            if opened.is_none() {
                *opened = Some(open_sled(&self.dir, self.cache_bytes)?);
            }
        }

        let result = match &*self.opened.read() {
            Some(opened) => catch_sled_failure(doing, || call(opened)),
            None => Err(StoreFault {
                what: format!("{doing}: the store has just failed"),
                damaged: false,
            }),
        };

        if result.is_err() {
            let failed = self.opened.write().take();
            // Closing tries to flush, and may fail or panic like anything else.
            drop(catch_sled_failure("closing the checkpoints", || {
                drop(failed);
                Ok(())
            }));
        }
        result
    }
}

/// The source of unique numbers for sled instances.
static INSTANCE_COUNTER: AtomicU64 = AtomicU64::new(0);

fn open_sled(dir: &Path, cache_bytes: u64) -> Result<OpenSled, StoreFault> {
    catch_sled_failure("opening the checkpoints", || {
        let db = sled::Config::new()
            .path(dir)
            .flush_every_ms(None)
            .cache_capacity(cache_bytes)
            .open()?;
        let chunks = db.open_tree("chunks")?;
        let manifests = db.open_tree("manifests")?;
        Ok(OpenSled {
            number: INSTANCE_COUNTER.fetch_add(1, Ordering::Relaxed),
            db,
            chunks,
            manifests,
        })
    })
}

/// Flushes sled, and then syncs its file. On Linux, sled's own flush only calls `sync_file_range`
/// (0.34.7, `IoBufs::write_to_log`), which commits neither the file's metadata nor the disk's cache.
fn flush_durably(db: &sled::Db, dir: &Path) -> sled::Result<()> {
    db.flush()?;
    Ok(std::fs::File::open(dir.join(DATABASE_FILE))?.sync_all()?)
}

fn set_aside(dir: &Path, why: String) -> Result<SetAside, OpenError> {
    let name = dir.file_name().and_then(|n| n.to_str()).unwrap_or("checkpoints");
    let free = (1..)
        .map(|n| dir.with_file_name(format!("{name}.damaged-{n}")))
        .find(|path| !path.exists());
    // `1..` does not end, so there is always a free name.
    let to = free.unwrap_or_else(|| dir.with_file_name(format!("{name}.damaged")));
    std::fs::rename(dir, &to)
        .map_err(|e| OpenError::io("setting damaged checkpoints aside", dir, e))?;
    tracing::warn!(to = %to.display(), %why, "the checkpoints were damaged and have been set aside; rebuilding them from the history and log");
    Ok(SetAside { to, why })
}

impl CheckpointStore for SledStore {
    fn put_chunks(
        &self,
        group: GroupId,
        generation: u64,
        first: u32,
        chunks: &[Vec<u8>],
    ) -> Result<(), StoreFault> {
        self.check_free_space("storing chunks")?;
        self.with_sled("storing chunks", |open| {
            let mut batch = sled::Batch::default();
            for (chunk, sequence) in chunks.iter().zip(first..) {
                let key = chunk_key(group, generation, sequence);
                let (first, rest) = chunk.split_at(chunk.len().min(PIECE_BYTES));
                batch.insert(&key[..], first);
                for (piece, number) in rest.chunks(PIECE_BYTES).zip(1..) {
                    batch.insert(&piece_key(&key, number)[..], piece);
                }
            }
            open.chunks.apply_batch(batch)?;
            self.unflushed.lock().record_write(group, open.number);
            Ok(())
        })
    }

    fn put_manifest(&self, group: GroupId, manifest: &[u8]) -> Result<(), StoreFault> {
        self.check_free_space("storing a manifest")?;
        self.with_sled("storing a manifest", |open| {
            open.manifests.insert(group.0.to_be_bytes(), manifest)?;
            self.unflushed.lock().record_write(group, open.number);
            Ok(())
        })
    }

    fn delete_manifest(&self, group: GroupId) -> Result<(), StoreFault> {
        self.with_sled("removing a manifest", |open| {
            open.manifests.remove(group.0.to_be_bytes())?;
            self.unflushed.lock().record_write(group, open.number);
            Ok(())
        })
    }

    fn flush(&self, group: GroupId) -> Result<(), StoreFault> {
        let opening = self.with_sled("flushing the checkpoints", |open| {
            let covered = self.unflushed.lock().writes();
            flush_durably(&open.db, &self.dir)?;
            self.unflushed.lock().record_flush(open.number, covered);
            Ok(open.number)
        })?;
        match self.unflushed.lock().take(group) {
            Some(begun) if begun != opening => Err(StoreFault {
                what:
                    "flushing the checkpoints: this checkpoint's chunks were lost when the store failed"
                        .to_owned(),
                damaged: false,
            }),
            _ => Ok(()),
        }
    }

    fn manifest(&self, group: GroupId) -> Result<Option<Vec<u8>>, StoreFault> {
        self.with_sled("reading a manifest", |open| {
            Ok(open.manifests.get(group.0.to_be_bytes())?.map(|v| v.to_vec()))
        })
    }

    fn read_chunks(
        &self,
        group: GroupId,
        generation: u64,
        each: &mut EachChunk<'_>,
    ) -> Result<(), StoreFault> {
        self.read_chunks_from(group, generation, 0, each)
    }

    fn read_chunks_from(
        &self,
        group: GroupId,
        generation: u64,
        first: u32,
        each: &mut EachChunk<'_>,
    ) -> Result<(), StoreFault> {
        let mut from = Bound::Included(sled::IVec::from(&chunk_key(group, generation, first)));
        let last = sled::IVec::from(&chunk_key(group, generation, u32::MAX));
        let mut reading: Option<PartialChunk> = None;

        // Read in batches. An iterator must not outlive the call, because a failure closes sled.
        loop {
            let range = (from, Bound::Included(last.clone()));
            let values: Vec<(sled::IVec, sled::IVec)> = self
                .with_sled("reading chunks", |open| {
                    open.chunks.range(range).take(VALUES_PER_READ).collect()
                })?;
            let Some((key, _)) = values.last() else {
                break;
            };
            from = Bound::Excluded(key.clone());

            for (key, value) in values {
                let (_, sequence, begins) = parse_key(&key).ok_or_else(|| {
                    super::fault("found a key that does not belong to a chunk".to_owned())
                })?;
                match &mut reading {
                    // The chunk's checksum detects a missing piece.
                    Some(chunk) if !begins && chunk.sequence == sequence => {
                        chunk.rest.extend_from_slice(&value);
                    }
                    _ if !begins => {
                        let what = format!("the first part of chunk {sequence} is missing");
                        return Err(super::fault(what));
                    }
                    _ => {
                        let next = PartialChunk { sequence, first: value, rest: Vec::new() };
                        if let Some(whole) = reading.replace(next) {
                            whole.emit(each)?;
                        }
                    }
                }
            }
        }
        reading.map_or(Ok(()), |whole| whole.emit(each))
    }

    fn generations(&self, group: GroupId) -> Result<Vec<u64>, StoreFault> {
        self.with_sled("listing generations", |open| {
            let mut numbers = Vec::new();
            let mut from = chunk_key(group, 0, 0);
            // Seek once per generation instead of scanning every chunk.
            while let Some(found) =
                open.chunks.range(from..=chunk_key(group, u64::MAX, u32::MAX)).next()
            {
                let Some((number, ..)) = parse_key(&found?.0) else {
                    break;
                };
                numbers.push(number);
                let Some(next) = number.checked_add(1) else {
                    break;
                };
                from = chunk_key(group, next, 0);
            }
            Ok(numbers)
        })
    }

    fn delete_chunks(&self, group: GroupId, generation: u64, most: u32) -> Result<u32, StoreFault> {
        self.with_sled("removing old chunks", |open| {
            let mut batch = sled::Batch::default();
            let mut count = 0;
            let all = open
                .chunks
                .range(chunk_key(group, generation, 0)..=chunk_key(group, generation, u32::MAX));
            for key in all.keys().take(most as usize) {
                batch.remove(key?);
                count += 1;
            }
            open.chunks.apply_batch(batch)?;
            Ok(count)
        })
    }

    fn scrub(&self) -> Result<(), StoreFault> {
        self.rewrite()
    }

    fn mark_corrupt(&self, why: &str) {
        if let Err(e) = std::fs::write(self.dir.join(CORRUPTION_MARKER_FILE), why) {
            tracing::error!(error = %e, "the checkpoints are damaged, and this could not be recorded for the next start");
        }
    }

    fn used_bytes(&self) -> u64 {
        // Reading a metric must not close or reopen sled.
        match &*self.opened.read() {
            Some(open) => {
                catch_sled_failure("measuring the checkpoints", || open.db.size_on_disk())
                    .unwrap_or(0)
            }
            None => 0,
        }
    }

    fn place(&self) -> String {
        self.dir.display().to_string()
    }
}

#[cfg(test)]
mod tests;
