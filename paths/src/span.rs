//! Time ranges in queries. A time without an offset is in the query's time zone.

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use serde::Deserialize;
use std::ops::Range;

/// A time as users write it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub enum Moment {
    /// A time with an offset.
    Exact(Timestamp),
    /// A date, or a time without an offset.
    Local(DateTime),
}

impl TryFrom<String> for Moment {
    type Error = String;

    fn try_from(text: String) -> Result<Moment, String> {
        text.parse().map(Moment::Exact).or_else(|_| text.parse().map(Moment::Local)).map_err(|_| {
            format!("{text:?}: expected a date such as 2026-11-22, or a time such as 2026-11-22T17:30:00+01:00")
        })
    }
}

impl Moment {
    /// Microseconds since 1970.
    pub fn to_epoch_micros(self, zone: &TimeZone) -> i64 {
        let time = match self {
            Moment::Exact(time) => time,
            Moment::Local(local) => zone.to_timestamp(local).unwrap_or(if local.year() < 0 {
                Timestamp::MIN
            } else {
                Timestamp::MAX
            }),
        };
        time.as_microsecond()
    }
}

/// A time range that includes `from` and excludes `to`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Span {
    /// The start, if there is one.
    pub from: Option<Moment>,
    /// The end, if there is one.
    pub to: Option<Moment>,
}

impl Span {
    /// The range in microseconds since 1970.
    pub fn to_micros_range(self, zone: &TimeZone) -> Range<i64> {
        let from = self.from.map_or(i64::MIN, |from| from.to_epoch_micros(zone));
        from..self.to.map_or(i64::MAX, |to| to.to_epoch_micros(zone))
    }

    /// Whether it has a start or an end.
    pub fn is_bounded(self) -> bool {
        self.from.is_some() || self.to.is_some()
    }
}
