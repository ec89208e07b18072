//! `earlier`, `first_order`, `ignored` and `subscriber` in journeys.

use crate::helper::{World, assert_tests_pass, compile, problems};
use crate::language::purchases::shop_rules;
use sojourn_journey::feature::Feature;

/// Branches on a condition after an order, at once or after a wait.
fn branching(condition: &str, wait: &str) -> String {
    format!(
        "
journey: greeting
entry: [{{ on: shop.order }}]
stages:
  - {{ stage: waiting, transitions: [{{ to: choosing, {wait} }}] }}
  - stage: choosing
    transitions: [{{ to: matches, when: '{condition}' }}, {{ to: other, otherwise: true }}]
  - {{ stage: matches, end: matches }}
  - {{ stage: other, end: other }}
"
    )
}

const AT_ONCE: &str = "otherwise: true";

fn stage_after(journey: &str, steps: &[(&str, &str)]) -> String {
    let mut world = World::new(&[journey]);
    world.simulation.set_purchase_rules(shop_rules());
    for (when, what) in steps {
        world.step(when, what);
    }
    world.execution().visit.stage.clone()
}

#[test]
fn earlier_leaves_out_the_trigger_even_after_a_wait() {
    for wait in [AT_ONCE, "after: 1h"] {
        for (condition, earlier_orders, expected) in [
            ("earlier(shop.order)", &[][..], "other"),
            ("earlier(shop.order)", &["0d"], "matches"),
            ("earlier(shop.order, 30d)", &[], "other"),
            ("earlier(shop.order, 30d)", &["0d"], "other"),
            ("earlier(shop.order, 30d)", &["0d", "50d"], "other"),
            ("earlier(shop.order, 30d)", &["0d", "80d"], "matches"),
            ("earlier(shop.order, 30d)", &["0d", "50d", "80d"], "matches"),
        ] {
            let mut steps = Vec::from_iter(earlier_orders.iter().map(|when| (*when, "shop.order")));
            steps.extend([("100d", "shop.order"), ("101d", "wait")]);
            let stage = stage_after(&branching(condition, wait), &steps);
            assert_eq!(stage, expected, "{condition}, {wait}, {earlier_orders:?}");
        }
    }
}

#[test]
fn earlier_counts_another_signal_of_the_same_instant() {
    let twice = [("0s", "shop.order"), ("0s", "shop.order")];
    assert_eq!(stage_after(&branching("earlier(shop.order)", AT_ONCE), &twice), "matches");

    let of_another_type = [("0s", "web.seen"), ("0s", "shop.order")];
    assert_eq!(stage_after(&branching("earlier(web.seen)", AT_ONCE), &of_another_type), "matches");
}

#[test]
fn earlier_leaves_out_the_signal_that_ended_a_wait_or_meets_an_entry_rule() {
    let journey = branching("earlier(web.seen)", "on: web.seen");
    assert_eq!(stage_after(&journey, &[("0s", "shop.order"), ("1h", "web.seen")]), "other");

    let journey = "
journey: again
entry: [{ on: web.seen, when: 'earlier(web.seen, 1d)' }]
stages: [{ stage: back, end: neutral }]
";
    let mut world = World::new(&[journey]);
    let answers = ["0d", "2d", "50h"].map(|when| world.step(when, "web.seen").0);
    assert_eq!(answers.map(|answer| answer.contains("started")), [false, false, true]);
}

#[test]
fn a_first_order_is_one_that_no_other_order_precedes() {
    let one = r#"shop.order {"id": 1, "total": 5}"#;
    let two = r#"shop.order {"id": 2, "total": 5}"#;
    let cancelled = r#"shop.cancelled {"id": 1}"#;
    for (wait, steps, expected) in [
        (AT_ONCE, &[("0d", one)][..], "matches"),
        (AT_ONCE, &[("0d", one), ("1d", two)], "other"),
        (AT_ONCE, &[("0d", one), ("0d", two)], "other"),
        (AT_ONCE, &[("0d", one), ("1d", one)], "matches"),
        (AT_ONCE, &[("0d", one), ("1h", cancelled), ("1d", two)], "matches"),
        (
            "after: 2d",
            &[("0d", one), ("3d", two), ("4d", r#"shop.cancelled {"id": 2}"#), ("6d", "wait")],
            "other",
        ),
        ("after: 2d", &[("0d", one), ("1d", two), ("3d", "wait")], "matches"),
        ("after: 2d", &[("0d", one), ("3d", two), ("6d", "wait")], "other"),
    ] {
        assert_eq!(stage_after(&branching("first_order()", wait), steps), expected, "{steps:?}");
    }
}

#[test]
fn an_imported_or_merged_order_comes_first() {
    let tests = r#"
purchases: { on: shop.order, amount: signal.data.total, once_per: signal.data.id }
identity: { names: [user, email] }
tests:
  - test: imported
    customer: { email: ada@example.com }
    steps:
      - history: [{ signal: shop.order, time: "2020-01-01T10:00:00Z", data: { id: 1, total: 5 } }]
      - { signal: shop.order, data: { id: 2, total: 5 }, expect: { stage: other } }
  - test: merged
    customer: { email: ada@example.com }
    steps:
      - { signal: shop.order, customer: { user: u-1 }, data: { id: 1, total: 5 } }
      - { signal: crm.updated, attributes: { name: Ada } }
      - { link: { user: u-1 } }
      - { after: 1d, signal: shop.order, data: { id: 2, total: 5 }, expect: { stage: other } }
"#;
    for condition in ["first_order()", "!earlier(shop.order)"] {
        assert_tests_pass(&branching(condition, AT_ONCE), tests);
    }
}

#[test]
fn a_branch_can_count_the_orders_of_a_period() {
    let journey = branching("purchases.count(30d) >= 2", AT_ONCE);
    let orders = [r#"shop.order {"id": 1}"#, r#"shop.order {"id": 2}"#];
    assert_eq!(stage_after(&journey, &[("0d", orders[0]), ("29d", orders[1])]), "matches");
    assert_eq!(stage_after(&journey, &[("0d", orders[0]), ("31d", orders[1])]), "other");
}

#[test]
fn only_a_reader_who_could_have_clicked_has_ignored_an_email() {
    let tracked = r#"email.sent {"tracked": true}"#;
    let journey = branching("ignored(email.clicked, 30d)", AT_ONCE);
    for (before, expected) in [
        (&[][..], "other"),
        (&[("40d", tracked)], "matches"),
        (&[("1d", tracked)], "other"),
        (&[("40d", r#"email.sent {"tracked": false}"#)], "other"),
        (&[("40d", r#"email.sent {"tracked": true, "clickable": false}"#)], "other"),
        (&[("40d", tracked), ("41d", "email.clicked")], "other"),
        (&[("40d", tracked), ("41d", "email.bounced")], "other"),
        (&[("40d", tracked), ("41d", "email.tracking.declined")], "other"),
    ] {
        let steps = [before, &[("50d", "shop.order")]].concat();
        assert_eq!(stage_after(&journey, &steps), expected, "{before:?}");
    }
}

#[test]
fn a_subscriber_has_agreed_and_not_left() {
    let tests = "
tests:
  - test: never asked, subscribed, and unsubscribed
    customer: { email: ada@example.com }
    steps:
      - { signal: shop.order, expect: { stage: other } }
      - { after: 1h, signal: email.subscribed }
      - { signal: shop.order, expect: { stage: matches } }
      - { after: 1h, signal: email.unsubscribed }
      - { signal: shop.order, expect: { stage: other } }
";
    assert_tests_pass(&branching("subscriber()", AT_ONCE), tests);
}

#[test]
fn the_functions_need_the_newest_level_and_the_right_arguments() {
    for condition in [
        "earlier(a.b)",
        "first_order()",
        "ignored(email.opened)",
        "subscriber()",
        "purchases.count(1d) > 0",
    ] {
        let features = &compile(&branching(condition, AT_ONCE)).features;
        assert!(features.contains(&Feature::CustomerConditions), "{condition}");
    }
    for (condition, expected) in [
        ("ignored(email.sent)", "expected `email.clicked` or `email.opened`"),
        ("first_order(1)", "takes no arguments"),
        ("earlier(a.b, signal.data.c)", "only an audience can use"),
    ] {
        let found = problems(&branching(condition, AT_ONCE));
        assert!(found.contains(expected), "{found}");
    }
}
