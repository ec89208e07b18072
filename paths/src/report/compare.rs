//! Compares the frequencies and durations of two groups of cases, and tests the differences for
//! significance.

use super::counts::{FirstOccurrences, key_by_activity_name};
use super::durations::Durations;
use super::merge::merge_fields;
use super::significance::{CountPerSide, MIN_SAMPLE_SIZE, SignificanceTests, medians, shares};
use super::step_differences::{EdgeCounter, OutgoingEdges, test_outgoing_edges};
use super::types::{ComparedActivity, ComparedDuration, ComparedShare, ComparedStep, Comparison};
use super::{QueryScope, ReportError};
use crate::filter::{self, Condition};
use crate::query::Compare;
use std::collections::BTreeMap;

/// The counts and durations of both groups.
#[derive(Clone, Default)]
struct GroupStats {
    cases: CountPerSide,
    events: CountPerSide,
    converted: CountPerSide,
    /// The denominator of the conversion rate, which excludes executions that a customer merge
    /// ended.
    rated: CountPerSide,
    durations: [Durations; 2],
    cases_by_activity: BTreeMap<String, CountPerSide>,
    /// A case's last step leads to `__END__`.
    steps: BTreeMap<String, OutgoingEdges>,
}
merge_fields!(GroupStats { cases, events, converted, rated, durations, cases_by_activity, steps });

/// If `second` has no conditions, it has every case outside the first group.
fn count_groups(scope: QueryScope<'_>, first: &[Condition], second: &[Condition]) -> GroupStats {
    let log = scope.log;
    let goals = scope.goals();
    let end = log.end_marker();

    let mut groups = GroupStats::default();
    let mut cases_by_activity: Vec<CountPerSide> = vec![[0; 2]; log.names().len()];
    let mut steps = EdgeCounter::new(log);
    let mut distinct = FirstOccurrences::new(log);

    log.for_each_case(|case| {
        let in_first = first.iter().all(|condition| condition(case));
        let in_second = match second {
            [] => !in_first,
            second => second.iter().all(|condition| condition(case)),
        };
        let converted = goals.as_ref().is_some_and(|goals| goals.conversion_index(case).is_some());

        for side in (0..2).filter(|side: &usize| [in_first, in_second][*side]) {
            groups.cases[side] += 1;
            groups.rated[side] += u64::from(!case.is_merged());
            groups.events[side] += case.activities.len() as u64;
            groups.durations[side].push(case.duration());
            groups.converted[side] += u64::from(converted);

            distinct.next_case();
            steps.next_case();
            for (at, &from) in case.activities.iter().enumerate() {
                cases_by_activity[from as usize][side] += u64::from(distinct.is_new(from));
                let to = case.activities.get(at + 1).copied().unwrap_or(end);
                let wait = case.times.get(at + 1).map(|next| next - case.times[at]);
                steps.add(side, from, to, wait);
            }
        }
    });

    groups.cases_by_activity =
        key_by_activity_name(log, cases_by_activity, |cases| (cases != [0, 0]).then_some(cases));
    groups.steps = steps.into_edges_by_activity(log);
    groups
}

pub(super) fn report(scope: QueryScope<'_>, options: &Compare) -> Result<Comparison, ReportError> {
    if options.group.is_empty() {
        return Err(ReportError::Filter("`compare` needs conditions in `group`"));
    }
    let first = filter::compile_filters(scope, &options.group)?;
    let second = filter::compile_filters(scope, &options.with)?;
    let groups = scope.fold("groups", || count_groups(scope, &first, &second))?;
    Ok(compare_groups(groups, !scope.query.goals.is_empty()))
}

fn compare_groups(mut groups: GroupStats, has_goals: bool) -> Comparison {
    let cases = groups.cases;
    let mut tests = SignificanceTests::default();
    let duration_test = tests.compare_durations(&mut groups.durations);
    let goal_test = has_goals.then(|| tests.compare_shares(groups.converted, groups.rated));
    let activity_tests: Vec<Option<usize>> =
        groups.cases_by_activity.values().map(|part| tests.compare_shares(*part, cases)).collect();
    let mut steps = Vec::new();
    for (from, outgoing) in groups.steps {
        let sample_sizes = groups.cases_by_activity[&from];
        steps.extend(test_outgoing_edges(&mut tests, &from, outgoing, sample_sizes));
    }
    let results = tests.apply_correction();

    let compared = |part: CountPerSide, cases: CountPerSide, test: Option<usize>| ComparedShare {
        cases: part,
        share: shares(part, cases),
        p: results.p_value(test),
        differs: results.share_differs(test, part, cases),
    };
    let activities =
        groups.cases_by_activity.into_iter().zip(activity_tests).map(|((activity, part), test)| {
            ComparedActivity { activity, having: compared(part, cases, test) }
        });
    let follows = steps
        .into_iter()
        .map(|step| ComparedStep { cases: step.stats.cases, step: step.into_difference(&results) });

    let median = medians(&mut groups.durations);
    Comparison {
        cases,
        events: groups.events,
        least_cases: MIN_SAMPLE_SIZE,
        duration: ComparedDuration {
            median,
            approximate: groups.durations.iter().any(Durations::is_approximate),
            p: results.p_value(duration_test),
            differs: results.duration_differs(duration_test, &median),
        },
        goal: goal_test.map(|test| compared(groups.converted, groups.rated, test)),
        activities: activities.collect(),
        follows: follows.collect(),
    }
}
