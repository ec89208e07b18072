//! Funnels and attribution that compare campaigns, on logs whose figures are known.

use super::sample::expect_array;
use super::shops::{DAY, compute_reports, log, query, warning_summaries};
use serde_json::{Value, json};
use sojourn_paths::{CaseId, CaseRows, Ending, LogBuilder, Step, report};

fn case_names(cases: &Value) -> Vec<&str> {
    let names =
        expect_array(&cases["cases"]).iter().map(|row| row["case"].as_str().expect("a name"));
    let mut names = Vec::from_iter(names);
    names.sort_unstable();
    names
}

#[test]
fn a_funnel_split_by_campaign_counts_a_customer_in_every_campaign_they_received() {
    let log = log("
        ann mailed 03-02 source=spring\nann paid 03-05\nann mailed 09-07 source=autumn
        bob mailed 03-02 source=spring\nbob paid 03-05\nbob mailed 09-07 source=autumn
        cat mailed 03-02 source=spring\ncat mailed 09-07 source=autumn\ncat paid 09-09
        dan mailed 01-02\ndan paid 01-03 source=autumn\ndan mailed 03-02 source=spring");
    let funnel = json!({ "steps": ["mailed", "paid"], "mode": "window", "window_s": 30 * DAY, "by": "event.source" });
    let found = compute_reports("funnel,warnings", &log, json!({ "funnel": funnel }));

    let rows = expect_array(&found["funnel"][0]["groups"])
        .iter()
        .map(|row| json!([row["key"], row["reached"]]));
    assert_eq!(
        rows.collect::<Value>(),
        json!([["spring", [4, 2]], ["autumn", [3, 1]], ["", [1, 1]]])
    );
    assert_eq!(found["funnel"][0]["steps"][0]["reached"], 4);
    assert_eq!(found["warnings"], json!([]));
}

#[test]
fn a_funnel_splits_by_a_later_steps_property_if_no_first_step_in_the_period_has_it() {
    let log = log("
        ann visit 01-01 currency=USD
        bob visit 03-01\nbob paid 03-02 currency=EUR
        cat visit 03-01");
    let steps = ["visit", "paid"];
    let mut config = json!({ "funnel": { "steps": steps, "by": "event.currency" }, "when": { "from": "2026-03-01" } });
    let found = compute_reports("funnel,warnings", &log, config.clone());

    let rows = expect_array(&found["funnel"][0]["groups"])
        .iter()
        .map(|row| json!([row["key"], row["reached"]]));
    assert_eq!(rows.collect::<Value>(), json!([["", [1, 0]], ["EUR", [1, 1]]]));
    assert_eq!(warning_summaries(&found), ["late_groups: 1 path"]);

    config["filter"] =
        json!({ "funnel": { "steps": steps, "reached": 1, "at": [["event.currency", "EUR"]] } });
    assert_eq!(case_names(&compute_reports("cases", &log, config)), ["bob"]);
}

#[test]
fn a_same_value_funnel_does_not_match_steps_with_different_or_missing_values() {
    let log = log("
        ann mailed 03-01 source=a\nann mailed 03-02 source=b\nann paid 03-05 source=b
        bob mailed 03-01 source=a\nbob paid 03-02 source=b
        cat mailed 03-01\ncat paid 03-02");
    let funnel = json!({ "steps": ["mailed", "paid"], "same": "event.source" });
    let found = compute_reports("funnel,warnings", &log, json!({ "funnel": funnel }));

    let steps = &found["funnel"][0]["steps"];
    assert_eq!([&steps[0]["reached"], &steps[1]["reached"]], [3, 1]);
    assert_eq!(steps[1]["from_prev"]["median"], (3 * DAY) as f64);
    assert_eq!(warning_summaries(&found), ["missing_same_value: 1 path"]);
}

#[test]
fn attribution_with_credit_every_credits_a_mailing_for_each_purchase_in_its_window() {
    let log = log("
        ann mailed 03-01 source=spring
        ann paid 03-02 amount=1
        ann paid 03-03 amount=10
        ann mailed 03-04 source=easter
        ann paid 03-08 amount=100
        ann paid 03-20 amount=1000");
    let config = |attribution: Value| json!({ "goals": "paid", "measure": "event.amount", "attribution": attribution });
    let revenue = |attribution: Value| {
        compute_reports("attribution", &log, config(attribution))["value"].take()
    };

    let by_default = revenue(json!({ "channel": "event.source", "window_s": 7 * DAY }));
    assert_eq!(by_default["models"]["last_touch"], json!({ "spring": 1.0, "easter": 100.0 }));
    assert_eq!(by_default["unattributed"], 1010.0);

    let every =
        revenue(json!({ "channel": "event.source", "window_s": 7 * DAY, "credit": "every" }));
    assert_eq!(every["models"]["last_touch"], json!({ "spring": 11.0, "easter": 100.0 }));
    assert_eq!(every["models"]["linear"], json!({ "spring": 61.0, "easter": 50.0 }));
    assert_eq!(every["unattributed"], 1000.0);

    // An earlier purchase is not a channel.
    let by_activity = revenue(json!({ "window_s": 7 * DAY, "credit": "every" }));
    assert_eq!(by_activity["models"]["last_touch"], json!({ "mailed": 111.0 }));

    let credited = json!({ "channel": "spring", "by": "event.source", "window_s": 7 * DAY, "credit": "every" });
    let mut drill_down = config(Value::Null);
    drill_down["filter"] = json!({ "credited": credited });
    let cases = compute_reports("cases", &log, drill_down);
    assert_eq!(cases["cases"][0]["vars"]["event.amount"], "61");
}

#[test]
fn attribution_with_credit_every_credits_a_simultaneous_touch_in_either_arrival_order() {
    let log = log("
        ann mailed 03-01 source=spring\nann paid 03-01 amount=1
        bob paid 03-01 amount=10\nbob mailed 03-01 source=spring
        cat paid 03-01 amount=100 source=shop\ncat mailed 03-01 source=spring
        dan paid 03-01 amount=1000\ndan mailed 03-02 source=spring");
    let attribution = json!({ "channel": "event.source", "window_s": DAY, "credit": "every" });
    let config = json!({ "goals": "paid", "measure": "event.amount", "attribution": attribution });
    let revenue = compute_reports("attribution", &log, config)["value"].take();

    assert_eq!(revenue["models"]["last_touch"], json!({ "spring": 11.0, "shop": 100.0 }));
    assert_eq!(revenue["models"]["first_touch"]["spring"], 111.0);
    assert_eq!(revenue["unattributed"], 1000.0);
}

#[test]
fn attribution_with_credit_every_does_not_credit_a_purchase_to_its_own_invoice() {
    let log = log("ann mailed 03-01\nann paid 03-02\nann invoiced 03-02");
    let attribution = json!({ "window_s": 7 * DAY, "credit": "every" });
    let config = json!({ "goals": "paid", "attribution": attribution });
    let found = compute_reports("attribution", &log, config);
    assert_eq!(found["models"]["last_touch"], json!({ "mailed": 1.0 }));
}

#[test]
fn invalid_funnel_same_and_attribution_credit_options_are_rejected_with_advice() {
    let log = log("ann paid 01-01");
    for (name, options, advice) in [
        ("funnel", json!({ "steps": ["paid"], "same": "customer.plan" }), "such as event.order_id"),
        ("attribution", json!({ "credit": "every" }), "needs `window_s`"),
    ] {
        let query = query(json!({ name: options, "goals": "paid" }));
        let error = report::compute(name, &log, &query).expect_err(name).to_string();
        assert!(error.contains(advice), "{error}");
    }
}

#[test]
fn a_neutral_end_is_not_a_funnel_drop_off_unless_the_window_closed_first() {
    let mut log = LogBuilder::default();
    for (name, last_stage, day, ending) in [
        ("ann", "bought", 1, Ending::Converted),
        ("bob", "left", 1, Ending::DroppedOff),
        ("cat", "done", 1, Ending::Neutral),
        ("dan", "done", 9, Ending::Neutral),
        ("eve", "left", 1, Ending::Merged),
    ] {
        let mut rows = CaseRows::default();
        for (stage, time) in [("welcomed", 0), (last_stage, day * DAY * 1_000_000)] {
            let activity = log.intern_activity(stage).expect("no reserved name");
            rows.add(Step { activity, time, start: time });
        }
        let id = CaseId { identifier: "user", name, key: 1, version: 1, ending, values: &[] };
        log.add_rows(id, 1, &rows);
    }
    let log = log.build();

    let steps = ["welcomed", "bought"];
    let ends = json!({ "at": ["bought", "left", "done"] });
    for (mode, window, finished, lost) in [
        ("loose", None, vec!["cat", "dan"], vec!["bob"]),
        ("strict", None, vec!["cat", "dan"], vec!["bob"]),
        ("window", Some(7 * DAY), vec!["cat"], vec!["bob", "dan"]),
    ] {
        let funnel = json!({ "steps": steps, "mode": mode, "window_s": window, "by": "version" });
        let found = compute_reports("funnel", &log, json!({ "funnel": funnel, "ends": ends }));
        assert_eq!(found[0]["steps"][0]["finished"], finished.len(), "{mode}");
        assert_eq!(found[0]["groups"][0]["finished"], json!([finished.len(), 0]), "{mode}");

        for (state, expected) in [("finished", finished), ("lost", lost)] {
            let condition =
                json!({ "steps": steps, "strict": mode == "strict", "window_s": window, state: 1 });
            let config = json!({ "filter": { "funnel": condition }, "ends": ends });
            assert_eq!(case_names(&compute_reports("cases", &log, config)), expected, "{mode}");
        }
    }
}
