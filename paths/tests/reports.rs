//! Checks reports on random logs against naive reference implementations.

#[path = "reports/analytics.rs"]
mod analytics;
#[path = "reports/campaigns.rs"]
mod campaigns;
#[path = "reports/drafts.rs"]
mod drafts;
#[path = "reports/figures.rs"]
mod figures;
#[path = "reports/first_times.rs"]
mod first_times;
#[path = "reports/funnel_laws.rs"]
mod funnel_laws;
#[path = "reports/items.rs"]
mod items;
#[path = "reports/lower_bounds.rs"]
mod lower_bounds;
#[path = "reports/nudges.rs"]
mod nudges;
#[path = "reports/order.rs"]
mod order;
#[path = "reports/pitfalls.rs"]
mod pitfalls;
#[path = "reports/properties.rs"]
mod properties;
#[path = "reports/questions.rs"]
mod questions;
#[path = "reports/revenue.rs"]
mod revenue;
#[path = "reports/sample.rs"]
mod sample;
#[path = "reports/shops.rs"]
mod shops;
#[path = "reports/slices.rs"]
mod slices;
#[path = "reports/snapshots.rs"]
mod snapshots;
#[path = "reports/split_rows.rs"]
mod split_rows;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};
use sojourn_paths::{
    CaseId, CaseRows, Event, EventFilter, Funnel, Log, LogBuilder, Query, Step, report,
};
use std::collections::{BTreeMap, BTreeSet};

const NAMES: [&str; 5] = ["ask", "buy", "call", "drop", "é"];

/// Case, activity, time in seconds.
type Row = (usize, usize, i64);

fn arbitrary_rows() -> impl Strategy<Value = Vec<Row>> {
    // A small range of times produces many ties.
    vec((0..4_usize, 0..NAMES.len(), 0..12_i64), 1..60)
}

fn log(rows: &[Row]) -> Log {
    let mut log = LogBuilder::default();
    for (case, activity, time) in rows {
        let event = Event {
            case: &format!("case {case}"),
            activity: NAMES[*activity],
            time: time * 1_000_000,
            start: None,
        };
        log.add(&event).expect("no reserved name");
    }
    log.build()
}

/// Each case's events, sorted by time and then by arrival.
fn group_into_cases(rows: &[Row]) -> Vec<Vec<(usize, i64)>> {
    let mut cases: BTreeMap<usize, Vec<(usize, i64)>> = BTreeMap::new();
    for (case, activity, time) in rows {
        cases.entry(*case).or_default().push((*activity, *time));
    }
    let mut cases: Vec<_> = cases.into_values().collect();
    cases.iter_mut().for_each(|case| case.sort_by_key(|event| event.1));
    cases
}

fn compute_report(name: &str, rows: &[Row], query: &Query) -> Value {
    report::compute(name, &log(rows), query).expect("the query is right")
}

fn funnel_query(steps: &[Vec<usize>], window_s: f64) -> Query {
    let names = |step: &Vec<usize>| Vec::from_iter(step.iter().map(|a| NAMES[*a].to_owned()));
    Query {
        funnel: Some(Funnel {
            steps: steps.iter().map(names).map(EventFilter::from).collect(),
            window_s: Some(window_s),
            ..Funnel::default()
        }),
        ..Query::default()
    }
}

/// Tries every way of matching the funnel's steps, and returns the event positions of the earliest
/// among the deepest matches.
fn best_funnel_attempt(
    case: &[(usize, i64)],
    steps: &[Vec<usize>],
    fits: &dyn Fn(&[usize]) -> bool,
) -> Vec<usize> {
    let mut best: Vec<usize> = Vec::new();
    let mut open: Vec<Vec<usize>> = vec![Vec::new()];
    while let Some(places) = open.pop() {
        let better = places.len() > best.len() || places.len() == best.len() && places < best;
        if better {
            best.clone_from(&places);
        }
        let Some(step) = steps.get(places.len()) else {
            continue;
        };
        let behind = places.last().map_or(0, |last| last + 1);
        for at in (behind..case.len()).filter(|at| step.contains(&case[*at].0)) {
            let mut next = places.clone();
            next.push(at);
            if fits(&next) {
                open.push(next);
            }
        }
    }
    best
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 256, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    /// Cases may come in any order, and be mixed: only the order within each counts.
    #[test]
    fn reports_do_not_depend_on_how_cases_are_interleaved(rows in arbitrary_rows()) {
        let query = Query { goals: vec!["buy".to_owned()], ..Query::default() };
        let mut apart = rows.clone();
        apart.sort_by_key(|row| std::cmp::Reverse(row.0));
        prop_assert_eq!(compute_report("all", &rows, &query), compute_report("all", &apart, &query));
    }

    #[test]
    fn edges_and_variants_match_a_naive_count(rows in arbitrary_rows()) {
        let mut edges: BTreeMap<(&str, &str), Vec<i64>> = BTreeMap::new();
        let mut variants: BTreeMap<Vec<&str>, u64> = BTreeMap::new();
        let mut follows: BTreeMap<(&str, &str), BTreeSet<usize>> = BTreeMap::new();
        for (number, case) in group_into_cases(&rows).iter().enumerate() {
            for two in case.windows(2) {
                let edge = (NAMES[two[0].0], NAMES[two[1].0]);
                edges.entry(edge).or_default().push(two[1].1 - two[0].1);
            }
            let path = case.iter().map(|event| NAMES[event.0]).collect();
            *variants.entry(path).or_default() += 1;
            for (at, first) in case.iter().enumerate() {
                for later in &case[at + 1..] {
                    let pair = (NAMES[first.0], NAMES[later.0]);
                    follows.entry(pair).or_default().insert(number);
                }
            }
        }
        let query = Query::default();
        let found = compute_report("dfg", &rows, &query);
        let found: Vec<_> = found.as_array().unwrap().iter().map(|row| {
            let seconds = |field: &str| row[field].as_f64().unwrap() as i64;
            (row["from"].as_str().unwrap(), row["to"].as_str().unwrap(), row["n"].as_u64().unwrap(),
             seconds("sum"), seconds("min"), seconds("max"))
        }).collect();
        let expected: Vec<_> = edges.iter().map(|((from, to), waits)| {
            (*from, *to, waits.len() as u64, waits.iter().sum(), *waits.iter().min().unwrap(), *waits.iter().max().unwrap())
        }).collect();
        prop_assert_eq!(found, expected);

        let found = compute_report("variants", &rows, &query);
        let mut expected: Vec<(Vec<&str>, u64)> = variants.into_iter().collect();
        expected.sort_by(|a, b| b.1.cmp(&a.1).then_with(|| a.0.cmp(&b.0)));
        let top = found["top"].as_array().unwrap().iter().map(|v| json!([v["path"], v["count"]]));
        let top: Value = top.collect();
        prop_assert_eq!(top, json!(expected));

        let expected: Vec<_> = follows.iter().map(|((a, b), cases)| json!([a, b, cases.len()])).collect();
        prop_assert_eq!(compute_report("eventually_follows_cases", &rows, &query), json!(expected));
    }

    /// What flows into an activity at a step flows out of it.
    #[test]
    fn flows_into_a_step_equal_flows_out_of_it(rows in arbitrary_rows()) {
        for report in ["sankey", "sankey_collapsed"] {
            let links = compute_report(report, &rows, &Query::default());
            let mut flows: BTreeMap<(u64, String), i64> = BTreeMap::new();
            for link in links.as_array().unwrap() {
                let step = link[0].as_u64().unwrap();
                let n = link[3].as_i64().unwrap();
                let name = |at: usize| link[at].as_str().unwrap().to_owned();
                *flows.entry((step, name(1))).or_default() -= n;
                *flows.entry((step + 1, name(2))).or_default() += n;
            }
            for ((step, name), left) in flows {
                if (2..=10).contains(&step) && name != "__END__" {
                    prop_assert_eq!(left, 0, "{} {}: {}", report, step, name);
                }
            }
        }
    }

    #[test]
    fn a_funnel_counts_the_earliest_attempt_among_those_that_got_furthest(
        rows in arbitrary_rows(),
        steps in vec(vec(0..NAMES.len(), 1..3), 1..4),
        window in 0..8_i64,
    ) {
        let found = compute_report("funnel", &rows, &funnel_query(&steps, window as f64));
        let cases = group_into_cases(&rows);
        for mode in found.as_array().unwrap() {
            let mut reached = vec![0_u64; steps.len()];
            let mut waits = vec![0_i64; steps.len()];
            for case in &cases {
                let in_window = |places: &[usize]| {
                    case[*places.last().unwrap()].1 - case[places[0]].1 <= window
                };
                let neighbours = |places: &[usize]| places.windows(2).all(|two| two[0] + 1 == two[1]);
                let first = case.iter().position(|event| steps[0].contains(&event.0));
                let places = match mode["mode"].as_str().unwrap() {
                    "loose" => best_funnel_attempt(case, &steps, &|places| Some(places[0]) == first),
                    "window" => best_funnel_attempt(case, &steps, &in_window),
                    _ => best_funnel_attempt(case, &steps, &neighbours),
                };
                for (step, place) in places.iter().enumerate() {
                    reached[step] += 1;
                    waits[step] += case[*place].1 - case[places[0]].1;
                }
            }
            for (step, row) in mode["steps"].as_array().unwrap().iter().enumerate() {
                prop_assert_eq!(row["reached"].as_u64(), Some(reached[step]), "{} {}", mode["mode"], step);
                if reached[step] > 0 && step > 0 {
                    prop_assert_eq!(row["from_first"]["sum"].as_f64(), Some(waits[step] as f64), "{} {}", mode["mode"], step);
                }
            }
        }
    }

    /// The reference is a shortest-path search over pairs of events consumed and model state.
    #[test]
    fn alignment_costs_are_minimal(rows in arbitrary_rows()) {
        let found = compute_report("conformance", &rows, &Query::default());
        let model = &found["model"];
        let names = |key: &str| -> Vec<&str> {
            model[key].as_array().unwrap().iter().map(|name| name.as_str().unwrap()).collect()
        };
        let starts = names("starts");
        let ends = names("ends");
        let edges: Vec<(&str, &str)> = model["edges"].as_array().unwrap().iter()
            .map(|edge| (edge[0].as_str().unwrap(), edge[1].as_str().unwrap())).collect();
        let cost = |case: &[&str]| -> u64 {
            let mut open = BTreeSet::from([(0_u64, 0_usize, "")]);
            let mut done = BTreeSet::new();
            while let Some((cost, at, place)) = open.pop_first() {
                if !done.insert((at, place)) {
                    continue;
                }
                if at == case.len() && ends.contains(&place) {
                    return cost;
                }
                if at < case.len() {
                    open.insert((cost + 1, at + 1, place));
                }
                let next: Vec<&str> = if place.is_empty() {
                    starts.clone()
                } else {
                    edges.iter().filter(|edge| edge.0 == place).map(|edge| edge.1).collect()
                };
                for to in next {
                    open.insert((cost + 1, at, to));
                    if case.get(at) == Some(&to) {
                        open.insert((cost, at + 1, to));
                    }
                }
            }
            unreachable!("a model has a walk")
        };
        let mut histogram: BTreeMap<String, u64> = BTreeMap::new();
        for case in group_into_cases(&rows) {
            let names: Vec<&str> = case.iter().map(|event| NAMES[event.0]).collect();
            *histogram.entry(cost(&names).to_string()).or_default() += 1;
        }
        let alignment = &found["alignment"];
        prop_assert_eq!(&alignment["cost_histogram_cases"], &json!(histogram));
        prop_assert_eq!(alignment["empty_trace_cost"].as_u64(), Some(cost(&[])));
    }
}

#[test]
fn sessions_end_after_inactivity_and_stages_use_the_first_matching_rule() {
    // The first case asks at 0 s and 1 s, buys at 2 s, and calls at 9 s, after the session has
    // ended.
    let rows = [(0, 0, 0), (0, 0, 1), (0, 1, 2), (0, 2, 9), (1, 4, 3)];
    let rule = |stage: &str, expression: &str| (stage.to_owned(), expression.to_owned());
    let query = Query {
        session_gap_s: Some(6.0),
        stages: Some(vec![rule("begin", "^a"), rule("money", "u|s")]),
        ..Query::default()
    };
    let sessions = compute_report("sessionize", &rows, &query);
    assert_eq!(sessions["sessions"], 3);
    assert_eq!(sessions["events_max"], 3);
    assert_eq!(sessions["sessions_per_case_max"], 2);
    assert_eq!(sessions["duration"]["sum"], 2.0);
    let stages = compute_report("stages", &rows, &query);
    let transitions =
        json!([["begin", "money", 1], ["money", "other", 1], ["other", "__END__", 2],]);
    assert_eq!(stages["transitions"], transitions);
    assert_eq!(stages["visits"]["begin"]["sum"], 2.0);
    assert_eq!(stages["visits"]["money"]["sum"], 7.0);
    let wrong = Query { stages: Some(vec![rule("begin", "(")]), ..Query::default() };
    let wrong = report::compute("stages", &log(&rows), &wrong).unwrap_err();
    assert!(wrong.to_string().contains("unclosed group"), "{wrong}");
}

/// A naive reference for `compare`: counts each group's activities and directly-follows pairs.
fn naive_comparison(groups: [&[Vec<(usize, i64)>]; 2]) -> (Value, Value) {
    let mut activities: BTreeMap<&str, [u64; 2]> = BTreeMap::new();
    let mut follows: BTreeMap<(&str, &str), [[u64; 2]; 2]> = BTreeMap::new();
    for (side, cases) in groups.into_iter().enumerate() {
        for case in cases {
            let names: Vec<&str> = case.iter().map(|event| NAMES[event.0]).collect();
            for name in names.iter().collect::<BTreeSet<_>>() {
                activities.entry(name).or_default()[side] += 1;
            }
            let next = names[1..].iter().copied().chain(["__END__"]);
            let pairs: Vec<_> = names.iter().copied().zip(next).collect();
            for pair in &pairs {
                follows.entry(*pair).or_default()[0][side] += 1;
            }
            for pair in pairs.into_iter().collect::<BTreeSet<_>>() {
                follows.entry(pair).or_default()[1][side] += 1;
            }
        }
    }
    let activities = activities.iter();
    let follows = follows.iter();
    (
        activities.map(|(a, cases)| json!([a, cases])).collect(),
        follows.map(|((a, b), [times, cases])| json!([a, b, times, cases])).collect(),
    )
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 256, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_group_comparison_matches_a_naive_count_of_each_group(rows in arbitrary_rows()) {
        let (with, without): (Vec<_>, Vec<_>) = group_into_cases(&rows)
            .into_iter()
            .partition(|case| case.iter().any(|event| event.0 == 1));
        let asked = json!({ "compare": { "group": { "has": NAMES[1] } } });
        let query = serde_json::from_value(asked).expect("a query");
        let found = compute_report("compare", &rows, &query);
        let only = |rows: &Value, keys: &[&str]| -> Value {
            let rows = rows.as_array().expect("rows").iter();
            rows.map(|row| keys.iter().map(|key| row[key].clone()).collect::<Value>())
                .collect()
        };
        let (activities, follows) = naive_comparison([&with, &without]);
        prop_assert_eq!(only(&found["activities"], &["activity", "cases"]), activities);
        prop_assert_eq!(only(&found["follows"], &["from", "to", "times", "cases"]), follows);
        prop_assert_eq!(&found["cases"], &json!([with.len(), without.len()]));
    }
}

#[test]
fn a_significant_difference_between_groups_is_reported() {
    let mut rows = Vec::new();
    for case in 0..200_usize {
        let first = case % 2 == 0;
        rows.push((case, 0, 0));
        // The first group calls twice as often as the second, and then waits five times as long to
        // buy.
        if case % 10 < if first { 8 } else { 4 } {
            rows.push((case, 2, 10 + case as i64 % 7));
            rows.push((case, 1, if first { 600 } else { 130 } + case as i64 % 7));
        }
    }

    let asked = json!({ "compare": { "group": { "has": "first" } }, "goals": "buy" });
    let query: Query = serde_json::from_value(asked).expect("a query");

    let mut log = LogBuilder::default();
    for (case, activity, time) in &rows {
        let event = Event {
            case: &case.to_string(),
            activity: NAMES[*activity],
            time: time * 1_000_000,
            start: None,
        };
        log.add(&event).expect("no reserved name");
        if case % 2 == 0 && *time == 0 {
            let event = Event { activity: "first", ..event };
            log.add(&event).expect("no reserved name");
        }
    }

    let hidden = Query { hide: vec!["fir*".to_owned()], ..Query::default() };
    let log = log.build();
    assert_eq!(report::compute("summary", &log, &hidden).expect("a report")["activities"], 3);

    let found = report::compute("compare", &log, &query).expect("a report");
    assert_eq!(found["cases"], json!([100, 100]));
    assert_eq!(found["goal"]["share"], json!([0.8, 0.4]));
    assert_eq!(found["goal"]["differs"], true);

    let named = |rows: &Value, differs: &str, keys: &[&str]| -> Vec<String> {
        rows.as_array()
            .expect("rows")
            .iter()
            .filter(|row| row[differs] == true)
            .map(|row| {
                keys.iter()
                    .map(|key| row[key].as_str().expect("a name"))
                    .collect::<Vec<_>>()
                    .join(" ")
            })
            .collect()
    };
    assert_eq!(named(&found["activities"], "differs", &["activity"]), ["buy", "call", "first"]);
    assert_eq!(named(&found["follows"], "wait_differs", &["from", "to"]), ["call buy"]);

    // This filter matches every case, so the second group is empty and nothing differs.
    let asked = json!({ "compare": { "group": { "duration_s": { "min": 0 } } } });
    let query: Query = serde_json::from_value(asked).expect("a query");
    let found = report::compute("compare", &log, &query).expect("a report");
    assert_eq!(found["cases"], json!([200, 0]));
    assert!(named(&found["activities"], "differs", &["activity"]).is_empty());
}

#[test]
fn an_insignificant_difference_between_groups_is_not_reported() {
    let mut log = LogBuilder::default();
    for (group, buyers) in [("web", 54), ("shop", 50)] {
        for n in 0..100 {
            for (activity, time) in [(group, 0), (if n < buyers { "buy" } else { "leave" }, 1)] {
                let event = Event { case: &format!("{group}{n}"), activity, time, start: None };
                log.add(&event).expect("no reserved name");
            }
        }
    }
    let asked = json!({ "compare": { "group": { "has": "web" } }, "goals": "buy" });
    let query: Query = serde_json::from_value(asked).expect("a query");
    let found = report::compute("compare", &log.build(), &query).expect("a report");
    assert_eq!(found["goal"]["share"], json!([0.54, 0.5]));
    assert_eq!(found["goal"]["differs"], false);
}

#[test]
fn a_pivot_uses_its_time_zone_and_groups_excess_rows_into_a_remainder() {
    let mut log = LogBuilder::default();
    let mut add = |case: &str, activity: &str, time: &str| {
        let time: jiff::Timestamp = time.parse().expect("a time");
        let time = time.as_microsecond();
        let event = Event { case, activity, time, start: None };
        log.add(&event).expect("no reserved name");
    };
    add("ann", "ask", "2026-10-31T23:30:00Z"); // November in Amsterdam, a Sunday
    add("ann", "buy", "2026-11-02T08:00:00Z");
    add("bob", "ask", "2026-11-02T09:30:00Z");
    for name in 0..205 {
        add("cat", &format!("rare {name:03}"), "2026-12-24T10:00:00Z");
    }
    let log = log.build();

    let pivot = |asked: Value| {
        let query = serde_json::from_value(json!({ "pivot": asked })).expect("a query");
        report::compute("pivot", &log, &query).expect("a report")
    };
    let keys = |columns: &str, zone: &str| -> Vec<Value> {
        let found = pivot(json!({ "rows": "activity", "columns": columns, "time_zone": zone }));
        found["columns"]
            .as_array()
            .expect("columns")
            .iter()
            .map(|column| column["key"].clone())
            .collect()
    };

    assert_eq!(keys("month", "UTC"), ["2026-10", "2026-11", "2026-12"]);
    assert_eq!(keys("month", "Europe/Amsterdam"), ["2026-11", "2026-12"]);
    let weeks: Vec<String> = (44..=52).map(|week| format!("2026-W{week}")).collect();
    assert_eq!(keys("week", "UTC"), weeks);
    assert_eq!(keys("quarter", "UTC"), ["2026-Q4"]);
    assert_eq!(keys("weekday", "Europe/Amsterdam"), ["1", "2", "3", "4", "5", "6", "7"]);
    let hours: Vec<String> = (0..=11).map(|hour| format!("{hour:02}")).collect();
    assert_eq!(keys("hour", "Europe/Amsterdam"), hours);

    let found = pivot(json!({ "rows": "activity" }));
    let rows = found["rows"].as_array().expect("rows");
    assert_eq!((rows.len(), &rows[0]["key"]), (201, &json!("ask")));
    let named: Vec<&Value> = rows[..200].iter().map(|row| &row["key"]).collect();
    assert_eq!(rows[200], json!({ "key": null, "others": 7, "select": { "not": named } }));
    assert_eq!(found["table"][200]["all"]["times"], 7);
    assert_eq!(found["table"][200]["all"]["cases"], 1);

    let wrong = json!({ "pivot": { "rows": "activity", "time_zone": "Mars/Olympus" } });
    let error = serde_json::from_value::<Query>(wrong).expect_err("no zone");
    assert!(error.to_string().contains("expected a time zone"), "{error}");
}

#[test]
fn cases_can_be_grouped_and_filtered_by_journey_version() {
    let mut log = LogBuilder::default();
    let number = log.intern_activity("bought").expect("no reserved name");
    let mut rows = CaseRows::default();
    rows.add(Step { activity: number, time: 0, start: 0 });
    for (name, version) in [("ann", 2), ("bob", 10), ("cat", 2)] {
        let id = CaseId {
            identifier: "email",
            name,
            key: 1,
            version,
            ending: Default::default(),
            values: &[],
        };
        log.add_rows(id, 1, &rows);
    }
    let log = log.build();
    let query = |config: Value| serde_json::from_value(config).expect("a query");
    let asked = query(json!({ "pivot": { "rows": "version" } }));
    let found = report::compute("pivot", &log, &asked).expect("a report");
    assert_eq!(found["rows"], json!([{ "key": "2" }, { "key": "10" }]));
    for (version, cases) in [(json!(2), 2), (json!([10, 11]), 1), (json!([]), 3)] {
        let asked = query(json!({ "filter": { "version": version } }));
        let found = report::compute("summary", &log, &asked).expect("a report");
        assert_eq!(found["cases"], cases, "{version}");
    }
}

/// A 60-day log in which each customer asks, and is called or written to some hours later. For the
/// last week, `late` gives how many in ten are called, and the delay in hours.
fn sixty_day_log(late: (u64, i64)) -> Log {
    const HOUR: i64 = 3_600_000_000;
    let mut log = LogBuilder::default();
    for number in 0..3_000_u64 {
        let time = 1_760_000_000_000_000 + (number as i64 * 60 * 24 * HOUR) / 3_000;
        let (called, hours) = if number < 2_650 { (6, 5) } else { late };
        // Vary consecutive customers, while keeping the proportion exact in every ten.
        let turn = number * 7 % 10;
        let jitter = (number * 13 % 60) as i64 * HOUR / 60;
        let second = if turn < called { "called" } else { "written to" };
        for (activity, time) in [("asked", time), (second, time + hours * HOUR + jitter)] {
            let event = Event { case: &number.to_string(), activity, time, start: None };
            log.add(&event).expect("no reserved name");
        }
    }
    log.build()
}

#[test]
fn drift_reports_recent_changes_but_not_paths_that_are_merely_unfinished() {
    let query: Query = serde_json::from_value(json!({ "drift": {} })).expect("a query");
    let changed = |late| {
        let found = report::compute("drift", &sixty_day_log(late), &query).expect("a report");
        let follows = found["follows"].as_array().expect("a list").clone();
        let of = |key: &str| follows.iter().filter(|row| row[key] == true).count();
        assert_eq!(
            found["changed"].as_u64().expect("a number") > 0,
            of("share_differs") + of("wait_differs") > 0
        );
        (of("share_differs"), of("wait_differs"))
    };
    assert_eq!(changed((6, 5)), (0, 0));
    assert_eq!(changed((3, 5)), (2, 0));
    assert_eq!(changed((6, 9)), (0, 2));
}
