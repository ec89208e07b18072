//! New and returning customers, the second purchase and lifetime value, in a small shop.

use super::sample::expect_array;
use super::shops::{
    DAY, SHOP, compute_for_definition, compute_reports, log, query, revenue_config, rows, sum,
    warning_summaries,
};
use serde_json::{Value, json};
use sojourn_paths::{CaseId, CaseRows, Ending, Event, LogBuilder, Query, Step, report};

/// Ann's first order arrives last, and Bob's first two have the same time.
const ORDERS: &str = "
    ann visit 01-02
    ann paid 03-05 amount=20 currency=EUR
    ann paid 03-09 amount=40 currency=EUR
    bob paid 03-01 amount=100 currency=EUR
    bob paid 03-01 amount=200 currency=EUR
    bob paid 06-01 amount=400 currency=USD
    cyd visit 01-03
    cyd paid 03-20 amount=1000 currency=EUR
    ann paid 01-10 amount=10 currency=USD
";

fn revenue_by_first_time() -> Value {
    revenue_config("first_time", "event.amount")
}

fn first_order() -> Value {
    json!({ "is": "paid", "where": { "first_time": true } })
}

fn lifetime_value() -> Value {
    let cohorts = json!({ "periods": 2, "start": first_order(), "sum": "paid" });
    json!({ "cohorts": cohorts, "measure": "event.amount" })
}

#[test]
fn each_customer_has_one_first_order_however_their_events_are_divided_into_paths() {
    let expected = json!({ "true": 1110.0, "false": 660.0 });
    let signals = compute_reports("pivot", &log(ORDERS), revenue_by_first_time());
    assert_eq!(rows(&signals, "/value/sum"), expected);

    for ends in ["{ at: paid }", "{ after: 1d }", "{ after: never }"] {
        let definition = format!("{SHOP}\nends: {ends}");
        let paths =
            compute_for_definition(&definition, "pivot", &log(ORDERS), revenue_by_first_time());
        assert_eq!(rows(&paths, "/value/sum"), expected, "{ends}");
    }
}

#[test]
fn filtering_by_period_or_condition_does_not_mark_a_repeat_order_as_the_first() {
    let march = json!({ "from": "2026-03-01", "to": "2026-04-01" });
    let euros = json!({ "event.currency": "EUR" });
    let filter = json!({ "where": euros });
    for (key, value) in
        [("when", &march), ("during", &march), ("where", &euros), ("filter", &filter)]
    {
        let mut config = revenue_by_first_time();
        config[key] = value.clone();
        let pivot = compute_reports("pivot", &log(ORDERS), config);
        assert_eq!(rows(&pivot, "/value/sum"), json!({ "true": 1100.0, "false": 260.0 }), "{key}");
    }
}

#[test]
fn an_excluded_order_does_not_count_as_the_customers_first() {
    let exclude = query(json!({ "exclude": { "event.currency": "USD" } })).exclude;
    let remaining = report::apply_exclusions(&log(ORDERS), &exclude);
    let pivot = compute_reports("pivot", &remaining, revenue_by_first_time());
    assert_eq!(rows(&pivot, "/value/sum"), json!({ "true": 1120.0, "false": 240.0 }));
}

#[test]
fn the_first_time_property_is_rejected_in_exclusions_and_with_invalid_values() {
    for (config, why) in [
        (json!({ "exclude": { "first_time": true } }), "test first_time in `where`"),
        (json!({ "where": { "first_time": "yes" } }), "expected true or false"),
    ] {
        let error = serde_json::from_value::<Query>(config).expect_err(why);
        assert!(error.to_string().contains(why), "{error}");
    }
}

#[test]
fn a_funnel_counts_a_second_purchase_only_within_the_window_after_the_first() {
    let funnel =
        json!({ "steps": [first_order(), "paid"], "mode": "window", "window_s": 30 * DAY });
    let report = compute_reports("funnel", &log(ORDERS), json!({ "funnel": funnel }));
    assert_eq!(report[0]["steps"][0]["reached"], 3);
    assert_eq!(report[0]["steps"][1]["reached"], 1);
}

#[test]
fn a_filter_selects_the_paths_that_led_to_a_first_order() {
    let definition = format!("{SHOP}\nends: {{ at: paid, after: never }}");
    let config = json!({ "filter": { "event": first_order() } });
    let starts = compute_for_definition(&definition, "start_activities", &log(ORDERS), config);
    assert_eq!(starts, json!({ "visit": 2, "paid": 1 }));
}

#[test]
fn lifetime_value_accumulates_by_month_and_its_total_includes_later_months() {
    let cohorts = compute_reports("cohorts", &log(ORDERS), lifetime_value());
    assert_eq!(cohorts[0]["value"], json!({ "sum": 70.0, "cumulative": [10.0, 10.0, 70.0] }));
    assert_eq!(cohorts[1]["size"], 2);
    assert_eq!(
        cohorts[1]["value"],
        json!({ "sum": 1700.0, "cumulative": [1300.0, 1300.0, 1300.0] })
    );

    let mut listing = lifetime_value();
    listing["filter"] = json!({ "cohort": listing["cohorts"] });
    listing["filter"]["cohort"]["summed_until"] = json!(1);
    let cases = compute_reports("cases", &log(ORDERS), listing);
    let amounts =
        expect_array(&cases["cases"]).iter().map(|case| case["vars"]["event.amount"].clone());
    assert_eq!(Value::from_iter(amounts), json!(["300", "1000", "10"]));
}

#[test]
fn lifetime_value_includes_an_order_simultaneous_with_the_start_event_but_no_earlier_one() {
    let log = log("ann paid 01-01 amount=1\nann paid 01-02 amount=20\nann visit 01-02");
    let mut config = lifetime_value();
    config["cohorts"]["start"] = json!("visit");
    assert_eq!(compute_reports("cohorts", &log, config)[0]["value"]["sum"], 20.0);
}

#[test]
fn lifetime_value_warns_about_other_currencies_until_one_is_selected() {
    let mut config = lifetime_value();
    config["currency"] = json!("EUR");
    let mixed = compute_reports("cohorts,warnings", &log(ORDERS), config.clone());
    assert_eq!(warning_summaries(&mixed), ["other_currencies: amounts in"]);
    assert_eq!(mixed["cohorts"][1]["value"]["sum"], 1300.0, "only euros are added");

    config["where"] = json!({ "event.currency": "EUR", "first_time": true });
    let euros = compute_reports("cohorts,warnings", &log(ORDERS), config);
    assert_eq!(euros["warnings"], json!([]));
    assert_eq!(euros["cohorts"][0]["value"]["sum"], 1300.0);
}

#[test]
fn a_variable_or_field_called_first_time_keeps_its_own_values() {
    let mut log = LogBuilder::default();
    log.declare_event_properties(["first_time".to_owned(), "event.first_time".to_owned()]);
    for (time, value) in [(1, "7"), (2, "9")] {
        log.add(&Event { case: "ann", activity: "paid", time, start: None }).expect("a free name");
        (0..2).for_each(|column| log.set_event_value("ann", time, column, value));
    }
    let mut config = revenue_config("event.first_time", "first_time");
    config["where"] = json!({ "first_time": false, "vars.first_time": 9 });
    let pivot = compute_reports("pivot", &log.build(), config);
    assert_eq!(pivot["rows"][0]["key"], "9");
    assert_eq!(*sum(&pivot), 9.0);
}

#[test]
fn first_time_marks_the_earliest_stage_visit_across_overlapping_executions() {
    let mut log = LogBuilder::default();
    log.declare_customer_properties(["customer.country".to_owned()]);
    let values = [log.intern_value("NL")];
    let mut steps = CaseRows::default();
    for (version, times) in [(1, [1, 9]), (2, [2, 3])] {
        steps.start_case(0);
        for (stage, time) in ["open", "paid"].into_iter().zip(times) {
            let activity = log.intern_activity(stage).expect("a free name");
            steps.add(Step { activity, time, start: time });
        }
        let ending = Ending::Converted;
        let id = CaseId { identifier: "id", name: "ann", key: 1, version, ending, values: &values };
        log.add_rows(id, version, &steps);
    }

    let config = json!({
        "pivot": { "rows": "version", "activities": "paid" },
        "where": { "first_time": true, "customer.country": "NL" },
    });
    assert_eq!(rows(&compute_reports("pivot", &log.build(), config), "/times"), json!({ "2": 1 }));
}
