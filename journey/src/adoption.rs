//! Moves one customer's runs and executions to another when the two are merged.
//!
//! Both customers may have a run 1 of the same journey. An adopted run therefore gets the next free number at its new
//! customer, and its [`Origin`] preserves its ID and idempotency keys.

use crate::action_kind::Destination;
use crate::compiled::Reentry;
use crate::customer::{Customer, Run};
use crate::decide::{self, Gate, Input, Moment};
use crate::early::EarlyFact;
use crate::event::Event;
use crate::evolve::evolve;
use crate::execution::Execution;
use crate::identifier::{ExecutionId, Origin};
use crate::linking::{Link, end_merged, inherit};
use crate::plan::{Catalog, JourneyState};
use crate::signal::Identifier;
use crate::time::Time;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The result of merging two customers, before any events.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Adoption {
    /// The other customer's executions, with their new run numbers.
    pub executions: Vec<Arc<Execution>>,
    /// The active runs that the merge ends.
    pub superseded: Vec<Superseded>,
    /// The attributes and early facts that did not fit.
    pub left_out: Vec<String>,
}

/// An active run that ends with the outcome `merged`. Run numbers are those of the merged customer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Superseded {
    /// The journey.
    pub journey: String,
    /// The instance key.
    pub instance: Option<String>,
    /// The run that ends.
    pub ends: u32,
    /// The older run that continues; `None` if the journey's only permitted run has ended.
    pub continues: Option<u32>,
}

/// A journey and an instance key.
type Slot<'a> = (&'a str, Option<&'a str>);

impl Execution {
    /// The execution's ID, which a merge does not change.
    pub fn id(&self, workspace: &str) -> ExecutionId {
        let (key, run) = Origin::or(self.origin.as_deref(), &self.customer, self.run);
        ExecutionId::new(workspace, key, &self.journey, self.instance.as_deref(), run)
    }

    /// The run number in the execution's ID.
    pub fn public_run(&self) -> u32 {
        self.origin.as_ref().map_or(self.run, |origin| origin.run)
    }

    fn slot(&self) -> Slot<'_> {
        (&self.journey, self.instance.as_deref())
    }
}

impl Run {
    /// The ID of the run's execution. `key` is the key of the customer whose record lists the run.
    pub fn id(&self, workspace: &str, key: &Identifier) -> ExecutionId {
        let (key, run) = Origin::or(self.origin.as_deref(), key, self.run);
        ExecutionId::new(workspace, key, &self.journey, self.instance.as_deref(), run)
    }

    /// The run number in the execution's ID.
    pub fn public_run(&self) -> u32 {
        self.origin.as_ref().map_or(self.run, |origin| origin.run)
    }

    fn slot(&self) -> Slot<'_> {
        (&self.journey, self.instance.as_deref())
    }
}

impl Customer {
    /// The highest run number that this customer has ever used.
    pub fn highest_run(&self) -> u32 {
        let numbers = self.runs.iter().map(|run| run.run);
        numbers.fold(self.forgotten, u32::max)
    }

    fn last_run(&self, slot: Slot<'_>) -> Option<&Run> {
        let runs = self.runs.iter().filter(|run| run.slot() == slot);
        runs.max_by_key(|run| run.run)
    }

    fn last_number(&self, fact: &EarlyFact) -> u32 {
        let last = self.last_run((&fact.journey, fact.instance.as_deref()));
        last.map_or(0, |run| run.run)
    }

    /// Whether an early fact would count for the next run.
    fn awaits(&self, fact: &EarlyFact) -> bool {
        fact.after == self.last_number(fact)
    }
}

/// Merges `from` into `into`. `executions` are those of `from` that are active or still have pending or failed actions.
pub fn adopt(
    catalog: &dyn Catalog,
    into: &mut Customer,
    from: &Customer,
    executions: &[Arc<Execution>],
    link: Link,
) -> Adoption {
    let sides = [&*into, from].map(|side| side.early.iter().filter(|fact| side.awaits(fact)));
    let awaited: Vec<EarlyFact> = sides.into_iter().flatten().cloned().collect();
    let mut adoption = Adoption {
        left_out: into.absorb(from, link),
        ..Adoption::default()
    };
    let slots = from.runs.iter().map(Run::slot);
    let slots: BTreeSet<Slot<'_>> = slots.chain(executions.iter().map(|e| e.slot())).collect();
    let mut reserved = into.forgotten;
    for slot in slots {
        let ours = into.last_run(slot).map_or(0, |run| run.run);
        let highest = ours.max(adopt_slot(
            catalog,
            into,
            from,
            executions,
            slot,
            &mut adoption,
        ));
        // A number that no listed run has must still never be used again.
        if into.last_run(slot).map_or(0, |run| run.run) < highest {
            reserved = reserved.max(highest);
        }
    }
    into.forgotten = reserved;
    into.forget_beyond();
    let mut early = std::mem::take(&mut into.early);
    early.retain_mut(|fact| {
        let last = into.last_run((&fact.journey, fact.instance.as_deref()));
        let is_spent = last.is_some_and(|run| run.started > fact.occurred && run.run != fact.after);
        let counts = awaited.contains(fact) && !is_spent;
        fact.after = into.last_number(fact);
        counts
    });
    into.early = early;
    adoption
}

/// Adopts the runs of one journey and instance. Returns the highest number that it assigned, or 0.
fn adopt_slot(
    catalog: &dyn Catalog,
    into: &mut Customer,
    from: &Customer,
    executions: &[Arc<Execution>],
    slot: Slot<'_>,
    adoption: &mut Adoption,
) -> u32 {
    let all = into.runs.iter().chain(&from.runs);
    let (active, ended): (Vec<&Run>, Vec<&Run>) = all
        .filter(|run| run.slot() == slot)
        .partition(|run| run.is_active());
    let first_ended = ended.iter().map(|run| run.started).min();
    // Re-entry depends on the run with the highest number, so an ended run is listed only if it ended last.
    let last_end = ended.iter().map(|run| run.ended).max();
    let ended_last = |run: &Run| active.is_empty() && Some(run.ended) == last_end;
    let theirs = from.runs.iter().filter(|run| run.slot() == slot);
    let listed: Vec<&Run> = theirs.filter(|r| r.is_active() || ended_last(r)).collect();
    let moving = executions.iter().filter(|e| e.slot() == slot);
    let numbers = listed.iter().map(|run| run.run);
    let numbers: BTreeSet<u32> = numbers.chain(moving.clone().map(|e| e.run)).collect();

    let before = into.last_run(slot).map_or(0, |run| run.run);
    let before = before.max(into.forgotten);
    let mut highest = 0;
    for number in numbers {
        highest = highest.max(before).saturating_add(1);
        let origin = |known: &Option<Box<Origin>>| {
            let (key, run) = Origin::or(known.as_deref(), &from.key, number);
            let key = key.clone();
            Some(Box::new(Origin { key, run }))
        };
        if let Some(run) = listed.iter().find(|run| run.run == number) {
            into.runs.push(Run {
                run: highest,
                origin: origin(&run.origin),
                ..(*run).clone()
            });
        }
        if let Some(execution) = moving.clone().find(|e| e.run == number) {
            let mut moved = Execution {
                customer: into.key.clone(),
                run: highest,
                origin: origin(&execution.origin),
                ..(**execution).clone()
            };
            pin_recipients(&mut moved, &from.key);
            adoption.executions.push(Arc::new(moved));
        }
    }
    supersede(catalog, into, slot, first_ended, &mut adoption.superseded);
    highest
}

/// Addresses pending `signal` actions to the old key, so that a retry passes the record that may have its receipt.
fn pin_recipients(execution: &mut Execution, key: &Identifier) {
    let owed = execution.owed.iter_mut().map(|owed| &mut owed.action);
    for action in owed.filter(|a| a.kind.goes_to(Destination::Journeys) && a.to.trim().is_empty()) {
        action.to = format!("{}={}", key.name, key.value);
    }
}

/// Finds the active runs that the journey's re-entry rule would not have allowed for a single customer.
fn supersede(
    catalog: &dyn Catalog,
    customer: &mut Customer,
    slot: Slot<'_>,
    first_ended: Option<Time>,
    superseded: &mut Vec<Superseded>,
) {
    let runs = customer.runs.iter();
    let mut active: Vec<&Run> = runs.filter(|r| r.slot() == slot && r.is_active()).collect();
    active.sort_by_key(|run| (run.started, run.run));
    let Some(oldest) = active.first() else { return };
    let live = catalog
        .entering(slot.0, &customer.key)
        .map(|(_, compiled)| compiled);
    let compiled = live.or_else(|| catalog.version(slot.0, oldest.version));
    let continues = match compiled.map(|compiled| compiled.reentry) {
        None | Some(Reentry::Concurrent) => return,
        Some(Reentry::Never) if first_ended.is_some_and(|first| first < oldest.started) => None,
        Some(Reentry::Never | Reentry::AfterExit { .. }) => Some(oldest.run),
    };
    let numbers = active.iter().map(|run| run.run);
    superseded.extend(
        numbers
            .filter(|run| Some(*run) != continues)
            .map(|ends| Superseded {
                journey: slot.0.to_owned(),
                instance: slot.1.map(str::to_owned),
                ends,
                continues,
            }),
    );
    if let Some(continues) = continues {
        // The run that continues must remain the latest, for re-entry and for lookups by customer.
        let runs = &mut customer.runs;
        runs.retain(|run| run.slot() != slot || run.run <= continues);
    }
}

/// Decides what a merge does to the merged customer's executions: superseded ones end, and the others try their
/// conditions again. Returns the new state and the events of each execution that changes.
pub fn settle(
    catalog: &dyn Catalog,
    customer: &Customer,
    executions: &[Arc<Execution>],
    superseded: &[Superseded],
    moment: Moment,
) -> Vec<(Execution, Vec<Event>)> {
    let mut changed = Vec::new();
    let mut assigned: Option<Customer> = None;
    for before in executions.iter().filter(|e| !e.is_ended()) {
        let customer = assigned.as_ref().unwrap_or(customer);
        let held = matches!(
            catalog.state(&before.journey),
            JourneyState::Held | JourneyState::Dropped
        );
        let gate = if held { Gate::Held } else { Gate::Open };
        let moment = Moment { gate, ..moment };
        let in_slot = |s: &&Superseded| (&*s.journey, s.instance.as_deref()) == before.slot();
        let ours = superseded.iter().filter(in_slot);
        let (mut state, mut all) = ((**before).clone(), Vec::new());
        let mut record = |state: &mut Execution, events: Vec<Event>| {
            for event in &events {
                evolve(state, event);
            }
            all.extend(events);
        };
        if ours.clone().any(|s| s.ends == before.run) {
            let events = end_merged(&state, moment);
            record(&mut state, events);
        } else if let Some(compiled) = catalog.version(&before.journey, before.version) {
            for ended in ours.filter(|s| s.continues == Some(before.run)) {
                let is_it = |e: &&Arc<Execution>| e.slot() == before.slot() && e.run == ended.ends;
                if let Some(later) = executions.iter().find(is_it) {
                    let events = inherit(&compiled, &state, later, customer, moment);
                    record(&mut state, events);
                }
            }
            if !state.is_ended() {
                let events = decide::decide(&compiled, &state, customer, Input::Customer, moment);
                record(&mut state, events.unwrap_or_default());
            }
        }
        if let Some(after) = customer.with_assignments(&before.journey, &all) {
            assigned = Some(after);
        }
        if !all.is_empty() {
            changed.push((state, all));
        }
    }
    changed
}
