//! The history's copy of the catalog's last checkpoint, from which a node that has lost its
//! checkpoints recovers.
//!
//! The copy consists of compressed pieces under `piece` | generation u64 | number u64, and switches
//! to a new generation only once all of its pieces are written. A copy that was written before
//! level 9 is one value.

use super::{HistoryError, Store};

const MANIFEST_KEY: &[u8] = b"manifest";
const WHOLE_STATE_KEY: &[u8] = b"state";
/// The key of the current generation and its number of pieces.
const GENERATION_KEY: &[u8] = b"generation";
const PIECE_KEY_PREFIX: &[u8] = b"piece";
const COMPRESSION_LEVEL: i32 = 1;

const READ_ERROR_CONTEXT: &str = "reading the catalog";
const WRITE_ERROR_CONTEXT: &str = "writing the catalog";

fn piece_key(generation: u64, number: u64) -> Vec<u8> {
    [PIECE_KEY_PREFIX, &generation.to_be_bytes(), &number.to_be_bytes()].concat()
}

impl Store {
    /// Replaces the copy of the catalog, one piece at a time.
    ///
    /// # Errors
    /// As [`Store::write_checkpoint`].
    pub fn write_catalog_pieces(
        &self,
        manifest: &[u8],
        pieces: impl Iterator<Item = Vec<u8>>,
    ) -> Result<(), HistoryError> {
        self.ensure_not_corrupt()?;
        self.write_queued_audit();

        let (old, old_count) = self.catalog_generation()?.unwrap_or_default();
        let generation = old + 1;
        let mut count = 0;
        for piece in pieces {
            self.faults.run_write(WRITE_ERROR_CONTEXT, || {
                let packed = zstd::bulk::compress(&piece, COMPRESSION_LEVEL)?;
                let mut batch = self.db.batch();
                batch.insert(&self.catalog, piece_key(generation, count), packed);
                batch.commit()
            })?;
            count += 1;
        }

        let mut batch = self.db.batch();
        // An interrupted attempt may have written more pieces than this one.
        let surplus = piece_key(generation, count)..piece_key(generation + 1, 0);
        self.for_each_value(
            || self.catalog.range(surplus),
            |key, _| {
                batch.remove(&self.catalog, key);
                Ok(())
            },
        )?;
        for number in 0..old_count {
            batch.remove(&self.catalog, piece_key(old, number));
        }
        batch.remove(&self.catalog, WHOLE_STATE_KEY);

        let current = [generation, count].map(u64::to_be_bytes);
        batch.insert(&self.catalog, GENERATION_KEY, current.concat());
        batch.insert(&self.catalog, MANIFEST_KEY, manifest);
        self.faults.run_write(WRITE_ERROR_CONTEXT, || {
            batch.commit()?;
            self.db.sync()
        })
    }

    fn catalog_value(&self, key: &[u8]) -> Result<Option<fjall::UserValue>, HistoryError> {
        self.faults.run_read(READ_ERROR_CONTEXT, || self.catalog.get(key))
    }

    fn catalog_generation(&self) -> Result<Option<(u64, u64)>, HistoryError> {
        let parse = |value: fjall::UserValue| match value.as_chunks::<8>() {
            (&[generation, count], []) => Ok([generation, count].map(u64::from_be_bytes).into()),
            _ => Err(self.damage_error("the catalog's generation is invalid".to_owned())),
        };
        self.catalog_value(GENERATION_KEY)?.map(parse).transpose()
    }

    /// Whether there is a copy of the catalog.
    ///
    /// # Errors
    /// The history cannot be read.
    pub fn has_catalog(&self) -> Result<bool, HistoryError> {
        Ok(self.catalog_value(MANIFEST_KEY)?.is_some())
    }

    /// Passes the copy of the catalog to `each`, piece by piece. Returns its manifest, or `None` if
    /// there is no copy.
    ///
    /// # Errors
    /// The copy cannot be read, or `each` rejects a piece.
    pub fn read_catalog(
        &self,
        mut each: impl FnMut(&[u8]) -> Result<(), String>,
    ) -> Result<Option<Vec<u8>>, HistoryError> {
        let Some(manifest) = self.catalog_value(MANIFEST_KEY)? else {
            return Ok(None);
        };
        let mut pass = |piece: &[u8]| each(piece).map_err(|why| self.damage_error(why));
        if let Some(whole) = self.catalog_value(WHOLE_STATE_KEY)? {
            pass(&whole)?;
        } else if let Some((generation, count)) = self.catalog_generation()? {
            for number in 0..count {
                let packed = self.catalog_value(&piece_key(generation, number))?;
                let piece = packed.and_then(|packed| zstd::decode_all(&*packed).ok());
                let why = || format!("piece {number} of the catalog is missing or invalid");
                pass(&piece.ok_or_else(|| self.damage_error(why()))?)?;
            }
        } else {
            return Ok(None);
        }
        Ok(Some(manifest.to_vec()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::panic::{AssertUnwindSafe, catch_unwind};

    #[test]
    fn an_interrupted_catalog_write_keeps_the_old_copy_and_the_next_write_cleans_up() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let read = || {
            let mut state = Vec::new();
            let manifest = store.read_catalog(|piece| {
                state.extend_from_slice(piece);
                Ok(())
            });
            (manifest.unwrap().unwrap(), state)
        };

        // Start with a copy in the form from before level 9.
        let mut batch = store.db.batch();
        batch.insert(&store.catalog, MANIFEST_KEY, b"first".as_slice());
        batch.insert(&store.catalog, WHOLE_STATE_KEY, b"old".as_slice());
        batch.commit().unwrap();
        assert_eq!(read(), (b"first".to_vec(), b"old".to_vec()));

        for round in 1..=2 {
            let before = read();
            let failing = (0..9).inspect(|n| assert!(*n < 5)).map(|n| vec![n]);
            let attempt = || store.write_catalog_pieces(b"lost", failing);
            assert!(catch_unwind(AssertUnwindSafe(attempt)).is_err());
            assert_eq!(read(), before);
            let pieces = [vec![round], vec![7, 8]].into_iter();
            store.write_catalog_pieces(&[round], pieces).unwrap();
            assert_eq!(read(), (vec![round], vec![round, 7, 8]));
            // The manifest, the generation and two pieces.
            assert_eq!(store.catalog.iter().count(), 4);
        }
    }
}
