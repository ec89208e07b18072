//! Lists the first, the middle and the longest case in full.

use super::merge::{SmallestKeyRows, merge_fields};
use super::statistics::format_timestamp;
use super::types::TimedActivity;
use super::{QueryScope, ReportError};
use crate::log::{Case, Log};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// One in this many of a slice's cases is a landmark, by which the middle case is located.
const CASES_PER_LANDMARK_SORT_KEY: usize = 64;

/// A case's name, key and path number, by which logs are sorted.
pub(super) type CaseSortKey = (String, u64, u32);

pub(super) fn case_sort_key(case: &Case<'_>) -> CaseSortKey {
    (case.id.name.to_owned(), case.id.key, case.path)
}

fn compare_to_sort_key(case: &Case<'_>, (name, key, path): &CaseSortKey) -> std::cmp::Ordering {
    (case.id.name, case.id.key, case.path).cmp(&(name, *key, *path))
}

/// What the first pass learns about the order of the cases.
#[derive(Default)]
struct SampleCaseLocator {
    cases: usize,
    slices: usize,
    /// Includes the first case of each slice.
    landmarks: BTreeSet<CaseSortKey>,
    longest: SmallestKeyRows<(Reverse<usize>, CaseSortKey), ()>,
}
merge_fields!(SampleCaseLocator { cases, slices, landmarks, longest });

impl SampleCaseLocator {
    fn new(log: &Log) -> SampleCaseLocator {
        let mut survey = SampleCaseLocator {
            slices: 1,
            longest: SmallestKeyRows::new(1),
            ..SampleCaseLocator::default()
        };
        let mut most_events = 0;
        log.for_each_case(|case| {
            if survey.cases.is_multiple_of(CASES_PER_LANDMARK_SORT_KEY) {
                survey.landmarks.insert(case_sort_key(case));
            }
            survey.cases += 1;
            if case.times.len() > most_events {
                most_events = case.times.len();
                survey.longest.insert((Reverse(most_events), case_sort_key(case)), ());
            }
        });
        survey
    }

    /// Finds the middle case among those between two landmarks. Landmark `n` follows at most `n`
    /// times the spacing in cases, and each slice can lower that by less than one spacing.
    fn middle_case(&self, scope: QueryScope<'_>) -> Result<Option<CaseSortKey>, ReportError> {
        let middle = self.cases / 2;
        let mut landmarks = self.landmarks.iter();
        let from = landmarks.nth(middle / CASES_PER_LANDMARK_SORT_KEY);
        let to = landmarks.nth(self.slices);

        let (earlier, candidates) = scope.fold("middle", || {
            let mut earlier = 0_usize;
            let mut candidates = BTreeSet::new();
            scope.for_each_case(|case| {
                if from.is_some_and(|from| compare_to_sort_key(case, from).is_lt()) {
                    earlier += 1;
                } else if to.is_none_or(|to| compare_to_sort_key(case, to).is_lt()) {
                    candidates.insert(case_sort_key(case));
                }
            });
            (earlier, candidates)
        })?;
        Ok(candidates.into_iter().nth(middle.saturating_sub(earlier)))
    }
}

pub(super) fn report(
    scope: QueryScope<'_>,
) -> Result<BTreeMap<String, Vec<TimedActivity>>, ReportError> {
    let log = scope.log;
    let survey =
        scope.fold_and_finish("survey", || SampleCaseLocator::new(log), |survey| survey)?;
    let middle = survey.middle_case(scope)?;
    let longest = survey.longest.rows.keys().next().map(|(_, order)| order);
    let shown = [survey.landmarks.first(), middle.as_ref(), longest];

    let listed = scope.fold("events", || {
        let mut listed = SmallestKeyRows::new(shown.len());
        log.for_each_case(|case| {
            if shown.iter().flatten().any(|order| compare_to_sort_key(case, order).is_eq()) {
                let row = (case.title().into_owned(), timed_activities(log, case));
                listed.insert(case_sort_key(case), row);
            }
        });
        listed
    })?;
    Ok(listed.rows.into_values().collect())
}

fn timed_activities(log: &Log, case: &Case<'_>) -> Vec<TimedActivity> {
    let names = case.activities.iter().map(|activity| log.name(*activity).to_owned());
    names.zip(case.times).map(|(name, time)| TimedActivity(format_timestamp(*time), name)).collect()
}
