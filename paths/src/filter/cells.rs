//! Conditions that select the cases behind a number in a pivot table, funnel, cohort, attribution or volume report.

use super::{Condition, Filter};
use crate::attribution;
use crate::log::Case;
use crate::query::{Attribution, By, Funnel, FunnelMode, one_or_many, steps, time_zone};
use crate::report::axis::Axis;
use crate::report::funnel::Walker;
use crate::report::touches::Channels;
use crate::report::{ReportError, Scope, matching_or_all};
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};
use std::cell::RefCell;

/// The most axes in one condition. Reports have two.
const MAX_AXES: usize = 4;

/// A row or column of a report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(
    untagged,
    expecting = "expected the `key` of a row or column as a string, or its `select`"
)]
pub enum Selector {
    /// The one with this key. The empty key is a variable's unknown value.
    Key(String),
    /// The remainder of an axis.
    Not {
        /// The keys that have their own rows or columns.
        not: Vec<String>,
    },
    /// The remainder of a time axis.
    Before {
        /// The oldest period that has its own row or column.
        before: String,
    },
}

/// A number in a pivot table.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Cell {
    /// The cell's row and column. Totals omit one or both.
    pub at: Vec<(By, Selector)>,
    /// Which of the cell's numbers.
    pub metric: Metric,
    /// The pivot table's `activities`, if it has any.
    #[serde(deserialize_with = "one_or_many")]
    pub activities: Vec<String>,
    /// The pivot table's own time zone, if it has one.
    #[serde(deserialize_with = "time_zone")]
    pub time_zone: Option<TimeZone>,
}

/// The numbers in a pivot cell.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(
    missing_docs,
    reason = "the variants are named after the fields of a cell"
)]
pub enum Metric {
    #[default]
    Cases,
    Times,
    Ended,
    Converted,
    Conversion,
    Wait,
    Duration,
    Value,
}

/// How far a case gets in a funnel. Steps are numbered from 1.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Depth {
    /// The steps, as in a funnel.
    #[serde(deserialize_with = "steps")]
    pub steps: Vec<Vec<String>>,
    /// In `window` mode, the number of seconds within which all steps must occur.
    #[serde(default)]
    pub window_s: Option<f64>,
    /// In `window` mode, the seconds allowed for each step after the first.
    #[serde(default)]
    pub step_windows_s: Vec<Option<f64>>,
    /// Selects `strict` mode.
    #[serde(default)]
    pub strict: bool,
    /// The case reaches this step.
    #[serde(default)]
    pub reached: Option<usize>,
    /// The case reaches this step but not the next.
    #[serde(default)]
    pub stopped: Option<usize>,
    /// The case stopped at this step but still has time for the next.
    #[serde(default)]
    pub in_progress: Option<usize>,
    /// The case stopped at this step and has run out of time.
    #[serde(default)]
    pub lost: Option<usize>,
    /// The group and period, in a funnel that is split.
    #[serde(default)]
    pub at: Vec<(By, Selector)>,
}

/// The conversions for which a channel gets credit.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Credited {
    /// `None` selects the conversions without any touch.
    pub channel: Option<String>,
    /// The attribution model. Except for the first and last touch, any touch earns credit.
    pub model: Option<String>,
    /// As in the report.
    #[serde(deserialize_with = "one_or_many")]
    pub channels: Vec<String>,
    /// As in the report.
    pub window_s: Option<f64>,
}

const NEEDS_GOALS: ReportError = ReportError::Filter("selecting conversions needs `goals`");

/// Tests whether an event of a case is in these rows and columns.
fn located(
    scope: Scope<'_>,
    at: &[(By, Selector)],
    zone: &TimeZone,
) -> Result<impl Fn(&Case<'_>, usize) -> bool + use<>, ReportError> {
    if at.len() > MAX_AXES {
        return Err(ReportError::Filter("`at` has more than 4 axes"));
    }
    let mut axes = Vec::new();
    for (by, selector) in at {
        let axis = Axis::new(scope.log, by, zone);
        axes.push((axis.matcher(scope.log, selector)?, axis));
    }
    Ok(move |case: &Case<'_>, event: usize| {
        axes.iter()
            .all(|(matches, axis)| matches(axis.code(case, event)))
    })
}

impl Filter {
    pub(crate) fn uses_goals(&self) -> bool {
        let metric = self.cell.as_ref().map(|cell| cell.metric);
        matches!(metric, Some(Metric::Converted | Metric::Conversion))
            || self.converted.is_some()
            || self.converted_at.is_some()
            || self.converted_with_value
            || self.credited.is_some()
    }

    /// The variables that it names, without those of nested conditions.
    pub(crate) fn variables(&self) -> impl Iterator<Item = &String> {
        let cell = self.cell.iter().flat_map(|cell| &cell.at);
        let axes = cell.chain(self.funnel.iter().flat_map(|depth| &depth.at));
        self.vars
            .keys()
            .chain(axes.filter_map(|(by, _)| by.variable()))
    }

    pub(super) fn on_cells(
        &self,
        scope: Scope<'_>,
        all: &mut Vec<Condition>,
    ) -> Result<(), ReportError> {
        let zone = scope.query.zone();
        if let Some(cell) = &self.cell {
            cell.conditions(scope, all)?;
        }
        if let Some(depth) = &self.funnel {
            all.push(depth.condition(scope)?);
        }
        if let Some(credited) = &self.credited {
            all.push(credited.condition(scope)?);
        }
        if let Some(wanted) = self.converted {
            all.push(converted(scope, wanted)?);
        }
        if let Some(span) = self.converted_at {
            let (goals, times) = (scope.goals().ok_or(NEEDS_GOALS)?, span.resolve(&zone));
            all.push(Box::new(move |case| {
                goals
                    .first(case.activities)
                    .is_some_and(|at| times.contains(&case.times[at]))
            }));
        }
        if self.converted_with_value {
            let goals = scope.goals().ok_or(NEEDS_GOALS)?;
            let measure = scope.measure()?;
            let measure = measure.ok_or(ReportError::Filter(
                "`converted_with_value` needs `measure`",
            ))?;
            all.push(Box::new(move |case| {
                let goal = goals.first(case.activities);
                goal.is_some_and(|at| measure.amount_at(case, at).is_some())
            }));
        }
        if let Some(span) = self.exited {
            let (exits, times) = (scope.exits(), span.resolve(&zone));
            all.push(Box::new(move |case| {
                exits.time(case).is_some_and(|time| times.contains(&time))
            }));
        }
        if let Some(wanted) = self.open {
            let exits = scope.exits();
            all.push(Box::new(move |case| exits.time(case).is_none() == wanted));
        }
        Ok(())
    }
}

fn converted(scope: Scope<'_>, wanted: bool) -> Result<Condition, ReportError> {
    let goals = scope.goals().ok_or(NEEDS_GOALS)?;
    Ok(Box::new(move |case| {
        goals.first(case.activities).is_some() == wanted
    }))
}

impl Cell {
    fn conditions(&self, scope: Scope<'_>, all: &mut Vec<Condition>) -> Result<(), ReportError> {
        let zone = self.time_zone.clone().unwrap_or_else(|| scope.query.zone());
        let (is_here, metric) = (located(scope, &self.at, &zone)?, self.metric);
        let counted = matching_or_all(scope.log, &self.activities);
        let needs_measure = ReportError::Filter("the metric `value` needs `measure`");
        let measure = match metric {
            Metric::Value => Some(scope.measure()?.ok_or(needs_measure)?),
            _ => None,
        };
        let is_per_event = !self.activities.is_empty();
        all.push(Box::new(move |case| {
            let has_amount = |event| match (&measure, is_per_event) {
                (None, _) => true,
                (Some(measure), true) => measure.amount_at(case, event).is_some(),
                (Some(measure), false) => measure.amount(case).is_some(),
            };
            let last = case.times.len() - 1;
            let mut events = match metric {
                Metric::Ended => last..last + 1,
                Metric::Wait => 0..last,
                _ => 0..last + 1,
            };
            events.any(|event| {
                counted[case.activities[event] as usize]
                    && is_here(case, event)
                    && has_amount(event)
            })
        }));
        if matches!(metric, Metric::Converted | Metric::Conversion) {
            all.push(converted(scope, true)?);
        }
        Ok(())
    }
}

impl Depth {
    fn condition(&self, scope: Scope<'_>) -> Result<Condition, ReportError> {
        let (depths, progress) = match (self.reached, self.stopped, self.in_progress, self.lost) {
            (Some(step), None, None, None) => (step..=usize::MAX, None),
            (None, Some(step), None, None) => (step..=step, None),
            (None, None, Some(step), None) => (step..=step, Some(true)),
            (None, None, None, Some(step)) => (step..=step, Some(false)),
            _ => {
                return Err(ReportError::Filter(
                    "`funnel` needs the number of one step: `reached` or `stopped`, or with a window, `in_progress` or `lost`",
                ));
            }
        };
        let funnel = Funnel {
            steps: self.steps.clone(),
            window_s: self.window_s,
            step_windows_s: self.step_windows_s.clone(),
            ..Funnel::default()
        };
        let mode = match (self.strict, funnel.has_window()) {
            (true, _) => FunnelMode::Strict,
            (false, true) => FunnelMode::Window,
            (false, false) => FunnelMode::Loose,
        };
        // Only the `window` mode has cases in progress; in the others, every case that stopped is lost.
        let is_timed = mode == FunnelMode::Window;
        let walker = RefCell::new(Walker::new(scope, &funnel, mode)?);
        let (is_here, is_split) = (
            located(scope, &self.at, &scope.query.zone())?,
            !self.at.is_empty(),
        );
        Ok(Box::new(move |case| {
            let mut walker = walker.borrow_mut();
            let places = walker.walk(case);
            let matches = depths.contains(&places.len())
                && places
                    .first()
                    .map_or(!is_split, |first| is_here(case, *first));
            matches
                && progress.is_none_or(|wanted| wanted == (is_timed && walker.is_in_progress(case)))
        }))
    }
}

impl Credited {
    fn condition(&self, scope: Scope<'_>) -> Result<Condition, ReportError> {
        let asked = Attribution {
            channels: self.channels.clone(),
            window_s: self.window_s,
        };
        let channels = Channels::new(scope, &asked).ok_or(NEEDS_GOALS)?;
        let model = self.model.as_deref();
        if model.is_some_and(|model| !attribution::is_model(model)) {
            return Err(ReportError::Filter(
                "`credited` needs the name of an attribution model, such as last_touch",
            ));
        }
        let (first, last) = (model == Some("first_touch"), model == Some("last_touch"));
        let channel = self.channel.as_ref().map(|name| scope.log.number(name));
        Ok(Box::new(move |case| {
            let (converted, mut touches) = channels.touches(case);
            converted
                && match channel {
                    None => touches.next().is_none(),
                    Some(None) => false,
                    Some(channel) if first => touches.next() == channel,
                    Some(channel) if last => touches.last() == channel,
                    Some(channel) => touches.any(|touch| Some(touch) == channel),
                }
        }))
    }
}
