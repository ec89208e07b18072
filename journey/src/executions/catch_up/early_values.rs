//! Finds the moves that an early signal causes through a condition. Its values are already set, so
//! a late input can enter a stage and leave it again before any signal is offered.

use super::past_values::ValueUpdate;
use super::precision::latest_possible_event_time;
use super::relevance::fields_read_under_root;
use super::usage::SignalUsageLedger;
use super::{EarlySignal, RecalledHistory};
use crate::customers::customer::Customer;
use crate::customers::early::facts_of;
use crate::data::signal::Signal;
use crate::data::time::Time;
use crate::executions::event::{Cause, Event, EventKind};
use crate::executions::execution::{EventTimes, Execution, Status};
use crate::executions::migration::stage_named;
use crate::language::compiled::CompiledJourney;
use crate::language::expr::{Expression, Scope};
use crate::language::place::{Part, Place};

/// One input's effect on an execution.
pub(super) struct InputOutcome<'a> {
    pub compiled: &'a CompiledJourney,
    pub customer: &'a Customer,
    pub history: &'a RecalledHistory,
    /// Must include the input's events.
    pub ledger: &'a SignalUsageLedger<'a>,
    pub signal: Option<&'a Signal>,
    /// The origin of the input, if it is an awaited action's result.
    pub origin: Option<Time>,
    pub events: &'a [Event],
    pub after: &'a Execution,
}

impl InputOutcome<'_> {
    /// The number of the first event of the last move that an early signal's value caused, if the
    /// input had entered a stage before it.
    pub fn find_move_caused_by_early_value(&self) -> Option<u64> {
        let index = self.events.iter().rposition(|event| {
            let mut conditions = self.conditions_that_may_cause(event).into_iter();
            matches!(event.what, EventKind::Moved { .. })
                && conditions.any(|condition| {
                    self.time_of_value_changed_after_event(condition, event).is_some()
                })
        })?;

        // A move starts with the `leave` actions and those of its transition.
        let previous = self.events[..index].iter().rfind(|event| match &event.what {
            EventKind::Action(action) => {
                !matches!(Place::parse(&action.place).part, Part::Leave | Part::Transition(_))
            }
            what => matches!(what, EventKind::Started { .. } | EventKind::Moved { .. }),
        })?;
        Some(previous.number + 1)
    }

    /// The latest early signal for whose values the run would otherwise have waited. If the input
    /// has ended the run, that signal is the true cause.
    pub fn find_early_signal_behind_conditions(&self) -> Option<EarlySignal> {
        let waits = self.events.iter().filter(|event| !self.leaves_branching_stage(event));
        let times = waits.flat_map(|event| {
            self.conditions_that_may_cause(event)
                .into_iter()
                .filter(move |condition| self.holds(condition, self.customer, event.at))
                .filter_map(move |condition| {
                    self.time_of_value_changed_after_event(condition, event)
                })
        });
        let time = times.max()?;

        // A signal whose values have been overwritten is no longer among those to offer.
        let value_signals = self.history.past_values.offerable_signals();
        let mut signals = self.history.signals.values().chain(value_signals);
        signals
            .find(|early| {
                early.occurred_at() == time && !self.compiled.starts_on(&early.signal.kind)
            })
            .cloned()
    }

    /// The conditions that may have caused a move or an exit without a trigger.
    fn conditions_that_may_cause(&self, event: &Event) -> Vec<&Expression> {
        match &event.what {
            EventKind::Moved { from, cause: Cause::Condition { place }, .. } => {
                let ways =
                    stage_named(self.compiled, from).into_iter().flat_map(|s| &s.transitions);
                ways.filter(|way| way.place == *place).flat_map(|way| &way.when).collect()
            }
            EventKind::Ended { status: Status::Exited, .. } => {
                let exits = self.compiled.exit.iter().filter(|exit| exit.on.is_empty());
                exits.flat_map(|exit| &exit.when).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Whether an event leaves a stage with `otherwise`, which waits for no value.
    fn leaves_branching_stage(&self, event: &Event) -> bool {
        let EventKind::Moved { from, .. } = &event.what else { return false };
        let stage = stage_named(self.compiled, from);
        stage.is_some_and(|stage| stage.transitions.iter().any(|way| way.otherwise))
    }

    /// The event time of the newest value that a condition reads, if that was different when
    /// `event` occurred.
    fn time_of_value_changed_after_event(
        &self,
        condition: &Expression,
        event: &Event,
    ) -> Option<Time> {
        let time = latest_possible_event_time(
            self.compiled,
            EventTimes { at: event.at, occurred: self.origin.unwrap_or(event.occurred) },
        );
        let facts = condition.mentioned_facts();
        let sent = self.signal.into_iter().flat_map(|signal| facts_of(signal, facts.iter()));
        let superseded = sent.filter_map(|(path, value)| {
            let known = self.after.facts.get(&path)?;
            (!known.value.same(value)).then_some(known.occurred)
        });

        let ledger = self.ledger;
        let fact_changes =
            facts.iter().filter_map(|path| ledger.fact_changes.get(&path.to_string()));
        let variable_changes = fields_read_under_root(condition, "vars")
            .filter_map(|name| ledger.variable_changes.get(name));

        superseded
            .chain(fact_changes.chain(variable_changes).copied())
            .chain(self.time_of_customer_value_changed_after_event(condition, event, time))
            .max()
            .filter(|changed| *changed > time)
    }

    /// Like [`Self::time_of_value_changed_after_event`], for attributes and `happened`. They count
    /// as changed if the condition did not hold at `time`, and early signals have made it true.
    fn time_of_customer_value_changed_after_event(
        &self,
        condition: &Expression,
        event: &Event,
        time: Time,
    ) -> Option<Time> {
        let past = &self.history.past_values;
        let newest = past.time_of_last_offerable_update(condition)?;
        if newest <= time || self.leaves_branching_stage(event) {
            return None;
        }

        let customer_with = |includes_later: fn(&ValueUpdate) -> bool| {
            past.customer_as_of(self.customer, time, self.signal, includes_later)
        };
        if self.holds(condition, &customer_with(|_| false), time) {
            return None;
        }

        // The early signals must make the difference, with or without the other later updates. The
        // time of an import or a tag action does not say since when its values have been true.
        let holds_with = |later| self.holds(condition, &customer_with(later), event.at);
        let is_due_to_signals = (!holds_with(|_| false) && holds_with(|later| later.is_offerable))
            || (!holds_with(|later| !later.is_offerable) && holds_with(|_| true));
        // A condition that reads the execution may be false since the move, whatever the values.
        let is_false_since_move = !self.holds(condition, self.customer, event.at);
        (is_due_to_signals || is_false_since_move).then_some(newest)
    }

    fn holds(&self, condition: &Expression, customer: &Customer, now: Time) -> bool {
        let scope = Scope::for_execution(customer, self.after, now);
        condition.holds(&self.compiled.base, &scope) == Ok(true)
    }
}
