//! Reads time zones. Their rules are compiled into the program, so that every node computes the
//! same instants.

use crate::customers::address::is_blank;
use crate::customers::customer::Customer;
use crate::data::time::Time;
use crate::data::value::Value;
use jiff::civil::DateTime;
use jiff::fmt::temporal::DateTimeParser;
use jiff::tz::{AmbiguousOffset, Offset, TimeZone, TimeZoneDatabase};
use std::sync::LazyLock;

pub(super) static ZONES: LazyLock<TimeZoneDatabase> = LazyLock::new(TimeZoneDatabase::bundled);

/// The attributes that name a customer's time zone, in order of precedence.
pub const ZONE_ATTRIBUTES: [&str; 2] = ["time_zone", "timezone"];

/// The name and value of the first of [`ZONE_ATTRIBUTES`] that is not blank.
pub fn zone_attribute(customer: &Customer) -> Option<(&'static str, &Value)> {
    ZONE_ATTRIBUTES.into_iter().find_map(|name| {
        let value = &customer.attributes.get(name)?.value;
        (!is_blank(value)).then_some((name, value))
    })
}

/// A customer's time zone, unless it is missing or invalid.
pub fn customer_zone(customer: &Customer) -> Option<TimeZone> {
    parse_zone_or_offset(&zone_attribute(customer)?.1.to_text()).ok()
}

/// The attributes that `customer.NAME` may read: `name` itself and, for `time_zone`, also
/// `timezone`.
pub(crate) fn source_attributes_of(name: &str) -> impl Iterator<Item = &str> {
    let [usual, other] = ZONE_ATTRIBUTES;
    std::iter::once(name).chain((name == usual).then_some(other))
}

/// Reads a zone's name, or a fixed offset from UTC such as `+02:00`.
///
/// # Errors
/// The text is neither.
pub fn parse_zone_or_offset(name: &str) -> Result<TimeZone, String> {
    let name = name.trim();
    let (sign, clock) = match name.strip_prefix('-') {
        Some(clock) => (-1, clock),
        None => (1, name.strip_prefix('+').unwrap_or(name)),
    };
    let two = |digits: &str, most: i32| {
        let whole = digits.len() == 2 && digits.bytes().all(|b| b.is_ascii_digit());
        digits.parse::<i32>().ok().filter(|_| whole).filter(|n| *n <= most)
    };
    let offset = clock
        .split_once(':')
        .and_then(|(hours, minutes)| Some((two(hours, 23)?, two(minutes, 59)?)))
        .and_then(|(hours, minutes)| {
            Offset::from_seconds(sign * (hours * 3_600 + minutes * 60)).ok()
        });
    match offset {
        Some(offset) => Ok(TimeZone::fixed(offset)),
        None => parse_zone_name(name),
    }
}

/// Reads a zone's name, in any letter case.
///
/// # Errors
/// There is no such zone.
pub fn parse_zone_name(name: &str) -> Result<TimeZone, String> {
    ZONES.get(name).map_err(|_| {
        format!(
            "`{}` is not a known time zone; expected a name like `Europe/Amsterdam` or `UTC`",
            crate::problem::shorten(name)
        )
    })
}

/// Reads a time that names its zone, such as `2026-03-05T09:30[Europe/Oslo]`.
pub fn parse_zoned_time(text: &str) -> Option<jiff::Timestamp> {
    let zoned = DateTimeParser::new().parse_zoned_datetime_with(&ZONES, text).ok()?;
    Some(zoned.timestamp())
}

/// Converts a local time to an instant. A time that daylight saving skips becomes the next valid
/// instant, and a repeated time means its first occurrence. Returns `None` if it is out of range.
pub fn local_to_instant(local: DateTime, zone: &TimeZone) -> Option<Time> {
    let timestamp = precise_instant(local, zone).ok()?;
    Some(Time(timestamp.as_microsecond()))
}

/// Like [`local_to_instant`], but a skipped time moves forward by the length of the gap, so 02:30
/// becomes 03:30 instead of 03:00. Broadcasts, date entries and quiet hours follow this rule.
pub(crate) fn gap_shifted_instant(local: DateTime, zone: &TimeZone) -> Option<Time> {
    let timestamp = zone.to_timestamp(local).ok()?;
    Some(Time(timestamp.as_microsecond()))
}

/// Like [`gap_shifted_instant`], but a repeated time means its second occurrence once the first has
/// passed.
pub(crate) fn upcoming_instant(local: DateTime, zone: &TimeZone, now: Time) -> Option<Time> {
    let first = gap_shifted_instant(local, zone)?;
    if first > now {
        return Some(first);
    }
    let second = zone.to_ambiguous_timestamp(local).later().ok()?;
    Some(Time(second.as_microsecond()))
}

/// Like [`local_to_instant`], but keeps nanoseconds.
///
/// # Errors
/// The time is out of range.
pub fn precise_instant(local: DateTime, zone: &TimeZone) -> Result<jiff::Timestamp, jiff::Error> {
    let ambiguous = zone.to_ambiguous_timestamp(local);
    match ambiguous.offset() {
        AmbiguousOffset::Unambiguous { offset } => offset.to_timestamp(local),
        AmbiguousOffset::Fold { before, .. } => before.to_timestamp(local),
        // Applying the later offset gives an instant just before the clocks change, so the next
        // transition is the end of the gap.
        AmbiguousOffset::Gap { after, .. } => after.to_timestamp(local).map(|before| {
            zone.following(before).next().map_or(before, |change| change.timestamp())
        }),
    }
}
