//! Cohorts: cases grouped by the period of their first event, and followed through later periods.

use super::statistics::instant;
use super::types;
use super::{ReportError, Scope};
use crate::calendar::Calendar;
use crate::query::Unit;
use std::collections::BTreeMap;

/// The most periods to follow a cohort for, after its first.
const MAX_PERIODS: usize = 120;

struct Cohort {
    size: u64,
    converted: u64,
    converted_in: Vec<u64>,
    active_in: Vec<u64>,
}

/// The cohorts, by the number of their first period.
pub(super) struct Table<'a> {
    scope: Scope<'a>,
    calendar: Calendar,
    /// The number of periods in a row, including the first.
    width: usize,
    cohorts: BTreeMap<i64, Cohort>,
}

/// Whether rows say which periods are complete. The basic form keeps exactly the fields that programs already compare.
pub(super) fn shows_progress(scope: Scope<'_>) -> bool {
    scope.query.cohorts.is_some() || scope.query.as_of.is_some()
}

impl<'a> Table<'a> {
    pub fn new(scope: Scope<'a>) -> Result<Table<'a>, ReportError> {
        let asked = scope.query.cohorts.unwrap_or_default();
        if asked.period.recurs() || asked.periods > MAX_PERIODS {
            return Err(ReportError::Invalid(format!(
                "cohorts: expected a `period` of day, week, month, quarter or year, and at most {MAX_PERIODS} `periods`"
            )));
        }
        let calendar = Calendar::new(asked.period, &scope.query.zone());
        let (goals, width) = (scope.goals(), asked.periods + 1);
        let mut cohorts = BTreeMap::new();
        scope.log.each(|case| {
            let first = calendar.period(case.times[0]);
            let age = |time: i64| (calendar.period(time) - first).max(0) as usize;
            let cohort = cohorts.entry(first).or_insert_with(|| Cohort {
                size: 0,
                converted: 0,
                converted_in: vec![0; width],
                active_in: vec![0; width],
            });
            cohort.size += 1;
            cohort.active_in[0] += 1;
            let mut counted = 0;
            for time in &case.times[1..] {
                let age = age(*time);
                if age >= width {
                    break;
                }
                if age > counted {
                    cohort.active_in[age] += 1;
                    counted = age;
                }
            }
            if let Some(at) = goals
                .as_ref()
                .and_then(|goals| goals.first(case.activities))
            {
                cohort.converted += 1;
                if let Some(converted) = cohort.converted_in.get_mut(age(case.times[at])) {
                    *converted += 1;
                }
            }
        });
        Ok(Table {
            scope,
            calendar,
            width,
            cohorts,
        })
    }

    /// How many of a cohort's periods are over.
    fn complete(&self, first: i64) -> usize {
        let over = self.calendar.period(self.scope.as_of) - first;
        over.clamp(0, self.width as i64) as usize
    }

    /// How many of a cohort's periods are over or in progress.
    fn started(&self, first: i64) -> usize {
        let query = self.scope.query;
        let last = self
            .scope
            .as_of
            .min(query.during.resolve(&query.zone()).end - 1);
        (self.calendar.period(last) + 1 - first).clamp(0, self.width as i64) as usize
    }

    /// The number of complete periods of each cohort that has incomplete ones.
    pub fn incomplete(&self) -> BTreeMap<String, u64> {
        let cohorts = self
            .cohorts
            .keys()
            .map(|first| (*first, self.complete(*first)));
        let cohorts = cohorts.filter(|(_, complete)| *complete < self.width);
        cohorts
            .map(|(first, complete)| (self.calendar.key(first), complete as u64))
            .collect()
    }

    pub fn rows(&self) -> Vec<types::Cohort> {
        let rows = self.cohorts.iter();
        rows.map(|(first, cohort)| self.row(*first, cohort))
            .collect()
    }

    fn row(&self, first: i64, cohort: &Cohort) -> types::Cohort {
        let query = self.scope.query;
        let has_goals = !query.goals.is_empty();
        let mut row = types::Cohort {
            cohort: self.calendar.key(first),
            size: cohort.size,
            converted: has_goals.then_some(cohort.converted),
            ..types::Cohort::default()
        };
        let (active_in, converted_in) = match query.cohorts.unwrap_or_default().period {
            Unit::Day => (&mut row.active_in_day, &mut row.converted_in_day),
            Unit::Week => (&mut row.active_in_week, &mut row.converted_in_week),
            Unit::Month => (&mut row.active_in_month, &mut row.converted_in_month),
            Unit::Quarter => (&mut row.active_in_quarter, &mut row.converted_in_quarter),
            Unit::Year => (&mut row.active_in_year, &mut row.converted_in_year),
            Unit::Hour | Unit::Weekday => unreachable!("`Table::new` rejects recurring periods"),
        };
        *active_in = Some(cohort.active_in.clone());
        *converted_in = has_goals.then(|| cohort.converted_in.clone());
        if shows_progress(self.scope) {
            let periods = first..=first + self.width as i64;
            let bounds = periods.map(|period| instant(self.calendar.start(period)));
            row.bounds = Some(bounds.collect());
            row.complete = Some(self.complete(first));
            row.started = Some(self.started(first));
        }
        row
    }
}
