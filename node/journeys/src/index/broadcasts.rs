//! Summarises the ended executions of broadcasts, which would otherwise add an index row for every
//! recipient of every newsletter.
//!
//! A broadcast enrols its recipients in hash order, so neighbours have nearly the same times. Each
//! [`RecipientGroup`] keeps a bit per recipient and the range of their times. A query reads a
//! group's executions from history only if it must sort them, or a period ends within that range.

use sojourn_engine::shard::queries::filter::ExecutionTimes;

const MAX_CUSTOMERS_PER_BLOCK: usize = u128::BITS as usize;
/// A group's executions start in one quarter of an hour, and end in one. Midnight then divides no
/// group, in any time zone.
const RECIPIENT_GROUP_TIME_BUCKET_MICROS: i64 = 15 * 60 * 1_000_000;

/// The ended broadcast executions of one shard.
#[derive(Default)]
pub(crate) struct EndedBroadcastSummary {
    /// In hash order. No block is empty.
    blocks: Vec<RecipientBlock>,
}

#[derive(Default)]
struct RecipientBlock {
    /// In ascending order.
    hashes: Vec<u64>,
    groups: Vec<RecipientGroup>,
}

/// Executions with the same state and run number, and similar times.
#[derive(Clone, Copy)]
// Aligning `members` to 16 bytes would waste an eighth of the summary.
#[repr(Rust, packed(8))]
pub(crate) struct RecipientGroup {
    /// The number of their state in the execution index.
    pub state: u32,
    pub run: u32,
    /// One bit for each of the block's hashes.
    members: u128,
    started: TimeBounds,
    /// Covers both entering the last stage and ending.
    ended: TimeBounds,
}

/// Inclusive bounds. They do not shrink when a member is removed.
#[derive(Clone, Copy)]
struct TimeBounds {
    earliest: i64,
    latest: i64,
}

impl TimeBounds {
    fn at(time: i64) -> TimeBounds {
        TimeBounds { earliest: time, latest: time }
    }

    fn union(self, other: TimeBounds) -> TimeBounds {
        TimeBounds {
            earliest: self.earliest.min(other.earliest),
            latest: self.latest.max(other.latest),
        }
    }

    fn straddles_boundary(self, boundary: i64) -> bool {
        self.earliest < boundary && boundary <= self.latest
    }
}

impl RecipientGroup {
    /// A group without members, whose bounds are one execution's times.
    pub fn new(state: u32, run: u32, times: &ExecutionTimes) -> RecipientGroup {
        let ends = [times.end_time(false), times.end_time(true)].into_iter().flatten();
        let ended = ends.map(TimeBounds::at).fold(TimeBounds::at(times.entered), TimeBounds::union);
        RecipientGroup { state, run, members: 0, started: TimeBounds::at(times.started), ended }
    }

    pub fn member_count(&self) -> u64 {
        self.members.count_ones().into()
    }

    /// The members' hashes, given those of the group's block.
    pub fn member_hashes(&self, block: &[u64]) -> impl Iterator<Item = u64> {
        let positions = (0..block.len()).filter(|position| self.members & (1 << *position) != 0);
        positions.map(|position| block[position])
    }

    pub fn earliest_times(&self) -> ExecutionTimes {
        ExecutionTimes::from_start_and_end(self.started.earliest, self.ended.earliest)
    }

    pub fn latest_times(&self) -> ExecutionTimes {
        ExecutionTimes::from_start_and_end(self.started.latest, self.ended.latest)
    }

    /// Whether the members may have times on both sides of one of these period boundaries.
    pub fn straddles_boundary(&self, boundaries: &[i64]) -> bool {
        boundaries
            .iter()
            .any(|at| self.started.straddles_boundary(*at) || self.ended.straddles_boundary(*at))
    }

    fn can_merge_with(&self, other: &RecipientGroup) -> bool {
        let interval =
            |bounds: TimeBounds| bounds.latest.div_euclid(RECIPIENT_GROUP_TIME_BUCKET_MICROS);
        self.state == other.state
            && self.run == other.run
            && interval(self.started) == interval(other.started)
            && interval(self.ended) == interval(other.ended)
    }
}

impl EndedBroadcastSummary {
    pub fn bytes(&self) -> usize {
        let bytes = |block: &RecipientBlock| {
            size_of_val(block.hashes.as_slice()) + size_of_val(block.groups.as_slice())
        };
        self.blocks.iter().map(bytes).sum()
    }

    /// Every group, with the hashes of its block.
    pub fn groups(&self) -> impl Iterator<Item = (&RecipientGroup, &[u64])> {
        self.blocks.iter().flat_map(|block| {
            block.groups.iter().map(move |group| (group, block.hashes.as_slice()))
        })
    }

    /// Adds a customer's execution, as described by [`RecipientGroup::new`].
    pub fn add(&mut self, hash: u64, execution: RecipientGroup) {
        let block = self.block_with_room_for(hash);
        let member = 1_u128 << block.find_or_insert(hash);

        if let Some(group) = block.groups.iter_mut().find(|group| group.can_merge_with(&execution))
        {
            group.members |= member;
            group.started = group.started.union(execution.started);
            group.ended = group.ended.union(execution.ended);
        } else {
            block.groups.reserve_exact(1);
            block.groups.push(RecipientGroup { members: member, ..execution });
        }
    }

    /// Removes all executions of these customers.
    pub fn remove(&mut self, hashes: &[u64]) {
        for &hash in hashes {
            let number = self.block_index_for_hash(hash);
            let Some(block) = self.blocks.get_mut(number) else { return };
            block.remove(hash);
            if block.hashes.is_empty() {
                self.blocks.remove(number);
            }
        }
    }

    fn block_index_for_hash(&self, hash: u64) -> usize {
        self.blocks.partition_point(|block| block.hashes[0] <= hash).saturating_sub(1)
    }

    fn block_with_room_for(&mut self, hash: u64) -> &mut RecipientBlock {
        let mut number = self.block_index_for_hash(hash);
        if self.blocks.is_empty() {
            self.blocks.push(RecipientBlock::default());
        }

        // A hash between two blocks can go in either.
        let next_has_room = self.blocks.get(number + 1).is_some_and(|next| !next.is_full());
        let block = &self.blocks[number];
        if next_has_room && block.is_full() && block.hashes.last() < Some(&hash) {
            number += 1;
        }

        let block = &mut self.blocks[number];
        if block.is_full()
            && let Err(position) = block.hashes.binary_search(&hash)
        {
            // Both halves of a split keep the whole block's time bounds. The first pass only
            // appends, and starts new blocks so that their bounds stay narrow.
            let next = match position {
                MAX_CUSTOMERS_PER_BLOCK => RecipientBlock::default(),
                _ => block.split_off_upper_half(),
            };
            self.blocks.insert(number + 1, next);
            number += usize::from(position > MAX_CUSTOMERS_PER_BLOCK / 2);
        }
        &mut self.blocks[number]
    }
}

impl RecipientBlock {
    fn is_full(&self) -> bool {
        self.hashes.len() == MAX_CUSTOMERS_PER_BLOCK
    }

    /// Returns the position of a hash.
    fn find_or_insert(&mut self, hash: u64) -> usize {
        let position = match self.hashes.binary_search(&hash) {
            Ok(position) => return position,
            Err(position) => position,
        };
        self.hashes.insert(position, hash);
        let below = bit_mask_below(position);
        self.update_member_bitmaps(|members| (members & below) | ((members & !below) << 1));
        position
    }

    fn remove(&mut self, hash: u64) {
        if let Ok(position) = self.hashes.binary_search(&hash) {
            self.hashes.remove(position);
            let below = bit_mask_below(position);
            self.update_member_bitmaps(|members| (members & below) | ((members >> 1) & !below));
        }
    }

    fn split_off_upper_half(&mut self) -> RecipientBlock {
        let half = self.hashes.len() / 2;
        let mut upper =
            RecipientBlock { hashes: self.hashes.split_off(half), groups: self.groups.clone() };
        upper.update_member_bitmaps(|members| members >> half);
        self.update_member_bitmaps(|members| members & bit_mask_below(half));
        upper
    }

    /// Changes each group's bits, and drops the groups that become empty.
    fn update_member_bitmaps(&mut self, change: impl Fn(u128) -> u128) {
        self.groups.retain_mut(|group| {
            group.members = change(group.members);
            group.members != 0
        });
    }
}

fn bit_mask_below(position: usize) -> u128 {
    (1 << position) - 1
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;
    use xxhash_rust::xxh3::xxh3_64;

    fn execution(state: u32, time: i64) -> RecipientGroup {
        RecipientGroup::new(state, 1, &ExecutionTimes::from_start_and_end(time, time))
    }

    #[test]
    fn a_broadcast_summary_keeps_each_execution_in_one_time_range_after_random_changes() {
        let mut summary = EndedBroadcastSummary::default();
        let mut times = BTreeMap::new();
        for step in 0..5_000_u64 {
            let random = xxh3_64(&step.to_le_bytes());
            let hash = random % 900;
            summary.remove(&[hash]);
            for state in 0..3_u32 {
                times.remove(&(hash, state));
                if (random >> (20 + state)) & 1 == 1 {
                    let time = (random >> 32).cast_signed();
                    summary.add(hash, execution(state, time));
                    times.insert((hash, state), time);
                }
            }
        }

        for (group, block) in summary.groups() {
            assert_eq!(group.member_hashes(block).count() as u64, group.member_count());
            for hash in group.member_hashes(block) {
                let time = times.remove(&(hash, group.state)).expect("one execution");
                assert!((group.started.earliest..=group.started.latest).contains(&time));
            }
        }
        assert_eq!(times, BTreeMap::new());

        summary.remove(&Vec::from_iter(0..900));
        assert!(summary.blocks.is_empty());
    }

    /// Weekly broadcasts to 1,000 customers, whose executions start a microsecond apart.
    fn year_of_newsletters() -> EndedBroadcastSummary {
        let mut summary = EndedBroadcastSummary::default();
        for hash in 0..1_000_u64 {
            for week in 0..52 {
                let time = i64::from(week) * 7 * 86_400_000_000 + hash.cast_signed();
                summary.add(hash, execution(week, time));
            }
        }
        summary
    }

    #[test]
    fn a_summary_of_a_year_of_newsletters_takes_under_a_byte_per_email() {
        let summary = year_of_newsletters();
        assert!(summary.bytes() < 52_000, "{} bytes", summary.bytes());
    }

    #[test]
    fn only_one_summary_group_straddles_a_time_boundary_inside_a_broadcast() {
        let summary = year_of_newsletters();
        assert_eq!(
            summary.groups().filter(|(group, _)| group.straddles_boundary(&[300])).count(),
            1
        );
    }
}
