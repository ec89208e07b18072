//! A replica's latest changes, by log index. A journal is not stored: replaying the log after a
//! restart fills it again.

use std::collections::VecDeque;

/// Holds changes up to a total weight of `LIMIT`, and drops the oldest beyond that.
pub struct Journal<T, const LIMIT: usize> {
    start: u64,
    weight: usize,
    /// Each change with its log index and weight.
    changes: VecDeque<(u64, usize, T)>,
}

impl<T: Clone, const LIMIT: usize> Journal<T, LIMIT> {
    /// Creates an empty journal for a replica whose state was loaded at log index `start`.
    pub(crate) fn starting_after(start: u64) -> Self {
        Journal { start, weight: 0, changes: VecDeque::new() }
    }

    pub(crate) fn push(&mut self, index: u64, weight: usize, change: T) {
        self.changes.push_back((index, weight, change));
        self.weight += weight;
        while self.weight > LIMIT
            && let Some((dropped, weight, _)) = self.changes.pop_front()
        {
            self.start = dropped;
            self.weight -= weight;
        }
    }

    /// The log index after which the journal has every change.
    pub fn start(&self) -> u64 {
        self.start
    }

    /// The log index after which nothing has changed.
    pub fn end(&self) -> u64 {
        self.changes.back().map_or(self.start, |change| change.0)
    }

    /// The changes after a log index, or `None` if the journal does not go back that far.
    pub fn entries_after(&self, index: u64) -> Option<Vec<T>> {
        let first = self.changes.partition_point(|change| change.0 <= index);
        let changes = self.changes.range(first..).map(|change| change.2.clone());
        (index >= self.start).then(|| changes.collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_journal_returns_nothing_if_any_requested_change_was_dropped() {
        let mut journal = Journal::<char, 2>::starting_after(4);
        assert_eq!((journal.entries_after(3), journal.entries_after(4)), (None, Some(vec![])));
        for (index, change) in [(5, 'a'), (5, 'b'), (7, 'c')] {
            journal.push(index, 1, change);
        }
        assert_eq!(journal.entries_after(4), None);
        assert_eq!(journal.entries_after(5), Some(vec!['c']));
        journal.push(8, 3, 'd');
        assert_eq!((journal.entries_after(7), journal.end()), (None, 8));
    }
}
