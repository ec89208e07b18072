//! The order of steps, and the losses and the main route that follow from it.

use super::drafts::{hourly_log, query};
use serde_json::{Value, json};
use sojourn_paths::report::types::GoalProgress;
use sojourn_paths::{Definition, report};

/// The report on some paths, each of which is taken this many times.
fn progress(paths: &[(&str, usize)], definition: Option<&str>, config: Value) -> GoalProgress {
    let paths = paths.iter().flat_map(|(path, times)| std::iter::repeat_n(*path, *times));
    let mut log = hourly_log(&Vec::from_iter(paths));
    let mut query = query(config);
    if let Some(text) = definition {
        let definition = Definition::read(text).unwrap();
        query = definition.apply_defaults(query);
        log = definition.to_path_log(&log);
    }
    serde_json::from_value(report::compute("goal_progress", &log, &query).unwrap()).unwrap()
}

fn stops(progress: &GoalProgress) -> Vec<(&str, u64)> {
    let all = progress.steps.iter().map(|(name, step)| (name.as_str(), step.stopped));
    all.filter(|(_, stopped)| *stopped > 0).collect()
}

const SHOP: [(&str, usize); 6] = [
    ("shop cart courier pay paid shop", 20),
    ("shop cart pickup pay paid", 8),
    ("shop", 30),
    ("shop cart shop left", 40),
    ("shop cart pickup cart shop", 5),
    ("shop cart courier pay shop", 3),
];

#[test]
fn a_loss_counts_at_the_furthest_step_while_lost_still_counts_the_last() {
    let found = progress(&SHOP, None, json!({ "goals": "paid" }));

    assert_eq!(found.order, ["shop", "cart", "pickup", "courier", "pay"]);
    assert_eq!(found.order_source, "paths");
    assert_eq!(found.route, ["shop", "cart", "courier", "pay"]);
    assert_eq!(stops(&found), [("cart", 40), ("pay", 3), ("pickup", 5), ("shop", 30)]);
    assert_eq!((found.steps["shop"].lost, found.steps["left"].lost), (38, 40));
}

#[test]
fn a_filter_does_not_change_the_order_but_a_hidden_step_leaves_it() {
    let config = json!({ "goals": "paid", "filter": { "lacks": "paid" }, "hide": "pickup" });
    let found = progress(&SHOP, None, config);

    assert_eq!(found.order, ["shop", "cart", "courier", "pay"]);
    assert_eq!(stops(&found), [("cart", 45), ("pay", 3), ("shop", 30)]);
}

#[test]
fn a_step_that_customers_take_at_any_time_is_not_further_than_the_cart() {
    let paths = [
        ("shop cart paid", 30),
        ("shop cart help paid", 4),
        ("shop help cart paid", 2),
        ("shop help", 10),
        ("shop cart help", 6),
    ];
    let found = progress(&paths, None, json!({ "goals": "paid" }));
    assert_eq!(stops(&found), [("cart", 6), ("help", 10)]);
}

#[test]
fn opening_an_email_is_progress_only_towards_a_goal_in_an_email() {
    let paths = [("cart email.opened email.clicked paid", 5), ("cart email.opened", 5)];
    assert_eq!(stops(&progress(&paths, None, json!({ "goals": "paid" }))), [("cart", 5)]);

    let clicks = progress(&paths, None, json!({ "goals": "email.clicked" }));
    assert_eq!(stops(&clicks), [("email.opened", 5)]);
}

#[test]
fn a_query_overrides_the_definitions_order_which_overrides_its_stages() {
    let stages = "
paths: shop
goal: bought
ends: { after: never, at: gone }
stages:
  - { stage: filled, on: cart }
  - { stage: gone, on: left }
  - { stage: looked, on: shop }
  - { stage: bought, on: paid }
  - { stage: paying, on: pay }";
    let saved = format!("{stages}\norder: [looked, filled, paying]");
    let order = |definition: &str, config: Value| {
        let found = progress(&SHOP, Some(definition), config);
        format!("{}: {}", found.order_source, found.order.join(" "))
    };

    assert_eq!(order(stages, json!({})), "definition: filled looked");
    assert_eq!(order(&saved, json!({})), "definition: looked filled paying");
    assert_eq!(order(&saved, json!({ "goals": "paying" })), "definition: looked filled");
    assert_eq!(order(&saved, json!({ "order": ["paying", "bought", "looked"] })), "query: paying");
}

#[test]
fn a_path_without_any_step_of_the_order_counts_at_its_first() {
    let paths = [("cart paid", 1), ("blog jobs", 2)];
    assert_eq!(stops(&progress(&paths, None, json!({ "goals": "paid" }))), [("blog", 2)]);
}

#[test]
fn a_nudges_signal_is_never_suggested_as_the_goal() {
    let paths = [("home form thanks", 1), ("home form path_finder.nudge.claimed", 5)];
    assert_eq!(progress(&paths, None, json!({})).suggestions, ["thanks", "form"]);
}
