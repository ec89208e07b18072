//! Incidents end when their cause goes away, or when they are cleared manually.

use crate::helper::World;

const AGE_CHECK_JOURNEY: &str = r#"
journey: j
entry: [{ on: a.start }]
variables:
  amount: { type: number, from: signal.data.amount }
stages:
  - stage: one
    enter: [{ webhook: { to: hook, await: ping } }]
    transitions:
      - { to: two, when: 'crm.Person.age >= 18' }
      - { to: two, on: a.up }
  - stage: two
    transitions: [{ to: end, on: a.up }]
  - stage: end
    enter: [{ webhook: { to: bye, body: { who: "{{ signal.data.who }}" } } }]
    end: done
"#;

fn started_world() -> World {
    let mut world = World::new(&[AGE_CHECK_JOURNEY]);
    world.step("0s", "a.start");
    world
}

fn incident(world: &World) -> Option<&str> {
    world.execution().incident.as_ref().map(|i| i.message.text())
}

#[test]
fn a_condition_that_can_be_computed_again_ends_its_incident() {
    let mut world = started_world();
    let (_, events) = world.step("1m", r#"crm.Person.changed {"age":null}"#);
    assert!(events.contains("incident one/0: "), "{events}");
    let (_, events) = world.step("2m", r#"crm.Person.changed {"age":7}"#);
    assert_eq!(events, "fact crm.Person.age=7 | cleared");
    assert_eq!(incident(&world), None);
}

#[test]
fn a_variable_that_gets_a_value_ends_its_incident() {
    let mut world = started_world();
    world.step("1m", r#"x.y {"amount":"many"}"#);
    assert!(incident(&world).is_some_and(|m| m.contains("amount")));
    let (_, events) = world.step("2m", r#"x.y {"amount":7}"#);
    assert_eq!(events, "cleared | var amount=7");
}

#[test]
fn leaving_a_stage_clears_its_evaluation_incident() {
    let mut world = started_world();
    world.step("1m", r#"crm.Person.changed {"age":null}"#);
    let (_, events) = world.step("2m", "a.up");
    assert_eq!(events, "one>two 2 (signal one/1) | cleared");
}

#[test]
fn the_incident_for_an_uncreated_action_outlasts_the_execution_until_cleared() {
    let mut world = started_world();
    world.step("1m", "a.up");
    world.step("2m", "a.up");
    assert!(world.execution().is_ended());
    assert!(incident(&world).is_some_and(|m| m.starts_with("action not owed")));
    world.step("3m", "done ping");
    assert!(incident(&world).is_some(), "that was another action");
    assert_eq!(world.step("4m", "clear"), (String::new(), "skipped 7 by ann".into()));
    assert_eq!(incident(&world), None);
    let (answer, events) = world.step("5m", "clear");
    assert_eq!((answer.as_str(), events.as_str()), ("the execution has no incident", ""));
}

#[test]
fn a_repeatedly_failing_action_raises_an_incident_until_it_succeeds() {
    let mut world = started_world();
    for minute in 1..8 {
        world.step(&format!("{minute}m"), "retry ping");
        assert_eq!(incident(&world), None, "attempt {minute}");
    }
    let (_, events) = world.step("8m", "retry ping");
    assert_eq!(
        events,
        "attempt 8 busy | incident one/enter/0: action keeps failing and will be retried: attempt 8: busy"
    );
    assert_eq!(world.step("9m", "retry ping").1, "attempt 9 busy", "once");
    world.step("10m", "done ping");
    assert_eq!(incident(&world), None);
}

#[test]
fn an_action_in_backoff_can_be_retried_or_skipped_manually() {
    let mut world = started_world();
    world.step("1m", "retry ping");
    let number = world.execution().owed[0].number;
    let again = format!("again {number}");
    let (answer, events) = world.step("1m", &again);
    assert_eq!(answer, "");
    assert!(events.contains(&format!("retried {number} by ann")), "{events}");
    let owed = &world.execution().owed[0];
    assert_eq!((owed.next, owed.attempts, owed.before), (None, 1, 1));
    // A second retry is refused, because the action has not failed again.
    let (answer, _) = world.step("1m", &again);
    assert!(answer.contains("it is still pending"), "{answer}");

    // An action can be skipped before its first attempt, since its endpoint may be down.
    let (answer, _) = world.step("2m", &format!("skip {number}"));
    assert_eq!(answer, "");
    assert!(world.execution().owed.is_empty() && world.execution().failed.is_empty());
}

#[test]
fn clearing_an_incident_skips_failed_and_still_retrying_actions() {
    let mut world = started_world();
    for minute in 1..=8 {
        world.step(&format!("{minute}m"), "retry ping");
    }
    assert_eq!(world.step("9m", "clear").0, "");
    let state = world.execution();
    assert!(state.owed.is_empty() && state.failed.is_empty() && state.incident.is_none());

    let mut world = started_world();
    world.step("1m", "failed ping");
    world.step("2m", r#"crm.Person.changed {"age":null}"#);
    assert_eq!(world.step("3m", "clear").0, "");
    let state = world.execution();
    assert!(state.failed.is_empty() && state.incident.is_none());
}

#[test]
fn a_failed_actions_incident_returns_once_a_later_incident_is_resolved() {
    let mut world = started_world();
    world.step("1m", "failed ping");
    let number = world.execution().failed[0].number;
    world.step("2m", r#"crm.Person.changed {"age":null}"#);
    assert!(incident(&world).is_some_and(|m| m.contains("cannot be computed")));
    world.step("3m", r#"crm.Person.changed {"age":7}"#);
    assert_eq!(incident(&world), Some("action failed at attempt 1: no"));
    let state = world.execution();
    assert_eq!(state.incident.as_ref().and_then(|i| i.action), Some(number));
    world.step("4m", "skip ping");
    assert_eq!(incident(&world), None);
}
