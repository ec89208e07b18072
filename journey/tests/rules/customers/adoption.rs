//! What a merge does to the runs of two customers: their numbers, their IDs, and re-entry.

use crate::helper::{at, compile, signal};
use sojourn_journey::customers::adoption::{
    MergeParameters, RunPosition, decide_merge_events, merge_customer_runs,
};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::plan::{Catalog, JourneyState, PlanPart, plan};
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::executions::decide::{ExecutionInput, Moment, decide_events};
use sojourn_journey::executions::enter::enter;
use sojourn_journey::executions::event::Event;
use sojourn_journey::executions::evolve::evolve;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::feature::NEWEST_LEVEL;
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::linking::{Link, LinkCause};
use std::sync::Arc;

/// A catalog with one journey, `j`.
struct OneJourney(Arc<CompiledJourney>);

impl Catalog for OneJourney {
    fn live(&self, _journey: &str) -> Option<(u32, Arc<CompiledJourney>)> {
        Some((1, self.0.clone()))
    }

    fn version(&self, _journey: &str, _version: u32) -> Option<Arc<CompiledJourney>> {
        Some(self.0.clone())
    }

    fn journeys_starting_on(&self, _kind: &str) -> Vec<String> {
        vec!["j".to_owned()]
    }

    fn state(&self, _journey: &str) -> JourneyState {
        JourneyState::Active
    }
}

fn journey(reentry: &str) -> OneJourney {
    OneJourney(compile(&format!(
        "journey: j
entry: [{{ on: a.start }}]
reentry: {reentry}
stages:
  - stage: one
    enter: [{{ email: {{ to: '{{{{ customer.id }}}}@example.org', subject: Hello, text: x }} }}]
    transitions: [{{ to: end, on: a.end }}]
  - {{ stage: end, end: done }}"
    )))
}

/// A customer and their only execution.
struct CustomerWithRun(Customer, Execution);

fn apply_events(customer: &mut Customer, run: u32, events: &[Event]) {
    for event in events {
        customer.apply_event("j", None, run, event);
    }
}

fn customer_with_run(
    catalog: &OneJourney,
    name: &str,
    started: &str,
    ended: Option<&str>,
) -> CustomerWithRun {
    let mut customer = Customer::new(Identifier::new(name, name).expect("an identifier"));
    let start = signal("a.start", "start", at(started));
    let moment = Moment::now(at(started));
    let events = enter(&catalog.0, 1, &customer, &start, None, 1, moment);
    apply_events(&mut customer, 1, &events);
    let mut execution = Execution::replay(&events).expect("an execution");
    if let Some(ended) = ended.map(at) {
        let end = signal("a.end", "end", ended);
        let input = ExecutionInput::Signal(&end);
        let moment = Moment::now(ended);
        let events =
            decide_events(&catalog.0, &execution, &customer, input, moment).expect("events");
        apply_events(&mut customer, 1, &events);
        for event in &events {
            evolve(&mut execution, event);
        }
    }
    CustomerWithRun(customer, execution)
}

/// Merges the second side into the first. Returns the customer, and both executions in that order.
fn merge(
    catalog: &OneJourney,
    into: CustomerWithRun,
    from: CustomerWithRun,
) -> (Customer, Vec<Arc<Execution>>) {
    let CustomerWithRun(mut customer, ours) = into;
    let CustomerWithRun(other, theirs) = from;
    let ids = [ours.id("w"), theirs.id("w")];
    let link = Link {
        identifier: other.key.clone(),
        into: customer.key.clone(),
        revision: 1,
        at: at("10h"),
        cause: LinkCause::Backfill,
        inherits_forgotten_runs: true,
    };
    let merge = MergeParameters {
        workspace: "w",
        link,
        level: NEWEST_LEVEL,
        history: None,
        target: None,
        positions: &[&ours, &theirs].map(|execution| RunPosition::from_execution("w", execution)),
    };

    let adoption = merge_customer_runs(catalog, &mut customer, &other, &[Arc::new(theirs)], &merge);
    let mut executions = vec![Arc::new(ours)];
    executions.extend(adoption.executions.clone());
    let moment = Moment::now(at("10h"));
    for (after, events) in decide_merge_events(catalog, &customer, &executions, &adoption, moment) {
        apply_events(&mut customer, after.run, &events);
        let index = usize::from(after.origin.is_some());
        executions[index] = Arc::new(after);
    }

    assert_eq!([executions[0].id("w"), executions[1].id("w")], ids);
    assert_ne!(executions[0].run, executions[1].run);
    (customer, executions)
}

fn outcomes(executions: &[Arc<Execution>]) -> Vec<&str> {
    executions.iter().map(|e| e.outcome.as_deref()).map(|o| o.unwrap_or("active")).collect()
}

/// The number of the run that an entry at this time would start.
fn next_run(catalog: &OneJourney, customer: &Customer, when: &str) -> Option<u32> {
    let record = Arc::new(customer.clone());
    let start = signal("a.start", "s", at(when));
    let planned = plan(catalog, Some(&record), &customer.key, &start, at(when));
    planned.parts.iter().find_map(|part| match part {
        PlanPart::Enter { run, .. } => Some(*run),
        _ => None,
    })
}

#[test]
fn the_reentry_rule_decides_which_runs_survive_a_merge() {
    let never = "{ mode: never }";
    let again = "{ mode: after_exit }";
    let early = ("1h", None);
    let late = ("3h", None);
    let early_over = ("1h", Some("2h"));
    let late_over = ("3h", Some("4h"));

    for (reentry, ours, theirs, expected) in [
        (again, early, late, ["active", "merged"]),
        (again, late, early, ["merged", "active"]),
        ("{ mode: concurrent }", early, late, ["active", "active"]),
        (again, early_over, late, ["done", "active"]),
        (again, late, early_over, ["active", "done"]),
        (never, early_over, late, ["done", "merged"]),
        (never, late, early_over, ["merged", "done"]),
        (never, early, late_over, ["merged", "done"]),
        (again, early, late_over, ["merged", "done"]),
        (again, late_over, early, ["done", "merged"]),
    ] {
        let catalog = journey(reentry);
        let into = customer_with_run(&catalog, "crm", ours.0, ours.1);
        let from = customer_with_run(&catalog, "visitor", theirs.0, theirs.1);
        let (customer, executions) = merge(&catalog, into, from);

        let case = format!("{reentry} {ours:?} {theirs:?}");
        assert_eq!(outcomes(&executions), expected, "{case}");
        let listed = customer.runs.iter().filter(|run| run.is_active()).count();
        let active = executions.iter().filter(|e| !e.is_ended()).count();
        assert_eq!(listed, active, "{case}");
        assert_eq!(customer.highest_run(), 2, "{case}");
    }
}

#[test]
fn after_a_merge_the_reentry_wait_counts_from_the_latest_end_of_either_customer() {
    let catalog = journey("{ mode: after_exit, wait: 10h }");
    for (ours, theirs) in [("2h", "8h"), ("8h", "2h")] {
        let into = customer_with_run(&catalog, "crm", "1h", Some(ours));
        let from = customer_with_run(&catalog, "visitor", "1h", Some(theirs));
        let (customer, _) = merge(&catalog, into, from);
        assert_eq!(next_run(&catalog, &customer, "17h"), None);
        assert_eq!(next_run(&catalog, &customer, "18h"), Some(3));
    }
}

#[test]
fn a_merged_customer_has_forgotten_runs_if_either_record_had() {
    let catalog = journey("{ mode: after_exit, wait: 10h }");
    let ours = customer_with_run(&catalog, "a", "1h", Some("2h"));
    let mut theirs = customer_with_run(&catalog, "b", "3h", Some("4h"));
    theirs.0.forgotten = 7;

    let (merged, _) = merge(&catalog, ours, theirs);
    assert_eq!(merged.forgotten, 7);
}
