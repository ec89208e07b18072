//! The filter `date`: reads a time, and chooses its zone and format.

use super::locale::Locale;
use super::strftime::strftime;
use super::{Arguments, FilterResult, string_result};
use crate::data::reading::{self, ParsingRules};
use crate::data::time::Time;
use crate::data::value::Value;
use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::{Offset, TimeZone};

/// The longest format, in bytes.
const MAX_FORMAT_BYTES: usize = 256;

pub(super) fn parse_zone_argument(name: &str) -> Result<TimeZone, String> {
    reading::parse_zone_or_offset(name)
        .map_err(|_| "needs a time zone such as \"Europe/Paris\"".to_owned())
}

pub(super) fn check_format(format: &str) -> Result<(), String> {
    let format = expand_named_format(format, Locale::ENGLISH)?;
    if !format.is_empty() && !format.contains('%') {
        return Err(
            "needs a format such as \"%Y-%m-%d\", or \"short\", \"long\", \"full\" or \"time\""
                .to_owned(),
        );
    }
    strftime(&Timestamp::UNIX_EPOCH.to_zoned_datetime(TimeZone::UTC), format, Locale::ENGLISH)
        .map(drop)
}

/// The `date` filter. As in Liquid, a value that is not a date passes through unchanged.
pub(super) fn date(a: &Arguments<'_>) -> FilterResult {
    let zone = match a.non_nil(1) {
        Some(name) => parse_zone_argument(&name.to_text())?,
        None => a.base.zone_for(a.scope.customer),
    };
    let format = a.text(0);
    let value = &a.input.value;
    let locale = Locale::from_arguments(a);
    let format = expand_named_format(&format, locale)?;
    if format.is_empty() {
        return Ok(value.clone());
    }
    if let Some(day) = format_day(a, format, locale) {
        return string_result(day);
    }
    let in_range = match parse_input_time(a, &zone) {
        Some(time) => Timestamp::from_microsecond(time.0).ok(),
        // An integer that is not a valid time is an error, because printing it unchanged would mean
        // nothing to the reader.
        None if matches!(reading::coerce_to_number(value), Some(Value::Int(_))) => None,
        None => return Ok(value.clone()),
    };
    let time = in_range
        .ok_or("needs a date before the year 10000, or Unix time in seconds or milliseconds")?;
    string_result(strftime(&time.to_zoned_datetime(zone), format, locale)?)
}

/// Formats a calendar date, such as a birthday, without converting it to another time zone. Returns
/// `None` if the input is not such a date, or the format needs a time, zone or year that it lacks.
fn format_day(a: &Arguments<'_>, format: &str, locale: Locale) -> Option<String> {
    let value = &a.input.value;
    let date = match value {
        Value::Timestamp(_) => return None,
        _ => reading::parse_stored_date(value, &TimeZone::UTC).ok()?,
    };
    // A timestamp at midnight counts as a plain date only if it comes from the customer's
    // attributes, which often store dates that way. In a signal's data, midnight UTC may be a real
    // time, such as an evening appointment in America.
    let mut sources = a.input.origin.read.iter().filter_map(|index| a.expressions.get(*index));
    let may_be_day =
        date.instant.is_some() && sources.all(|source| source.reads_builtin("customer"));
    let day = date.day().filter(|_| !date.has_time || may_be_day)?;
    let print = |day: Date, unit: i8| {
        let time = day.at(unit, unit, unit, i32::from(unit) * 10_000_000);
        let zone = TimeZone::fixed(Offset::from_hours(-unit).ok()?);
        strftime(&time.to_zoned_datetime(zone).ok()?, format, locale).ok()
    };
    // If changing the time, the zone and any missing year leaves the output unchanged, the format
    // uses none of them.
    let year = day.year() + if date.has_year { 0 } else { 4 };
    let changed = print(day.with().year(year).build().ok()?, 13)?;
    print(day, 0).filter(|text| *text == changed)
}

/// Expands a named format, such as `short`, to its `%` codes.
fn expand_named_format(format: &str, locale: Locale) -> Result<&str, String> {
    Ok(match format {
        // Use the ISO format for locales that count years in eras or have their own digits.
        "short" if ["%E", "%O"].iter().any(|code| locale.date_format().contains(code)) => "%F",
        "short" => locale.date_format(),
        "long" => locale.long_date_formats()[0],
        "full" => locale.long_date_formats()[1],
        "time" if ["%r", "%I", "%l"].iter().any(|code| locale.time_format().contains(code)) => {
            "%-I:%M %p"
        }
        "time" => "%H:%M",
        _ if format.len() > MAX_FORMAT_BYTES => {
            return Err(format!("takes a format of at most {MAX_FORMAT_BYTES} bytes"));
        }
        _ => format,
    })
}

fn parse_input_time(a: &Arguments<'_>, shown_in: &TimeZone) -> Option<Time> {
    let value = &a.input.value;
    if let Some(local) = reading::parse_compact_local_time(value) {
        return reading::local_to_instant(local, a.base.formats.zone.as_ref().unwrap_or(shown_in));
    }
    let Value::String(text) = value else {
        return ParsingRules::Current.parse_timestamp(value, shown_in).ok();
    };
    if ["now", "today"].iter().any(|word| text.trim().eq_ignore_ascii_case(word)) {
        return Some(a.scope.now);
    }
    // A time without an offset is in the journey's zone. A plain date is read in the display zone,
    // so that it does not shift to another day.
    let of_journey = a.base.formats.zone.as_ref().filter(|_| text.contains(':'));
    let number = reading::coerce_to_number(value);
    let time = ParsingRules::Current
        .parse_timestamp(number.as_ref().unwrap_or(value), of_journey.unwrap_or(shown_in));
    time.ok()
}
