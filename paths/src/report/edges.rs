//! The directly-follows graph and the durations of its edges.

use super::counts::by_name;
use super::statistics::{doubled_median, micros_to_seconds, sort_and_summarise, sum};
use super::types::{Bottlenecks, Edge, Timings, Wait};
use crate::log::{Activity, Log};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The number of edges in each ranking of bottlenecks.
const MAX_BOTTLENECKS: usize = 20;

/// The directly-follows pairs of a log, sorted by `(from, to)`.
pub(super) struct Edges {
    pairs: Vec<EdgeCounts>,
    /// Maps `(from, to)` to an index in `pairs`.
    places: EdgeIndex,
}

#[derive(Clone, Copy)]
struct EdgeCounts {
    from: Activity,
    to: Activity,
    events: usize,
    cases: usize,
    /// The case that was counted last.
    last: usize,
}

impl Edges {
    pub fn new(log: &Log) -> Edges {
        let mut pairs: Vec<EdgeCounts> = Vec::new();
        let mut places = EdgeIndex::new(log.names().len());
        let mut number = 0;
        log.for_each_case(|case| {
            number += 1;
            for two in case.activities.windows(2) {
                let place = places.at(two[0], two[1]);
                if *place == EdgeIndex::NONE {
                    *place = pairs.len() as u32;
                    pairs.push(EdgeCounts {
                        from: two[0],
                        to: two[1],
                        events: 0,
                        cases: 0,
                        last: 0,
                    });
                }
                let pair = &mut pairs[*place as usize];
                pair.events += 1;
                pair.cases += usize::from(pair.last != number);
                pair.last = number;
            }
        });
        pairs.sort_unstable_by_key(|pair| (pair.from, pair.to));
        for (at, pair) in (0..).zip(&pairs) {
            *places.at(pair.from, pair.to) = at;
        }
        Edges { pairs, places }
    }

    pub fn len(&self) -> usize {
        self.pairs.len()
    }

    /// The duration of every transition, grouped in the order of `pairs`. Each edge's durations are
    /// contiguous, as are those of all edges from one activity.
    fn durations(&mut self, log: &Log) -> Vec<i64> {
        let mut next = Vec::with_capacity(self.pairs.len());
        let mut all = 0;
        for pair in &self.pairs {
            next.push(all);
            all += pair.events;
        }
        let mut durations = vec![0; all];
        log.for_each_case(|case| {
            let pairs = case.activities.windows(2).zip(case.times.windows(2));
            for (two, times) in pairs {
                let next = &mut next[*self.places.at(two[0], two[1]) as usize];
                durations[*next] = times[1] - times[0];
                *next += 1;
            }
        });
        durations
    }
}

/// A square matrix that maps a pair of activities to an index, or to [`EdgeIndex::NONE`]. Rows are
/// allocated on first use.
pub(super) struct EdgeIndex {
    size: usize,
    rows: Vec<Vec<u32>>,
}

impl EdgeIndex {
    pub const NONE: u32 = u32::MAX;

    pub fn new(size: usize) -> EdgeIndex {
        EdgeIndex { size, rows: vec![Vec::new(); size] }
    }

    #[inline]
    pub fn at(&mut self, from: Activity, to: Activity) -> &mut u32 {
        let row = &mut self.rows[from as usize];
        if row.is_empty() {
            row.resize(self.size, EdgeIndex::NONE);
        }
        &mut row[to as usize]
    }
}

/// Splits the first `events` durations off `rest`.
fn take_durations<'a>(rest: &mut &'a mut [i64], events: usize) -> &'a mut [i64] {
    let (part, behind) = std::mem::take(rest).split_at_mut(events);
    *rest = behind;
    part
}

pub(crate) fn directly_follows_graph(log: &Log) -> Vec<Edge> {
    let mut edges = Edges::new(log);
    let mut durations = edges.durations(log);
    let mut rest = &mut durations[..];
    let rows = edges.pairs.iter().map(|pair| Edge {
        from: log.name(pair.from).to_owned(),
        to: log.name(pair.to).to_owned(),
        cases: pair.cases as u64,
        timings: sort_and_summarise(take_durations(&mut rest, pair.events)),
    });
    rows.collect()
}

pub(super) fn dwell_times(log: &Log) -> BTreeMap<String, Timings> {
    let mut edges = Edges::new(log);
    let mut durations = edges.durations(log);
    let mut events = vec![0; log.names().len()];
    for pair in &edges.pairs {
        events[pair.from as usize] += pair.events;
    }
    let mut rest = &mut durations[..];
    let found: Vec<Timings> = events
        .into_iter()
        .map(|events| sort_and_summarise(take_durations(&mut rest, events)))
        .collect();
    by_name(log, found, |found| (found.n > 0).then_some(found))
}

pub(super) fn bottlenecks(log: &Log) -> Bottlenecks {
    struct EdgeWait {
        pair: EdgeCounts,
        sum: i128,
        median_twice: i128,
    }

    let mut edges = Edges::new(log);
    let mut durations = edges.durations(log);
    let mut rest = &mut durations[..];
    let mut waits: Vec<EdgeWait> = edges
        .pairs
        .iter()
        .map(|pair| {
            let durations = take_durations(&mut rest, pair.events);
            durations.sort_unstable();
            EdgeWait { pair: *pair, sum: sum(durations), median_twice: doubled_median(durations) }
        })
        .collect();

    let row = |wait: &EdgeWait, value: i128| {
        let EdgeCounts { from, to, events, .. } = wait.pair;
        Wait(
            log.name(from).to_owned(),
            log.name(to).to_owned(),
            events as u64,
            micros_to_seconds(value),
        )
    };
    // The sort is stable, so equal waits stay in the order of their names.
    waits.sort_by_key(|wait| Reverse(wait.sum));
    let by_total_wait = waits.iter().take(MAX_BOTTLENECKS).map(|w| row(w, w.sum)).collect();

    let least = log.case_count().div_ceil(100).max(10);
    waits.retain(|wait| wait.pair.events >= least);
    waits.sort_by_key(|wait| (Reverse(wait.median_twice), wait.pair.from, wait.pair.to));
    let by_median_wait =
        waits.iter().take(MAX_BOTTLENECKS).map(|w| row(w, w.median_twice / 2)).collect();

    Bottlenecks { by_total_wait, by_median_wait, min_n_for_median_rank: least as u64 }
}
