//! Collects a customer's signals in time order, keeping the same ones as their trace.

use super::rows::{Row, Values, put_value};
use crate::limits::TRACE_EVENTS;
use std::collections::BTreeMap;
use std::ops::Range;

/// The signals of one customer. Reuse it for the next.
#[derive(Default)]
pub(super) struct Signals {
    /// The name and time of each, and where its values are.
    kept: Vec<(u32, i64, Range<usize>)>,
    values: Vec<u8>,
    /// The time and text of the newest value in each column, among the signals that did not fit.
    omitted: BTreeMap<usize, (i64, String)>,
}

impl Signals {
    pub fn clear(&mut self) {
        self.kept.clear();
        self.values.clear();
        self.omitted.clear();
    }

    /// Adds a signal as [`sojourn_paths::place`] does.
    pub fn add(&mut self, name: u32, time: i64, values: &[u8]) {
        if self.kept.len() >= TRACE_EVENTS {
            self.omit_oldest();
        }
        let range = self.values.len()..self.values.len() + values.len();
        self.values.extend_from_slice(values);
        let at = self.kept.partition_point(|(_, other, _)| *other <= time);
        self.kept.insert(at, (name, time, range));
    }

    fn omit_oldest(&mut self) {
        let old = std::mem::take(&mut self.values);
        for (_, time, range) in self.kept.drain(..TRACE_EVENTS / 8) {
            for (column, text) in Values(&old[range]) {
                if self
                    .omitted
                    .get(&column)
                    .is_none_or(|(newest, _)| *newest <= time)
                {
                    self.omitted.insert(column, (time, text.to_owned()));
                }
            }
        }
        for (_, _, range) in &mut self.kept {
            let start = self.values.len();
            self.values.extend_from_slice(&old[range.clone()]);
            *range = start..self.values.len();
        }
    }

    pub fn write(&self, to: &mut Vec<u8>) {
        for (column, (time, text)) in &self.omitted {
            let mut values = Vec::new();
            put_value(&mut values, *column, text);
            let (time, values) = (*time, Values(&values));
            Row::Omitted { time, values }.write(to);
        }
        for (name, time, range) in self.kept.iter().cloned() {
            let values = Values(&self.values[range]);
            Row::Signal { name, time, values }.write(to);
        }
    }
}
