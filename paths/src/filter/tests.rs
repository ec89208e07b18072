use crate::log::{Event, Log, LogBuilder};
use crate::query::Query;
use crate::report;
use serde_json::{Value, json};

/// A seeded random log of similar cases, with repeated activities and equal times.
fn random_log(seed: u64) -> Log {
    let mut state = seed;
    let mut next = |below: u64| {
        state =
            state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) % below
    };
    let mut log = LogBuilder::default();
    for case in 0..300 {
        let mut time = 1_760_000_000_000_000 + next(90) as i64 * 86_400_000_000;
        for _ in 0..=next(7) {
            let event = Event {
                case: &format!("customer {case}"),
                activity: ["asked", "called", "paid", "left"][next(4) as usize],
                time,
                start: None,
            };
            log.add(&event).expect("no reserved name");
            time += next(4) as i64 * 3_600_000_000;
        }
    }
    log.build()
}

fn compute_report(log: &Log, name: &str, config: Value) -> Value {
    let query: Query = serde_json::from_value(config).expect("a query");
    report::compute(name, log, &query).expect(name)
}

/// How many cases the filter finds.
fn matching_case_count(log: &Log, filter: Value) -> Value {
    compute_report(log, "cases", json!({ "filter": filter }))["total"].take()
}

fn rows(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}

#[test]
fn every_reported_count_has_a_filter_that_selects_that_many_cases() {
    let mut figures = 0;
    for seed in 1..=4 {
        let log = random_log(seed);
        let mut same = |filter: Value, counted: &Value| {
            assert_eq!(
                matching_case_count(&log, filter.clone()),
                *counted,
                "seed {seed}: {filter}"
            );
            figures += 1;
        };

        let steps = json!(["asked", ["called", "left"], "paid"]);
        let config = json!({
            "anchor_from": "called", "anchor_to": "paid", "goals": "paid",
            "funnel": { "steps": steps, "window_s": 7200 },
        });
        let all = compute_report(&log, "all", config);

        for (name, row) in all["dropoff"].as_object().expect("an object") {
            same(json!({ "has": name }), &row["cases"]);
            same(json!({ "ends": name }), &row["ends"]);
            same(json!({ "ends": name, "lacks": "paid" }), &row["lost"]);
            same(json!({ "begins": name }), &all["start_activities"][name]);
            same(json!({ "repeats": name }), &all["rework"][name]["cases_repeating"]);
        }
        for row in rows(&all["dfg"]) {
            same(json!({ "directly": [row["from"], row["to"]] }), &row["cases"]);
        }
        for row in rows(&all["eventually_follows_cases"]) {
            same(json!({ "later": [row[0], row[1]] }), &row[2]);
        }
        for row in rows(&all["variants"]["top"]) {
            same(json!({ "path": row["path"] }), &row["count"]);
        }

        for report in ["sankey", "sankey_collapsed", "paths_from", "paths_to"] {
            let (anchor, links) = match all[report].get("links") {
                Some(links) => (&all[report]["anchor"], links),
                None => (&Value::Null, &all[report]),
            };
            for row in rows(links) {
                let flow =
                    json!({ "report": report, "anchor": anchor, "link": [row[0], row[1], row[2]] });
                same(json!({ "flow": flow }), &row[3]);
            }
        }

        for mode in rows(&all["funnel"]) {
            for (at, row) in rows(&mode["steps"]).iter().enumerate() {
                let depth = |key: &str| {
                    let strict = mode["mode"] == "strict";
                    json!({ "funnel": { "steps": steps, "window_s": mode["window_s"], "strict": strict, key: at + 1 } })
                };
                same(depth("reached"), &row["reached"]);
                if at < 2 {
                    same(depth("stopped"), &row["dropped"]);
                }
            }
        }

        for (columns, key) in [("week", "at"), ("begun_month", "begun")] {
            let asked = json!({ "pivot": { "rows": "activity", "columns": columns } });
            let table = compute_report(&log, "pivot", asked);
            for (row, cells) in rows(&table["rows"]).iter().zip(rows(&table["table"])) {
                let one = json!({ "event": { "is": row["key"] } });
                same(one.clone(), &cells["all"]["cases"]);
                let columns = rows(&table["columns"]).iter();
                for (column, cell) in columns.zip(rows(&cells["cells"])) {
                    let span = json!({ "from": column["from"], "to": column["to"] });
                    let mut filter = one.clone();
                    match key {
                        "at" => filter["event"]["at"] = span,
                        key => filter[key] = span,
                    }
                    let none = json!(0);
                    same(filter, cell.get("cases").unwrap_or(&none));
                }
            }
        }

        let table =
            compute_report(&log, "pivot", json!({ "pivot": { "rows": "next" }, "goals": "paid" }));
        for (row, cells) in rows(&table["rows"]).iter().zip(rows(&table["table"])) {
            same(json!({ "event": { "next": row["key"] } }), &cells["all"]["cases"]);
        }
        assert_eq!(table["all"]["all"]["times"], all["summary"]["events"]);
        same(json!({ "has": "paid" }), &table["all"]["all"]["converted"]);

        for row in rows(&all["cohorts"]) {
            let month = row["cohort"].as_str().expect("a month");
            let next = match month {
                "2025-10" => "2025-11",
                "2025-11" => "2025-12",
                "2025-12" => "2026-01",
                _ => "2026-02",
            };
            let begun =
                json!({ "from": format!("{month}-01"), "to": format!("{next}-01T00:00:00Z") });
            same(json!({ "begun": begun }), &row["size"]);
        }
    }

    assert!(figures > 1_000, "{figures}");
}

#[test]
fn filters_combine_with_lists_any_not_and_ranges() {
    let log = random_log(7);
    let all = log.case_count() as u64;
    let count = |filter: Value| matching_case_count(&log, filter).as_u64().expect("a number");

    let paid = json!({ "has": "paid" });
    let left = json!({ "has": "left" });
    let both = count(json!([paid, left]));
    assert!(both > 0 && both < count(paid.clone()));
    assert_eq!(
        count(json!({ "any": [paid, left] })),
        count(paid.clone()) + count(left.clone()) - both
    );
    assert_eq!(count(json!({ "has": ["paid", "left"] })), count(json!({ "any": [paid, left] })));
    assert_eq!(count(json!({ "not": paid })), all - count(paid));
    assert_eq!(count(json!({})), all);

    // `wait_s` restricts the time between the two activities.
    let later = |min: i64, max: i64| {
        count(json!({ "later": ["asked", "paid"], "wait_s": { "min": min, "max": max } }))
    };
    assert_eq!(later(0, 1_000_000), count(json!({ "later": ["asked", "paid"] })));
    assert!(later(7_200, 10_800) > 0);
    assert_eq!(later(1, 3_599), 0);

    let long = json!({ "events": { "min": 3 }, "duration_s": { "min": 3600, "max": 7200 } });
    let shown = compute_report(&log, "cases", json!({ "filter": long, "cases_top": 1000 }));
    assert!(shown["total"].as_u64() > Some(0));
    for row in rows(&shown["cases"]) {
        assert!(row["events"].as_u64() >= Some(3), "{row}");
        assert!((3600.0..=7200.0).contains(&row["duration_s"].as_f64().expect("seconds")), "{row}");
    }
    let newest: Vec<&str> =
        rows(&shown["cases"]).iter().filter_map(|row| row["last_event"].as_str()).collect();
    assert!(newest.is_sorted_by(|a, b| a >= b));
}

#[test]
fn time_filters_include_their_start_and_exclude_their_end() {
    let mut log = LogBuilder::default();
    for (case, activity, time) in
        [("ann", "asked", 0), ("ann", "paid", 86_400), ("bob", "asked", 3_600)]
    {
        let time = time * 1_000_000;
        let event = Event { case, activity, time, start: None };
        log.add(&event).expect("no reserved name");
    }
    let log = log.build();
    for (filter, cases) in [
        (json!({ "begun": { "from": "1970-01-01", "to": "1970-01-01T01:00" } }), 1),
        (json!({ "begun": { "from": "1970-01-01T02:00+01:00" } }), 1),
        (json!({ "inside": { "to": "1970-01-02" } }), 1),
        (json!({ "inside": { "to": "1970-01-02T00:00:01Z" } }), 2),
        (json!({ "ended": { "from": "1970-01-02" } }), 1),
        (json!({ "touching": { "from": "1970-01-01T01:00", "to": "1970-01-02" } }), 1),
        (json!({ "touching": { "to": "1970-01-02" } }), 2),
    ] {
        assert_eq!(matching_case_count(&log, filter.clone()), cases, "{filter}");
    }
}

#[test]
fn an_invalid_filter_is_rejected_with_the_reason() {
    let log = random_log(1);
    for (filter, says) in [
        (json!({ "hass": "paid" }), "unknown field `hass`"),
        (json!({ "begun": { "from": "yesterday" } }), "expected a date such as"),
        (json!({ "directly": ["paid"] }), "length"),
        (json!({ "wait_s": { "min": 1 } }), "`wait_s` needs `directly` or `later`"),
        (json!({ "funnel": { "steps": ["paid"] } }), "`reached` or `stopped`"),
        (json!({ "flow": { "report": "paths_to", "link": [1, "paid", "left"] } }), "`anchor`"),
    ] {
        let query: Result<Query, _> = serde_json::from_value(json!({ "filter": [{}, filter] }));
        let why = match query {
            Err(e) => e.to_string(),
            Ok(query) => {
                report::compute("cases", &log, &query).expect_err("a wrong filter").to_string()
            }
        };
        assert!(why.contains(says), "{filter}: {why}");
    }

    let many = json!({ "filter": vec![json!({}); 1_001] });
    let query: Query = serde_json::from_value(many).expect("a query");
    assert!(report::compute("cases", &log, &query).is_err());

    // Excessive nesting is rejected.
    let mut filter = json!({});
    for _ in 0..20 {
        filter = json!({ "not": filter });
    }
    let query: Query = serde_json::from_value(json!({ "filter": filter })).expect("a query");
    assert!(report::compute("cases", &log, &query).is_err());
}
