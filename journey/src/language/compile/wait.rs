//! Compiles durations and points in time.

use super::JourneyCompiler;
use crate::data::reading;
use crate::language::definition::{Calendar, Condition, Count, Location, Prose, Span, Transition};
use crate::language::expr::Expression;
use crate::language::wait::{self, BusinessHours, DateOptions, LocalOptions, Wait, WaitKind};
use jiff::civil;
use std::collections::BTreeSet;

/// The keys that select the form of a wait, for error messages.
const WAIT_FORMS: &str = "one of: days, weeks, months, years; date; field; business; weekdays";

impl JourneyCompiler<'_> {
    /// Compiles a wait in any form.
    pub(super) fn compile_wait(&mut self, span: &Span) -> Option<Wait> {
        match span {
            Span::Exact(text) => {
                let kind = self.exact_duration(text)?;
                if kind.0 < 0 {
                    self.problems
                        .error(&text.place, format!("the wait `{}` is in the past", text.text));
                    return None;
                }
                Some(Wait {
                    source: text.text.clone(),
                    kind: WaitKind::Exact(kind),
                    local: LocalOptions::default(),
                })
            }
            Span::Calendar(calendar) => {
                let before = self.problems.count();
                let weekdays = calendar.weekdays.as_ref().filter(|_| calendar.business.is_none());
                let local = self.local_options(calendar.zone.as_ref(), weekdays, &calendar.place);
                let kind = self.compile_calendar_wait(calendar, &local)?;
                (self.problems.count() == before).then(|| Wait {
                    source: describe_calendar(calendar),
                    kind,
                    local,
                })
            }
        }
    }

    pub(super) fn optional_wait(&mut self, span: Option<&Span>) -> Option<Option<Wait>> {
        match span {
            Some(span) => self.compile_wait(span).map(Some),
            None => Some(None),
        }
    }

    /// Compiles a repeat's interval, which must not be zero.
    pub(super) fn repeat_interval(&mut self, span: &Span) -> Option<Wait> {
        let wait = self.compile_wait(span)?;
        let refused = match wait.kind {
            WaitKind::Exact(span) if span.0 <= 0 => "the interval must be at least a second",
            WaitKind::Point(_) | WaitKind::Date { .. } | WaitKind::Field { .. } => {
                "a point in time cannot be an interval; expected a duration"
            }
            _ => return Some(wait),
        };
        self.problems.error(span.place(), refused);
        None
    }

    pub(super) fn exact_duration(&mut self, text: &Prose) -> Option<crate::data::time::Span> {
        self.parse_or_report(Some(text), wait::parse_duration)
    }

    /// Reads the `zone` and `weekdays` beside a transition's `at`.
    pub(super) fn date_options(&mut self, way: &Transition) -> Option<DateOptions> {
        let zone = way.zone.as_ref();
        let weekdays = way.weekdays.as_ref();
        if zone.is_none() && weekdays.is_none() {
            return None;
        }
        self.uses.local_waits = true;
        if way.at.is_none() {
            self.problems.error_with_help(
                &way.place,
                "a transition's own `zone` and `weekdays` apply only to `at`",
                "put them inside the wait, as in `after: { days: 1, weekdays: [mon] }`",
            );
        }
        let on = weekdays.map(|days| format!(" on {}", format_day_list(days)));
        let within = zone.map(|zone| format!(" in {}", zone.text));
        Some(DateOptions {
            source: on.into_iter().chain(within).collect(),
            zone: self.fixed_zone(zone),
            local: self.local_options(zone, weekdays, &way.place),
        })
    }

    /// The time zone that `zone` names. If it is omitted or is an expression, falls back to the
    /// journey's zone, and then to UTC.
    fn fixed_zone(&mut self, zone: Option<&Prose>) -> jiff::tz::TimeZone {
        self.parse_or_report(zone.filter(|zone| !is_expression(zone)), reading::parse_zone_name)
            .or_else(|| self.zone.clone())
            .unwrap_or(jiff::tz::TimeZone::UTC)
    }

    /// Reads a time zone that is an expression, and the weekdays on which a wait may end.
    fn local_options(
        &mut self,
        zone: Option<&Prose>,
        weekdays: Option<&Vec<Prose>>,
        place: &Location,
    ) -> LocalOptions {
        let zone = zone.filter(|zone| is_expression(zone));
        if zone.is_some() || weekdays.is_some() {
            self.uses.local_waits = true;
        }
        if weekdays.is_some_and(Vec::is_empty) {
            let message = "`weekdays` is empty, so the wait would never end";
            self.problems.error(place, message);
        }
        LocalOptions {
            zone: zone.and_then(|zone| self.computed_zone(zone)).map(Box::new),
            weekdays: weekdays.map(|names| self.parse_weekdays(names)),
        }
    }

    fn computed_zone(&mut self, written: &Prose) -> Option<Expression> {
        let written = Condition { text: written.text.clone(), place: written.place.clone() };
        let zone = self.compile_expression(&written)?;
        for name in ["signal", "now"].into_iter().filter(|name| zone.reads_builtin(name)) {
            self.problems.error_with_help(
                &written.place,
                format!("the zone of a wait cannot use `{name}`, because it is read again later"),
                "use an attribute such as `customer.time_zone`, or keep the value in a variable",
            );
        }
        Some(zone)
    }

    fn parse_weekdays(&mut self, names: &[Prose]) -> [bool; 7] {
        let mut weekdays = [false; 7];
        for name in names {
            if let Some(day) = self.parse_or_report(Some(name), parse_weekday) {
                weekdays[day] = true;
            }
        }
        weekdays
    }

    fn compile_calendar_wait(&mut self, c: &Calendar, local: &LocalOptions) -> Option<WaitKind> {
        let zone = self.fixed_zone(c.zone.as_ref());
        let at = self.parse_or_report(c.at.as_ref(), parse_time_of_day);

        let spans = [&c.days, &c.weeks, &c.months, &c.years].iter().any(|s| s.is_some());
        let is_written = [spans, c.date.is_some(), c.field.is_some(), c.business.is_some()];
        let forms = is_written.iter().filter(|form| **form).count();
        if forms == 0 && self.problems.has_problem_under(&c.place.path) {
            // The key that selects the form is invalid, which has been reported already.
            return None;
        }
        if forms > 1 || (forms == 0 && c.weekdays.is_none()) {
            self.problems.error(&c.place, format!("a wait written as a map needs {WAIT_FORMS}"));
            return None;
        }

        let business_only = c.hours.is_some() || c.holidays.is_some();
        if business_only && c.business.is_none() {
            self.problems.error(&c.place, "`hours` and `holidays` apply only to `business`");
        }
        if c.offset.is_some() && c.field.is_none() {
            self.problems.error(&c.place, "`offset` applies only to `field`");
        }
        if c.at.is_some() && c.business.is_some() {
            self.problems.error(&c.place, "`at` cannot be used with `business`");
        }

        if let Some(date) = &c.date {
            let is_local = local.zone.is_some() || local.weekdays.is_some();
            // Use the date's own time of day, unless `at` overrides it.
            if at.is_none()
                && let Ok(time) = crate::data::time::Time::parse(&date.text)
            {
                if is_local {
                    self.problems.error_with_help(
                        &date.place,
                        "a time with a UTC offset cannot follow `weekdays` or a customer's time zone",
                        "write a local time, such as `2026-12-24T18:00`",
                    );
                }
                return Some(WaitKind::Point(time));
            }

            let local: civil::DateTime = self.parse_or_report(Some(date), parse_date)?;
            let local = at.map_or(local, |at| local.date().to_datetime(at));
            let point = self.compile_fixed_time(local, &zone, &c.place)?;
            return Some(if is_local { WaitKind::Date { time: local, zone } } else { point });
        }

        if let Some(field) = &c.field {
            let offset = match &c.offset {
                Some(offset) => self.exact_duration(offset)?,
                None => crate::data::time::Span(0),
            };
            return Some(WaitKind::Field { field: self.time_expression(field)?, offset, at, zone });
        }

        if let Some(business) = &c.business {
            let span = self.exact_duration(business)?;
            if span.0 < 0 || span > wait::MAX_BUSINESS_DURATION {
                self.problems
                    .error(&business.place, "business time must be between 0 and 10000 hours");
                return None;
            }
            return Some(WaitKind::Business { span, open: self.compile_business_hours(c, zone)? });
        }

        let number = |count: &Option<Count>| i64::from(count.as_ref().map_or(0, |c| c.number));
        let span = jiff::Span::new()
            .try_days(number(&c.days))
            .and_then(|s| s.try_weeks(number(&c.weeks)))
            .and_then(|s| s.try_months(number(&c.months)))
            .and_then(|s| s.try_years(number(&c.years)));
        match span {
            Ok(span) => Some(WaitKind::Calendar { span, at, zone }),
            Err(_) => {
                self.problems.error(&c.place, "the duration is out of range (years -9999 to 9999)");
                None
            }
        }
    }

    fn compile_fixed_time(
        &mut self,
        local: civil::DateTime,
        zone: &jiff::tz::TimeZone,
        place: &Location,
    ) -> Option<WaitKind> {
        match wait::checked_local_to_instant(local, zone) {
            Ok(time) => Some(WaitKind::Point(time)),
            Err(_) => {
                self.problems.error(place, "the date is out of range (years -9999 to 9999)");
                None
            }
        }
    }

    fn compile_business_hours(
        &mut self,
        c: &Calendar,
        zone: jiff::tz::TimeZone,
    ) -> Option<BusinessHours> {
        let hours = self.parse_or_report(c.hours.as_ref(), parse_opening_hours);
        let (from, to) = hours.unwrap_or((civil::time(9, 0, 0, 0), civil::time(17, 0, 0, 0)));
        let weekdays = match &c.weekdays {
            Some(names) => self.parse_weekdays(names),
            None => [true, true, true, true, true, false, false],
        };
        if !weekdays.contains(&true) {
            self.problems
                .error(&c.place, "there are no business hours, because `weekdays` is empty");
            return None;
        }
        let mut holidays = BTreeSet::new();
        for day in super::items_or_empty(c.holidays.as_ref()) {
            holidays.extend(self.parse_or_report(Some(day), parse_date::<civil::Date>));
        }
        Some(BusinessHours { from, to, weekdays, holidays, zone })
    }

    /// Parses a string with the given function, and reports any error.
    pub(super) fn parse_or_report<T>(
        &mut self,
        text: Option<&Prose>,
        reader: impl Fn(&str) -> Result<T, String>,
    ) -> Option<T> {
        let text = text?;
        match reader(&text.text) {
            Ok(value) => Some(value),
            Err(error) => {
                self.problems.error(&text.place, error);
                None
            }
        }
    }
}

/// Whether a `zone` is an expression. A zone's name or offset has no dots, brackets or quotes.
pub(super) fn is_expression(zone: &Prose) -> bool {
    zone.text.contains(['.', '(', '[', '"', '\''])
}

fn parse_date<T: std::str::FromStr>(text: &str) -> Result<T, String> {
    text.parse().map_err(|_| {
        format!(
            "`{}` is not a valid date; expected one like 2026-12-24",
            crate::problem::shorten(text)
        )
    })
}

pub(super) fn parse_time_of_day(text: &str) -> Result<civil::Time, String> {
    let refuse = || {
        format!(
            "`{}` is not a valid time of day; expected one like 09:00",
            crate::problem::shorten(text)
        )
    };
    let (hours, minutes) = text.split_once(':').ok_or_else(refuse)?;
    let number = |s: &str| s.parse::<i8>().ok().filter(|_| s.len() == 2);
    let (hours, minutes) = number(hours).zip(number(minutes)).ok_or_else(refuse)?;
    civil::Time::new(hours, minutes, 0, 0).map_err(|_| refuse())
}

fn parse_opening_hours(text: &str) -> Result<(civil::Time, civil::Time), String> {
    let refuse = || {
        format!(
            "`{}` is not a valid range of hours; expected one like 09:00-17:00",
            crate::problem::shorten(text)
        )
    };
    let (from, to) = text.split_once('-').ok_or_else(refuse)?;
    let from = parse_time_of_day(from.trim())?;
    let to = parse_time_of_day(to.trim())?;
    if from < to { Ok((from, to)) } else { Err(refuse()) }
}

fn parse_weekday(text: &str) -> Result<usize, String> {
    wait::WEEKDAYS.iter().position(|day| *day == text).ok_or_else(|| {
        format!(
            "`{}` is not a day of the week; expected mon, tue, wed, thu, fri, sat or sun",
            crate::problem::shorten(text)
        )
    })
}

fn format_day_list(days: &[Prose]) -> String {
    let days: Vec<&str> = days.iter().map(|day| day.text.as_str()).collect();
    days.join("/")
}

/// Describes a calendar wait in a few words.
fn describe_calendar(c: &Calendar) -> String {
    let mut parts = Vec::new();
    for (name, count) in
        [("years", &c.years), ("months", &c.months), ("weeks", &c.weeks), ("days", &c.days)]
    {
        parts.extend(count.as_ref().map(|count| format!("{} {name}", count.number)));
    }
    parts.extend(c.date.as_ref().map(|date| date.text.clone()));
    parts.extend(c.field.as_ref().map(|field| field.text.clone()));
    parts.extend(c.offset.as_ref().map(|offset| format!("offset {}", offset.text)));
    parts.extend(c.business.as_ref().map(|business| format!("{} of business time", business.text)));
    if let Some(days) = &c.weekdays
        && c.business.is_none()
    {
        let lead = if parts.is_empty() { "the next" } else { "on" };
        parts.push(format!("{lead} {}", format_day_list(days)));
    }
    parts.extend(c.at.as_ref().map(|at| format!("at {}", at.text)));
    parts.extend(c.zone.as_ref().map(|zone| format!("in {}", zone.text)));
    parts.join(" ")
}
