//! Parsers for the times and periods of filters.

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use sojourn_proto::v1::TimeRange;

/// Reads a length of time such as `7d`, in microseconds.
fn length(text: &str) -> Option<i64> {
    sojourn_journey::wait::exact(text).ok().map(|span| span.0)
}

fn now() -> i64 {
    Timestamp::now().as_microsecond()
}

/// Reads a date without a time of day.
fn date(text: &str) -> Option<Date> {
    text.parse()
        .ok()
        .filter(|_| text.len() == "2026-11-21".len())
}

fn start_of(day: Date, zone: &TimeZone) -> Result<i64, String> {
    let start = day.to_zoned(zone.clone()).map_err(|e| e.to_string())?;
    Ok(start.timestamp().as_microsecond())
}

/// Reads an RFC 3339 time, the start of a day, or an age such as `7d`.
pub(crate) fn moment(text: &str, zone: &TimeZone) -> Result<i64, String> {
    if let Some(day) = date(text) {
        return start_of(day, zone);
    }
    let time = text.parse().ok().map(Timestamp::as_microsecond);
    let ago = || length(text).map(|age| now().saturating_sub(age));
    time.or_else(ago).ok_or_else(|| {
        format!("{text:?} is not a valid time; expected one such as 2026-11-21, 2026-11-21T10:00:00Z or 7d")
    })
}

/// Reads `FROM..TO`, a single day, or a length such as `7d`, which ends now.
pub(crate) fn past(text: &str) -> Result<TimeRange, String> {
    let Some(length) = length(text) else {
        return range(text);
    };
    let from = Some(now().saturating_sub(length));
    Ok(TimeRange { from, to: None })
}

/// Like [`past`], but a length reaches into the future.
pub(crate) fn coming(text: &str) -> Result<TimeRange, String> {
    let Some(length) = length(text) else {
        return range(text);
    };
    let to = Some(now().saturating_add(length));
    Ok(TimeRange { from: None, to })
}

/// Days are in UTC. A day at the end is included, and a time is not.
fn range(text: &str) -> Result<TimeRange, String> {
    let ends = text.split_once("..").or(date(text).map(|_| (text, text)));
    let (from, to) = ends.ok_or_else(|| {
        format!("{text:?} is not a valid period; expected one such as 7d, 2026-11-21 or 2026-11-01..2026-11-30")
    })?;
    let zone = TimeZone::UTC;
    let from = (!from.is_empty()).then(|| moment(from, &zone));
    let to = (!to.is_empty()).then(|| match date(to) {
        Some(day) => start_of(day.tomorrow().map_err(|e| e.to_string())?, &zone),
        None => moment(to, &zone),
    });
    match (from.transpose()?, to.transpose()?) {
        (Some(from), Some(to)) if to <= from => Err("the period must end after it starts".into()),
        (from, to) => Ok(TimeRange { from, to }),
    }
}
