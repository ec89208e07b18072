//! Narrows a scan to the customers who may be in its result. The scan still checks each of them, so
//! the result is the same as without the index.

use super::{Block as _, IndexPart, Indexes, Tables};
use crate::customers::texts::{SearchColumn, audience_symbol};
use crate::executions::filter::Filter;
use memchr::memmem::Finder;
use sojourn_engine::audience::has_entry_for_every_member;
use sojourn_engine::history::stream_index::workspace_hash;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::scan::HashRanges;
use sojourn_journey::customers::audience::{AudienceKey, Audiences};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// After this many candidates, the scan reads everyone. They fill several pages, and each page asks
/// the index again.
const MAX_CANDIDATES_PER_SHARD: usize = 4_096;
/// How long a scan spends on updating the index. The changed customers who are left then become
/// candidates.
const REFRESH_TIME_LIMIT: Duration = Duration::from_millis(50);

/// The lowest hashes that a scan has to read.
struct Candidates {
    from: u64,
    hashes: BTreeSet<u64>,
    /// Every hash from this one on has to be read.
    rest: Option<u64>,
}

impl Candidates {
    /// Whether any of these sorted hashes could still be added.
    fn overlaps(&self, hashes: &[u64]) -> bool {
        hashes.last().is_some_and(|last| *last >= self.from)
            && self.rest.is_none_or(|rest| hashes[0] < rest)
    }

    fn add(&mut self, hash: u64) {
        if self.overlaps(&[hash]) {
            self.hashes.insert(hash);
        }
        if self.hashes.len() > MAX_CANDIDATES_PER_SHARD {
            self.rest = self.hashes.pop_last();
        }
    }
}

/// The parts of a shard, from a hash on, that hold all members of the named audiences. This blocks.
pub(crate) fn ranges_of_members(
    shard: &Shard,
    workspace: &str,
    audiences: &Audiences,
    names: &[&str],
    from: u64,
) -> HashRanges {
    let has_entries =
        |name: &&str| has_entry_for_every_member(&shard.context, workspace, audiences, name);
    if !names.iter().all(has_entries) {
        return HashRanges::all();
    }

    let workspace = workspace_hash(workspace.as_bytes());
    narrow(shard, IndexPart::Customers, from, |tables, candidates| {
        for name in names {
            let symbol = audience_symbol(AudienceKey::from_name(name)).to_string();
            let needle = Finder::new(&symbol);
            for block in &tables.customers.blocks {
                if candidates.overlaps(block.hashes()) {
                    block.search(workspace, SearchColumn::Audiences, &needle, |row, _| {
                        candidates.add(block.hashes()[row]);
                    });
                }
            }
        }
    })
}

/// The parts of a shard, from a hash on, that hold all executions that match a filter. This blocks.
pub(crate) fn ranges_of_executions(shard: &Shard, filter: &Filter, from: u64) -> HashRanges {
    if filter.journeys().is_empty() {
        return HashRanges::all();
    }

    let part = if filter.may_have_ended() { IndexPart::Executions } else { IndexPart::Running };
    narrow(shard, part, from, |tables, candidates| {
        let is_wanted = tables.executions.shared.matching_states(filter);
        if !is_wanted.contains(&true) {
            return;
        }

        for block in &tables.executions.blocks {
            if candidates.overlaps(block.hashes()) {
                block.for_each_row(&tables.executions.shared.layouts, |row| {
                    if is_wanted[row.state()] {
                        candidates.add(row.hash);
                    }
                });
            }
        }
        for (group, block) in tables.broadcasts.groups() {
            if is_wanted[group.state as usize] && candidates.overlaps(block) {
                group.member_hashes(block).for_each(|hash| candidates.add(hash));
            }
        }
    })
}

/// Covers the customers whom `find` adds, and those whose rows are outdated.
fn narrow(
    shard: &Shard,
    part: IndexPart,
    from: u64,
    find: impl FnOnce(&Tables, &mut Candidates),
) -> HashRanges {
    let indexes = Indexes::for_shard(shard);
    let until = Instant::now() + REFRESH_TIME_LIMIT;
    // The scan reports any error, unless it concerns only another workspace.
    let Ok(tables) = indexes.refresh_tables(shard, part, until) else { return HashRanges::all() };

    let progress = &tables.progress[part as usize];
    let rest = progress.first_uncovered_hash();
    let mut candidates = Candidates { from, hashes: BTreeSet::new(), rest };
    for hash in progress.stale.range(from..).take(MAX_CANDIDATES_PER_SHARD + 1) {
        candidates.add(*hash);
    }
    find(&tables, &mut candidates);
    drop(tables);

    HashRanges::covering(shard, &Vec::from_iter(candidates.hashes), candidates.rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_hash_is_a_candidate_or_in_the_rest_whatever_the_order_of_adding() {
        let count = 3 * MAX_CANDIDATES_PER_SHARD as u64;
        let ascending = Vec::from_iter(0..count);
        let descending = Vec::from_iter((0..count).rev());
        for hashes in [ascending, descending] {
            let mut candidates = Candidates { from: 10, hashes: BTreeSet::new(), rest: None };
            hashes.into_iter().for_each(|hash| candidates.add(hash));

            let rest = 10 + MAX_CANDIDATES_PER_SHARD as u64;
            assert_eq!(candidates.rest, Some(rest));
            assert!(candidates.hashes.into_iter().eq(10..rest));
        }
    }
}
