//! The actions and messages of a stage that catching up enters and leaves in one decision.

use super::SUBSCRIPTION;
use super::script::{journey, run};

const NOTIFYING_ORDER: &str = "
entry: [{ on: $placed }]
stages:
  - stage: placed
    transitions: [{ to: paid, on: $paid, do: [{ email: { MAIL paying } }] }]
  - stage: paid
    enter: [{ webhook: { to: erp } }, { email: { MAIL paid } }]
    leave: [{ webhook: { to: erp } }]
    transitions: [{ to: shipped, on: $shipped, do: [{ email: { MAIL shipping } }] }]
  - stage: shipped
    enter: [{ webhook: { to: erp } }, { email: { MAIL shipped } }]";

#[test]
fn a_passed_stage_creates_the_same_actions_as_in_the_true_order() {
    let places = |script| {
        let world = run(&journey(NOTIFYING_ORDER), script).world;
        Vec::from_iter(world.simulation.actions().iter().map(|made| made.action.place.clone()))
    };
    let in_order = places("placed1 paid2 shipped3");
    assert_eq!(in_order.len(), 7);
    assert_eq!(places("shipped3 paid2 placed1"), in_order);
}

#[test]
fn a_passed_stages_message_is_sent_only_if_it_outlives_the_stage() {
    for (subject, options, expected) in [
        ("paid", "required: false", "shipping shipped"),
        ("paid", "only_in_stage: true", "shipping shipped"),
        ("paid", "only_in_stage: false", "paid shipping shipped"),
        ("paid", "required: true", "paid shipping shipped"),
        ("paid", "required: true, only_in_stage: true", "shipping shipped"),
        ("paying", "only_in_stage: false", "paying shipping shipped"),
        ("paying", "required: true", "paying shipping shipped"),
    ] {
        let email = format!("MAIL {subject}");
        let journey = journey(&NOTIFYING_ORDER.replace(&email, &format!("{email}, {options}")));
        for script in ["placed1 shipped3 paid2", "placed1 shipped3,device paid2,device merge"] {
            assert_eq!(run(&journey, script).sent_subjects(), expected, "{options}: {script}");
        }
    }
}

#[test]
fn late_signals_in_their_true_order_pass_no_stage() {
    let shipped = run(&journey(NOTIFYING_ORDER), "placed1 paid2 shipped3");
    assert_eq!(shipped.sent_subjects(), "paying paid shipping shipped");
}

#[test]
fn a_stage_that_is_passed_and_entered_again_sends_its_message_once() {
    let failed = run(&journey(SUBSCRIPTION), "failed3 paid2 failed1 opened0");
    assert_eq!(failed.path(), "active dunning active dunning");
    assert_eq!(failed.sent_subjects(), "demand");

    let messages = failed.world.simulation.messages();
    let reason = messages.iter().find_map(|message| message.withdrawn.as_deref());
    assert_eq!(reason, Some("withdrawn: overtaken by a signal that had already arrived"));
}

#[test]
fn a_stage_that_an_early_signals_value_ends_at_once_is_passed() {
    let variable = "variables: { paid: { on: $paid, from: signal.data.n > 0 } }";
    for (condition, script, expected) in [
        ("$status == 'paid'", "opened0 paid3 failed2", "thanks"),
        ("$status == 'paid'", "opened0 paid1 paid3 failed2", "thanks"),
        ("$key == 'a'", "opened0 paid3,key=a failed2", "thanks"),
        ("vars.paid", "opened0 paid3 failed2", "thanks"),
        // The condition was already true, so the true order sends both messages too.
        ("$key == 'a'", "opened0,key=a paid3,key=a failed2", "demand thanks"),
    ] {
        let transition = format!("when: {condition}, do: [{{ email: {{ MAIL thanks }} }}]");
        let rules = SUBSCRIPTION.replace("on: $paid", &transition);
        let paid = run(&journey(&format!("{variable}{rules}")), script);
        assert_eq!(paid.sent_subjects(), expected, "{condition}: {script}");
    }
}

#[test]
fn a_first_stage_is_passed_with_or_without_lookback() {
    let dunning = journey(
        "entry: [{ on: $failed }]
stages:
  - stage: dunning
    enter: [{ email: { MAIL demand } }]
    transitions: [{ to: paid, when: $status == 'paid' }]
  - { stage: paid, enter: [{ email: { MAIL thanks } }], end: converted }",
    );
    for (lookback, script) in [("", "paid3 failed1 failed2"), ("lookback: 1d", "paid3 failed1")] {
        let paid = run(&format!("{dunning}{lookback}"), script);
        assert_eq!(paid.path(), "dunning paid", "{lookback}");
        assert_eq!(paid.sent_subjects(), "thanks", "{lookback}");
    }
}

#[test]
fn a_payment_that_overtakes_its_failure_prevents_the_demand() {
    for script in [
        "opened0 paid2 failed1",
        "opened0 hold paid2 failed1 resume",
        "opened0 pause paid2 failed1 activate",
        "pause opened0 paid2 failed1 activate",
        "opened0 paid2,device failed1,both",
        "opened0 failed1,device paid2 merge",
    ] {
        let paid = run(&journey(SUBSCRIPTION), script).then("+1m");
        assert_eq!(paid.path(), "active dunning active", "{script}");
        assert_eq!(paid.sent_subjects(), "", "{script}");
    }
}
