//! Items, distinct counts and earlier events, compared with a direct reading of random orders.

use super::sample::expect_array;
use super::shops::{DAY, compute_reports, query, rows, warning_summaries};
use super::slices::{Random, run_passes};
use serde_json::{Value, json};
use sojourn_paths::report::{self, SlicedReports};
use sojourn_paths::{Event, Log, LogBuilder, encode_item_values};
use std::collections::{BTreeMap, BTreeSet};

const PROPERTIES: [&str; 5] =
    ["event.order", "event.amount", "item.name", "item.size", "item.total"];

#[derive(Clone)]
struct Item {
    name: &'static str,
    size: &'static str,
    total: usize,
}

#[derive(Clone)]
struct Order {
    customer: usize,
    number: usize,
    second: i64,
    items: Vec<Item>,
}

impl Order {
    /// It includes shipping.
    fn amount(&self) -> usize {
        self.items.iter().map(|item| item.total).sum::<usize>() + 5
    }
}

/// Some orders have no items, and some have one product on several lines.
fn random_orders(seed: u64) -> Vec<Order> {
    let random = &mut Random(seed);
    let mut orders = Vec::new();
    for number in 0..60 {
        let items = Vec::from_iter((0..random.below(5)).map(|_| Item {
            name: random.pick(&["mug", "cap", "pen", "1", ""]),
            size: random.pick(&["S", "L", ""]),
            total: 1 + random.below(50),
        }));
        let second = random.below(90) as i64 * DAY + number as i64;
        orders.push(Order { customer: random.below(20), number, second, items });
    }
    orders
}

fn log_of<'a>(orders: impl IntoIterator<Item = &'a Order>) -> Log {
    let mut log = LogBuilder::default();
    log.declare_event_properties(PROPERTIES.map(str::to_owned));
    for order in orders {
        let case = &format!("c{}", order.customer);
        let time = order.second * 1_000_000;
        log.add(&Event { case, activity: "paid", time, start: None }).expect("a free name");

        let of_items = |field: fn(&Item) -> String| {
            encode_item_values(&Vec::from_iter(order.items.iter().map(field)))
        };
        let texts = [
            order.number.to_string(),
            order.amount().to_string(),
            of_items(|item| item.name.to_owned()),
            of_items(|item| item.size.to_owned()),
            of_items(|item| item.total.to_string()),
        ];
        for (column, text) in texts.iter().enumerate() {
            log.set_event_value(case, time, column, text);
        }
    }
    log.build()
}

fn by_product(measure: &str, distinct: &str) -> Value {
    let pivot =
        json!({ "rows": "item.name", "distinct": distinct, "rank": { "metric": "distinct" } });
    json!({ "pivot": pivot, "measure": measure, "where": { "item.size": "L" } })
}

#[test]
fn a_product_gets_its_own_lines_and_each_order_that_has_it_once() {
    for seed in 0..20 {
        let orders = random_orders(seed);
        let mut revenue = BTreeMap::<&str, f64>::new();
        let mut containing = BTreeMap::<&str, BTreeSet<usize>>::new();
        for order in &orders {
            for item in order.items.iter().filter(|item| item.size == "L") {
                *revenue.entry(item.name).or_default() += item.total as f64;
                containing.entry(item.name).or_default().insert(order.number);
            }
        }
        let each = |number: &dyn Fn(&BTreeSet<usize>) -> Value| -> Value {
            containing.iter().map(|(name, numbers)| (*name, number(numbers))).collect()
        };
        let order_value = |numbers: &BTreeSet<usize>| {
            json!(numbers.iter().map(|number| orders[*number].amount() as f64).sum::<f64>())
        };
        let all = BTreeSet::from_iter(containing.values().flatten().copied());

        let log = log_of(&orders);
        let lines = compute_reports("pivot", &log, by_product("item.total", "event.order"));
        assert_eq!(rows(&lines, "/value/sum"), json!(revenue), "{seed}");
        assert_eq!(rows(&lines, "/times"), each(&|numbers| json!(numbers.len())), "{seed}");
        assert_eq!(rows(&lines, "/distinct/count"), rows(&lines, "/times"), "{seed}");
        assert_eq!(lines["all"]["all"]["times"], all.len(), "{seed}");
        assert_eq!(lines["all"]["all"]["value"]["sum"], revenue.values().sum::<f64>(), "{seed}");

        let whole = compute_reports("pivot", &log, by_product("event.amount", "item.name"));
        assert_eq!(rows(&whole, "/value/sum"), each(&order_value), "{seed}");
        assert_eq!(whole["all"]["all"]["value"]["sum"], order_value(&all), "{seed}");
        let named = containing.keys().filter(|name| !name.is_empty()).count();
        assert_eq!(whole["all"]["all"]["distinct"]["count"], named, "{seed}");
    }
}

#[test]
fn the_customers_behind_a_product_add_up_to_its_revenue() {
    let log = log_of(&random_orders(1));
    let mut config = by_product("item.total", "event.order");
    let pivot = compute_reports("pivot", &log, config.clone());

    config["filter"] = json!({ "cell": { "at": [["item.name", "mug"]], "metric": "value" } });
    let cases = compute_reports("cases", &log, config);
    let amounts = expect_array(&cases["cases"]).iter().map(|case| {
        case["vars"]["item.total"]
            .as_str()
            .and_then(|text| text.parse::<f64>().ok())
            .expect("a sum")
    });
    assert_eq!(rows(&pivot, "/value/sum")["mug"], amounts.sum::<f64>());
}

#[test]
fn a_second_item_is_no_second_order_and_no_earlier_one() {
    for seed in 0..20 {
        let orders = random_orders(seed);
        let precedes = |a: &Order, b: &Order| a.customer == b.customer && a.second < b.second;
        let has_mug = |order: &&Order| order.items.iter().any(|item| item.name == "mug");
        let buyers = |keep: &dyn Fn(&Order) -> bool| {
            let kept = orders.iter().filter(has_mug).filter(|order| keep(order));
            BTreeSet::from_iter(kept.map(|order| order.customer)).len()
        };

        let log = log_of(&orders);
        let steps = json!([{ "is": "paid", "where": { "item.name": "mug" } }, "paid"]);
        let funnel = compute_reports(
            "funnel",
            &log,
            json!({ "funnel": { "steps": steps, "mode": "loose" } }),
        );
        assert_eq!(funnel[0]["steps"][0]["reached"], buyers(&|_| true), "{seed}");
        let returned = buyers(&|order| orders.iter().any(|later| precedes(order, later)));
        assert_eq!(funnel[0]["steps"][1]["reached"], returned, "{seed}");

        // The period must not hide the orders before it.
        let recent = Vec::from_iter(orders.iter().filter(|order| order.second >= 31 * DAY));
        let repeats =
            recent.iter().filter(|order| orders.iter().any(|old| precedes(old, order))).count();
        let config =
            json!({ "pivot": { "rows": "earlier.paid" }, "during": { "from": "1970-02-01" } });
        let times = rows(&compute_reports("pivot", &log, config), "/times");
        assert_eq!(times["true"], repeats, "{seed}");
        assert_eq!(times["false"].as_u64().unwrap_or(0), (recent.len() - repeats) as u64, "{seed}");
    }
}

#[test]
fn slices_give_the_same_items_distinct_counts_and_warnings() {
    for seed in 0..10 {
        let orders = random_orders(seed);
        let slices =
            [0, 1, 2].map(|part| log_of(orders.iter().filter(|one| one.customer % 3 == part)));
        let mut config = by_product("item.total", "item.total");
        config["pivot"]["columns"] = json!("earlier.paid");
        config["counted_as_orders"] = json!("paid");

        let sliced = SlicedReports::new("pivot,warnings", None, &query(config.clone()));
        let (sliced, _) = run_passes(sliced.expect("known reports"), &slices);
        assert_eq!(sliced, compute_reports("pivot,warnings", &log_of(&orders), config), "{seed}");
    }
}

#[test]
fn an_item_cannot_stand_where_an_event_needs_one_value() {
    let log = log_of(&random_orders(1));
    for (name, config) in [
        ("funnel", json!({ "funnel": { "steps": ["paid"], "by": "item.name" } })),
        ("funnel", json!({ "funnel": { "steps": ["paid", "paid"], "same": "item.name" } })),
        ("attribution", json!({ "goals": "paid", "attribution": { "channel": "item.name" } })),
        ("attribution", json!({ "goals": "paid", "attribution": {}, "measure": "item.total" })),
        ("pivot", json!({ "pivot": { "rows": "item.name", "after": { "event": "paid" } } })),
        ("dfg", json!({ "step_name": "item.name" })),
    ] {
        let error = report::compute(name, &log, &query(config.clone())).expect_err(name);
        assert!(error.to_string().contains("item."), "{config}: {error}");
    }
}

#[test]
fn orders_look_like_items_if_many_share_their_customer_and_time() {
    // Columns: the second of the day, how many of 200 orders repeat another, and whether that warns.
    for (second, repeated, warns) in
        [(7, 0, false), (7, 1, false), (7, 4, true), (0, 8, false), (0, 40, true)]
    {
        let orders = Vec::from_iter((0..200).map(|number| Order {
            customer: number % (200 - repeated),
            number,
            second: DAY + second,
            items: Vec::new(),
        }));
        let config = json!({ "counted_as_orders": "paid" });
        let reports = compute_reports("totals,warnings", &log_of(&orders), config);
        let expected = Vec::from_iter(warns.then(|| format!("item_rows: {repeated} of")));
        assert_eq!(warning_summaries(&reports), expected, "{second}, {repeated}");
    }
}
