//! Waiting for an action's result loses no signal.

use super::TOTAL_VARIABLE;
use super::script::{check_paths, journey, run, time, without_catching_up};
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::decide::CommandKind;
use sojourn_journey::executions::event::EventKind;
use sojourn_journey::limits::MAX_OFFERED_SIGNALS;

const RESERVATION_JOURNEY: &str = "
entry: [{ on: $placed }]
stages:
  - stage: reserving
    enter: [{ webhook: { to: depot, await: check } }]
    transitions: [{ to: unpaid, when: action.check.status == 'done' }]
  - stage: unpaid
    enter: [{ email: { MAIL demand } }]
    transitions: [{ to: paid, on: $paid }]
  - { stage: paid }";

#[test]
fn a_signal_since_the_step_that_created_the_action_is_offered_after_its_result() {
    let journey = journey(RESERVATION_JOURNEY);
    for script in [
        "placed1 paid2 answer",
        "paid2 placed1 answer",
        "paid1 placed1 answer",
        "placed paid answer",
        "placed,at=05T00:00:00 paid,at=05T00:00:00 answer",
        "placed1 paid2,device,plan=pro merge answer",
        "placed1,device paid2,plan=pro answer merge",
    ] {
        check_paths(&journey, &[(script, "reserving unpaid paid")]);
    }
    assert_eq!(run(&journey, "placed1 paid2 answer").sent_subjects(), "");

    check_paths(
        &journey,
        &[
            ("paid1 placed2 answer", "reserving unpaid"),
            ("paid placed answer", "reserving unpaid"),
            ("placed1 paid2,imported answer", "reserving unpaid"),
            ("placed1 paid2 +3d answer", "reserving unpaid"),
        ],
    );
    check_paths(&without_catching_up(&journey), &[("placed1 paid2 answer", "reserving unpaid")]);
}

#[test]
fn the_visit_that_a_result_starts_is_recorded_at_its_arrival() {
    let waiting = run(&journey(RESERVATION_JOURNEY), "placed1 answer");
    assert_eq!(waiting.visit_start(), waiting.now());
    assert_eq!(waiting.then("paid2").visit_start(), time(2));
}

#[test]
fn a_chain_of_awaited_actions_catches_up_from_its_first_step() {
    let charging = "to: charging, when: action.check.status == 'done' }]
  - stage: charging
    enter: [{ webhook: { to: bank, await: check } }]
    transitions: [{ to: unpaid,";
    let chain = journey(&RESERVATION_JOURNEY.replace("to: unpaid,", charging));
    check_paths(&chain, &[("placed1 paid2 answer answer", "reserving charging unpaid paid")]);
}

#[test]
fn a_late_signal_after_the_result_is_followed_by_those_that_overtook_it() {
    let in_steps = journey(&RESERVATION_JOURNEY.replace("on: $paid", "sequence: [$billed, $paid]"));
    check_paths(&in_steps, &[("placed1 paid3 answer billed2", "reserving unpaid paid")]);
}

#[test]
fn a_result_that_arrives_during_a_hold_or_pause_loses_no_signal() {
    for script in [
        "placed1 paid2 hold answer resume",
        "placed1 hold paid2 answer resume",
        "placed1 hold answer paid2 resume",
        "placed1 paid2 pause answer activate",
        "placed1 pause answer paid2 activate",
    ] {
        check_paths(&journey(RESERVATION_JOURNEY), &[(script, "reserving unpaid paid")]);
    }
}

#[test]
fn a_migration_keeps_the_origin_of_a_pending_action() {
    let journey = journey(RESERVATION_JOURNEY);
    let migrated = run(&journey, "placed1 paid2").migrate_to(&journey.replace("3d", "2d"));
    assert_eq!(migrated.then("answer").path(), "reserving unpaid paid");
}

#[test]
fn the_signal_that_created_the_action_is_not_offered_after_its_result() {
    let on_request = journey(
        "entry: [{ on: $go }]
stages:
  - stage: idle
    transitions:
      - { on: $asked, do: [{ webhook: { to: crm, await: check } }] }
      - { to: answered, when: action.check.status == 'done' }
  - { stage: answered, transitions: [{ to: asked_again, on: $asked }] }
  - { stage: asked_again }",
    );
    check_paths(&on_request, &[("go0 asked1 answer", "idle answered")]);
}

#[test]
fn a_task_that_a_person_completes_starts_a_visit_that_does_not_look_back() {
    let task = "task: { to: depot, title: Reserve, await: check }";
    let by_hand =
        journey(&RESERVATION_JOURNEY.replace("webhook: { to: depot, await: check }", task));
    let mut waiting = run(&by_hand, "placed1 paid2");

    let action = waiting.world.execution().owed[0].number;
    let completion =
        CommandKind::CompleteTask { action, result: Ok(Value::Null), notes: String::new() };
    assert_eq!(waiting.world.command(completion, None), "");
    assert_eq!(waiting.path(), "reserving unpaid");
    let events = waiting.world.events();
    assert!(!events.iter().any(|(_, event)| matches!(event.what, EventKind::CaughtUp(_))));
}

#[test]
fn a_result_looks_back_past_a_timer_but_not_past_a_move_by_a_signal_or_a_person() {
    let journey = journey(
        "entry: [{ on: $placed }]
stages:
  - stage: unpaid
    enter: [{ webhook: { to: depot, await: check } }]
    transitions: [{ to: accepted, on: $paid }, { to: accepted, after: 1h }]
  - { stage: accepted, transitions: [{ to: shipping, when: action.check.status == 'done' }] }
  - { stage: shipping, transitions: [{ to: dunning, on: $failed }] }
  - { stage: dunning }",
    );
    check_paths(
        &journey,
        &[
            ("placed1 failed2 paid3 answer", "unpaid accepted shipping"),
            ("placed1 failed2 >accepted answer", "unpaid accepted shipping"),
            ("placed1 failed2 hold answer >accepted resume", "unpaid accepted shipping"),
            ("placed1 paid2 failed3 answer", "unpaid accepted shipping dunning"),
            ("placed1 failed2 +1h answer", "unpaid accepted shipping dunning"),
        ],
    );
}

#[test]
fn many_signals_that_only_set_values_during_an_action_raise_no_incident() {
    let journey = journey(&format!("{TOTAL_VARIABLE}{RESERVATION_JOURNEY}"));
    let items = "item2 ".repeat(MAX_OFFERED_SIGNALS + 1);
    for ending in ["answer", "hold answer resume"] {
        let paid = run(&journey, &format!("placed1 {items} paid3 {ending}"));
        assert_eq!(paid.path(), "reserving unpaid paid", "{ending}");
        assert!(paid.world.execution().incident.is_none(), "{ending}");
    }
}
