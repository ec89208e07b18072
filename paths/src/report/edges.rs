//! The directly-follows graph and the durations of its edges.

use super::counts::by_name;
use super::statistics::{median_twice, seconds, statistics, sum};
use super::types::{Bottlenecks, Edge, Timings, Wait};
use crate::log::{Activity, Log};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The number of edges in each ranking of bottlenecks.
const MOST: usize = 20;

/// The directly-follows pairs of a log, sorted by `(from, to)`.
pub(super) struct Edges {
    pairs: Vec<Pair>,
    /// Maps `(from, to)` to an index in `pairs`.
    places: Places,
}

#[derive(Clone, Copy)]
struct Pair {
    from: Activity,
    to: Activity,
    events: usize,
    cases: usize,
    /// The case that was counted last.
    last: usize,
}

impl Edges {
    pub fn new(log: &Log) -> Edges {
        let mut pairs: Vec<Pair> = Vec::new();
        let mut places = Places::new(log.names().len());
        let mut number = 0;
        log.each(|case| {
            number += 1;
            for two in case.activities.windows(2) {
                let place = places.at(two[0], two[1]);
                if *place == Places::NONE {
                    *place = pairs.len() as u32;
                    pairs.push(Pair { from: two[0], to: two[1], events: 0, cases: 0, last: 0 });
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
        log.each(|case| {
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

/// A square matrix that maps a pair of activities to an index, or to [`Places::NONE`]. Rows are
/// allocated on first use.
pub(super) struct Places {
    size: usize,
    rows: Vec<Vec<u32>>,
}

impl Places {
    pub const NONE: u32 = u32::MAX;

    pub fn new(size: usize) -> Places {
        Places { size, rows: vec![Vec::new(); size] }
    }

    #[inline]
    pub fn at(&mut self, from: Activity, to: Activity) -> &mut u32 {
        let row = &mut self.rows[from as usize];
        if row.is_empty() {
            row.resize(self.size, Places::NONE);
        }
        &mut row[to as usize]
    }
}

/// Splits the first `events` durations off `rest`.
fn part<'a>(rest: &mut &'a mut [i64], events: usize) -> &'a mut [i64] {
    let (part, behind) = std::mem::take(rest).split_at_mut(events);
    *rest = behind;
    part
}

pub(crate) fn dfg(log: &Log) -> Vec<Edge> {
    let mut edges = Edges::new(log);
    let mut durations = edges.durations(log);
    let mut rest = &mut durations[..];
    let rows = edges.pairs.iter().map(|pair| Edge {
        from: log.name(pair.from).to_owned(),
        to: log.name(pair.to).to_owned(),
        cases: pair.cases as u64,
        timings: statistics(part(&mut rest, pair.events)),
    });
    rows.collect()
}

pub(super) fn dwell(log: &Log) -> BTreeMap<String, Timings> {
    let mut edges = Edges::new(log);
    let mut durations = edges.durations(log);
    let mut events = vec![0; log.names().len()];
    for pair in &edges.pairs {
        events[pair.from as usize] += pair.events;
    }
    let mut rest = &mut durations[..];
    let found: Vec<Timings> =
        events.into_iter().map(|events| statistics(part(&mut rest, events))).collect();
    by_name(log, found, |found| (found.n > 0).then_some(found))
}

pub(super) fn bottlenecks(log: &Log) -> Bottlenecks {
    struct Ranked {
        pair: Pair,
        sum: i128,
        median_twice: i128,
    }

    let mut edges = Edges::new(log);
    let mut durations = edges.durations(log);
    let mut rest = &mut durations[..];
    let mut waits: Vec<Ranked> = edges
        .pairs
        .iter()
        .map(|pair| {
            let durations = part(&mut rest, pair.events);
            durations.sort_unstable();
            Ranked { pair: *pair, sum: sum(durations), median_twice: median_twice(durations) }
        })
        .collect();

    let row = |wait: &Ranked, value: i128| {
        let Pair { from, to, events, .. } = wait.pair;
        Wait(log.name(from).to_owned(), log.name(to).to_owned(), events as u64, seconds(value))
    };
    // The sort is stable, so equal waits stay in the order of their names.
    waits.sort_by_key(|wait| Reverse(wait.sum));
    let by_total_wait = waits.iter().take(MOST).map(|w| row(w, w.sum)).collect();

    let least = log.cases().div_ceil(100).max(10);
    waits.retain(|wait| wait.pair.events >= least);
    waits.sort_by_key(|wait| (Reverse(wait.median_twice), wait.pair.from, wait.pair.to));
    let by_median_wait = waits.iter().take(MOST).map(|w| row(w, w.median_twice / 2)).collect();

    Bottlenecks { by_total_wait, by_median_wait, min_n_for_median_rank: least as u64 }
}
