//! Reads dates that are written out in English, such as `July 4, 2027 10:00 AM`.

use jiff::civil::DateTime;
use jiff::fmt::strtime;
use jiff::tz::Offset;

/// The longest text that is tried, in bytes.
const MAX_TEXT_BYTES: usize = 100;
/// Spellings besides ISO 8601 that cannot be misread. Commas are removed first.
const DATE_FORMATS: [&str; 10] = [
    "%B %d %Y",
    "%b %d %Y",
    "%d %B %Y",
    "%d %b %Y",
    "%a %d %b %Y",
    "%A %B %d %Y",
    "%a %b %d %Y",
    "%d-%b-%Y",
    "%Y/%m/%d",
    "%Y-%m-%d",
];
const TIME_FORMATS: [&str; 8] = [
    "",
    " %H:%M",
    " %H:%M:%S%.f",
    " %I:%M %p",
    " %I:%M:%S %p",
    " %H:%M %z",
    " %H:%M:%S%.f %z",
    " %H:%M:%S%.f %:z",
];

/// Returns the date, whether it has a time of day, and its offset.
pub(super) fn parse_spelled_date(text: &str) -> Option<(DateTime, bool, Option<Offset>)> {
    if text.len() > MAX_TEXT_BYTES {
        return None;
    }
    let text = text.replace(',', " ").replace("UTC", "+0000").replace("GMT", "+0000");
    let starts_with = |date: &&str| strtime::BrokenDownTime::parse_prefix(date, &text).is_ok();
    let parsed = DATE_FORMATS
        .into_iter()
        .filter(starts_with)
        .flat_map(|date| TIME_FORMATS.map(|time| [date, time].concat()))
        .find_map(|format| strtime::parse(format, &text).ok())?;
    // Require a four-digit year, because any part of `01/02/03` could be the year.
    let local = parsed.to_datetime().ok().filter(|local| local.year() >= 1000)?;
    Some((local, parsed.hour().is_some(), parsed.offset()))
}
