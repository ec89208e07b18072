//! Attributes the conversions in a log to the touches that preceded them.

use super::amounts::{Amount, Measure};
use super::statistics::decimal;
use super::types;
use super::values::{Events, Reader, Test};
use super::{ReportError, Scope, chosen, matching_or_all};
use crate::attribution::Touches;
use crate::log::{Case, Log};
use crate::property::Property;
use crate::query::{Attribution, Counts, is_of_event};
use std::collections::HashMap;
use std::ops::Range;

/// Finds the conversion and the touches of a case. The log must not be cut to the query's `during`, which selects
/// conversions but not their touches.
pub(crate) struct Channels {
    /// The goals that match the query's `where`.
    conversions: Events,
    /// The part of `where` that a path without a conversion can meet.
    eligible: Test,
    period: Range<i64>,
    window: i64,
    is_touch: Vec<bool>,
    source: Source,
}

/// Where the channel of a touch comes from.
#[derive(Clone, Copy)]
enum Source {
    Activity,
    /// The value that the event carries in this column.
    Column(usize),
    /// A property of the customer, or one that the log lacks.
    Constant(Reader),
}

/// The part of a case that attribution considers.
pub(crate) struct Attempt {
    /// The position of the conversion, if there is one.
    pub conversion: Option<usize>,
    /// The positions of the events that may be touches.
    events: Range<usize>,
}

impl Channels {
    /// `None` if the query has no goals.
    pub fn new(scope: Scope<'_>, asked: &Attribution) -> Option<Channels> {
        let Scope { log, query, .. } = scope;
        if query.goals.is_empty() {
            return None;
        }
        let lasting = query.where_.0.iter().filter(|(name, _)| !is_of_event(name));
        let lasting = lasting.map(|(name, wanted)| Test::value(log, name, wanted, Counts::Events));
        let source = |property: &Property| match Reader::new(log, property, Counts::Events) {
            Reader::Own(column) | Reader::Latest(column) => Source::Column(column),
            reader => Source::Constant(reader),
        };
        Some(Channels {
            conversions: Events {
                activities: chosen(log, &query.goals),
                tests: Test::each(log, &query.where_, Counts::Events),
            },
            eligible: Test::All(lasting.collect()),
            period: query.during.resolve(&query.zone()),
            window: asked.window_s.map_or(i64::MAX, |s| (s * 1e6) as i64),
            is_touch: matching_or_all(log, &asked.channels),
            source: asked.channel.as_ref().map_or(Source::Activity, source),
        })
    }

    fn is_goal(&self, case: &Case<'_>, event: usize) -> bool {
        self.conversions.activities[case.activities[event] as usize]
    }

    fn in_period(&self, case: &Case<'_>) -> Range<usize> {
        let before = |end: i64| case.times.partition_point(|time| *time < end);
        before(self.period.start)..before(self.period.end)
    }

    /// The positions of the conversions in the period. Only the first is attributed.
    pub fn conversions(&self, case: &Case<'_>) -> impl Iterator<Item = usize> {
        let events = self.in_period(case);
        events.filter(move |event| self.conversions.contains(case, *event))
    }

    /// Returns `None` for a case that counts neither as converted nor as not converted.
    pub fn attempt(&self, case: &Case<'_>) -> Option<Attempt> {
        let conversion = self.conversions(case).next();
        let (end, time) = match conversion {
            Some(goal) => (goal, case.times[goal]),
            None => {
                let mut events = self.in_period(case);
                let last = events.clone().next_back()?;
                let has_other_goal = events.any(|event| self.is_goal(case, event));
                if has_other_goal || !self.eligible.holds(case, last) {
                    return None;
                }
                (last + 1, self.period.start)
            }
        };
        let earliest = time.saturating_sub(self.window);
        let start = case.times[..end].partition_point(|time| *time < earliest);
        let previous = (start..end).rfind(|event| self.is_goal(case, *event));
        Some(Attempt {
            conversion,
            events: previous.map_or(start, |goal| goal + 1)..end,
        })
    }

    /// The channel of each touch, as the number of an activity or a value.
    pub fn touches(&self, case: &Case<'_>, attempt: &Attempt) -> impl Iterator<Item = u32> {
        attempt.events.clone().filter_map(move |event| {
            let activity = case.activities[event];
            let value = match self.source {
                _ if !self.is_touch[activity as usize] => return None,
                Source::Activity => return Some(activity),
                // A signal that causes several events is one touch.
                Source::Column(column) => {
                    let value = case.value(event, column);
                    let repeats_signal = !value.is_new()
                        && event > attempt.events.start
                        && self.is_touch[case.activities[event - 1] as usize];
                    if repeats_signal { 0 } else { value.own() }
                }
                Source::Constant(reader) => reader.read(case, event),
            };
            (value != 0).then_some(value)
        })
    }

    /// The names of the channels, by their numbers.
    pub fn names<'a>(&self, log: &'a Log) -> Vec<&'a str> {
        match self.source {
            Source::Activity => log.names().iter().map(|name| &**name).collect(),
            _ => log.values().collect(),
        }
    }

    /// The number of a channel.
    pub fn number(&self, log: &Log, name: &str) -> Option<u32> {
        match self.source {
            Source::Activity => log.number(name),
            _ => log
                .values()
                .position(|text| text == name)
                .map(|at| at as u32),
        }
    }

    /// The value of the conversion at this position.
    pub fn amount(&self, measure: &Measure, case: &Case<'_>, conversion: usize) -> Amount {
        let mut amounts = measure.of_events(case, &self.conversions.activities);
        let found = amounts.find(|(event, _)| *event == conversion);
        found.map_or(Amount::Missing, |(_, amount)| amount)
    }
}

/// The cases with one sequence of touches.
#[derive(Clone, Copy, Default)]
struct Outcomes {
    conversions: u64,
    nulls: u64,
    value: i128,
}

pub(super) fn report(
    scope: Scope<'_>,
    channels: &Channels,
) -> Result<types::Attribution, ReportError> {
    let measure = Measure::new(scope, true)?;
    let mut sequences: HashMap<Vec<u32>, Outcomes> = HashMap::new();
    let mut sequence = Vec::new();
    scope.each(|case| {
        let Some(attempt) = channels.attempt(case) else {
            return;
        };
        sequence.clear();
        sequence.extend(channels.touches(case, &attempt));
        let add = |outcomes: &mut Outcomes| match attempt.conversion {
            Some(goal) => {
                let amount = measure.as_ref().map(|m| channels.amount(m, case, goal));
                outcomes.conversions += 1;
                outcomes.value += amount.and_then(Amount::number).unwrap_or_default();
            }
            None => outcomes.nulls += 1,
        };
        match sequences.get_mut(&sequence) {
            Some(outcomes) => add(outcomes),
            None => add(sequences.entry(sequence.clone()).or_default()),
        }
    });
    let untouched = sequences.remove(&Vec::new()).unwrap_or_default();
    let names = channels.names(scope.log);
    let name = |channel: &u32| names[*channel as usize];
    // Sorted, so that rounding does not depend on the order of the cases.
    let mut sequences: Vec<_> = sequences.into_iter().collect();
    sequences.sort_unstable_by(|a, b| a.0.iter().map(name).cmp(b.0.iter().map(name)));
    let mut touches = Touches::new(measure.is_some());
    let mut paths = 0;
    for (sequence, found) in sequences {
        paths += found.conversions + found.nulls;
        let added = touches.add_touches(
            sequence.iter().map(name),
            found.conversions as f64,
            found.nulls as f64,
            found.value as f64 / 1e6,
        );
        added.map_err(|why| {
            ReportError::Invalid(format!("attribution: {why}, or list some in `channels`"))
        })?;
    }
    let mut found = touches.attribute();
    found.paths = paths;
    found.unattributed = Some(untouched.conversions);
    if let Some(value) = &mut found.value {
        value.unattributed = Some(decimal(untouched.value));
    }
    Ok(found)
}
