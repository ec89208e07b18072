//! A compact row for each execution, with the fields that are counted and sorted by.

use super::filter::Filter;
use super::list::{ListPosition, walk, walk_between};
use super::read_error_status;
use crate::index::{Block, IndexPart, Indexes, Table};
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::filter::{ExecutionTimes, FilterableState};
use sojourn_engine::shard::queries::read::ReadError;
use sojourn_journey::executions::execution::Execution;
use std::collections::HashMap;
use std::ops::{Range, RangeInclusive};
use std::sync::Arc;
use std::time::Instant;
use tonic::Status;

/// The rows of consecutive executions.
#[derive(Default)]
pub(crate) struct ExecutionBlock {
    hashes: Vec<u64>,
    ids: Vec<ListPosition>,
    standings: Vec<u32>,
    times: Vec<ExecutionTimes>,
}

/// An execution's row before it is added to a block.
pub(crate) struct ExecutionEntry {
    id: ListPosition,
    standing: (String, FilterableState<String>),
    times: ExecutionTimes,
}

fn entry(workspace: &str, place: ListPosition, e: &Execution) -> (u64, ExecutionEntry) {
    let entry = ExecutionEntry {
        id: id_of(workspace, place, e),
        standing: (workspace.to_owned(), FilterableState::from_execution(e)),
        times: ExecutionTimes::from_execution(e),
    };
    (place.0, entry)
}

/// Reads the rows of a range of hashes.
pub(crate) fn read(
    shard: &Shard,
    filter: &Filter,
    hashes: RangeInclusive<u64>,
    to: &mut Vec<(u64, ExecutionEntry)>,
) -> Result<(), ReadError> {
    walk_between(shard, filter, hashes, |workspace, place, e| to.push(entry(workspace, place, e)))
}

impl Block for ExecutionBlock {
    type Entry = ExecutionEntry;
    type Shared = DistinctStates;

    fn bytes(&self) -> usize {
        self.hashes.len() * size_of::<(u64, ListPosition, u32, ExecutionTimes)>()
    }

    fn add(&mut self, hash: u64, entry: ExecutionEntry, known: &mut DistinctStates) {
        let number =
            known.numbers.entry(entry.standing).or_insert_with_key(|(workspace, standing)| {
                known.workspaces.push(workspace.clone());
                known.all.push(standing.clone());
                known.all.len() as u32 - 1
            });
        self.hashes.push(hash);
        self.ids.push(entry.id);
        self.standings.push(*number);
        self.times.push(entry.times);
    }

    fn hashes(&self) -> &[u64] {
        &self.hashes
    }

    fn copy_rows(&mut self, from: &ExecutionBlock, rows: Range<usize>) {
        self.hashes.extend_from_slice(&from.hashes[rows.clone()]);
        self.ids.extend_from_slice(&from.ids[rows.clone()]);
        self.times.extend_from_slice(&from.times[rows.clone()]);
        self.standings.extend_from_slice(&from.standings[rows]);
    }
}

/// One execution.
#[derive(Clone, Copy)]
pub(super) struct Row<'a> {
    block: &'a ExecutionBlock,
    number: usize,
    /// An index into [`Selection::distinct_states`].
    pub standing: usize,
    pub times: &'a ExecutionTimes,
}

impl Row<'_> {
    /// Where it is now. An adopted execution keeps the ID that it had before the merge.
    pub fn hash(self) -> u64 {
        self.block.hashes[self.number]
    }

    pub fn id(self) -> ListPosition {
        self.block.ids[self.number]
    }
}

/// The distinct standings in a table. There are few, however many executions there are.
#[derive(Default)]
pub(crate) struct DistinctStates {
    all: Vec<FilterableState<String>>,
    /// The workspace of each standing.
    workspaces: Vec<String>,
    numbers: HashMap<(String, FilterableState<String>), u32>,
}

/// An execution's ID as a list position.
pub(super) fn id_of(workspace: &str, place: ListPosition, execution: &Execution) -> ListPosition {
    let id = execution.origin.as_ref().map(|_| execution.id(workspace));
    id.map_or(place, |id| (id.customer, id.slot, id.run))
}

/// The executions of one shard that match a filter.
pub(super) struct Selection<'a> {
    table: &'a Table<ExecutionBlock>,
    filter: &'a Filter,
    /// Whether time ran out before all executions were read.
    pub is_partial: bool,
}

impl Selection<'_> {
    /// The standings that rows refer to, including those of other workspaces.
    pub fn distinct_states(&self) -> &[FilterableState<String>] {
        &self.table.shared.all
    }

    /// Visits the matching executions.
    pub fn for_each(&self, mut visit: impl FnMut(Row<'_>)) {
        let is_wanted: Vec<bool> = self
            .distinct_states()
            .iter()
            .zip(&self.table.shared.workspaces)
            .map(|(one, workspace)| {
                self.filter.covers_workspace(workspace) && self.filter.matches_state(one)
            })
            .collect();
        if !is_wanted.contains(&true) {
            return;
        }
        let has_times = self.filter.has_times();
        for block in &self.table.blocks {
            for (number, standing) in block.standings.iter().enumerate() {
                let standing = *standing as usize;
                let times = &block.times[number];
                if is_wanted[standing] && (!has_times || self.filter.matches_times(times)) {
                    visit(Row { block, number, standing, times });
                }
            }
        }
    }
}

/// Selects from the shard's index, or scans if the filter needs more than a row has. This blocks.
///
/// # Errors
/// A customer cannot be read.
pub(super) fn select<T>(
    shard: &Arc<Shard>,
    filter: &Filter,
    until: Instant,
    query: impl FnOnce(&Selection<'_>) -> T,
) -> Result<T, Status> {
    let indexes = Indexes::for_shard(shard);
    let part = if filter.may_have_ended() { IndexPart::Executions } else { IndexPart::Running };
    // The scan reports any error, unless it concerns only another workspace.
    if filter.can_use_index()
        && let Ok(tables) = indexes.refresh_tables(shard, part, until)
    {
        return Ok(query(&Selection {
            table: &tables.executions,
            filter,
            is_partial: tables.first_unread_hash(part).is_some(),
        }));
    }

    let mut table = Table::<ExecutionBlock>::default();
    let mut rows = ExecutionBlock::default();
    let stopped = walk(shard, filter, None, until, |place, execution| {
        let (hash, entry) = entry(&filter.workspace, place, execution);
        rows.add(hash, entry, &mut table.shared);
        true
    });
    table.blocks.push(rows);
    Ok(query(&Selection {
        table: &table,
        filter,
        is_partial: stopped.map_err(|e| read_error_status(&e))?.is_some(),
    }))
}
