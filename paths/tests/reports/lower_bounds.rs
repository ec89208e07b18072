//! Leaving out the history before a query's lower bound changes no result.

use super::sample::expect_array;
use super::shops::{DAY, compute_reports, log, query};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use serde_json::{Value, json};
use sojourn_paths::is_unknown_name_warning;
use std::cell::Cell;

/// The start of a day in January 2026, in microseconds.
fn january_day_micros(day: i64) -> i64 {
    (1_767_225_600 + (day - 1) * DAY) * 1_000_000
}

fn period() -> Value {
    json!({ "from": "2026-01-15", "to": "2026-01-25" })
}

/// Lines for [`log`], each with its day.
fn arbitrary_events() -> impl Strategy<Value = Vec<(i64, String)>> {
    let event = (
        0..8,
        select(vec!["visit", "mailed", "paid"]),
        1..29_i64,
        select(vec!["", "amount=10", "amount=25", "amount=n/a"]),
        select(vec!["", "source=ads", "source=mail"]),
        select(vec!["", "", "", "", "", "", "currency=EUR", "currency=JPY"]),
    );
    let line = event.prop_map(|(who, activity, day, amount, source, currency)| {
        (day, format!("customer{who} {activity} 01-{day:02} {amount} {source} {currency}"))
    });
    vec(line, 10..60)
}

/// A report's name and configuration. Many of them depend on all history.
fn arbitrary_queries() -> impl Strategy<Value = (&'static str, Value)> {
    let mut reports = Vec::new();
    let after = json!({ "event": "mailed", "window_s": 4 * DAY, "at": period() });
    for by in
        ["activity", "next", "first", "last", "day", "begun_day", "event.source", "vars.source"]
    {
        reports.extend([
            ("pivot", json!({ "rows": by })),
            ("pivot", json!({ "rows": by, "activities": "paid", "timings": false })),
            (
                "pivot",
                json!({ "rows": by, "activities": "paid", "timings": false, "after": after }),
            ),
            ("funnel", json!({ "steps": ["visit", "paid"], "window_s": 3 * DAY, "by": by })),
            ("attribution", json!({ "channel": "event.source", "window_s": 5 * DAY })),
        ]);
    }
    let options = select(vec![
        json!({ "measure": "event.amount", "currency": "EUR" }),
        json!({ "measure": "amount" }),
        json!({ "where": { "event.source": "ads" } }),
        json!({ "counts": "events" }),
        json!({ "hide": "mailed" }),
        json!({ "goals": "paid" }),
        json!({ "repeats": "merge" }),
        json!({ "filter": { "has": "mailed" } }),
    ]);

    let parts = (select(reports), select(vec!["when", "during"]), vec(options, 0..3));
    parts.prop_map(|((name, report), period_key, options)| {
        let mut config = json!({ name: report, period_key: period() });
        for (key, value) in options.iter().filter_map(Value::as_object).flatten() {
            config[key] = value.clone();
        }
        if name == "attribution" {
            config["goals"] = json!("paid");
        }
        (name, config)
    })
}

fn report_since(since: i64, events: &[(i64, String)], name: &str, config: &Value) -> Value {
    let kept = events.iter().filter(|(day, _)| january_day_micros(*day) >= since);
    let lines = Vec::from_iter(kept.map(|(_, line)| line.as_str())).join("\n");
    let mut reports = compute_reports(&format!("{name},warnings"), &log(&lines), config.clone());
    // A funnel's `cases` is the size of the whole log, which the bound does not cover.
    for funnel in reports["funnel"].as_array_mut().into_iter().flatten() {
        funnel["cases"].take();
    }
    reports
}

#[test]
fn events_before_a_querys_lower_bound_change_neither_its_report_nor_its_warnings() {
    let config = Config { cases: 800, failure_persistence: None, ..Config::default() };
    let mut runner =
        TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha));
    let compared = Cell::new(0);

    let outcome =
        runner.run(&(arbitrary_events(), arbitrary_queries()), |(events, (name, config))| {
            let Some(since) = query(config.clone()).earliest_needed_event_time() else {
                return Ok(());
            };
            let bounded = report_since(since, &events, name, &config);
            let mut kinds =
                expect_array(&bounded["warnings"]).iter().filter_map(|one| one["kind"].as_str());
            if !kinds.any(is_unknown_name_warning) {
                prop_assert_eq!(&bounded, &report_since(i64::MIN, &events, name, &config));
                compared.set(compared.get() + 1);
            }
            Ok(())
        });

    outcome.unwrap();
    assert!(compared.get() > 200, "only {} queries had a bound", compared.get());
}

#[test]
fn a_querys_lower_bound_allows_for_the_attribution_window_and_is_absent_for_first_times() {
    let pivot = json!({ "rows": "day", "timings": false });
    for (config, first_day) in [
        (json!({ "when": period(), "pivot": pivot }), Some(15)),
        (json!({ "when": period(), "pivot": pivot, "where": { "first_time": true } }), None),
        (json!({ "during": period(), "attribution": { "window_s": 7 * DAY } }), Some(8)),
        (json!({ "during": period(), "attribution": {} }), None),
        (json!({ "filter": { "begun": period() }, "pivot": pivot }), None),
        (json!({ "cohorts": { "started": period() } }), None),
    ] {
        assert_eq!(
            query(config.clone()).earliest_needed_event_time(),
            first_day.map(january_day_micros),
            "{config}"
        );
    }
}

#[test]
fn executions_started_before_the_period_are_skipped_only_if_the_query_just_counts_entries() {
    let entries = json!({ "filter": { "begun": period() }, "pivot": { "rows": "activity" } });
    assert_eq!(
        query(entries.clone()).earliest_needed_execution_start(),
        Some(january_day_micros(15))
    );

    for (key, value) in [
        ("hide", json!("waiting")),
        ("measure", json!("event.amount")),
        ("where", json!({ "first_time": true })),
        ("filter", json!({ "touching": period() })),
    ] {
        let mut config = entries.clone();
        config[key] = value;
        assert_eq!(query(config).earliest_needed_execution_start(), None, "{key}");
    }
}

#[test]
fn events_before_the_period_change_neither_the_listed_cases_nor_their_activities() {
    let config = Config { cases: 100, failure_persistence: None, ..Config::default() };
    let mut runner =
        TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha));
    let names = "cases,activities";

    let outcome = runner.run(&(arbitrary_events(), 1..10_usize), |(events, top)| {
        let config = json!({ "during": period(), "cases_top": top });
        let since = query(config.clone()).earliest_event_time_needed_by_lists(names);
        prop_assert_eq!(since, Some(january_day_micros(15)));

        let [bounded, whole] = [since, None].map(|since| {
            let kept = events.iter().filter(|(day, _)| Some(january_day_micros(*day)) >= since);
            // Fields would become variables, which the bound does not cover.
            let lines = kept.map(|(_, line)| Vec::from_iter(line.split(' ').take(3)).join(" "));
            compute_reports(names, &log(&Vec::from_iter(lines).join("\n")), config.clone())
        });
        prop_assert_eq!(bounded, whole);
        Ok(())
    });

    outcome.unwrap();
}

#[test]
fn a_list_has_no_lower_bound_with_warnings_variables_or_filters() {
    for (names, config) in [
        ("cases", json!({})),
        ("cases", json!({ "when": period() })),
        ("cases,warnings", json!({ "during": period() })),
        ("all", json!({ "during": period() })),
        ("cases", json!({ "during": period(), "variables": { "plan": "signal.data.plan" } })),
        ("cases", json!({ "during": period(), "where": { "first_time": true } })),
        ("cases", json!({ "during": period(), "filter": { "has": "paid" } })),
    ] {
        let since = query(config.clone()).earliest_event_time_needed_by_lists(names);
        assert_eq!(since, None, "{names} {config}");
    }
}
