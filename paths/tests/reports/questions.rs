//! Questions whose answers can be counted from the few events in each test.

use super::sample::expect_array;
use super::shops::{
    DAY, SHOP, compute_for_definition, compute_reports, log, query, revenue_config, rows, sum,
    warning_summaries,
};
use serde_json::{Value, json};
use sojourn_paths::report;

#[test]
fn a_customer_counts_in_each_period_in_which_they_entered_a_funnel() {
    let log = log("
        ann shop.cart 03-02
        ann shop.paid 03-02
        bob shop.cart 03-03
        ann shop.cart 04-10
        bob shop.cart 04-30
        bob shop.paid 05-01");
    for (mode, key, limit) in [
        ("window", "window_s", json!(DAY)),
        ("window", "step_windows_s", json!([DAY])),
        ("strict", "window_s", Value::Null),
    ] {
        let funnel =
            json!({ "steps": ["shop.cart", "shop.p*"], "over": "month", "mode": mode, key: limit });
        let found = compute_reports("funnel", &log, json!({ "funnel": funnel }));
        let months =
            expect_array(&found[0]["periods"]).iter().map(|month| month["reached"].clone());
        assert_eq!(Value::from_iter(months), json!([[2, 1], [2, 1]]), "{funnel}");
        let april = json!({ "from": "2026-04-01", "to": "2026-05-01" });
        let found = compute_reports("funnel", &log, json!({ "funnel": funnel, "when": april }));
        assert_eq!(found[0]["steps"][1]["reached"], 1, "{funnel}");
    }
}

#[test]
fn conditions_support_not_and_contains_and_compare_long_integers_exactly() {
    let log = log("
        ann paid 01-01 source=Newsletter
        ann paid 01-02 source=9007199254740992
        ann paid 01-03 source=9007199254740993
        ann paid 01-04");
    for (wanted, events) in [
        (json!({ "not": "Newsletter" }), 3),
        (json!({ "not": ["Newsletter", null] }), 2),
        (json!({ "contains": "news" }), 1),
        (json!({ "not": { "contains": 900 } }), 2),
        (json!(9_007_199_254_740_993_u64), 1),
        (json!({ "min": 9_007_199_254_740_993_u64 }), 1),
    ] {
        let config = json!({ "where": { "event.source": wanted } });
        assert_eq!(compute_reports("totals", &log, config)["events"], events, "{wanted}");
    }
}

#[test]
fn an_excluded_event_has_no_effect_on_reports() {
    let real = "ann visit 01-01 source=ads\nann shipped 01-03\nbob paid 01-01 amount=5";
    let all =
        log(&format!("{real}\nann paid 01-02 source=test amount=900\ncy visit 01-01 source=test"));
    let exclude = query(json!({ "exclude": { "event.source": { "not": "ads" } } })).exclude;
    let config =
        json!({ "measure": "amount", "pivot": { "rows": "activity", "columns": "vars.source" } });
    assert_eq!(
        compute_reports("all,cases", &report::apply_exclusions(&all, &exclude), config.clone()),
        compute_reports("all,cases", &log(real), config)
    );
}

#[test]
fn ranking_by_value_lists_the_largest_sum_even_with_few_buyers() {
    let cheap = (0..500).map(|n| format!("c{n} paid 01-01 amount=1 source=pin{}\n", n / 2));
    let log = log(&(String::from_iter(cheap) + "ann paid 01-01 amount=9000 source=yacht"));
    let mut config = revenue_config("event.source", "event.amount");
    config["pivot"]["rank"] = json!({ "metric": "value" });
    let found = compute_reports("pivot", &log, config);
    assert_eq!(found["rows"][0]["key"], "yacht");
    assert_eq!(sum(&found), 9500.0);
}

#[test]
fn ranking_by_events_counts_every_event_of_a_customer() {
    let log = log("
        ann visit 01-01
        ann visit 01-02
        ann visit 01-03
        bob paid 01-01
        cy paid 01-01");
    for by in ["activity", "first"] {
        for (metric, top) in [("times", "visit"), ("cases", "paid")] {
            let pivot = json!({ "rows": by, "rank": { "metric": metric } });
            let found = compute_reports("pivot", &log, json!({ "pivot": pivot }));
            assert_eq!(found["rows"][0]["key"], top, "{pivot}");
        }
    }
}

#[test]
fn an_unknown_measure_is_rejected_whatever_the_ranking() {
    let log = log("ann visit 01-01");
    for metric in ["times", "cases", "value"] {
        let rank = json!({ "metric": metric, "measure": "typo" });
        let asked = query(json!({ "pivot": { "rows": "activity", "rank": rank } }));
        let error = report::compute("pivot", &log, &asked).unwrap_err().to_string();
        assert!(error.contains("no variable called \"typo\""), "{error}");
    }
}

#[test]
fn every_purchase_is_attributed_and_case_rows_show_their_contribution() {
    let log = log("
        ann visit 01-01 source=ads
        ann paid 01-02 amount=10 currency=EUR
        ann visit 01-03 source=ads
        ann paid 01-04 amount=30 currency=EUR source=mail
        ann paid 01-05 amount=700 currency=JPY");
    let mut config = revenue_config("event.currency", "event.amount");
    config["goals"] = json!("paid");
    config["currency"] = json!("EUR");
    config["attribution"] = json!({ "channel": "event.source" });
    let found = compute_reports("attribution,pivot,warnings", &log, config.clone());
    let value = &found["attribution"]["value"];
    assert_eq!(value["models"]["linear"], json!({ "ads": 25.0, "mail": 15.0 }));
    assert_eq!(value["unattributed"], 0.0, "yen are not added to euros");
    let message = found["warnings"][0]["message"].as_str().unwrap();
    assert!(message.ends_with("they add up to 700 JPY"), "{message}");
    assert_eq!(warning_summaries(&found), ["other_currencies: amounts in"]);

    let euros = json!({ "cell": { "at": [["event.currency", "EUR"]], "activities": "paid", "metric": "value" } });
    let ads = json!({ "credited": { "by": "event.source", "channel": "ads", "model": "linear" } });
    for (filter, added) in [(euros, "40"), (ads, "25")] {
        config["filter"] = filter;
        let found = compute_reports("cases", &log, config.clone());
        let row = &found["cases"][0]["vars"];
        assert_eq!([&row["event.amount"], &row["event.currency"]], [added, "EUR"]);
    }
}

#[test]
fn a_condition_that_matches_everything_leaves_timings_unchanged() {
    let log = log("ann visit 01-01\nann visit 01-02\nann paid 01-11\nann paid 01-12");
    for wanted in [Value::Null, json!({ "event.source": { "not": "test" } })] {
        let config = json!({ "pivot": { "rows": "next" }, "where": wanted });
        let found = compute_for_definition(SHOP, "pivot", &log, config);
        assert_eq!(rows(&found, "/wait/median"), json!({ "paid": 864_000.0, "__END__": null }));
        assert_eq!(found["all"]["all"]["duration"]["median"], 864_000.0);
    }
}

#[test]
fn only_a_path_that_ended_without_converting_has_dropped_off() {
    let log = log("ann visit 01-01\nbob paid 01-01\nbob visit 01-02\ncy visit 06-01");
    let config = json!({ "goals": "paid", "pivot": { "rows": "activity" } });
    let found = compute_for_definition(SHOP, "pivot,dropoff", &log, config);
    assert_eq!(rows(&found["pivot"], "/dropped"), json!({ "visit": 1, "paid": 0 }));
    assert_eq!(found["dropoff"]["visit"]["dropped"], 1);
}

#[test]
fn markov_attribution_divides_the_value_of_all_attributed_purchases_between_channels() {
    // Each channel brings half of the attributed conversions, although the order from ads was free.
    let log = log("
        ann paid 01-01 amount=0 source=ads
        bob paid 01-02 amount=80 source=mail
        cy paid 01-03 amount=7");
    let mut config = json!({ "goals": "paid", "measure": "event.amount" });
    config["attribution"] = json!({ "channel": "event.source" });
    let found = compute_reports("attribution", &log, config.clone());
    assert_eq!(found["value"]["models"]["markov_order1"]["ads"], 40.0);
    config["filter"] =
        json!({ "credited": { "by": "event.source", "channel": "ads", "share": 0.5 } });
    let found = compute_reports("cases", &log, config);
    let added = expect_array(&found["cases"]).iter().map(|row| row["vars"]["event.amount"].clone());
    assert_eq!(Value::from_iter(added), json!(["40", "0"]));
}
