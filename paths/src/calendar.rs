//! Numbers calendar periods in a time zone with integer arithmetic, which is fast enough to do for
//! every event.

use crate::query::Unit;
use jiff::civil::{Date, ISOWeekDate, Weekday, date};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use std::ops::Range;

const MICROS_PER_SECOND: i64 = 1_000_000;
const MICROS_PER_HOUR: i64 = 3_600 * MICROS_PER_SECOND;
pub(crate) const MICROS_PER_DAY: i64 = 24 * MICROS_PER_HOUR;
const EPOCH: Date = date(1970, 1, 1);
/// The times for which offsets are looked up in advance: 1970 to about 2070.
const PRECOMPUTED_OFFSET_RANGE: Range<i64> = 0..36_500 * MICROS_PER_DAY;

/// Consecutive periods have consecutive numbers. Hours (0 to 23) and weekdays (1 to 7) recur.
pub(crate) struct Calendar {
    unit: Unit,
    zone: TimeZone,
    /// The times at which the zone's offset changes, each with the new offset.
    offsets: Vec<(i64, i64)>,
}

impl Calendar {
    pub fn new(unit: Unit, zone: &TimeZone) -> Calendar {
        let changes = zone
            .following(Timestamp::UNIX_EPOCH)
            .map(|change| change.timestamp().as_microsecond())
            .take_while(|time| PRECOMPUTED_OFFSET_RANGE.contains(time));
        let times = std::iter::once(PRECOMPUTED_OFFSET_RANGE.start).chain(changes);
        Calendar {
            unit,
            zone: zone.clone(),
            offsets: times.map(|time| (time, utc_offset_at(zone, time))).collect(),
        }
    }

    /// The period that contains a time.
    pub fn period(&self, time: i64) -> i64 {
        let offset = if PRECOMPUTED_OFFSET_RANGE.contains(&time) {
            self.offsets[self.offsets.partition_point(|(from, _)| *from <= time) - 1].1
        } else {
            utc_offset_at(&self.zone, time)
        };
        let local = time.saturating_add(offset);
        match self.unit {
            Unit::Hour => local.rem_euclid(MICROS_PER_DAY) / MICROS_PER_HOUR,
            _ => self.period_of_day(local.div_euclid(MICROS_PER_DAY)),
        }
    }

    /// `day` counts from 1 January 1970, which was a Thursday.
    fn period_of_day(&self, day: i64) -> i64 {
        match self.unit {
            Unit::Hour | Unit::Day => day,
            Unit::Weekday => (day + 3).rem_euclid(7) + 1,
            Unit::Week => (day + 3).div_euclid(7),
            Unit::Month => month_of_day(day),
            Unit::Quarter => month_of_day(day).div_euclid(3),
            Unit::Year => month_of_day(day).div_euclid(12),
        }
    }

    pub fn is_cyclic(&self) -> bool {
        self.unit.is_cyclic()
    }

    fn first_day(&self, period: i64) -> Option<Date> {
        let day = |day: i64| EPOCH.checked_add(SignedDuration::from_hours(24 * day)).ok();
        let month = |month: i64| {
            let year = i16::try_from(month.div_euclid(12)).ok()?;
            Date::new(year, month.rem_euclid(12) as i8 + 1, 1).ok()
        };
        match self.unit {
            Unit::Hour | Unit::Weekday => None,
            Unit::Day => day(period),
            Unit::Week => day(7 * period - 3),
            Unit::Month => month(period),
            Unit::Quarter => month(3 * period),
            Unit::Year => month(12 * period),
        }
    }

    /// When a period that does not recur starts.
    pub fn period_start(&self, period: i64) -> i64 {
        let start =
            self.first_day(period).and_then(|day| day.to_zoned_datetime(self.zone.clone()).ok());
        let beyond = if period < 0 { i64::MIN } else { i64::MAX };
        start.map_or(beyond, |start| start.timestamp().as_microsecond())
    }

    /// A period's name in reports, such as `2026-W10`.
    pub fn period_label(&self, period: i64) -> String {
        let day = self.first_day(period).unwrap_or(Date::MAX);
        match self.unit {
            Unit::Hour => format!("{period:02}"),
            Unit::Weekday => period.to_string(),
            Unit::Day => day.to_string(),
            Unit::Week => {
                let week = day.iso_week_date();
                format!("{:04}-W{:02}", week.year(), week.week())
            }
            Unit::Month => format!("{:04}-{:02}", day.year(), day.month()),
            Unit::Quarter => format!("{:04}-Q{}", day.year(), (day.month() + 2) / 3),
            Unit::Year => format!("{:04}", day.year()),
        }
    }

    /// The inverse of [`Self::period_label`].
    pub fn parse(&self, key: &str) -> Option<i64> {
        let parts = |separator: &str| -> Option<(i16, i8)> {
            let (year, part) = key.rsplit_once(separator)?;
            Some((year.parse().ok()?, part.parse().ok()?))
        };
        let day = match self.unit {
            Unit::Hour | Unit::Weekday => return key.parse().ok(),
            Unit::Day => key.parse::<Date>(),
            Unit::Week => {
                let (year, week) = parts("-W")?;
                ISOWeekDate::new(year, week, Weekday::Monday).map(ISOWeekDate::date)
            }
            Unit::Month => {
                let (year, month) = parts("-")?;
                Date::new(year, month, 1)
            }
            Unit::Quarter => {
                let (year, quarter) = parts("-Q")?;
                Date::new(year, quarter.checked_mul(3)?, 1)
            }
            Unit::Year => Date::new(key.parse().ok()?, 1, 1),
        };
        Some(self.period_of_day(day.ok()?.duration_since(EPOCH).as_hours() / 24))
    }
}

fn utc_offset_at(zone: &TimeZone, time: i64) -> i64 {
    let time = Timestamp::from_microsecond(time).unwrap_or_default();
    i64::from(zone.to_offset(time).seconds()) * MICROS_PER_SECOND
}

/// The month of a day, counted from January of year 0. Years are taken to start on 1 March, so that
/// the leap day comes last. This is Neri and Schneider's algorithm.
fn month_of_day(day: i64) -> i64 {
    // In quarters of a day, an average century lasts 146,097 and an average year within it 1,461.
    let quarters = 4 * (day + 719_468) + 3;
    let century = quarters.div_euclid(146_097);
    let quarters = quarters.rem_euclid(146_097) as u32 | 3;
    let year = quarters / 1_461;
    let day = quarters % 1_461 / 4;
    1_200 * century + i64::from(12 * year + (5 * day + 2) / 153 + 2)
}
