//! A compact row for each execution, with the fields that are counted and sorted by. Ended
//! broadcasts are in a [`EndedBroadcastSummary`] instead, and a [`Selection`] covers both.

use super::filter::Filter;
use super::list::{ListPosition, visit_executions, visit_executions_in_hash_range};
use super::read_error_status;
use crate::index::{
    Block, EndedBroadcastSummary, ExecutionIndexRow, IndexPart, Indexes, RecipientGroup,
    RowLayouts, RowValues, Table,
};
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::filter::{ExecutionTimes, FilterableState};
use sojourn_engine::shard::queries::read::ReadError;
use sojourn_journey::customers::broadcast::broadcast_of_journey;
use sojourn_journey::data::identifier::slot_hash;
use sojourn_journey::executions::execution::Execution;
use std::collections::HashMap;
use std::ops::{Range, RangeInclusive};
use std::sync::Arc;
use std::time::Instant;
use tonic::Status;

/// The executions of consecutive customers. To the [`Table`], each customer is one row.
#[derive(Default)]
pub(crate) struct ExecutionBlock {
    hashes: Vec<u64>,
    /// Where each customer's executions start in `packed`.
    offsets: Vec<u32>,
    packed: Vec<u8>,
}

impl ExecutionBlock {
    /// Where a customer's executions start, or the end of the block after its last customer.
    fn offset(&self, customer: usize) -> usize {
        self.offsets.get(customer).map_or(self.packed.len(), |offset| *offset as usize)
    }

    pub fn for_each_row(&self, layouts: &RowLayouts, mut visit: impl FnMut(ExecutionIndexRow<'_>)) {
        let mut unread = self.packed.as_slice();
        for (customer, hash) in self.hashes.iter().enumerate() {
            let bytes_after_customer = self.packed.len() - self.offset(customer + 1);
            while unread.len() > bytes_after_customer {
                visit(layouts.read_row(*hash, &mut unread));
            }
        }
    }
}

/// An execution's row before it is added to a block.
pub(crate) struct ExecutionEntry {
    id: ListPosition,
    /// The workspace, and the state in it.
    state: (String, FilterableState<String>),
    times: ExecutionTimes,
    /// Whether the execution belongs in the [`EndedBroadcastSummary`].
    pub is_ended_broadcast: bool,
}

impl ExecutionEntry {
    pub fn into_group(self, shared: &mut Dictionaries) -> RecipientGroup {
        RecipientGroup::new(shared.states.intern(self.state), self.id.2, &self.times)
    }
}

fn to_index_entry(workspace: &str, place: ListPosition, e: &Execution) -> (u64, ExecutionEntry) {
    let times = ExecutionTimes::from_execution(e);
    // The summary stores neither deadlines nor IDs from before a merge.
    let fits_summary = times.recorded_end_time().is_some()
        && times.earliest_deadline().is_none()
        && e.origin.is_none();
    let entry = ExecutionEntry {
        is_ended_broadcast: fits_summary && broadcast_of_journey(&e.journey).is_some(),
        id: execution_id_as_position(workspace, place, e),
        state: (workspace.to_owned(), FilterableState::from_execution(e)),
        times,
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
    visit_executions_in_hash_range(shard, filter, hashes, |workspace, place, e| {
        to.push(to_index_entry(workspace, place, e))
    })
}

impl Block for ExecutionBlock {
    type Entry = ExecutionEntry;
    type Shared = Dictionaries;

    fn bytes(&self) -> usize {
        size_of_val(self.hashes.as_slice())
            + size_of_val(self.offsets.as_slice())
            + self.packed.len()
    }

    fn add(&mut self, hash: u64, entry: ExecutionEntry, shared: &mut Dictionaries) {
        if self.hashes.last() != Some(&hash) {
            self.hashes.push(hash);
            self.offsets.push(self.packed.len() as u32);
        }

        let journey_slot = slot_hash(&entry.state.1.journey, None);
        let state = shared.states.intern(entry.state);
        let values = RowValues { hash, state, journey_slot, id: entry.id, times: entry.times };
        shared.layouts.write_row(values, &mut self.packed);
    }

    fn hashes(&self) -> &[u64] {
        &self.hashes
    }

    fn copy_rows(&mut self, from: &ExecutionBlock, customers: Range<usize>) {
        let bytes = from.offset(customers.start)..from.offset(customers.end);
        let old_start = bytes.start as u32;
        let new_start = self.packed.len() as u32;
        let offsets = from.offsets[customers.clone()].iter();

        self.offsets.extend(offsets.map(|offset| offset - old_start + new_start));
        self.hashes.extend_from_slice(&from.hashes[customers]);
        self.packed.extend_from_slice(&from.packed[bytes]);
    }
}

/// The values to which a table's rows refer by number.
#[derive(Default)]
pub(crate) struct Dictionaries {
    states: DistinctStates,
    pub layouts: RowLayouts,
}

impl Dictionaries {
    /// Whether each state matches a filter, by the state's number.
    pub fn matching_states(&self, filter: &Filter) -> Vec<bool> {
        let states = self.states.all.iter().zip(&self.states.workspaces);
        states
            .map(|(one, workspace)| filter.covers_workspace(workspace) && filter.matches_state(one))
            .collect()
    }
}

/// The distinct states in a table. There are few, however many executions there are.
#[derive(Default)]
struct DistinctStates {
    all: Vec<FilterableState<String>>,
    /// The workspace of each state.
    workspaces: Vec<String>,
    numbers: HashMap<(String, FilterableState<String>), u32>,
}

impl DistinctStates {
    /// Returns the number of a workspace's state, and adds the state if it is new.
    fn intern(&mut self, state: (String, FilterableState<String>)) -> u32 {
        *self.numbers.entry(state).or_insert_with_key(|(workspace, state)| {
            self.workspaces.push(workspace.clone());
            self.all.push(state.clone());
            self.all.len() as u32 - 1
        })
    }
}

/// An execution's ID as a list position.
pub(super) fn execution_id_as_position(
    workspace: &str,
    place: ListPosition,
    execution: &Execution,
) -> ListPosition {
    let id = execution.origin.as_ref().map(|_| execution.id(workspace));
    id.map_or(place, |id| (id.customer, id.slot, id.run))
}

/// The executions of one shard that match a filter.
pub(super) struct Selection<'a> {
    table: &'a Table<ExecutionBlock>,
    broadcasts: &'a EndedBroadcastSummary,
    shard: &'a Shard,
    until: Instant,
    filter: &'a Filter,
    /// Whether time ran out before all executions were read.
    pub is_partial: bool,
}

impl Selection<'_> {
    /// The states that rows refer to, including those of other workspaces.
    pub fn distinct_states(&self) -> &[FilterableState<String>] {
        &self.table.shared.states.all
    }

    /// Whether each of the [distinct states](Self::distinct_states) matches the filter.
    fn matching_states(&self) -> Vec<bool> {
        self.table.shared.matching_states(self.filter)
    }

    pub fn is_out_of_time(&self) -> bool {
        Instant::now() >= self.until
    }

    /// Counts all matching executions. `add` gets a state, times, and how many executions have
    /// them. The times of ended executions may be approximate, but are on the right side of each of
    /// the `boundaries`. Returns whether the count is complete.
    pub fn count(
        &self,
        boundaries: &[i64],
        mut add: impl FnMut(usize, &ExecutionTimes, u64),
    ) -> Result<bool, ReadError> {
        self.for_each_row(|row, times| add(row.state(), times, 1));

        let mut all_boundaries = self.filter.period_boundaries();
        all_boundaries.extend_from_slice(boundaries);
        let mut is_complete = !self.is_partial;
        for (group, block) in self.candidate_groups() {
            let state = group.state as usize;
            if !group.straddles_boundary(&all_boundaries) {
                add(state, &group.earliest_times(), group.member_count());
            } else if self.is_out_of_time() {
                is_complete = false;
            } else {
                for hash in group.member_hashes(block) {
                    if let Some((_, times)) = self.read_matching_member(group, hash)? {
                        add(state, &times, 1);
                    }
                }
            }
        }
        Ok(is_complete)
    }

    /// The groups of ended broadcast executions that may match, each with its block's hashes.
    pub fn candidate_groups(&self) -> Vec<(&RecipientGroup, &[u64])> {
        let is_wanted = self.matching_states();
        let boundaries = self.filter.period_boundaries();
        self.broadcasts
            .groups()
            .filter(|(group, _)| is_wanted[group.state as usize])
            .filter(|(group, _)| {
                group.straddles_boundary(&boundaries)
                    || self.filter.matches_times(&group.earliest_times())
            })
            .collect()
    }

    /// Reads the ID and exact times of a group's member, if it matches the filter.
    pub fn read_matching_member(
        &self,
        group: &RecipientGroup,
        hash: u64,
    ) -> Result<Option<(ListPosition, ExecutionTimes)>, ReadError> {
        let journey = &self.distinct_states()[group.state as usize].journey;
        let broadcast = Filter::for_journey(&self.filter.workspace, journey);
        let mut found = None;
        visit_executions_in_hash_range(
            self.shard,
            &broadcast,
            hash..=hash,
            |_, place, execution| {
                if execution.run == group.run && self.filter.matches_execution(execution) {
                    found = Some((place, ExecutionTimes::from_execution(execution)));
                }
            },
        )?;
        Ok(found)
    }

    /// Visits the matching executions, apart from those in [groups](Self::candidate_groups).
    pub fn for_each_row(&self, mut visit: impl FnMut(ExecutionIndexRow<'_>, &ExecutionTimes)) {
        let is_wanted = self.matching_states();
        if !is_wanted.contains(&true) {
            return;
        }
        let has_times = self.filter.has_times();
        for block in &self.table.blocks {
            block.for_each_row(&self.table.shared.layouts, |row| {
                if !is_wanted[row.state()] {
                    return;
                }
                let times = row.times();
                if !has_times || self.filter.matches_times(&times) {
                    visit(row, &times);
                }
            });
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
    query: impl FnOnce(&Selection<'_>) -> Result<T, ReadError>,
) -> Result<T, Status> {
    let indexes = Indexes::for_shard(shard);
    let part = if filter.may_have_ended() { IndexPart::Executions } else { IndexPart::Running };
    // The scan reports any error, unless it concerns only another workspace.
    if filter.can_use_index()
        && let Ok(tables) = indexes.refresh_tables(shard, part, until)
    {
        let selection = Selection {
            table: &tables.executions,
            broadcasts: &tables.broadcasts,
            shard,
            until,
            filter,
            is_partial: tables.first_unread_hash(part).is_some(),
        };
        return query(&selection).map_err(|e| read_error_status(&e));
    }

    let mut table = Table::<ExecutionBlock>::default();
    let mut rows = ExecutionBlock::default();
    let stopped = visit_executions(shard, filter, None, until, |place, execution| {
        let (hash, entry) = to_index_entry(&filter.workspace, place, execution);
        rows.add(hash, entry, &mut table.shared);
        true
    });
    table.blocks.push(rows);
    let selection = Selection {
        table: &table,
        broadcasts: &EndedBroadcastSummary::default(),
        shard,
        until,
        filter,
        is_partial: stopped.map_err(|e| read_error_status(&e))?.is_some(),
    };
    query(&selection).map_err(|e| read_error_status(&e))
}
