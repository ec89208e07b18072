//! Partial results, which combine over disjoint sets of customers.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::Hash;

/// What a report has counted in some of the customers. The default is the result for none. It must
/// refer to activities and values by name, because each slice numbers them differently.
pub(crate) trait Merge: Default {
    /// Adds the result for other customers. The order of merges must not matter.
    fn merge(&mut self, other: Self);

    /// Gives up exact percentiles and distinct counts to save memory. A type that contains other
    /// partial results passes this on.
    fn sketch_durations(&mut self) {}
}

/// Implements [`Merge`] for a struct by merging each of its fields. All must be listed.
macro_rules! merge_fields {
    ($name:ident { $($field:ident),* $(,)? }) => {
        impl $crate::report::merge::Merge for $name {
            fn merge(&mut self, other: Self) {
                let $name { $($field),* } = other;
                $($crate::report::merge::Merge::merge(&mut self.$field, $field);)*
            }

            fn sketch_durations(&mut self) {
                $($crate::report::merge::Merge::sketch_durations(&mut self.$field);)*
            }
        }
    };
}
pub(crate) use merge_fields;

macro_rules! merge_by_adding {
    ($($number:ty),*) => {
        $(impl Merge for $number {
            fn merge(&mut self, other: Self) {
                *self += other;
            }
        })*
    };
}
// Floats are left out, because their sum depends on the order.
merge_by_adding!(u32, u64, usize, i128);

/// Whether something holds in any slice.
impl Merge for bool {
    fn merge(&mut self, other: bool) {
        *self |= other;
    }
}

/// The least and the greatest of some values.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct MinMax<T>(pub Option<(T, T)>);

impl<T: Ord + Copy> MinMax<T> {
    pub fn add(&mut self, value: T) {
        let (min, max) = self.0.unwrap_or((value, value));
        self.0 = Some((min.min(value), max.max(value)));
    }

    pub fn min(self) -> Option<T> {
        self.0.map(|(min, _)| min)
    }

    pub fn max(self) -> Option<T> {
        self.0.map(|(_, max)| max)
    }
}

impl<T: Ord + Copy + Default> Merge for MinMax<T> {
    fn merge(&mut self, other: Self) {
        if let Some((min, max)) = other.0 {
            self.add(min);
            self.add(max);
        }
    }
}

/// A limited number of rows: those with the least keys. No two slices may have the same key.
#[derive(Clone)]
pub(crate) struct SmallestKeyRows<K, V> {
    limit: usize,
    pub rows: BTreeMap<K, V>,
}

impl<K: Ord, V> SmallestKeyRows<K, V> {
    pub fn new(limit: usize) -> Self {
        SmallestKeyRows { limit, rows: BTreeMap::new() }
    }

    pub fn insert(&mut self, key: K, row: V) {
        self.rows.insert(key, row);
        if self.rows.len() > self.limit {
            self.rows.pop_last();
        }
    }
}

impl<K: Ord, V> Default for SmallestKeyRows<K, V> {
    fn default() -> Self {
        SmallestKeyRows::new(0)
    }
}

impl<K: Ord, V> Merge for SmallestKeyRows<K, V> {
    fn merge(&mut self, other: Self) {
        self.limit = self.limit.max(other.limit);
        other.rows.into_iter().for_each(|(key, row)| self.insert(key, row));
    }
}

impl<T: Merge> Merge for Option<T> {
    fn merge(&mut self, other: Self) {
        if let Some(other) = other {
            self.get_or_insert_default().merge(other);
        }
    }

    fn sketch_durations(&mut self) {
        self.iter_mut().for_each(T::sketch_durations);
    }
}

/// Merges the items at the same position, rather than appending.
impl<T: Merge> Merge for Vec<T> {
    fn merge(&mut self, other: Self) {
        self.resize_with(self.len().max(other.len()), T::default);
        self.iter_mut().zip(other).for_each(|(item, other)| item.merge(other));
    }

    fn sketch_durations(&mut self) {
        self.iter_mut().for_each(T::sketch_durations);
    }
}

impl<T: Merge> Merge for [T; 2] {
    fn merge(&mut self, other: Self) {
        self.iter_mut().zip(other).for_each(|(item, other)| item.merge(other));
    }

    fn sketch_durations(&mut self) {
        self.iter_mut().for_each(T::sketch_durations);
    }
}

impl<A: Merge, B: Merge> Merge for (A, B) {
    fn merge(&mut self, other: Self) {
        self.0.merge(other.0);
        self.1.merge(other.1);
    }

    fn sketch_durations(&mut self) {
        self.0.sketch_durations();
        self.1.sketch_durations();
    }
}

impl<K: Ord, V: Merge> Merge for BTreeMap<K, V> {
    fn merge(&mut self, other: Self) {
        for (key, value) in other {
            self.entry(key).or_default().merge(value);
        }
    }

    fn sketch_durations(&mut self) {
        self.values_mut().for_each(V::sketch_durations);
    }
}

impl<K: Hash + Eq, V: Merge> Merge for HashMap<K, V> {
    fn merge(&mut self, other: Self) {
        for (key, value) in other {
            self.entry(key).or_default().merge(value);
        }
    }

    fn sketch_durations(&mut self) {
        self.values_mut().for_each(V::sketch_durations);
    }
}

impl<K: Ord> Merge for BTreeSet<K> {
    fn merge(&mut self, other: Self) {
        self.extend(other);
    }
}
