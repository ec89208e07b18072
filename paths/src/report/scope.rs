//! What reports and filters both derive from a query: its cases, the goals, the present time and
//! where paths end.

use super::fold::SliceFoldState;
use super::{matching_activity_mask, named_activity_mask};
use crate::filter::{self, Condition};
use crate::log::{Activity, Case, Ending, Log};
use crate::query::Query;
use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

/// A query applied to a log, or to one slice of its customers.
#[derive(Clone, Copy)]
pub(crate) struct QueryScope<'a> {
    pub log: &'a Log,
    /// Whether each case of `log` is selected; `None` if all are.
    selected: Option<&'a [bool]>,
    /// The log before any filter.
    pub whole: &'a Log,
    pub query: &'a Query,
    /// What the other slices have contributed; `None` if the log is not sliced.
    pub(super) folds: Option<&'a SliceFoldState>,
    /// Separates the labels of one report's folds from those of others.
    pub(super) namespace: u64,
}

impl<'a> QueryScope<'a> {
    /// `log` is the whole log, before any filter.
    pub fn new(log: &'a Log, query: &'a Query) -> QueryScope<'a> {
        QueryScope::for_slice(log, query, None)
    }

    /// `log` is a slice, before any filter. Without `folds`, it is the only one.
    pub fn for_slice(
        log: &'a Log,
        query: &'a Query,
        folds: Option<&'a SliceFoldState>,
    ) -> QueryScope<'a> {
        QueryScope { log, selected: None, whole: log, query, folds, namespace: 0 }
    }

    /// The time up to which events are known. Filters don't move it. Unless the query sets it,
    /// reading it before the first fold is complete may cost a sliced log another pass.
    pub fn as_of(self) -> i64 {
        let zone = self.query.zone();
        let as_of = match self.query.as_of {
            Some(time) => time.to_epoch_micros(&zone),
            None => self
                .folds
                .map_or(self.whole.last_time(), SliceFoldState::assumed_last_time)
                .unwrap_or_default(),
        };
        as_of.min(self.query.during.to_micros_range(&zone).end)
    }

    /// The same query applied to all cases of an unfiltered log.
    pub fn with_whole_log(self, log: &'a Log) -> QueryScope<'a> {
        QueryScope { log, selected: None, whole: log, ..self }
    }

    /// The same query applied to a part of the log, if there is one.
    pub fn with_log(self, part: Option<&'a Log>) -> QueryScope<'a> {
        QueryScope { log: part.unwrap_or(self.log), ..self }
    }

    /// Another query applied to the same cases.
    pub fn with_query(self, query: &'a Query) -> QueryScope<'a> {
        QueryScope { query, ..self }
    }

    /// The same query applied to some of the log's cases.
    pub fn with_selection(self, selected: &'a [bool]) -> QueryScope<'a> {
        QueryScope { selected: Some(selected), ..self }
    }

    /// Visits the cases that count.
    pub fn for_each_case(self, mut visit: impl FnMut(&Case<'_>)) {
        let mut selected = self.selected.unwrap_or_default().iter();
        self.log.for_each_case(|case| {
            if selected.next() != Some(&false) {
                visit(case);
            }
        });
    }

    /// The number of cases that count.
    pub fn case_count(self) -> u64 {
        let count = |selected: &[bool]| selected.iter().filter(|counts| **counts).count();
        self.selected.map_or(self.log.case_count(), count) as u64
    }

    pub fn goals(self) -> Option<Goals> {
        let goals = &self.query.goals;
        (!goals.is_empty()).then(|| Goals {
            activities: named_activity_mask(self.log, goals),
            of_journey: self.query.goals_of_journey,
        })
    }

    /// Tests whether a case has dropped off: it has ended without converting, and not through a
    /// merge or at a neutral end. If nothing says when paths end, each ends at its last event.
    pub fn drop_off_condition(self) -> Condition {
        let goals = self.goals();
        let exits = self.explicit_exit_rules();
        Box::new(move |case| {
            case.can_drop_off()
                && goals.as_ref().is_none_or(|goals| goals.conversion_index(case).is_none())
                && exits.as_ref().is_none_or(|exits| !exits.is_open(case))
        })
    }

    pub fn exit_rules(self) -> ExitRules {
        let ends = self.query.ends.clone().unwrap_or_default();
        ExitRules {
            at: matching_activity_mask(self.log, &ends.at),
            after: ends.after_s.map(|seconds| (seconds * 1e6).round() as i64),
            as_of: ends.after_s.map(|_| self.as_of()),
            of_journey: self.query.ends_of_journey,
            hidden: self.hidden_exit_times(&ends.at),
        }
    }

    /// Like [`Self::exit_rules`], but `None` if the query does not say when paths end.
    pub fn explicit_exit_rules(self) -> Option<ExitRules> {
        self.query.ends.is_some().then(|| self.exit_rules())
    }

    /// When each path that ends with a hidden activity ended. Hiding the end does not reopen it.
    fn hidden_exit_times(self, ends: &[String]) -> HashMap<u64, i64> {
        let visible = filter::visible_activities(self.whole, self.query);
        let ends = matching_activity_mask(self.whole, ends).into_iter().zip(visible);
        let is_hidden_end: Vec<bool> = ends.map(|(ends, visible)| ends && !visible).collect();
        let mut exits = HashMap::new();
        if is_hidden_end.contains(&true) {
            let until = self.query.during.to_micros_range(&self.query.zone()).end;
            self.whole.for_each_case(|case| {
                let last = case.times.len() - 1;
                if is_hidden_end[case.activities[last] as usize] && case.times[last] < until {
                    exits.insert(case_hash(case), case.times[last]);
                }
            });
        }
        exits
    }
}

/// A hash that identifies a case across filtered copies of its log.
pub(super) fn case_hash(case: &Case<'_>) -> u64 {
    let mut hasher = DefaultHasher::new();
    (case.id.name, case.id.key, case.path).hash(&mut hasher);
    hasher.finish()
}

/// Which activities are goals.
pub(crate) struct Goals {
    pub activities: Vec<bool>,
    of_journey: bool,
}

impl Goals {
    pub fn contains(&self, activity: Activity) -> bool {
        self.activities[activity as usize]
    }

    /// Whether a case reaches a goal with the event at this position.
    pub fn is_reached_at(&self, case: &Case<'_>, event: usize) -> bool {
        let is_last = || !case.activities[event + 1..].iter().any(|later| self.contains(*later));
        self.contains(case.activities[event])
            && match case.id.ending {
                Ending::Unknown => true,
                ending => !self.of_journey || ending == Ending::Converted && is_last(),
            }
    }

    /// The position at which a case converted.
    pub fn conversion_index(&self, case: &Case<'_>) -> Option<usize> {
        (0..case.times.len())
            .find(|event| self.is_reached_at(case, *event))
            .filter(|_| !case.is_merged())
    }
}

/// Decides when paths end.
pub(crate) struct ExitRules {
    at: Vec<bool>,
    after: Option<i64>,
    of_journey: bool,
    /// Set only with `after`.
    as_of: Option<i64>,
    hidden: HashMap<u64, i64>,
}

impl ExitRules {
    pub fn is_open(&self, case: &Case<'_>) -> bool {
        self.end_time(case).is_none()
    }

    /// When a path ended, or `None` if it is still open.
    pub fn end_time(&self, case: &Case<'_>) -> Option<i64> {
        let is_end = |at: &usize| self.at[case.activities[*at] as usize];
        let last = case.times.len() - 1;
        let end = match (self.of_journey, case.id.ending) {
            (false, _) | (_, Ending::Unknown) => Some(last).filter(is_end),
            (true, Ending::InProgress) => return None,
            // With the query's `details`, events such as `(action failed)` can follow the end
            // stage.
            (true, _) => (0..=last).rfind(is_end),
        };
        if let Some(end) = end {
            return Some(case.times[end]);
        }
        if !self.hidden.is_empty()
            && let Some(time) = self.hidden.get(&case_hash(case))
        {
            return Some(*time);
        }
        let end = case.last_seen.saturating_add(self.after?);
        (end < self.as_of?).then_some(end)
    }
}
