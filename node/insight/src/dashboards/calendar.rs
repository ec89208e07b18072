//! Calendar units and the periods that dashboards cover. Weeks start on Monday.

use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};
use std::fmt;

/// The longest period that can be given in days.
const MAX_PERIOD_DAYS: i32 = 3_660;

/// Looks up a time zone.
pub(super) fn parse_time_zone(name: &str) -> Result<TimeZone, String> {
    sojourn_journey::data::reading::parse_zone_name(name).map_err(|_| {
        format!("{name:?} is not a known time zone; use a name such as Europe/Amsterdam")
    })
}

/// The instant at which a day starts.
pub(super) fn midnight(day: Date, zone: &TimeZone) -> Timestamp {
    zone.to_timestamp(day.into()).unwrap_or(Timestamp::MAX)
}

/// A calendar unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Grain {
    Day,
    Week,
    Month,
    Quarter,
    Year,
}

impl Grain {
    pub fn from_name(name: &str) -> Option<Grain> {
        Some(match name {
            "day" => Grain::Day,
            "week" => Grain::Week,
            "month" => Grain::Month,
            "quarter" => Grain::Quarter,
            "year" => Grain::Year,
            _ => return None,
        })
    }

    /// The first day of the unit that contains `day`.
    pub fn first_day_of_unit(self, day: Date) -> Date {
        match self {
            Grain::Day => day,
            Grain::Week => day.saturating_sub(day.weekday().to_monday_zero_offset().days()),
            Grain::Month => day.first_of_month(),
            Grain::Quarter => {
                let months = (day.month() - 1) % 3;
                day.first_of_month().saturating_sub(months.months())
            }
            Grain::Year => day.first_of_year(),
        }
    }

    /// The first day of the unit that comes `count` units after the one that contains `day`.
    pub fn shift(self, day: Date, count: i32) -> Date {
        self.first_day_of_unit(day).saturating_add(match self {
            Grain::Day => count.days(),
            Grain::Week => count.weeks(),
            Grain::Month => count.months(),
            Grain::Quarter => (count * 3).months(),
            Grain::Year => count.years(),
        })
    }

    /// The number of units from the one that contains `from` to the one that contains `to`.
    pub fn units_between(self, from: Date, to: Date) -> i32 {
        let from = self.first_day_of_unit(from);
        let to = self.first_day_of_unit(to);
        let days = (to - from).get_days();
        let months = i32::from(to.year() - from.year()) * 12 + i32::from(to.month() - from.month());
        match self {
            Grain::Day => days,
            Grain::Week => days / 7,
            Grain::Month => months,
            Grain::Quarter => months / 3,
            Grain::Year => months / 12,
        }
    }

    /// The name that reports give the unit that contains `day`.
    pub fn label(self, day: Date) -> String {
        match self {
            Grain::Day => day.to_string(),
            Grain::Week => {
                let week = day.iso_week_date();
                format!("{:04}-W{:02}", week.year(), week.week())
            }
            Grain::Month => format!("{:04}-{:02}", day.year(), day.month()),
            Grain::Quarter => format!("{:04}-Q{}", day.year(), (day.month() + 2) / 3),
            Grain::Year => format!("{:04}", day.year()),
        }
    }
}

/// A range of days that includes both ends. Either end may be open.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Period {
    pub first: Option<Date>,
    pub last: Option<Date>,
    pub basis: PeriodBasis,
}

/// How a period was given, which decides what it is compared with.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum PeriodBasis {
    #[default]
    Dates,
    Week,
    /// A number of days, even if they happen to be a whole month.
    Days,
}

impl Period {
    /// Parses a period, which may be relative to `today`.
    pub fn read(text: &str, today: Date) -> Result<Period, String> {
        Period::parse(text, today).ok_or_else(|| {
            let shown: String = text.chars().take(60).collect();
            format!(
                "{shown:?} is not a valid period; use all, today, yesterday, a number of days such as 30d, this_ or last_ \
                 followed by week, month, quarter or year, or dates such as 2026-01-01..2026-03-31"
            )
        })
    }

    fn parse(text: &str, today: Date) -> Option<Period> {
        let unit = |grain: Grain, offset: i32| Period {
            first: Some(grain.shift(today, offset)),
            last: grain.shift(today, offset + 1).yesterday().ok(),
            basis: match grain {
                Grain::Week => PeriodBasis::Week,
                _ => PeriodBasis::Dates,
            },
        };

        if let Some((first, last)) = text.split_once("..") {
            let day = |text: &str| match text {
                "" => Some(None),
                text => {
                    let day = text.parse::<Date>().ok().filter(|_| text.len() == 10)?;
                    (1900..3000).contains(&day.year()).then_some(Some(day))
                }
            };
            let first = day(first)?;
            let last = day(last)?;
            let is_ordered = first.zip(last).is_none_or(|(first, last)| first <= last);
            let basis = PeriodBasis::Dates;
            return is_ordered.then_some(Period { first, last, basis });
        }

        Some(match (text, text.split_once('_')) {
            ("all", _) => Period::default(),
            ("today", _) => unit(Grain::Day, 0),
            ("yesterday", _) => unit(Grain::Day, -1),
            (_, Some(("this", name))) => unit(Grain::from_name(name)?, 0),
            (_, Some(("last", name))) => unit(Grain::from_name(name)?, -1),
            _ => {
                let days = text
                    .strip_suffix('d')?
                    .parse::<i32>()
                    .ok()
                    .filter(|days| (1..=MAX_PERIOD_DAYS).contains(days))?;
                Period {
                    first: Some(Grain::Day.shift(today, 1 - days)),
                    last: Some(today),
                    basis: PeriodBasis::Days,
                }
            }
        })
    }

    /// The instants at which the period starts and ends.
    pub fn bounds(self, zone: &TimeZone) -> (Option<Timestamp>, Option<Timestamp>) {
        let end = self.last.map(|last| Grain::Day.shift(last, 1));
        let start_of = |day| midnight(day, zone);
        (self.first.map(start_of), end.map(start_of))
    }
}

impl fmt::Display for Period {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.first, self.last) {
            (None, None) => f.write_str("all time"),
            (Some(first), None) => write!(f, "since {first}"),
            (None, Some(last)) => write!(f, "until {last}"),
            (Some(first), Some(last)) if first == last => write!(f, "{first}"),
            (Some(first), Some(last)) => write!(f, "{first} to {last}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use jiff::civil::date;

    #[test]
    fn periods_are_whole_days_relative_to_today() {
        let read = |text| Period::read(text, date(2026, 1, 1)).map(|period| period.to_string());
        for (text, expected) in [
            ("all", "all time"),
            ("yesterday", "2025-12-31"),
            ("7d", "2025-12-26 to 2026-01-01"),
            ("this_week", "2025-12-29 to 2026-01-04"),
            ("last_month", "2025-12-01 to 2025-12-31"),
            ("last_quarter", "2025-10-01 to 2025-12-31"),
            ("2024-02-29..", "since 2024-02-29"),
        ] {
            assert_eq!(read(text).as_deref(), Ok(expected), "{text}");
        }
        for text in ["", "0d", "99999d", "next_week", "2026-02-01..2026-01-01"] {
            assert!(read(text).is_err(), "{text}");
        }
    }
}
