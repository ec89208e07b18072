//! Pivot tables, funnels, cohorts, attribution, totals and volume against naive references. Each
//! number's filter must also select exactly the cases that the reference counted.

use super::sample::{
    EVENT_SPACING_SECONDS, GOAL, Path, Sample, ZONES, arbitrary_paths, assert_near, expect_array,
};
use super::{NAMES, best_funnel_attempt};
use jiff::ToSpan as _;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};
use std::collections::BTreeMap;

const AXES: [&str; 16] = [
    "activity",
    "next",
    "first",
    "last",
    "version",
    "vars.plan",
    "hour",
    "weekday",
    "day",
    "week",
    "month",
    "quarter",
    "year",
    "begun_hour",
    "begun_weekday",
    "begun_week",
];

impl Sample {
    /// `at` lists the cell's axes and keys, and `only` is the activity that counts, if any.
    fn check_cell(&self, cell: &Value, at: &[(&str, &Value)], only: Option<usize>) {
        let events = |path: &Path| -> Vec<usize> {
            (0..path.events.len())
                .filter(|event| only.is_none_or(|only| path.events[*event].0 == only))
                .filter(|event| at.iter().all(|(by, key)| **key == self.key(by, path, *event)))
                .collect()
        };
        let filter = |metric: &str| json!({ "cell": { "at": at, "metric": metric, "activities": only.map(|only| NAMES[only]) } });
        let is_in = |path: &Path| !events(path).is_empty();
        if cell.is_null() {
            return assert!(!self.paths.iter().any(is_in), "{at:?}");
        }

        self.check(&cell["cases"], filter("cases"), is_in);
        self.check(&cell["ended"], filter("ended"), |path| {
            events(path).contains(&(path.events.len() - 1))
        });
        self.check(&cell["converted"], filter("converted"), |path| {
            is_in(path) && path.goal().is_some()
        });

        // No event carries an amount itself, so in a sum per event, the path's first counted event
        // takes it.
        let adds_amount = |path: &Path| {
            let first =
                path.events.iter().position(|event| only.is_none_or(|only| event.0 == only));
            let is_first = events(path).first() == first.as_ref();
            is_in(path) && path.amount().is_some() && (is_first || !self.sums_events())
        };
        self.check(&cell["value"]["n"], filter("value"), adds_amount);

        let counted = || self.paths.iter().filter(|path| is_in(path));
        assert_eq!(cell["times"], counted().map(|path| events(path).len()).sum::<usize>());
        let amounts = counted().filter(|path| adds_amount(path)).filter_map(Path::amount);
        assert_near(&cell["value"]["sum"], amounts.sum());

        let waits = |path: &Path| -> Vec<i64> {
            let wait = |at: usize| Some(path.events.get(at + 1)?.1 - path.events[at].1);
            events(path).into_iter().filter_map(wait).collect()
        };
        let waiting = counted().filter(|path| !waits(path).is_empty()).count();
        self.check(&json!(waiting), filter("wait"), |path| !waits(path).is_empty());
        assert_eq!(cell["wait"]["median"].as_f64(), median(counted().flat_map(waits)));
        let durations = counted().map(|path| path.last().1 - path.events[0].1);
        assert_eq!(cell["duration"]["median"].as_f64(), median(durations));
    }
}

fn median(values: impl Iterator<Item = i64>) -> Option<f64> {
    let mut values: Vec<i64> = values.collect();
    values.sort_unstable();
    let high = *values.get(values.len() / 2)?;
    Some((values[(values.len() - 1) / 2] + high) as f64 / 2.0)
}

fn check_pivot(paths: Vec<Path>, zone: &str, rows: &str, columns: &str, only: Option<usize>) {
    let pivot =
        json!({ "rows": rows, "columns": columns, "activities": only.map(|only| NAMES[only]) });
    let sample = Sample::new(paths, zone, json!({ "pivot": pivot }));
    let found = sample.report("pivot", Value::Null);
    let row_keys = expect_array(&found["rows"]).iter().map(|row| Some((rows, &row["key"])));
    let lines = expect_array(&found["table"]).iter().chain([&found["all"]]);
    for (row, line) in row_keys.chain([None]).zip(lines) {
        sample.check_cell(&line["all"], row.as_slice(), only);
        let times = expect_array(&line["cells"]).iter().filter_map(|cell| cell["times"].as_u64());
        assert_eq!(times.sum::<u64>(), line["all"]["times"].as_u64().unwrap_or_default());
        for (column, cell) in
            expect_array(&found["columns"]).iter().zip(expect_array(&line["cells"]))
        {
            // Empty cells are covered by the sum above.
            if !cell.is_null() {
                let at: Vec<_> = row.into_iter().chain([(columns, &column["key"])]).collect();
                sample.check_cell(cell, &at, only);
            }
        }
    }
    for two in expect_array(&found["columns"]).windows(2) {
        assert_eq!(two[0]["to"], two[1]["from"], "the axis has a gap");
    }
}

fn check_funnel(
    paths: Vec<Path>,
    zone: &str,
    steps: &[Vec<usize>],
    window: i64,
    limits: &[Option<i64>],
) {
    let names: Vec<Vec<&str>> =
        steps.iter().map(|step| step.iter().map(|a| NAMES[*a]).collect()).collect();
    let asked = json!({ "steps": names, "window_s": window, "step_windows_s": limits });
    let mut funnel = asked.clone();
    funnel["mode"] = json!("window");
    funnel["by"] = json!("vars.plan");
    funnel["over"] = json!("month");
    let sample = Sample::new(paths, zone, json!({ "funnel": funnel }));

    let fits = |events: &[(usize, i64)], places: &[usize]| {
        let mut waits =
            places.windows(2).map(|two| events[two[1]].1 - events[two[0]].1).zip(limits);
        events[places[places.len() - 1]].1 - events[places[0]].1 <= window
            && waits.all(|(wait, limit)| limit.is_none_or(|limit| wait <= limit))
    };
    let depth = |events: &[(usize, i64)]| {
        best_funnel_attempt(events, steps, &|places| fits(events, places)).len()
    };
    // A path is in progress if taking the next step right now would count.
    let in_progress = |path: &Path| {
        let reached = depth(&path.events);
        let next = steps.get(reached).map(|step| (step[0], sample.now()));
        depth(&[path.events.as_slice(), next.as_slice()].concat()) > reached
    };
    let filter = |key: &str, step: usize, at: Value| {
        let mut funnel = asked.clone();
        funnel[key] = json!(step);
        funnel["at"] = at;
        json!({ "funnel": funnel })
    };

    let found = &sample.report("funnel", Value::Null)[0];
    for (at, row) in expect_array(&found["steps"]).iter().enumerate() {
        let step = at + 1;
        let stopped = |path: &Path| depth(&path.events) == step;
        sample.check(&row["reached"], filter("reached", step, json!([])), |path| {
            depth(&path.events) >= step
        });
        if let Some(dropped) = row["dropped"].as_u64()
            && let Some(waiting) = row["in_progress"].as_u64()
        {
            let lost = json!(dropped - waiting);
            sample.check(&lost, filter("lost", step, json!([])), |path| {
                stopped(path) && !in_progress(path)
            });
        }

        for group in expect_array(&found["groups"]) {
            let filter_of = |key: &str| filter(key, step, json!([["vars.plan", group["key"]]]));
            let is_in = |path: &Path| group["key"] == path.plan;
            sample.check(&group["reached"][at], filter_of("reached"), |path| {
                is_in(path) && depth(&path.events) >= step
            });
            let waits = |path: &Path| is_in(path) && stopped(path) && in_progress(path);
            sample.check(&group["in_progress"][at], filter_of("in_progress"), waits);
            for period in expect_array(&group["periods"]) {
                let both = json!([["vars.plan", group["key"]], ["month", period["key"]]]);
                sample.check(&period["reached"][at], filter("reached", step, both), |path| {
                    let counts = |places: &[usize]| {
                        fits(&path.events, places)
                            && period["key"] == sample.key("month", path, places[0])
                    };
                    is_in(path) && best_funnel_attempt(&path.events, steps, &counts).len() >= step
                });
            }
        }
    }
}

fn check_cohorts(paths: Vec<Path>, zone: &str, unit: &str) {
    let sample = Sample::new(paths, zone, json!({ "cohorts": { "period": unit, "periods": 3 } }));
    let found = sample.report("cohorts", Value::Null);
    let sizes = expect_array(&found).iter().filter_map(|row| row["size"].as_u64());
    assert_eq!(sizes.sum::<u64>(), sample.paths.len() as u64);

    for row in expect_array(&found) {
        let span = |at: usize| json!({ "from": row["bounds"][at], "to": row["bounds"][at + 1] });
        let is_in = |path: &Path| row["cohort"] == sample.period(unit, path.events[0].1);
        sample.check(&row["size"], json!({ "begun": span(0) }), is_in);
        let converted = json!({ "begun": span(0), "converted": true });
        sample.check(&row["converted"], converted, |path| is_in(path) && path.goal().is_some());

        let member = sample.paths.iter().find(|path| is_in(path)).expect("a member");
        let now = sample.period(unit, sample.now());
        for age in 0..=3 {
            let later = if unit == "week" { (age as i64).weeks() } else { (age as i64).months() };
            let key = sample.period(
                unit,
                (&sample.local_time(member.events[0].1) + later).timestamp().as_second(),
            );
            let is_then = |event: &(usize, i64)| sample.period(unit, event.1) == key;
            let active = json!({ "begun": span(0), "touching": span(age) });
            let found = &row[format!("active_in_{unit}")][age];
            sample.check(found, active, |path| is_in(path) && path.events.iter().any(is_then));

            let converted = json!({ "begun": span(0), "converted_at": span(age) });
            let found = &row[format!("converted_in_{unit}")][age];
            sample.check(found, converted, |path| {
                is_in(path) && path.goal().is_some_and(|at| is_then(&path.events[at]))
            });

            assert_eq!(Some(age as u64) < row["complete"].as_u64(), key < now);
            assert_eq!(Some(age as u64) < row["started"].as_u64(), key <= now);
        }
    }
}

fn check_attribution(paths: Vec<Path>, window: i64) {
    let channels = ["ask", "call", "é"];
    let asked = json!({ "channels": ["ask", "ca*", "é"], "window_s": window });
    let sample = Sample::new(paths, "UTC", json!({ "attribution": asked }));

    // The touches of each conversion.
    let touches = |path: &Path| -> Vec<Vec<&str>> {
        let parts = path.events.split_inclusive(|event| event.0 == GOAL);
        let each = parts.filter_map(|part| {
            let (goal, before) = part.split_last().filter(|(last, _)| last.0 == GOAL)?;
            let recent = before.iter().filter(|event| goal.1 - event.1 <= window);
            Some(Vec::from_iter(
                recent.map(|event| NAMES[event.0]).filter(|name| channels.contains(name)),
            ))
        });
        each.collect()
    };
    let filter = |channel: Option<&str>, model: &str| {
        let mut credited = asked.clone();
        credited["channel"] = json!(channel);
        credited["model"] = json!(model);
        json!({ "credited": credited })
    };

    let found = sample.report("attribution", Value::Null);
    let untouched = |path: &Path| touches(path).iter().filter(|all| all.is_empty()).count();
    assert_eq!(found["unattributed"], sample.paths.iter().map(untouched).sum::<usize>());
    let count = sample.paths.iter().filter(|path| untouched(path) > 0).count();
    sample.check(&json!(count), filter(None, "linear"), |path| untouched(path) > 0);

    for channel in channels {
        for model in ["first_touch", "last_touch", "linear"] {
            let share = |all: &Vec<&str>| {
                let credited = match model {
                    "first_touch" => &all[..all.len().min(1)],
                    "last_touch" => &all[all.len().saturating_sub(1)..],
                    _ => &all[..],
                };
                credited.iter().filter(|touch| **touch == channel).count() as f64
                    / credited.len().max(1) as f64
            };
            let credit = |path: &Path| touches(path).iter().map(share).sum::<f64>();
            // A path has one amount, which its first conversion takes.
            let first = |path: &Path| touches(path).first().map_or(0.0, share);

            let paths = || sample.paths.iter();
            assert_near(&found["models"][model][channel], paths().map(credit).sum());
            let value = paths().map(|path| first(path) * path.amount().unwrap_or_default());
            assert_near(&found["value"]["models"][model][channel], value.sum());
            let count = paths().filter(|path| credit(path) > 0.0).count();
            sample.check(&json!(count), filter(Some(channel), model), |path| credit(path) > 0.0);
        }
    }

    for shares in found["value"]["models"].as_object().expect("models").values() {
        let shares = shares.as_object().expect("channels").values();
        assert_near(&found["value"]["total"], shares.filter_map(Value::as_f64).sum());
    }
}

fn check_volume(paths: Vec<Path>, zone: &str, after: i64) {
    let config = json!({ "volume": { "period": "week", "periods": 30 }, "ends": { "at": "drop", "after_s": after } });
    let sample = Sample::new(paths, zone, config);
    let exit = |path: &Path| match path.last() {
        (activity, time) if NAMES[activity] == "drop" => Some(time),
        (_, time) => Some(time + after).filter(|end| *end < sample.now()),
    };
    let found = sample.report("volume", Value::Null);
    sample.check(&found["open"], json!({ "open": true }), |path| exit(path).is_none());
    assert_eq!(found["periods"][29]["key"], sample.period("week", sample.now()));
    for row in expect_array(&found["periods"]) {
        let span = json!({ "from": row["from"], "to": row["to"] });
        let is_then = |time: i64| row["key"] == sample.period("week", time);
        sample.check(&row["entered"], json!({ "begun": span }), |path| is_then(path.events[0].1));
        sample.check(&row["exited"], json!({ "exited": span }), |path| {
            exit(path).is_some_and(is_then)
        });
        let converted = |path: &Path| path.goal().is_some_and(|at| is_then(path.events[at].1));
        sample.check(&row["converted"], json!({ "converted_at": span }), converted);
    }
}

/// Totals of the events between two days, which are written without an offset.
fn check_totals(paths: Vec<Path>, zone: &str) {
    let from = "2026-01-10";
    let to = "2026-03-01";
    let sample = Sample::new(paths, zone, json!({ "during": { "from": from, "to": to } }));
    let events = |path: &Path| -> BTreeMap<usize, usize> {
        path.events
            .iter()
            .enumerate()
            .filter(|(_, event)| (from..to).contains(&sample.period("day", event.1).as_str()))
            .map(|(at, event)| (at, event.0))
            .collect()
    };
    let is_in = |path: &Path| !events(path).is_empty();
    let found = sample.report("totals", Value::Null);
    sample.check(&found["cases"], json!({}), is_in);
    assert_eq!(found["customers"], found["cases"]);
    assert_eq!(found["events"], sample.paths.iter().map(|path| events(path).len()).sum::<usize>());
    let converted = |path: &Path| events(path).values().any(|activity| *activity == GOAL);
    sample.check(&found["converted"], json!({ "converted": true }), converted);
    let valued = json!({ "vars": { "amount": {} } });
    sample.check(&found["value"]["n"], valued, |path| is_in(path) && path.amount().is_some());
    let amounts: Vec<f64> =
        sample.paths.iter().filter(|path| is_in(path)).filter_map(Path::amount).collect();
    assert_near(&found["value"]["sum"], amounts.iter().sum());
    assert_near(&found["value"]["mean"], amounts.iter().sum::<f64>() / amounts.len().max(1) as f64);
    assert_eq!(found["value"]["max"].as_f64(), amounts.into_iter().reduce(f64::max));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn pivot_cells_count_and_select_the_same_paths(
        paths in arbitrary_paths(),
        zone in select(&ZONES[..]),
        rows in select(&AXES[..]),
        columns in select(&AXES[..]),
        only in prop::option::weighted(0.3, 0..NAMES.len()),
    ) {
        check_pivot(paths, zone, rows, columns, only);
    }

    #[test]
    fn a_funnel_breakdown_applies_each_conversion_window(
        paths in arbitrary_paths(),
        zone in select(&ZONES[..]),
        steps in vec(vec(0..NAMES.len(), 1..4), 2..5),
        window in 0..16_i64,
        limits in prop::option::of(vec(prop::option::of((0..6_i64).prop_map(|ticks| ticks * EVENT_SPACING_SECONDS)), 3)),
    ) {
        let limits = limits.map(|limits| limits[..steps.len() - 1].to_vec());
        check_funnel(paths, zone, &steps, window * EVENT_SPACING_SECONDS, &limits.unwrap_or_default());
    }

    #[test]
    fn cohorts_are_grouped_by_calendar_periods(paths in arbitrary_paths(), zone in select(&ZONES[..]), unit in select(vec!["week", "month"])) {
        check_cohorts(paths, zone, unit);
    }

    #[test]
    fn attribution_credits_the_touches_before_each_goal(paths in arbitrary_paths(), window in 0..12_i64) {
        check_attribution(paths, window * EVENT_SPACING_SECONDS);
    }

    #[test]
    fn volume_counts_paths_when_they_start_and_end(paths in arbitrary_paths(), zone in select(&ZONES[..]), after in 1..20_i64) {
        check_volume(paths, zone, after * EVENT_SPACING_SECONDS);
    }

    #[test]
    fn totals_count_only_the_events_in_range(paths in arbitrary_paths(), zone in select(&ZONES[..])) {
        check_totals(paths, zone);
    }

    #[test]
    fn periods_are_named_correctly_in_any_century(
        seconds in -9_000_000_000..9_000_000_000_i64,
        zone in select(&ZONES[..]),
    ) {
        let path = Path { events: vec![(0, seconds)], plan: "", amount: "" };
        for unit in &AXES[6..13] {
            check_pivot(vec![path.clone()], zone, unit, "activity", None);
        }
    }
}
