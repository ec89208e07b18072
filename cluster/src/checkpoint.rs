//! Stores a group's state as a checkpoint: a full copy (the base) followed by deltas. Each of these
//! is a numbered generation of compressed chunks. The manifest lists the generations, and is
//! written last.
//!
//! [`CheckpointStore`] is sled in production and a simulated disk in simulations. Chunks are opaque
//! here, and the caller decides when a checkpoint is due.

mod pins;
mod received;
pub(crate) mod sled_store;

pub(crate) use pins::{Pin, Pins};
pub(crate) use received::IncomingCheckpoint;

use crate::error::CheckpointError;
use crate::format::{self, Cover, Generation, Manifest};
use crate::id::GroupId;
use crate::machine::Cut;
use std::cell::RefCell;

/// Chunks are written this many at a time: sled's memory grows with the size of a batch.
const CHUNKS_PER_WRITE: usize = 16;
/// Old chunks are removed this many at a time.
const CHUNKS_PER_DELETE: u32 = 100;
/// A checkpoint with this many generations (its base plus its deltas) is replaced by a full one,
/// however small the deltas are.
const MAX_GENERATIONS: usize = 64;
/// The header holds a CRC-32C of the rest (4 bytes), a compression flag (1) and the uncompressed
/// length (4).
const CHUNK_HEADER_BYTES: usize = 9;
const COMPRESSED_FLAG: u8 = 1;
/// Chunks are normally 4 to 16 KiB, so a stored length above this limit indicates corruption.
const MAX_CHUNK_BYTES: usize = 64 << 20;

// A failed checkpoint's chunks remain until a later checkpoint succeeds, even if the disk is nearly
// full.

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoreFault {
    pub what: String,
    /// Whether the stored data is corrupt, as opposed to an I/O error.
    pub damaged: bool,
}

impl From<StoreFault> for CheckpointError {
    fn from(fault: StoreFault) -> Self {
        if fault.damaged {
            CheckpointError::Damaged(fault.what)
        } else {
            CheckpointError::Store(fault.what)
        }
    }
}

/// A callback that receives a chunk and its number within the generation. An error stops the read.
pub type EachChunk<'a> = dyn FnMut(u32, &[u8]) -> Result<(), StoreFault> + 'a;

/// Storage for checkpoints. Calls may block, and several groups may call concurrently.
///
/// Nothing is durable before `flush` returns, and until then a crash may keep any part of it.
pub trait CheckpointStore: Send + Sync + 'static {
    /// Stores chunks `first`, `first + 1`, … of a generation.
    fn put_chunks(
        &self,
        group: GroupId,
        generation: u64,
        first: u32,
        chunks: &[Vec<u8>],
    ) -> Result<(), StoreFault>;

    /// Stores or replaces a group's manifest.
    fn put_manifest(&self, group: GroupId, manifest: &[u8]) -> Result<(), StoreFault>;

    /// Removes the manifest of a group, if there is one.
    fn delete_manifest(&self, group: GroupId) -> Result<(), StoreFault>;

    /// Makes everything stored so far durable.
    ///
    /// # Errors
    /// Also fails if unflushed data of `group` was lost in an earlier failure, even during another
    /// group's call.
    fn flush(&self, group: GroupId) -> Result<(), StoreFault>;

    fn manifest(&self, group: GroupId) -> Result<Option<Vec<u8>>, StoreFault>;

    /// Passes a generation's chunks to `each` in order, stopping at the first error.
    fn read_chunks(
        &self,
        group: GroupId,
        generation: u64,
        each: &mut EachChunk<'_>,
    ) -> Result<(), StoreFault>;

    /// Like `read_chunks`, but starts at chunk `first`.
    fn read_chunks_from(
        &self,
        group: GroupId,
        generation: u64,
        first: u32,
        each: &mut EachChunk<'_>,
    ) -> Result<(), StoreFault> {
        self.read_chunks(group, generation, &mut |number, chunk| {
            if number < first {
                return Ok(());
            }
            each(number, chunk)
        })
    }

    /// The generations of `group` that have at least one stored chunk, in ascending order.
    fn generations(&self, group: GroupId) -> Result<Vec<u64>, StoreFault>;

    /// Removes up to `most` chunks of a generation, and returns how many it removed.
    fn delete_chunks(&self, group: GroupId, generation: u64, most: u32) -> Result<u32, StoreFault>;

    /// Rewrites the files so that they hold nothing that has been removed.
    fn scrub(&self) -> Result<(), StoreFault> {
        Ok(())
    }

    /// Marks the store as corrupt, so that it is set aside at the next start.
    fn mark_corrupt(&self, why: &str);

    fn used_bytes(&self) -> u64;

    /// The store's location, for error messages.
    fn place(&self) -> String;
}

/// Compresses a chunk and prepends its header.
fn pack(packer: &mut zstd::bulk::Compressor<'_>, raw: &[u8]) -> Vec<u8> {
    let mut stored = vec![0; CHUNK_HEADER_BYTES];
    let length = u32::try_from(raw.len()).unwrap_or(u32::MAX);
    stored[5..9].copy_from_slice(&length.to_le_bytes());
    match packer.compress(raw) {
        Ok(packed) if packed.len() < raw.len() => {
            stored[4] = COMPRESSED_FLAG;
            stored.extend_from_slice(&packed);
        }
        // Incompressible chunks are stored uncompressed.
        _ => stored.extend_from_slice(raw),
    }
    let sum = crc32c::crc32c(&stored[4..]);
    stored[..4].copy_from_slice(&sum.to_le_bytes());
    stored
}

thread_local! {
    /// Creating a decompressor executes `cpuid`, which takes longer on a virtual machine than
    /// decompressing a chunk.
    static UNPACKER: RefCell<zstd::bulk::Decompressor<'static>> = RefCell::default();
}

/// Verifies a stored chunk's checksum and decompresses it.
pub(crate) fn unpack(stored: &[u8]) -> Result<Vec<u8>, String> {
    let Some((sum, rest)) = stored.split_at_checked(4) else {
        return Err(format!(
            "a chunk has {} bytes, expected at least {CHUNK_HEADER_BYTES}",
            stored.len()
        ));
    };
    if crc32c::crc32c(rest).to_le_bytes() != sum {
        return Err("a chunk does not match its checksum".to_owned());
    }

    let (Some(how), Some(length), Some(body)) = (rest.first(), rest.get(1..5), rest.get(5..))
    else {
        return Err("a chunk's header is truncated".to_owned());
    };
    let length = length.iter().rev().fold(0_usize, |n, b| n << 8 | usize::from(*b));
    let raw = match *how {
        0 => body.to_vec(),
        COMPRESSED_FLAG if length <= MAX_CHUNK_BYTES => UNPACKER
            .with_borrow_mut(|unpacker| unpacker.decompress(body, length))
            .map_err(|e| format!("cannot decompress a chunk: {e}"))?,
        COMPRESSED_FLAG => {
            return Err(format!("a chunk claims {length} bytes, the limit is {MAX_CHUNK_BYTES}"));
        }
        other => {
            return Err(format!(
                "a chunk uses compression method {other}, but this version supports only 0 and 1"
            ));
        }
    };

    if raw.len() != length {
        return Err(format!("a chunk has {} bytes, its header says {length}", raw.len()));
    }
    Ok(raw)
}

fn fault(what: String) -> StoreFault {
    StoreFault { what, damaged: true }
}

/// Whether the next checkpoint should be a full one (a base) instead of a delta. It should if there
/// are too many deltas, or if together they exceed half the size of the current base.
pub(crate) fn needs_full_checkpoint(last: Option<&Manifest>) -> bool {
    let Some((base, deltas)) = last.and_then(|m| m.generations.split_first()) else {
        return true;
    };
    deltas.len() + 1 >= MAX_GENERATIONS
        || deltas.iter().map(|d| d.stored_bytes).sum::<u64>() > base.stored_bytes / 2
}

/// Writes the state captured in `cut` as a new generation, and returns the new manifest. The
/// history is made durable first, then the chunks and finally the manifest, so a crash never leaves
/// a manifest that refers to missing data.
///
/// The generation is a delta on top of `last`, or a base if `last` is `None`.
pub(crate) fn write(
    store: &dyn CheckpointStore,
    pins: &Pins,
    group: GroupId,
    cover: Cover,
    last: Option<Manifest>,
    cut: &mut dyn Cut,
) -> Result<Manifest, CheckpointError> {
    cut.before(&format::encode_cover(&cover)).map_err(CheckpointError::History)?;
    let (number, _pin) = pins.reserve(store, group)?;
    let mut chunks = ChunkWriter::begin(store, group, number)?;
    while let Some(raw) = cut.next_chunk() {
        chunks.push(&raw)?;
    }
    let generation = chunks.end()?;
    let mut manifest = last.unwrap_or(Manifest { cover: None, generations: Vec::new() });
    manifest.cover = Some(cover);
    manifest.generations.push(generation);
    finish(store, group, &manifest)?;
    Ok(manifest)
}

/// Packs chunks and stores them as a generation, a few at a time.
struct ChunkWriter<'a> {
    store: &'a dyn CheckpointStore,
    group: GroupId,
    packer: zstd::bulk::Compressor<'static>,
    generation: Generation,
    batch: Vec<Vec<u8>>,
}

impl<'a> ChunkWriter<'a> {
    fn begin(
        store: &'a dyn CheckpointStore,
        group: GroupId,
        number: u64,
    ) -> Result<Self, CheckpointError> {
        let packer = zstd::bulk::Compressor::new(1)
            .map_err(|e| CheckpointError::Store(format!("creating a compressor: {e}")))?;
        Ok(ChunkWriter {
            store,
            group,
            packer,
            generation: Generation { number, ..Generation::default() },
            batch: Vec::with_capacity(CHUNKS_PER_WRITE),
        })
    }

    fn push(&mut self, raw: &[u8]) -> Result<(), CheckpointError> {
        if raw.len() > MAX_CHUNK_BYTES {
            return Err(CheckpointError::Machine(format!(
                "a chunk has {} bytes, the limit is {MAX_CHUNK_BYTES}",
                raw.len()
            )));
        }
        let stored = pack(&mut self.packer, raw);
        let generation = &mut self.generation;
        generation.raw_bytes += raw.len() as u64;
        generation.stored_bytes += stored.len() as u64;
        generation.crc = crc32c::crc32c_append(generation.crc, &stored);
        self.batch.push(stored);
        if self.batch.len() == CHUNKS_PER_WRITE {
            self.write_batch()?;
        }
        Ok(())
    }

    fn write_batch(&mut self) -> Result<(), CheckpointError> {
        let number = self.generation.number;
        let first = self.generation.chunks;
        self.store.put_chunks(self.group, number, first, &self.batch)?;
        self.generation.chunks += self.batch.len() as u32;
        self.batch.clear();
        Ok(())
    }

    fn end(mut self) -> Result<Generation, CheckpointError> {
        if !self.batch.is_empty() {
            self.write_batch()?;
        }
        Ok(self.generation)
    }
}

/// Makes the chunks durable, then the manifest.
pub(crate) fn finish(
    store: &dyn CheckpointStore,
    group: GroupId,
    manifest: &Manifest,
) -> Result<(), CheckpointError> {
    store.flush(group)?;
    store.put_manifest(group, &format::encode_manifest(manifest))?;
    store.flush(group)?;
    Ok(())
}

/// Deletes the generations that are neither in `manifest` nor pinned. No flush is needed: at worst,
/// a crash brings them back.
pub(crate) fn delete_unused_generations(
    store: &dyn CheckpointStore,
    pins: &Pins,
    group: GroupId,
    manifest: &Manifest,
) -> Result<(), CheckpointError> {
    for number in store.generations(group)? {
        if manifest.generations.iter().all(|g| g.number != number) && !pins.is_held(number) {
            while store.delete_chunks(group, number, CHUNKS_PER_DELETE)? == CHUNKS_PER_DELETE {}
        }
    }
    Ok(())
}

/// Durably deletes a group's checkpoints. The manifest goes first, because chunks are ignored
/// without it.
pub(crate) fn delete_all(store: &dyn CheckpointStore, group: GroupId) -> Result<(), StoreFault> {
    store.delete_manifest(group)?;
    store.flush(group)?;
    for number in store.generations(group)? {
        while store.delete_chunks(group, number, CHUNKS_PER_DELETE)? == CHUNKS_PER_DELETE {}
    }
    store.flush(group)
}

/// Reads and validates a group's manifest, without checking its chunks.
pub(crate) fn manifest(
    store: &dyn CheckpointStore,
    group: GroupId,
) -> Result<Option<Manifest>, StoreFault> {
    let Some(bytes) = store.manifest(group)? else {
        return Ok(None);
    };
    let manifest = format::decode_manifest(&bytes).map_err(|e| fault(e.to_string()))?;
    match manifest.cover.as_ref().map(|c| c.group) {
        Some(named) if named == group.0 => Ok(Some(manifest)),
        named => Err(fault(format!("the manifest of {group} names group {named:?}"))),
    }
}

/// Passes every chunk of a checkpoint to `each`, verified and decompressed, starting with the base.
pub(crate) fn read(
    store: &dyn CheckpointStore,
    group: GroupId,
    manifest: &Manifest,
    each: &mut dyn FnMut(&[u8]) -> Result<(), String>,
) -> Result<(), StoreFault> {
    for generation in &manifest.generations {
        let name = format!("generation {} of {group}", generation.number);
        let mut expected = 0_u32;
        let mut crc = 0_u32;
        store.read_chunks(group, generation.number, &mut |sequence, stored| {
            if sequence != expected {
                return Err(fault(format!(
                    "{name}: chunk {expected} is missing, the next is {sequence}"
                )));
            }

            expected += 1;
            crc = crc32c::crc32c_append(crc, stored);
            let raw =
                unpack(stored).map_err(|e| fault(format!("{name}, chunk {sequence}: {e}")))?;
            each(&raw).map_err(|e| fault(format!("{name}, chunk {sequence}: {e}")))
        })?;

        if expected != generation.chunks {
            return Err(fault(format!(
                "{name} has {expected} chunks, expected {}",
                generation.chunks
            )));
        }
        if crc != generation.crc {
            return Err(fault(format!("{name} does not match its checksum")));
        }
    }
    Ok(())
}

/// Copies a checkpoint from another store as a single base, to install a snapshot.
pub(crate) fn copy(
    from: &dyn CheckpointStore,
    to: &dyn CheckpointStore,
    pins: &Pins,
    group: GroupId,
    manifest: &Manifest,
) -> Result<Manifest, CheckpointError> {
    let (number, _pin) = pins.reserve(to, group)?;
    let mut chunks = ChunkWriter::begin(to, group, number)?;
    let mut failed = None;
    let given = read(from, group, manifest, &mut |raw| {
        chunks.push(raw).map_err(|error| {
            let why = error.to_string();
            failed = Some(error);
            why
        })
    });
    // Check this first, because `read` would report a write error as corruption.
    if let Some(error) = failed {
        return Err(error);
    }
    given?;
    let generation = chunks.end()?;
    let copied = Manifest { cover: manifest.cover.clone(), generations: vec![generation] };
    finish(to, group, &copied)?;
    Ok(copied)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_chunk_format_is_stable() {
        let mut packer = zstd::bulk::Compressor::new(1).expect("a compressor");
        let stored = pack(&mut packer, b"abc");
        assert_eq!(stored[4..], *b"\x00\x03\x00\x00\x00abc");
        assert_eq!(stored[..4], crc32c::crc32c(b"\x00\x03\x00\x00\x00abc").to_le_bytes());
        assert_eq!(unpack(&stored).as_deref(), Ok(&b"abc"[..]));
        let long = vec![b'x'; 4096];
        let stored = pack(&mut packer, &long);
        assert!(
            stored.len() < 100 && stored[4] == COMPRESSED_FLAG,
            "a chunk that packs well is packed"
        );
        assert_eq!(unpack(&stored), Ok(long));
    }

    #[test]
    fn every_flipped_bit_of_a_chunk_is_noticed() {
        let mut packer = zstd::bulk::Compressor::new(1).expect("a compressor");
        let stored = pack(&mut packer, &[7; 300]);
        for bit in 0..stored.len() * 8 {
            let mut flipped = stored.clone();
            flipped[bit / 8] ^= 1 << (bit % 8);
            assert!(unpack(&flipped).is_err(), "bit {bit}");
        }
        for length in 0..stored.len() {
            assert!(unpack(&stored[..length]).is_err(), "cut to {length}");
        }
    }

    #[test]
    fn a_full_checkpoint_is_due_when_deltas_exceed_half_of_the_base() {
        let generation = |stored_bytes| Generation { stored_bytes, ..Generation::default() };
        let manifest = |sizes: &[u64]| Manifest {
            cover: None,
            generations: sizes.iter().map(|s| generation(*s)).collect(),
        };
        assert!(needs_full_checkpoint(None));
        assert!(!needs_full_checkpoint(Some(&manifest(&[100]))));
        assert!(!needs_full_checkpoint(Some(&manifest(&[100, 30, 20]))));
        assert!(needs_full_checkpoint(Some(&manifest(&[100, 30, 21]))));
        assert!(needs_full_checkpoint(Some(&manifest(&[0; 64]))));
    }
}
