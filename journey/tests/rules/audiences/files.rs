//! Audience files: their error messages, and their use in journey tests, trials and replays.

use crate::helper::{at, compile, problems, signal};
use sojourn_journey::customers::audience::Audience;
use sojourn_journey::data::time::Span;
use sojourn_journey::testing::replay::{Replay, ReplayStep};
use sojourn_journey::testing::testfile::{self, Trial, run_trial};
use std::sync::Arc;

const DORMANT_AUDIENCE: &str =
    "audience: dormant\nwhen: customer.plan == 'pro' && !happened(app.login, 14d)";
const WIN_BACK: &str = "
journey: win_back
entry: [{ joins: dormant, per_day: 1 }]
exit: [{ leaves: dormant, outcome: returned }]
stages:
  - { stage: asked, transitions: [{ to: lost, after: 7d }] }
  - { stage: lost, end: lost }
";
const TESTS: &str = "
tests:
  - test: a customer goes quiet and returns
    customer: { id: a }
    steps:
      - { signal: app.login, attributes: { plan: pro }, expect: { audiences: [] } }
      - { after: 14d1s, expect: { audiences: [dormant], stage: no execution } }
      - { after: 1m, expect: { stage: asked } }
      - { signal: app.login, expect: { audiences: [], stage: asked } }
      - { after: 1m, expect: { outcome: returned } }
";

fn parse(text: &str) -> Arc<Audience> {
    Arc::new(Audience::parse(text).expect("an audience"))
}

fn messages(text: &str) -> String {
    let problems = Audience::parse(text).expect_err(text);
    Vec::from_iter(problems.iter().map(ToString::to_string)).join("\n")
}

#[test]
fn a_parsed_audience_has_defaults_and_lists_the_data_it_reads() {
    let audience = parse(DORMANT_AUDIENCE);
    assert_eq!(audience.settle, Span::from_seconds(60));
    assert_eq!(Vec::from_iter(audience.signal_types()), ["app.login"]);
    assert_eq!(Vec::from_iter(audience.attributes()), ["plan"]);
    let json = parse(r#"{"audience": "all", "title": "Everyone", "when": true, "settle": "0s"}"#);
    assert_eq!((json.title.as_deref(), json.settle), (Some("Everyone"), Span(0)));
}

#[test]
fn errors_in_an_audience_file_are_reported_with_line_numbers() {
    let with = |line: &str| format!("{DORMANT_AUDIENCE}\n{line}");
    for (text, expected) in [
        (with("setle: 5m"), "3:1: unknown key `setle`; did you mean `settle`?"),
        (with("members: 5"), "the keys are audience, title"),
        (with("settle: soon"), "3:9: settle: `soon` is not a valid duration"),
        (with("settle: -1m"), "must be between 0s and 7d"),
        (with("settle: 8d"), "must be between 0s and 7d"),
        (with("time_zone: Mars"), "`Mars` is not a known time zone"),
        (with("title: [a]"), "title: expected text"),
        (
            with(&format!("description: {}", "x".repeat(17_000))),
            "the limit for an audience is 16384",
        ),
        ("audience: a".to_owned(), "the key `when` is missing"),
        ("when: customer.vip".to_owned(), "the key `audience` is missing"),
        ("audience: Pro Users\nwhen: customer.vip".to_owned(), "`Pro Users` is not a valid name"),
        ("- audience".to_owned(), "expected the keys `audience` and `when`"),
    ] {
        let found = messages(&text);
        assert!(found.contains(expected), "{expected}: {found}");
    }
    assert_eq!(messages("setle: 1m").lines().count(), 3, "all problems are reported at once");
}

#[test]
fn a_condition_is_rejected_if_membership_changes_cannot_be_tracked() {
    const NOW_USAGE_ERROR: &str = "must have `now` alone on one side";
    for (when, expected) in [
        ("plan == 'pro'", "write `customer.plan`"),
        ("signal.data.total > 1", "an audience can only use"),
        ("vars.n > 1", "an audience can only use"),
        ("in_audience(vip)", "an audience cannot depend on another"),
        ("now - timestamp(customer.since) > duration('24h')", NOW_USAGE_ERROR),
        ("now.getHours() > 8", NOW_USAGE_ERROR),
        ("now == timestamp(customer.ends)", NOW_USAGE_ERROR),
        ("customer.dates.exists(d, timestamp(d) < now)", NOW_USAGE_ERROR),
        ("customer.ends < now", "write `timestamp(customer.ends)`"),
        ("count(shop.order, 30d, true, true) > 1", "calls `count` incorrectly"),
        ("sum(shop.order, 30d) > 1", "calls `sum` incorrectly"),
        ("count(shop.order, 0s) > 1", "which is not a period"),
        ("count(customer.a.joined, 1d) > 1", "which is not a signal type"),
        ("count(shop.order, 1d, customer.vip) > 1", "only `signal` is available there"),
        ("count(shop.order, 1d, happened(app.login)) > 1", "only `signal` is available there"),
        ("count(shop.order, 1d, in_audience(vip)) > 1", "only `signal` is available there"),
    ] {
        let found = messages(&format!("audience: a\nwhen: \"{when}\""));
        assert!(found.starts_with("2:7: when: ") && found.contains(expected), "{when}: {found}");
    }
    let journey = WIN_BACK.replace("per_day: 1", "per_day: 1, when: \"count(shop.order, 1d) > 1\"");
    assert!(problems(&journey).contains("only an audience can use"));
}

/// The failures of a test file, or the problem that kept it from running.
fn run(tests: &str, supplied: &[&str]) -> String {
    let load = |path: &str| match path {
        "dormant.yaml" => Ok(DORMANT_AUDIENCE.to_owned()),
        "broken.yaml" => Ok("audience: broken".to_owned()),
        _ => Err(format!("{path} cannot be read")),
    };
    let supplied: Vec<_> = supplied.iter().map(|text| parse(text)).collect();
    match testfile::run_with(tests, &compile(WIN_BACK), &load, &supplied) {
        Ok(report) => {
            Vec::from_iter(report.tests[0].failures.iter().map(ToString::to_string)).join("\n")
        }
        Err(problem) => problem.to_string(),
    }
}

#[test]
fn a_test_file_accepts_audiences_by_path_inline_or_from_its_caller() {
    let inline = "audiences: [{ audience: dormant, when: \"!happened(app.login, 14d)\" }]";
    assert_eq!(run(&format!("audiences: [dormant.yaml]{TESTS}"), &[]), "");
    assert_eq!(run(TESTS, &[DORMANT_AUDIENCE]), "");
    let replaced = "audience: dormant\nwhen: customer.vip";
    assert_eq!(run(&format!("{inline}{TESTS}"), &[replaced]), "");
    let found = run(TESTS, &[replaced]);
    assert!(found.contains("step 2: audiences: expected [dormant], found []"), "{found}");
}

#[test]
fn a_test_file_with_a_missing_or_invalid_audience_is_rejected() {
    for (top, expected) in [
        ("", "the journey uses the audience `dormant`, which is not defined"),
        ("audiences: [gone.yaml]", "1:13: `audiences`: gone.yaml cannot be read"),
        ("audiences: [broken.yaml]", "broken.yaml:1:1: the key `when` is missing"),
        ("audiences: [dormant.yaml, dormant.yaml]", "`dormant` is listed twice"),
        ("audiences: [5]", "expected the path of an audience file, or a definition"),
    ] {
        let found = run(&format!("{top}{TESTS}"), &[]);
        assert!(found.contains(expected), "{top}: {found}");
    }
    let found = run(&TESTS.replace("[dormant]", "[dromant]"), &[DORMANT_AUDIENCE]);
    assert!(found.contains("expects the audience `dromant`, which is not defined"), "{found}");
}

fn trial(tests: &str, workspace: &[&str]) -> Trial<Vec<String>> {
    let audiences: Vec<_> = workspace.iter().map(|text| parse(text)).collect();
    let journey = compile(WIN_BACK);
    run_trial(tests, &journey, &audiences, None, || None, None, |step| Ok(step.failures))
}

#[test]
fn a_trial_run_uses_the_workspace_audiences_that_it_refers_to() {
    let workspace = [DORMANT_AUDIENCE, "audience: everyone\nwhen: true"];
    let tried = trial(&format!("audiences: [dormant.yaml]{TESTS}"), &workspace);
    assert_eq!(tried.problems, []);
    assert_eq!(tried.tests[0].steps.concat(), [""; 0]);
    assert!(tried.as_test.contains("audiences: [dormant] }"), "{}", tried.as_test);
    assert_eq!(run(&tried.as_test, &[]), "");
    let missing = trial(TESTS, &[]).problems;
    assert!(missing[0].message.contains("create it in this workspace"), "{missing:?}");
}

#[test]
fn a_trial_suggests_the_signals_and_the_wait_that_lead_into_an_audience() {
    let empty = "tests: [{ test: t, customer: { id: a }, steps: [] }]";
    let first = trial(empty, &[DORMANT_AUDIENCE]).tests.remove(0).next;
    let kinds: Vec<&str> = first.signals.iter().map(|s| s.kind.as_str()).collect();
    assert_eq!(kinds, ["app.login", "crm.contact.updated"]);
    assert_eq!(first.signals[1].attributes["plan"].to_text(), "pro");
    let signed_up =
        empty.replace("[]", "[{ signal: crm.contact.updated, attributes: { plan: pro } }]");
    let tried = trial(&signed_up, &[DORMANT_AUDIENCE]).tests.remove(0);
    assert_eq!(tried.next.due, Some(tried.start.plus(Span::from_seconds(14 * 86_400))));
}

#[test]
fn a_replay_computes_memberships_from_the_recorded_signals() {
    let steps = [
        ReplayStep::Signal(signal("web.signup", "1", at("0s"))),
        ReplayStep::Signal(signal(r#"crm.updated attributes={"plan":"pro"}"#, "2", at("10d"))),
    ];
    let replay = |audiences: &[Arc<Audience>]| {
        let mut replay = Replay::new(compile(WIN_BACK)).with_audiences(audiences);
        replay.replay_customer(&steps, at("15d"), || None)
    };
    let replayed = replay(&[parse(DORMANT_AUDIENCE)]).expect("it rests");
    assert_eq!(replayed.entered, at("14d1m"));
    assert!(replay(&[]).is_err_and(|why| why.contains("`dormant`, which is not defined")));
}
