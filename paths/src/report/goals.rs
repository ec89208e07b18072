//! Conversion and drop-off: which cases reach a goal and when, and where the others end.

use super::Goals;
use super::counts::{Distinct, by_name};
use super::statistics::{share, statistics};
use crate::log::Log;
use crate::query::Query;
use jiff::civil::{Date, date};
use jiff::tz::TimeZone;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Months after the first that a cohort is watched.
const MONTHS: usize = 12;

pub(super) fn dropoff(log: &Log, goals: Option<&Goals>) -> Value {
    #[derive(Clone, Default)]
    struct Found {
        cases: u64,
        ends: u64,
        lost: u64,
    }
    let mut found = vec![Found::default(); log.names().len()];
    let mut distinct = Distinct::new(log);
    log.each(|case| {
        distinct.next_case();
        for activity in case.activities {
            found[*activity as usize].cases += u64::from(distinct.is_new(*activity));
        }
        if let Some(last) = case.activities.last() {
            let last = &mut found[*last as usize];
            last.ends += 1;
            last.lost += u64::from(goals.is_some_and(|g| g.first(case.activities).is_none()));
        }
    });
    by_name(log, found, |found| {
        let mut row = json!({
            "cases": found.cases,
            "ends": found.ends,
            "rate": share(found.ends, found.cases),
        });
        if goals.is_some() {
            row["lost"] = found.lost.into();
        }
        (found.cases > 0).then_some(row)
    })
}

pub(super) fn conversion(log: &Log, goals: &Goals, query: &Query) -> Value {
    let mut first = vec![0_u64; log.names().len()];
    let mut times = Vec::new();
    log.each(|case| {
        if let Some(at) = goals.first(case.activities) {
            first[case.activities[at] as usize] += 1;
            times.push(case.times[at] - case.times[0]);
        }
    });
    json!({
        "goals": query.goals,
        "cases": log.cases(),
        "converted": times.len(),
        "rate": share(times.len() as u64, log.cases() as u64),
        "first_goal": by_name(log, first, |n| (n > 0).then(|| n.into())),
        "time_to_convert": statistics(&mut times),
    })
}

pub(super) fn cohorts(log: &Log, goals: &Goals) -> Value {
    #[derive(Default)]
    struct Cohort {
        size: u64,
        converted: u64,
        converted_in: [u64; MONTHS + 1],
        active_in: [u64; MONTHS + 1],
    }
    let mut cohorts: BTreeMap<i64, Cohort> = BTreeMap::new();
    let mut months = Months::default();
    log.each(|case| {
        let first = months.of(case.times[0]);
        let cohort = cohorts.entry(first).or_default();
        cohort.size += 1;
        let mut last = None;
        for time in case.times {
            let month = months.of(*time);
            if last.replace(month) != Some(month)
                && let Some(active) = cohort.active_in.get_mut((month - first) as usize)
            {
                *active += 1;
            }
        }
        if let Some(at) = goals.first(case.activities) {
            cohort.converted += 1;
            let month = months.of(case.times[at]) - first;
            if let Some(converted) = cohort.converted_in.get_mut(month as usize) {
                *converted += 1;
            }
        }
    });
    let rows = cohorts.into_iter().map(|(month, cohort)| {
        json!({
            "cohort": format!("{:04}-{:02}", month.div_euclid(12), month.rem_euclid(12) + 1),
            "size": cohort.size,
            "converted": cohort.converted,
            "converted_in_month": cohort.converted_in,
            "active_in_month": cohort.active_in,
        })
    });
    rows.collect()
}

/// Months in UTC, counted from year 0. Remembers the last one: most events are in the month of the event before.
#[derive(Default)]
struct Months {
    from: i64,
    to: i64,
    month: i64,
}

impl Months {
    fn of(&mut self, time: i64) -> i64 {
        if !(self.from..self.to).contains(&time) {
            let day = jiff::Timestamp::from_microsecond(time)
                .map_or(date(1970, 1, 1), |t| t.to_zoned(TimeZone::UTC).date());
            self.month = i64::from(day.year()) * 12 + i64::from(day.month()) - 1;
            self.from = begin(day.first_of_month());
            self.to = day.last_of_month().tomorrow().map_or(i64::MAX, begin);
        }
        self.month
    }
}

fn begin(day: Date) -> i64 {
    day.to_zoned(TimeZone::UTC)
        .map_or(i64::MIN, |day| day.timestamp().as_microsecond())
}
