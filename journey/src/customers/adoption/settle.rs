//! Decides the events of a merge, once the customers' records have been joined.

use super::MergedRuns;
use crate::customers::customer::Customer;
use crate::customers::member_email::Sender;
use crate::customers::plan::{Catalog, JourneyState};
use crate::executions::decide::merged::{MergeContext, Predecessor};
use crate::executions::decide::{
    AttemptResult, ExecutionInput, JourneyGate, Moment, decide_and_evolve,
};
use crate::executions::event::Event;
use crate::executions::evolve::evolve;
use crate::executions::execution::Execution;
use std::sync::Arc;

/// Decides what a merge does to the merged customer's executions: superseded ones end, and the
/// others inherit from them and try their conditions again. Returns the new state and the events of
/// each execution that changes.
pub fn decide_merge_events(
    catalog: &dyn Catalog,
    customer: &Customer,
    executions: &[Arc<Execution>],
    adoption: &MergedRuns,
    moment: Moment,
) -> Vec<(Execution, Vec<Event>)> {
    let mut changed = Vec::new();
    let mut assigned: Option<Customer> = None;
    let active = || executions.iter().filter(|e| !e.is_ended());
    let id = |execution: &Execution| execution.id(&adoption.workspace);

    for before in active() {
        let customer = assigned.as_ref().unwrap_or(customer);
        let Some(compiled) = catalog.version(&before.journey, before.version) else {
            continue;
        };
        let gate = match catalog.state(&before.journey) {
            JourneyState::Held | JourneyState::Dropped => JourneyGate::Held,
            JourneyState::Active | JourneyState::Draining => JourneyGate::Open,
        };

        let slot = (before.journey.clone(), before.instance.clone());
        let is_adopted = adoption.adopted.contains(&id(before));
        let merging = MergeContext {
            catalog,
            compiled: &compiled,
            customer,
            milestones: adoption.milestones.get(&slot).map_or(&[], Vec::as_slice),
            other_side: if is_adopted { &adoption.into } else { &adoption.from },
            is_other_side_complete: !is_adopted,
            cause: adoption.cause.as_deref(),
            moment: Moment { gate, ..moment },
        };

        let superseded = || adoption.superseded.iter();
        let events = match superseded().find(|s| s.ends == id(before)) {
            Some(ending) => merging.end(before, ending.continues.is_some()),
            None => {
                let others =
                    superseded().filter(|s| s.continues == Some(id(before))).filter_map(|s| {
                        Some(Predecessor {
                            state: active().find(|e| id(e) == s.ends)?,
                            is_rival: s.is_rival,
                        })
                    });
                merging.continue_as_survivor(before, &others.collect::<Vec<_>>())
            }
        };

        if let Some(after) = customer.with_assignments(&before.journey, &events) {
            assigned = Some(after);
        }
        if !events.is_empty() {
            let mut state = (**before).clone();
            events.iter().for_each(|event| evolve(&mut state, event));
            changed.push((state, events));
        }
    }

    changed.extend(skip_repeated_member_emails(catalog, customer, executions, moment));
    changed
}

/// If both customers were waiting for the same email from their account, skips one of the two.
fn skip_repeated_member_emails(
    catalog: &dyn Catalog,
    customer: &Customer,
    executions: &[Arc<Execution>],
    moment: Moment,
) -> Vec<(Execution, Vec<Event>)> {
    let mut kept: Vec<Sender> = Vec::new();
    let mut changed = Vec::new();
    for execution in executions {
        let Some(email) = execution.owed.first() else { continue };
        let Some(sender) = Sender::of_execution(execution) else { continue };
        if !kept.iter().any(|other| other.is_same_action(&sender)) {
            kept.push(sender);
            continue;
        }

        let Some(compiled) = catalog.version(&execution.journey, execution.version) else {
            continue;
        };
        let reason = "withdrawn: the member was merged with another, who gets the same email";
        let skip = ExecutionInput::ActionResult {
            action: email.number,
            attempt: email.attempts.saturating_add(1),
            result: AttemptResult::Skipped { reason: reason.into() },
        };
        if let Ok((events, after)) = decide_and_evolve(&compiled, execution, customer, skip, moment)
            && !events.is_empty()
        {
            changed.push((after, events));
        }
    }
    changed
}
