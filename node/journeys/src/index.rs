//! A shard's two in-memory indexes, of [executions](crate::executions::rows) and of [customers](crate::customers::texts).
//!
//! One pass builds both, for all workspaces. After that, only the customers who change are read again. A background [`job`] does
//! this ahead of time on the shard's owner, and each query first does whatever is left, so it never sees an outdated row.

pub(crate) mod job;
mod table;

pub(crate) use table::{Block, Table};

use crate::customers::texts::{self, TextBlock};
use crate::executions::rows::{self, Executions};
use parking_lot::{Mutex, MutexGuard};
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::indexes::Observer;
use sojourn_engine::shard::read::ReadError;
use sojourn_engine::shard::scan;
use std::any::Any;
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Instant;

/// The hashes that are read between two checks of the deadline.
const BATCH: usize = 256;

#[derive(Default)]
pub(crate) struct Indexes {
    /// The hashes that have changed since `tables` last took note, and whether each was erased.
    changes: Mutex<HashMap<u64, bool>>,
    tables: Mutex<Tables>,
}

#[derive(Default)]
pub(crate) struct Tables {
    pub executions: Table<Executions>,
    pub customers: Table<TextBlock>,
    /// The last hash that the first pass has covered.
    covered: Option<u64>,
    /// Covered hashes that have to be read again.
    stale: BTreeSet<u64>,
    /// Changes whenever a batch that was read without the lock may have become outdated.
    version: u64,
    /// Whether the job has met an error. It then leaves the work to queries, until one of them gets further.
    has_failed: bool,
}

enum Work {
    /// Continues the first pass at a hash.
    Extend(u64),
    Reread(Vec<u64>),
}

#[derive(Default)]
struct Batch {
    executions: Vec<(u64, rows::Entry)>,
    customers: Vec<(u64, texts::Entry)>,
    /// The hashes whose rows are replaced, in ascending order.
    hashes: Vec<u64>,
    covered: Option<u64>,
}

impl Observer for Indexes {
    fn changed(&self, hash: u64, is_erased: bool) {
        *self.changes.lock().entry(hash).or_default() |= is_erased;
        // If the tables are in use, the next query or round of the job removes the rows.
        if is_erased && let Some(mut tables) = self.tables.try_lock() {
            tables.remove(&[hash]);
        }
    }
}

impl Indexes {
    /// Returns a shard's indexes, which start empty.
    pub fn of(shard: &Shard) -> Arc<Indexes> {
        let mut state = shard.context.state.lock();
        let known = state
            .indexes
            .clone()
            .map(|known| known as Arc<dyn Any + Send + Sync>);
        let indexes: Arc<Indexes> = known
            .and_then(|known| known.downcast().ok())
            .unwrap_or_default();
        state.indexes = Some(indexes.clone());
        indexes
    }

    /// Brings the tables up to date, as far as `until` allows. This blocks.
    ///
    /// # Errors
    /// A customer cannot be read.
    pub fn current(
        &self,
        shard: &Shard,
        until: Instant,
    ) -> Result<MutexGuard<'_, Tables>, ReadError> {
        let mut tables = self.tables.lock();
        self.take_changes(&mut tables);
        while let Some(work) = tables.work() {
            tables.insert(work.read(shard)?);
            if tables.unread().is_none() || Instant::now() >= until {
                break;
            }
            // Concurrent queries take turns at the same work, and each can stop at its own deadline.
            MutexGuard::bump(&mut tables);
        }
        let outdated = Vec::from_iter(tables.stale.iter().copied());
        tables.remove(&outdated);
        Ok(tables)
    }

    /// Marks the changed customers as stale, and returns their number.
    fn take_changes(&self, tables: &mut Tables) -> usize {
        let changes = std::mem::take(&mut *self.changes.lock());
        for (&hash, &is_erased) in &changes {
            if is_erased {
                tables.remove(&[hash]);
            }
            if Some(hash) <= tables.covered {
                tables.stale.insert(hash);
            }
        }
        tables.version += 1;
        changes.len()
    }
}

impl Tables {
    /// The first hash that may lack rows, if time ran out.
    pub fn unread(&self) -> Option<u64> {
        self.stale.first().copied().or(self.uncovered())
    }

    fn uncovered(&self) -> Option<u64> {
        self.covered.map_or(Some(0), |last| last.checked_add(1))
    }

    fn work(&self) -> Option<Work> {
        let stale = || Work::Reread(self.stale.iter().take(BATCH).copied().collect());
        self.unread()
            .map(|_| self.uncovered().map_or_else(stale, Work::Extend))
    }

    fn insert(&mut self, batch: Batch) {
        self.executions.replace(&batch.hashes, batch.executions);
        self.customers.replace(&batch.hashes, batch.customers);
        for hash in &batch.hashes {
            self.stale.remove(hash);
        }
        self.covered = self.covered.max(batch.covered);
        self.version += 1;
        self.has_failed = false;
    }

    fn remove(&mut self, hashes: &[u64]) {
        self.executions.replace(hashes, Vec::new());
        self.customers.replace(hashes, Vec::new());
        self.version += 1;
    }
}

impl Work {
    fn read(self, shard: &Shard) -> Result<Batch, ReadError> {
        let mut batch = Batch::default();
        let mut read = |first: u64, last: u64| {
            rows::read(shard, first..=last, &mut batch.executions)?;
            texts::read(shard, first..=last, &mut batch.customers)
        };
        match self {
            Work::Extend(first) => {
                let (slots, next) = scan::slots(shard, first..=u64::MAX, BATCH);
                let last = next.map_or(u64::MAX, |next| next - 1);
                read(first, last)?;
                batch.hashes = slots.into_iter().map(|(hash, _)| hash).collect();
                batch.covered = Some(last);
            }
            Work::Reread(hashes) => {
                // If at least half of a range has changed, reading all of it is cheaper than a seek for each hash.
                if let [first, .., last] = hashes[..]
                    && scan::slots(shard, first..=last, 2 * hashes.len())
                        .1
                        .is_none()
                {
                    read(first, last)?;
                } else {
                    hashes.iter().try_for_each(|hash| read(*hash, *hash))?;
                }
                batch.hashes = hashes;
            }
        }
        Ok(batch)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sojourn_journey::customer::Customer;
    use sojourn_journey::signal::Identifier;

    #[test]
    fn an_erasure_removes_only_its_own_row_and_voids_a_batch_in_progress() {
        let (indexes, hashes) = (Indexes::default(), vec![1, 2, 3]);
        let customer = Customer::new(Identifier::new("id", "ann").unwrap());
        let entries = hashes
            .iter()
            .map(|hash| (*hash, texts::Entry::new("shop", &customer)));
        indexes.tables.lock().insert(Batch {
            customers: entries.collect(),
            hashes,
            covered: Some(u64::MAX),
            ..Batch::default()
        });
        let version = indexes.tables.lock().version;
        indexes.changed(1, true);
        let mut tables = indexes.tables.lock();
        assert_eq!(tables.customers.blocks[0].hashes(), [2, 3]);
        assert_ne!(tables.version, version);

        // These arrive during a query.
        indexes.changed(3, true);
        indexes.changed(3, false);
        indexes.take_changes(&mut tables);
        assert_eq!(tables.customers.blocks[0].hashes(), [2]);
    }
}
