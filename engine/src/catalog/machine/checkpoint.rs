//! The catalog's checkpoint: a format byte followed by the encoded catalog, written and read as a
//! stream.

use super::CatalogState;
use crate::catalog::wire::EncodedPieces;
use crate::catalog::{CatalogDecoder, CatalogParts};
use crate::history::Store;
use sojourn_cluster::Cut;
use std::sync::Arc;

const FORMAT: u8 = 1;
/// The size of a chunk of the checkpoint.
const CHUNK_BYTES: usize = 16 << 10;
/// The uncompressed size of the pieces in which the history store keeps its copy of the catalog.
const HISTORY_PIECE_BYTES: usize = 256 << 10;

fn encode(catalog: &CatalogParts, size: usize) -> impl Iterator<Item = Vec<u8>> + Send + use<> {
    let mut chunks = catalog.encode(size);
    let first = [vec![FORMAT], chunks.next().unwrap_or_default()].concat();
    std::iter::once(first).chain(chunks)
}

/// Holds a snapshot of the state, and encodes it on the checkpoint's thread while apply continues.
pub(super) struct CatalogSnapshot {
    state: Arc<CatalogState>,
    history: Arc<Store>,
    chunks: Option<EncodedPieces>,
}

impl CatalogSnapshot {
    pub fn new(state: Arc<CatalogState>, history: Arc<Store>) -> CatalogSnapshot {
        CatalogSnapshot { state, history, chunks: None }
    }
}

impl Cut for CatalogSnapshot {
    fn before(&mut self, manifest: &[u8]) -> Result<(), String> {
        let pieces = encode(&self.state.to_parts(), HISTORY_PIECE_BYTES);
        self.history
            .write_catalog_pieces(manifest, pieces)
            .and_then(|()| {
                self.history.expire_audit(None, crate::clock::confirmed_now().unwrap_or_default())
            })
            .map_err(|e| e.to_string())
    }

    fn next_chunk(&mut self) -> Option<Vec<u8>> {
        // The leading byte is 0 in a checkpoint's first chunk, and 1 in the others.
        let marker = u8::from(self.chunks.is_some());
        let start = || -> EncodedPieces { Box::new(encode(&self.state.to_parts(), CHUNK_BYTES)) };
        let chunk = self.chunks.get_or_insert_with(start).next()?;
        Some([vec![marker], chunk].concat())
    }

    fn done(self: Box<Self>, _ok: bool) {}
}

/// Reads a checkpoint, or the history's copy of one. The decoder exists once the format byte has
/// been read.
#[derive(Default)]
pub(super) struct CheckpointReader(Option<CatalogDecoder>);

impl CheckpointReader {
    /// Reads a chunk of a checkpoint. Each checkpoint holds the whole catalog, so its first chunk
    /// discards anything read earlier.
    pub fn push_chunk(&mut self, chunk: &[u8]) -> Result<(), String> {
        let (&marker, rest) = chunk.split_first().ok_or("a chunk of the catalog is empty")?;
        if marker == 0 {
            self.0 = None;
        }
        self.push(rest)
    }

    pub fn push(&mut self, bytes: &[u8]) -> Result<(), String> {
        match (&mut self.0, bytes) {
            (Some(decoder), _) => decoder.push(bytes),
            (None, []) => Ok(()),
            (None, [FORMAT, rest @ ..]) => self.0.get_or_insert_default().push(rest),
            (None, [format, ..]) => Err(format!(
                "the catalog has format {format}, but this version reads format {FORMAT}"
            )),
        }
    }

    /// Returns the state, which is empty if nothing was read.
    pub fn finish(self) -> Result<CatalogState, String> {
        let parts = self.0.map(CatalogDecoder::finish).transpose()?;
        Ok(parts.map(CatalogState::from_parts).unwrap_or_default())
    }
}
