//! Finds the moves that an early signal causes through a condition. Its values are already set, so
//! a late input can enter a stage and leave it again before any signal is offered.

use super::precision::latest_possible_event_time;
use super::relevance::fields_read_under_root;
use super::usage::SignalUsageLedger;
use super::{EarlySignal, RecalledHistory};
use crate::customers::customer::{Attribute, Customer};
use crate::customers::early::facts_of;
use crate::data::signal::Signal;
use crate::data::time::Time;
use crate::data::value::Value;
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
                .filter(move |condition| self.holds(condition, self.customer, event))
                .filter_map(move |condition| {
                    self.time_of_value_changed_after_event(condition, event)
                })
        });
        let time = times.max()?;

        let mut signals = self.history.signals.values();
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
            EventTimes { at: event.at, occurred: event.occurred },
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

    /// Like [`Self::time_of_value_changed_after_event`], for attributes and `happened`. Their
    /// earlier values are not kept, so the test is whether the condition holds without the signals
    /// since `time`.
    fn time_of_customer_value_changed_after_event(
        &self,
        condition: &Expression,
        event: &Event,
        time: Time,
    ) -> Option<Time> {
        let sources = Vec::from_iter(self.history.signals.values().filter(|early| {
            early.occurred_at() > time && early.supplies_customer_value(condition, self.customer)
        }));
        let newest = sources.last()?.occurred_at();

        let mut before = self.customer.clone();
        for early in sources {
            self.undo_customer_values(early, &mut before, time);
        }
        let is_awaited =
            !self.leaves_branching_stage(event) && !self.holds(condition, &before, event);
        is_awaited.then_some(newest)
    }

    /// Replaces what an early signal has told a customer's record with what is known as of `time`.
    fn undo_customer_values(&self, early: &EarlySignal, customer: &mut Customer, time: Time) {
        let names = early.signal.attributes.keys();
        for name in names.filter(|name| early.is_source_of_attribute(name, self.customer)) {
            customer.attributes.remove(name);
            if let Some(value) = self.attribute_value_as_of(name, time) {
                customer.attributes.insert(name.clone(), Attribute { value, occurred: time });
            }
        }

        let kind = &early.signal.kind;
        let signals = &mut customer.activity.signals;
        if let Some(mut times) = signals.remove(kind).filter(|times| times.first <= time) {
            times.last = times.first;
            signals.insert(kind.clone(), times);
        }
    }

    /// What is known of an attribute as of `time`, before early signals changed it.
    fn attribute_value_as_of(&self, name: &str, time: Time) -> Option<Value> {
        let sources = self.history.signals.values().filter(|early| {
            early.occurred_at() > time && early.is_source_of_attribute(name, self.customer)
        });
        let signals = sources.map(|early| &early.signal);
        let list = self.customer.attribute_with_signals_undone(name, signals);

        // The late signal is direct evidence of the value at its own time.
        let Some(late) = self.signal else { return list };
        let Some(sent) = late.attributes.get(name) else { return list };
        Some(match late.list_edit(sent) {
            Some(edit) => edit.apply_to(&list.unwrap_or(Value::Null)),
            None => sent.clone(),
        })
    }

    fn holds(&self, condition: &Expression, customer: &Customer, event: &Event) -> bool {
        let scope = Scope::for_execution(customer, self.after, event.at);
        condition.holds(&self.compiled.base, &scope) == Ok(true)
    }
}
