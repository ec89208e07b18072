//! Compares how often and how soon one activity follows another, in two groups or periods.

use super::durations::Durations;
use super::edges::EdgeIndex;
use super::merge::merge_fields;
use super::p_values;
use super::significance::{CountPerSide, SignificanceResults, SignificanceTests, medians, shares};
use super::types::StepDifference;
use crate::log::{Activity, Log};
use std::collections::BTreeMap;

/// A directly-follows pair's counts and waits on both sides of a comparison.
#[derive(Clone, Default)]
pub(super) struct EdgeStatsPerSide {
    pub times: CountPerSide,
    pub cases: CountPerSide,
    pub waits: [Durations; 2],
}
merge_fields!(EdgeStatsPerSide { times, cases, waits });

/// The steps that start at one activity, by the name of the next.
pub(super) type OutgoingEdges = BTreeMap<String, EdgeStatsPerSide>;

/// Counts the steps of one slice.
pub(super) struct EdgeCounter {
    index: EdgeIndex,
    steps: Vec<CountedEdge>,
    current_case: u64,
}

struct CountedEdge {
    from: Activity,
    to: Activity,
    /// The case that was counted last on each side.
    last_case: CountPerSide,
    stats: EdgeStatsPerSide,
}

impl EdgeCounter {
    pub fn new(log: &Log) -> EdgeCounter {
        EdgeCounter { index: EdgeIndex::new(log.names().len()), steps: Vec::new(), current_case: 0 }
    }

    pub fn next_case(&mut self) {
        self.current_case += 1;
    }

    /// Counts a step of the current case. A step to `__END__` has no wait.
    pub fn add(&mut self, side: usize, from: Activity, to: Activity, wait: Option<i64>) {
        let place = self.index.slot_mut(from, to);
        if *place == EdgeIndex::NONE {
            *place = self.steps.len() as u32;
            self.steps.push(CountedEdge {
                from,
                to,
                last_case: [0; 2],
                stats: EdgeStatsPerSide::default(),
            });
        }

        let step = &mut self.steps[*place as usize];
        step.stats.times[side] += 1;
        step.stats.cases[side] += u64::from(step.last_case[side] != self.current_case);
        step.stats.waits[side].extend(wait);
        step.last_case[side] = self.current_case;
    }

    /// The steps, by the name of the activity at which they start.
    pub fn into_edges_by_activity(self, log: &Log) -> BTreeMap<String, OutgoingEdges> {
        let mut named: BTreeMap<String, OutgoingEdges> = BTreeMap::new();
        for step in self.steps {
            let outgoing = named.entry(log.name(step.from).to_owned()).or_default();
            outgoing.insert(log.name(step.to).to_owned(), step.stats);
        }
        named
    }
}

/// How often an activity was left on each side.
pub(super) fn count_departures(outgoing: &OutgoingEdges) -> CountPerSide {
    [0, 1].map(|side| outgoing.values().map(|step| step.times[side]).sum())
}

/// A step whose tests have been run, but not yet corrected for multiple comparisons.
pub(super) struct TestedEdge {
    from: String,
    to: String,
    pub stats: EdgeStatsPerSide,
    departures: CountPerSide,
    share_test: Option<usize>,
    wait_test: Option<usize>,
}

/// Runs one test on the distribution of an activity's successors, if `sample_sizes` are large
/// enough, and one on the waits of each step.
pub(super) fn test_outgoing_edges(
    tests: &mut SignificanceTests,
    from: &str,
    outgoing: OutgoingEdges,
    sample_sizes: CountPerSide,
) -> Vec<TestedEdge> {
    let departures = count_departures(&outgoing);
    let times: Vec<CountPerSide> = outgoing.values().map(|step| step.times).collect();
    let share_test = tests.run_if_enough_cases(sample_sizes, || p_values::g_test(&times));
    let tested = outgoing.into_iter().map(|(to, mut stats)| {
        let wait_test = tests.compare_durations(&mut stats.waits);
        TestedEdge { from: from.to_owned(), to, stats, departures, share_test, wait_test }
    });
    tested.collect()
}

impl TestedEdge {
    pub fn into_difference(mut self, results: &SignificanceResults) -> StepDifference {
        let times = self.stats.times;
        let median = medians(&mut self.stats.waits);
        StepDifference {
            from: self.from,
            to: self.to,
            times,
            share: shares(times, self.departures),
            share_p: results.p_value(self.share_test),
            share_differs: results.share_differs(self.share_test, times, self.departures),
            median,
            wait_p: results.p_value(self.wait_test),
            wait_differs: results.duration_differs(self.wait_test, &median),
            approximate: self.stats.waits.iter().any(Durations::is_approximate),
        }
    }
}
