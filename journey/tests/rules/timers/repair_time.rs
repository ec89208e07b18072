//! Repairs executions and customer records that were written while the clock was 30 days ahead.

use crate::helper::{World, at, key, signal};
use sojourn_journey::customers::contact::consent::unsubscribed_at;
use sojourn_journey::customers::customer::{Customer, CustomerChange};
use sojourn_journey::executions::decide::{ExecutionInput, Moment, decide_and_evolve, repair_time};
use sojourn_journey::executions::evolve::evolve;
use sojourn_journey::executions::execution::Execution;

const JOURNEY: &str = "journey: j
entry: [{ on: a.start }]
variables: { date: { from: signal.data.date } }
deadline: { after: 90d, move: end }
stages:
  - stage: one
    stalled_after: 40d
    deadline: { after: 50d, move: end }
    repeat: [{ every: 7d, do: [log: again] }]
    remind: { before: vars.date, by: [40d], do: [log: soon] }
    transitions:
      - { to: end, after: 14d }
      - { to: end, at: vars.date }
      - { to: end, absent: a.paid, after: a.billed, within: 3d }
  - { stage: end, end: done }
";
/// An entry signal whose date is 55 days after the clock starts.
const START: &str = r#"a.start {"date":"2026-03-01T08:00:00Z"}"#;

fn world(steps: &[(&str, &str)]) -> World {
    let mut world = World::new(&[JOURNEY]);
    for (when, what) in steps {
        world.step(when, what);
    }
    world
}

fn timers(execution: &Execution) -> Vec<String> {
    let mut all: Vec<_> =
        execution.timers.iter().map(|t| format!("{} {} {}", t.place, t.due, t.waits)).collect();
    all.sort();
    all
}

#[test]
fn repaired_timers_match_those_of_a_correct_clock() {
    for (wrong, right) in [
        (vec![("30d", START), ("30d", "a.billed")], vec![("1d", START), ("1d", "a.billed")]),
        (vec![("1h", START), ("2h", "hold"), ("30d", "wait")], vec![("1h", START), ("2h", "hold")]),
    ] {
        let wrong = world(&wrong);
        let right = world(&right);
        let compiled = wrong.simulation.journey("j").expect("the journey");
        let customer = wrong.simulation.customer(&key()).expect("the customer");
        let repair =
            |state: &Execution| repair_time(compiled, state, customer, Moment::now(at("1d")));

        let (events, repaired) = repair(wrong.execution()).expect("a repair");
        assert_eq!(timers(&repaired), timers(right.execution()));
        assert_eq!(repaired.visit, right.execution().visit);
        assert_eq!(repaired.patterns, right.execution().patterns);
        assert_eq!(repair(&repaired), None);
        assert_eq!(repair(right.execution()), None);

        let mut replayed = wrong.execution().clone();
        for event in &events {
            evolve(&mut replayed, event);
        }
        assert_eq!(replayed, repaired);
    }
}

#[test]
fn future_dated_consent_does_not_override_a_later_opt_out() {
    let receive = |customer: &mut Customer, kind: &str, when: &str| {
        let change = customer.compute_change(&signal(kind, kind, at(when)), at(when));
        customer.apply(&change);
    };
    let mut customer = Customer::new(key());
    receive(&mut customer, "email.subscribed", "30d");
    customer.apply(&CustomerChange { rewind_to: Some(at("1d")), ..CustomerChange::default() });
    receive(&mut customer, "email.unsubscribed", "2d");
    assert_eq!(unsubscribed_at(&customer), Some(at("2d")));
}

#[test]
fn a_deadline_that_fired_early_fires_again_only_for_a_new_date() {
    const STAGE_DEADLINE_JOURNEY: &str = "journey: j
entry: [{ on: a.start }]
variables: { date: { from: signal.data.date } }
stages:
  - stage: one
    deadline: { after: { field: vars.date }, escalate: [log: late] }
    transitions: [{ to: end, on: a.paid }]
  - { stage: end, end: done }
";
    const OVERALL_DEADLINE_JOURNEY: &str = "journey: j
entry: [{ on: a.start }]
variables: { date: { from: signal.data.date } }
deadline: { after: { field: vars.date }, escalate: [log: late], move: late }
stages:
  - { stage: one, transitions: [{ to: end, on: a.paid }] }
  - { stage: late, transitions: [{ to: end, on: a.paid }] }
  - { stage: end, end: done }
";
    for journey in [STAGE_DEADLINE_JOURNEY, OVERALL_DEADLINE_JOURNEY] {
        let mut world = World::new(&[journey]);
        world.step("1h", START);
        world.step("60d", "wait");
        assert_eq!(world.bodies().len(), 1, "{journey}");
        let compiled = world.simulation.journey("j").expect("the journey");
        let customer = world.simulation.customer(&key()).expect("the customer");
        let repair =
            |state: &Execution| repair_time(compiled, state, customer, Moment::now(at("1d")));

        let (_, repaired) = repair(world.execution()).expect("a repair");
        assert_eq!(timers(&repaired), [""; 0], "{journey}");
        assert_eq!(repair(&repaired), None, "{journey}");

        for (date, expected) in [("2026-03-01", vec![]), ("2026-03-16", vec![at("70d")])] {
            let text = format!(r#"a.changed {{"date":"{date}T08:00:00Z"}}"#);
            let signal = signal(&text, date, at("2d"));
            let moment = Moment::now(at("2d"));
            let input = ExecutionInput::Signal(&signal);
            let (_, state) = decide_and_evolve(compiled, &repaired, customer, input, moment)
                .expect("no refusal");
            let due: Vec<_> = state.timers.iter().map(|timer| timer.due).collect();
            assert_eq!(due, expected, "{journey}");
        }
    }
}
