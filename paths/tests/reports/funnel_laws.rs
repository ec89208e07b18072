//! Compares split funnels, and funnels with `same`, with plain funnels that have a condition.

use super::sample::expect_array;
use super::shops::{DAY, compute_reports, log};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};
use sojourn_paths::Log;
use std::collections::BTreeSet;

const STEPS: [&str; 3] = ["visit", "cart", "paid"];
const SOURCES: [&str; 3] = ["ads", "mail", "search"];

/// The events of a few customers around the turn of a month. A quarter have no source.
fn event_lines() -> impl Strategy<Value = String> {
    let event = (0..5_u8, select(STEPS.to_vec()), 0..=SOURCES.len());
    vec(event, 10..56).prop_map(|events| {
        let lines = events.iter().enumerate().map(|(day, (customer, activity, source))| {
            let source = SOURCES.get(*source).map(|name| format!("source={name}"));
            let date = format!("{:02}-{:02}", 2 + day / 28, 1 + day % 28);
            format!("c{customer} {activity} {date} {}", source.unwrap_or_default())
        });
        Vec::from_iter(lines).join("\n")
    })
}

/// A query for a funnel in any mode. Paths never end, so every mode reports those in progress.
fn funnel_queries() -> impl Strategy<Value = Value> {
    let funnels = vec![
        json!({ "mode": "loose" }),
        json!({ "mode": "strict" }),
        json!({ "mode": "window", "window_s": 15 * DAY }),
        json!({ "mode": "window", "window_s": 25 * DAY, "step_windows_s": [12 * DAY, null] }),
    ];
    (select(funnels), select(vec!["merge", "keep"])).prop_map(|(mut funnel, repeats)| {
        funnel["steps"] = json!(STEPS);
        json!({ "funnel": funnel, "repeats": repeats, "ends": {} })
    })
}

/// The customers in a `state` at a step of the query's funnel, in the row that `at` selects.
fn customers(log: &Log, query: &Value, at: &Value, state: &str, step: usize) -> BTreeSet<String> {
    let funnel = &query["funnel"];
    let mut condition = json!({ "at": at, state: step, "strict": funnel["mode"] == "strict" });
    for key in ["steps", "window_s", "step_windows_s", "split_at", "same"] {
        if let Some(value) = funnel.get(key) {
            condition[key] = value.clone();
        }
    }
    let mut query = query.clone();
    query["filter"] = json!({ "funnel": condition });
    let cases = compute_reports("cases", log, query);
    expect_array(&cases["cases"]).iter().map(|row| row["case"].to_string()).collect()
}

fn funnel(log: &Log, query: &Value) -> Value {
    compute_reports("funnel", log, query.clone())[0].take()
}

fn assert_row_equals_filtered_funnel(
    log: &Log,
    split: &Value,
    row: &Value,
    at: &Value,
    filtered: &Value,
) {
    let expected = funnel(log, filtered);
    for (index, step) in expect_array(&expected["steps"]).iter().enumerate() {
        for state in ["reached", "in_progress"] {
            let count = step[state].as_u64().unwrap_or_default();
            let context = format!("{state} at step {} of {at}", index + 1);
            assert_eq!(row[state][index], count, "{context}");

            let listed = customers(log, split, at, state, index + 1);
            assert_eq!(listed.len() as u64, count, "{context}");
            assert_eq!(listed, customers(log, filtered, &json!([]), state, index + 1), "{context}");
        }
    }
}

/// Checks each row and each of its months, and that no row is missing.
fn assert_rows_equal_filtered_funnels(log: &Log, plain: &Value, property: &str, split_at: Value) {
    let mut split = plain.clone();
    split["funnel"]["by"] = json!(property);
    split["funnel"]["split_at"] = split_at;
    split["funnel"]["over"] = json!("month");
    let report = funnel(log, &split);
    assert_eq!(report["steps"], funnel(log, plain)["steps"], "the total counts each path once");

    let mut selectors = Vec::new();
    for row in expect_array(&report["groups"]) {
        let selector = row.get("select").unwrap_or(&row["key"]);
        selectors.push(selector);
        let mut filtered = plain.clone();
        filtered["where"] = json!({ property: selector });
        assert_row_equals_filtered_funnel(
            log,
            &split,
            row,
            &json!([[property, selector]]),
            &filtered,
        );

        for month in expect_array(&row["periods"]) {
            filtered["when"] = json!({ "from": month["from"], "to": month["to"] });
            let at = json!([[property, selector], ["month", month["key"]]]);
            assert_row_equals_filtered_funnel(log, &split, month, &at, &filtered);
        }
    }

    let mut unlisted = plain.clone();
    unlisted["where"] = json!({ property: { "not": selectors } });
    assert_eq!(funnel(log, &unlisted)["steps"][0]["reached"], 0);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn each_split_funnel_row_matches_the_funnel_filtered_to_that_rows_value(
        lines in event_lines(),
        mut query in funnel_queries(),
        property in select(vec!["event.source", "vars.source"]),
        same in select(vec![None, None, Some("event.source")]),
        split_at in select(vec![Value::Null, json!(1)]),
    ) {
        query["funnel"]["same"] = json!(same);
        // The default would read later steps if no visit had a source.
        let log = log(&format!("c0 visit 02-01 source=ads\n{lines}"));
        assert_rows_equal_filtered_funnels(&log, &query, property, split_at);
    }

    #[test]
    fn a_same_value_funnel_counts_the_furthest_step_reached_with_any_single_value(
        lines in event_lines(),
        plain in funnel_queries(),
        property in select(vec!["event.source", "vars.source"]),
    ) {
        let log = log(&lines);
        let reached = |query: &Value, step: usize| customers(&log, query, &json!([]), "reached", step);
        let mut same = plain.clone();
        same["funnel"]["same"] = json!(property);
        let report = funnel(&log, &same);
        assert_eq!(reached(&same, 1), reached(&plain, 1));

        for step in [2, 3] {
            let mut expected = BTreeSet::new();
            for source in SOURCES {
                let steps = STEPS.map(|name| json!({ "is": name, "where": { property: source } }));
                let mut single_value = plain.clone();
                single_value["funnel"]["steps"] = json!(steps);
                expected.extend(reached(&single_value, step));
            }
            assert_eq!(report["steps"][step - 1]["reached"], expected.len());
            assert_eq!(reached(&same, step), expected);
        }
    }
}

#[test]
fn the_others_row_counts_a_customer_with_several_rare_values_once() {
    let mut lines = Vec::new();
    for source in 0..63 {
        let date = format!("{:02}-{:02}", 1 + source / 28, 1 + source % 28);
        lines.push(format!("ann visit {date} source=s{source:02}"));
    }
    lines.push("ann paid 03-08".to_owned());
    let log = log(&lines.join("\n"));

    let plain =
        json!({ "funnel": { "steps": ["visit", "paid"], "mode": "window", "window_s": DAY } });
    let mut split = plain.clone();
    split["funnel"]["by"] = json!("event.source");
    let others = funnel(&log, &split)["groups"][60].take();
    assert_eq!(others["others"], 3);
    assert_eq!(others["reached"], json!([1, 1]));

    let mut filtered = plain;
    filtered["where"] = json!({ "event.source": others["select"] });
    let at = json!([["event.source", others["select"]]]);
    assert_row_equals_filtered_funnel(&log, &split, &others, &at, &filtered);
}
