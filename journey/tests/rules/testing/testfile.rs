//! Test files: what they expect, how they read values, and which execution a step checks.

use super::simulation::TWO_STAGE_JOURNEY;
use crate::helper::compile;
use sojourn_journey::testing::testfile;

const TEST_FILE: &str = r#"
tests:
  - test: silence loses a customer
    start: 2026-01-05T08:00:00Z
    customer: { id: c1 }
    steps:
      - signal: a.start
        expect: { receipt: started, stage: one, actions: [], waits: [a.up], due: 2d }
      - after: 2d
        expect: { status: completed, outcome: lost, stage: late }
      - signal: a.up
        expect: { receipt: ended }
  - test: who goes up waits for the end
    customer: { id: c1 }
    steps:
      - signal: a.start
      - after: 1d
        signal: a.up
        expect: { receipt: moved, stage: two, waits: [a.end] }
      - hold: to look at it
        expect: { status: held }
      - hold: again
        expect: { refused: already held }
      - stop: given_up
        expect: { status: stopped, outcome: given_up }
"#;

#[test]
fn a_test_file_passes_or_reports_each_mismatch_with_its_location() {
    let compiled = compile(TWO_STAGE_JOURNEY);
    let report = testfile::run(TEST_FILE, &compiled).expect("a test file");
    assert!(report.passed(), "{report:#?}");
    assert_eq!(report.tests.iter().map(|t| t.steps).collect::<Vec<_>>(), [3, 5]);
    let wrong = TEST_FILE
        .replace("stage: late", "stage: two")
        .replace("waits: [a.end]", "waits: [a.never]");
    let report = testfile::run(&wrong, &compiled).expect("a test file");
    let texts: Vec<String> =
        report.tests.iter().flat_map(|t| &t.failures).map(ToString::to_string).collect();
    assert_eq!(
        texts,
        [
            "line 9, step 2: stage: expected `two`, found `late`",
            "line 17, step 2: waits: expected a.never, found [a.end]",
        ]
    );
}

/// A journey with an incident, a goal and values for tests to check.
const PARCEL_JOURNEY: &str = r#"
journey: parcel
goal: { stage: sent, within: 2d }
entry: [{ on: a.start }]
stages:
  - stage: packed
    enter: [{ webhook: { to: depot, await: label } }]
    transitions:
      - { to: packed, on: a.again, do: [{ log: "{{ Depot.Goods.weight / 0 }}" }] }
      - { to: sent, on: a.sent, keep: { van: signal.data.van } }
  - stage: sent
    transitions: [{ to: end, on: a.end }]
  - stage: end
    end: done
"#;

#[test]
fn a_test_file_can_assert_facts_kept_values_the_goal_and_incidents() {
    let file = |steps: &[&str]| {
        let steps: Vec<String> = steps.iter().map(|s| format!("      - {s}\n")).collect();
        format!(
            "tests:\n  - test: t\n    customer: {{ id: c1 }}\n    steps:\n      - signal: a.start\n{}",
            steps.concat()
        )
    };
    let weighed = "{ signal: Depot.Goods.weighed, data: { weight: 5 }, expect: { facts: { Depot.Goods.weight: 5.0 }, goal: none } }";

    // (steps after the start, expected failures)
    let cases: [(&[&str], &[&str]); 8] = [
        (
            &[
                weighed,
                "{ after: 1d, signal: a.sent, data: { van: 7 }, expect: { kept: { van: 7 }, goal: in_time } }",
                "{ after: 9d, expect: { goal: in_time } }",
            ],
            &[],
        ),
        (
            &["{ after: 3d, signal: a.sent, expect: { kept: { van: 7 }, goal: in_time } }"],
            &["kept.van: expected `7`, found `nothing`", "goal: expected `in_time`, found `late`"],
        ),
        (
            &["{ signal: x.y, expect: { facts: { Depot.Goods.weight: 5 } } }"],
            &["facts.Depot.Goods.weight: expected `5`, found `nothing`"],
        ),
        // An incident fails a step even if the step has no `expect`.
        (
            &[weighed, "signal: a.again"],
            &["unexpected incident: stage/packed/transition/0/do/0: action not owed: "],
        ),
        (
            &[weighed, "{ signal: a.again, expect: { stage: packed } }"],
            &["unexpected incident: stage/packed/transition/0/do/0"],
        ),
        (
            &[
                weighed,
                "{ signal: a.again, expect: { incident: packed/transition/0 } }",
                "{ after: 1h, expect: { incident: action not owed } }",
            ],
            &[],
        ),
        (
            &["{ after: 1h, expect: { incident: depot } }"],
            &["incident: expected one containing `depot`, found `none`"],
        ),
        // A failure that the test supplies is not an unexpected incident.
        (&["{ result: { action: label, is: failed } }"], &[]),
    ];

    let compiled = compile(PARCEL_JOURNEY);
    for (steps, expected) in cases {
        let report = testfile::run(&file(steps), &compiled).expect("a test file");
        let found: Vec<&str> =
            report.tests[0].failures.iter().map(|f| f.message.as_str()).collect();
        let same = found.len() == expected.len()
            && found.iter().zip(expected).all(|(f, e)| f.starts_with(e));
        assert!(same, "{steps:#?}\nexpected {expected:#?}\nfound {found:#?}");
    }

    let wrong = testfile::run(&file(&["expect: { goal: soon }"]), &compiled).expect_err("no goal");
    assert!(wrong.message.contains("expected in_time, before_message, late or none"), "{wrong}");
}

#[test]
fn an_invalid_test_file_is_refused_with_a_location() {
    let compiled = compile(TWO_STAGE_JOURNEY);
    let table = [
        ("tests: [", "", 1),
        ("tests:\n  - test: a\n    customer: { id: c1 }\n    stepps: []\n", "stepps", 4),
        ("tests:\n  - test: a\n    customer: { Id: c1 }\n    steps: []\n", "is not valid", 2),
        ("tests:\n  - test: a\n    customer: {}\n    steps: []\n", "at least one identifier", 2),
        (
            "tests:\n  - test: a\n    customer: { id: c1 }\n    steps:\n      - after: soon\n",
            "soon",
            5,
        ),
        (
            "tests:\n  - test: a\n    customer: { id: c1 }\n    steps:\n      - { signal: a.b, hold: x }\n",
            "one thing",
            5,
        ),
        (
            "tests:\n  - test: a\n    customer: { id: c1 }\n    steps:\n      - { stop: x }\n",
            "no execution",
            5,
        ),
        (
            "tests:\n  - test: a\n    customer: { id: c1 }\n    steps:\n      - {}\n",
            "empty step",
            5,
        ),
    ];

    for (text, part, line) in table {
        let problem = testfile::run(text, &compiled).expect_err(text);
        assert!(problem.message.contains(part), "{text}: {problem}");
        assert_eq!(problem.line, line, "{text}: {problem}");
    }
}

#[test]
fn a_test_file_reads_values_as_a_journey_does() {
    let journey = TWO_STAGE_JOURNEY
        .replace("journey: j", "journey: j\nvariables: { x: { from: signal.data.x } }")
        .replace("on: a.start", "on: a.start, where: 'signal.data.land == \"NO\"'");
    let compiled = compile(&journey);
    let file = |x: &str, expected: &str| {
        format!(
            "tests:\n  - test: t\n    customer: {{ id: c1 }}\n    steps:\n      - signal: a.start\n        data: {{ land: NO, x: {x} }}\n        expect: {{ receipt: started, vars: {{ x: {expected} }} }}\n"
        )
    };

    let table = [
        ("off", "'off'"),
        ("007", "'007'"),
        ("1_000", "'1_000'"),
        ("1_0.5", "'1_0.5'"),
        ("0B10", "'0B10'"),
        ("0xa3f5c2d19b7e4f60a1", "'0xa3f5c2d19b7e4f60a1'"),
        ("[!str 5, 1_000]", "['5', '1_000']"),
        ("true", "true"),
        ("[1, 2.5, {a: yes}]", "[1, 2.5, {a: 'yes'}]"),
        ("9223372036854775807", "9223372036854775807"),
        ("1e20", "100000000000000000000.0"),
    ];
    for (x, expected) in table {
        let report = testfile::run(&file(x, expected), &compiled).expect("a test file");
        assert!(report.passed(), "{x}: {report:#?}");
    }

    for number in ["9223372036854775808", "89310000000000000016", "-9223372036854775809"] {
        for (x, expected) in [(number, "1"), ("1", number)] {
            let problem = testfile::run(&file(x, expected), &compiled).expect_err(number);
            assert!(problem.message.contains("fit in 64 bits"), "{problem}");
            assert!(problem.message.contains(number), "{problem}");
        }
    }
}

#[test]
fn a_cap_in_a_test_file_may_have_quotes_or_underscores() {
    let compiled = compile(TWO_STAGE_JOURNEY);
    for cap in ["'1000'", "1_000"] {
        let policy = format!("contact: {{ caps: [{{ of: email, at_most: {cap}, within: 7d }}] }}");
        let report = testfile::run(&format!("{policy}{TEST_FILE}"), &compiled).expect(cap);
        assert!(report.passed(), "{cap}: {report:#?}");
    }
}

#[test]
fn a_step_checks_the_execution_that_received_its_signal() {
    let journey = TWO_STAGE_JOURNEY.replace("entry:", "instance_key: signal.data.order\nentry:");
    let file = r#"
tests:
  - test: the first of two orders goes up
    customer: { id: c1 }
    steps:
      - { signal: a.start, data: { order: o-1 } }
      - { after: 1h, signal: a.start, data: { order: o-2 }, expect: { stage: one } }
      - { signal: a.up, data: { order: o-1 }, expect: { receipt: moved, stage: two } }
      - { signal: a.end, data: { order: o-1 }, expect: { outcome: converted } }
      - { expect: { stage: one } }
      - { signal: a.up, data: { order: o-2 }, expect: { stage: two } }
      - { expect: { instance: o-1, status: completed } }
"#;
    let report = testfile::run(file, &compile(&journey)).expect("a test file");
    assert!(report.passed(), "{report:#?}");
}
