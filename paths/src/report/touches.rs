//! Attributes the conversions in a log to the touches that preceded them.

use super::amounts::{Amount, Measure};
use super::statistics::from_millionths;
use super::types;
use super::values::{EventPredicate, PropertyReader};
use super::{Goals, QueryScope, ReportError, activity_mask_or_all};
use crate::attribution::TouchPaths;
use crate::log::{Case, Log};
use crate::property::Property;
use crate::query::{Attribution, Counts, is_event_property};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;

/// Finds the conversions and the touches of a case. The log must not be cut to the query's
/// `during`, which selects conversions but not their touches.
pub(crate) struct TouchFinder {
    goals: Goals,
    /// The query's `where` and `when`.
    selected: EventPredicate,
    pub measure: Option<Measure>,
    /// The part of `where` that a path without a conversion can meet.
    eligible: EventPredicate,
    period: Range<i64>,
    window: i64,
    is_touch: Vec<bool>,
    source: ChannelSource,
}

/// Where the channel of a touch comes from.
#[derive(Clone, Copy)]
enum ChannelSource {
    Activity,
    /// The value that the event carries in this column.
    Column(usize),
    /// A property of the customer, or one that the log lacks.
    Constant(PropertyReader),
}

impl TouchFinder {
    /// `None` if the query has no goals.
    pub fn new(
        scope: QueryScope<'_>,
        options: &Attribution,
    ) -> Result<Option<TouchFinder>, ReportError> {
        let QueryScope { log, query, .. } = scope;
        let Some(goals) = scope.goals() else {
            return Ok(None);
        };
        let lasting =
            query.where_.0.iter().filter(|(name, _)| !is_event_property(name)).map(
                |(name, wanted)| EventPredicate::for_property(log, name, wanted, Counts::Events),
            );
        let source = |property: &Property| match PropertyReader::new(log, property, Counts::Events)
        {
            PropertyReader::Own(column) | PropertyReader::Latest(column) => {
                ChannelSource::Column(column)
            }
            reader => ChannelSource::Constant(reader),
        };
        Ok(Some(TouchFinder {
            goals,
            selected: EventPredicate::All(EventPredicate::for_query(scope, Counts::Events)),
            measure: Measure::new(scope, None)?,
            eligible: EventPredicate::All(lasting.collect()),
            period: query.during.to_micros_range(&query.zone()),
            window: options.window_s.map_or(i64::MAX, |s| (s * 1e6) as i64),
            is_touch: activity_mask_or_all(log, &options.channels),
            source: options.channel.as_ref().map_or(ChannelSource::Activity, source),
        }))
    }

    fn events_in_period(&self, case: &Case<'_>) -> Range<usize> {
        let before = |end: i64| case.times.partition_point(|time| *time < end);
        before(self.period.start)..before(self.period.end)
    }

    /// The position and value of each conversion in the period.
    pub fn conversions(&self, case: &Case<'_>) -> Vec<(usize, Amount)> {
        let period = self.events_in_period(case);
        let counts = |(event, _): &(usize, Amount)| {
            period.contains(event)
                && self.goals.is_reached_at(case, *event)
                && self.selected.holds(case, *event)
        };
        match &self.measure {
            Some(measure) => {
                measure.event_amounts(case, &self.goals.activities).filter(counts).collect()
            }
            None => period.clone().map(|event| (event, Amount::Missing)).filter(counts).collect(),
        }
    }

    /// The touches that led to a conversion. If the channel is a property, the conversion's own
    /// value is the last of them.
    pub fn touches(&self, case: &Case<'_>, goal: usize) -> impl Iterator<Item = u32> {
        let end = goal + usize::from(!matches!(self.source, ChannelSource::Activity));
        self.channels(case, self.lookback_start(case, goal, case.times[goal])..end)
    }

    /// The touches of a case that was active in the period but reached no goal in it.
    fn unconverted_touches(&self, case: &Case<'_>) -> Option<Vec<u32>> {
        let mut events = self.events_in_period(case);
        let last = events.clone().next_back()?;
        let counts = !case.is_merged()
            && !events.any(|event| self.goals.is_reached_at(case, event))
            && self.eligible.holds(case, last);
        let end = last + 1;
        counts.then(|| {
            self.channels(case, self.lookback_start(case, end, self.period.start)..end).collect()
        })
    }

    /// The first position before `end` that is within the window before `time`, and after any
    /// previous goal.
    fn lookback_start(&self, case: &Case<'_>, end: usize, time: i64) -> usize {
        let earliest = time.saturating_sub(self.window);
        let start = case.times[..end].partition_point(|time| *time < earliest);
        let previous = (start..end).rfind(|event| self.goals.is_reached_at(case, *event));
        previous.map_or(start, |goal| goal + 1)
    }

    /// The channel of each touch among these events, as the number of an activity or a value.
    fn channels(&self, case: &Case<'_>, events: Range<usize>) -> impl Iterator<Item = u32> {
        let start = events.start;
        events.filter_map(move |event| {
            let activity = case.activities[event];
            let value = match self.source {
                _ if !self.is_touch[activity as usize] => return None,
                ChannelSource::Activity => return Some(activity),
                // A signal that causes several events is one touch.
                ChannelSource::Column(column) => {
                    let value = case.value(event, column);
                    let repeats_signal = !value.is_newly_set()
                        && event > start
                        && self.is_touch[case.activities[event - 1] as usize];
                    if repeats_signal { 0 } else { value.uninherited_value() }
                }
                ChannelSource::Constant(reader) => reader.read(case, event),
            };
            (value != 0).then_some(value)
        })
    }

    /// The names of the channels, by their numbers.
    pub fn channel_names<'a>(&self, log: &'a Log) -> Vec<&'a str> {
        match self.source {
            ChannelSource::Activity => log.names().iter().map(|name| &**name).collect(),
            _ => log.values().collect(),
        }
    }

    /// The number of a channel.
    pub fn channel_number(&self, log: &Log, name: &str) -> Option<u32> {
        match self.source {
            ChannelSource::Activity => log.find_activity(name),
            _ => log.values().position(|text| text == name).map(|at| at as u32),
        }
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
    scope: QueryScope<'_>,
    channels: &TouchFinder,
) -> Result<types::Attribution, ReportError> {
    let mut sequences: HashMap<Vec<u32>, Outcomes> = HashMap::new();
    let names = channels.channel_names(scope.log);
    let name = |channel: &u32| names[*channel as usize];

    let mut cases: BTreeMap<(&str, &str), u64> = BTreeMap::new();
    scope.for_each_case(|case| {
        let mut counted: BTreeSet<(&str, &str)> = BTreeSet::new();
        for (goal, amount) in channels.conversions(case) {
            let touches: Vec<u32> = channels.touches(case, goal).collect();
            let first = touches
                .first()
                .map_or(("total", "unattributed"), |touch| ("first_touch", name(touch)));
            let last = touches.last().map_or(first, |touch| ("last_touch", name(touch)));
            for key in [("total", "all"), first, last] {
                *cases.entry(key).or_default() += u64::from(counted.insert(key));
            }

            let outcomes = sequences.entry(touches).or_default();
            outcomes.conversions += 1;
            outcomes.value += amount.number().unwrap_or_default();
        }

        if let Some(touches) = channels.unconverted_touches(case) {
            sequences.entry(touches).or_default().nulls += 1;
        }
    });

    let untouched = sequences.remove(&Vec::new()).unwrap_or_default();
    // Sorted, so that rounding does not depend on the order of the cases.
    let mut sequences: Vec<_> = sequences.into_iter().collect();
    sequences.sort_unstable_by(|a, b| a.0.iter().map(name).cmp(b.0.iter().map(name)));

    let mut touches = TouchPaths::new(channels.measure.is_some());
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
    if scope.query.attribution.iter().any(|options| options.count_cases) {
        let all = found.cases.get_or_insert_default();
        for ((model, channel), count) in cases {
            all.entry(model.to_owned()).or_default().insert(channel.to_owned(), count);
        }
    }
    found.unattributed = Some(untouched.conversions);
    if let Some(value) = &mut found.value {
        value.unattributed = Some(from_millionths(untouched.value));
    }
    Ok(found)
}
