//! `happened`: conditions on a customer's earlier signals.

use crate::helper::{World, at, check, compile};
use sojourn_journey::customers::activity::{Activity, OccurrenceRange};
use sojourn_journey::data::time::Time;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::language::seen::SeenNames;
use sojourn_journey::language::template::Template;
use sojourn_journey::problem::{Code, Problem};

fn journey(top: &str, transition: &str) -> String {
    format!(
        "
journey: j
{top}
entry: [{{ on: a.start }}]
stages:
  - stage: one
    transitions:
      - to: two
        {transition}
  - {{ stage: two, end: done }}
"
    )
}

/// The messages of a journey's errors or warnings.
fn problems(text: &str) -> String {
    let found =
        Journey::compile(text, &CompileContext::default()).map_or_else(|all| all, |ok| ok.warnings);
    let messages: Vec<String> = found.into_iter().map(|problem| problem.message).collect();
    messages.join("\n")
}

#[test]
fn happened_sees_a_signal_from_before_the_entry_only_for_its_own_customer() {
    for call in [
        "happened(web.price-list.viewed)",
        r#"happened("web.price-list.viewed")"#,
        "happened ( web.price-list.viewed , 400d )",
        r#"happened('web.price-list.viewed', "400d")"#,
    ] {
        let text = journey("", &format!("when: {call}"));
        check(
            &text,
            &[
                ("0s", "web.price-list.viewed", "no_match", ""),
                ("300d", "a.start of=c2", "started one", "*"),
                ("300d", "a.start", "started two via one", "*"),
            ],
        );
    }
}

#[test]
fn a_signal_wakes_every_execution_whose_happened_condition_names_it() {
    let text = journey("instance_key: signal.data.order", "when: happened(a.checked)");
    check(
        &text,
        &[
            ("0s", r#"a.start {"order":1}"#, "started one", "*"),
            ("1m", r#"a.start {"order":2}"#, "started one", "*"),
            ("2m", r#"a.checked {"order":2}"#, "moved one -> two & moved one -> two", "*"),
        ],
    );
}

#[test]
fn a_signal_during_a_hold_takes_effect_when_the_hold_ends() {
    let mut world = World::new(&[&journey("", "when: happened(a.checked)")]);
    for step in ["a.start", "hold", "a.checked"] {
        world.step("1m", step);
    }
    assert_eq!(world.execution().visit.stage, "one");
    world.step("2m", "resume");
    assert_eq!(world.execution().visit.stage, "two");
}

#[test]
fn the_period_of_a_happened_condition_counts_from_the_latest_event_time() {
    let text = journey("", "on: a.go\n        when: '!happened(a.bought, 30d)'");
    check(
        &text,
        &[
            ("0s", "a.start", "started one", "*"),
            ("10d", "a.bought", "unmatched", "*"),
            // A late report of an older purchase does not replace the newer one.
            ("20d", "a.bought at=-15d", "unmatched", "*"),
            ("40d", "a.go", "unmatched", "*"),
            ("40d1s", "a.go", "moved one -> two", "*"),
        ],
    );
}

#[test]
fn an_entry_rule_can_call_the_happened_function() {
    let text = journey("", "on: a.go")
        .replace("{ on: a.start }", "{ on: a.start, when: '!happened(a.bought)' }");
    check(
        &text,
        &[
            ("0s", "a.bought", "no_match", ""),
            ("1d", "a.start", "no_match", ""),
            ("1d", "a.start of=c2", "started one", "*"),
        ],
    );
}

#[test]
fn imported_history_does_not_see_signals_from_its_future() {
    let mut activity = Activity::default();
    activity.record("a.bought", OccurrenceRange::at(at("20d")));
    assert!(!activity.happened("a.bought", None, at("10d")));
    activity.record("a.bought", OccurrenceRange::at(at("5d")));
    assert_eq!(activity.latest("a.bought", at("10d")), Some(at("5d")));
    assert_eq!(activity.latest("a.bought", at("30d")), Some(at("20d")));
}

#[test]
fn text_that_only_resembles_a_happened_call_is_not_rewritten() {
    let text = journey("", r#"when: customer.note == "é happened(a.b,30d)""#);
    assert!(compile(&text).happened.is_empty());
    let mut world = World::new(&[&text.replace("é ", "é")]);
    let signal = r#"a.start attributes={"note":"éhappened(a.b,30d)"}"#;
    assert_eq!(world.step("0s", signal).0, "started two via one");
}

#[test]
fn a_saved_template_cannot_call_the_happened_function() {
    let refused = Template::parse("{{ happened(a.b) }}").expect_err("not in a journey");
    assert!(refused.message.contains("pass its result in `with`"));
}

#[test]
fn lint_explains_misuse_of_the_happened_function() {
    for (transition, expected) in [
        ("when: happened()", "takes a signal type"),
        ("when: happened('a' + 'b')", "takes a signal type"),
        ("when: happened(vars.kind)", "`vars.kind`, which is not a signal type"),
        ("when: happened(a.b, signal.data.n > 1)", "only an audience can use"),
        ("when: happened(a.b, 30)", "`30`, which is not a period"),
        ("when: happened(a.b, -1d)", "`-1d`, which is not a period"),
        ("when: happend(a.b)", "did you mean `happened`?"),
        ("when: happened(A.Start)", "differs only in case"),
        ("when: '!happened(a.b, 3d)'", "is not evaluated again"),
        ("after: 3d\n        when: '!happened(a.b, 3d)'", "may stay in `one` for ever"),
        ("on: a.b\n        when: '!happened(a.b)'", "includes the signal that triggers"),
    ] {
        let found = problems(&journey("", transition));
        assert!(found.contains(expected), "{transition}: {found}");
    }
    for fine in [
        "when: happened(a.b, 3d)",
        "after: 3d\n        when: '!happened(a.b, 3d)'\n      - { to: two, after: 4d }",
    ] {
        assert_eq!(problems(&journey("", fine)), "", "{fine}");
    }
}

/// The warnings on 11 March, if an `a.bought` signal was last discarded on 1 March.
fn warnings_after_discard(condition: &str) -> Vec<Problem> {
    let discarded_at = Time::parse("2027-03-01T09:00:00Z").unwrap();
    let last_discarded = [("a.bought".to_owned(), discarded_at)].into();
    let known = CompileContext {
        seen: Some(SeenNames { last_discarded, ..SeenNames::default() }),
        now: Some(Time::parse("2027-03-11T09:00:00Z").unwrap()),
        ..CompileContext::default()
    };
    let text = journey("", &format!("after: 1h\n        when: '{condition}'"));
    let mut warnings = Journey::compile(&text, &known).unwrap().warnings;
    warnings.retain(|warning| matches!(warning.code, Some(Code::DiscardedSignals(_))));
    warnings
}

#[test]
fn only_a_period_with_discarded_signals_is_reported() {
    for (condition, expected) in [
        ("!happened(a.bought, 30d)", 1),
        ("happened(a.bought, 10d)", 1),
        ("happened(a.bought)", 1),
        ("happened(a.bought, 9d)", 0),
        ("happened(a.viewed)", 0),
        ("happened(a.bought, 9d) || happened(a.viewed, 30d)", 0),
        ("happened(a.bought, 30d) && !happened(a.bought, 9d)", 1),
        ("customer.vip ? happened(a.bought, 30d) : !happened(a.bought, 30d)", 1),
    ] {
        assert_eq!(warnings_after_discard(condition).len(), expected, "{condition}");
    }
}

#[test]
fn the_warning_about_discarded_signals_says_when_the_gap_ends() {
    let warning = warnings_after_discard("!happened(a.bought, 30d)").remove(0);
    assert_eq!(warning.path, "stages[0].transitions[0].when");
    assert_eq!(warning.code, Some(Code::DiscardedSignals("a.bought".to_owned())));
    assert!(warning.message.contains("only since 2027-03-01T09:00:00Z"), "{warning}");
    assert!(warning.message.contains("`happened(a.bought, 30d)` can be false"), "{warning}");
    assert!(warning.to_string().contains("wrong answers until 2027-03-31T09:00:00Z"), "{warning}");

    // Without a period, waiting does not help.
    let help = warnings_after_discard("happened(a.bought)").remove(0).help.unwrap();
    assert!(help.contains("import") && !help.contains("until"), "{help}");
}
