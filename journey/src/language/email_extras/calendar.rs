//! The calendar entry that an email creates, moves or cancels.

use super::Keys;
use crate::data::reading::{StoredDate, parse_boolean, parse_stored_date};
use crate::data::time::{Span, Time};
use crate::data::value::Value;
use crate::language::wait::parse_cel_duration;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use std::collections::BTreeMap;

const KEYS: [&str; 8] =
    ["title", "starts", "ends", "lasts", "location", "description", "cancelled", "id"];
const DAY: Span = Span::from_seconds(86_400);

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CalendarEntry {
    /// Tells one execution's entries apart; may be empty.
    pub id: String,
    pub title: String,
    pub period: CalendarPeriod,
    /// May be empty.
    pub location: String,
    /// May be empty.
    pub description: String,
    pub is_cancelled: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CalendarPeriod {
    /// Only a cancellation may lack an end.
    Timed { starts: Time, ends: Option<Time> },
    /// Whole days, including the last.
    Days { first: Date, last: Date },
}

impl CalendarEntry {
    /// Reads the value of `calendar`. Times without an offset are in `zone`.
    pub(super) fn read(value: &Value, zone: &TimeZone) -> Result<CalendarEntry, String> {
        let keys = Keys::read("`calendar`", value, &KEYS)?;
        let is_cancelled = match keys.text("cancelled")?.as_str() {
            "" => false,
            text => parse_boolean(text).ok_or("`cancelled` must be true or false")?,
        };
        let title = keys.required_text("title")?;
        let period = CalendarPeriod::read(&keys, zone)?;
        if matches!(period, CalendarPeriod::Timed { ends: None, .. }) && !is_cancelled {
            return Err("`calendar` needs `ends` or `lasts`".to_owned());
        }

        Ok(CalendarEntry {
            id: keys.text("id")?,
            title,
            period,
            location: keys.text("location")?,
            description: keys.text("description")?,
            is_cancelled,
        })
    }
}

impl CalendarPeriod {
    fn read(keys: &Keys<'_>, zone: &TimeZone) -> Result<CalendarPeriod, String> {
        let (start_date, starts) =
            read_time(keys, "starts", zone)?.ok_or("`calendar` needs `starts`")?;
        let end = read_time(keys, "ends", zone)?;
        let lasts = match keys.text("lasts")?.as_str() {
            "" => None,
            _ if end.is_some() => return Err("`calendar` has either `ends` or `lasts`".to_owned()),
            text => Some(parse_cel_duration(text)?),
        };
        let ends = end.as_ref().map(|(_, time)| *time).or(lasts.map(|span| starts.plus(span)));
        let too_early = || "the calendar entry must end after it starts".to_owned();

        if start_date.has_time {
            if ends.is_some_and(|ends| ends <= starts) {
                return Err(too_early());
            }
            return Ok(CalendarPeriod::Timed { starts, ends });
        }

        let first = start_date.local.date();
        let last = match (end, lasts) {
            (Some((end_date, _)), _) => end_date.local.date(),
            (None, Some(span)) if span.0 % DAY.0 == 0 => {
                let rest = jiff::SignedDuration::from_micros(span.0 - DAY.0);
                first.checked_add(rest).map_err(|error| error.to_string())?
            }
            (None, Some(_)) => {
                return Err("`starts` has no time of day, so `lasts` must be whole days".to_owned());
            }
            (None, None) => first,
        };
        if last < first { Err(too_early()) } else { Ok(CalendarPeriod::Days { first, last }) }
    }

    /// Rewrites an entry's times in a form that needs no time zone.
    pub(super) fn write_to(self, entry: &mut BTreeMap<String, Value>) {
        let (starts, ends) = match self {
            CalendarPeriod::Timed { starts, ends } => {
                (Value::Timestamp(starts), ends.map_or(Value::Null, Value::Timestamp))
            }
            CalendarPeriod::Days { first, last } => {
                (Value::String(first.to_string()), Value::String(last.to_string()))
            }
        };
        entry.remove("lasts");
        entry.insert("starts".to_owned(), starts);
        entry.insert("ends".to_owned(), ends);
    }
}

fn read_time(
    keys: &Keys<'_>,
    key: &str,
    zone: &TimeZone,
) -> Result<Option<(StoredDate, Time)>, String> {
    let text = keys.text(key)?;
    if text.is_empty() {
        return Ok(None);
    }

    let value = Value::String(text);
    let read = parse_stored_date(&value, zone)
        .and_then(|date| date.time(zone).map(|time| Some((date, time))));
    read.map_err(|error| format!("`{key}` of `calendar`: {}", error.explain(&value)))
}
