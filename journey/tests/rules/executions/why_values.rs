//! The values that `why` shows beside each condition.

use crate::helper::{World, check};
use sojourn_journey::executions::why::Explanation;
use sojourn_journey::language::expr::{ConditionResult, ObservedValues};

/// Observes a condition for one customer. A second part that is never true keeps the execution in
/// its stage.
fn observed_values(condition: &str) -> ObservedValues {
    let journey = format!(
        "
journey: j
entry: [{{ on: a.start }}]
stages:
  - stage: one
    transitions:
      - to: two
        when: '{condition} && customer.never'
  - {{ stage: two, end: done }}
"
    );
    let mut world = World::new(&[&journey]);
    let attributes = r#"{"status":"paid","padded":"Paid\u0020","code":"5","score":12,"ok":false,"tags":["a"],"gaps":[null],"word":"null"}"#;
    world.step("0s", &format!("a.start attributes={attributes}"));
    world.why("1h").ways.remove(0).parts.remove(0).observed
}

#[test]
fn the_explanation_shows_the_observed_values_for_each_kind_of_condition() {
    for (condition, detail) in [
        (r#"customer.status == "Paid""#, "is `paid`, expected `Paid`"),
        (r#""Paid" == customer.status"#, "is `paid`, expected `Paid`"),
        (r#"customer.status == "paid""#, "is `paid`"),
        (r#"customer.status != "paid""#, "is `paid`, expected anything but `paid`"),
        (r#"customer.padded == "Paid""#, r#"is `"Paid "`, expected `Paid`"#),
        ("customer.code == 5", r#"is `"5"`, expected `5`"#),
        ("customer.score >= 50", "is `12`, expected at least `50`"),
        ("50 < customer.score", "is `12`, expected more than `50`"),
        (r#"customer.status in ["A"]"#, r#"is `paid`, expected one of `["A"]`"#),
        (r#""b" in customer.tags"#, r#"is `["a"]`, expected to contain `b`"#),
        ("size(customer.tags) == 0", "is `1`, expected `0`"),
        ("customer.ok", "is `false`, expected `true`"),
        ("!customer.ok", "is `false`"),
        (r#"customer.status.startsWith("P")"#, "customer.status is `paid`"),
        ("(customer.ok || customer.score > 20)", "customer.ok is `false`, customer.score is `12`"),
        ("customer.missing == 1", ""),
        ("customer.gaps[0] == 1", "has no value, expected `1`"),
        (r#"customer.word == "null""#, "is `null`"),
        ("happened(a.other)", "has never happened"),
        ("happened(a.start, 5m)", "last happened at 2026-01-05T08:00:00Z"),
    ] {
        assert_eq!(observed_values(condition).detail, detail, "{condition}");
    }
}

#[test]
fn actual_and_expected_values_are_separate_fields() {
    let found = observed_values("customer.score >= 50");
    assert_eq!((&*found.actual, &*found.expected), ("12", "at least 50"));
    let found = observed_values("customer.missing == 1");
    assert_eq!((&*found.actual, &*found.expected), ("", "1"));
}

#[test]
fn the_explanation_does_not_report_signal_fields_as_missing() {
    let each = "(checked on each signal)";
    for (when, result, missing) in [
        ("signal.data.total > 50", each, vec![]),
        ("!has(signal.data.total)", each, vec![]),
        ("has(customer.limit)", "(does not hold)", vec![]),
        (r#"signal.data["Net Total"] > 50"#, each, vec![]),
        (
            "signal.data.total > customer.limit",
            "(customer.limit has never arrived)",
            vec!["customer.limit"],
        ),
    ] {
        let text = format!(
            "journey: j\nentry: [{{ on: a.start }}]\nstages:\n  - stage: one\n    transitions: [{{ to: end, on: a.paid, when: '{when}' }}]\n  - {{ stage: end, end: done }}\n"
        );
        let mut world = check(&text, &[("0s", "a.start", "started one", "*")]);
        let (answer, _) = world.step("1h", r#"a.paid {"total":10}"#);
        assert_eq!(answer, "unmatched");
        let why = world.why("2h").ways.remove(0);
        assert!(why.text.contains(result), "{}", why.text);
        assert_eq!(why.missing, missing);
    }
}

/// Explains a stage with one transition, after the signals `a.one` and `a.two` have failed to move
/// the customer.
fn explain_after_two_signals(transition: &str) -> Explanation {
    let text = format!(
        "journey: j\nentry: [{{ on: a.start }}]\nexit: [{{ when: 'signal.data.total > 90' }}]\nstages:\n  - stage: one\n    transitions: [{{ to: end, {transition} }}]\n  - {{ stage: end, end: done }}\n"
    );
    let mut world = check(&text, &[("0s", "a.start", "started one", "*")]);
    world.step("1h", "a.one");
    world.step("2h", r#"a.two {"total":10}"#);
    world.why("3h")
}

#[test]
fn the_explanation_defers_a_condition_to_the_next_signal_only_if_its_rule_can_read_one() {
    for (trigger, reads_signal) in [
        ("on: a.two", true),
        ("all: [a.one, a.two]", true),
        ("sequence: [a.one, a.two]", true),
        ("after: 2d", false),
        ("absent: a.replied, after: a.opened, within: 2d", false),
    ] {
        let when = "signal.data.total > 50 || customer.vip";
        let why = explain_after_two_signals(&format!("{trigger}, when: '{when}'"));
        let is_per_signal = why.ways[0].parts[0].state == ConditionResult::PerSignal;
        assert_eq!(is_per_signal, reads_signal, "{trigger}");
        assert_eq!(why.exits[0].parts[0].state, ConditionResult::PerSignal);
        assert!(why.exits[0].text.ends_with("(checked on each signal)"));
    }
}

#[test]
fn the_explanation_joins_condition_parts_with_the_original_operator() {
    for (when, joined, any) in [
        ("customer.a || customer.b", "; or `customer.b`", true),
        ("customer.a && customer.b", "; and `customer.b`", false),
        ("(customer.a || customer.b) && customer.c", "; and `customer.c`", false),
    ] {
        let way = explain_after_two_signals(&format!("when: '{when}'")).ways.remove(0);
        assert!(way.text.contains(joined), "{}", way.text);
        assert_eq!(way.parts[0].is_alternative, any, "{when}");
    }
}
