//! Table-driven tests of lint findings.

use crate::language::compile::{CompileContext, Journey};
use crate::problem::Severity;

/// The problems reported for a journey, given its source after the `journey:` line.
fn reported_problems(stages: &str) -> Vec<String> {
    let text = format!("journey: j\n{stages}");
    let problems = match Journey::compile(&text, &CompileContext::default()) {
        Ok(checked) => checked.warnings,
        Err(problems) => problems,
    };
    problems
        .iter()
        .map(|p| {
            format!(
                "{}{}:{} {}",
                if p.severity == Severity::Error { "error " } else { "" },
                p.line,
                p.path,
                p.message
            )
        })
        .collect()
}

fn assert_problems(cases: &[(&str, &[&str])]) {
    for (text, expected) in cases {
        let found = reported_problems(text);
        let same = found.len() == expected.len()
            && found.iter().zip(*expected).all(|(f, e)| f.starts_with(e));
        assert!(same, "\n{text}\nexpected {expected:#?}\nfound {found:#?}");
    }
}

const ENTRY: &str = "entry: [{ on: a.b }]\n";

#[test]
fn a_converting_exit_that_cannot_follow_the_last_message_is_reported() {
    let journey = |goal: &str, to: &str, next: &str, end: &str| {
        format!(
            "{ENTRY}exit: [{{ on: a.paid, outcome: converted }}]\n{goal}stages:
  - stage: s
    enter: [{{ email: {{ to: '{to}', subject: Hi, text: 'Stop (unsubscribe:)' }} }}]
    transitions: [{{ to: e, {next} }}]
  - {{ stage: e, end: {end} }}"
        )
    };
    let customer = "{{ customer.email }}";
    let warning: &[&str] = &["3:exit[0] nobody can convert after the last message"];
    assert_problems(&[
        (&journey("", customer, "otherwise: true", "neutral"), warning),
        (&journey("goal: { stage: e }\n", customer, "otherwise: true", "lost"), warning),
        (&journey("", customer, "after: 7d", "neutral"), &[]),
        (&journey("", customer, "otherwise: true", "converted"), &[]),
        (&journey("", "staff@example.org", "otherwise: true", "neutral"), &[]),
        (&journey("goal: { on: a.paid }\n", customer, "otherwise: true", "neutral"), &[]),
    ]);
}

#[test]
fn a_signal_goal_is_checked() {
    let journey = |goal: &str| format!("goal: {goal}\n{ENTRY}stages: [{{ stage: e, end: done }}]");
    let keyed = |goal: &str| journey(&format!("{goal}\ninstance_key: signal.data.id"));
    assert_problems(&[
        (&journey("{ on: [a.x, a.y], amount: signal.data.total, currency: eur }"), &[]),
        (&journey("{ within: 7d }"), &["error 2:goal a goal needs a signal type"]),
        (&journey("{ stage: e, on: a.x }"), &["error 2:goal a goal is either"]),
        (
            &journey("{ on: a.x, where: customer.vip }"),
            &["error 2:goal.where a goal can read only"],
        ),
        (&journey("{ on: a.x, within: { days: 1 } }"), &["error 2:goal.within the period"]),
        (&journey("{ on: a.x, within: 0s }"), &["error 2:goal.within a goal's `within`"]),
        (&journey("{ on: a.x, currency: EUR }"), &["error 2:goal.currency a goal's `currency`"]),
        (&journey("{ on: a.x, same_instance: true }"), &["error 2:goal `same_instance` needs"]),
        (&keyed("{ on: a.x }"), &["2:goal a signal will count for the customer's latest"]),
        (&keyed("{ on: a.x, same_instance: false }"), &[]),
    ]);
}

#[test]
fn unreachable_stages_and_dead_ends_are_reported() {
    let with = |text: &str| format!("{ENTRY}{text}");
    let cases: Vec<(String, &[&str])> = vec![
        (with("stages: [{ stage: x, end: done }]"), &[]),
        ("stages: [{ stage: x, end: done }]".to_owned(), &["1: nothing starts an execution"]),
        (
            with("stages: [{ stage: x, end: done }, { stage: y, end: done }]"),
            &["3:stages[1].stage the stage `y` cannot be reached"],
        ),
        (
            with("goal: { stage: y }\nstages: [{ stage: x, end: done }, { stage: y, end: done }]"),
            &[
                "3:goal the goal cannot be reached",
                "4:stages[1].stage the stage `y` cannot be reached",
            ],
        ),
        (with("stages: [{ stage: x }]"), &["3:stages[0].stage the stage `x` is a dead end"]),
        (with("deadline: { after: 3d }\nstages: [{ stage: x }]"), &[]),
        // These are still dead ends: an exit rule may never match, and a deadline that led into the
        // stage cannot fire again.
        (
            with("exit: [{ on: c.d }]\nstages: [{ stage: x }]"),
            &["4:stages[0].stage the stage `x` is a dead end: only an exit rule"],
        ),
        (
            with("deadline: { after: 3d, move: y }\nstages: [{ stage: x }, { stage: y }]"),
            &["4:stages[1].stage the stage `y` is a dead end"],
        ),
        (
            with(
                "deadline: { after: 3d, move: y }\nstages: [{ stage: x }, { stage: y, end: done }]",
            ),
            &[],
        ),
        (
            with(
                "stages: [{ stage: x, deadline: { after: 3d, move: x }, transitions: [{ to: x }] }]",
            ),
            &["3:stages[0].deadline the deadline moves to its own stage `x`"],
        ),
        (
            with(
                "stages:\n - { stage: x, transitions: [{ to: y, when: true }] }\n - { stage: y, transitions: [{ to: x, when: true }] }",
            ),
            &[
                "error 4:stages[0].transitions[0] a loop that never waits",
                "error 5:stages[1].transitions[0] a loop that never waits",
            ],
        ),
        (
            with(
                "stages:\n - { stage: x, transitions: [{ to: y, when: A.B.c == 1 }] }\n - { stage: y, transitions: [{ to: x, when: A.B.c == 2 }] }",
            ),
            &[
                "4:stages[0].transitions[0] a loop that may never wait",
                "5:stages[1].transitions[0] a loop that may never wait",
            ],
        ),
        (
            with(
                "stages:\n - { stage: x, transitions: [{ to: y, when: A.B.c == 1 }] }\n - { stage: y, transitions: [{ to: x, after: 1d }] }",
            ),
            &[],
        ),
        (
            with("stages: [{ stage: x, transitions: [{ to: x, when: A.B.c == 1 }] }]"),
            &["3:stages[0].transitions[0] a loop that may never wait"],
        ),
    ];

    for (text, expected) in &cases {
        assert_problems(&[(text, expected)]);
    }
}

#[test]
fn lint_reports_rules_that_another_rule_always_preempts() {
    let with = |ways: &str| {
        format!(
            "{ENTRY}exit: [{{ on: gone.for.good }}]\nstages:\n - stage: x\n   transitions: [{ways}]\n - {{ stage: y, end: done }}"
        )
    };
    let never = "6:stages[0].transitions[1] this transition can never fire";
    let cases: Vec<(&str, Vec<&str>)> = vec![
        ("{ to: y, on: c.d }, { to: y, on: e.f }", vec![]),
        ("{ to: y, on: c.d }, { to: y, on: c.d }", vec![never]),
        ("{ to: y, on: [c.d, e.f] }, { to: y, on: c.d }", vec![never]),
        ("{ to: y, on: c.d }, { to: y, on: [c.d, e.f] }", vec![]),
        ("{ to: y, on: c.d, where: signal.data.a == 1 }, { to: y, on: c.d }", vec![]),
        (
            "{ to: y, on: c.d, where: signal.data.a == 1 }, { to: y, on: c.d, where: signal.data.a == 1 }",
            vec![never],
        ),
        ("{ to: y, on: c.d }, { to: y, on: gone.for.good }", vec![never]),
        ("{ to: y, when: A.B.c == 1 }, { to: y, when: A.B.c == 1 }", vec![never]),
        ("{ to: y, when: A.B.c == 1 }, { to: y, when: A.B.c == 2 }", vec![]),
        ("{ to: y, after: 1d }, { to: y, after: 3d }", vec![never]),
        ("{ to: y, after: 1d, when: A.B.c == 1 }, { to: y, after: 3d }", vec![]),
        (
            "{ to: y, after: 3d }, { to: y, after: 1d }",
            vec!["6:stages[0].transitions[0] this transition can never fire"],
        ),
        ("{ to: y, on: c.d }, { to: y, on: e.f, when: false }", vec![never]),
    ];

    for (ways, expected) in &cases {
        assert_problems(&[(&with(ways), expected)]);
    }

    assert_problems(&[
        (
            "entry: [{ on: a.b }, { on: a.b, where: signal.data.x == 1 }]\nstages: [{ stage: x, end: done }]",
            &["2:entry[1] this entry rule can never apply"],
        ),
        (
            "entry: [{ on: a.b }]\nstages: [{ stage: x, deadline: [{ after: 5d, move: y }, { after: 9d, move: y }] }, { stage: y, end: done }]",
            &["3:stages[0].deadline[1] this deadline can never be reached"],
        ),
    ]);
}

#[test]
fn undefined_names_and_invalid_action_keys_are_reported() {
    let with = |head: &str, way: &str| {
        format!(
            "{ENTRY}{head}\nstages:\n - stage: x\n   transitions: [{{ to: y, {way} }}]\n - {{ stage: y, end: done }}"
        )
    };
    let cases: Vec<(&str, &str, Vec<&str>)> = vec![
        (
            "title: t",
            "on: c.d, when: Status == 1",
            vec!["6:stages[0].transitions[0].when nothing provides `Status`"],
        ),
        (
            "title: t",
            "on: c.d, when: vars.a == 1",
            vec!["6:stages[0].transitions[0].when nothing provides `vars.a`"],
        ),
        ("variables: { a: { from: signal.data.a } }", "on: c.d, when: vars.a == 1", vec![]),
        (
            "variables: { a: { type: number } }",
            "on: c.d, when: vars.a == 1",
            vec!["3:variables.a the variable `a` is never set"],
        ),
        (
            "title: t",
            "on: c.d, where: signal.kind == 1",
            vec!["6:stages[0].transitions[0].where nothing provides `signal.kind`"],
        ),
        (
            "title: t",
            "on: c.d, when: execution.stages == 1",
            vec!["6:stages[0].transitions[0].when nothing provides `execution.stages`"],
        ),
        (
            "title: t",
            "when: action.s.status == 'done'",
            vec!["6:stages[0].transitions[0].when nothing provides `action.s.status`"],
        ),
        (
            "title: t",
            "on: Books.Invoice.paid, when: books.invoice.Status == 1",
            vec!["6:stages[0].transitions[0].when `books.invoice.Status` differs only in case"],
        ),
        ("title: t", "on: Books.Invoice.paid, when: Books.Invoice.Status == 1", vec![]),
        ("title: t", "on: action.failed", vec!["1: nothing provides the signal `action.failed`"]),
        (
            "title: t",
            "after: 3d, when: signal.data.x == 1",
            vec![
                "error 6:stages[0].transitions[0].when this transition is triggered by time, so there is no `signal` and the condition is never true",
            ],
        ),
        (
            "exit: [{ when: now > customer.until }]",
            "on: c.d",
            vec!["3:exit[0] `now` in an exit rule without a signal"],
        ),
        (
            "instance_key: vars.x",
            "on: c.d",
            vec![
                "3:instance_key nothing provides `vars.x`",
                "3:instance_key `vars.…` is not known before",
            ],
        ),
        (
            "title: t",
            "on: c.d, do: [{ email: { to: a, text: b, subjekt: c } }]",
            vec![
                "6:stages[0].transitions[0].do[0] the action `email` needs `subject`",
                "6:stages[0].transitions[0].do[0] `subjekt` is not a valid key for the action `email`",
            ],
        ),
        (
            "title: t",
            "on: c.d, do: [{ signal: { data: {} } }, { tag: { add: a } }]",
            vec![
                "6:stages[0].transitions[0].do[0] the action `signal` needs `type`",
                "6:stages[0].transitions[0].do[1] the action `tag` needs `to`",
            ],
        ),
        (
            "title: t",
            "on: c.d, do: [{ log: { text: \"{{ vars.nothing }}\" } }]",
            vec!["6:stages[0].transitions[0].do[0] nothing provides `vars.nothing`"],
        ),
    ];

    for (head, way, expected) in &cases {
        assert_problems(&[(&with(head, way), expected)]);
    }
}

#[test]
fn reading_an_unavailable_signal_is_reported() {
    let with = |head: &str, inside: &str| {
        format!("{ENTRY}{head}\nstages:\n - stage: x\n   {inside}\n - {{ stage: y, end: done }}")
    };
    let way = |way: &str| with("title: t", &format!("transitions: [{{ to: y, {way} }}]"));
    let out = "transitions: [{ to: y, on: c.d }]";

    let cases: Vec<(String, &[&str])> = vec![
        (
            way("when: signal.data.x == 1"),
            &[
                "error 6:stages[0].transitions[0].when no signal triggers this transition, so there is no `signal` and the condition is never true",
            ],
        ),
        (
            way("when: A.B.c == 1 && !(signal.data.x > 2)"),
            &["error 6:stages[0].transitions[0].when no signal triggers"],
        ),
        // With `||`, the condition can be true without a signal, so this is only a warning.
        (
            way("when: A.B.c == 1 || signal.data.x == 1"),
            &[
                "6:stages[0].transitions[0].when no signal triggers this transition, so there is no `signal`, but the condition uses",
            ],
        ),
        (
            way("when: \"!has(signal.data.x) && A.B.c == 1\""),
            &["6:stages[0].transitions[0].when no signal triggers"],
        ),
        (
            way("absent: c.d, within: 1d, when: 'signal.data.x in [1, 2]' }, { to: y, on: c.d"),
            &["error 6:stages[0].transitions[0].when this transition is triggered by time"],
        ),
        // A transition that a signal triggers can read that signal.
        (way("all: [c.d, e.f], do: [{ log: \"{{ signal.id }}\" }]"), &[]),
        // A pattern's condition may become true after its last signal.
        (
            way("all: [c.d, e.f], when: signal.data.x == 1, do: [{ log: \"{{ signal.id }}\" }]"),
            &[
                "6:stages[0].transitions[0].when this condition uses `signal`, so it can be true only",
            ],
        ),
        (
            way("sequence: [c.d, e.f], when: c.x == 1, do: [{ log: \"{{ signal.id }}\" }]"),
            &[
                "6:stages[0].transitions[0].do[0] the condition may become true after the pattern's last signal",
            ],
        ),
        (
            way("sequence: [c.d, e.f], when: now > execution.entered_at"),
            &["6:stages[0].transitions[0].when `now` is used in a pattern's condition"],
        ),
        (
            way("after: 1d, keep: { x: signal.data.x }, do: [{ log: \"{{ signal.id }}\" }]"),
            &[
                "6:stages[0].transitions[0].keep.x this transition is triggered by time, so there is no `signal`, and `x` may never be kept",
                "error 6:stages[0].transitions[0].do[0] this transition is triggered by time, so there is no `signal`, so the action can never run",
            ],
        ),
        (
            with(
                "title: t",
                &format!(
                    "repeat: [{{ every: 1d, do: [{{ log: \"{{{{ signal.data.n + 1 }}}}\" }}] }}]\n   {out}"
                ),
            ),
            &["error 6:stages[0].repeat[0].do[0] a repeat has no signal"],
        ),
        (
            with(
                "title: t",
                &format!(
                    "deadline: {{ after: 1d, escalate: [{{ log: \"{{{{ has(signal.id) ? 1 : 2 }}}}\" }}] }}\n   {out}"
                ),
            ),
            &["6:stages[0].deadline.escalate[0] a deadline has no signal, but the action uses it"],
        ),
        (
            with(
                "deadline: { after: 1d, escalate: [{ log: { to: \"{{ signal.source }}\" } }] }",
                out,
            ),
            &["error 3:deadline.escalate[0] a deadline has no signal"],
        ),
        (
            with("exit: [{ when: signal.data.x == 1 }]", out),
            &["3:exit[0] this exit rule has no `on`"],
        ),
    ];

    for (text, expected) in &cases {
        assert_problems(&[(text, expected)]);
    }
}

#[test]
fn lint_warns_if_a_signal_may_arrive_before_its_condition_holds() {
    const EARLY_SIGNAL_WARNING: &str =
        "6:stages[0].transitions[0].when this condition is evaluated only when";
    let with = |ways: &str| {
        format!(
            "{ENTRY}stages:\n - stage: x\n   enter: [{{ webhook: {{ to: w, await: s }} }}]\n   transitions: [{ways}]\n - {{ stage: y, end: done }}"
        )
    };
    let cases: [(&str, &[&str]); 9] = [
        ("{ to: y, on: c.d, when: A.B.c == 1 }", &[EARLY_SIGNAL_WARNING]),
        ("{ to: y, on: c.d, when: action.s.status == 'done' }", &[EARLY_SIGNAL_WARNING]),
        ("{ to: y, on: [c.d, A.B.e], when: A.B.c == 1 }", &[EARLY_SIGNAL_WARNING]),
        // There is no warning if the signal itself sets the fact, or another transition handles the
        // signal.
        ("{ to: y, on: A.B.e, when: A.B.c == 1 }", &[]),
        ("{ to: y, on: c.d, when: A.B.c == 1 }, { to: x, on: c.d }", &[]),
        (
            "{ to: y, on: c.d, when: A.B.c == 1 }, { to: x, on: c.d, where: signal.data.x }",
            &[EARLY_SIGNAL_WARNING],
        ),
        ("{ to: y, on: c.d, when: A.B.c == signal.data.c }", &[]),
        ("{ to: y, on: c.d, when: customer.country == 'NL' }", &[]),
        ("{ to: y, all: [c.d], when: A.B.c == 1 }", &[]),
    ];
    for (ways, expected) in cases {
        assert_problems(&[(&with(ways), expected)]);
    }
}
