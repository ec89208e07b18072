//! The actions and messages of a stage that catching up enters and leaves in one decision.

use super::SUBSCRIPTION_JOURNEY;
use super::script::{journey, run, run_in};
use crate::helper::World;
use sojourn_journey::feature::OLDEST_LEVEL;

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

/// A journey that sends `demand` after a failed payment, and `thanks` once the condition holds.
pub(super) fn dunning_until(condition: &str) -> String {
    let variable = "variables: { paid: { on: $paid, from: signal.data.n > 0 } }";
    let transition = format!("when: {condition}, do: [{{ email: {{ MAIL thanks }} }}]");
    let rules = SUBSCRIPTION_JOURNEY.replace("on: $paid", &transition);
    journey(&format!("{variable}{rules}"))
}

#[test]
fn a_stage_passed_while_catching_up_creates_the_same_actions_as_in_event_order() {
    let places = |script| {
        let world = run(&journey(NOTIFYING_ORDER), script).world;
        Vec::from_iter(world.simulation.actions().iter().map(|made| made.action.place.clone()))
    };
    let in_order = places("placed1 paid2 shipped3");
    assert_eq!(in_order.len(), 7);
    assert_eq!(places("shipped3 paid2 placed1"), in_order);
}

#[test]
fn a_stage_passed_while_catching_up_sends_its_messages_unless_they_are_tied_to_it() {
    for (subject, options, expected) in [
        ("paid", "required: false", "paying paid shipping shipped"),
        ("paid", "only_in_stage: true", "paying shipping shipped"),
        ("paid", "only_in_stage: false", "paying paid shipping shipped"),
        ("paid", "required: true", "paying paid shipping shipped"),
        ("paid", "required: true, only_in_stage: true", "paying shipping shipped"),
        ("paying", "only_in_stage: false", "paying paid shipping shipped"),
        ("paying", "required: true", "paying paid shipping shipped"),
        ("paying", "required: true, only_in_stage: true", "paid shipping shipped"),
        ("shipping", "required: true, only_in_stage: true", "paying paid shipping shipped"),
    ] {
        let email = format!("MAIL {subject}");
        let journey = journey(&NOTIFYING_ORDER.replace(&email, &format!("{email}, {options}")));
        for script in ["placed1 shipped3 paid2", "placed1 shipped3,device paid2,device merge"] {
            assert_eq!(run(&journey, script).sent_subjects(), expected, "{options}: {script}");
        }
    }
}

#[test]
fn late_signals_that_arrive_in_event_order_mark_no_stage_as_passed_through() {
    let shipped = run(&journey(NOTIFYING_ORDER), "placed1 paid2 shipped3");
    assert_eq!(shipped.sent_subjects(), "paying paid shipping shipped");
}

#[test]
fn a_stage_passed_while_catching_up_and_then_reentered_sends_its_message_once() {
    let failed = run(&journey(SUBSCRIPTION_JOURNEY), "failed3 paid2 failed1 opened0");
    assert_eq!(failed.path(), "active dunning active dunning");
    assert_eq!(failed.sent_subjects(), "demand");

    let messages = failed.world.simulation.messages();
    let reason = messages.iter().find_map(|message| message.withdrawn.as_deref());
    assert_eq!(reason, Some("withdrawn: overtaken by a signal that had already arrived"));
}

#[test]
fn a_stage_left_at_once_because_of_an_early_signals_value_counts_as_passed_through() {
    for (condition, script, expected) in [
        ("$status == 'paid'", "opened0 paid3 failed2", "thanks"),
        ("$status == 'paid'", "opened0 paid1 paid3 failed2", "thanks"),
        ("$key == 'a'", "opened0 paid3,key=a failed2", "thanks"),
        ("vars.paid", "opened0 paid3 failed2", "thanks"),
        ("customer.plan == 'pro'", "opened0 paid3,plan=pro failed2", "thanks"),
        ("customer.plan != 'free'", "opened0 paid3,plan=pro failed2,plan=free", "thanks"),
        ("happened($paid)", "opened0 paid3 failed2", "thanks"),
        ("has_tag('vip')", "opened0 paid3,tag=vip failed2,tag=late", "thanks"),
        ("has_tag('vip')", "opened0 paid3,tag=vip paid4,tag=payer failed2", "thanks"),
        (
            "has_tag('owes') == false",
            "opened0,tag=owes paid3,untag=owes paid4,tag=a failed2",
            "thanks",
        ),
        ("has_tag('vip')", "opened0 paid3,tag=vip paid4,untag=vip paid5,tag=vip failed2", "thanks"),
        ("has_tag('vip')", "opened0 paid5,tag=vip paid3,untag=vip failed2", "thanks"),
        ("has_tag('owes') == false", "opened0 paid3,untag=owes failed2,tag=owes", "thanks"),
        ("has_tag('a') || customer.plan == 'b'", "opened0 paid3,untag=a,plan=b failed2", "thanks"),
        ("has(customer.tags)", "opened0 paid3,tags=vip paid4,tag=buyer failed2", "thanks"),
        ("size(customer.tags) == 0", "opened0,tag=owes paid3,tags= failed2", "thanks"),
        // The condition was already true, so the true order sends both messages too.
        ("has_tag('owes') == false", "opened0 paid3,untag=owes failed2", "demand thanks"),
        (
            "has_tag('owes') == false",
            "opened0 paid3,tags=owes paid4,untag=owes failed2",
            "demand thanks",
        ),
        ("has_tag('vip')", "opened0 paid3,tag=vip failed2,tag=vip", "demand thanks"),
        ("has_tag('vip')", "opened0 paid3,tag=vip failed2,tags=vip", "demand thanks"),
        (
            "has_tag('owes') == false",
            "opened0,tag=a paid3,untag=owes failed2,untag=owes",
            "demand thanks",
        ),
        ("has_tag('vip')", "opened0,tag=vip paid3,tag=payer failed2", "demand thanks"),
        ("has_tag('vip')", "opened0 paid3,tag=payer failed2,tag=vip", "demand thanks"),
        ("$key == 'a'", "opened0,key=a paid3,key=a failed2", "demand thanks"),
        ("customer.plan == 'pro'", "opened0 paid3,plan=pro failed2,plan=pro", "demand thanks"),
        ("happened($paid)", "opened0 paid1 paid3 failed2", "demand thanks"),
    ] {
        let paid = run(&dunning_until(condition), script);
        assert_eq!(paid.sent_subjects(), expected, "{condition}: {script}");
    }
}

#[test]
fn an_early_signals_tags_still_count_after_a_user_or_an_import_changes_an_edited_list() {
    for (script, expected) in [
        ("opened0 paid3,tags=vip tagged4,tag=buyer failed2", "thanks"),
        ("opened0 tagged4,tag=buyer paid3,tags=vip failed2", "thanks"),
        ("opened0 paid3,tags=vip paid4,untag=vip paid5,tag=vip failed2", "thanks"),
        ("opened0 paid3,tags=vip paid4,tag=buyer uploaded5,tags=vip failed2", "thanks"),
        ("opened0 paid3,tags=vip paid4,tag=buyer tagged5,tag=vip failed2", "thanks"),
        ("opened0 paid3,tag=vip uploaded5,tags=vip failed2", "thanks"),
        ("opened0 uploaded5,tags=vip paid3,tag=vip failed2", "thanks"),
        // No signal that can be offered has added `vip`.
        ("opened0 paid3,tags=buyer tagged4,tag=vip failed2", "demand thanks"),
        ("opened0,tag=vip uploaded5,tags=vip paid3,tag=buyer failed2", "demand thanks"),
        ("opened0,tag=vip uploaded5,tags=vip paid6,tag=buyer failed2", "demand thanks"),
    ] {
        let paid = run(&dunning_until("has_tag('vip')"), script);
        assert_eq!(paid.sent_subjects(), expected, "{script}");
    }
}

#[test]
fn an_early_signals_tag_counts_after_a_merge_a_hold_or_a_migration_but_not_as_history() {
    let dunning = dunning_until("has_tag('vip')");
    for (script, expected) in [
        ("opened0 paid3,tag=vip,device merge failed2", "thanks"),
        ("opened0,tag=vip paid3,tag=buyer,device merge failed2", "demand thanks"),
        ("opened0,tag=vip paid3,tags=buyer,device merge tagged4,tag=x failed2", "demand thanks"),
        ("opened0 hold paid3,tag=vip failed2 resume", "thanks"),
        ("opened0 paid3,tag=vip,imported failed2", "demand thanks"),
    ] {
        assert_eq!(run(&dunning, script).sent_subjects(), expected, "{script}");
    }

    let before = run(&dunning_until("has_tag('vip') == true"), "opened0 paid3,tag=vip");
    assert_eq!(before.migrate_to(&dunning).then("failed2").sent_subjects(), "thanks");
}

#[test]
fn an_early_value_that_moves_a_run_out_of_its_first_stage_withdraws_that_stages_message() {
    for (lookback, condition) in [
        ("", "$status == 'paid'"),
        ("lookback: 1d", "$status == 'paid'"),
        ("", "customer.plan == 'pro'"),
        ("", "happened($paid)"),
    ] {
        let dunning = journey(&format!(
            "{lookback}
entry: [{{ on: $failed }}]
stages:
  - stage: dunning
    enter: [{{ email: {{ MAIL demand }} }}]
    transitions: [{{ to: paid, when: {condition} }}]
  - {{ stage: paid, enter: [{{ email: {{ MAIL thanks }} }}], end: converted }}"
        ));
        let paid = run(&dunning, "paid3,plan=pro failed1 failed2");
        assert_eq!(paid.path(), "dunning paid", "{lookback} {condition}");
        assert_eq!(paid.sent_subjects(), "thanks", "{lookback} {condition}");
        assert!(paid.then("failed4").path().contains("| dunning"), "{lookback} {condition}");
    }
}

#[test]
fn a_branching_stage_sends_its_message_even_if_the_attribute_it_tests_arrived_early() {
    let welcome = journey(
        "entry: [{ on: $opened }]
stages:
  - stage: new
    enter: [{ email: { MAIL welcome } }]
    transitions: [{ to: pro, when: customer.plan == 'pro' }, { to: free, otherwise: true }]
  - { stage: pro }
  - { stage: free }",
    );
    assert_eq!(run(&welcome, "synced2,plan=pro opened1").sent_subjects(), "welcome");
}

#[test]
fn a_required_leave_message_is_withdrawn_only_if_catching_up_passes_the_next_stage() {
    let leave =
        "stage: active, leave: [{ email: { MAIL notice, required: true, only_in_stage: true } }],";
    let journey = journey(&SUBSCRIPTION_JOURNEY.replace("stage: active,", leave));
    assert_eq!(run(&journey, "opened0 paid2 failed1").sent_subjects(), "");
    assert_eq!(run(&journey, "opened0 failed1 paid2").sent_subjects(), "notice demand");
}

#[test]
fn a_passed_stage_sends_its_welcome_but_not_its_request_for_payment() {
    for (email, expected) in [
        ("Welcome", "Welcome"),
        ("Thanks for your payment details", "Thanks for your payment details"),
        ("Your Apple Pay receipt", "Your Apple Pay receipt"),
        ("'Order {{ customer.due | default: 1 }}'", "Order 1"),
        ("Please pay, required: true", ""),
        ("payment_reminder", ""),
        ("Verify your address", ""),
        ("Complete your purchase", ""),
        ("Your order is complete", "Your order is complete"),
        ("Zahlungserinnerung", ""),
        ("Ihre Rechnung ist FÄLLIG", ""),
        ("Bestellbestätigung", "Bestellbestätigung"),
        ("Merci de régler votre facture", ""),
        ("Merci pour votre commande", "Merci pour votre commande"),
        ("Prosimy o wpłatę", ""),
        ("お支払いください", ""),
        ("Bienvenida y recordatorio", "Bienvenida y recordatorio"),
        ("Please pay, only_in_stage: false", "Please pay"),
    ] {
        let order = journey(&format!(
            "entry: [{{ on: $placed }}]
stages:
  - stage: placed
    enter: [{{ email: {{ MAIL {email} }} }}]
    transitions: [{{ to: paid, on: $paid }}, {{ to: lost, after: 3d }}]
  - {{ stage: paid, end: converted }}
  - {{ stage: lost, end: lost }}"
        ));
        assert_eq!(run(&order, "paid2 placed1").sent_subjects(), expected, "{email}");
    }
}

#[test]
fn a_passed_stage_withdraws_what_a_setback_has_caused_whatever_its_name() {
    let subscription = SUBSCRIPTION_JOURNEY.replace("demand", "Zahlung, required: true");
    let by_value = subscription.replace("on: $paid", "when: $status == 'paid'");
    for rules in [subscription, by_value] {
        assert_eq!(run(&journey(&rules), "opened0 paid2 failed1").sent_subjects(), "", "{rules}");
        assert_eq!(run(&journey(&rules), "opened0 paid1 failed2").sent_subjects(), "Zahlung");
    }
}

#[test]
fn until_the_upgrade_is_finished_a_passed_stage_withdraws_its_ordinary_messages() {
    let mut world = World::new(&[&journey(NOTIFYING_ORDER)]);
    world.simulation.set_level(OLDEST_LEVEL);
    assert_eq!(run_in(world, "placed1 shipped3 paid2").sent_subjects(), "shipping shipped");
}

#[test]
fn a_payment_that_arrives_before_an_earlier_failure_prevents_the_dunning_email() {
    for script in [
        "opened0 paid2 failed1",
        "opened0 hold paid2 failed1 resume",
        "opened0 pause paid2 failed1 activate",
        "pause opened0 paid2 failed1 activate",
        "opened0 paid2,device failed1,both",
        "opened0 failed1,device paid2 merge",
    ] {
        let paid = run(&journey(SUBSCRIPTION_JOURNEY), script).then("+1m");
        assert_eq!(paid.path(), "active dunning active", "{script}");
        assert_eq!(paid.sent_subjects(), "", "{script}");
    }
}
