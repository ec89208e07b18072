//! A compact row for each execution, with the fields that are counted and sorted by.

use super::filter::Filter;
use super::list::{ListPosition, walk, walk_between};
use super::unreadable;
use crate::index::{self, Block, Table};
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::filter::{Standing, Times};
use sojourn_engine::shard::indexes::IndexKey;
use sojourn_journey::execution::Execution;
use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Instant;
use tonic::Status;

/// The rows of consecutive executions.
#[derive(Default)]
struct Executions {
    hashes: Vec<u64>,
    ids: Vec<ListPosition>,
    standings: Vec<u32>,
    times: Vec<Times>,
}

impl Executions {
    fn push(&mut self, known: &mut Standings, workspace: &str, place: ListPosition, e: &Execution) {
        let Standings { all, numbers } = known;
        let standing = numbers.entry(Standing::of(e)).or_insert_with_key(|new| {
            all.push(new.clone());
            all.len() as u32 - 1
        });
        self.hashes.push(place.0);
        self.ids.push(id_of(workspace, place, e));
        self.standings.push(*standing);
        self.times.push(Times::of(e));
    }
}

impl Block for Executions {
    type Shared = Standings;

    fn hashes(&self) -> &[u64] {
        &self.hashes
    }

    fn copy_rows(&mut self, from: &Executions, rows: Range<usize>) {
        self.hashes.extend_from_slice(&from.hashes[rows.clone()]);
        self.ids.extend_from_slice(&from.ids[rows.clone()]);
        self.times.extend_from_slice(&from.times[rows.clone()]);
        self.standings.extend_from_slice(&from.standings[rows]);
    }
}

/// One execution.
#[derive(Clone, Copy)]
pub(super) struct Row<'a> {
    block: &'a Executions,
    number: usize,
    /// An index into [`Selection::standings`].
    pub standing: usize,
    pub times: &'a Times,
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
struct Standings {
    all: Vec<Standing<String>>,
    numbers: HashMap<Standing<String>, u32>,
}

/// An execution's ID as a list position.
pub(super) fn id_of(workspace: &str, place: ListPosition, execution: &Execution) -> ListPosition {
    let id = execution.origin.as_ref().map(|_| execution.id(workspace));
    id.map_or(place, |id| (id.customer, id.slot, id.run))
}

/// The executions of one shard that match a filter.
pub(super) struct Selection<'a> {
    table: &'a Table<Executions>,
    filter: &'a Filter,
}

impl Selection<'_> {
    /// Whether time ran out before all executions were read.
    pub fn is_partial(&self) -> bool {
        self.table.unread.is_some()
    }

    pub fn standings(&self) -> &[Standing<String>] {
        &self.table.shared.all
    }

    /// Visits the matching executions.
    pub fn each(&self, mut visit: impl FnMut(Row<'_>)) {
        let standings = self.standings().iter();
        let is_wanted: Vec<bool> = standings.map(|one| self.filter.standing(one)).collect();
        if !is_wanted.contains(&true) {
            return;
        }
        let has_times = self.filter.has_times();
        for block in &self.table.blocks {
            for (number, standing) in block.standings.iter().enumerate() {
                let (standing, times) = (*standing as usize, &block.times[number]);
                if is_wanted[standing] && (!has_times || self.filter.times(times)) {
                    visit(Row {
                        block,
                        number,
                        standing,
                        times,
                    });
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
    let workspace = &filter.workspace;
    if !filter.fits_rows() {
        let (mut table, mut rows) = (Table::<Executions>::default(), Executions::default());
        let stopped = walk(shard, filter, None, until, |place, execution| {
            rows.push(&mut table.shared, workspace, place, execution);
            true
        });
        table.push(&rows);
        table.unread = stopped.map_err(|e| unreadable(&e))?.map(|place| place.0);
        let table = &table;
        return Ok(query(&Selection { table, filter }));
    }
    // Ended executions are on disk, and can far outnumber the others.
    let (name, indexed) = match filter.may_have_ended() {
        true => ("executions", Filter::all(workspace)),
        false => ("running executions", Filter::running(workspace)),
    };
    let key = IndexKey {
        workspace: workspace.clone(),
        name,
        is_personal: false,
    };
    let read = |hashes, rows: &mut Executions, standings: &mut Standings| {
        walk_between(shard, &indexed, hashes, |place, execution| {
            rows.push(standings, workspace, place, execution);
        })
    };
    let query = |table: &Table<Executions>| query(&Selection { table, filter });
    index::query(shard, key, until, &read, query).map_err(|e| unreadable(&e))
}
