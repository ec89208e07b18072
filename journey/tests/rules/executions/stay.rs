//! Transitions without `to`: they act, and the visit continues.

use super::history::ImportDriver;
use crate::helper::{check, compile, problems};
use sojourn_journey::language::changes::diff_versions;
use sojourn_journey::language::graph::mermaid;

fn journey(transitions: &str) -> String {
    format!(
        "journey: j
entry: [{{ on: a.start }}]
variables: {{ n: {{ type: number, from: signal.data.n }}, due: {{ type: time, from: signal.data.due }} }}
stages:
  - stage: one
    transitions: [{transitions}, {{ to: end, on: a.end }}]
  - {{ stage: end, end: done }}
"
    )
}

#[test]
fn a_stay_transition_leaves_waits_and_repeats_running() {
    let cart = "
journey: cart
entry: [{ on: a.start }]
stages:
  - stage: one
    enter: [log: hello]
    leave: [log: bye]
    repeat: [{ every: 3d, at_most: 1, do: [log: again] }]
    transitions:
      - { on: a.drop, keep: { price: signal.data.price }, do: [log: '{{ signal.data.price }}'] }
      - { to: end, after: 4d }
  - { stage: end, end: lost }
";

    let world = check(
        cart,
        &[
            ("0s", "a.start", "started", "*"),
            ("1d", r#"a.drop {"price":9}"#, "recorded", "act one/0 | keep price=9 | do one/0/do/0"),
            ("2d", r#"a.drop {"price":8}"#, "recorded", "act one/0 | keep price=8 | do one/0/do/0"),
            ("3d", "wait", "", "fire one/repeat/0 | do one/repeat/0/do/0"),
            (
                "4d",
                "wait",
                "",
                "fire one/1 | do one/leave/0 | one>end 2 (timer one/1) | completed end lost",
            ),
        ],
    );
    assert_eq!(world.bodies()[1..3], [r#""9""#, r#""8""#]);
}

#[test]
fn only_the_first_matching_transition_fires_but_patterns_still_count_the_signal() {
    check(
        &journey(
            "{ on: a.file, where: signal.data.big, do: [log: big] }, { on: a.file, do: [log: thanks] },
             { to: end, absent: a.file, within: 1d }, { to: end, all: [a.paid, a.file] }",
        ),
        &[
            ("0s", "a.start", "started", "*"),
            ("1h", r#"a.file {"big":true}"#, "recorded", "act one/0 | do one/0/do/0 | saw one/2 #0 | saw one/3 #1"),
            ("2d", "a.file", "recorded", "act one/1 | do one/1/do/0"),
            ("3d", "a.paid", "moved one -> end", "*"),
        ],
    );
    let thanks = journey("{ on: a.file, do: [log: thanks] }, { to: end, all: [a.file] }");
    let both =
        "act one/0 | do one/0/do/0 | saw one/1 #0 | one>end 2 (signal one/1) | completed end done";
    check(&thanks, &[("0s", "a.start", "started", "*"), ("1h", "a.file", "moved", both)]);
}

#[test]
fn a_stay_transition_with_a_timer_pattern_or_condition_acts_once_per_visit() {
    for trigger in [
        "when: vars.n > 0",
        "after: 1h",
        "after: 1h, when: vars.n > 1",
        "at: vars.due",
        "after: { field: vars.due }",
        "absent: a.never, within: 1h",
        "absent: a.never, after: a.tick, within: 1h",
        "all: [a.tick]",
        "sequence: [a.tick, a.tick], when: vars.n > 2",
    ] {
        let text =
            journey(&format!("{{ {trigger}, do: [log: once] }}, {{ to: one, on: a.again }}"));
        let mut world = check(&text, &[("0s", "a.start", "started", "*")]);

        for n in 1..=8 {
            let day = 4 + n;
            let tick = format!(r#"a.tick {{"n":{n},"due":"2026-01-{day:02}T12:00:00Z"}}"#);
            world.step(&format!("{}h", n * 24 - 23), &tick);
            if n == 4 {
                assert_eq!(world.bodies().len(), 1, "{trigger}");
                assert_eq!(
                    world.why("4d").ways[0].text,
                    "act and stay: already done in this visit"
                );
                world.step("4d", "a.again");
            }
        }
        assert_eq!(world.bodies().len(), 2, "{trigger}");
    }
}

#[test]
fn a_stay_transition_runs_its_actions_after_a_hold_but_not_for_imported_signals() {
    let text = journey("{ on: a.drop, do: [log: cheaper] }");
    check(
        &text,
        &[
            ("0s", "a.start", "started", "*"),
            ("1h", "hold", "", "*"),
            ("2h", "a.drop", "held", "queue a.drop"),
            ("3h", "resume", "", "resumed ann | take | act one/0 | do one/0/do/0"),
        ],
    );
    let mut owner = ImportDriver::new(&text, "9d");
    owner.step("row 1d a.start");
    assert_eq!(owner.step("row 2d a.drop"), "act one/0 | do one/0/do/0 | skipped history import");
}

#[test]
fn stay_transitions_appear_in_explanations_diagrams_and_diffs() {
    let text = journey("{ on: a.drop, do: [log: cheaper] }");
    let why = check(&text, &[("0s", "a.start", "started", "*")]).why("1h");
    assert!(why.text.ends_with("1 way out"), "{}", why.text);
    assert!(why.ways[0].stays && why.ways[0].to == "one");
    assert_eq!(why.ways[0].text, "act and stay: waits for a signal `a.drop`");
    let compiled = compile(&text);
    assert!(mermaid(&compiled).contains(r#"s0 -.->|"a.drop: act and stay"| s0"#));
    let before = compile(&journey("{ to: one, on: a.drop, do: [log: cheaper] }"));
    assert_eq!(
        diff_versions(Some(&before), &compiled).stages[0].changes[0].text,
        "transition 1: staying in the stage (was: to `one`)"
    );
}

#[test]
fn lint_reports_empty_stay_transitions_and_counts_none_as_an_exit() {
    for (transitions, expected) in [
        ("{ on: a.x }", "a transition needs `to`, `do` or `keep`"),
        ("{ do: [log: x] }", "a transition without `to` needs a trigger or `when`"),
        ("{ after: 1d, do: [log: x] }, { to: end, after: 2d }", ""),
        ("{ when: true, do: [log: x] }, { to: end, when: vars.n > 1 }", ""),
        ("{ on: a.x, do: [email: { to: a@b.c, template: t, only_in_stage: true }] }", ""),
        (
            "{ on: a.end, do: [log: x] }",
            "this transition can never fire: earlier transitions match all its signals",
        ),
    ] {
        assert_eq!(problems(&journey(transitions)), expected, "{transitions}");
    }
    let stuck = "journey: j\nentry: [on: a.b]\nstages: [{ stage: one, transitions: [{ on: a.c, do: [log: x] }] }]";
    assert!(problems(stuck).contains("dead end"));
}
