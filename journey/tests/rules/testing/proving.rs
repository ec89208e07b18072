//! Trials and diffs, which let authors check a journey before publishing it.

use crate::helper::compile;
use sojourn_journey::data::value::Value;
use sojourn_journey::language::changes::{ChangeKind, diff_versions, map_transition_places};
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::testing::testfile::{self, NextSignal, Trial, run_trial};
use std::sync::Arc;

const COLOUR_JOURNEY: &str = include_str!("../../../../examples/colour/journey.yaml");
const COLOUR_TESTS: &str = include_str!("../../../../examples/colour/colour.test.yaml");
const LOAN_JOURNEY: &str = include_str!("../../../../examples/loan/journey.yaml");
const LOAN_TESTS: &str = include_str!("../../../../examples/loan/loan.test.yaml");

/// Runs a trial, and formats each step as `line receipt stage`.
fn format_trial(tests: &str, compiled: &Arc<CompiledJourney>) -> Trial<String> {
    run_trial(
        tests,
        compiled,
        &[],
        None,
        || None,
        None,
        |step| {
            let stage = step.execution.as_ref().map(|(e, _)| e.visit.stage.clone());
            let receipt = step.receipt.unwrap_or("-");
            Ok(format!("{} {receipt} {}", step.line, stage.unwrap_or_default()))
        },
    )
}

#[test]
fn a_test_generated_by_a_trial_passes_and_detects_changes() {
    let examples = [("colour", COLOUR_JOURNEY, COLOUR_TESTS), ("loan", LOAN_JOURNEY, LOAN_TESTS)];
    for (folder, text, tests) in examples {
        let compiled = compile(text);
        let trial = format_trial(tests, &compiled);
        assert!(trial.problems.is_empty(), "{folder}: {:?}", trial.problems);
        let again = &trial.as_test;
        let report = testfile::run(again, &compiled).unwrap_or_else(|p| panic!("{p}\n{again}"));
        assert!(report.passed(), "{folder}: {report:#?}\n{again}");
        let before = testfile::run(tests, &compiled).expect("the example's tests");
        let steps = |r: &testfile::TestReport| r.tests.iter().map(|t| t.steps).collect::<Vec<_>>();
        assert_eq!(steps(&report), steps(&before));
        // The generated file is complete, so generating it again changes nothing.
        assert_eq!(format_trial(again, &compiled).as_test, *again);
    }
    let text = COLOUR_JOURNEY;
    let trial = format_trial(COLOUR_TESTS, &compile(text));
    let sooner = compile(&text.replace("after: 11d", "after: 5d"));
    let report = testfile::run(&trial.as_test, &sooner).expect("a test file");
    assert!(!report.passed());
}

const TRIAL_TEST_FILE: &str = "
tests:
  - test: ada
    customer: { application_id: a-1, email: 'ada@example.com' }
    steps:
";

#[test]
fn a_trial_suggests_the_possible_next_signals() {
    let compiled = compile(COLOUR_JOURNEY);
    let after = |steps: &str| {
        let steps = if steps.is_empty() { " []" } else { steps };
        let mut trial = format_trial(&format!("{}{steps}", TRIAL_TEST_FILE.trim_end()), &compiled);
        assert!(trial.problems.is_empty(), "{:?}", trial.problems);
        trial.tests.remove(0).next
    };
    let short = |s: &NextSignal| {
        let data = Value::Map(s.data.clone()).to_json();
        let to = s.to.join(" ");
        let rule = match (s.starts, s.ends) {
            (true, _) => "starts",
            (_, true) => "ends",
            _ => "",
        };
        let attributes = if s.attributes.is_empty() {
            String::new()
        } else {
            format!(" of {}", Value::Map(s.attributes.clone()).to_json())
        };
        format!("{} {data}{attributes} {to}{rule}", s.kind)
    };

    let first = after("");
    let signals: Vec<String> = first.signals.iter().map(short).collect();
    assert_eq!(signals, [r#"web.form.submitted {"form":"loan"} starts"#]);

    let started = "
      - signal: web.form.submitted
        data: { form: loan }";
    let next = after(started);
    let signals: Vec<String> = next.signals.iter().map(short).collect();
    assert_eq!(
        signals,
        [
            r#"docs.file.uploaded {"kind":"kyc"} of {"country":"NL"} documents_submitted"#,
            r#"desk.ticket.closed {"kind":"kyc"} of {"country":"NL"} documents_submitted"#,
            r#"email.opened {"journey":"loan"} "#,
            "crm.lead.deleted {} ends",
        ]
    );
    assert!(next.due.is_some());

    // For a condition that waits for facts, the signals that set them are suggested.
    let next = after(&format!("{started}\n      - override: live"));
    let signals: Vec<String> = next.signals.iter().map(short).collect();
    assert_eq!(
        signals,
        [
            r#"Books.Invoice.updated {"Status":"Paid"} disbursed"#,
            r#"Desk.Department.updated {"Status":"Active"} disbursed"#,
            "crm.lead.deleted {} ends",
        ]
    );
}

#[test]
fn an_invalid_step_ends_its_test_and_reports_its_location() {
    let compiled = compile(COLOUR_JOURNEY);
    let steps = "
      - signal: web.form.submitted
        data: { form: loan }
      - result: { action: scoring, is: done }
      - after: 3d
";
    let trial = format_trial(&format!("{}{steps}", TRIAL_TEST_FILE.trim_end()), &compiled);
    let steps: Vec<usize> = trial.tests.iter().map(|t| t.steps.len()).collect();
    assert_eq!(steps, [1]);
    assert_eq!(trial.problems.len(), 1);
    let problem = &trial.problems[0];
    assert_eq!((problem.line, problem.column), (8, 9), "{problem}");
    assert!(problem.message.contains("scoring"), "{problem}");
    assert_eq!(trial.as_test, "");
    // Next steps are still suggested for the state before the error.
    assert!(!trial.tests[0].next.signals.is_empty());
}

#[test]
fn a_trial_run_that_exceeds_its_limits_is_stopped() {
    let compiled = compile(
        "
journey: busy
entry: [{ on: a.start }]
stages:
  - stage: one
    repeat: [{ every: 1s, do: [{ log: { text: again } }] }]
    transitions: [{ to: two, on: a.end }]
  - { stage: two, end: done }
",
    );
    let steps = "
      - signal: a.start
      - after: 1000d
";
    let trial = format_trial(&format!("{}{steps}", TRIAL_TEST_FILE.trim_end()), &compiled);
    assert_eq!(trial.problems.len(), 1);
    let text = &trial.problems[0].message;
    assert!(text.contains("bytes of events"), "{text}");
}

/// The text to replace, its replacement, the stage (if any) and the expected description.
const CHANGES: [(&str, &str, &str, &str); 10] = [
    ("after: 11d", "after: 5d", "nudged", "transition 2: after 5d (was: after 11d)"),
    (
        "reentry: { mode: after_exit, wait: 1d }",
        "reentry: { mode: never }",
        "",
        "re-entry: only once (was: 1d after the previous run has ended)",
    ),
    (
        "stalled_after: 7d",
        "stalled_after: 9d",
        "applied",
        "time after which it is stalled: 9d (was: 7d)",
    ),
    ("template: welcome", "template: hello", "applied", "action 1 on entering: with "),
    ("    stalled_after: 7d\n", "", "applied", "removed time after which it is stalled: 7d"),
    (
        "      - { to: abandoned, on: crm.lead.lost }\n",
        "      - { to: abandoned, on: crm.lead.lost }\n      - { to: expired, after: 40d }\n",
        "documents_submitted",
        "new transition 3: to `expired`, after 40d",
    ),
    (
        "{ to: abandoned, after: 11d }",
        "{ to: expired, after: 11d }",
        "nudged",
        "transition 2: to `expired` (was: to `abandoned`)",
    ),
    ("title: Quick loan", "title: Slow loan # a comment", "", "title: Slow loan (was: Quick loan)"),
    (
        "title: Quick loan",
        "title: Quick loan\nzone: Europe/Amsterdam",
        "",
        "time zone: Europe/Amsterdam (was: UTC)",
    ),
    ("title: Quick loan", "title: Quick loan\nlookback: 1h", "", "new lookback: 1h"),
];

#[test]
fn a_diff_describes_each_edit_once_under_its_stage() {
    let text = COLOUR_JOURNEY;
    let old = compile(text);
    assert!(diff_versions(Some(&old), &compile(&format!("# more\n{text}"))).journey.is_empty());
    for (from, to, stage, sentence) in CHANGES {
        assert!(text.contains(from), "the example has no {from:?}");
        let all = diff_versions(Some(&old), &compile(&text.replacen(from, to, 1)));
        let mut found: Vec<(&str, &str)> = Vec::new();
        found.extend(all.journey.iter().map(|c| ("", c.text.as_str())));
        for stage in &all.stages {
            found.extend(stage.changes.iter().map(|c| (stage.stage.as_str(), c.text.as_str())));
        }
        assert_eq!(found.len(), 1, "{from:?} to {to:?}: {found:#?}");
        assert_eq!(found[0].0, stage, "{found:#?}");
        assert!(found[0].1.starts_with(sentence), "{found:#?}");
    }
}

#[test]
fn transitions_are_matched_across_versions() {
    let text = COLOUR_JOURNEY;
    let old = compile(text);
    let first = "      - { to: documents_submitted, on: docs.file.uploaded }\n";
    let more = format!("      - {{ to: live, on: desk.call.made }}\n{first}");
    let found = map_transition_places(&old, &compile(&text.replacen(first, &more, 1)));
    let place = |n: usize| format!("stage/nudged/transition/{n}");
    assert_eq!(found.get(&place(0)), Some(&place(1)), "{found:#?}");
    assert_eq!(found.get(&place(1)), Some(&place(2)), "{found:#?}");
    // All other transitions keep their positions.
    let moved = found.iter().filter(|(old, new)| old != new);
    assert_eq!(moved.count(), 2, "{found:#?}");
    // A transition with a new target counts as a different transition.
    let elsewhere =
        text.replacen("{ to: abandoned, after: 11d }", "{ to: expired, after: 11d }", 1);
    let found = map_transition_places(&old, &compile(&elsewhere));
    assert_eq!(found.get(&place(0)), Some(&place(0)));
    assert_eq!(found.get(&place(1)), None);
}

#[test]
fn a_diff_shows_added_and_removed_stages_and_reordered_transitions() {
    let text = COLOUR_JOURNEY;
    let old = compile(text);
    let renamed = compile(&text.replace("nudged", "reminded"));
    let kinds = |name: &str| {
        let all = diff_versions(Some(&old), &renamed);
        all.stages.into_iter().find(|s| s.stage == name).expect("one of both texts").kind
    };
    assert_eq!(kinds("reminded"), Some(ChangeKind::Added));
    assert_eq!(kinds("nudged"), Some(ChangeKind::Removed));
    assert_eq!(kinds("applied"), Some(ChangeKind::Changed));
    assert_eq!(kinds("live"), None);
    let two = "      - { to: documents_submitted, on: docs.file.uploaded }\n      - { to: abandoned, after: 11d }\n";
    let turned = "      - { to: abandoned, after: 11d }\n      - { to: documents_submitted, on: docs.file.uploaded }\n";
    assert!(text.contains(two));
    let all = diff_versions(Some(&old), &compile(&text.replace(two, turned)));
    let changed: Vec<&str> =
        all.stages.iter().flat_map(|s| &s.changes).map(|c| c.text.as_str()).collect();
    assert_eq!(changed, ["transition 1 was tried later: to `abandoned`, after 11d"]);
    assert!(diff_versions(None, &old).stages.iter().all(|s| s.kind == Some(ChangeKind::Added)));
}

/// Describes the changes when `extra` replaces the `@` in the keys of a stage.
fn changes_after_adding(keys: &str, extra: &str) -> Vec<String> {
    let [old, new] = ["", extra].map(|extra| {
        let mut keys = keys.replace('@', extra);
        if !keys.starts_with("transitions") {
            keys.push_str(", transitions: [{ to: two, on: a.done }]");
        }
        let stages = format!("[{{ stage: one, {keys} }}, {{ stage: two, end: lost }}]");
        compile(&format!("journey: j\nentry: [{{ on: a.start }}]\nstages: {stages}"))
    });
    let stage = diff_versions(Some(&old), &new).stages.remove(0);
    stage.changes.into_iter().map(|c| c.text).collect()
}

#[test]
fn a_diff_shows_changed_business_hours() {
    for keys in [
        "transitions: [{ to: two, after: { business: 8h@ } }]",
        "transitions: [{ to: two, absent: a.x, within: { business: 8h@ } }]",
        "deadline: { after: { business: 8h@ }, move: two }",
        "repeat: { every: { business: 8h@ }, do: [log: x] }",
        "stalled_after: { business: 8h@ }",
    ] {
        for (extra, expected) in [
            (", hours: '10:00-16:00'", "open 10:00-16:00"),
            (", weekdays: [sat, sun]", "on sat/sun"),
            (", holidays: ['2026-12-25']", "except 2026-12-25"),
        ] {
            let found = changes_after_adding(keys, extra).concat();
            assert!(found.contains(expected), "{keys}: {found}");
        }
        assert!(changes_after_adding(keys, ", hours: '09:00-17:00'").is_empty());
    }
}

#[test]
fn a_diff_shows_changed_message_options() {
    for keys in [
        "enter: [webhook: { to: crm@ }]",
        "enter: [email: { to: '{{ customer.email }}', template: t@ }]",
        "repeat: { every: 1d, do: [webhook: { to: crm@ }] }",
    ] {
        for extra in [", required: true", ", only_in_stage: false"] {
            assert_eq!(changes_after_adding(keys, extra).len(), 1, "{keys}{extra}");
        }
    }
}
