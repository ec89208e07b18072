//! Attributes the conversions in a log to the activities that preceded them.

use super::scope::Goals;
use super::statistics::decimal;
use super::types;
use super::{ReportError, Scope, matching_or_all};
use crate::attribution::Touches;
use crate::log::{Activity, Case};
use crate::query::Attribution;
use std::collections::HashMap;

/// Finds the touches of a case.
pub(crate) struct Channels {
    goals: Goals,
    is_channel: Vec<bool>,
    window: Option<i64>,
}

impl Channels {
    /// `None` if the query has no goals.
    pub fn new(scope: Scope<'_>, asked: &Attribution) -> Option<Channels> {
        Some(Channels {
            goals: scope.goals()?,
            is_channel: matching_or_all(scope.log, &asked.channels),
            window: asked.window_s.map(|seconds| (seconds * 1e6) as i64),
        })
    }

    /// Whether the case converted, and its touches: those before the first goal, or all if it reached none.
    pub fn touches(&self, case: &Case<'_>) -> (bool, impl Iterator<Item = Activity>) {
        let goal = self.goals.first(case.activities);
        let end = goal.unwrap_or(case.activities.len());
        let start = goal.zip(self.window).map_or(0, |(goal, window)| {
            case.times[..goal].partition_point(|time| case.times[goal] - time > window)
        });
        let touches = case.activities[start..end].iter().copied();
        (
            goal.is_some(),
            touches.filter(move |activity| self.is_channel[*activity as usize]),
        )
    }
}

/// The cases with one sequence of touches.
#[derive(Clone, Copy, Default)]
struct Outcomes {
    conversions: u64,
    nulls: u64,
    value: i128,
}

pub(super) fn report(
    scope: Scope<'_>,
    channels: &Channels,
) -> Result<types::Attribution, ReportError> {
    let measure = scope.measure()?;
    let mut sequences: HashMap<Vec<Activity>, Outcomes> = HashMap::new();
    let mut sequence = Vec::new();
    scope.log.each(|case| {
        let (converted, touches) = channels.touches(case);
        sequence.clear();
        sequence.extend(touches);
        let add = |outcomes: &mut Outcomes| {
            if converted {
                let valued = measure.as_ref().zip(channels.goals.first(case.activities));
                let amount = valued.and_then(|(measure, goal)| measure.amount_at(case, goal));
                outcomes.conversions += 1;
                outcomes.value += amount.unwrap_or_default();
            } else {
                outcomes.nulls += 1;
            }
        };
        match sequences.get_mut(&sequence) {
            Some(outcomes) => add(outcomes),
            None => add(sequences.entry(sequence.clone()).or_default()),
        }
    });
    let untouched = sequences.remove(&Vec::new()).unwrap_or_default();
    // Sorted, so that rounding does not depend on the order of the cases.
    let mut sequences: Vec<_> = sequences.into_iter().collect();
    sequences.sort_unstable_by(|a, b| a.0.cmp(&b.0));
    let mut touches = Touches::new(measure.is_some());
    let mut paths = 0;
    for (sequence, found) in sequences {
        paths += found.conversions + found.nulls;
        let names = sequence.iter().map(|activity| scope.log.name(*activity));
        let added = touches.add_touches(
            names,
            found.conversions as f64,
            found.nulls as f64,
            found.value as f64 / 1e6,
        );
        added.map_err(|why| {
            ReportError::Invalid(format!("attribution: {why}, or list some in `channels`"))
        })?;
    }
    let mut found = touches.attribute();
    found.paths = paths;
    found.unattributed = Some(untouched.conversions);
    if let Some(value) = &mut found.value {
        value.unattributed = Some(decimal(untouched.value));
    }
    Ok(found)
}
