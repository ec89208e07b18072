//! The erasures with work left. Background jobs read them several times a second, so they are kept
//! decoded.

use sojourn_proto::stored::Erasure;
use std::sync::Arc;

/// A chunk of [`OpenErasures`] is split when it exceeds this many erasures.
const MAX_ERASURES_PER_CHUNK: usize = if cfg!(test) { 4 } else { 512 };

/// Erasures sorted by ID, in non-empty chunks (runs). Clones share the chunks, so a change copies
/// only one.
#[derive(Clone, Debug, Default)]
pub(super) struct OpenErasures(Vec<Arc<Vec<Arc<Erasure>>>>);

impl OpenErasures {
    pub fn iter(&self) -> impl Iterator<Item = &Erasure> {
        self.0.iter().flat_map(|run| run.iter()).map(|erasure| &**erasure)
    }

    /// The index of the chunk in which `id` belongs, and the result of searching it; `None` if
    /// there are no chunks.
    fn find(&self, id: &str) -> Option<(usize, Result<usize, usize>)> {
        let run = self.0.get(1..)?.partition_point(|run| *run[0].id <= *id);
        Some((run, self.0[run].binary_search_by_key(&id, |e| &e.id)))
    }

    pub fn insert(&mut self, erasure: Erasure) {
        let Some((number, position)) = self.find(&erasure.id) else {
            return self.0.push(Arc::new(vec![Arc::new(erasure)]));
        };
        let run = Arc::make_mut(&mut self.0[number]);
        match position {
            Ok(at) => run[at] = Arc::new(erasure),
            Err(at) => run.insert(at, Arc::new(erasure)),
        }
        if run.len() > MAX_ERASURES_PER_CHUNK {
            let upper = run.split_off(MAX_ERASURES_PER_CHUNK / 2);
            self.0.insert(number + 1, Arc::new(upper));
        }
    }

    pub fn remove(&mut self, id: &str) {
        if let Some((number, Ok(at))) = self.find(id) {
            Arc::make_mut(&mut self.0[number]).remove(at);
            if self.0[number].is_empty() {
                self.0.remove(number);
            }
        }
    }
}
