//! Rebuilds the catalogue from the history of a restored cluster, because backups do not contain
//! it.

use super::{SHAPE_CACHE_SLOTS, SignalTypes, describe};
use prost::Message;
use sojourn_engine::convert::signal::signal_from_stored;
use sojourn_engine::shard::queries::read::records_while;
use sojourn_engine::shard::replica::machine::ShardMachine;
use sojourn_journey::customers::notice::is_internal;
use sojourn_proto::stored::{self, cause::Cause};
use std::io;
use std::path::Path;
use std::sync::Arc;

/// A catalogue that is being rebuilt.
pub struct Rebuild {
    catalogue: Arc<SignalTypes>,
    /// Shapes, and the latest time at which each was seen. Older signals of that shape add nothing.
    newest: Vec<(u64, i64)>,
}

impl Rebuild {
    /// Starts the catalogue of a new data directory.
    pub fn new(dir: &Path) -> Rebuild {
        Rebuild { catalogue: SignalTypes::open(dir, None), newest: vec![(0, 0); SHAPE_CACHE_SLOTS] }
    }

    /// Adds a shard's recorded signals. Blocks. Damaged history is skipped, because it must not
    /// prevent a restore.
    pub fn add(&mut self, shard: &ShardMachine) {
        let hashes = Vec::from_iter(shard.state.lock().buckets.iter().map(|(hash, _)| *hash));
        for hash in hashes {
            let read = records_while(shard, hash, 0, |record| {
                if let Ok(decision) = stored::Decision::decode(record.bytes) {
                    self.add_decision(decision);
                }
                Ok(true)
            });
            if let Err(error) = read {
                tracing::warn!(%error, "a customer's signals are missing from the signal catalogue");
            }
        }
    }

    /// Adds the types that were discarded, which history cannot show.
    pub fn merge(&mut self, discarded: stored::SeenSignals) {
        self.catalogue.store.lock().merge(discarded);
    }

    fn add_decision(&mut self, decision: stored::Decision) {
        // Of the internal signals, only customer imports come from outside.
        if let Some(Cause::Signal(sent)) = decision.cause.and_then(|cause| cause.cause)
            && let Ok(signal) = signal_from_stored(sent.clone())
            && (!is_internal(&signal.kind) || !signal.attributes.is_empty())
        {
            let origin = u64::from(describe::is_imported(&sent));
            let shape = describe::shape_hash(&decision.workspace, &signal) ^ origin;
            let newest = &mut self.newest[shape as usize % SHAPE_CACHE_SLOTS];
            if newest.0 != shape || newest.1 < decision.at {
                *newest = (shape, decision.at);
                let seen = describe::to_seen_type(&signal, &sent, decision.at);
                self.catalogue.store.lock().add(&decision.workspace, seen);
            }
        }
    }

    /// Writes the catalogue without example values, which may mention a customer who has been
    /// erased.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn finish(self) -> io::Result<()> {
        for workspace in self.catalogue.workspaces() {
            self.catalogue.store.lock().forget_examples(&workspace, i64::MAX);
        }
        self.catalogue.write()
    }
}
