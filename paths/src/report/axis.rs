//! Groups events or cases by activity, property, version or period. Reports and the filters that
//! select their cells use the same code, so they cannot disagree.

mod layout;

pub(super) use layout::{AxisEntryFinder, AxisKeys, AxisLayout, AxisTally};

use super::items::ItemReader;
use super::values::PropertyReader;
use super::{QueryScope, ReportError};
use crate::calendar::Calendar;
use crate::filter::Selector;
use crate::log::{Activity, Case, Log};
use crate::query::{Counts, GroupBy, SplitAt};
use jiff::tz::TimeZone;
use std::collections::HashSet;

/// The most periods on an axis, which is enough for a year of days.
pub(super) const MAX_PERIODS: usize = 400;

/// Gives each event a *code*: the number of its activity, value, version or period.
pub(crate) enum Axis {
    Activity,
    /// Groups by the next activity. Holds the activity number of `__END__`, and whether to skip
    /// consecutive repeats.
    Next(Activity, bool),
    First,
    Last,
    Version,
    Property(PropertyReader),
    /// Gives each of an event's items a code.
    Item(ItemReader),
    Time(Calendar),
    Begun(Calendar),
}

/// Tests whether a code from [`Axis::group_code`] belongs to a row or column.
pub(crate) type AxisCodeMatcher = Box<dyn Fn(i64) -> bool>;

impl Axis {
    pub fn new(scope: QueryScope<'_>, by: &GroupBy, zone: &TimeZone, counts: Counts) -> Axis {
        let QueryScope { log, query, .. } = scope;
        match by {
            GroupBy::Activity => Axis::Activity,
            GroupBy::Next => {
                Axis::Next(log.end_marker(), query.has_repeats(query.pivot_counting_rules()))
            }
            GroupBy::First => Axis::First,
            GroupBy::Last => Axis::Last,
            GroupBy::Version => Axis::Version,
            GroupBy::Property(property) if property.is_item_property() => {
                Axis::Item(ItemReader::new(log, property))
            }
            GroupBy::Property(property) => {
                Axis::Property(PropertyReader::new(log, property, counts))
            }
            GroupBy::Time(unit) => Axis::Time(Calendar::new(*unit, zone)),
            GroupBy::Begun(unit) => Axis::Begun(Calendar::new(*unit, zone)),
        }
    }

    /// Whether events of one case can have different codes.
    pub fn is_per_event(&self) -> bool {
        match self {
            Axis::Property(reader) => reader.is_per_event(),
            axis => matches!(axis, Axis::Activity | Axis::Next(..) | Axis::Item(_) | Axis::Time(_)),
        }
    }

    /// Whether it groups by a property that can change from one event to the next.
    pub fn is_varying_property(&self) -> bool {
        matches!(self, Axis::Property(_) | Axis::Item(_)) && self.is_per_event()
    }

    /// Whether its entries are ordered by size, rather than by time or version.
    pub fn is_rankable(&self) -> bool {
        !matches!(self, Axis::Time(_) | Axis::Begun(_) | Axis::Version)
    }

    /// The key of each code in a log. Empty unless the axis is rankable.
    pub fn keys_by_code<'a>(&'a self, log: &'a Log) -> Vec<&'a str> {
        match self {
            Axis::Item(reader) => reader.texts().collect(),
            Axis::Property(_) => log.values().collect(),
            _ if self.is_rankable() => log.names().iter().map(|name| &**name).collect(),
            _ => Vec::new(),
        }
    }

    /// The code of an event, on any axis but one of items.
    pub fn group_code(&self, case: &Case<'_>, at: usize) -> i64 {
        self.group_code_of_item(case, at, 0)
    }

    /// The code of one of an event's items. On most axes, that is the event's code.
    #[inline]
    pub fn group_code_of_item(&self, case: &Case<'_>, at: usize, item: usize) -> i64 {
        let activities = case.activities;
        i64::from(match self {
            Axis::Activity => activities[at],
            Axis::Next(end, skips) => {
                let mut later = activities[at + 1..].iter();
                *later.find(|next| !skips || **next != activities[at]).unwrap_or(end)
            }
            Axis::First => activities[0],
            Axis::Last => activities[activities.len() - 1],
            Axis::Version => case.id.version,
            Axis::Property(reader) => reader.read(case, at),
            Axis::Item(reader) => reader.read(case, at, item),
            Axis::Time(calendar) => return calendar.period(case.times[at]),
            Axis::Begun(calendar) => return calendar.period(case.times[0]),
        })
    }

    /// The group of an attempt at a funnel. `steps` has the positions of its events, and must not
    /// be empty.
    pub fn code_of_steps(&self, case: &Case<'_>, steps: &[usize], split_at: SplitAt) -> i64 {
        let Axis::Property(reader) = self else {
            return self.group_code(case, steps[0]);
        };
        let mut values = steps.iter().map(|event| reader.read(case, *event));
        let value = match split_at {
            SplitAt::First => values.find(|value| *value != 0),
            SplitAt::Last => values.rfind(|value| *value != 0),
            SplitAt::Step(number) => values.nth(number.saturating_sub(1)),
        };
        value.unwrap_or_default().into()
    }

    fn calendar(&self) -> Option<&Calendar> {
        match self {
            Axis::Time(calendar) | Axis::Begun(calendar) => Some(calendar),
            _ => None,
        }
    }

    /// Matches the codes of one row or column.
    pub fn matcher(&self, log: &Log, selector: &Selector) -> Result<AxisCodeMatcher, ReportError> {
        Ok(match selector {
            Selector::Key(key) => {
                let code = self.codes(log, std::slice::from_ref(key))?.pop();
                Box::new(move |found| Some(found) == code)
            }
            Selector::Not { not } => {
                let mut codes = self.codes(log, not)?;
                codes.sort_unstable();
                Box::new(move |found| codes.binary_search(&found).is_err())
            }
            Selector::Before { before } => {
                let calendar =
                    self.calendar().ok_or(ReportError::Filter("`before` needs a time axis"))?;
                let end = parse_period(calendar, before)?;
                Box::new(move |found| found < end)
            }
        })
    }

    /// The codes of those keys that occur in the log.
    fn codes(&self, log: &Log, keys: &[String]) -> Result<Vec<i64>, ReportError> {
        let keys = keys.iter().map(String::as_str);
        Ok(match self {
            Axis::Time(calendar) | Axis::Begun(calendar) => {
                return keys.map(|key| parse_period(calendar, key)).collect();
            }
            Axis::Version => keys.filter_map(|key| key.parse().ok()).collect(),
            Axis::Property(_) | Axis::Item(_) => {
                let keys: HashSet<&str> = keys.collect();
                (0..)
                    .zip(self.keys_by_code(log))
                    .filter(|(_, text)| keys.contains(text))
                    .map(|(code, _)| code)
                    .collect()
            }
            _ => keys.filter_map(|key| log.find_activity(key)).map(i64::from).collect(),
        })
    }
}

fn parse_period(calendar: &Calendar, key: &str) -> Result<i64, ReportError> {
    calendar.parse(key).ok_or_else(|| {
        let example = calendar.period_label(calendar.period(0));
        ReportError::Invalid(format!(
            "filter: {key:?} is not a valid period; expected a key such as {example}"
        ))
    })
}
