//! Chooses the rows or columns of a report. An [`AxisTally`] counts the codes in one slice,
//! [`AxisKeys`] merges the slices by key, and an [`AxisEntryFinder`] places a slice's codes in the
//! resulting [`AxisLayout`].

use super::{Axis, MAX_PERIODS};
use crate::calendar::Calendar;
use crate::filter::Selector;
use crate::log::{Case, Log};
use crate::report::QueryScope;
use crate::report::merge::{MinMax, merge_fields};
use crate::report::statistics::format_timestamp;
use crate::report::totals::DistinctCounter;
use crate::report::types::AxisEntry;
use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap};

#[derive(Clone, Copy, Default)]
struct KeyCounts {
    cases: DistinctCounter,
    events: u64,
}
merge_fields!(KeyCounts { cases, events });

/// Collects the codes that occur on an axis.
pub(crate) struct AxisTally<'a> {
    axis: &'a Axis,
    periods: MinMax<i64>,
    /// By code, unless it is a time axis.
    counts: Vec<KeyCounts>,
}

impl<'a> AxisTally<'a> {
    pub fn new(axis: &'a Axis) -> AxisTally<'a> {
        AxisTally { axis, periods: MinMax::default(), counts: Vec::new() }
    }

    /// Records that a code occurs in a case. Cases must be numbered from 1.
    pub fn add(&mut self, code: i64, case: u32) {
        if self.axis.calendar().is_some() {
            self.periods.add(code);
            return;
        }
        let code = code as usize;
        if code >= self.counts.len() {
            self.counts.resize(code + 1, KeyCounts::default());
        }
        self.counts[code].events += 1;
        self.counts[code].cases.add(case);
    }

    /// Adds the events of a case at these positions. Unless the axis is per event, only the first
    /// is counted.
    pub fn add_events(
        &mut self,
        case: &Case<'_>,
        mut events: impl Iterator<Item = usize>,
        number: u32,
    ) {
        let Some(first) = events.next() else {
            return;
        };
        let axis = self.axis;
        let mut add = |at: usize| self.add(axis.group_code(case, at), number);
        add(first);
        match axis {
            Axis::Time(calendar) if !calendar.is_cyclic() => {
                events.last().into_iter().for_each(add)
            }
            axis if axis.is_per_event() => events.for_each(add),
            _ => {}
        }
    }

    /// The codes that occur, in ascending order. A time axis lists none.
    pub fn codes(&self) -> Vec<usize> {
        (0..self.counts.len()).filter(|code| self.counts[*code].events > 0).collect()
    }

    /// Replaces the codes, which only this log understands, with their keys.
    pub fn into_keys(self, log: &Log) -> AxisKeys {
        let mut keys = AxisKeys { periods: self.periods, ..AxisKeys::default() };
        let codes = self.codes().into_iter();
        if self.axis.is_rankable() {
            let texts = self.axis.keys_by_code(log);
            keys.named = codes.map(|code| (texts[code].into(), self.counts[code])).collect();
        } else {
            keys.versions = codes.collect();
        }
        keys
    }
}

/// The keys that occur on an axis. Each kind of axis uses one of the fields.
#[derive(Clone, Default)]
pub(crate) struct AxisKeys {
    periods: MinMax<i64>,
    versions: BTreeSet<usize>,
    named: HashMap<Box<str>, KeyCounts>,
}
merge_fields!(AxisKeys { periods, versions, named });

impl AxisKeys {
    /// Shows the newest periods, or else the `limit` newest versions or keys with the most cases.
    /// One more entry holds the rest.
    pub fn layout(self, axis: &Axis, scope: QueryScope<'_>, limit: usize) -> AxisLayout {
        match axis.calendar() {
            Some(calendar) => AxisLayout::for_periods(calendar, self.periods, scope),
            None if axis.is_rankable() => self.ranked_layout(limit, &mut |_, _| 0),
            None => {
                let others = self.versions.len().saturating_sub(limit);
                let newest = self.versions.iter().skip(others).map(usize::to_string);
                AxisLayout::for_keys(newest.collect(), others)
            }
        }
    }

    /// Shows the `limit` keys of a rankable axis that have the highest `score`, which is given each
    /// key and its number of events. The number of cases breaks ties.
    pub fn ranked_layout(
        self,
        limit: usize,
        score: &mut dyn FnMut(&str, u64) -> i128,
    ) -> AxisLayout {
        let mut ranked = Vec::with_capacity(self.named.len());
        for (key, counts) in self.named {
            let size = (score(&key, counts.events), counts.cases.count());
            ranked.push((Reverse(size), key));
        }

        let others = ranked.len().saturating_sub(limit);
        if others > 0 {
            ranked.select_nth_unstable(limit);
            ranked.truncate(limit);
        }
        ranked.sort_unstable();
        AxisLayout::for_keys(ranked.into_iter().map(|(_, key)| key.into()).collect(), others)
    }
}

/// The rows or columns of a report, in order.
#[derive(Clone, Default)]
pub(crate) struct AxisLayout {
    pub entries: Vec<AxisEntry>,
    /// On a time axis, the period of the first entry.
    first_period: i64,
}

impl AxisLayout {
    fn for_keys(keys: Vec<String>, others: usize) -> AxisLayout {
        let mut entries: Vec<AxisEntry> = keys.iter().cloned().map(key_entry).collect();
        if others > 0 {
            entries.push(remainder_entry(others as u64, Selector::Not { not: keys }));
        }
        AxisLayout { entries, first_period: 0 }
    }

    /// Includes empty periods, both between events and up to the bounds of the query's `during`.
    fn for_periods(calendar: &Calendar, periods: MinMax<i64>, scope: QueryScope<'_>) -> AxisLayout {
        let Some((oldest, mut last)) = periods.0 else {
            return AxisLayout::default();
        };
        let mut first = oldest;
        if !calendar.is_cyclic() {
            let during = scope.query.during;
            let times = during.to_micros_range(&scope.query.zone());
            if during.from.is_some() {
                first = first.min(calendar.period(times.start));
            }
            if during.to.is_some() {
                last = last.max(calendar.period(scope.as_of().min(times.end - 1)));
            }
        }
        first = first.max(last + 1 - MAX_PERIODS as i64);

        let mut entries: Vec<AxisEntry> =
            (first..=last).map(|period| period_entry(calendar, period)).collect();
        if oldest < first {
            let before = calendar.period_label(first);
            entries.push(remainder_entry(first.abs_diff(oldest), Selector::Before { before }));
        }
        AxisLayout { entries, first_period: first }
    }

    /// Prepares to place the codes that the axis gives to the events of this log.
    pub fn entry_finder(&self, axis: &Axis, log: &Log) -> AxisEntryFinder {
        let remainder = self.entries.iter().position(|entry| entry.key.is_none());
        let keyed = self.entries.iter().filter_map(|entry| entry.key.as_deref()).zip(0_usize..);
        if axis.calendar().is_some() {
            return AxisEntryFinder::Periods {
                first: self.first_period,
                count: keyed.count(),
                remainder,
            };
        }
        if !axis.is_rankable() {
            let listed = keyed.filter_map(|(key, _)| key.parse().ok()).collect();
            return AxisEntryFinder::Versions { listed, remainder };
        }

        let indexes: HashMap<&str, usize> = keyed.collect();
        let keys = axis.keys_by_code(log).into_iter();
        AxisEntryFinder::ByCode(keys.map(|key| indexes.get(key).copied().or(remainder)).collect())
    }
}

/// Finds the entry of each code in one log.
pub(crate) enum AxisEntryFinder {
    Periods { first: i64, count: usize, remainder: Option<usize> },
    Versions { listed: Vec<i64>, remainder: Option<usize> },
    ByCode(Vec<Option<usize>>),
}

impl AxisEntryFinder {
    /// Returns `None` if no entry covers the code, because its events arrived after the layout was
    /// chosen.
    #[inline]
    pub fn entry_index(&self, code: i64) -> Option<usize> {
        match self {
            AxisEntryFinder::Periods { first, remainder, .. } if code < *first => *remainder,
            AxisEntryFinder::Periods { first, count, .. } => {
                Some((code - first) as usize).filter(|index| index < count)
            }
            AxisEntryFinder::Versions { listed, remainder } => {
                listed.binary_search(&code).ok().or(*remainder)
            }
            AxisEntryFinder::ByCode(indexes) => indexes[code as usize],
        }
    }
}

fn key_entry(key: String) -> AxisEntry {
    AxisEntry { key: Some(key), ..AxisEntry::default() }
}

fn remainder_entry(others: u64, select: Selector) -> AxisEntry {
    AxisEntry { others: Some(others), select: Some(select), ..AxisEntry::default() }
}

fn period_entry(calendar: &Calendar, period: i64) -> AxisEntry {
    let start = |period: i64| {
        (!calendar.is_cyclic()).then(|| format_timestamp(calendar.period_start(period)))
    };
    AxisEntry {
        from: start(period),
        to: start(period + 1),
        ..key_entry(calendar.period_label(period))
    }
}
