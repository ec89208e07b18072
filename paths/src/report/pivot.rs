//! Pivot tables, which group events or whole cases into rows and columns.

use super::Goals;
use super::statistics::{instant, share, statistics};
use crate::log::{Case, Log};
use crate::query::{By, Pivot, Unit};
use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _, Zoned};
use serde_json::{Value, json};
use std::cmp::Reverse;
use std::collections::HashMap;

/// Rows and columns at most; what else there is belongs to one more, which has no key.
const MOST: [usize; 2] = [200, 60];
/// The place of totals.
const ALL: usize = usize::MAX;

/// What rows, or columns, are.
struct Axis<'a> {
    by: Option<By>,
    log: &'a Log,
    zone: TimeZone,
    numbers: HashMap<Key, usize>,
    keys: Vec<Found>,
    /// Most events are in the same period as the one before.
    last: Option<Period>,
    /// Where each key is shown; set once all are known.
    places: Vec<usize>,
    /// The place of the variable, where keys are its values, and their texts.
    variable: usize,
    texts: Vec<&'a str>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
enum Key {
    Name(u32),
    Version(u32),
    Value(u32),
    Time(String),
}

struct Found {
    key: Key,
    span: Option<(i64, i64)>,
    cases: u64,
    /// The case that was counted last.
    case: usize,
}

#[derive(Clone)]
struct Period {
    key: String,
    from: i64,
    to: i64,
    /// The same times of another day have the same key.
    again: bool,
}

impl<'a> Axis<'a> {
    fn new(log: &'a Log, by: Option<By>, zone: &TimeZone) -> Axis<'a> {
        let (variable, texts) = match &by {
            Some(By::Variable(name)) => (log.variable(name), log.values().collect()),
            _ => (None, Vec::new()),
        };
        Axis {
            variable: variable.unwrap_or(usize::MAX),
            texts,
            by,
            log,
            zone: zone.clone(),
            numbers: HashMap::new(),
            keys: Vec::new(),
            last: None,
            places: Vec::new(),
        }
    }

    /// The number of the key that an event has; `ALL`: there are no columns.
    fn number(&mut self, case: &Case<'_>, at: usize) -> usize {
        let Some(by) = &self.by else {
            return ALL;
        };
        let end = self.log.end();
        let activities = case.activities;
        let (time, unit) = match by {
            By::Activity => return self.of(Key::Name(activities[at]), None),
            By::Next => {
                let next = activities.get(at + 1).copied().unwrap_or(end);
                return self.of(Key::Name(next), None);
            }
            By::First => return self.of(Key::Name(activities[0]), None),
            By::Last => {
                return self.of(Key::Name(activities[activities.len() - 1]), None);
            }
            By::Version => return self.of(Key::Version(case.whose.version), None),
            By::Variable(_) => {
                let value = case.whose.values.get(self.variable);
                return self.of(Key::Value(value.copied().unwrap_or_default()), None);
            }
            By::Time(unit) => (case.times[at], *unit),
            By::Begun(unit) => (case.times[0], *unit),
        };
        let known = self.last.take().filter(|p| (p.from..p.to).contains(&time));
        let period = known.unwrap_or_else(|| period(time, unit, &self.zone));
        let span = (!period.again).then_some((period.from, period.to));
        let number = self.of(Key::Time(period.key.clone()), span);
        self.last = Some(period);
        number
    }

    fn of(&mut self, key: Key, span: Option<(i64, i64)>) -> usize {
        if let Some(number) = self.numbers.get(&key) {
            return *number;
        }
        self.numbers.insert(key.clone(), self.keys.len());
        self.keys.push(Found {
            key,
            span,
            cases: 0,
            case: 0,
        });
        self.keys.len() - 1
    }

    fn count(&mut self, number: usize, case: usize) {
        if let Some(found) = self.keys.get_mut(number) {
            found.cases += u64::from(found.case != case);
            found.case = case;
        }
    }

    /// Chooses what is shown: of times the newest, else what most cases have; and in which order.
    fn choose(&mut self, most: usize) -> Vec<Value> {
        let mut order: Vec<usize> = (0..self.keys.len()).collect();
        order.sort_by_key(|at| {
            let found = &self.keys[*at];
            match &found.key {
                Key::Name(name) => (Reverse(found.cases), Reverse(String::new()), *name, ""),
                Key::Value(value) => {
                    let text = self.texts[*value as usize];
                    (Reverse(found.cases), Reverse(String::new()), 0, text)
                }
                Key::Version(version) => {
                    (Reverse(u64::from(*version)), Reverse(String::new()), 0, "")
                }
                Key::Time(time) => (Reverse(0), Reverse(time.clone()), 0, ""),
            }
        });
        let left = order.len().saturating_sub(most);
        order.truncate(most);
        if matches!(self.by, Some(By::Time(_) | By::Begun(_) | By::Version)) {
            order.reverse();
        }
        // the others share one place behind the chosen ones
        self.places = vec![order.len(); self.keys.len()];
        let mut shown = Vec::with_capacity(order.len() + 1);
        for (place, at) in order.iter().enumerate() {
            self.places[*at] = place;
            let found = &self.keys[*at];
            let mut row = match &found.key {
                Key::Name(name) => json!({ "key": self.log.name(*name) }),
                Key::Version(version) => json!({ "key": version.to_string() }),
                Key::Value(value) => json!({ "key": self.texts[*value as usize] }),
                Key::Time(time) => json!({ "key": time }),
            };
            if let Some((from, to)) = found.span {
                row["from"] = instant(from);
                row["to"] = instant(to);
            }
            shown.push(row);
        }
        if left > 0 {
            shown.push(json!({ "key": null, "others": left }));
        }
        shown
    }

    fn place(&self, number: usize) -> usize {
        self.places.get(number).copied().unwrap_or(ALL)
    }
}

/// The period in which a time is: what it is called, from when and until when.
fn period(time: i64, unit: Unit, zone: &TimeZone) -> Period {
    let at: Zoned = Timestamp::from_microsecond(time)
        .unwrap_or_default()
        .to_zoned(zone.clone());
    let day = at.date();
    let begin = |day: Date| {
        day.to_zoned(zone.clone())
            .map_or(time, |day| day.timestamp().as_microsecond())
    };
    let period = |key: String, from: Date, days: jiff::Span| Period {
        key,
        from: begin(from),
        to: from.checked_add(days).map_or(i64::MAX, begin),
        again: false,
    };
    let first = day.first_of_month();
    match unit {
        Unit::Hour => {
            let gone = (i64::from(at.minute()) * 60 + i64::from(at.second())) * 1_000_000;
            let from = time - gone - i64::from(at.subsec_nanosecond()) / 1_000;
            Period {
                key: format!("{:02}", at.hour()),
                from,
                to: from + 3_600_000_000,
                again: true,
            }
        }
        Unit::Weekday => Period {
            again: true,
            ..period(
                day.weekday().to_monday_one_offset().to_string(),
                day,
                1.day(),
            )
        },
        Unit::Day => period(day.to_string(), day, 1.day()),
        Unit::Week => {
            let week = day.iso_week_date();
            let monday = i64::from(day.weekday().to_monday_zero_offset());
            let from = day.checked_sub(monday.days()).unwrap_or(day);
            period(
                format!("{:04}-W{:02}", week.year(), week.week()),
                from,
                7.days(),
            )
        }
        Unit::Month => period(
            format!("{:04}-{:02}", day.year(), day.month()),
            first,
            1.month(),
        ),
        Unit::Quarter => {
            let number = (day.month() - 1) / 3;
            let from = Date::new(day.year(), number * 3 + 1, 1).unwrap_or(first);
            period(
                format!("{:04}-Q{}", day.year(), number + 1),
                from,
                3.months(),
            )
        }
        Unit::Year => period(format!("{:04}", day.year()), day.first_of_year(), 1.year()),
    }
}

/// What is counted where a row meets a column.
#[derive(Default)]
struct Cell {
    /// The case that was counted last.
    case: usize,
    times: u64,
    cases: u64,
    converted: u64,
    ended: u64,
    waits: Vec<i64>,
    durations: Vec<i64>,
}

impl Cell {
    fn add(&mut self, number: usize, case: &Case<'_>, at: usize, converted: bool) {
        self.times += 1;
        if std::mem::replace(&mut self.case, number) != number {
            self.cases += 1;
            self.converted += u64::from(converted);
            self.durations.push(case.duration());
        }
        match case.times.get(at + 1) {
            Some(next) => self.waits.push(next - case.times[at]),
            None => self.ended += 1,
        }
    }

    fn shown(mut self, goals: bool) -> Value {
        let times = |times: &mut Vec<i64>| {
            let found = statistics(times);
            let of = |key: &str| found.get(key).cloned().unwrap_or_default();
            json!({ "median": of("median"), "mean": of("mean"), "p95": of("p95") })
        };
        let mut cell = json!({
            "times": self.times,
            "cases": self.cases,
            "ended": self.ended,
            "wait": times(&mut self.waits),
            "duration": times(&mut self.durations),
        });
        if goals {
            cell["converted"] = self.converted.into();
            cell["conversion"] = share(self.converted, self.cases);
        }
        cell
    }
}

pub(super) fn report(log: &Log, asked: &Pivot, goals: Option<&Goals>) -> Value {
    let mut rows = Axis::new(log, Some(asked.rows.clone()), &asked.time_zone);
    let mut columns = Axis::new(log, asked.columns.clone(), &asked.time_zone);
    let mut number = 0;
    log.each(|case| {
        number += 1;
        for at in 0..case.activities.len() {
            for axis in [&mut rows, &mut columns] {
                let key = axis.number(case, at);
                axis.count(key, number);
            }
        }
    });
    let shown = [rows.choose(MOST[0]), columns.choose(MOST[1])];
    let mut cells: HashMap<(usize, usize), Cell> = HashMap::new();
    number = 0;
    log.each(|case| {
        number += 1;
        let converted = goals.is_some_and(|g| g.first(case.activities).is_some());
        for at in 0..case.activities.len() {
            let row = rows.number(case, at);
            let column = columns.number(case, at);
            let place = (rows.place(row), columns.place(column));
            let mut add = |place| {
                let cell = cells.entry(place).or_default();
                cell.add(number, case, at, converted);
            };
            add(place);
            add((ALL, place.1));
            if place.1 != ALL {
                add((place.0, ALL));
                add((ALL, ALL));
            }
        }
    });
    let mut cell = |row: usize, column: usize| match cells.remove(&(row, column)) {
        Some(cell) => cell.shown(goals.is_some()),
        None => Value::Null,
    };
    let table = (0..shown[0].len()).map(|row| {
        let columns = (0..shown[1].len()).map(|column| cell(row, column));
        let columns: Vec<Value> = columns.collect();
        json!({ "cells": columns, "all": cell(row, ALL) })
    });
    let table: Vec<Value> = table.collect();
    let all: Vec<Value> = (0..shown[1].len())
        .map(|column| cell(ALL, column))
        .collect();
    let [rows, columns] = shown;
    json!({
        "rows": rows,
        "columns": columns,
        "table": table,
        "all": { "cells": all, "all": cell(ALL, ALL) },
    })
}
