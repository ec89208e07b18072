//! Collects a customer's signals in time order.

use super::rows::{Row, Values};
use std::ops::Range;

/// Collects the signals of one customer at a time, reusing its buffers.
#[derive(Default)]
pub(super) struct SignalRowCollector {
    /// Each signal's name and time, and the range of its values in `values`.
    kept: Vec<(u32, i64, Range<usize>)>,
    values: Vec<u8>,
}

impl SignalRowCollector {
    pub fn clear(&mut self) {
        self.kept.clear();
        self.values.clear();
    }

    pub fn add(&mut self, name: u32, time: i64, values: &[u8]) {
        let range = self.values.len()..self.values.len() + values.len();
        self.values.extend_from_slice(values);
        self.kept.push((name, time, range));
    }

    pub fn write(&mut self, to: &mut Vec<u8>) {
        // The sort is stable, so signals with the same time stay in order of arrival.
        self.kept.sort_by_key(|(_, time, _)| *time);
        for (name, time, range) in self.kept.iter().cloned() {
            let values = Values(&self.values[range]);
            Row::Signal { name, time, values }.write(to);
        }
    }
}
