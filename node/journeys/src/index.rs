//! A shard's two in-memory indexes, of [executions](crate::executions::rows) and of
//! [customers](crate::customers::texts).
//!
//! A first pass builds each, for all workspaces. After that, only the customers who change are read
//! again. A background [`job`] does this ahead of time on the shard's owner. Each query first does
//! whatever is left of the [`IndexPart`] that it needs, so it never sees an outdated row. Scans use
//! the indexes only to choose their [`candidates`].

mod broadcasts;
pub(crate) mod candidates;
pub(crate) mod job;
mod packed;
mod table;

pub(crate) use broadcasts::{EndedBroadcastSummary, RecipientGroup};
pub(crate) use packed::{ExecutionIndexRow, RowLayouts, RowValues};
pub(crate) use table::{Block, Table};

use crate::customers::texts::{self, TextBlock};
use crate::executions::filter::Filter;
use crate::executions::rows::{self, ExecutionBlock};
use parking_lot::{Mutex, MutexGuard};
use sojourn_engine::hashing::HashMap;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::indexes::Observer;
use sojourn_engine::shard::queries::read::ReadError;
use sojourn_engine::shard::queries::scan;
use std::any::Any;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

/// The rows that a query needs. It does not wait for any others.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum IndexPart {
    /// Active and held executions, which are read from memory.
    Running,
    /// All executions. The ended ones are on disk, and can far outnumber the others.
    Executions,
    Customers,
}

impl IndexPart {
    /// The number of hashes to read between two checks of the deadline.
    fn batch_size(self) -> usize {
        match self {
            IndexPart::Running => 1_024,
            IndexPart::Executions | IndexPart::Customers => 256,
        }
    }
}

#[derive(Default)]
pub(crate) struct Indexes {
    /// The hashes that have changed since `tables` last took note, and whether each was erased.
    changes: Mutex<HashMap<u64, bool>>,
    tables: Mutex<Tables>,
}

#[derive(Default)]
pub(crate) struct Tables {
    pub executions: Table<ExecutionBlock>,
    /// The ended executions of broadcasts, which have no rows in `executions`.
    pub broadcasts: EndedBroadcastSummary,
    pub customers: Table<TextBlock>,
    /// Indexed by [`IndexPart`]. `Running` is never behind `Executions`, so it never replaces a
    /// complete set of rows.
    progress: [IndexProgress; 3],
    /// Changes whenever a batch that was read without the lock may have become outdated.
    version: u64,
    /// Whether the job has met an error. It then leaves the work to queries, until one of them gets
    /// further.
    has_failed: bool,
}

#[derive(Default)]
struct IndexProgress {
    /// The last hash that the first pass has covered.
    covered: Option<u64>,
    /// Covered hashes that have to be read again.
    stale: BTreeSet<u64>,
}

enum IndexWork {
    /// Continues the first pass at a hash.
    Extend(u64),
    Reread(Vec<u64>),
}

#[derive(Default)]
struct RowBatch {
    executions: Vec<(u64, rows::ExecutionEntry)>,
    customers: Vec<(u64, texts::TextEntry)>,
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
    pub fn for_shard(shard: &Shard) -> Arc<Indexes> {
        let mut state = shard.context.state.lock();
        let known = state.indexes.clone().map(|known| known as Arc<dyn Any + Send + Sync>);
        let indexes: Arc<Indexes> =
            known.and_then(|known| known.downcast().ok()).unwrap_or_default();
        state.indexes = Some(indexes.clone());
        indexes
    }

    /// Brings a part of the tables up to date, as far as `until` allows. This blocks.
    ///
    /// # Errors
    /// A customer cannot be read.
    pub fn refresh_tables(
        &self,
        shard: &Shard,
        part: IndexPart,
        until: Instant,
    ) -> Result<MutexGuard<'_, Tables>, ReadError> {
        let mut tables = self.tables.lock();
        self.mark_changed_as_stale(&mut tables);
        while let Some(work) = tables.next_work(part) {
            tables.insert(part, work.read(shard, part)?);
            if tables.first_unread_hash(part).is_none() || Instant::now() >= until {
                break;
            }
            // Concurrent queries take turns at the same work, and each can stop at its own
            // deadline.
            MutexGuard::bump(&mut tables);
        }
        tables.remove_outdated(part);
        Ok(tables)
    }

    /// Marks the changed customers as stale, and returns their number.
    fn mark_changed_as_stale(&self, tables: &mut Tables) -> usize {
        let changes = std::mem::take(&mut *self.changes.lock());
        for (&hash, &is_erased) in &changes {
            if is_erased {
                tables.remove(&[hash]);
            }
            for progress in &mut tables.progress {
                if Some(hash) <= progress.covered {
                    progress.stale.insert(hash);
                }
            }
        }
        tables.version += 1;
        changes.len()
    }
}

impl IndexProgress {
    fn first_uncovered_hash(&self) -> Option<u64> {
        self.covered.map_or(Some(0), |last| last.checked_add(1))
    }

    fn advance(&mut self, batch: &RowBatch) {
        for hash in &batch.hashes {
            self.stale.remove(hash);
        }
        self.covered = self.covered.max(batch.covered);
    }
}

impl Tables {
    /// The first hash that may lack rows, if time ran out.
    pub fn first_unread_hash(&self, part: IndexPart) -> Option<u64> {
        let progress = &self.progress[part as usize];
        progress.stale.first().copied().or(progress.first_uncovered_hash())
    }

    fn bytes(&self) -> usize {
        let executions = self.executions.bytes() + self.executions.shared.layouts.bytes();
        executions + self.broadcasts.bytes() + self.customers.bytes()
    }

    /// Whether every first pass has finished.
    fn is_built(&self) -> bool {
        self.progress.iter().all(|part| part.first_uncovered_hash().is_none())
    }

    /// The number of customers that have to be read again.
    fn backlog(&self) -> usize {
        self.progress.iter().map(|part| part.stale.len()).max().unwrap_or(0)
    }

    /// The part that the job works on next.
    fn part_furthest_behind(&self) -> IndexPart {
        std::cmp::max_by_key(IndexPart::Customers, IndexPart::Executions, |part| {
            let progress = &self.progress[*part as usize];
            (progress.first_uncovered_hash().is_some(), progress.stale.len())
        })
    }

    fn next_work(&self, part: IndexPart) -> Option<IndexWork> {
        let progress = &self.progress[part as usize];
        let stale = progress.stale.iter().take(part.batch_size());
        let reread = || IndexWork::Reread(stale.copied().collect());
        self.first_unread_hash(part)
            .map(|_| progress.first_uncovered_hash().map_or_else(reread, IndexWork::Extend))
    }

    fn insert(&mut self, part: IndexPart, mut batch: RowBatch) {
        self.has_failed &= part != self.part_furthest_behind();
        self.progress[part as usize].advance(&batch);
        if part == IndexPart::Executions {
            self.progress[IndexPart::Running as usize].advance(&batch);
            self.move_broadcasts_to_summary(&mut batch);
        }
        match part {
            IndexPart::Customers => self.customers.replace(&batch.hashes, batch.customers),
            IndexPart::Running | IndexPart::Executions => {
                self.executions.replace(&batch.hashes, batch.executions)
            }
        }
        self.version += 1;
    }

    fn move_broadcasts_to_summary(&mut self, batch: &mut RowBatch) {
        let ended = batch.executions.extract_if(.., |(_, entry)| entry.is_ended_broadcast);
        let mut ended = Vec::from_iter(ended).into_iter().peekable();

        // Replacing one customer at a time keeps the summary's blocks as they are.
        for &hash in &batch.hashes {
            self.broadcasts.remove(&[hash]);
            while let Some((customer, entry)) = ended.next_if(|(customer, _)| *customer <= hash) {
                if customer == hash {
                    self.broadcasts.add(hash, entry.into_group(&mut self.executions.shared));
                }
            }
        }
    }

    /// Removes the rows that were read before their customer's last change.
    fn remove_outdated(&mut self, part: IndexPart) {
        let progress = &self.progress;
        let stale = |part: IndexPart| Vec::from_iter(progress[part as usize].stale.iter().copied());
        if part == IndexPart::Executions {
            self.broadcasts.remove(&stale(part));
        }
        match part {
            IndexPart::Customers => self.customers.replace(&stale(part), Vec::new()),
            IndexPart::Running | IndexPart::Executions => {
                self.executions.replace(&stale(IndexPart::Running), Vec::new())
            }
        }
    }

    fn remove(&mut self, hashes: &[u64]) {
        self.executions.replace(hashes, Vec::new());
        self.broadcasts.remove(hashes);
        self.customers.replace(hashes, Vec::new());
        self.version += 1;
    }
}

impl IndexWork {
    fn read(self, shard: &Shard, part: IndexPart) -> Result<RowBatch, ReadError> {
        let mut batch = RowBatch::default();
        let mut read = |first: u64, last: u64| match part {
            IndexPart::Running => {
                rows::read(shard, &Filter::running(), first..=last, &mut batch.executions)
            }
            IndexPart::Executions => {
                rows::read(shard, &Filter::EVERYTHING, first..=last, &mut batch.executions)
            }
            IndexPart::Customers => texts::read_rows(shard, first..=last, &mut batch.customers),
        };

        match self {
            IndexWork::Extend(first) => {
                let (slots, next) = scan::copy_slots(shard, first..=u64::MAX, part.batch_size());
                let last = next.map_or(u64::MAX, |next| next - 1);
                read(first, last)?;
                batch.hashes = slots.into_iter().map(|(hash, _)| hash).collect();
                batch.covered = Some(last);
            }
            IndexWork::Reread(hashes) => {
                // If at least half of a range has changed, reading all of it is cheaper than a seek
                // for each hash.
                if let [first, .., last] = hashes[..]
                    && scan::copy_slots(shard, first..=last, 2 * hashes.len()).1.is_none()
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
    use sojourn_journey::customers::customer::Customer;
    use sojourn_journey::data::signal::Identifier;

    #[test]
    fn one_part_of_the_index_completes_without_waiting_for_the_others() {
        let indexes = Indexes::default();
        let mut tables = indexes.tables.lock();
        let mut unread_after = |part: IndexPart, hashes: &[u64], covered: Option<u64>| {
            indexes.mark_changed_as_stale(&mut tables);
            let batch = RowBatch { hashes: hashes.to_vec(), covered, ..RowBatch::default() };
            tables.insert(part, batch);
            [IndexPart::Running, IndexPart::Executions, IndexPart::Customers]
                .map(|part| tables.first_unread_hash(part))
        };
        let end = Some(u64::MAX);
        assert_eq!(unread_after(IndexPart::Executions, &[3], Some(4)), [Some(5), Some(5), Some(0)]);
        assert_eq!(unread_after(IndexPart::Running, &[7], end), [None, Some(5), Some(0)]);

        indexes.changed(3, false);
        indexes.changed(7, false);
        assert_eq!(unread_after(IndexPart::Running, &[3], None), [Some(7), Some(3), Some(0)]);
        assert_eq!(unread_after(IndexPart::Executions, &[7], end), [None, Some(3), Some(0)]);
        assert_eq!(unread_after(IndexPart::Customers, &[3, 7], end), [None, Some(3), None]);
        assert_eq!(unread_after(IndexPart::Executions, &[3], None), [None; 3]);
    }

    #[test]
    fn an_erasure_removes_only_its_own_row_and_voids_a_batch_in_progress() {
        let indexes = Indexes::default();
        let hashes = vec![1, 2, 3];
        let customer = Customer::new(Identifier::new("id", "ann").unwrap());
        let entries = hashes.iter().map(|hash| (*hash, texts::TextEntry::new("shop", &customer)));
        indexes.tables.lock().insert(
            IndexPart::Customers,
            RowBatch {
                customers: entries.collect(),
                hashes,
                covered: Some(u64::MAX),
                ..RowBatch::default()
            },
        );
        let version = indexes.tables.lock().version;
        indexes.changed(1, true);
        let mut tables = indexes.tables.lock();
        assert_eq!(tables.customers.blocks[0].hashes(), [2, 3]);
        assert_ne!(tables.version, version);

        // These arrive during a query.
        indexes.changed(3, true);
        indexes.changed(3, false);
        indexes.mark_changed_as_stale(&mut tables);
        assert_eq!(tables.customers.blocks[0].hashes(), [2]);
    }
}
