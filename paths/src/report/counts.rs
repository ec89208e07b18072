//! Reports that are counted case by case.

use super::durations::Durations;
use super::edges::{ActivityPairMap, collect_edges};
use super::merge::{MinMax, merge_fields};
use super::statistics::{format_timestamp, share};
use super::types::{ActivityCounts, PairCount, Rework, Summary};
use super::variants::count_by_path_hash;
use super::{QueryScope, ReportError};
use crate::log::{Activity, Log};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

/// The activity limit for [`eventually_follows`]. More would give too many pairs to read, and the
/// sets must fit in a `u64`.
const MAX_EVENTUALLY_FOLLOWS_ACTIVITIES: usize = 60;

#[derive(Default)]
struct SummaryCounts {
    cases: u64,
    events: u64,
    ties: u64,
    times: MinMax<i64>,
    lengths: MinMax<u64>,
    names: BTreeSet<Box<str>>,
    paths: HashMap<u128, u64>,
    edges: BTreeSet<(String, String)>,
}
merge_fields!(SummaryCounts { cases, events, ties, times, lengths, names, paths, edges });

impl SummaryCounts {
    fn new(log: &Log) -> SummaryCounts {
        let mut counts = SummaryCounts {
            cases: log.case_count() as u64,
            events: log.event_count(),
            names: log.names().iter().cloned().collect(),
            paths: count_by_path_hash(log),
            edges: collect_edges(log, |_: &mut (), _, _| {}).into_keys().collect(),
            ..SummaryCounts::default()
        };
        log.for_each_case(|case| {
            counts.times.add(case.times[0]);
            counts.times.add(case.times[case.times.len() - 1]);
            counts.ties += case.times.windows(2).filter(|two| two[0] == two[1]).count() as u64;
            counts.lengths.add(case.times.len() as u64);
        });
        counts
    }

    fn into_summary(self) -> Summary {
        Summary {
            cases: self.cases,
            events: self.events,
            // The names include the markers for the start and the end.
            activities: self.names.len() as u64 - 2,
            variants: self.paths.len() as u64,
            dfg_edges: self.edges.len() as u64,
            first_event: self.times.min().and_then(format_timestamp),
            last_event: self.times.max().and_then(format_timestamp),
            ties_in_case: self.ties,
            events_per_case_max: self.lengths.max().unwrap_or_default(),
            events_per_case_mean: share(self.events, self.cases),
        }
    }
}

pub(super) fn summary(scope: QueryScope<'_>) -> Result<Summary, ReportError> {
    let count = || SummaryCounts::new(scope.log);
    scope.fold_and_finish("summary", count, SummaryCounts::into_summary).map(Arc::unwrap_or_clone)
}

/// Maps each activity's name to a value made from its item in `all`, omitting those that have none.
pub(super) fn key_by_activity_name<T, V>(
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

merge_fields!(ActivityCounts { events, cases });

pub(super) fn activity_counts(log: &Log) -> BTreeMap<String, ActivityCounts> {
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
    key_by_activity_name(log, found, |(events, cases)| {
        (events > 0).then_some(ActivityCounts { events, cases })
    })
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
    key_by_activity_name(log, found, |cases| (cases > 0).then_some(cases))
}

pub(super) fn case_durations(log: &Log) -> Durations {
    let mut durations = Vec::with_capacity(log.case_count());
    log.for_each_case(|case| durations.push(case.duration()));
    durations.into()
}

merge_fields!(Rework { cases_repeating, extra_events, self_loops });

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

    key_by_activity_name(log, found, |again| {
        (again.events > 0).then_some(Rework {
            cases_repeating: again.cases,
            extra_events: again.events,
            self_loops: again.loops,
        })
    })
}

/// Returns `None` if there are too many activities.
pub(super) fn eventually_follows(
    scope: QueryScope<'_>,
) -> Result<Option<Vec<PairCount>>, ReportError> {
    let is_small = |log: &Log| log.names().len() - 2 <= MAX_EVENTUALLY_FOLLOWS_ACTIVITIES;
    let pairs = scope.fold("pairs", || is_small(scope.log).then(|| count_later_pairs(scope.log)));
    if !is_small(&scope.fold_activity_names()?) {
        return Ok(None);
    }
    Ok(pairs?.map(to_pair_counts))
}

pub(super) fn to_pair_counts(counts: ActivityPairMap<u64>) -> Vec<PairCount> {
    counts.into_iter().map(|((from, to), count)| PairCount(from, to, count)).collect()
}

/// Counts the cases in which one activity occurs at any point after another.
fn count_later_pairs(log: &Log) -> ActivityPairMap<u64> {
    let size = log.names().len();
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
    let name = |activity| log.name(activity).to_owned();
    cases.into_iter().map(|((from, to), cases)| ((name(from), name(to)), cases)).collect()
}

fn activities_in_bitset(mut set: u64) -> impl Iterator<Item = Activity> {
    std::iter::from_fn(move || {
        let next = (set != 0).then(|| set.trailing_zeros());
        set &= set.wrapping_sub(1);
        next
    })
}
