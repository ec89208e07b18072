//! Names the steps of paths by a property, such as a page or a department.

use super::values::PropertyReader;
use super::{QueryScope, ReportError, named_activity_mask};
use crate::log::{Case, Log};
use crate::query::Counts;
use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};

/// The most values that become steps of their own.
const MAX_NAMED_STEPS: usize = 500;
/// The step that stands for all other values.
pub(crate) const RARE_VALUES_STEP: &str = "(other)";

pub(crate) struct StepNamer<'a> {
    property: PropertyReader,
    /// The step of each value, by the value's number.
    steps: Vec<&'a str>,
    /// For each activity, whether the query needs its name as a goal, as an end or to hide it.
    keeps_name: Vec<bool>,
}

impl<'a> StepNamer<'a> {
    /// Returns `None` if the query has no `step_name`.
    pub fn new(scope: QueryScope<'a>) -> Result<Option<StepNamer<'a>>, ReportError> {
        let QueryScope { log, query, .. } = scope;
        let Some(property) = &query.step_name else {
            return Ok(None);
        };
        let property = PropertyReader::new(log, property, Counts::Events);
        let ends = query.ends.iter().flat_map(|ends| &ends.at);
        let needed = Vec::from_iter(query.goals.iter().chain(ends).chain(&query.hide).cloned());
        let unambiguous = scope.disambiguate_names("ambiguous activities", log.clone());
        let keeps_name = named_activity_mask(&unambiguous, &needed);

        let count = || count_events_by_value(log, property);
        let common = scope.fold_and_finish("step names", count, most_common_values)?;
        let to_step =
            |value: &'a str| if common.contains(value) { value } else { RARE_VALUES_STEP };
        Ok(Some(StepNamer { property, steps: log.values().map(to_step).collect(), keeps_name }))
    }

    /// Returns a copy of the log with its steps named.
    pub fn rename_log_steps(&self, log: &Log) -> Log {
        log.with_renamed_events(|case, event| self.step_name_for_event(case, event))
    }

    /// An event's step, or `None` if it goes by its activity.
    pub fn step_name_for_event(&self, case: &Case<'_>, event: usize) -> Option<&'a str> {
        let value = self.property.read(case, event);
        let keeps_name = value == 0 || self.keeps_name[case.activities[event] as usize];
        (!keeps_name).then(|| self.steps[value as usize])
    }
}

fn count_events_by_value(log: &Log, property: PropertyReader) -> HashMap<String, u64> {
    let mut events = vec![0_u64; log.values().count()];
    log.for_each_case(|case| {
        for event in 0..case.times.len() {
            events[property.read(case, event) as usize] += 1;
        }
    });
    let used = log.values().zip(events).filter(|(value, events)| !value.is_empty() && *events > 0);
    used.map(|(value, events)| (value.to_owned(), events)).collect()
}

fn most_common_values(events: HashMap<String, u64>) -> HashSet<String> {
    let mut ranked = Vec::from_iter(events.into_iter().map(|(value, n)| (Reverse(n), value)));
    ranked.sort_unstable();
    ranked.into_iter().take(MAX_NAMED_STEPS).map(|(_, value)| value).collect()
}
