//! Compares the frequencies and durations of two groups of cases, and tests the differences for
//! significance.

use super::counts::FirstOccurrences;
use super::edges::EdgeIndex;
use super::significance::{GroupCounts, MIN_SAMPLE_SIZE, SignificanceTests, medians, shares};
use super::types::{
    ComparedActivity, ComparedDuration, ComparedShare, ComparedStep, Comparison, StepDifference,
};
use super::{Goals, QueryScope, ReportError, p_values};
use crate::filter;
use crate::log::Activity;
use crate::query::Compare;

/// A directly-follows pair, with its counts in both groups. `to` is `__END__` after a case's last
/// event.
struct EdgeStats {
    from: Activity,
    to: Activity,
    times: GroupCounts,
    cases: GroupCounts,
    /// The case that was counted last.
    last: GroupCounts,
    waits: [Vec<i64>; 2],
}

/// The counts and durations of both groups.
struct GroupStats {
    cases: GroupCounts,
    events: GroupCounts,
    converted: GroupCounts,
    /// The denominator of the conversion rate, which excludes executions that a customer merge
    /// ended.
    rated: GroupCounts,
    durations: [Vec<i64>; 2],
    /// The cases that have each activity.
    having: Vec<GroupCounts>,
    /// Sorted by `(from, to)`.
    pairs: Vec<EdgeStats>,
}

impl GroupStats {
    fn new(
        scope: QueryScope<'_>,
        options: &Compare,
        goals: Option<&Goals>,
    ) -> Result<GroupStats, ReportError> {
        let log = scope.log;
        if options.group.is_empty() {
            let text = "`compare` needs conditions in `group`";
            return Err(ReportError::Filter(text));
        }

        let group = filter::compile_filters(scope, &options.group)?;
        let with = filter::compile_filters(scope, &options.with)?;

        let mut groups = GroupStats {
            cases: [0; 2],
            events: [0; 2],
            converted: [0; 2],
            rated: [0; 2],
            durations: [Vec::new(), Vec::new()],
            having: vec![[0; 2]; log.names().len()],
            pairs: Vec::new(),
        };
        let mut places = EdgeIndex::new(log.names().len());
        let mut distinct = FirstOccurrences::new(log);
        let mut number = 0;

        log.for_each_case(|case| {
            number += 1;
            let first = group.iter().all(|condition| condition(case));
            let second = match &with[..] {
                [] => !first,
                with => with.iter().all(|condition| condition(case)),
            };

            distinct.next_case();
            let new: Vec<bool> = case.activities.iter().map(|a| distinct.is_new(*a)).collect();
            for side in [0, 1] {
                if ![first, second][side] {
                    continue;
                }
                groups.cases[side] += 1;
                groups.rated[side] += u64::from(!case.is_merged());
                groups.events[side] += case.activities.len() as u64;
                groups.durations[side].push(case.duration());
                let converted = goals.is_some_and(|g| g.conversion_index(case).is_some());
                groups.converted[side] += u64::from(converted);

                for (at, from) in case.activities.iter().enumerate() {
                    groups.having[*from as usize][side] += u64::from(new[at]);
                    let to = case.activities.get(at + 1).copied();
                    let pair =
                        groups.edge_stats_mut(&mut places, *from, to.unwrap_or(log.end_marker()));
                    pair.times[side] += 1;
                    pair.cases[side] += u64::from(pair.last[side] != number);
                    pair.last[side] = number;
                    if to.is_some() {
                        pair.waits[side].push(case.times[at + 1] - case.times[at]);
                    }
                }
            }
        });

        groups.pairs.sort_unstable_by_key(|pair| (pair.from, pair.to));
        let waits = groups.pairs.iter_mut().flat_map(|pair| &mut pair.waits);
        for times in waits.chain(&mut groups.durations) {
            times.sort_unstable();
        }
        Ok(groups)
    }

    fn edge_stats_mut(
        &mut self,
        places: &mut EdgeIndex,
        from: Activity,
        to: Activity,
    ) -> &mut EdgeStats {
        let place = places.at(from, to);
        if *place == EdgeIndex::NONE {
            *place = self.pairs.len() as u32;
            self.pairs.push(EdgeStats {
                from,
                to,
                times: [0; 2],
                cases: [0; 2],
                last: [0; 2],
                waits: [Vec::new(), Vec::new()],
            });
        }
        &mut self.pairs[*place as usize]
    }
}

pub(super) fn report(scope: QueryScope<'_>, options: &Compare) -> Result<Comparison, ReportError> {
    let log = scope.log;
    let goals = scope.goals();
    let mut groups = GroupStats::new(scope, options, goals.as_ref())?;
    let cases = groups.cases;

    let mut tests = SignificanceTests::default();
    let duration = tests.compare_durations(&groups.durations);
    let goal = goals.as_ref().and_then(|_| tests.compare_shares(groups.converted, groups.rated));
    let having: Vec<_> = groups
        .having
        .iter()
        .map(|part| match part {
            [0, 0] => None,
            part => tests.compare_shares(*part, cases),
        })
        .collect();

    // Run one test per activity on the distribution of its successors, rather than one per pair.
    let mut following = vec![None; groups.having.len()];
    let mut left = vec![[0; 2]; groups.having.len()];
    for outgoing in groups.pairs.chunk_by(|a, b| a.from == b.from) {
        let from = outgoing[0].from as usize;
        let times: Vec<GroupCounts> = outgoing.iter().map(|pair| pair.times).collect();
        left[from] = [0, 1].map(|side| times.iter().map(|times| times[side]).sum());
        following[from] = tests.add(groups.having[from], || p_values::g_test(&times));
    }

    let waiting: Vec<_> = groups.pairs.iter().map(|p| tests.compare_durations(&p.waits)).collect();
    let test_results = tests.apply_correction();

    let took = medians(&mut groups.durations);
    let compared = |part: GroupCounts, cases: GroupCounts, test: Option<usize>| ComparedShare {
        cases: part,
        share: shares(part, cases),
        p: test_results.p_value(test),
        differs: test_results.share_differs(test, part, cases),
    };

    let activities = (0..)
        .zip(groups.having.iter().zip(having))
        .filter(|(_, (part, _))| **part != [0, 0])
        .map(|(activity, (part, test))| ComparedActivity {
            activity: log.name(activity).to_owned(),
            having: compared(*part, cases, test),
        });

    let follows = groups.pairs.iter_mut().zip(waiting).map(|(pair, waiting)| {
        let from = pair.from as usize;
        let median = medians(&mut pair.waits);
        let step = StepDifference {
            from: log.name(pair.from).to_owned(),
            to: log.name(pair.to).to_owned(),
            times: pair.times,
            share: shares(pair.times, left[from]),
            share_p: test_results.p_value(following[from]),
            share_differs: test_results.share_differs(following[from], pair.times, left[from]),
            median,
            wait_p: test_results.p_value(waiting),
            wait_differs: test_results.time_differs(waiting, &median),
        };
        ComparedStep { cases: pair.cases, step }
    });

    Ok(Comparison {
        cases,
        events: groups.events,
        least_cases: MIN_SAMPLE_SIZE,
        duration: ComparedDuration {
            median: took,
            p: test_results.p_value(duration),
            differs: test_results.time_differs(duration, &took),
        },
        goal: goals.is_some().then(|| compared(groups.converted, groups.rated, goal)),
        activities: activities.collect(),
        follows: follows.collect(),
    })
}
