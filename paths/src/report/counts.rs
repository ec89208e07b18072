//! Reports that are counted case by case.

use super::edges;
use super::statistics::{format_timestamp, share, sort_and_summarise};
use super::types::{ActivityCounts, PairCount, Rework, Summary, Timings};
use super::variants::Variants;
use crate::log::{Activity, Log};
use std::collections::BTreeMap;

/// The activity limit for [`eventually_follows`]. More would give too many pairs to read, and the
/// sets must fit in a `u64`.
const MAX_EVENTUALLY_FOLLOWS_ACTIVITIES: usize = 60;

pub(super) fn summary(log: &Log) -> Summary {
    let mut first = None;
    let mut last = None;
    let mut ties = 0_u64;
    let mut most = 0;
    log.for_each_case(|case| {
        first = first.into_iter().chain(case.times.first().copied()).min();
        last = last.into_iter().chain(case.times.last().copied()).max();
        ties += case.times.windows(2).filter(|two| two[0] == two[1]).count() as u64;
        most = most.max(case.times.len());
    });
    Summary {
        cases: log.case_count() as u64,
        events: log.event_count(),
        // The names include the markers for the start and the end.
        activities: log.names().len() as u64 - 2,
        variants: Variants::new(log).len() as u64,
        dfg_edges: edges::Edges::new(log).len() as u64,
        first_event: first.and_then(format_timestamp),
        last_event: last.and_then(format_timestamp),
        ties_in_case: ties,
        events_per_case_max: most as u64,
        events_per_case_mean: share(log.event_count(), log.case_count() as u64),
    }
}

/// Maps each activity's name to a value made from its item in `all`, omitting those that have none.
pub(super) fn by_name<T, V>(
    log: &Log,
    all: impl IntoIterator<Item = T>,
    value: impl Fn(T) -> Option<V>,
) -> BTreeMap<String, V> {
    log.names()
        .iter()
        .zip(all)
        .filter_map(|(name, one)| Some((name.to_string(), value(one)?)))
        .collect()
}

/// Detects the first occurrence of each activity in a case, for counting distinct cases.
pub(super) struct FirstOccurrences {
    /// For each activity, the number of the last case that contained it.
    seen: Vec<usize>,
    case: usize,
}

impl FirstOccurrences {
    pub fn new(log: &Log) -> FirstOccurrences {
        FirstOccurrences { seen: vec![0; log.names().len()], case: 0 }
    }

    pub fn next_case(&mut self) {
        self.case += 1;
    }

    /// Whether this is the activity's first occurrence in the current case.
    pub fn is_new(&mut self, activity: Activity) -> bool {
        let seen = &mut self.seen[activity as usize];
        std::mem::replace(seen, self.case) != self.case
    }
}

pub(super) fn activities(log: &Log) -> BTreeMap<String, ActivityCounts> {
    let mut found = vec![(0_u64, 0_u64); log.names().len()];
    let mut distinct = FirstOccurrences::new(log);
    log.for_each_case(|case| {
        distinct.next_case();
        for activity in case.activities {
            let (events, cases) = &mut found[*activity as usize];
            *events += 1;
            *cases += u64::from(distinct.is_new(*activity));
        }
    });
    by_name(log, found, |(events, cases)| (events > 0).then_some(ActivityCounts { events, cases }))
}

/// Counts cases by their first or last activity, whichever `end` selects.
pub(super) fn cases_by_boundary_activity(
    log: &Log,
    end: impl Fn(&[Activity]) -> Option<&Activity>,
) -> BTreeMap<String, u64> {
    let mut found = vec![0_u64; log.names().len()];
    log.for_each_case(|case| {
        if let Some(activity) = end(case.activities) {
            found[*activity as usize] += 1;
        }
    });
    by_name(log, found, |cases| (cases > 0).then_some(cases))
}

pub(super) fn throughput(log: &Log) -> Timings {
    let mut durations = Vec::with_capacity(log.case_count());
    log.for_each_case(|case| durations.push(case.duration()));
    sort_and_summarise(&mut durations)
}

pub(super) fn rework(log: &Log) -> BTreeMap<String, Rework> {
    #[derive(Clone, Default)]
    struct RepeatCounts {
        /// The case that was counted last.
        case: usize,
        cases: u64,
        events: u64,
        loops: u64,
    }

    let mut found = vec![RepeatCounts::default(); log.names().len()];
    let mut distinct = FirstOccurrences::new(log);
    let mut number = 0;

    log.for_each_case(|case| {
        number += 1;
        distinct.next_case();
        for (at, activity) in case.activities.iter().enumerate() {
            if distinct.is_new(*activity) {
                continue;
            }
            let again = &mut found[*activity as usize];
            again.events += 1;
            again.cases += u64::from(again.case != number);
            again.case = number;
            again.loops += u64::from(case.activities[at - 1] == *activity);
        }
    });

    by_name(log, found, |again| {
        (again.events > 0).then_some(Rework {
            cases_repeating: again.cases,
            extra_events: again.events,
            self_loops: again.loops,
        })
    })
}

pub(super) fn eventually_follows(log: &Log) -> Option<Vec<PairCount>> {
    let size = log.names().len();
    if size - 2 > MAX_EVENTUALLY_FOLLOWS_ACTIVITIES {
        return None;
    }
    let mut cases: BTreeMap<(Activity, Activity), u64> = BTreeMap::new();
    // For each activity, a bit set of the activities that follow its first occurrence in the case.
    let mut after = vec![0_u64; size];
    log.for_each_case(|case| {
        let mut all = 0_u64;
        for activity in case.activities.iter().rev() {
            after[*activity as usize] = all;
            all |= 1 << activity;
        }
        for activity in activities_in_bitset(all) {
            for other in activities_in_bitset(after[activity as usize]) {
                *cases.entry((activity, other)).or_default() += 1;
            }
        }
    });
    let rows = cases
        .iter()
        .map(|((a, b), cases)| PairCount(log.name(*a).to_owned(), log.name(*b).to_owned(), *cases));
    Some(rows.collect())
}

fn activities_in_bitset(mut set: u64) -> impl Iterator<Item = Activity> {
    std::iter::from_fn(move || {
        let next = (set != 0).then(|| set.trailing_zeros());
        set &= set.wrapping_sub(1);
        next
    })
}
