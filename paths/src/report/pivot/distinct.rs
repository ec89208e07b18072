//! Counts the different values of a property in the cells of a pivot table.

use crate::log::Case;
use crate::property::Property;
use crate::query::GroupBy;
use crate::report::QueryScope;
use crate::report::axis::Axis;
use crate::report::merge::Merge;
use crate::report::types::DistinctCount;
use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

/// The hashes that a cell keeps once a log is too large for exact counts. An estimate from this many
/// has a standard error of 0.8%.
const SKETCH_HASHES: usize = 1 << 14;

/// Reads a property's values as hashes, which are the same in every slice of a log.
pub(super) struct ValueHasher {
    values: Axis,
    /// By code.
    hashes: Vec<u64>,
}

impl ValueHasher {
    pub fn new(scope: QueryScope<'_>, property: &Property) -> ValueHasher {
        let by = GroupBy::Property(property.clone());
        let counts = scope.query.pivot_counting_rules().counts;
        let values = Axis::new(scope, &by, &scope.query.zone(), counts);
        let hashes = values.keys_by_code(scope.log).into_iter().map(hash).collect();
        ValueHasher { values, hashes }
    }

    /// Returns `None` if the value is missing.
    pub fn read(&self, case: &Case<'_>, event: usize, item: usize) -> Option<u64> {
        let code = self.values.group_code_of_item(case, event, item) as usize;
        (code != 0).then(|| self.hashes[code])
    }
}

fn hash(text: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    text.hash(&mut hasher);
    hasher.finish()
}

/// The hashes of the values in one cell.
#[derive(Clone, Default)]
pub(super) struct DistinctValues {
    hashes: BTreeSet<u64>,
    /// Whether all but the smallest hashes have been dropped.
    is_sketch: bool,
}

impl DistinctValues {
    pub fn add(&mut self, hash: u64) {
        self.hashes.insert(hash);
    }

    pub fn count(&self) -> DistinctCount {
        let count = match self.hashes.last().filter(|_| self.is_sketch) {
            // Hashes are spread evenly, so the largest kept one shows what share was kept.
            Some(largest) => {
                let estimate = ((SKETCH_HASHES as u128 - 1) << 64) / u128::from(*largest);
                u64::try_from(estimate).unwrap_or(u64::MAX)
            }
            None => self.hashes.len() as u64,
        };
        DistinctCount { count, estimated: self.is_sketch }
    }
}

impl Merge for DistinctValues {
    fn merge(&mut self, other: DistinctValues) {
        self.hashes.extend(other.hashes);
        if self.is_sketch || other.is_sketch {
            self.is_sketch = true;
            self.sketch_durations();
        }
    }

    fn sketch_durations(&mut self) {
        if let Some(first_dropped) = self.hashes.iter().nth(SKETCH_HASHES).copied() {
            drop(self.hashes.split_off(&first_dropped));
            self.is_sketch = true;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn values(numbers: std::ops::Range<u32>) -> DistinctValues {
        let mut values = DistinctValues::default();
        numbers.for_each(|number| values.add(hash(&number.to_string())));
        values
    }

    #[test]
    fn a_sketch_estimates_a_large_count_and_keeps_a_small_one_exact() {
        let mut small = values(0..1_000);
        small.sketch_durations();
        small.merge(values(500..1_200));
        assert_eq!(small.count(), DistinctCount { count: 1_200, estimated: false });

        let mut large = values(0..40_000);
        large.sketch_durations();
        large.merge(values(30_000..60_000));
        let DistinctCount { count, estimated } = large.count();
        assert!(estimated && count.abs_diff(60_000) < 1_800, "{count}");
        assert_eq!(large.hashes.len(), SKETCH_HASHES);
    }
}
