//! Groups events or cases by activity, property, version or period. Reports and the filters that
//! select their cells use the same code, so they cannot disagree.

use super::statistics::format_timestamp;
use super::types::AxisEntry;
use super::values::PropertyReader;
use super::{QueryScope, ReportError};
use crate::calendar::Calendar;
use crate::filter::Selector;
use crate::log::{Activity, Case, Log};
use crate::query::{Counts, GroupBy, SplitAt};
use jiff::tz::TimeZone;
use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};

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
            axis => matches!(axis, Axis::Activity | Axis::Next(..) | Axis::Time(_)),
        }
    }

    /// Whether it groups events by their own time.
    pub fn is_event_time(&self) -> bool {
        matches!(self, Axis::Time(_))
    }

    pub fn group_code(&self, case: &Case<'_>, at: usize) -> i64 {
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
            Axis::Property(_) => {
                let keys: HashSet<&str> = keys.collect();
                (0..)
                    .zip(log.values())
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

/// Collects the codes that occur on an axis.
pub(super) struct AxisTally<'a> {
    axis: &'a Axis,
    /// On a time axis, the first and last period.
    range: Option<(i64, i64)>,
    /// Otherwise, each code's number of cases, the last case that had it, and how often it was
    /// added.
    cases: Vec<(u32, u32, u64)>,
    /// Scores by code, if the axis is ranked by a metric. The number of cases then only breaks
    /// ties.
    pub scores: HashMap<usize, i128>,
}

impl<'a> AxisTally<'a> {
    pub fn new(axis: &'a Axis) -> AxisTally<'a> {
        AxisTally { axis, range: None, cases: Vec::new(), scores: HashMap::new() }
    }

    /// Records that a code occurs in a case. Cases must be numbered from 1.
    pub fn add(&mut self, code: i64, case: u32) {
        if self.axis.calendar().is_some() {
            let (first, last) = self.range.unwrap_or((code, code));
            self.range = Some((first.min(code), last.max(code)));
            return;
        }
        let code = code as usize;
        if code >= self.cases.len() {
            self.cases.resize(code + 1, (0, 0, 0));
        }
        let (cases, last, times) = &mut self.cases[code];
        *times += 1;
        *cases += u32::from(std::mem::replace(last, case) != case);
    }

    /// Ranks the codes by their number of events. Valid only for a per-event axis, since others
    /// tally one event per case.
    pub fn rank_by_events(&mut self) {
        let times = self.cases.iter().map(|(.., times)| i128::from(*times));
        self.scores = times.enumerate().filter(|(_, times)| *times > 0).collect();
    }

    /// The codes that occur, in ascending order, unless the axis has an order of its own.
    pub fn rankable_codes(&self) -> Option<Vec<usize>> {
        let codes = (0..self.cases.len()).filter(|code| self.cases[*code].0 > 0);
        (!self.cases.is_empty() && !matches!(self.axis, Axis::Version)).then(|| codes.collect())
    }

    /// Adds the events of a case at these positions.
    pub fn add_events(
        &mut self,
        case: &Case<'_>,
        mut events: impl Iterator<Item = usize>,
        number: u32,
    ) {
        let Some(first) = events.next() else {
            return;
        };
        let axis = self.axis;
        let mut add = |at: usize| self.add(axis.group_code(case, at), number);
        add(first);
        match axis {
            Axis::Time(calendar) if !calendar.recurs() => events.last().into_iter().for_each(add),
            axis if axis.is_per_event() => events.for_each(add),
            _ => {}
        }
    }

    /// Shows the newest periods, or else the `limit` newest versions or highest-ranked keys. One
    /// more entry holds the rest.
    pub fn layout(self, scope: QueryScope<'_>, limit: usize) -> AxisLayout {
        match self.axis.calendar() {
            Some(calendar) => AxisLayout::for_periods(calendar, self.range, scope),
            None => self.layout_of_keys(scope.log, limit),
        }
    }

    fn layout_of_keys(self, log: &Log, limit: usize) -> AxisLayout {
        let texts: Vec<&str> = match self.axis {
            Axis::Version => Vec::new(),
            Axis::Property(_) => log.values().collect(),
            _ => log.names().iter().map(|name| &**name).collect(),
        };

        let by_version = matches!(self.axis, Axis::Version);
        let rank = |code: &usize| {
            if by_version {
                (Reverse((None, *code)), "")
            } else {
                (Reverse((self.scores.get(code), self.cases[*code].0 as usize)), texts[*code])
            }
        };

        let mut codes: Vec<usize> =
            (0..self.cases.len()).filter(|code| self.cases[*code].0 > 0).collect();
        let others = codes.len().saturating_sub(limit);
        if others > 0 {
            codes.select_nth_unstable_by_key(limit, rank);
            codes.truncate(limit);
        }
        codes.sort_unstable_by_key(rank);
        if by_version {
            codes.reverse();
        }

        let mut places = vec![codes.len() as u32; self.cases.len()];
        let mut keys = Vec::with_capacity(codes.len());
        for (place, code) in (0..).zip(codes) {
            places[code] = place;
            keys.push(if by_version { code.to_string() } else { texts[code].to_owned() });
        }

        let mut entries: Vec<AxisEntry> = keys.iter().cloned().map(key_entry).collect();
        if others > 0 {
            entries.push(remainder_entry(others as u64, Selector::Not { not: keys }));
        }
        AxisLayout { entries, first: 0, places }
    }
}

/// The rows or columns of a report, in order.
#[derive(Default)]
pub(super) struct AxisLayout {
    pub entries: Vec<AxisEntry>,
    /// The code of `places[0]`.
    first: i64,
    places: Vec<u32>,
}

impl AxisLayout {
    /// Includes empty periods, both between events and up to the bounds of the query's `during`.
    fn for_periods(
        calendar: &Calendar,
        range: Option<(i64, i64)>,
        scope: QueryScope<'_>,
    ) -> AxisLayout {
        let Some((oldest, mut last)) = range else {
            return AxisLayout::default();
        };
        let mut first = oldest;
        if !calendar.recurs() {
            let during = scope.query.during;
            let times = during.to_micros_range(&scope.query.zone());
            if during.from.is_some() {
                first = first.min(calendar.period(times.start));
            }
            if during.to.is_some() {
                last = last.max(calendar.period(scope.as_of.min(times.end - 1)));
            }
        }
        first = first.max(last + 1 - MAX_PERIODS as i64);
        let mut entries: Vec<AxisEntry> =
            (first..=last).map(|period| period_entry(calendar, period)).collect();
        let places = (0..entries.len() as u32).collect();
        if oldest < first {
            let before = calendar.period_label(first);
            entries.push(remainder_entry(first.abs_diff(oldest), Selector::Before { before }));
        }
        AxisLayout { entries, first, places }
    }

    /// The index of a tallied code's entry.
    pub fn entry_index(&self, code: i64) -> usize {
        let place = self.places.get((code - self.first) as usize);
        place.map_or(self.entries.len() - 1, |place| *place as usize)
    }
}

fn key_entry(key: String) -> AxisEntry {
    AxisEntry { key: Some(key), ..AxisEntry::default() }
}

fn remainder_entry(others: u64, select: Selector) -> AxisEntry {
    AxisEntry { others: Some(others), select: Some(select), ..AxisEntry::default() }
}

fn period_entry(calendar: &Calendar, period: i64) -> AxisEntry {
    let start =
        |period: i64| (!calendar.recurs()).then(|| format_timestamp(calendar.period_start(period)));
    AxisEntry {
        from: start(period),
        to: start(period + 1),
        ..key_entry(calendar.period_label(period))
    }
}
