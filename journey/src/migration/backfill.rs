//! Computes the facts and variables that only the new version uses, from the signals that an execution has received.

use crate::compiled::{Compiled, FactPath, Variable};
use crate::customer::Customer;
use crate::decide::{Refusal, replay_facts};
use crate::event::{Event, EventKind};
use crate::execution::{Execution, Fact, VARIABLE_SINCE};
use crate::limits::RESERVED_APPLICATIONS;
use crate::plan::{Instance, instance_of};
use crate::signal::Signal;
use crate::value::Value;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The values that the new version would have collected.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Filled {
    /// Facts by path.
    pub facts: BTreeMap<String, Fact>,
    /// Variables by name.
    pub vars: BTreeMap<String, Value>,
}

/// Reads an execution's timeline one decision at a time, so its memory does not grow with the timeline.
pub struct Backfill {
    old: Arc<Compiled>,
    new: Arc<Compiled>,
    customer: Arc<Customer>,
    /// A copy of the execution that collects the values. It is absent only while a signal is replayed.
    scratch: Option<Execution>,
    /// Signals behind a hold. They give their values when they are released.
    waiting: Vec<Signal>,
    has_start: bool,
}

impl Backfill {
    /// Starts a backfill, or returns `None` if the new version needs nothing from earlier signals.
    pub fn new(
        old: &Arc<Compiled>,
        new: &Arc<Compiled>,
        execution: &Execution,
        customer: &Arc<Customer>,
    ) -> Option<Backfill> {
        if new_facts(old, new).next().is_none() && !new_variables(old, new).any(needs_signals) {
            return None;
        }
        let mut scratch = execution.clone();
        scratch.facts.retain(|path, _| path.starts_with("action."));
        scratch.vars.clear();
        Some(Backfill {
            old: old.clone(),
            new: new.clone(),
            customer: customer.clone(),
            waiting: std::mem::take(&mut scratch.waiting),
            scratch: Some(scratch),
            has_start: false,
        })
    }

    /// Adds one decision: the execution's events in it, and the signal that caused it, if any.
    pub fn record(&mut self, cause: Option<&Signal>, events: &[Event]) {
        let mut cause = cause;
        for event in events {
            match &event.what {
                EventKind::Started { .. } => self.has_start = true,
                EventKind::Refused { .. } => cause = None,
                EventKind::SignalWaits(signal) => {
                    cause = None;
                    self.replay(signal, event);
                }
                _ => {}
            }
        }
        if let (Some(signal), Some(event)) = (cause, events.first()) {
            self.replay(signal, event);
        }
    }

    /// Whether the decisions so far include the start of the execution.
    pub fn has_start(&self) -> bool {
        self.has_start
    }

    /// The values that only the new version uses.
    ///
    /// # Errors
    /// The timeline was incomplete, so the values could be wrong.
    pub fn finish(self) -> Result<Filled, Refusal> {
        let Some(mut scratch) = self.scratch.filter(|_| self.has_start) else {
            return Err(Refusal::new(
                "the new version needs values from earlier signals, but the start of this execution's timeline cannot be \
                 found: let it finish on its version",
            ));
        };
        let mut filled = Filled::default();
        let mut paths: Vec<String> = new_facts(&self.old, &self.new)
            .map(ToString::to_string)
            .collect();
        for variable in new_variables(&self.old, &self.new).filter(|v| needs_signals(v)) {
            filled
                .vars
                .extend(scratch.vars.remove_entry(&variable.name));
            paths.push(format!("{VARIABLE_SINCE}{}", variable.name));
        }
        for path in paths {
            filled.facts.extend(scratch.facts.remove_entry(&path));
        }
        Ok(filled)
    }

    fn replay(&mut self, signal: &Signal, event: &Event) {
        let is_same = |other: &Signal| other.id == signal.id && other.source == signal.source;
        if self.waiting.iter().any(is_same) {
            return;
        }
        let (old, new, customer) = (&self.old, &self.new, &self.customer);
        self.scratch = self.scratch.take().map(|scratch| {
            match instance_of(old, customer, signal, event.at) {
                // The execution took part only because the signal changed the customer.
                Instance::Known(instance) if instance != scratch.instance => scratch,
                _ => replay_facts(new, customer, scratch, signal, event.at),
            }
        });
    }
}

fn new_facts<'a>(old: &'a Compiled, new: &'a Compiled) -> impl Iterator<Item = &'a FactPath> {
    let is_from_signals = |path: &&FactPath| {
        let application = path.0.first().map_or("", String::as_str);
        !RESERVED_APPLICATIONS.contains(&application)
    };
    let added = new.facts.paths.difference(&old.facts.paths);
    added.filter(is_from_signals)
}

/// The variables of `new` that `old` does not have.
pub(crate) fn new_variables<'a>(
    old: &'a Compiled,
    new: &'a Compiled,
) -> impl Iterator<Item = &'a Variable> {
    let is_new = |variable: &&Variable| old.variables.iter().all(|v| v.name != variable.name);
    new.variables.iter().filter(is_new)
}

/// Whether a variable reads signals or accumulates, so that the current state is not enough to compute it.
pub(crate) fn needs_signals(variable: &Variable) -> bool {
    let from = variable.from.as_ref();
    from.is_some_and(|from| from.uses("signal") || from.uses("vars"))
}
