//! Conditions that select the cases behind a number in a pivot table, funnel, cohort, attribution
//! or volume report.

use super::{Condition, Credited, Filter};
use crate::log::Case;
use crate::property::Property;
use crate::query::{
    After, Cohorts, CohortsOf, Counts, EventFilter, Funnel, FunnelMode, GroupBy, SplitAt, Unit,
    deserialize_time_zone, one_or_many,
};
use crate::report::axis::{Axis, AxisCodeMatcher};
use crate::report::cohorts::CohortTracker;
use crate::report::counter::{CountedEvent, EventCounter};
use crate::report::funnel::{
    AttemptState, FunnelMatcher, is_grouped_per_funnel_entry, resolve_breakdown_step,
};
use crate::report::statistics::seconds_to_micros;
use crate::report::{QueryScope, ReportError};
use crate::span::Span;
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};
use std::cell::RefCell;

/// The most axes in one condition. Reports have two.
const MAX_AXES: usize = 4;

/// Finds the events of a case that contribute to a number in a report. Returns each event's
/// position, and any amount that it added, in millionths.
pub(crate) type ContributionFinder = Box<dyn Fn(&Case<'_>) -> Vec<(usize, Option<i128>)>>;

/// A row or column of a report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(untagged, expecting = "expected the `key` of a row or column as a string, or its `select`")]
pub enum Selector {
    /// The one with this key. The empty key is a property's unknown value.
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
    pub at: Vec<(GroupBy, Selector)>,
    /// The metric whose cases to select.
    pub metric: Metric,
    /// The pivot table's `activities`, if it has any.
    #[serde(deserialize_with = "one_or_many")]
    pub activities: Vec<String>,
    /// The pivot table's own time zone, if it has one.
    #[serde(deserialize_with = "deserialize_time_zone")]
    pub time_zone: Option<TimeZone>,
    /// The pivot table's `after`, if it has one.
    pub after: Option<After>,
}

/// The numbers in a pivot cell.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Metric {
    #[default]
    Cases,
    Customers,
    Times,
    Ended,
    Dropped,
    Converted,
    Conversion,
    Wait,
    Duration,
    Value,
    Mean,
    Distinct,
}

/// How far a case gets in a funnel. Steps are numbered from 1.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Depth {
    /// The steps, as in a funnel.
    pub steps: Vec<EventFilter>,
    /// In `window` mode, the number of seconds within which all steps must occur.
    #[serde(default)]
    pub window_s: Option<f64>,
    /// In `window` mode, the seconds allowed for each step after the first.
    #[serde(default)]
    pub step_windows_s: Vec<Option<f64>>,
    /// As in the funnel.
    #[serde(default)]
    pub same: Option<Property>,
    /// Selects `strict` mode.
    #[serde(default)]
    pub strict: bool,
    /// The case reaches this step.
    #[serde(default)]
    pub reached: Option<usize>,
    /// The case reaches this step but not the next.
    #[serde(default)]
    pub stopped: Option<usize>,
    /// The case stopped at this step but can still take the next.
    #[serde(default)]
    pub in_progress: Option<usize>,
    /// The case stopped at this step because its execution reached a neutral end.
    #[serde(default)]
    pub finished: Option<usize>,
    /// The case stopped at this step and has dropped off.
    #[serde(default)]
    pub lost: Option<usize>,
    /// The group and period, in a funnel that is split.
    #[serde(default)]
    pub at: Vec<(GroupBy, Selector)>,
    /// As in the funnel.
    #[serde(default)]
    pub split_at: SplitAt,
    /// The time from the first step to the one that the condition names.
    #[serde(default)]
    pub took: Option<DurationBin>,
}

/// A bin of a funnel's histogram.
#[derive(Clone, Copy, Debug, Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct DurationBin {
    /// At least this many seconds.
    pub from_s: Option<f64>,
    /// Fewer than this many seconds.
    pub to_s: Option<f64>,
}

/// A number in the `cohorts` or `retention` report. The keys before `in` are those of the query's
/// `cohorts`.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct CohortCell {
    /// The length of a period. The default is a month.
    pub period: Option<Unit>,
    /// Has no effect.
    pub periods: Option<usize>,
    /// What the cohorts consist of.
    pub of: CohortsOf,
    /// The start event.
    pub start: Option<EventFilter>,
    /// The return event.
    #[serde(rename = "return")]
    pub return_: Option<EventFilter>,
    /// The range of all start events.
    pub started: Span,
    /// The events whose amounts a list of the cases adds up.
    pub sum: Option<EventFilter>,
    /// The range of the start events in this row, or in this period's average.
    #[serde(rename = "in")]
    pub in_: Span,
    /// The case is active in this period, counting from 0.
    pub active_in: Option<usize>,
    /// The case converts in this period.
    pub converted_in: Option<usize>,
    /// The last period that `sum` covers. By default, it covers all.
    pub summed_until: Option<usize>,
    /// Whether the case converts at all.
    pub converted: Option<bool>,
}

pub(super) const MISSING_GOALS_ERROR: ReportError =
    ReportError::Filter("selecting conversions needs `goals`");

/// Builds the [`Axis`] for each row or column in `at`, with a matcher for the selected key.
fn axis_matchers(
    scope: QueryScope<'_>,
    at: &[(GroupBy, Selector)],
    zone: &TimeZone,
    counts: Counts,
) -> Result<Vec<(Axis, AxisCodeMatcher)>, ReportError> {
    if at.len() > MAX_AXES {
        return Err(ReportError::Filter("`at` has more than 4 axes"));
    }
    let mut axes = Vec::new();
    for (by, selector) in at {
        let axis = Axis::new(scope, by, zone, counts);
        let matcher = axis.matcher(scope.log, selector)?;
        axes.push((axis, matcher));
    }
    Ok(axes)
}

impl Filter {
    pub(crate) fn uses_goals(&self) -> bool {
        let metric = self.cell.as_ref().map(|cell| cell.metric);
        matches!(metric, Some(Metric::Converted | Metric::Conversion))
            || self.converted.is_some()
            || self.converted_at.is_some()
            || self.converted_with_value
            || self.credited.is_some()
            || self.cohort.as_ref().is_some_and(CohortCell::uses_goals)
    }

    /// Whether this filter drills down into a number in a report. Such a filter applies the query's
    /// `where` itself, in the same way as that report.
    pub(crate) fn applies_where_conditions(&self) -> bool {
        self.cell.is_some()
            || self.funnel.is_some()
            || self.cohort.is_some()
            || self.credited.is_some()
            || !self.any.is_empty() && self.any.iter().all(Filter::applies_where_conditions)
    }

    pub(super) fn add_drill_down_conditions(
        &self,
        scope: QueryScope<'_>,
        all: &mut Vec<Condition>,
    ) -> Result<(), ReportError> {
        let zone = scope.query.zone();
        if let Some(cell) = &self.cell {
            cell.add_conditions(scope, all)?;
        }
        if let Some(depth) = &self.funnel {
            all.push(depth.condition(scope)?);
        }
        if let Some(cohort) = &self.cohort {
            all.push(cohort.condition(scope)?);
        }

        if self.credited.is_some() || self.converted_with_value {
            let needs_value = self.converted_with_value;
            let any = Credited { all: true, ..Credited::default() };
            let shares = self.credited.as_ref().unwrap_or(&any).contribution_finder(scope)?;
            if needs_value && scope.query.measure.is_none() {
                return Err(ReportError::Filter("`converted_with_value` needs `measure`"));
            }
            all.push(Box::new(move |case| {
                shares(case).iter().any(|(_, amount)| !needs_value || amount.is_some())
            }));
        }

        if let Some(wanted) = self.converted {
            all.push(conversion_condition(scope, wanted)?);
        }

        if let Some(span) = self.converted_at {
            let goals = scope.goals().ok_or(MISSING_GOALS_ERROR)?;
            let times = span.to_micros_range(&zone);
            all.push(Box::new(move |case| {
                goals.conversion_index(case).is_some_and(|at| times.contains(&case.times[at]))
            }));
        }

        if let Some(wanted) = self.merged {
            all.push(Box::new(move |case| case.is_merged() == wanted));
        }

        if let Some(span) = self.exited {
            let exits = scope.exit_rules();
            let times = span.to_micros_range(&zone);
            all.push(Box::new(move |case| {
                exits.end_time(case).is_some_and(|time| times.contains(&time))
            }));
        }

        if let Some(wanted) = self.open {
            let exits = scope.exit_rules();
            all.push(Box::new(move |case| exits.is_open(case) == wanted));
        }
        Ok(())
    }
}

fn conversion_condition(scope: QueryScope<'_>, wanted: bool) -> Result<Condition, ReportError> {
    let goals = scope.goals().ok_or(MISSING_GOALS_ERROR)?;
    Ok(Box::new(move |case| !case.is_merged() && goals.conversion_index(case).is_some() == wanted))
}

impl Cell {
    /// Finds the events of a case that the cell's metric counts.
    pub(crate) fn contribution_finder(
        &self,
        scope: QueryScope<'_>,
    ) -> Result<ContributionFinder, ReportError> {
        let zone = self.time_zone.clone().unwrap_or_else(|| scope.query.zone());
        let counting = scope.query.cell_counting_rules(self);
        let metric = self.metric;
        let axes = axis_matchers(scope, &self.at, &zone, counting.counts)?;
        let (properties, other_axes): (Vec<_>, Vec<_>) =
            axes.into_iter().partition(|(axis, _)| axis.is_varying_property());
        let counter = EventCounter::new(scope, counting)?;

        let is_amount = matches!(metric, Metric::Value | Metric::Mean);
        if is_amount && counter.measure.is_none() {
            return Err(ReportError::Filter("the metric `value` needs `measure`"));
        }

        Ok(Box::new(move |case| {
            let matches_all = |axes: &[(Axis, AxisCodeMatcher)], counted: &CountedEvent| {
                counter.counted_items(case, *counted).any(|item| {
                    axes.iter().all(|(axis, matches)| {
                        matches(axis.group_code_of_item(case, counted.located_by, item))
                    })
                })
            };
            let is_here = |counted: &CountedEvent| {
                matches_all(&properties, counted) && matches_all(&other_axes, counted)
            };
            // Properties are tested first, because merged repeats have a wait for each value.
            let mut waited = 0;
            let mut events = counter
                .counted_events(case)
                .filter(|counted| matches_all(&properties, counted))
                .filter(|counted| match metric {
                    Metric::Ended | Metric::Dropped => counted.event + 1 == case.times.len(),
                    Metric::Wait => {
                        counter.time_to_next_activity(case, counted.event, &mut waited).is_some()
                    }
                    _ => true,
                })
                .filter(|counted| matches_all(&other_axes, counted));
            if !is_amount {
                return events.map(|counted| (counted.located_by, None)).collect();
            }

            let mut shares: Vec<(usize, Option<i128>)> = Vec::new();
            match counter.path_amount(case) {
                Some(amount) => {
                    shares.extend(events.next().map(|counted| (counted.event, amount.number())))
                }
                None => counter.for_each_amount(case, |counted, amount| {
                    shares.extend(is_here(&counted).then(|| (counted.located_by, amount.number())));
                }),
            }
            shares.retain(|(_, amount)| amount.is_some());
            shares
        }))
    }

    fn add_conditions(
        &self,
        scope: QueryScope<'_>,
        all: &mut Vec<Condition>,
    ) -> Result<(), ReportError> {
        let shares = self.contribution_finder(scope)?;
        let metric = self.metric;
        all.push(Box::new(move |case| !shares(case).is_empty()));
        if metric == Metric::Dropped {
            all.push(scope.drop_off_condition());
        }
        if matches!(metric, Metric::Converted | Metric::Conversion) {
            all.push(conversion_condition(scope, true)?);
        }
        Ok(())
    }
}

impl Depth {
    fn condition(&self, scope: QueryScope<'_>) -> Result<Condition, ReportError> {
        let named = [self.reached, self.stopped, self.in_progress, self.finished, self.lost];
        let (depths, state) = match named {
            [Some(step), None, None, None, None] => (step..=usize::MAX, None),
            [None, Some(step), None, None, None] => (step..=step, None),
            [None, None, Some(step), None, None] => (step..=step, Some(AttemptState::InProgress)),
            [None, None, None, Some(step), None] => (step..=step, Some(AttemptState::Finished)),
            [None, None, None, None, Some(step)] => (step..=step, Some(AttemptState::Over)),
            _ => {
                return Err(ReportError::Filter(
                    "`funnel` needs the number of one step: `reached` or `stopped`, or one of its parts, `in_progress`, `finished` or `lost`",
                ));
            }
        };

        let funnel = Funnel {
            steps: self.steps.clone(),
            window_s: self.window_s,
            step_windows_s: self.step_windows_s.clone(),
            split_at: self.split_at,
            same: self.same.clone(),
            ..Funnel::default()
        };
        let mode = match (self.strict, funnel.has_window()) {
            (true, _) => FunnelMode::Strict,
            (false, true) => FunnelMode::Window,
            (false, false) => FunnelMode::Loose,
        };
        let matcher = RefCell::new(FunnelMatcher::new(scope, &funnel, mode)?);

        let axes = axis_matchers(scope, &self.at, &scope.query.zone(), Counts::Events)?;
        let split_steps = self.at.iter().map(|(by, _)| resolve_breakdown_step(scope, &funnel, by));
        let axes = Vec::from_iter(axes.into_iter().zip(split_steps));
        let step = depths.start().saturating_sub(1);
        let took = self.took.map(|DurationBin { from_s, to_s }| {
            from_s.map_or(i64::MIN, seconds_to_micros)..to_s.map_or(i64::MAX, seconds_to_micros)
        });

        Ok(Box::new(move |case| {
            let mut matcher = matcher.borrow_mut();
            let mut entries = Vec::from_iter(matcher.entry_positions(case));
            for ((axis, matches), split_at) in &axes {
                if is_grouped_per_funnel_entry(axis, *split_at) {
                    entries.retain(|at| matches(axis.group_code(case, *at)));
                }
            }
            if entries.is_empty() && !axes.is_empty() {
                return false;
            }

            let attempt = matcher.best_attempt(case, &entries);
            let steps = attempt.steps;
            let is_in_group = axes.iter().all(|((axis, matches), split_at)| {
                matches(axis.code_of_steps(case, steps, *split_at))
            });
            let time = steps.get(step).map(|at| case.times[*at] - case.times[steps[0]]);
            is_in_group
                && depths.contains(&steps.len())
                && took.as_ref().is_none_or(|took| time.is_some_and(|time| took.contains(&time)))
                && state.is_none_or(|wanted| wanted == attempt.state)
        }))
    }
}

impl CohortCell {
    fn uses_goals(&self) -> bool {
        self.converted.is_some() || self.converted_in.is_some()
    }

    fn tracker(&self, scope: QueryScope<'_>) -> Result<CohortTracker, ReportError> {
        let options = Cohorts {
            period: self.period.unwrap_or(Cohorts::default().period),
            start: self.start.clone(),
            return_: self.return_.clone(),
            started: self.started,
            sum: self.sum.clone(),
            ..Cohorts::default()
        };
        CohortTracker::new(scope, &options)
    }

    /// Finds the events of a case that the cell's `sum` adds up.
    pub(crate) fn contribution_finder(
        &self,
        scope: QueryScope<'_>,
    ) -> Result<ContributionFinder, ReportError> {
        let tracker = self.tracker(scope)?;
        let last_period = self.summed_until.unwrap_or(usize::MAX);
        Ok(Box::new(move |case| {
            let Some(start) = tracker.find_start(case) else {
                return Vec::new();
            };
            let amounts = tracker.amounts(case, start).into_iter();
            amounts
                .filter(|(event, _)| {
                    tracker.periods_since_start(case, start, *event) <= last_period
                })
                .map(|(event, amount)| (event, amount.number()))
                .collect()
        }))
    }

    fn condition(&self, scope: QueryScope<'_>) -> Result<Condition, ReportError> {
        if self.uses_goals() && scope.query.goals.is_empty() {
            return Err(MISSING_GOALS_ERROR);
        }

        let follower = self.tracker(scope)?;
        let times = self.in_.to_micros_range(&scope.query.zone());
        let active_in = self.active_in;
        let converted_in = self.converted_in;
        let converted = self.converted;

        Ok(Box::new(move |case| {
            let Some(start) = follower.find_start(case) else {
                return false;
            };
            let conversion = follower.conversion_period(case, start);
            times.contains(&case.times[start.event])
                && active_in.is_none_or(|wanted| {
                    follower.active_periods(case, start).any(|age| age == wanted)
                })
                && converted_in.is_none_or(|wanted| conversion == Some(wanted))
                && converted.is_none_or(|wanted| conversion.is_some() == wanted)
        }))
    }
}
