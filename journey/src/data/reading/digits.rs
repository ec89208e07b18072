//! Decides what a time that is written as a number means: a calendar time without its separators,
//! such as `202603050930`, or Unix time in some unit.
//!
//! An event's time is recent, so its size gives its unit, and any other number is refused. A stored
//! date may be a birthday or an expiry, so it has a wider range and fewer forms. Reading more
//! stored forms would start journeys on existing data, and therefore needs new
//! [`ParsingRules`](super::ParsingRules).

use super::{coerce_to_number, parse_finite_number};
use crate::data::time::Time;
use crate::data::value::Value;
use jiff::Timestamp;
use jiff::civil::{Date, DateTime};
use std::ops::Range;

/// The Unix times that have ten digits and start with 1, from September 2001 to May 2033. Other
/// numbers are more likely dates in an unknown form, such as `2603050930`.
const RECENT_UNIX_SECONDS: Range<i64> = 1_000_000_000..2_000_000_000;
/// A Unix time beyond [`RECENT_UNIX_SECONDS`] is accepted up to this far in the future.
const MAX_FUTURE_SECONDS: i64 = 365 * 24 * 3_600;
/// The units of a recent Unix time, by its number of digits.
const UNIX_TIME_UNITS_BY_DIGIT_COUNT: [(usize, &str); 4] =
    [(10, "seconds"), (13, "milliseconds"), (16, "microseconds"), (19, "nanoseconds")];
/// Spreadsheets round a large number to at most this many digits, as in `1.77271E+12`.
const MAX_SPREADSHEET_ROUNDED_DIGITS: usize = 6;

/// Senders write numbers up to this size, such as `0` and `-1`, for an unknown time.
const MAX_UNKNOWN_TIME_PLACEHOLDER_SECONDS: f64 = 1_000.0;
/// Early Unix times from this size are in milliseconds.
const PRE_2001_UNIX_MILLISECONDS_THRESHOLD: f64 = 1e11;

/// Smaller stored numbers are more likely days, years or spreadsheet dates than Unix times.
const MIN_STORED_UNIX_SECONDS: u64 = 100_000;
/// Stored Unix times below this are in seconds, which covers the years 1811 to 2128. Larger ones
/// are in milliseconds.
const STORED_UNIX_MILLISECONDS_THRESHOLD: u64 = 5_000_000_000;
/// The end of the year 9999 in Unix seconds, in any zone.
const LAST_UNIX_SECOND: u64 = 253_402_400_000;
/// The day that some systems write for "never".
const NEVER_DATE: i64 = 99_991_231;

/// The meaning of a time that is written as a number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NumericTime {
    /// A day, such as `20260305`.
    Day(Date),
    /// A local time, such as `202603050930`.
    Local(DateTime),
    /// Unix time.
    Unix {
        /// The moment that the number stands for.
        instant: Timestamp,
        /// The unit's name, such as `seconds`.
        unit: &'static str,
    },
}

/// Reads an event's time. Returns `None` unless the text is a number with a plausible meaning.
///
/// `now` matters only from 2032, when Unix times start to look like `2026030509` and take
/// precedence over that form.
pub fn parse_numeric_time(text: &str, now: Time) -> Option<NumericTime> {
    let expanded = expand_exponent(text);
    let (whole, fraction) = split_decimal(expanded.as_deref().unwrap_or(text))?;
    parse_recent_unix_time(whole, fraction, now).or_else(|| parse_calendar_digits(whole, fraction))
}

/// Reads a Unix time before September 2001, or a placeholder such as `0`, unless the number looks
/// like a calendar time. Programs send these, whereas in a file they suggest the wrong column.
pub fn parse_pre_2001_unix_time(text: &str) -> Option<Time> {
    let number = parse_finite_number(text)?;
    let micros_per_unit =
        if number.abs() < PRE_2001_UNIX_MILLISECONDS_THRESHOLD { 1e6 } else { 1e3 };
    let instant = Timestamp::from_microsecond((number * micros_per_unit).round() as i64).ok()?;
    if instant.as_second() >= RECENT_UNIX_SECONDS.start {
        return None;
    }

    let whole = number as i64;
    let is_plausible = !is_implausible_unix_time(whole) && !resembles_calendar_time(whole);
    (is_plausible || number.abs() <= MAX_UNKNOWN_TIME_PLACEHOLDER_SECONDS)
        .then(|| Time(instant.as_microsecond()))
}

/// Whether a number spells a day or a time, possibly with a short year as in `260305093015`.
fn resembles_calendar_time(number: i64) -> bool {
    let digits = number.to_string();
    let has_short_year =
        digits.starts_with('2') && parse_calendar_digits(&format!("20{digits}"), "").is_some();
    is_compact_day(number) || has_short_year || parse_calendar_digits(&digits, "").is_some()
}

/// Whether a number in a column of dates is a local time, such as `202603050930`, that could not
/// also be a stored Unix time.
pub fn is_compact_local_time(text: &str) -> bool {
    text.parse().is_ok_and(|number| parse_compact_local_time(&Value::Int(number)).is_some())
}

/// Reads a local time such as `202603050930`, unless it could also be a stored Unix time.
pub fn parse_compact_local_time(value: &Value) -> Option<DateTime> {
    let number = match coerce_to_number(value)? {
        Value::Int(number) => number,
        Value::Double(number) => number as i64,
        _ => return None,
    };
    if parse_stored_numeric_time(number).is_some() && !is_implausible_unix_time(number) {
        return None;
    }
    match parse_calendar_digits(&number.to_string(), "")? {
        NumericTime::Local(local) => Some(local),
        NumericTime::Day(_) | NumericTime::Unix { .. } => None,
    }
}

/// Reads a stored date: `19900517`, or Unix time in seconds or milliseconds.
pub(super) fn parse_stored_numeric_time(number: i64) -> Option<NumericTime> {
    if is_compact_day(number) {
        return parse_calendar_digits(&number.to_string(), "");
    }
    let (instant, unit) = match number.unsigned_abs() {
        size if size < MIN_STORED_UNIX_SECONDS => return None,
        size if size < STORED_UNIX_MILLISECONDS_THRESHOLD => {
            (Timestamp::from_second(number), "seconds")
        }
        size if size < STORED_UNIX_MILLISECONDS_THRESHOLD * 1_000 => {
            (Timestamp::from_millisecond(number), "milliseconds")
        }
        _ => return None,
    };
    Some(NumericTime::Unix { instant: instant.ok()?, unit })
}

/// Whether a number that would read as a Unix time before 1979 is probably something else, such as
/// `31122027`, `202703050930` or a huge number of seconds that means "never". Real dates that old,
/// such as birthdays, are midnight in some time zone, and therefore multiples of 15 minutes.
pub(super) fn is_implausible_unix_time(number: i64) -> bool {
    match number.unsigned_abs() {
        _ if is_compact_day(number) => false,
        0..MIN_STORED_UNIX_SECONDS => true,
        MIN_STORED_UNIX_SECONDS..100_000_000 => number % 900 != 0,
        STORED_UNIX_MILLISECONDS_THRESHOLD..LAST_UNIX_SECOND => number % 900_000 != 0,
        _ => false,
    }
}

fn is_compact_day(number: i64) -> bool {
    (19_000_000..22_000_000).contains(&number) || number == NEVER_DATE
}

/// Returns the digits before and after the decimal point, without the latter's trailing zeros.
fn split_decimal(text: &str) -> Option<(&str, &str)> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let is_number = whole.bytes().chain(fraction.bytes()).all(|byte| byte.is_ascii_digit());
    is_number.then(|| (whole, fraction.trim_end_matches('0')))
}

/// Writes a number such as `1.772703015E9` in full, unless a spreadsheet appears to have rounded
/// it. Java also writes few digits, as in `1.7727E9`, but they are exact, and it omits the `+`.
fn expand_exponent(text: &str) -> Option<String> {
    let (mantissa, exponent) = text.split_once(['e', 'E'])?;
    let (whole, fraction) = split_decimal(mantissa)?;
    let number: f64 = text.parse().ok()?;
    let is_short = whole.len() + fraction.len() <= MAX_SPREADSHEET_ROUNDED_DIGITS;
    let is_rounded = is_short && exponent.starts_with('+');
    (!is_rounded).then(|| number.to_string())
}

fn parse_recent_unix_time(whole: &str, fraction: &str, now: Time) -> Option<NumericTime> {
    let (_, unit) =
        UNIX_TIME_UNITS_BY_DIGIT_COUNT.into_iter().find(|(digits, _)| *digits == whole.len())?;

    // In every unit, the first ten digits are the seconds.
    let (seconds, smaller_units) = whole.split_at(10);
    let seconds: i64 = seconds.parse().ok()?;
    let end = RECENT_UNIX_SECONDS.end.max(now.0 / 1_000_000 + MAX_FUTURE_SECONDS);
    if !(RECENT_UNIX_SECONDS.start..end).contains(&seconds) {
        return None;
    }

    let padded = smaller_units.bytes().chain(fraction.bytes()).chain([b'0'; 9]);
    let nanos = padded.take(9).fold(0, |sum, digit| sum * 10 + i32::from(digit - b'0'));
    Some(NumericTime::Unix { instant: Timestamp::new(seconds, nanos).ok()?, unit })
}

/// Reads `20260305`, `2026030509`, `202603050930` and `20260305093015`. Only seconds may have a
/// fraction.
fn parse_calendar_digits(whole: &str, fraction: &str) -> Option<NumericTime> {
    let (day, clock) = whole.split_at_checked(8)?;
    let iso = match (clock.len(), fraction) {
        (0, "") => return day.parse().ok().map(NumericTime::Day),
        (2 | 4 | 6, "") => format!("{day}T{clock}"),
        (6, _) => format!("{day}T{clock}.{fraction}"),
        _ => return None,
    };
    let local: DateTime = iso.parse().ok()?;
    (1900..2100).contains(&local.year()).then_some(NumericTime::Local(local))
}
