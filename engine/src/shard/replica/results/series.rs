//! A sum that is kept for all time, and by UTC hour.

use sojourn_journey::data::time::Time;
use sojourn_journey::reports::tally::hourly::HOUR;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::ops::AddAssign;

/// A sum for all time, and its parts in the hours that are kept.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Series<T> {
    pub(super) total: T,
    /// By hours since 1970. An hour whose sum is zero is omitted, so that equal sums have equal
    /// bytes however they came about.
    pub(super) hours: BTreeMap<i64, T>,
}

impl<T: Copy + Default + PartialEq + AddAssign> Series<T> {
    /// The sum for all time.
    pub fn total(&self) -> T {
        self.total
    }

    /// The sum of the hours that start at or after `from`, and before `to`.
    pub fn during(&self, from: Time, to: Time) -> T {
        let first = first_hour_from(from);
        let end = first_hour_from(to).max(first);
        let mut sum = T::default();
        for (_, cell) in self.hours.range(first..end) {
            sum += *cell;
        }
        sum
    }

    /// The start and the sum of each hour that has one, oldest first.
    pub fn hours(&self) -> impl Iterator<Item = (Time, T)> {
        self.hours.iter().map(|(hour, cell)| (Time(hour.saturating_mul(HOUR)), *cell))
    }

    /// Adds to the total and, if there is one, to an hour.
    pub(super) fn add(&mut self, hour: Option<i64>, change: T) {
        self.total += change;
        if let Some(hour) = hour {
            add_to_cell(&mut self.hours, hour, change);
        }
    }

    pub(super) fn drop_hours_before(&mut self, hour: i64) {
        self.hours = self.hours.split_off(&hour);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.total == T::default() && self.hours.is_empty()
    }
}

/// Adds to a cell, and removes it if that makes it zero.
pub(super) fn add_to_cell<T>(cells: &mut BTreeMap<i64, T>, key: i64, change: T)
where
    T: Copy + Default + PartialEq + AddAssign,
{
    match cells.entry(key) {
        Entry::Vacant(_) if change == T::default() => {}
        Entry::Vacant(cell) => _ = cell.insert(change),
        Entry::Occupied(mut cell) => {
            *cell.get_mut() += change;
            if *cell.get() == T::default() {
                cell.remove();
            }
        }
    }
}

/// The first hour that starts at or after `time`.
fn first_hour_from(time: Time) -> i64 {
    time.0.div_euclid(HOUR) + i64::from(time.0.rem_euclid(HOUR) > 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_period_covers_the_hours_that_start_in_it() {
        let mut series = Series::<i64>::default();
        for (hour, amount) in [(Some(1), 1), (Some(2), 10), (Some(3), 100), (None, 1_000)] {
            series.add(hour, amount);
        }

        assert_eq!(series.total(), 1_111);
        for (from, to, expected) in [
            (HOUR, 3 * HOUR, 11),
            (HOUR + 1, 3 * HOUR + 1, 110),
            (i64::MIN, i64::MAX, 111),
            (3 * HOUR, HOUR, 0),
        ] {
            assert_eq!(series.during(Time(from), Time(to)), expected, "{from}..{to}");
        }
    }

    #[test]
    fn taking_back_what_was_added_leaves_nothing() {
        let mut series = Series::<i64>::default();
        series.add(Some(7), 5);
        series.add(Some(7), -5);
        assert_eq!(series, Series::default());
    }
}
