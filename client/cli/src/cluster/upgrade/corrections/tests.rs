use super::Correction::*;
use super::*;
use serde_json::json;
use sojourn_journey::language::compile::Journey;

/// The corrections for a journey with these exit rules, and these keys in its first stage.
fn journey_corrections(exits: &str, stage: &str, in_use: bool) -> Vec<Correction> {
    let text = format!(
        "journey: trial\nentry: [{{ joins: leads, per_day: 500 }}]\nexit: [{exits}]\n\
         stages: [{{ stage: open, {stage} }}, {{ stage: done, end: converted }}]"
    );
    let journey = Journey::compile_published(&text).expect("a valid journey").compiled;
    corrections_for_journey(&journey, &text, in_use)
}

const WAIT_FOR_PAYMENT: &str = "transitions: [{ to: done, on: shop.paid }]";

#[test]
fn only_exit_rules_that_behave_differently_after_the_upgrade_are_reported() {
    for (exit, expected) in [
        ("{ when: signal.data.lost == true }", vec![ExitRules]),
        ("{ on: crm.updated, when: signal.data.lost == true }", vec![]),
        ("{ when: customer.lost == true }", vec![]),
        ("{ when: customer.unsubscribed }", vec![ConsentSignals]),
        ("{ on: crm.updated, when: customer.unsubscribed }", vec![]),
        ("{ joins: buyers }", vec![QuietChanges]),
        ("{ leaves: leads }", vec![]),
        ("{ on: crm.closed, outcome: neutral }", vec![NeutralEnds]),
    ] {
        assert_eq!(journey_corrections(exit, WAIT_FOR_PAYMENT, true), expected, "{exit}");
    }
}

#[test]
fn audience_leave_triggers_are_reported_on_transitions_and_on_exits_that_run_leave_actions() {
    let with_actions = format!("leave: [{{ log: left }}], {WAIT_FOR_PAYMENT}");
    for stage in [with_actions.as_str(), "transitions: [{ to: done, leaves: active }]"] {
        assert_eq!(journey_corrections("{ leaves: leads }", stage, true), [QuietChanges]);
    }
}

#[test]
fn the_upgrade_check_reports_subscribe_links_and_only_in_stage_on_leave_emails() {
    for (place, keys, expected) in [
        ("leave", "text: Hi, only_in_stage: true", vec![MessagesBetweenStages]),
        ("leave", "text: Hi, only_in_stage: false", vec![MessagesBetweenStages]),
        ("enter", "text: Hi, only_in_stage: false", vec![]),
        ("enter", "text: '[Confirm](subscribe:news)'", vec![ConfirmationEmails]),
        ("enter", "text: '[Leave](unsubscribe:)'", vec![]),
    ] {
        let email = format!("email: {{ to: ann@example.org, subject: Hi, {keys} }}");
        let stage = format!("{place}: [{{ {email} }}], {WAIT_FOR_PAYMENT}");
        assert_eq!(journey_corrections("{ on: crm.closed }", &stage, true), expected, "{stage}");
    }
}

#[test]
fn an_unused_journey_version_is_flagged_only_for_corrections_that_affect_analytics() {
    let exit = "{ joins: buyers, outcome: neutral }";
    assert_eq!(journey_corrections(exit, WAIT_FOR_PAYMENT, false), [NeutralEnds]);
}

#[test]
fn only_cards_whose_figures_can_change_are_reported() {
    let neutral_journeys = BTreeSet::from(["trial".to_owned()]);
    for (card, expected) in [
        (json!({ "type": "funnel", "split": "event.campaign" }), vec![SplitFunnels]),
        (json!({ "type": "funnel", "split": "vars.plan", "split_at": 1 }), vec![SplitFunnels]),
        (json!({ "type": "funnel", "split": "event.campaign", "split_at": 2 }), vec![]),
        (json!({ "type": "funnel", "split": "event.campaign", "split_at": "last" }), vec![]),
        (json!({ "type": "funnel", "split": "customer.country" }), vec![]),
        (json!({ "type": "bar", "split": "event.campaign" }), vec![]),
        (json!({ "type": "funnel", "stages_of": "trial" }), vec![NeutralEnds]),
        (json!({ "type": "funnel", "stages_of": "cart" }), vec![]),
        (json!({ "stages_of": "trial", "metric": "conversion" }), vec![]),
        (
            json!({ "stages_of": "trial", "terms": { "gone": { "metric": "drop_offs" } } }),
            vec![NeutralEnds],
        ),
        (json!({ "type": "emails" }), vec![EmailRates]),
        (json!({ "messages": true, "where": { "event.opened": false } }), vec![EmailRates]),
        (json!({ "variable": "event.opened" }), vec![]),
    ] {
        assert_eq!(corrections_for_card(&card, &neutral_journeys), expected, "{card}");
    }
}

#[test]
fn only_saved_views_whose_figures_can_change_are_reported() {
    let neutral_journeys = BTreeSet::from(["trial".to_owned()]);
    for (address, expected) in [
        ("/paths#view=funnel&funnel=%7B%22split%22:%22event.campaign%22%7D", vec![SplitFunnels]),
        ("/paths#view=funnel&funnel=%7B%22split%22:%22customer.city%22%7D", vec![]),
        ("/paths#view=funnel&funnel=7", vec![]),
        ("/paths#stages=trial&view=funnel", vec![NeutralEnds]),
        ("/paths#stages=trial&view=figures&figure=ends", vec![NeutralEnds]),
        ("/paths#stages=cart&view=figures&figure=ends", vec![]),
        ("/records#stages=trial&only=%7B%22funnel%22:%7B%22lost%22:1%7D%7D", vec![NeutralEnds]),
        ("/paths#messages=yes&view=figures&rows=event.opened", vec![EmailRates]),
        ("/paths", vec![MergedRepeats]),
        ("/paths#stages=trial", vec![NeutralEnds, MergedRepeats]),
        ("/paths#view=flow&repeats=yes", vec![]),
        ("/paths#of=checkout&view=flow&repeats=yes", vec![MergedRepeats]),
        ("/executions#journey=trial", vec![]),
    ] {
        assert_eq!(corrections_for_view(address, &neutral_journeys), expected, "{address}");
    }
}

#[test]
fn a_journey_with_reorder_within_is_reported_under_the_corrections_to_catching_up() {
    let with_total = "reorder_within: 3d\nvariables: { n: { on: shop.paid, from: '(has(vars.n) ? vars.n : 0) + 1' } }";
    for (keys, action, expected) in [
        ("", "webhook: { to: crm, await: reply }", vec![]),
        ("reorder_within: 3d", "webhook: { to: crm }", vec![SameSecond]),
        ("reorder_within: 3d", "task: { to: sales, title: Call, await: reply }", vec![SameSecond]),
        (
            "reorder_within: 3d",
            "webhook: { to: crm, await: reply }",
            vec![SameSecond, AwaitedActions],
        ),
        (with_total, "log: hi", vec![SameSecond, Totals]),
    ] {
        let text = format!(
            "journey: j\n{keys}\nentry: [{{ on: shop.paid }}]\nstages: [{{ stage: open, enter: [{{ {action} }}] }}]"
        );
        let journey = Journey::compile_published(&text).expect("a valid journey").compiled;
        assert_eq!(corrections_for_journey(&journey, &text, true), expected, "{text}");
        assert!(expected.iter().all(|correction| correction.level() == 12));
    }
    assert_eq!([JoinedAccounts.level(), MergedRepeats.level()], [11, 11]);
}

#[test]
fn a_journey_with_a_key_that_emails_used_to_ignore_is_reported() {
    for (keys, expected) in [("", vec![]), (", bcc: books@example.org", vec![EmailExtras])] {
        let email =
            format!("to: '{{{{ customer.email }}}}', template: receipt, required: true{keys}");
        let stage = format!("enter: [{{ email: {{ {email} }} }}], {WAIT_FOR_PAYMENT}");
        assert_eq!(journey_corrections("", &stage, true), expected, "{keys}");
    }
}

#[test]
fn a_journey_that_uses_a_name_with_a_new_meaning_is_reported() {
    for (to, awaited, expected) in [
        ("accounts", "shop.paid", vec![AccountSignals]),
        ("account_id=acme", "shop.paid", vec![]),
        ("account_id=acme", "email.replied", vec![EmailSignalTypes]),
    ] {
        let stage = format!(
            "enter: [{{ signal: {{ to: '{to}', type: app.used }} }}], transitions: [{{ to: done, on: {awaited} }}]"
        );
        assert_eq!(journey_corrections("", &stage, true), expected, "{stage}");
    }
}

#[test]
fn integrations_that_merge_contacts_or_report_deliveries_are_reported() {
    for (name, expected) in [
        ("hubspot", vec![JoinedAccounts]),
        ("stripe", vec![]),
        ("postmark", vec![DeliveryFailures]),
        ("calendly", vec![]),
    ] {
        let preset = Some(v1::Preset { name: name.to_owned(), ..Default::default() });
        let integration = v1::Integration { preset, incoming: true, ..Default::default() };
        assert_eq!(corrections_for_integration(&integration), expected, "{name}");
    }
}

#[test]
fn only_unfinished_broadcasts_are_reported() {
    for (state, expected) in [
        (v1::BroadcastState::Scheduled, Some(LongBroadcasts)),
        (v1::BroadcastState::Paused, Some(LongBroadcasts)),
        (v1::BroadcastState::Sent, None),
        (v1::BroadcastState::Dropped, None),
    ] {
        let broadcast = v1::Broadcast { state: state.into(), ..Default::default() };
        assert_eq!(correction_for_broadcast(&broadcast), expected, "{state:?}");
    }
}
