//! Reads a date in the forms that other systems store it. Anything ambiguous, such as `05/06/1990`,
//! is not a date.

use super::digits::{NumericTime, parse_stored_numeric_time};
use super::spelled;
use super::zone::{ZONES, local_to_instant};
use crate::data::time::Time;
use crate::data::value::Value;
use crate::problem::shorten;
use jiff::Timestamp;
use jiff::civil::{self, Date, DateTime};
use jiff::fmt::temporal::Pieces;
use jiff::tz::{Offset, TimeZone};

/// The advice for a date that cannot be read.
pub const DATE_FORMATS_ADVICE: &str = "store dates as 1990-05-17, 1990/05/17, 17.05.1990, 19900517, an ISO 8601 time or Unix time; \
    ambiguous forms such as 05/06/1990 are never read, and placeholders such as 1900-01-01 start no journey";

/// The year that stands in for a missing one. It has a 29 February.
const LEAP_YEAR: i16 = 2000;
/// The days that programming languages and databases write when they have no date.
const PLACEHOLDER_DATES: [Date; 4] = [
    civil::date(1, 1, 1),
    civil::date(1753, 1, 1),
    civil::date(1899, 12, 30),
    civil::date(1900, 1, 1),
];

/// Why a value cannot be used as a date.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DateError {
    /// The value is in no known form, or is out of range.
    NotADate,
    /// The format puts the day first in some countries, and the month in others.
    Ambiguous,
    /// The value has only a month and a day.
    NoYear,
}

impl DateError {
    /// Says what is wrong with `value`, and how to fix it.
    pub fn explain(self, value: &Value) -> String {
        let why = match self {
            DateError::NotADate => "expected one such as 2026-01-31T09:00:00+01:00",
            DateError::Ambiguous => {
                "the order of day and month is ambiguous; store it as 2026-01-31"
            }
            DateError::NoYear => "it has no year; store it as 2026-01-31",
        };
        format!("{:?} is not a valid time: {why}", shorten(&value.to_text()))
    }
}

/// A day, a local time or a moment, as another system stores it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredDate {
    /// The day and the time of day.
    pub local: DateTime,
    /// The zone of `local`, if the value has its own.
    pub zone: Option<TimeZone>,
    /// The exact moment, if the value is one.
    pub instant: Option<Time>,
    /// If false, the year of `local` is 2000.
    pub has_year: bool,
    /// If false, the time of `local` is midnight.
    pub has_time: bool,
}

impl StoredDate {
    /// The calendar day, if the time is exactly midnight, which is how many systems store a plain
    /// date.
    pub fn day(&self) -> Option<Date> {
        (self.local.time() == civil::Time::midnight()).then(|| self.local.date())
    }

    /// Converts the date to an instant. A local time is in `zone`, and a day stands for its first
    /// instant there.
    ///
    /// # Errors
    /// The date has no year, or is out of range.
    pub fn time(&self, zone: &TimeZone) -> Result<Time, DateError> {
        if !self.has_year {
            return Err(DateError::NoYear);
        }
        let in_zone = || local_to_instant(self.local, self.zone.as_ref().unwrap_or(zone));
        self.instant.or_else(in_zone).ok_or(DateError::NotADate)
    }

    /// Whether the date is what a system writes when it has no date, such as `1900-01-01`.
    pub fn is_placeholder(&self) -> bool {
        self.instant == Some(Time(0)) || PLACEHOLDER_DATES.contains(&self.local.date())
    }

    fn of_day(day: Date) -> StoredDate {
        StoredDate::of_local(day.into(), false)
    }

    fn of_local(local: DateTime, has_time: bool) -> StoredDate {
        StoredDate { local, zone: None, instant: None, has_year: true, has_time }
    }

    fn of_instant(instant: Timestamp, zone: TimeZone) -> StoredDate {
        StoredDate {
            local: zone.to_datetime(instant),
            zone: Some(zone),
            instant: Some(Time(instant.as_microsecond())),
            has_year: true,
            has_time: true,
        }
    }

    /// Applies a parsed UTC offset. A time with its own zone or a non-zero offset keeps its written
    /// day, and is not converted to `zone`.
    fn at_offset(self, offset: Option<Offset>, zone: &TimeZone) -> Option<StoredDate> {
        let Some(offset) = offset else {
            return Some(self);
        };
        let instant = offset.to_timestamp(self.local).ok()?;
        if offset == Offset::UTC && self.zone.is_none() {
            return StoredDate::from_utc(Time(instant.as_microsecond()), zone);
        }
        let own = self.zone.unwrap_or_else(|| TimeZone::fixed(offset));
        Some(StoredDate::of_instant(instant, own))
    }

    /// Converts a UTC instant to local time in `zone`. Exactly midnight stays in UTC, because it
    /// usually means a plain date.
    fn from_utc(time: Time, zone: &TimeZone) -> Option<StoredDate> {
        let instant = Timestamp::from_microsecond(time.0).ok()?;
        let is_day = Offset::UTC.to_datetime(instant).time() == civil::Time::midnight();
        let zone = if is_day { TimeZone::UTC } else { zone.clone() };
        Some(StoredDate::of_instant(instant, zone))
    }
}

/// Reads a date in any supported form. A UTC time is converted to `zone`, unless it is exactly
/// midnight.
///
/// # Errors
/// The value is not a date, or is ambiguous.
pub fn parse_stored_date(value: &Value, zone: &TimeZone) -> Result<StoredDate, DateError> {
    let text = match (parse_numeric_date(value, zone), value) {
        (Some(date), _) => return Ok(date),
        (None, Value::String(text)) => text.trim(),
        (None, _) => return Err(DateError::NotADate),
    };
    match spelled::parse_spelled_date(text) {
        Some((local, has_time, offset)) => {
            StoredDate::of_local(local, has_time).at_offset(offset, zone).ok_or(DateError::NotADate)
        }
        None if is_ambiguous(text) => Err(DateError::Ambiguous),
        None => Err(DateError::NotADate),
    }
}

/// Reads ISO 8601 only, for the times that authors write in definitions. A local time or a day is
/// in `zone`.
pub fn parse_iso_time(text: &str, zone: &TimeZone) -> Option<Time> {
    let local = || from_iso(&Pieces::parse(text).ok()?, zone)?.time(zone).ok();
    Time::parse(text).ok().or_else(local)
}

/// Reads every form except those in [`spelled`].
pub(super) fn parse_numeric_date(value: &Value, zone: &TimeZone) -> Option<StoredDate> {
    match value {
        Value::Timestamp(time) => StoredDate::from_utc(*time, zone),
        Value::Int(number) => from_number(*number, zone),
        Value::Double(number) => from_number(*number as i64, zone),
        Value::String(text) => from_text(text.trim(), zone),
        _ => None,
    }
}

/// Whether text starts like `05/06/1990` or `05-06`.
fn is_ambiguous(text: &str) -> bool {
    let is_short = |field: &&str| field.len() <= 2 && field.parse::<u8>().is_ok();
    text.split(['/', '-']).take(2).filter(is_short).count() == 2
}

fn from_number(number: i64, zone: &TimeZone) -> Option<StoredDate> {
    match parse_stored_numeric_time(number)? {
        NumericTime::Day(day) => Some(StoredDate::of_day(day)),
        NumericTime::Local(local) => Some(StoredDate::of_local(local, true)),
        NumericTime::Unix { instant, .. } => {
            StoredDate::from_utc(Time(instant.as_microsecond()), zone)
        }
    }
}

fn from_text(text: &str, zone: &TimeZone) -> Option<StoredDate> {
    if let Ok(number) = text.parse() {
        return from_number(number, zone);
    }
    let yearless = text.strip_prefix("--").or(text.strip_prefix("0000-"));
    if let Some(rest) = yearless {
        let day: Date = format!("{LEAP_YEAR}-{rest}").parse().ok()?;
        return Some(StoredDate { has_year: false, ..StoredDate::of_day(day) });
    }
    match Pieces::parse(text) {
        Ok(pieces) => from_iso(&pieces, zone),
        Err(_) => parse_separated_date(text).map(StoredDate::of_day),
    }
}

fn from_iso(pieces: &Pieces<'_>, zone: &TimeZone) -> Option<StoredDate> {
    let time = pieces.time().unwrap_or(civil::Time::midnight());
    let written = StoredDate {
        zone: pieces.to_time_zone_with(&ZONES).ok()?,
        ..StoredDate::of_local(pieces.date().to_datetime(time), pieces.time().is_some())
    };
    written.at_offset(pieces.to_numeric_offset(), zone)
}

/// Reads `1990/05/17`, `1990-5-17` or `17.05.1990`.
fn parse_separated_date(text: &str) -> Option<Date> {
    let fields: Vec<&str> = text.split(['-', '/', '.']).collect();
    let (year, month, day) = match fields[..] {
        [year, month, day] if year.len() == 4 => (year, month, day),
        [day, month, year] if year.len() == 4 && !text.contains(['-', '/']) => (year, month, day),
        _ => return None,
    };
    Date::new(year.parse().ok()?, month.parse().ok()?, day.parse().ok()?).ok()
}
