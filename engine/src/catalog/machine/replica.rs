//! The catalog as a Raft replica: applies log entries, and writes and restores checkpoints.

use super::{CatalogMachine, FORMAT};
use crate::audit;
use crate::history::{CatalogCopy, Store};
use bytes::Bytes;
use prost::Message;
use sojourn_cluster::id::Position;
use sojourn_cluster::{Cut, EntryKind, HistoryPieces, Machine, Rebuilt};
use sojourn_proto::stored;
use std::sync::Arc;

/// Bytes of a chunk of the catalog's checkpoint.
const CHUNK_BYTES: usize = 16 * 1024;

impl Machine for CatalogMachine {
    fn apply(&self, at: Position, kind: EntryKind, body: &Bytes) -> Bytes {
        if kind == EntryKind::Decisions {
            let mut change = stored::CatalogChange::decode(body.clone())
                .unwrap_or_else(|e| panic!("the catalog cannot apply log entry {}: {e}", at.index));
            assert!(
                change.change.is_some(),
                "the catalog cannot apply log entry {}: a change that this version does not know",
                at.index
            );
            let mut state = self.state.lock();
            let state = Arc::make_mut(&mut *state);
            let cluster = state.cluster.position;
            let rows = std::mem::take(&mut change.audit);
            let conflict = state.change(at.index, change);
            if conflict.is_none() {
                audit::catalog::append(&mut state.audit, &self.history, at.index, rows);
            }
            if state.cluster.position != cluster {
                self.cluster.send_replace(Arc::new(state.cluster.clone()));
            }
            if state.access.position == at.index {
                self.access.send_replace(state.access.clone());
            }
            self.position.send_replace(state.position);
            return conflict.unwrap_or_default().into();
        }
        Bytes::new()
    }

    fn cut(&self, _at: Position, _full: bool) -> Box<dyn Cut> {
        let mut bytes = vec![FORMAT];
        // encoding into a Vec cannot fail: it grows
        self.state()
            .to_stored()
            .encode(&mut bytes)
            .unwrap_or_default();
        Box::new(CatalogCut {
            bytes,
            next: 0,
            history: self.history.clone(),
        })
    }

    /// Every cut is whole, so an older one would only keep what has been erased since.
    fn needs_full_cut(&self) -> bool {
        true
    }

    fn waiting_bytes(&self) -> u64 {
        0
    }

    fn restore_begin(&self) {
        // what there is stays until the other is whole: views are built of it
        self.restoring.lock().clear();
    }

    fn restore_chunk(&self, chunk: &[u8]) -> Result<(), String> {
        // every cut is whole: one that begins again replaces what came before
        let Some((&first, rest)) = chunk.split_first() else {
            return Err("an empty chunk of the catalog".into());
        };
        let mut restoring = self.restoring.lock();
        if first == 0 {
            restoring.clear();
        }
        restoring.extend_from_slice(rest);
        Ok(())
    }

    fn restore_end(&self, _at: Option<Position>) -> Result<(), String> {
        let bytes = std::mem::take(&mut *self.restoring.lock());
        self.take_over(&bytes)
    }

    fn rebuild(&self) -> Result<Option<Rebuilt>, String> {
        let copy = self.history.catalog().map_err(|e| e.to_string())?;
        let Some(CatalogCopy { manifest, state }) = copy else {
            return Ok(None);
        };
        self.take_over(&state)?;
        Ok(Some(Rebuilt { manifest }))
    }

    /// The catalog's only history is its audit trail, which each snapshot carries in full.
    fn history_after(
        &self,
        _: Option<Position>,
        _: Position,
    ) -> Result<Option<Box<dyn HistoryPieces>>, String> {
        let Some(last) = self.state().audit.as_ref().map(|chain| chain.number) else {
            return Ok(None);
        };
        let rows = self.history.give_catalog_audit(last);
        Ok(Some(Box::new(rows.map_err(|e| e.to_string())?)))
    }

    fn take_history(&self, piece: &[u8]) -> Result<(), String> {
        self.history.take_catalog_audit(piece)
    }

    fn history_taken(&self, _: Position) -> Result<(), String> {
        self.history.sync_audit().map_err(|e| e.to_string())
    }

    fn hash(&self) -> u128 {
        xxhash_rust::xxh3::xxh3_128(&self.state().to_stored().encode_to_vec())
    }
}

struct CatalogCut {
    bytes: Vec<u8>,
    next: usize,
    history: Arc<Store>,
}

impl Cut for CatalogCut {
    fn before(&mut self, manifest: &[u8]) -> Result<(), String> {
        self.history
            .write_catalog(manifest, &self.bytes)
            .and_then(|()| self.history.expire_audit(None, crate::clock::wall()))
            .map_err(|e| e.to_string())
    }

    fn next_chunk(&mut self) -> Option<Vec<u8>> {
        let rest = self.bytes.get(self.next..).filter(|r| !r.is_empty())?;
        let take = rest.len().min(CHUNK_BYTES);
        // the first byte tells the first chunk from those that follow it
        let mut chunk = vec![u8::from(self.next > 0)];
        chunk.extend_from_slice(&rest[..take]);
        self.next += take;
        Some(chunk)
    }

    fn done(self: Box<Self>, _ok: bool) {}
}
