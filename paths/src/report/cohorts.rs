//! Cohorts: cases grouped by the period of their start event, and followed through later periods.

use super::amounts::{Amount, Measure};
use super::counter::EventCounter;
use super::merge::merge_fields;
use super::scope::Goals;
use super::statistics::{format_timestamp, from_millionths, share};
use super::types::{self, CohortValue, RetentionPeriod};
use super::values::EventSelector;
use super::{QueryScope, ReportError};
use crate::calendar::Calendar;
use crate::log::{Case, SHARED_SIGNAL_VARIABLE};
use crate::query::{Cohorts, Counts, EventFilter, Query, Unit};
use crate::span::Span;
use std::collections::BTreeMap;
use std::ops::Range;

/// The most periods to follow a cohort for, after its first.
const MAX_PERIODS: usize = 120;

/// Follows one case from its start event. The `cohort` condition uses it too.
pub(crate) struct CohortTracker {
    calendar: Calendar,
    start: EventSelector,
    started: Range<i64>,
    returns: Option<EventSelector>,
    goals: Option<Goals>,
    /// Selects the events in the cohorts' `sum`.
    summed: Option<EventCounter>,
}

/// A case's start event.
#[derive(Clone, Copy)]
pub(crate) struct CohortStart {
    pub event: usize,
    period: i64,
}

impl CohortTracker {
    pub fn new(scope: QueryScope<'_>, options: &Cohorts) -> Result<CohortTracker, ReportError> {
        if options.period.is_cyclic() || options.periods > MAX_PERIODS {
            return Err(ReportError::Invalid(format!(
                "cohorts: expected a `period` of day, week, month, quarter or year, and at most {MAX_PERIODS} `periods`"
            )));
        }
        let log = scope.log;
        let zone = scope.query.zone();
        let start = EventSelector::new(log, &options.start.clone().unwrap_or_default());
        Ok(CohortTracker {
            calendar: Calendar::new(options.period, &zone),
            start: start.with_query_conditions(scope),
            started: options.started.to_micros_range(&zone),
            returns: options.return_.as_ref().map(|step| EventSelector::new(log, step)),
            goals: scope.goals(),
            summed: options.sum.as_ref().map(|sum| summed_events(scope, sum)).transpose()?,
        })
    }

    /// Returns `None` for a case that is in no cohort.
    pub fn find_start(&self, case: &Case<'_>) -> Option<CohortStart> {
        let event = (0..case.times.len()).find(|event| self.start.contains(case, *event))?;
        let time = case.times[event];
        (self.started.contains(&time) && !case.is_merged())
            .then(|| CohortStart { event, period: self.calendar.period(time) })
    }

    /// The number of periods from the start to an event.
    pub fn periods_since_start(&self, case: &Case<'_>, start: CohortStart, event: usize) -> usize {
        (self.calendar.period(case.times[event]) - start.period).max(0) as usize
    }

    /// The age of each event that makes the case active.
    pub fn active_periods(
        &self,
        case: &Case<'_>,
        start: CohortStart,
    ) -> impl Iterator<Item = usize> {
        let counts = move |event: &usize| match &self.returns {
            Some(returns) => *event > start.event && returns.contains(case, *event),
            None => true,
        };
        (start.event..case.times.len())
            .filter(counts)
            .map(move |event| self.periods_since_start(case, start, event))
    }

    /// The age of the first goal since the start.
    pub fn conversion_period(&self, case: &Case<'_>, start: CohortStart) -> Option<usize> {
        let goals = self.goals.as_ref()?;
        let goal =
            (start.event..case.times.len()).find(|event| goals.is_reached_at(case, *event))?;
        Some(self.periods_since_start(case, start, goal))
    }

    /// The property that the cohorts add up, if any.
    pub fn measure(&self) -> Option<&Measure> {
        self.summed.as_ref()?.measure.as_ref()
    }

    /// The position and amount of each summed event from the time of the start on. A file with only
    /// dates does not say which of a day's events came first, so equal times count in any order.
    pub fn amounts(&self, case: &Case<'_>, start: CohortStart) -> Vec<(usize, Amount)> {
        let mut amounts = Vec::new();
        if let Some(summed) = &self.summed {
            summed.for_each_amount(case, |counted, amount| {
                if case.times[counted.event] >= case.times[start.event] {
                    amounts.push((counted.event, amount));
                }
            });
        }
        amounts
    }
}

/// Selects the events that cohorts add up. The query's `where` applies to them as to any sum, so
/// that it can choose a currency. Its period, `first_time` and `earlier` say only when a case starts.
fn summed_events(scope: QueryScope<'_>, sum: &EventFilter) -> Result<EventCounter, ReportError> {
    if scope.query.measure.is_none() {
        let why = "cohorts: `sum` needs `measure`, the property to add up";
        return Err(ReportError::Invalid(why.to_owned()));
    }
    // Executions in different cohorts can share one signal's amount.
    if scope.log.property_column(SHARED_SIGNAL_VARIABLE).is_some() {
        let why = "cohorts: `sum` needs signals or a path definition, not a journey's stages";
        return Err(ReportError::Invalid(why.to_owned()));
    }

    let mut query = Query {
        when: Span::default(),
        filter: Vec::new(),
        counts: Some(Counts::Events),
        ..scope.query.clone()
    };
    query.where_.0.retain(|(property, _)| !property.is_derived_from_history());
    query.where_.0.extend_from_slice(&sum.where_.0);

    let mut counting = query.totals_counting_rules();
    counting.activities = sum.names();
    EventCounter::new(scope.with_query(&query), counting)
}

#[derive(Clone, Default)]
struct Cohort {
    size: u64,
    converted: u64,
    converted_in: Vec<u64>,
    active_in: Vec<u64>,
    /// In millionths. The last entry is for all periods after the table's.
    amount_in: Vec<i128>,
}
merge_fields!(Cohort { size, converted, converted_in, active_in, amount_in });

impl Cohort {
    fn value(&self) -> CohortValue {
        let mut total = 0;
        let mut cumulative = Vec::new();
        for amount in &self.amount_in {
            total += amount;
            cumulative.push(from_millionths(total));
        }
        CohortValue { sum: cumulative.pop().unwrap_or_default(), cumulative }
    }
}

/// Counts each cohort for `width` periods. The keys are the numbers of their first periods.
fn count_cohorts(
    scope: QueryScope<'_>,
    tracker: &CohortTracker,
    width: usize,
) -> BTreeMap<i64, Cohort> {
    let mut cohorts = BTreeMap::new();
    scope.for_each_case(|case| {
        let Some(start) = tracker.find_start(case) else {
            return;
        };
        let cohort = cohorts.entry(start.period).or_insert_with(|| Cohort {
            size: 0,
            converted: 0,
            converted_in: vec![0; width],
            active_in: vec![0; width],
            amount_in: vec![0; width + 1],
        });
        cohort.size += 1;

        let mut uncounted = 0;
        for age in tracker.active_periods(case, start).take_while(|age| *age < width) {
            if age >= uncounted {
                cohort.active_in[age] += 1;
                uncounted = age + 1;
            }
        }

        if let Some(age) = tracker.conversion_period(case, start) {
            cohort.converted += 1;
            if let Some(converted) = cohort.converted_in.get_mut(age) {
                *converted += 1;
            }
        }

        for (event, amount) in tracker.amounts(case, start) {
            let age = tracker.periods_since_start(case, start, event);
            cohort.amount_in[age.min(width)] += amount.number().unwrap_or_default();
        }
    });
    cohorts
}

/// The cohorts, by the number of their first period.
pub(super) struct CohortTable<'a> {
    scope: QueryScope<'a>,
    calendar: Calendar,
    unit: Unit,
    /// The number of periods in a row, including the first.
    width: usize,
    cohorts: BTreeMap<i64, Cohort>,
}

/// Whether rows say which periods are complete. Queries without these options omit those fields,
/// for backward compatibility.
pub(super) fn reports_unfinished_paths(scope: QueryScope<'_>) -> bool {
    scope.query.cohorts.is_some() || scope.query.as_of.is_some()
}

impl<'a> CohortTable<'a> {
    pub fn new(scope: QueryScope<'a>) -> Result<CohortTable<'a>, ReportError> {
        let options = scope.query.cohorts.clone().unwrap_or_default();
        let tracker = CohortTracker::new(scope, &options)?;
        let width = options.periods + 1;
        let cohorts = scope.fold("cohorts", || count_cohorts(scope, &tracker, width))?;
        Ok(CohortTable { scope, calendar: tracker.calendar, unit: options.period, width, cohorts })
    }

    /// How many of a cohort's periods are over.
    fn complete_periods(&self, first: i64) -> usize {
        let over = self.calendar.period(self.scope.as_of()) - first;
        over.clamp(0, self.width as i64) as usize
    }

    /// How many of a cohort's periods are over or in progress.
    fn started_periods(&self, first: i64) -> usize {
        let query = self.scope.query;
        let last = self.scope.as_of().min(query.during.to_micros_range(&query.zone()).end - 1);
        (self.calendar.period(last) + 1 - first).clamp(0, self.width as i64) as usize
    }

    /// The number of complete periods of each cohort that has incomplete ones.
    pub fn incomplete_cohorts(&self) -> BTreeMap<String, u64> {
        self.cohorts
            .keys()
            .map(|first| (*first, self.complete_periods(*first)))
            .filter(|(_, complete)| *complete < self.width)
            .map(|(first, complete)| (self.calendar.period_label(first), complete as u64))
            .collect()
    }

    pub fn rows(&self, with_progress: bool) -> Vec<types::Cohort> {
        self.cohorts.iter().map(|(first, cohort)| self.row(*first, cohort, with_progress)).collect()
    }

    pub fn retention(&self) -> types::Retention {
        types::Retention {
            cohorts: self.rows(true),
            average: (0..self.width).map_while(|age| self.average_retention(age)).collect(),
        }
    }

    /// Pools the cohorts for which a period is over, because the others would pull the average
    /// down. If there are none, it uses the one for which the period is in progress.
    fn average_retention(&self, age: usize) -> Option<RetentionPeriod> {
        let mut periods = self.cohorts.keys().copied();
        let over = periods.clone().rfind(|first| self.complete_periods(*first) > age);
        let newest = over.or_else(|| periods.rfind(|first| self.started_periods(*first) > age))?;
        let sum = |count: &dyn Fn(&Cohort) -> u64| -> u64 {
            let pooled = self.cohorts.range(..=newest);
            pooled.map(|(_, cohort)| count(cohort)).sum()
        };
        let size = sum(&|c| c.size);
        let active = sum(&|c| c.active_in[age]);
        let has_goals = !self.scope.query.goals.is_empty();
        Some(RetentionPeriod {
            size,
            active,
            converted: has_goals.then(|| sum(&|c| c.converted_in[age])),
            rate: share(active, size)?,
            complete: over.is_some(),
            started_before: format_timestamp(self.calendar.period_start(newest + 1)),
        })
    }

    fn row(&self, first: i64, cohort: &Cohort, with_progress: bool) -> types::Cohort {
        let query = self.scope.query;
        let has_goals = !query.goals.is_empty();
        let has_sum = query.cohorts.as_ref().is_some_and(|options| options.sum.is_some());
        let mut row = types::Cohort {
            cohort: self.calendar.period_label(first),
            size: cohort.size,
            converted: has_goals.then_some(cohort.converted),
            value: has_sum.then(|| cohort.value()),
            ..types::Cohort::default()
        };

        let (active_in, converted_in) = match self.unit {
            Unit::Day => (&mut row.active_in_day, &mut row.converted_in_day),
            Unit::Week => (&mut row.active_in_week, &mut row.converted_in_week),
            Unit::Month => (&mut row.active_in_month, &mut row.converted_in_month),
            Unit::Quarter => (&mut row.active_in_quarter, &mut row.converted_in_quarter),
            Unit::Year => (&mut row.active_in_year, &mut row.converted_in_year),
            Unit::Hour | Unit::Weekday => {
                unreachable!("`CohortTracker::new` rejects recurring periods")
            }
        };
        *active_in = Some(cohort.active_in.clone());
        *converted_in = has_goals.then(|| cohort.converted_in.clone());

        if with_progress {
            let periods = first..=first + self.width as i64;
            let bounds = periods.map(|period| format_timestamp(self.calendar.period_start(period)));
            row.bounds = Some(bounds.collect());
            row.complete = Some(self.complete_periods(first));
            row.started = Some(self.started_periods(first));
        }
        row
    }
}
