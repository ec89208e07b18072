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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::customers::plan::{Catalog, JourneyState};
    use crate::data::time::Span;
    use crate::executions::decide::Moment;
    use crate::executions::event::{Cause, Event};
    use crate::language::compile::{CompileContext, Journey};
    use std::sync::Arc;

    const JOURNEY: &str = "
journey: j
entry: [{ on: cart.opened }]
variables: { items: { from: signal.data.items, on: cart.updated } }
stages:
  - { stage: open, transitions: [{ to: paid, on: cart.paid }] }
  - { stage: paid, transitions: [{ to: done, on: cart.shipped }] }
  - { stage: done, end: converted }";
    const SECOND: Time = Time(1_767_600_007_000_000);

    /// A catalog of a cluster that has not been restored.
    struct NoJourneys;

    impl Catalog for NoJourneys {
        fn live(&self, _: &str) -> Option<(u32, Arc<CompiledJourney>)> {
            None
        }

        fn version(&self, _: &str, _: u32) -> Option<Arc<CompiledJourney>> {
            None
        }

        fn journeys_starting_on(&self, _: &str) -> Vec<String> {
            Vec::new()
        }

        fn state(&self, _: &str) -> JourneyState {
            JourneyState::Active
        }
    }

    fn part(what: EventKind) -> DecisionPart {
        let events = vec![Event { number: 1, at: SECOND, occurred: SECOND, what }];
        DecisionPart {
            journey: "j".to_owned(),
            instance: None,
            run: 1,
            origin: None,
            events,
            fate: None,
        }
    }

    #[test]
    fn only_a_signal_that_is_unused_or_newer_needs_history() {
        let compiled = Journey::compile(JOURNEY, &CompileContext::default()).unwrap().compiled;
        let moved = || EventKind::Moved {
            from: "open".to_owned(),
            to: "paid".to_owned(),
            visit: 2,
            cause: Cause::Signal { place: "stage/open/transition/0".to_owned() },
        };
        let unmatched = || EventKind::Unmatched { kind: String::new() };
        let moment = Moment::now(SECOND.plus(Span::from_seconds(9)));
        let mut window =
            CatchUpWindow::for_step(&NoJourneys, &compiled, SECOND, moment, false).unwrap();
        window.purpose = Purpose::RunningInput;

        for (earlier, needs_history) in [
            (vec![("cart.paid", 0, moved())], false),
            (vec![("cart.updated", 0, unmatched()), ("page.viewed", 0, unmatched())], false),
            (vec![("cart.shipped", -1, unmatched()), ("cart.paid", 0, moved())], false),
            (vec![("page.viewed", 1, unmatched())], false),
            (vec![("cart.shipped", 0, unmatched())], true),
            (vec![("cart.paid", 0, unmatched()), ("cart.paid", 0, moved())], true),
            (vec![("cart.paid", 1, moved())], true),
            (vec![("cart.shipped", 0, unmatched()), ("page.viewed", 1, unmatched())], true),
        ] {
            let mut latest = LatestSignals::default();
            for (kind, seconds, what) in &earlier {
                latest.add(kind, SECOND.plus(Span::from_seconds(*seconds)), &[part(what.clone())]);
            }
            assert_eq!(latest.may_matter(&window, &compiled), needs_history, "{earlier:?}");
        }
    }
}
