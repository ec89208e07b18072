//! The parser for every flag that takes a point in time, and for the periods that are made of two.

use jiff::Timestamp;
use jiff::civil::{Date, DateTime};
use jiff::tz::TimeZone;
use sojourn_journey::data::reading::{NumericTime, parse_numeric_time};
use sojourn_journey::data::time::Time;
use sojourn_proto::v1::TimeRange;
use std::str::FromStr;

/// The value of a flag such as `--since`. Each command supplies the time zone for values without an
/// offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TimeArg {
    /// `now`, or an age such as `7d`, counted from when it was parsed.
    Relative(Timestamp),
    /// A time with an offset.
    Exact(Timestamp),
    /// A date, which stands for the start of that day.
    Day(Date),
    /// A time without an offset.
    Local(DateTime),
}

impl FromStr for TimeArg {
    type Err = String;

    fn from_str(text: &str) -> Result<TimeArg, String> {
        if let Some(age) = parse_duration_micros(text).or((text == "now").then_some(0)) {
            let time = Timestamp::from_microsecond(now_micros().saturating_sub(age));
            return Ok(TimeArg::Relative(time.unwrap_or(extreme_timestamp(age > 0))));
        }
        if let Some(number) = parse_numeric_time(text, Time(now_micros())) {
            return Ok(match number {
                NumericTime::Day(day) => TimeArg::Day(day),
                NumericTime::Local(local) => TimeArg::Local(local),
                NumericTime::Unix { instant, .. } => TimeArg::Exact(instant),
            });
        }

        // The parser for dates also accepts a time of day, and discards it.
        let is_date = text.bytes().all(|b| b.is_ascii_digit() || b == b'-');
        let parsed = if is_date {
            text.parse().map(TimeArg::Day)
        } else if text.contains('[') {
            // The parser for local times would discard a zone such as `[Europe/Paris]`.
            text.parse().map(TimeArg::Exact)
        } else {
            text.parse().map(TimeArg::Exact).or_else(|_| text.parse().map(TimeArg::Local))
        };
        parsed.map_err(|_| {
            format!(
                "{text:?} is not a valid time; expected a date (2026-11-21), a time with or without an offset \
                 (2026-11-21T10:00:00Z, 2026-11-21T10:00), an age (7d, 12h) or now"
            )
        })
    }
}

impl TimeArg {
    /// Whether the value depends on a time zone.
    pub fn needs_zone(self) -> bool {
        matches!(self, TimeArg::Day(_) | TimeArg::Local(_))
    }

    /// The point in time, reading a value without an offset in `zone`.
    pub fn resolve(self, zone: &TimeZone) -> Timestamp {
        let local = match self {
            TimeArg::Relative(time) | TimeArg::Exact(time) => return time,
            TimeArg::Day(day) => day.into(),
            TimeArg::Local(local) => local,
        };
        zone.to_timestamp(local).unwrap_or(extreme_timestamp(local.year() < 0))
    }

    /// Like [`TimeArg::resolve`], in microseconds since 1970.
    pub fn resolve_micros(self, zone: &TimeZone) -> i64 {
        self.resolve(zone).as_microsecond()
    }
}

/// Stands in for a time that is too far in the past or the future to represent.
fn extreme_timestamp(is_past: bool) -> Timestamp {
    if is_past { Timestamp::MIN } else { Timestamp::MAX }
}

/// Reads a length of time such as `7d`, in microseconds.
fn parse_duration_micros(text: &str) -> Option<i64> {
    sojourn_journey::language::wait::parse_duration(text).ok().map(|span| span.0)
}

fn now_micros() -> i64 {
    Timestamp::now().as_microsecond()
}

/// Reads `FROM..TO`, a single day, or a length such as `7d`, which ends now.
pub(crate) fn parse_past_range(text: &str) -> Result<TimeRange, String> {
    let Some(length) = parse_duration_micros(text) else {
        return parse_range(text);
    };
    let from = Some(now_micros().saturating_sub(length));
    Ok(TimeRange { from, to: None })
}

/// Like [`parse_past_range`], but a length reaches into the future.
pub(crate) fn parse_future_range(text: &str) -> Result<TimeRange, String> {
    let Some(length) = parse_duration_micros(text) else {
        return parse_range(text);
    };
    let to = Some(now_micros().saturating_add(length));
    Ok(TimeRange { from: None, to })
}

/// Parses `FROM..TO` or a single day. Values without an offset are in UTC. `TO` is inclusive if it
/// is a date, and exclusive if it is a time.
fn parse_range(text: &str) -> Result<TimeRange, String> {
    let is_day = matches!(text.parse(), Ok(TimeArg::Day(_)));
    let (from, to) = text.split_once("..").or(is_day.then_some((text, text))).ok_or_else(|| {
        format!("{text:?} is not a valid period; expected one such as 7d, 2026-11-21 or 2026-11-01..2026-11-30")
    })?;
    let parse = |end: &str| (!end.is_empty()).then(|| end.parse::<TimeArg>()).transpose();
    let from = parse(from)?;
    let to = parse(to)?.map(|to| match to {
        TimeArg::Day(day) => TimeArg::Day(day.tomorrow().unwrap_or(day)),
        time => time,
    });
    match [from, to].map(|end| end.map(|time| time.resolve_micros(&TimeZone::UTC))) {
        [Some(from), Some(to)] if to <= from => Err("the period must end after it starts".into()),
        [from, to] => Ok(TimeRange { from, to }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn micros(time: &str) -> i64 {
        time.parse::<Timestamp>().unwrap().as_microsecond()
    }

    #[test]
    fn a_time_with_a_named_zone_is_rejected_unless_it_has_an_offset() {
        assert!("2026-12-01T10:00[Europe/Paris]".parse::<TimeArg>().is_err());
        let exact: TimeArg = "2026-12-01T10:00+01:00[Europe/Paris]".parse().unwrap();
        assert_eq!(exact.resolve_micros(&TimeZone::UTC), micros("2026-12-01T09:00:00Z"));
    }

    #[test]
    fn only_times_without_an_offset_are_read_in_the_zone() {
        let zone = TimeZone::get("Europe/Amsterdam").unwrap();
        for (text, expected, needs_zone) in [
            ("2026-12-01", "2026-11-30T23:00:00Z", true),
            ("20261201", "2026-11-30T23:00:00Z", true),
            ("202612011000", "2026-12-01T09:00:00Z", true),
            ("1772703000", "2026-03-05T09:30:00Z", false),
            ("2026-12-01T10:00", "2026-12-01T09:00:00Z", true),
            ("2026-12-01 10:00:30", "2026-12-01T09:00:30Z", true),
            // This local time does not exist, because daylight saving time starts.
            ("2026-03-29T02:30", "2026-03-29T01:30:00Z", true),
            ("2026-12-01T10:00Z", "2026-12-01T10:00:00Z", false),
            ("2026-12-01T10:00:00.5-05:00", "2026-12-01T15:00:00.5Z", false),
        ] {
            let time: TimeArg = text.parse().unwrap();
            assert_eq!(time.resolve_micros(&zone), micros(expected), "{text}");
            assert_eq!(time.needs_zone(), needs_zone, "{text}");
        }
        let last: TimeArg = "9999-12-31".parse().unwrap();
        assert_eq!(last.resolve(&zone), Timestamp::MAX);
    }

    #[test]
    fn relative_times_count_back_from_now() {
        for (text, hours) in [("now", 0), ("7d", 168), ("1d12h", 36), ("-2h", -2)] {
            let before = now_micros();
            let time = text.parse::<TimeArg>().unwrap().resolve_micros(&TimeZone::UTC);
            assert!((before..=now_micros()).contains(&(time + hours * 3_600_000_000)), "{text}");
        }
    }

    #[test]
    fn an_invalid_time_is_rejected_with_the_accepted_formats() {
        for text in ["", "yesterday", "7", "7y", "10:00", "2026-02-30", "2026-12-01T25:00"] {
            let error = text.parse::<TimeArg>().unwrap_err();
            for part in ["not a valid time", "2026-11-21", "T10:00:00Z", "7d", "now"] {
                assert!(error.contains(part), "{text}: {error}");
            }
        }
    }

    #[test]
    fn a_periods_end_date_is_inclusive_but_an_end_timestamp_is_exclusive() {
        let first = "2026-12-01T00:00:00Z";
        let second = "2026-12-02T00:00:00Z";
        for (text, from, to) in [
            ("2026-12-01", Some(first), Some(second)),
            ("2026-12-01..2026-12-01", Some(first), Some(second)),
            ("2026-12-01..2026-12-02T00:00", Some(first), Some(second)),
            ("..2026-12-01T00:00:00Z", None, Some(first)),
            ("2026-12-01T00:00..", Some(first), None),
        ] {
            let from = from.map(micros);
            let to = to.map(micros);
            assert_eq!(parse_past_range(text), Ok(TimeRange { from, to }), "{text}");
        }
        for text in ["2026-12-01T10:00", "2026-12-02..2026-12-01", "soon.."] {
            assert!(parse_past_range(text).is_err(), "{text}");
        }
    }
}
