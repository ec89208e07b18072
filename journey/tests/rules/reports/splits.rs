//! Split stages: group assignment, sticky groups, counting and compile errors.

use crate::helper::{at, compile, problems, signal};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::draw::{draw, is_in_share};
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::executions::decide::Moment;
use sojourn_journey::executions::enter::enter;
use sojourn_journey::executions::event::EventKind;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::language::changes::diff_versions;
use sojourn_journey::language::graph::mermaid;
use sojourn_journey::testing::testfile;

fn journey(groups: &str) -> String {
    format!(
        "journey: trial
goal: {{ stage: paid, within: 14d }}
entry: [{{ on: a.start }}]
stages:
  - {{ stage: choose, split: {{ name: offer, groups: [{groups}] }} }}
  - {{ stage: offered, enter: [log: offer], transitions: [{{ to: paid, on: a.paid }}] }}
  - {{ stage: waiting, transitions: [{{ to: paid, on: a.paid }}] }}
  - {{ stage: paid, end: converted }}
"
    )
}

fn journey_with_shares(control: &str, discount: &str) -> String {
    journey(&format!(
        "{{ group: control, share: {control}, to: waiting, holdout: true }}, {{ group: discount, share: {discount}, to: offered }}"
    ))
}

fn journey_with_metrics(metrics: &str) -> String {
    journey_with_shares("50", "50").replace("groups:", &format!("metrics: [{metrics}], groups:"))
}

fn key(value: &str) -> Identifier {
    Identifier::new("crm_id", value).expect("an identifier")
}

/// Starts a run. Returns the stage in which the customer ends up, and whether the run counts in the
/// experiment.
fn start(text: &str, customer: &mut Customer, history: bool) -> (String, bool) {
    let entry = signal("a.start", "1", at("0s"));
    let moment = Moment { history, ..Moment::for_signal(&entry, at("0s")) };
    let events = enter(&compile(text), 1, customer, &entry, None, 1, moment);
    for event in &events {
        customer.apply_event("trial", None, 1, event);
    }
    let assigned = events.iter().filter(|e| matches!(e.what, EventKind::Assigned(_)));
    assert_eq!(assigned.count(), 1);
    let state = Execution::replay(&events).expect("it starts");
    (state.visit.stage, !state.experiments.is_empty())
}

#[test]
fn a_customers_hash_bucket_selects_the_group_by_cumulative_share() {
    assert_eq!(draw("default", "trial", "offer", &key("4711")), 4808);
    for (control, discount, stage) in [("48.08", "51.92", "offered"), ("48.09", "51.91", "waiting")]
    {
        let mut customer = Customer::new(key("4711"));
        let found = start(&journey_with_shares(control, discount), &mut customer, false);
        assert_eq!(found, (stage.to_owned(), true));
    }
}

#[test]
fn a_customer_stays_in_their_split_group_until_it_closes_and_is_counted_once() {
    let mut customer = Customer::new(key("4711"));
    for (control, discount, history, stage, counted) in [
        ("50", "50", true, "waiting", false),
        ("10", "90", false, "waiting", true),
        ("10", "90", false, "waiting", false),
        ("0", "100", false, "offered", false),
        ("50", "50", false, "offered", false),
    ] {
        let found = start(&journey_with_shares(control, discount), &mut customer, history);
        assert_eq!(found, (stage.to_owned(), counted), "{control} to {discount}");
    }
}

#[test]
fn a_rollout_only_adds_customers_and_is_independent_of_splits() {
    let keys: Vec<Identifier> = (0..4_000).map(|n| key(&n.to_string())).collect();
    let gets = |key: &Identifier, percent| is_in_share("default", "trial", 2, key, percent);
    assert!(keys.iter().all(|key| !gets(key, 0) && gets(key, 100)));
    let early: Vec<&Identifier> = keys.iter().filter(|key| gets(key, 25)).collect();
    assert!((900..1_100).contains(&early.len()), "{}", early.len());
    assert!(early.iter().all(|key| gets(key, 26)));
    let low = early.iter().filter(|key| draw("default", "trial", "offer", key) < 2_500);
    assert!((200..300).contains(&low.count()));
}

#[test]
fn a_test_file_can_force_a_split_group() {
    let compiled = compile(&journey_with_shares("20", "80"));
    let run = |group: &str, expect: &str| {
        let steps = format!("[{{ signal: a.start, expect: {{ {expect} }} }}]");
        let test =
            format!("{{ test: t, customer: {{ id: c }}, groups: {{ {group} }}, steps: {steps} }}");
        testfile::run(&format!("tests: [{test}]"), &compiled)
    };
    for (group, expect) in [
        ("offer: control", "stage: waiting, actions: []"),
        ("offer: discount", "stage: offered, actions: [log]"),
    ] {
        assert!(run(group, expect).is_ok_and(|report| report.passed()), "{group}");
    }
    for (group, words) in
        [("offer: contrl", "control, discount"), ("ofer: control", "no split `ofer`")]
    {
        let problem = run(group, "stage: waiting").expect_err("it is refused");
        assert!(problem.message.contains(words), "{problem}");
    }
}

#[test]
fn invalid_splits_and_metrics_are_reported() {
    let good = journey_with_shares("20", "80");
    assert_eq!(problems(&good), "");
    let second = "  - { stage: again, split: { name: offer, groups: [{ group: a, share: 50, to: paid }, { group: b, share: 50, to: paid }] } }\n";
    let revenue = "{ title: Revenue, on: shop.paid, sum: signal.data.amount, within: 14d }";
    let changed = |from: &str, to: &str| journey_with_metrics(&revenue.replace(from, to));
    assert_eq!(problems(&journey_with_metrics(revenue)), "");

    for (text, words) in [
        (changed("signal.data", "customer"), "only `signal`"),
        (changed("sum: signal.data", "where: shop.order"), "only `signal`"),
        (changed("14d", "0s"), "longer than 0"),
        (changed("14d", "soon"), "not a valid duration"),
        (changed("shop.paid", "[]"), "at least one"),
        (changed("Revenue", "' '"), "needs a title"),
        (changed("within: 14d", "better: less"), "`higher` or `lower`"),
        (journey_with_metrics(&[revenue; 2].join(", ")), "defined twice"),
        (journey_with_metrics(&[revenue; 9].join(", ")), "at most 8"),
        (journey_with_shares("20", "70"), "the shares add up to 90"),
        (journey_with_shares("20%", "80"), "a number from 0 to 100"),
        (journey_with_shares("-20", "120"), "a number from 0 to 100"),
        (journey_with_shares("20.005", "79.995"), "at most two decimals"),
        (journey("{ group: a, share: 100, to: paid }"), "2 to 10 groups"),
        (good.replace("group: discount", "group: control"), "`control` is defined twice"),
        (good.replace("to: offered", "to: offered, holdout: true"), "only one holdout"),
        (good.replace("to: offered", "to: ofered"), "no stage `ofered`"),
        (good.replace("to: offered", "to: choose"), "leads back to itself"),
        (good.replace("choose,", "choose, stalled_after: 1d,"), "cannot have `stalled_after`"),
        (format!("{good}{second}"), "`offer` is defined twice"),
        (
            good.replace("waiting, transitions: [{ to: paid, on: a.paid }]", "waiting, end: lost"),
            "`control` cannot reach the goal",
        ),
    ] {
        let found = problems(&text);
        assert!(found.contains(words), "expected {words:?} in {found:?}");
    }
}

#[test]
fn splits_appear_in_diagrams_and_in_the_changes_between_versions() {
    let old = compile(&journey_with_shares("50", "50"));
    let new = compile(&journey_with_shares("10", "90"));
    assert!(mermaid(&new).contains(r#"s0 -->|"control 10% (holdout)"| s2"#));
    let found = diff_versions(Some(&old), &new);
    let texts: Vec<&str> = found.stages[0].changes.iter().map(|c| c.text.as_str()).collect();
    assert_eq!(texts, ["group `control`: 10% (was: 50%)", "group `discount`: 90% (was: 50%)"]);
}

#[test]
fn a_split_metric_does_not_subscribe_the_journey_to_its_signal() {
    let old = compile(&journey_with_metrics("{ title: Revenue, on: shop.paid, within: 7d }"));
    let new = compile(&journey_with_metrics("{ title: Revenue, on: shop.paid, within: 14d }"));
    assert!(new.measured_signal_types().eq(["shop.paid"]) && !new.uses_signal_type("shop.paid"));
    assert_eq!(
        diff_versions(Some(&old), &new).stages[0].changes[0].text,
        "metric `Revenue`: within 14d (was: within 7d)"
    );
}
