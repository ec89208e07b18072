//! Remembers what became of a customer's signals in their latest second, so that the next signal of a
//! burst need not read history to learn that there is nothing to catch up on.

use super::CatchUpWindow;
use super::precision::{is_whole_second, start_of_second};
use super::window::Purpose;
use crate::customers::turn::DecisionPart;
use crate::data::time::Time;
use crate::executions::event::EventKind;
use crate::language::compiled::CompiledJourney;

/// The most groups that one second keeps. Further signals count as unknown.
const MAX_GROUPS: usize = 16;

/// A summary of one record's signals. It is never stored.
#[derive(Debug, Default)]
pub struct LatestSignals {
    /// The latest event time of the signals that `groups` leaves out.
    unknown_until: Option<Time>,
    /// Their times are all in one second.
    groups: Vec<SignalGroup>,
}

/// The signals of one second that share a type and a precision.
#[derive(Debug)]
struct SignalGroup {
    kind: String,
    latest: Time,
    /// The journeys in which each of them has started, moved or ended every run that received it.
    spent_by: Vec<String>,
}

impl LatestSignals {
    /// The summary of a record of which only the latest event time is known.
    pub fn unknown_until(latest: Option<Time>) -> LatestSignals {
        LatestSignals { unknown_until: latest, groups: Vec::new() }
    }

    /// The latest event time of any signal.
    pub fn latest(&self) -> Option<Time> {
        self.groups.iter().map(|group| group.latest).max().max(self.unknown_until)
    }

    /// Adds a signal whose type or effect is not known.
    pub fn add_unknown(&mut self, occurred: Time) {
        self.unknown_until = self.unknown_until.max(Some(occurred));
    }

    /// Adds a signal, with the parts of the decision that it caused.
    pub fn add(&mut self, kind: &str, occurred: Time, parts: &[DecisionPart]) {
        let second = Some(start_of_second(occurred));
        let current = self.groups.first().map(|group| start_of_second(group.latest));
        if second < current {
            return self.add_unknown(occurred);
        }
        if second > current {
            self.unknown_until = self.latest();
            self.groups.clear();
        }

        let is_alike = |group: &SignalGroup| {
            group.kind == kind && is_whole_second(group.latest) == is_whole_second(occurred)
        };
        match self.groups.iter().position(is_alike) {
            Some(index) => self.groups[index].add(occurred, parts),
            None if self.groups.len() == MAX_GROUPS => self.add_unknown(occurred),
            None => self.groups.push(SignalGroup::new(kind, occurred, parts)),
        }
    }

    /// Whether any signal may change what an execution does with the input that `window` is for.
    pub fn may_matter(&self, window: &CatchUpWindow, compiled: &CompiledJourney) -> bool {
        self.unknown_until > Some(window.lower_bound())
            || self.groups.iter().any(|group| group.may_matter(window, compiled))
    }
}

impl SignalGroup {
    fn new(kind: &str, occurred: Time, parts: &[DecisionPart]) -> SignalGroup {
        let moved = parts.iter().filter(|part| is_spent_by_run(part)).map(|part| &part.journey);
        let spent_by = moved.filter(|journey| is_spent_by_journey(journey, parts));
        SignalGroup {
            kind: kind.to_owned(),
            latest: occurred,
            spent_by: spent_by.cloned().collect(),
        }
    }

    fn add(&mut self, occurred: Time, parts: &[DecisionPart]) {
        self.latest = self.latest.max(occurred);
        self.spent_by.retain(|journey| is_spent_by_journey(journey, parts));
    }

    fn may_matter(&self, window: &CatchUpWindow, compiled: &CompiledJourney) -> bool {
        if !window.covers(self.latest) {
            return false;
        }

        let is_in_order = Some(self.latest) <= window.step;
        let is_spent = || self.spent_by.contains(&compiled.name);
        // A running execution has already taken the values of the signals that tie with its input.
        let is_exhausted =
            || window.purpose == Purpose::RunningInput && !compiled.can_reuse(&self.kind);
        !(is_in_order && (is_spent() || is_exhausted())) && compiled.recalls(&self.kind)
    }
}

fn is_spent_by_journey(journey: &str, parts: &[DecisionPart]) -> bool {
    let mut runs = parts.iter().filter(|part| part.journey == journey).peekable();
    runs.peek().is_some() && runs.all(is_spent_by_run)
}

fn is_spent_by_run(part: &DecisionPart) -> bool {
    let events = part.events.iter().map(|event| &event.what);
    // Any events after these belong to other signals.
    let mut own = events
        .take_while(|what| !matches!(what, EventKind::CaughtUp(_) | EventKind::SignalWaits(_)));
    own.any(|what| {
        matches!(
            what,
            EventKind::Started { .. } | EventKind::Moved { .. } | EventKind::Ended { .. }
        )
    })
}
