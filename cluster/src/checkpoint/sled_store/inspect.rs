//! Reads the checkpoints of a stopped node as they are stored, to check what is left on its disk.

use super::{catch_sled_failure, open_sled, parse_key};
use crate::checkpoint::StoreFault;
use std::path::Path;

const CACHE_BYTES: u64 = 1 << 20;

/// Returns every chunk in a checkpoint directory, including those that no manifest refers to.
/// Opening the store writes to it, so pass a copy.
///
/// # Errors
/// The store cannot be read.
pub fn stored_chunks(dir: &Path) -> Result<Vec<Vec<u8>>, StoreFault> {
    let opened = open_sled(dir, CACHE_BYTES)?;
    catch_sled_failure("reading the checkpoints", || {
        let mut chunks: Vec<Vec<u8>> = Vec::new();
        for row in &opened.chunks {
            let (key, piece) = row?;
            match (parse_key(&key), chunks.last_mut()) {
                (Some((_, _, false)), Some(chunk)) => chunk.extend_from_slice(&piece),
                _ => chunks.push(piece.to_vec()),
            }
        }
        Ok(chunks)
    })
}
