//! Names the steps of paths by a property, such as a page or a department.

use super::named_activity_mask;
use super::values::PropertyReader;
use crate::log::{Case, Log};
use crate::query::{Counts, Query};
use std::cmp::Reverse;

/// The most values that become steps of their own.
const MAX_NAMED_STEPS: usize = 500;
/// The step that stands for all other values.
pub(crate) const RARE_VALUES_STEP: &str = "(other)";

/// Returns the log with its steps named by the query's `step_name`, if it has one.
pub(crate) fn apply(log: &Log, query: &Query) -> Option<Log> {
    let namer = StepNamer::new(log, query)?;
    Some(log.with_renamed_events(|case, event| namer.name(case, event)))
}

pub(crate) struct StepNamer<'a> {
    property: PropertyReader,
    /// The step of each value, by the value's number.
    steps: Vec<&'a str>,
    /// For each activity, whether the query needs its name as a goal, as an end or to hide it.
    keeps_name: Vec<bool>,
}

impl<'a> StepNamer<'a> {
    pub fn new(log: &'a Log, query: &Query) -> Option<StepNamer<'a>> {
        let property = PropertyReader::new(log, query.step_name.as_ref()?, Counts::Events);
        let ends = query.ends.iter().flat_map(|ends| &ends.at);
        let needed = Vec::from_iter(query.goals.iter().chain(ends).chain(&query.hide).cloned());
        let keeps_name = named_activity_mask(log, &needed);

        let mut steps = Vec::from_iter(log.values());
        let mut events = vec![0_u64; steps.len()];
        log.for_each_case(|case| {
            for event in 0..case.times.len() {
                events[property.read(case, event) as usize] += 1;
            }
        });

        let mut ranked = Vec::from_iter((1..steps.len()).filter(|value| events[*value] > 0));
        ranked.sort_unstable_by_key(|value| (Reverse(events[*value]), steps[*value]));
        for rare in ranked.into_iter().skip(MAX_NAMED_STEPS) {
            steps[rare] = RARE_VALUES_STEP;
        }
        Some(StepNamer { property, steps, keeps_name })
    }

    /// An event's step, or `None` if it goes by its activity.
    pub fn name(&self, case: &Case<'_>, event: usize) -> Option<&'a str> {
        let value = self.property.read(case, event);
        let keeps_name = value == 0 || self.keeps_name[case.activities[event] as usize];
        (!keeps_name).then(|| self.steps[value as usize])
    }
}
