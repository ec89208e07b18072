//! **Audiences are accurate.** Each membership matches its condition, re-evaluated from the signals
//! in history, and each count matches the members.
//!
//! A *notice* is the internal signal that says that a customer joined or left an audience. Notices
//! must be true, alternate between joining and leaving, and be processed once. Only notices and
//! dates may start executions, and notices must respect `per_day`.

use sojourn_journey::customers::audience::{AudienceKey, parse_notice_type};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::time::{Span, Time};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::RangeInclusive;

/// The tolerance when a condition is compared with the engine's result. The engine counts signals
/// in time buckets, and evaluates memberships slightly before the time of its decision.
const TIME_TOLERANCE: Span = Span(100_000);
/// The type of the signals that have an amount.
pub const ORDER: &str = "app.order";

/// A condition that this module can evaluate by itself. Periods are in seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Condition {
    /// The customer's `plan` attribute is set, and differs from this value.
    PlanIsNot(&'static str),
    /// No signal of this type occurred in the period.
    Absent(&'static str, i64),
    /// At least this many orders occurred in the period.
    Orders(usize, i64),
    /// The orders of the period add up to at least this much.
    Spent(i64, i64),
}

impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Condition::PlanIsNot(plan) => write!(f, "customer.plan != '{plan}'"),
            Condition::Absent(kind, period) => write!(f, "!happened({kind}, {period}s)"),
            Condition::Orders(least, period) => write!(f, "count({ORDER}, {period}s) >= {least}"),
            Condition::Spent(least, period) => {
                write!(f, "sum({ORDER}, {period}s, signal.data.amount) >= {least}")
            }
        }
    }
}

/// A simulated audience.
#[derive(Clone, Copy, Debug)]
pub struct Definition {
    /// The name of both the audience and the journey that it starts.
    pub name: &'static str,
    /// The conditions that edits choose from. An audience with only one exists from the start, and
    /// is never edited.
    pub conditions: &'static [Condition],
    /// How many seconds a change of membership must last before it is announced.
    pub settle: i64,
    /// The daily limit on each entry rule of the audience's journey, or `None` if it has no
    /// journey.
    pub per_day: Option<usize>,
}

/// A client's signal, as recorded in history.
#[derive(Clone, Debug, Default)]
pub struct SentSignal {
    pub kind: String,
    pub at: Time,
    pub amount: i64,
    /// The new value of the customer's `plan` attribute, if the signal sets it.
    pub plan: Option<String>,
    /// The new value of the customer's `renews` attribute, if the signal sets it.
    pub renews: Option<Time>,
}

/// A signal that the engine raised itself, because a customer joined or left an audience (a notice)
/// or a date became due.
#[derive(Clone, Debug)]
pub struct RaisedSignal {
    pub id: String,
    pub kind: String,
    /// When the signal was processed.
    pub at: Time,
    /// For a notice, the audience's revision and condition in the catalog that it was decided with.
    pub revision: Option<(u64, Condition)>,
    /// Whether it started an execution.
    pub started: bool,
}

/// The cause of a decision.
#[derive(Clone, Debug)]
pub enum Entry {
    /// A client's signal.
    Sent(SentSignal),
    /// A signal that the engine raised for an audience or a date.
    Raised(RaisedSignal),
    /// The step of a merge that brings in another record, with its pending notices.
    Adopted,
    /// Any other step of a merge, or a repair of the record's time. Both can change memberships
    /// without a signal.
    Disturbed,
    /// Something other than a notice or a date started an execution.
    StrayStart,
}

impl Entry {
    fn disturbs(&self) -> bool {
        matches!(self, Entry::Adopted | Entry::Disturbed)
    }
}

/// A customer's final state and history.
#[derive(Clone, Debug)]
pub struct Person {
    pub customer: Customer,
    /// One timeline for the customer's own record, and one for each record that was merged into it.
    pub timelines: Vec<Vec<Entry>>,
}

/// The checker's input.
#[derive(Clone, Debug)]
pub struct ObservedAudiences {
    /// The audiences, each with its last condition.
    pub audiences: Vec<(Definition, Condition)>,
    pub people: Vec<Person>,
    /// The number of members that the shards report for each audience.
    pub counts: BTreeMap<AudienceKey, u64>,
    /// The end of the simulation, as a range that allows for clock skew and processing delay. Each
    /// membership must be correct at some time in it.
    pub end: RangeInclusive<Time>,
}

/// The data on which conditions are evaluated.
struct Facts<'a> {
    signals: Vec<&'a SentSignal>,
    plan: Option<String>,
    known_since: Option<Time>,
}

impl<'a> Facts<'a> {
    fn from_signals(signals: impl IntoIterator<Item = &'a SentSignal>) -> Facts<'a> {
        let signals: Vec<&SentSignal> = signals.into_iter().collect();
        Facts {
            plan: signals.iter().rev().find_map(|signal| signal.plan.clone()),
            known_since: signals.iter().map(|signal| signal.at).min(),
            signals,
        }
    }

    fn holds(&self, condition: Condition, now: Time) -> bool {
        let recent = |kind: &'static str, period: i64| {
            let is_recent = move |at: Time| now.since(at) <= Span::from_seconds(period);
            self.signals.iter().filter(move |signal| signal.kind == kind && is_recent(signal.at))
        };
        match condition {
            Condition::PlanIsNot(plan) => self.plan.as_ref().is_some_and(|own| own != plan),
            Condition::Absent(kind, period) => {
                let covers = |since| now.since(since) >= Span::from_seconds(period);
                self.known_since.is_some_and(covers) && recent(kind, period).next().is_none()
            }
            Condition::Orders(least, period) => recent(ORDER, period).count() >= least,
            Condition::Spent(least, period) => {
                recent(ORDER, period).map(|o| o.amount).sum::<i64>() >= least
            }
        }
    }

    /// Whether the condition has this value at some time in a range. Checking both ends is enough,
    /// because a condition changes at most once while no signals arrive.
    fn can_be(&self, value: bool, condition: Condition, times: &RangeInclusive<Time>) -> bool {
        let ends = [times.start().plus(Span(-TIME_TOLERANCE.0)), *times.end()];
        ends.into_iter().any(|t| self.holds(condition, t) == value)
    }
}

fn sent_signals(entries: &[Entry]) -> impl Iterator<Item = &SentSignal> {
    entries.iter().filter_map(|entry| match entry {
        Entry::Sent(sent) => Some(sent),
        _ => None,
    })
}

fn raised_signals(entries: &[Entry]) -> impl Iterator<Item = &RaisedSignal> {
    entries.iter().filter_map(|entry| match entry {
        Entry::Raised(raised) => Some(raised),
        _ => None,
    })
}

impl Person {
    /// The customer's timeline, or `None` if a merge or a clock repair has affected their record.
    fn undisturbed_timeline(&self) -> Option<&[Entry]> {
        let [timeline] = self.timelines.as_slice() else {
            return None;
        };
        let is_disturbed = timeline.iter().any(Entry::disturbs);
        (!is_disturbed).then_some(timeline.as_slice())
    }
}

/// Returns the violations. Call this only after all audiences have been computed and no membership
/// update is overdue.
pub fn check(observed: &ObservedAudiences) -> Vec<String> {
    let mut broken = Vec::new();
    for person in &observed.people {
        let mut wrong = Vec::new();
        for (definition, condition) in &observed.audiences {
            wrong.extend(check_membership(person, definition, *condition, &observed.end));
            for timeline in &person.timelines {
                wrong.extend(check_notices_alternate(timeline, definition));
            }
            if let Some(timeline) = person.undisturbed_timeline() {
                wrong.extend(check_notices_are_true(timeline, definition));
                wrong.extend(check_announced_flag(&person.customer, timeline, definition));
            }
        }
        wrong.extend(person.timelines.iter().filter_map(|t| check_raised_once(t)));
        let timeline = person.undisturbed_timeline();
        wrong.extend(timeline.and_then(|timeline| check_renewal_dates(timeline, &observed.end)));
        let key = &person.customer.key;
        broken.extend(wrong.into_iter().map(|why| format!("{key}: {why}")));
    }
    broken.extend(check_member_counts(observed));
    broken.extend(check_entry_limits(observed));
    broken
}

fn check_membership(
    person: &Person,
    definition: &Definition,
    condition: Condition,
    end: &RangeInclusive<Time>,
) -> Option<String> {
    let mut facts = Facts::from_signals(person.timelines.iter().flat_map(|t| sent_signals(t)));
    let memberships = &person.customer.audiences;
    if person.undisturbed_timeline().is_none() {
        let plan = person.customer.attributes.get("plan");
        facts.plan = plan.map(|plan| plan.value.to_text());
        let known = facts.known_since.into_iter();
        facts.known_since = known.chain(memberships.record().known_since).min();
    }
    let name = definition.name;
    let member = memberships.recorded_audiences().any(|key| key == AudienceKey::from_name(name));
    (!facts.can_be(member, condition, end))
        .then(|| format!("membership of {name} is {member}, but `{condition}` is not"))
}

/// The notices of one audience, with their positions and whether each says that the customer
/// joined.
fn notices<'a>(
    timeline: &'a [Entry],
    name: &'a str,
) -> impl Iterator<Item = (usize, &'a RaisedSignal, bool)> {
    timeline.iter().enumerate().filter_map(move |(index, entry)| {
        let Entry::Raised(notice) = entry else {
            return None;
        };
        let (_, joined) =
            parse_notice_type(&notice.kind).filter(|(audience, _)| *audience == name)?;
        Some((index, notice, joined))
    })
}

fn check_notices_alternate(timeline: &[Entry], definition: &Definition) -> Option<String> {
    timeline.split(Entry::disturbs).find_map(|stretch| {
        let all: Vec<_> = notices(stretch, definition.name).collect();
        let repeats = |pair: &&[(usize, &RaisedSignal, bool)]| {
            pair[0].2 == pair[1].2 && pair[0].1.revision == pair[1].1.revision
        };
        let pair = all.windows(2).find(repeats)?;
        Some(format!("{} follows {}", pair[1].1.id, pair[0].1.id))
    })
}

/// Checks that each joined or left notice was true when it was raised. The change must also have
/// been caused by a signal or by the passage of time, and have lasted for `settle`.
fn check_notices_are_true(timeline: &[Entry], definition: &Definition) -> Option<String> {
    notices(timeline, definition.name).find_map(|(index, notice, joined)| {
        let RaisedSignal { id, at, .. } = notice;
        let signals: Vec<&SentSignal> = sent_signals(&timeline[..index]).collect();
        let since = id.rsplit_once('/').and_then(|(_, time)| time.parse().ok());
        let (Some(since), Some((_, condition))) = (since.map(Time), notice.revision) else {
            return Some(format!("{id} is not a notice of a saved audience"));
        };
        let facts = |length: usize| Facts::from_signals(signals[..length].iter().copied());
        if !facts(signals.len()).can_be(joined, condition, &(*at..=*at)) {
            return Some(format!("{id} was not true at {at}, by `{condition}`"));
        }
        if at.since(since) < Span::from_seconds(definition.settle) {
            return Some(format!("{id} was announced at {at}, before it had settled"));
        }
        let before = signals.partition_point(|signal| signal.at < since);
        let after = signals.partition_point(|signal| signal.at <= since);
        let changed = |condition: &Condition| {
            let was = |value| {
                (before..=after).any(|n| facts(n).can_be(value, *condition, &(since..=since)))
            };
            was(true) && was(false)
        };
        (!definition.conditions.iter().any(changed))
            .then(|| format!("{id} announces a change that no signal or period made"))
    })
}

/// Checks that the record's `announced` flag agrees with the last notice.
fn check_announced_flag(
    customer: &Customer,
    timeline: &[Entry],
    definition: &Definition,
) -> Option<String> {
    let Definition { name, .. } = definition;
    let entry = customer.audiences.get(AudienceKey::from_name(name));
    let announced = entry.is_some_and(|entry| entry.announced);
    let told = notices(timeline, name).last().is_some_and(|last| last.2);
    let is_checked = definition.conditions.len() == 1 && definition.per_day.is_some();
    (is_checked && announced != told)
        .then(|| format!("{name} is announced as {announced}, but the notices say {told}"))
}

fn check_raised_once(timeline: &[Entry]) -> Option<String> {
    if timeline.iter().any(|e| matches!(e, Entry::StrayStart)) {
        return Some("an execution started without a notice or a date".to_owned());
    }
    let mut seen = BTreeSet::<(&str, &str)>::new();
    let mut entered = BTreeSet::new();
    timeline.iter().find_map(|entry| {
        if matches!(entry, Entry::Adopted) {
            // A merge brings in the other record's pending notices. If both records changed at the
            // same instant, such a notice legitimately repeats an ID that this timeline already
            // has.
            seen.retain(|(kind, _)| parse_notice_type(kind).is_none());
        }
        let Entry::Raised(raised) = entry else {
            return None;
        };
        let audience = parse_notice_type(&raised.kind).filter(|_| raised.started);
        if !seen.insert((&raised.kind, &raised.id)) {
            Some(format!("{} was processed twice", raised.id))
        } else if audience.is_some_and(|(name, _)| !entered.insert(name)) {
            Some(format!("{} caused a second entry in one day", raised.id))
        } else {
            None
        }
    })
}

/// Checks that the renewal date never fired early, and that it did fire if it was in the future
/// when it was set.
fn check_renewal_dates(timeline: &[Entry], end: &RangeInclusive<Time>) -> Option<String> {
    let mut armed = None;
    let mut has_fired = false;
    for entry in timeline {
        match entry {
            Entry::Sent(SentSignal { renews: Some(renews), at, .. }) => {
                armed = Some(*renews).filter(|renews| renews > at)
            }
            Entry::Raised(RaisedSignal { id, kind, at, .. })
                if parse_notice_type(kind).is_none() =>
            {
                if armed.is_none_or(|due| due > *at) {
                    return Some(format!("{id} fired at {at}, but the date was {armed:?}"));
                }
                has_fired = true;
            }
            _ => {}
        }
    }
    armed
        .filter(|due| !has_fired && due < end.start())
        .map(|due| format!("the date {due} never fired"))
}

fn check_member_counts(observed: &ObservedAudiences) -> Option<String> {
    let mut members: BTreeMap<AudienceKey, u64> = BTreeMap::new();
    let people = observed.people.iter();
    for key in people.flat_map(|person| person.customer.audiences.recorded_audiences()) {
        *members.entry(key).or_default() += 1;
    }
    let counts = &observed.counts;
    (members != *counts).then(|| format!("the members are {members:?}, but the counts {counts:?}"))
}

fn check_entry_limits(observed: &ObservedAudiences) -> Vec<String> {
    let mut entries: BTreeMap<(&str, bool), usize> = BTreeMap::new();
    let timelines = observed.people.iter().flat_map(|person| &person.timelines);
    for notice in timelines.flat_map(|t| raised_signals(t)).filter(|r| r.started) {
        if let Some(rule) = parse_notice_type(&notice.kind) {
            *entries.entry(rule).or_default() += 1;
        }
    }
    let per_day = |name: &str| {
        observed
            .audiences
            .iter()
            .map(|(definition, _)| definition)
            .find(|d| d.name == name)?
            .per_day
    };
    entries
        .into_iter()
        .filter(|((name, _), count)| Some(*count) > per_day(name))
        .map(|((name, _), count)| format!("{count} entries into {name} exceed its `per_day`"))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use sojourn_journey::customers::audience::{
        ChangeCause, Membership, MembershipRecord, joined_signal_type,
    };
    use sojourn_journey::data::signal::Identifier;

    const DORMANT: Definition = Definition {
        name: "dormant",
        conditions: &[Condition::Absent("app.login", 5)],
        settle: 1,
        per_day: Some(1),
    };

    fn second(n: i64) -> Time {
        Time(Span::from_seconds(n).0)
    }

    fn login(at: i64) -> Entry {
        Entry::Sent(SentSignal {
            kind: "app.login".to_owned(),
            at: second(at),
            ..SentSignal::default()
        })
    }

    fn notice(since: i64, at: i64) -> Entry {
        Entry::Raised(RaisedSignal {
            id: format!("joined/{}", second(since).0 + 1),
            kind: joined_signal_type("dormant"),
            at: second(at),
            revision: Some((1, DORMANT.conditions[0])),
            started: true,
        })
    }

    /// Checks customers who all have this timeline, and are members at 20 seconds.
    fn problems(timeline: &[Entry], people: usize, counted: u64) -> String {
        let key = AudienceKey::from_name("dormant");
        let mut customer = Customer::new(Identifier::new("id", "1").expect("an identifier"));
        let entries = vec![Membership {
            key,
            member: true,
            announced: true,
            since: second(5),
            next: None,
            cause: ChangeCause::Live,
        }];
        customer.audiences = MembershipRecord { entries, ..MembershipRecord::default() }.into();
        let timelines = vec![timeline.to_vec()];
        let observed = ObservedAudiences {
            audiences: vec![(DORMANT, DORMANT.conditions[0])],
            people: vec![Person { customer, timelines }; people],
            counts: BTreeMap::from([(key, counted)]),
            end: second(20)..=second(20),
        };
        check(&observed).join("\n")
    }

    #[test]
    fn detects_each_kind_of_audience_violation() {
        let good = [login(0), notice(5, 7)];
        assert_eq!(problems(&good, 1, 1), "");
        assert!(problems(&good, 1, 2).contains("but the counts"));
        assert!(problems(&good, 2, 2).contains("exceed its `per_day`"));
        for (timeline, expected) in [
            (vec![login(0), notice(5, 7), login(18)], "membership of"),
            (vec![login(0)], "but the notices say false"),
            (vec![login(0), notice(5, 7), notice(5, 8)], "processed twice"),
            (vec![login(0), notice(5, 7), notice(6, 8)], "follows"),
            (vec![login(0), login(6), notice(5, 7)], "was not true"),
            (vec![login(0), notice(5, 6)], "before it had settled"),
            (vec![login(0), notice(9, 11)], "no signal or period made"),
        ] {
            let found = problems(&timeline, 1, 1);
            assert!(found.contains(expected), "{expected}: {found}");
        }
    }
}
