//! A waiting reminder is withdrawn when the customer acts. Every test starts in quiet hours, so a
//! message that is due after an hour waits until the morning.

use crate::helper::{World, at, compile, signal};
use sojourn_journey::customers::contact::ContactPolicy;
use sojourn_journey::feature::{NEWEST_LEVEL, OLDEST_LEVEL};
use sojourn_journey::testing::testfile;

const PAYMENT_OR_TIMEOUT: &str = "{ to: bought, on: shop.paid }, { to: reminded, after: 1h }";

/// A journey whose first stage has these transitions. The stage `reminded` sends an email and ends.
fn journey(transitions: &str, extras: &str) -> String {
    format!(
        "journey: j
entry: [{{ on: shop.filled }}]
stages:
  - {{ stage: waiting, transitions: [{transitions}] }}
  - {{ stage: bought, end: converted }}
  - {{ stage: reminded, enter: [{{ email: {{ MAIL Reminder }} }}], end: reminded }}
{extras}"
    )
}

fn expand(text: &str) -> String {
    text.replace("MAIL", r#"to: "{{ customer.email }}", text: t, subject:"#)
}

/// Runs the steps of one test. `setup` has further keys of the test file.
#[track_caller]
fn assert_passes(journey: &str, setup: &str, steps: &str) {
    let tests = format!(
        "contact: {{ quiet: [{{ of: email, from: '21:00', to: '08:00', zone: UTC }}] }}
{setup}
tests:
  - {{ test: t, start: '2026-01-05T21:00:00Z', customer: {{ email: ann@x.test }}, steps: [{steps}] }}"
    );
    let report = testfile::run(&expand(&tests), &compile(&expand(journey))).expect("a test file");
    assert!(report.passed(), "{journey}\n{steps}\n{report:#?}");
}

/// Checks what is sent in the morning, if these steps follow the timeout.
#[track_caller]
fn assert_sent(journey: &str, steps: &str, sent: &str) {
    let steps = format!(
        "{{ signal: shop.filled, data: {{ order: a }} }}, {{ after: 90m }}, {steps},
         {{ after: 10h, expect: {{ sent: [{sent}] }} }}"
    );
    assert_passes(journey, "", &steps);
}

#[test]
fn an_order_withdraws_a_reminder_that_was_due_for_lack_of_orders() {
    let journey =
        journey("{ to: bought, when: purchases.count > 0 }, { to: reminded, after: 1h }", "");
    for (kind, sent) in [("shop.paid", ""), ("web.viewed", "Reminder")] {
        let steps = format!(
            "{{ signal: shop.filled }}, {{ after: 90m, signal: {kind} }}, {{ after: 10h, expect: {{ sent: [{sent}] }} }}"
        );
        assert_passes(&journey, "purchases: { on: shop.paid }", &steps);
    }
}

#[test]
fn a_signal_that_would_have_prevented_the_timeout_withdraws_the_reminder_of_an_ended_run() {
    let timeout = "{ to: reminded, after: 1h }";
    let unless = |condition: &str| format!("{{ to: bought, when: {condition} }}, {timeout}");
    for (transitions, extras) in [
        (PAYMENT_OR_TIMEOUT, ""),
        (timeout, "exit: [{ on: shop.paid }]"),
        ("{ to: reminded, absent: shop.paid, within: 1h }", ""),
        ("{ to: reminded, idle: shop.paid, for: 1h }", ""),
        ("{ to: waiting, on: shop.paid }, { to: reminded, after: 1h }", ""),
        ("{ to: reminded, after: 1h, when: '!happened(shop.paid)' }", ""),
        (&unless("shop.total > 0"), ""),
        (&unless("customer.plan == 'pro'"), ""),
        (&unless("vars.sum > 0"), "variables: { sum: { on: shop.paid, from: signal.data.total } }"),
        ("{ to: bought, on: shop.paid }", "deadline: { after: 1h, move: reminded }"),
        (
            "{ to: check, after: 1h }",
            "  - { stage: check, transitions: [{ to: bought, when: happened(shop.paid) }, { to: reminded, otherwise: true }] }",
        ),
    ] {
        let journey = journey(transitions, extras);
        let paid = "{ signal: shop.paid, data: { total: 5 }, attributes: { plan: pro },
                      expect: { receipt: recorded, withdrawn: [Reminder] } }";
        assert_sent(&journey, paid, "");
        assert_sent(&journey, "{ signal: web.viewed, attributes: { name: Ann } }", "Reminder");
    }
}

#[test]
fn a_signal_must_pass_the_conditions_and_be_for_the_same_instance() {
    let transitions = PAYMENT_OR_TIMEOUT.replace("paid", "paid, where: signal.data.total > 0");
    let journey = journey(&transitions, "instance_key: signal.data.order");
    for (step, sent) in [
        ("data: { order: a, total: 5 }", ""),
        ("data: { total: 5 }", ""),
        ("data: { order: b, total: 5 }", "Reminder"),
        ("data: { order: a, total: 0 }", "Reminder"),
        ("data: { total: 5 }, time: -7d", "Reminder"),
    ] {
        let steps = format!(
            "{{ signal: shop.filled, data: {{ order: a }}, time: -1s }}, {{ after: 90m, signal: shop.paid, {step} }},
             {{ after: 10h, expect: {{ sent: [{sent}] }} }}"
        );
        assert_passes(&journey, "", &steps);
    }
}

#[test]
fn a_signal_that_changes_a_tested_audience_answers_too() {
    let journey = journey(
        &PAYMENT_OR_TIMEOUT
            .replace("1h", "1h, when: '!in_audience(buyers)'")
            .replace("shop.paid", "shop.gifted"),
        "",
    );
    let audiences = "audiences: [{ audience: buyers, when: happened(shop.paid) }]";
    for (kind, sent) in [("shop.paid", ""), ("shop.viewed", "Reminder")] {
        let steps = format!(
            "{{ signal: shop.filled }}, {{ after: 90m, signal: {kind} }}, {{ after: 10h, expect: {{ sent: [{sent}] }} }}"
        );
        assert_passes(&journey, audiences, &steps);
    }
}

#[test]
fn a_pattern_answers_only_once_it_is_complete() {
    for trigger in ["all", "sequence"] {
        let pattern = format!("{trigger}: [doc.a, doc.b, doc.c], within: 1h");
        let journey = journey(&PAYMENT_OR_TIMEOUT.replace("on: shop.paid", &pattern), "");
        for (last, sent) in [("doc.c", ""), ("doc.b", "Reminder")] {
            let steps = format!(
                "{{ signal: shop.filled }}, {{ signal: doc.a }}, {{ after: 90m, signal: doc.b }}, {{ signal: {last} }},
                 {{ after: 10h, expect: {{ sent: [{sent}] }} }}"
            );
            assert_passes(&journey, "", &steps);
        }
    }
}

#[test]
fn a_message_that_is_due_either_way_is_sent() {
    let paid = "{ signal: shop.paid, attributes: { language: de } }";
    for (transitions, extras) in [
        ("{ to: reminded, after: 1h }", ""),
        ("{ to: reminded, on: shop.paid }, { to: reminded, after: 1h }", ""),
        (
            "{ to: rest, on: shop.paid }, { to: reminded, after: 1h }",
            "  - { stage: rest, transitions: [{ to: reminded, after: 1d }] }",
        ),
        (
            "{ to: check, after: 1h }",
            "  - { stage: check, transitions: [{ to: german, when: customer.language == 'de' }, { to: reminded, otherwise: true }] }
  - { stage: german, enter: [{ email: { MAIL Erinnerung } }], end: reminded }",
        ),
    ] {
        assert_sent(&journey(transitions, extras), paid, "Reminder");
    }

    let kept =
        journey(PAYMENT_OR_TIMEOUT, "").replace("Reminder", "Reminder, only_in_stage: false");
    assert_sent(&kept, paid, "Reminder");
}

#[test]
fn a_plain_delay_withdraws_nothing_although_the_next_stage_waits_for_the_signal() {
    let journey = journey("{ to: reminded, after: 1h }", "")
        .replace("end: reminded", "transitions: [{ to: bought, on: shop.paid }]");
    assert_sent(&journey, "{ signal: shop.paid, expect: { stage: bought } }", "Reminder");
}

#[test]
fn a_tag_that_the_journey_sets_with_the_reminder_does_not_withdraw_it() {
    let transitions = "{ to: bought, on: shop.paid, where: signal.data.total > 0 },
        { to: reminded, after: 1h, when: \"!has_tag('reminded')\" }";
    let journey = journey(transitions, "").replace("enter: [", "enter: [{ add_tags: reminded }, ");
    assert_sent(&journey, "{ signal: shop.paid, data: { total: 0 } }", "Reminder");
}

#[test]
fn a_required_demand_is_withdrawn_by_a_payment_that_was_queued_behind_its_timer() {
    let journey = journey(PAYMENT_OR_TIMEOUT, "").replace("Reminder", "Reminder, required: true");
    for (kind, sent) in [("shop.paid", ""), ("shop.viewed", "Reminder")] {
        let steps = format!(
            "{{ signal: shop.filled }}, {{ hold: checking }}, {{ after: 90m, signal: {kind} }},
             {{ resume: checked, expect: {{ outcome: reminded, sent: [{sent}] }} }}"
        );
        assert_passes(&journey, "", &steps);
    }
}

#[test]
fn stopping_a_run_withdraws_a_required_demand() {
    // The required email waits behind the first one.
    let journey = journey(PAYMENT_OR_TIMEOUT, "").replace(
        "], end: reminded",
        ", { email: { MAIL Demand, required: true } }], transitions: [{ to: bought, on: shop.paid }]",
    );
    assert_sent(&journey, "{ stop: waived, expect: { sent: [] } }", "");
    assert_sent(&journey, "{ signal: shop.viewed }", "Reminder, Demand");
}

#[test]
fn a_round_is_withdrawn_once_its_condition_is_false() {
    let round = "when: '!happened(shop.paid)', do: [{ email: { MAIL Again } }]";
    for rounds in [
        format!("repeat: [{{ every: 1h, at_most: 1, {round} }}]"),
        format!("remind: [{{ before: \"timestamp('2026-01-06T22:00:00Z')\", by: 24h, {round} }}]"),
    ] {
        let journey = journey("{ to: reminded, after: 9d }", "")
            .replace("stage: waiting,", &format!("stage: waiting, {rounds},"));
        assert_sent(&journey, "{ signal: shop.paid }", "");
        assert_sent(&journey, "{ signal: shop.viewed }", "Again");
    }
}

#[test]
fn a_reminder_that_is_created_after_its_timeout_can_be_answered_too() {
    let with_coupon = journey(
        &PAYMENT_OR_TIMEOUT.replace("reminded", "fetching"),
        "  - stage: fetching
    enter: [{ call: { to: coupons, await: coupon } }]
    transitions: [{ to: reminded, when: action.coupon.status == 'done' }]",
    );
    let result = "{ result: { action: coupon, is: done } }";
    assert_sent(&with_coupon, &format!("{{ signal: shop.paid }}, {result}"), "");
    assert_sent(&with_coupon, &format!("{result}, {{ signal: shop.paid }}"), "");
    assert_sent(&with_coupon, result, "Reminder");

    let named = "{ signal: crm.updated, attributes: { name: Ann } }";
    let waits_for_condition =
        journey(&PAYMENT_OR_TIMEOUT.replace("1h", "1h, when: has(customer.name)"), "");
    assert_sent(&waits_for_condition, &format!("{named}, {{ signal: shop.paid }}"), "");
    assert_sent(&waits_for_condition, named, "Reminder");

    let lacks_value = journey(PAYMENT_OR_TIMEOUT, "").replace("Reminder", "'{{ customer.name }}'");
    for (steps, sent) in
        [(format!("{{ signal: shop.paid }}, {named}"), ""), (named.to_owned(), "Ann")]
    {
        let steps = format!(
            "{{ signal: shop.filled }}, {{ after: 90m, expect: {{ incident: name }} }}, {steps},
             {{ after: 10h, expect: {{ sent: [{sent}] }} }}"
        );
        assert_passes(&lacks_value, "", &steps);
    }
}

#[test]
fn a_message_after_a_setback_is_a_demand_but_a_thank_you_is_not() {
    let journey = "journey: j
entry: [{ on: [invoice.overdue, invoice.updated] }]
stages:
  - stage: open
    enter: [{ email: { MAIL Notice } }]
    transitions: [{ to: closed, on: [invoice.paid, invoice.failed] }]
  - { stage: closed, end: closed }";
    for (entry, next, sent) in [
        ("invoice.overdue", "invoice.paid", ""),
        ("invoice.updated, data: { Status: PAST_DUE }", "invoice.paid", ""),
        ("invoice.updated, data: { Status: sent }", "invoice.paid", "Notice"),
        ("invoice.updated, data: { status: due }", "invoice.paid", "Notice"),
        ("invoice.updated, data: { status: dismissed }", "invoice.paid", "Notice"),
        ("invoice.updated, data: { status: PaymentFailed }", "invoice.paid", ""),
        ("invoice.overdue", "invoice.failed", "Notice"),
    ] {
        let steps = format!(
            "{{ signal: {entry} }}, {{ after: 1h, signal: {next} }}, {{ after: 11h, expect: {{ sent: [{sent}] }} }}"
        );
        assert_passes(journey, "", &steps);
    }
}

#[test]
fn a_demand_survives_a_migration_a_merge_and_an_import() {
    let running =
        |text: String| text.replace("end: reminded", "transitions: [{ to: bought, after: 9d }]");
    let old = running(journey(PAYMENT_OR_TIMEOUT, ""));
    let new =
        running(journey(&format!("{{ to: bought, on: shop.gifted }}, {PAYMENT_OR_TIMEOUT}"), ""))
            .replace("waiting", "open");
    let tests = format!(
        "contact: {{ quiet: [{{ of: email, from: '21:00', to: '08:00', zone: UTC }}] }}
identity: {{ names: [user, email] }}
versions: {{ old: {old:?} }}
tests:
  - test: the new version's rules decide
    version: old
    START
      - migrate: {{ stages: {{ waiting: open }} }}
      - {{ signal: shop.gifted, expect: {{ withdrawn: [Reminder] }} }}
  - test: a payment under another identifier counts once they are linked
    START
      - {{ signal: shop.paid, customer: {{ user: u1 }} }}
      - {{ link: {{ user: u1 }}, expect: {{ withdrawn: [Reminder] }} }}
  - test: an imported payment counts unless it is older than the run
    START
      - {{ history: [{{ signal: shop.paid, time: 2026-01-05T20:00:00Z }}], expect: {{ withdrawn: [] }} }}
      - {{ history: [{{ signal: shop.paid, time: 2026-01-05T22:15:00Z }}], expect: {{ withdrawn: [Reminder] }} }}",
        old = expand(&old)
    );
    let start = "start: 2026-01-05T21:00:00Z
    customer: { email: ann@x.test }
    steps:
      - signal: shop.filled
      - after: 90m";
    let report = testfile::run(&tests.replace("START", start), &compile(&expand(&new)));
    let report = report.expect("a test file");
    assert!(report.passed(), "{report:#?}");
}

#[test]
fn an_accounts_payment_withdraws_the_reminder_that_its_members_wait_for() {
    let to_members = "to: { members: all }, text: t, subject:";
    let journey = journey(PAYMENT_OR_TIMEOUT, "").replace("MAIL", to_members);
    for (kind, sent) in [("shop.paid", ""), ("shop.viewed", "Reminder")] {
        let steps = format!(
            "{{ signal: team.joined, member_of: [{{ account_id: acme }}] }},
             {{ signal: shop.filled, customer: {{ account_id: acme }} }},
             {{ after: 90m, signal: {kind}, customer: {{ account_id: acme }} }},
             {{ after: 10h, expect: {{ sent: [{sent}] }} }}"
        );
        assert_passes(&journey, "", &steps);
    }

    // The account's execution leaves memory after a week.
    let mut world = World::new(&[&journey]);
    world.simulation.use_outbox(ContactPolicy::default());
    world.step("0s", "shop.filled");
    world.simulation.advance(at("7d"));
    assert!(world.execution().is_unsettled());
    world.simulation.advance(at("8d"));
    assert!(!world.execution().is_unsettled());
}

#[test]
fn the_upgrade_check_can_tell_which_journeys_may_have_demands() {
    let has_demands = |text: String| compile(&expand(&text)).may_have_demands();
    let delay = journey("{ to: reminded, after: 1h }", "");
    assert!(has_demands(journey(PAYMENT_OR_TIMEOUT, "")));
    assert!(has_demands(format!("{delay}exit: [{{ on: shop.paid }}]")));
    assert!(!has_demands(delay));

    let on_signal = journey("{ to: reminded, on: shop.paid }", "");
    assert!(has_demands(on_signal.replace("shop.paid", "shop.failed")));
    assert!(!has_demands(on_signal));
}

#[test]
fn only_reminders_that_fall_due_after_the_upgrade_are_withdrawn() {
    let text = journey(PAYMENT_OR_TIMEOUT, "")
        .replace("MAIL", "to: ann@x.test, internal: false, text: t, subject:");
    let answered = "withdrawn: the customer has acted in the meantime (shop.paid)";
    for (level, reason) in [(OLDEST_LEVEL, None), (NEWEST_LEVEL, Some(answered))] {
        let mut simulation = World::new(&[&text]).simulation;
        let quiet = "quiet: [{ of: email, from: '06:00', to: '18:00', zone: UTC }]";
        simulation.use_outbox(ContactPolicy::read(quiet).expect("a policy"));
        simulation.set_level(level);
        simulation.advance(at("0s"));
        simulation.signal(&signal("shop.filled", "1", at("0s")));
        simulation.advance(at("2h"));

        simulation.set_level(NEWEST_LEVEL);
        simulation.signal(&signal("shop.paid", "2", at("2h")));
        simulation.advance(at("1d"));
        let reasons = Vec::from_iter(simulation.messages().iter().map(|m| m.withdrawn.as_deref()));
        assert_eq!(reasons, [reason], "level {level}");
    }
}
