//! Small shops whose revenue, funnels, retention and attribution are known.

use super::sample::list;
use serde_json::{Value, json};
use sojourn_paths::{Definition, Event, Log, LogBuilder, Query, report};

const DAY: i64 = 86_400;
const FIELDS: [&str; 3] = ["amount", "currency", "source"];
const SHOP: &str = "paths: shop\ntouchpoints: [visit, paid, shipped]";

/// Each line is a customer, an activity, a date in 2026 and any fields, as in `ann paid 01-31 amount=20`. A field is
/// available both as a variable and as `event.FIELD`.
fn log(lines: &str) -> Log {
    let mut log = LogBuilder::default();
    let names = |field: &str| [field.to_owned(), format!("event.{field}")];
    log.variables(FIELDS.into_iter().flat_map(names));
    for line in lines.trim().lines() {
        let words: Vec<&str> = line.split_whitespace().collect();
        let time: jiff::Timestamp = format!("2026-{}T12:00Z", words[2]).parse().expect(line);
        let event = Event {
            case: words[0],
            activity: words[1],
            time: time.as_microsecond(),
            start: None,
        };
        log.add(&event).expect("no reserved name");
        for word in &words[3..] {
            let (field, text) = word.split_once('=').expect(line);
            let column = 2 * FIELDS.iter().position(|known| *known == field).expect(line);
            log.set(event.case, event.time, column, text);
            log.set(event.case, event.time, column + 1, text);
        }
    }
    log.build()
}

fn query(config: Value) -> Query {
    serde_json::from_value(config).expect("a query")
}

fn make(names: &str, log: &Log, config: Value) -> Value {
    report::make(names, log, &query(config)).expect("a report")
}

fn make_with(definition: &str, names: &str, log: &Log, config: Value) -> Value {
    let definition = Definition::read(definition).expect("a definition");
    let query = definition.asked(query(config));
    let found = report::make_with_definition(names, &definition, &query, |d| d.view(log));
    found.expect("a report")
}

/// Maps the key of each row of a pivot table to a number in its total.
fn rows(pivot: &Value, pointer: &str) -> Value {
    let rows = list(&pivot["rows"]).iter().zip(list(&pivot["table"]));
    rows.map(|(row, line)| {
        let number = line["all"].pointer(pointer).cloned().unwrap_or_default();
        (row["key"].as_str().expect("a key"), number)
    })
    .collect()
}

fn sum(pivot: &Value) -> &Value {
    &pivot["all"]["all"]["value"]["sum"]
}

/// The kind of each warning, with the first words of its message.
fn warned(reports: &Value) -> Vec<String> {
    let summary = |warning: &Value| {
        let words = warning["message"].as_str().expect("a message").split(' ');
        let kind = warning["kind"].as_str().expect("a kind");
        format!("{kind}: {}", Vec::from_iter(words.take(2)).join(" "))
    };
    list(&reports["warnings"]).iter().map(summary).collect()
}

fn revenue(rows: &str, measure: &str) -> Value {
    json!({ "pivot": { "rows": rows, "activities": "paid" }, "measure": measure })
}

#[test]
fn each_payment_counts_under_its_own_currency() {
    let log = log("
        ann paid 01-01 amount=16000 currency=JPY
        ann paid 02-01 amount=20 currency=EUR");
    for (by, measure) in [
        ("vars.currency", "amount"),
        ("event.currency", "event.amount"),
    ] {
        let found = make("pivot", &log, revenue(by, measure));
        assert_eq!(
            rows(&found, "/value/sum"),
            json!({ "EUR": 20.0, "JPY": 16000.0 })
        );
    }
    for (key, condition, expected) in [
        ("filter", json!({ "vars": { "currency": "EUR" } }), 20.0),
        ("filter", json!({ "vars": { "currency": "JPY" } }), 16000.0),
        (
            "filter",
            json!({ "not": { "vars": { "currency": "EUR" } } }),
            16000.0,
        ),
        (
            "filter",
            json!({ "where": { "event.currency": "EUR" } }),
            20.0,
        ),
        ("where", json!({ "vars.currency": ["JPY"] }), 16000.0),
        ("where", json!({ "event.amount": { "max": 100 } }), 20.0),
    ] {
        let mut config = revenue("year", "amount");
        config[key] = condition;
        assert_eq!(
            sum(&make("pivot", &log, config.clone())),
            expected,
            "{config}"
        );
    }
    let config = json!({ "measure": "event.amount", "where": { "event.currency": "JPY" } });
    let totals = make("totals", &log, config);
    assert_eq!(
        (&totals["events"], &totals["value"]["sum"]),
        (&json!(1), &json!(16000.0))
    );
}

#[test]
fn true_matches_one_and_the_empty_text_a_missing_value() {
    let log = log(
        "ann paid 01-01 amount=1\nann paid 01-02 amount=true\nann paid 01-03 amount=0\nann paid 01-04",
    );
    for (wanted, events) in [
        (json!(true), 2),
        (json!([false, ""]), 2),
        (json!("true"), 1),
    ] {
        let config = json!({ "where": { "event.amount": wanted } });
        assert_eq!(make("totals", &log, config)["events"], events, "{wanted}");
    }
}

#[test]
fn events_use_the_value_of_their_time_and_paths_the_newest() {
    let log = log("
        ann visit 01-01 source=ads
        ann paid 01-02
        ann visit 02-01 source=mail");
    let count = |by: &str, counts: &str, number: &str| {
        let config = json!({ "pivot": { "rows": by }, "counts": counts });
        rows(&make("pivot", &log, config), number)
    };
    assert_eq!(
        count("vars.source", "events", "/times"),
        json!({ "ads": 2, "mail": 1 })
    );
    assert_eq!(
        count("vars.source", "paths", "/cases"),
        json!({ "mail": 1 })
    );
    let each = json!({ "": 1, "ads": 1, "mail": 1 });
    assert_eq!(count("event.source", "paths", "/cases"), each);
}

#[test]
fn orders_without_a_numeric_amount_add_nothing_and_are_reported() {
    let log = log("
        ann paid 01-01 amount=600
        ann paid 01-02
        bob visit 01-01 amount=999
        bob paid 02-01
        cat paid 01-01 amount=1,250.00
        cat paid 01-02 amount=20.00");
    for measure in ["amount", "event.amount"] {
        let found = make("pivot,warnings", &log, revenue("year", measure));
        let value = json!({ "n": 2, "sum": 620.0, "mean": 310.0 });
        assert_eq!(found["pivot"]["all"]["all"]["value"], value);
        assert_eq!(found["pivot"]["amount_rule"], "own");
        assert_eq!(
            warned(&found),
            ["missing_amount: 2 events", "not_numeric: 1 event"]
        );
    }
    // No payment in February has an amount, which must not change the rule.
    let mut config = revenue("year", "amount");
    config["during"] = json!({ "from": "2026-02-01" });
    assert_eq!(sum(&make("pivot", &log, config)), 0.0);
}

#[test]
fn a_later_stage_takes_each_amount_once() {
    let log = log("
        ann paid 01-01 amount=900
        ann shipped 01-02
        ann shipped 01-03
        ann paid 01-04 amount=900
        ann shipped 01-05
        bob paid 01-01 amount=15
        bob shipped 06-01");
    let config = |activities: Value| json!({ "pivot": { "rows": "activity", "activities": activities }, "measure": "amount" });
    let found = make("pivot,warnings", &log, config(json!("shipped")));
    assert_eq!(sum(&found["pivot"]), 1815.0);
    assert_eq!(found["pivot"]["amount_rule"], "carried");
    assert_eq!(
        warned(&found),
        ["carried_amount: 3 events", "missing_amount: 1 event"]
    );
    // Bob's shipment is a path of its own, and the amount belongs to his previous one.
    assert_eq!(
        sum(&make_with(SHOP, "pivot", &log, config(json!("shipped")))),
        1800.0
    );
    let found = make("pivot,warnings", &log, config(Value::Null));
    assert_eq!(
        rows(&found["pivot"], "/value/sum"),
        json!({ "paid": 1815.0, "shipped": 0.0 })
    );
    assert_eq!(found["warnings"], json!([]));
}

#[test]
fn an_amount_that_was_taken_does_not_count_again_in_the_next_period() {
    let log = log("
        ann visit 06-01 amount=600
        ann paid 06-02
        ann paid 07-02
        bob visit 06-30 amount=7
        bob paid 07-01");
    let mut config = revenue("month", "amount");
    config["during"] = json!({ "from": "2026-07-01" });
    assert_eq!(sum(&make("pivot", &log, config)), 7.0);
}

#[test]
fn funnels_and_attribution_see_merged_repeats() {
    let log = log("
        ann visit 01-01
        ann visit 01-20 source=ads
        ann paid 01-21 amount=20
        ann paid 02-02 amount=30
        ann shipped 02-03");
    for conditions in [json!({}), json!({ "event.source": "ads" })] {
        let funnel = json!({ "steps": ["visit", "paid", "shipped"], "window_s": 15 * DAY });
        let config = json!({ "funnel": funnel, "where": conditions });
        for mode in list(&make_with(SHOP, "funnel", &log, config)) {
            assert_eq!(mode["steps"][2]["reached"], 1, "{mode}");
        }
    }
    let mut config =
        json!({ "goals": "paid", "measure": "amount", "attribution": { "window_s": 7 * DAY } });
    let found = make_with(SHOP, "attribution,warnings", &log, config.clone());
    assert_eq!(found["attribution"]["value"]["total"], 20.0);
    assert_eq!(warned(&found), ["repeat_conversions: 1 path"]);
    config["during"] = json!({ "from": "2026-02-01" });
    assert_eq!(
        make_with(SHOP, "attribution", &log, config)["value"]["unattributed"],
        30.0
    );
}

#[test]
fn reports_warn_when_only_some_of_their_events_have_a_property() {
    let log = log("
        ann visit 01-01
        ann paid 01-02 amount=20 currency=EUR
        ann refunded 01-03 amount=-20
        ann paid 01-04");
    let steps = ["visit", "paid"];
    let net = json!({ "rows": "year", "activities": ["paid", "refunded"] });
    for (report, config, expected) in [
        (
            "funnel",
            json!({ "funnel": { "steps": steps, "by": "event.currency" } }),
            vec!["late_groups: 1 path"],
        ),
        (
            "funnel",
            json!({ "funnel": { "steps": steps }, "where": { "vars.currency": "EUR" } }),
            vec!["missing_property: no event"],
        ),
        (
            "pivot",
            json!({ "pivot": net, "where": { "event.currency": "EUR" } }),
            vec!["missing_property: no event"],
        ),
        (
            "totals",
            json!({ "measure": "event.amount" }),
            vec![
                "missing_amount: 1 event",
                "several_activities: sums combine",
            ],
        ),
    ] {
        assert_eq!(
            warned(&make(&format!("{report},warnings"), &log, config)),
            expected
        );
    }
}

#[test]
fn merging_repeats_only_shapes_paths() {
    let log = log("
        ann paid 01-01 amount=20
        ann paid 01-08 amount=30
        ann paid 01-15 amount=40");
    let found = make_with(SHOP, "all,warnings", &log, revenue("year", "amount"));
    assert_eq!(sum(&found["pivot"]), 90.0);
    assert_eq!(found["variants"]["top"][0]["path"], json!(["paid"]));
    let config = json!({ "pivot": { "rows": "activity" }, "counts": "events" });
    assert_eq!(
        rows(&make_with(SHOP, "pivot", &log, config), "/times"),
        json!({ "paid": 3 })
    );
    let large = json!({ "is": "paid", "where": { "event.amount": { "min": 40 } } });
    let found = make_with(
        SHOP,
        "funnel",
        &log,
        json!({ "funnel": { "steps": [large] } }),
    );
    assert_eq!(found[0]["steps"][0]["reached"], 1);
}

#[test]
fn conditions_see_merged_shapes_and_every_event() {
    let log = log("
        ann visit 01-01
        ann paid 01-30 amount=20
        ann paid 02-08 amount=300
        bob paid 01-01 amount=5");
    let mut config = revenue("year", "amount");
    config["filter"] = json!({ "path": ["visit", "paid"] });
    assert_eq!(sum(&make_with(SHOP, "pivot", &log, config)), 320.0);
    let large = json!({ "event.amount": { "min": 100 } });
    for config in [
        json!({ "where": large }),
        json!({ "filter": { "where": large } }),
    ] {
        let found = make_with(SHOP, "variants", &log, config);
        assert_eq!(found["total"], 1);
        assert_eq!(found["top"][0]["path"], json!(["visit", "paid"]));
    }
    let buyers = json!({ "pivot": { "rows": "month", "activities": "paid", "timings": false } });
    let found = make_with(SHOP, "pivot", &log, buyers);
    assert_eq!(
        rows(&found, "/customers"),
        json!({ "2026-01": 2, "2026-02": 1 })
    );
}

#[test]
fn a_cell_counts_a_customer_with_several_paths_once() {
    let log = log("ann visit 01-01\nann visit 06-01\nbob visit 01-01");
    let found = make_with(SHOP, "pivot", &log, json!({ "pivot": { "rows": "year" } }));
    assert_eq!(rows(&found, "/cases"), json!({ "2026": 3 }));
    assert_eq!(rows(&found, "/customers"), json!({ "2026": 2 }));
}

#[test]
fn purchases_are_credited_to_the_last_event_before_them() {
    let log = log("
        ann sent 01-01 source=welcome
        ann sent 01-30 source=offer
        ann paid 02-01 amount=10
        ann paid 02-02 amount=20
        ann paid 03-01 amount=400
        bob sent 01-30 source=offer
        bob sent 02-01 source=reminder
        bob paid 02-02 amount=5000");
    let mut config = revenue("event.source", "event.amount");
    config["pivot"]["after"] =
        json!({ "event": "sent", "window_s": 7 * DAY, "at": { "to": "2026-02-01" } });
    let found = make("pivot,warnings", &log, config);
    assert_eq!(
        rows(&found["pivot"], "/value/sum"),
        json!({ "offer": 30.0 })
    );
    assert_eq!(found["warnings"], json!([]));
}

#[test]
fn a_funnel_is_split_by_a_value_at_its_steps() {
    let log = log("
        ann visit 01-01 source=ads
        ann paid 01-02 source=app
        ann visit 02-01 source=mail
        bob visit 01-01
        bob paid 01-03 source=app
        cat visit 01-01 source=mail");
    for (split_at, expected) in [
        (
            Value::Null,
            json!({ "ads": [1, 1], "app": [1, 1], "mail": [1, 0] }),
        ),
        (json!("last"), json!({ "app": [2, 2], "mail": [1, 0] })),
        (
            json!(1),
            json!({ "ads": [1, 1], "": [1, 1], "mail": [1, 0] }),
        ),
        (json!(2), json!({ "app": [2, 2], "": [1, 0] })),
    ] {
        for by in ["vars.source", "event.source"] {
            let funnel = json!({ "steps": ["visit", "paid"], "by": by, "split_at": split_at });
            let found = make("funnel", &log, json!({ "funnel": funnel }));
            let groups = list(&found[0]["groups"]).iter();
            let groups =
                groups.map(|one| (one["key"].as_str().expect("a key"), one["reached"].clone()));
            assert_eq!(groups.collect::<Value>(), expected, "{by} at {split_at}");
        }
    }
    // The query's `where` applies to the first step only.
    let config =
        json!({ "funnel": { "steps": ["visit", "paid"] }, "where": { "event.source": "ads" } });
    let steps = &make("funnel", &log, config)[0]["steps"];
    assert_eq!([&steps[0]["reached"], &steps[1]["reached"]], [1, 1]);
}

#[test]
fn the_time_to_convert_has_percentiles_and_half_open_bins() {
    let log = log("
        ann visit 01-01\nann paid 01-02
        bob visit 01-01\nbob paid 01-04
        cat visit 01-01\ncat paid 01-06
        dan visit 01-01");
    let histogram = |bins: Value| {
        let funnel = json!({ "steps": ["visit", "paid"], "histogram": bins });
        let found = make("funnel", &log, json!({ "funnel": funnel }))[0]["time_to_convert"].take();
        let days = |bin: &Value| bin["from_s"].as_f64().expect("seconds") as i64 / DAY;
        let bins = list(&found["bins"])
            .iter()
            .map(|bin| json!([days(bin), bin["cases"]]));
        (bins.collect::<Value>(), found)
    };
    let (bins, found) = histogram(json!(true));
    assert_eq!(bins, json!([[1, 1], [2, 0], [3, 2]]));
    let percentiles = [&found["p25"], &found["median"], &found["p75"]];
    assert_eq!(percentiles, [2, 3, 4].map(|days| (days * DAY) as f64));
    assert_eq!(
        histogram(json!([DAY, 5 * DAY])).0,
        json!([[0, 0], [1, 2], [5, 1]])
    );
}

#[test]
fn cohorts_follow_customers_unless_they_ask_for_paths() {
    let log = log("ann visit 01-10\nann visit 03-10\nbob visit 01-10");
    let active = |cohorts: Value| -> Value {
        let found = make_with(SHOP, "cohorts", &log, json!({ "cohorts": cohorts }));
        let rows = list(&found).iter();
        rows.map(|row| row["active_in_month"].clone()).collect()
    };
    assert_eq!(active(json!({ "periods": 2 })), json!([[2, 0, 1]]));
    assert_eq!(
        active(json!({ "periods": 2, "of": "paths" })),
        json!([[2, 0, 0], [1, 0, 0]])
    );
}

#[test]
fn average_retention_pools_only_the_periods_that_are_over() {
    let log = log("
        ann visit 01-01
        ann paid 01-10 amount=10
        ann paid 01-20 amount=10
        ann paid 02-10 amount=10
        ann paid 03-02 amount=10
        bob paid 01-10 amount=10
        bob paid 02-10 amount=0
        cat visit 01-01
        cat paid 02-10 amount=10
        cat paid 03-01 amount=10
        dan visit 01-01");
    let again = json!({ "is": "paid", "where": { "event.amount": { "min": 1 } } });
    let cohorts = json!({ "start": "paid", "return": again, "periods": 4 });
    let config = json!({ "cohorts": cohorts, "as_of": "2026-03-05" });
    let found = make("retention", &log, config.clone());
    assert_eq!(
        found["cohorts"][0]["active_in_month"],
        json!([1, 1, 1, 0, 0])
    );
    assert_eq!(
        found["cohorts"][1]["active_in_month"],
        json!([0, 1, 0, 0, 0])
    );
    let average = list(&found["average"]);
    let counts = average
        .iter()
        .map(|one| json!([one["active"], one["size"], one["complete"]]));
    assert_eq!(
        counts.collect::<Value>(),
        json!([[1, 3, true], [1, 2, true], [1, 2, false]])
    );
    for (age, period) in average.iter().enumerate() {
        let mut config = config.clone();
        config["filter"] = json!({ "cohort": cohorts });
        config["filter"]["cohort"]["in"] = json!({ "to": period["started_before"] });
        assert_eq!(make("cases", &log, config.clone())["total"], period["size"]);
        config["filter"]["cohort"]["active_in"] = json!(age);
        assert_eq!(make("cases", &log, config)["total"], period["active"]);
    }
}

#[test]
fn a_period_selects_conversions_whose_touches_may_be_older() {
    let log = log("
        ann visit 01-25 source=ads
        ann visit 02-01
        ann paid 02-02 amount=100
        bob visit 01-01 source=ads
        bob visit 01-31 source=mail
        bob paid 02-10 amount=30
        cat visit 01-20 source=ads
        cat paid 01-30 amount=7000
        cat paid 02-03 amount=5
        dan visit 02-20 source=mail
        dan paid 03-01 amount=7000");
    let config = json!({
        "goals": "paid", "measure": "event.amount", "during": { "from": "2026-02-01", "to": "2026-03-01" },
        "attribution": { "channel": "event.source", "window_s": 30 * DAY },
    });
    let found = make("attribution", &log, config);
    assert_eq!(
        found["value"]["models"]["first_touch"],
        json!({ "ads": 100.0, "mail": 30.0 })
    );
    // Cat's touch led to her earlier order, and Dan had not converted by the end of February.
    assert_eq!(found["value"]["unattributed"], 5.0);
    assert_eq!([&found["conversions"], &found["nulls"]], [2, 1]);
}

#[test]
fn open_paths_are_in_progress_rather_than_dropped() {
    let log = log("
        ann cart 01-01
        bob cart 01-01\nbob lost 01-02
        cat cart 01-01\ncat paid 01-02");
    let mut config = json!({
        "goals": "paid", "ends": { "at": ["lost", "paid"] },
        "funnel": { "steps": ["cart", "paid"] }, "pivot": { "rows": "activity" },
    });
    let found = make("all", &log, config.clone());
    assert_eq!(
        found["in_progress"]["sankey"],
        json!([[1, "cart", "__END__", 1]])
    );
    let dropoff = |name: &str| ["in_progress", "dropped"].map(|key| &found["dropoff"][name][key]);
    assert_eq!(
        ["cart", "lost", "paid"].map(dropoff),
        [[1, 0], [0, 1], [0, 0]]
    );
    assert_eq!(
        rows(&found["pivot"], "/in_progress"),
        json!({ "cart": 1, "lost": 0, "paid": 0 })
    );
    for funnel in list(&found["funnel"]) {
        let step = &funnel["steps"][0];
        assert_eq!([&step["dropped"], &step["in_progress"]], [2, 1]);
    }
    config["hide"] = json!("lost");
    assert_eq!(make("in_progress", &log, config)["cases"], 1);
    assert_eq!(make("in_progress", &log, json!({}))["cases"], Value::Null);
}

#[test]
fn a_property_that_the_counted_events_lack_gets_a_warning() {
    let log = log("ann visit 01-01 source=ads\nann paid 01-02 amount=5");
    for (property, expected) in [
        ("event.source", "missing_property: no counted"),
        ("event.currency", "unknown_variable: no event"),
        ("customer.country", "unknown_variable: no customer"),
        ("vars.plan", "unknown_variable: there is"),
    ] {
        let mut config = revenue("year", "event.amount");
        config["where"] = json!({ property: "x" });
        let found = make("pivot,warnings", &log, config);
        assert_eq!(warned(&found), [expected]);
        assert_eq!(found["warnings"][0]["affects_filter"], true);
    }
}

#[test]
fn a_query_lists_every_property_that_it_needs() {
    let step = |name: &str| json!({ "where": { name: 1 } });
    let query = query(json!({
        "variables": { "declared": "signal.data.x" }, "measure": "event.a", "where": { "customer.b": 1 },
        "pivot": { "rows": "group.trial.offer", "after": { "event": step("event.c") } },
        "funnel": { "steps": [step("event.d")], "by": "vars.e" },
        "cohorts": { "start": step("event.f"), "return": step("event.g") },
        "attribution": { "channel": "event.h" },
        "filter": { "not": { "event": step("event.i"), "cell": { "at": [["event.j", ""]] } } },
        "compare": { "group": { "where": { "customer.k": 1 }, "credited": { "by": "event.l" } } },
    }));
    let names = Vec::from_iter(query.properties().iter().map(ToString::to_string));
    assert_eq!(
        names.join(" "),
        "event.a event.c event.d event.f event.g event.h event.i event.j event.l customer.b customer.k \
         group.trial.offer vars.declared vars.e"
    );
}

#[test]
fn invalid_conditions_say_what_to_change() {
    let log = log("ann visit 01-01");
    for (config, says) in [
        (
            json!({ "where": { "currency": "EUR" } }),
            "expected event.FIELD",
        ),
        (
            json!({ "where": { "event.amount": { "above": 1 } } }),
            "`min` and `max`",
        ),
        (
            json!({ "funnel": { "steps": [{ "iss": "visit" }] } }),
            "unknown field `iss`",
        ),
        (
            json!({ "funnel": { "steps": ["visit"], "split_at": 0 } }),
            "counting from 1",
        ),
        (
            json!({ "funnel": { "steps": ["visit"], "split_at": 2 } }),
            "beyond the last step",
        ),
        (
            json!({ "funnel": { "steps": ["visit"], "histogram": [60, 5] } }),
            "ascending order",
        ),
    ] {
        let why = match serde_json::from_value(config) {
            Ok(query) => report::make("funnel", &log, &query)
                .expect_err(says)
                .to_string(),
            Err(error) => error.to_string(),
        };
        assert!(why.contains(says), "{why}");
    }
}
