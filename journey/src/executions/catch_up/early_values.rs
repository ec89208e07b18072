//! Finds the moves that an early signal causes through a condition. Its values are already set, so
//! a late input can enter a stage and leave it again before any signal is offered.

use super::precision::latest_occurrence;
use super::usage::UsageLedger;
use crate::customers::early::facts_of;
use crate::data::signal::Signal;
use crate::executions::event::{Cause, Event, EventKind};
use crate::executions::execution::{EventTimes, Execution};
use crate::executions::migration::stage_named;
use crate::language::compiled::CompiledJourney;
use crate::language::place::{Part, Place};

/// One input's effect on an execution.
pub(super) struct DecidedInput<'a> {
    pub compiled: &'a CompiledJourney,
    pub signal: Option<&'a Signal>,
    pub events: &'a [Event],
    pub after: &'a Execution,
}

impl DecidedInput<'_> {
    /// The number of the first event of the last move that an early signal's value caused, if the
    /// input had entered a stage before it. `ledger` must include the input's events.
    pub fn find_overtaking_move(&self, ledger: &UsageLedger<'_>) -> Option<u64> {
        let index =
            self.events.iter().rposition(|event| self.is_move_by_later_value(event, ledger))?;

        // A move starts with the `leave` actions and those of its transition.
        let previous = self.events[..index].iter().rfind(|event| match &event.what {
            EventKind::Action(action) => {
                !matches!(Place::parse(&action.place).part, Part::Leave | Part::Transition(_))
            }
            what => matches!(what, EventKind::Started { .. } | EventKind::Moved { .. }),
        })?;
        Some(previous.number + 1)
    }

    /// Whether a move's condition reads a fact or variable that had another value at its event
    /// time.
    fn is_move_by_later_value(&self, event: &Event, ledger: &UsageLedger<'_>) -> bool {
        let EventKind::Moved { from, cause: Cause::Condition { place }, .. } = &event.what else {
            return false;
        };
        let mut ways = stage_named(self.compiled, from).into_iter().flat_map(|s| &s.transitions);
        let Some(condition) =
            ways.find(|way| way.place == *place).and_then(|way| way.when.as_ref())
        else {
            return false;
        };

        let time =
            latest_occurrence(self.compiled, EventTimes { at: event.at, occurred: event.occurred });
        let facts = condition.mentioned_facts();
        let mut sent = self.signal.into_iter().flat_map(|signal| facts_of(signal, facts.iter()));
        let is_superseded = sent.any(|(path, value)| {
            let known = self.after.facts.get(&path);
            known.is_some_and(|known| known.occurred > time && !known.value.same(value))
        });

        let mut variables =
            condition.builtins().iter().filter_map(|path| match path.0.as_slice() {
                [root, name, ..] if root == "vars" => Some(name),
                _ => None,
            });
        is_superseded
            || facts.iter().any(|path| ledger.fact_changes.get(&path.to_string()) > Some(&time))
            || variables.any(|name| ledger.variable_changes.get(name) > Some(&time))
    }
}
