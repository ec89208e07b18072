//! Neither slices nor lower bounds change a result. Three nodes of one cluster answer the same
//! questions: one from all history in memory, one from each card's period, and one in slices.

use super::{MEMORY_VARIABLE, SPILLED_TABLES_METRIC};
use crate::customers::merges::{link_identifiers, parse_identifier, signal};
use crate::support::senders::post;
use crate::support::{publish, send};
use anyhow::{Result, ensure};
use jiff::Timestamp;
use rand::{RngExt, SeedableRng, rngs::StdRng};
use serde_json::{Value, json};
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Client, Command, History};
use std::time::Duration;

const REFERENCE_NODE: usize = 0;
const BOUNDED_NODE: usize = 1;
const SLICED_NODE: usize = 2;

const CART_JOURNEY: &str = "
journey: cart
goal: { stage: paid }
entry: [{ on: shop.cart }]
reentry: { mode: after_exit }
stages:
  - stage: choose
    split:
      name: offer
      metrics: [{ title: Revenue, on: shop.paid, sum: signal.data.total }]
      groups:
        - { group: control, share: 50, to: open, holdout: true }
        - { group: discount, share: 50, to: open }
  - { stage: open, transitions: [{ to: paid, on: shop.paid }] }
  - { stage: paid, end: converted }
";

const SHOP_PATHS: &str = "
paths: shop
touchpoints: [shop.ad, shop.cart, shop.paid]
goal: shop.paid
ends: { at: [shop.paid], after: 10d }
variables: { source: signal.data.source }
";

/// Cards that can read only their period.
const BOUNDED_CARDS: &str = "
  - { title: Revenue, type: pivot, metric: sum, variable: event.total, activities: shop.paid, by: day, split: event.source }
  - { title: Buyers, type: bar, metric: customers, activities: shop.paid, by: customer.plan, compare: previous }
  - { title: Checkout, type: funnel, steps: [shop.ad, shop.cart, shop.paid], window: 5d, split: event.source }
  - { title: Speed, type: time_to_convert, steps: [shop.cart, shop.paid] }
  - { title: Credit, type: attribution, goals: shop.paid, channel: event.source, variable: event.total, window: 4d }
  - { title: Carts, type: bar, stages_of: cart, by: last }
  - title: Orders
    type: bar
    purchase: { on: shop.paid, once_per: signal.data.order, amount: signal.data.total }
    metric: sum
    variable: event.purchase.amount
    activities: (purchase)
    by: day
";

/// Cards that need all history, and a filter's menu.
const UNBOUNDED_CARDS: &str = "
  - { title: Retention, type: cohort, by: week, start: shop.paid, return: shop.paid }
  - { title: New, type: bar, metric: sum, variable: event.total, activities: shop.paid, by: first_time }
  - { title: Rate, type: bar, paths: shop, metric: conversion, by: vars.source }
filters: [{ title: Plan, by: customer.plan }]
";

/// A method of the JSON API, and its request.
type Question = (&'static str, Value);

fn dashboard(cards: &str, period: &str) -> Question {
    (
        "dashboards/run",
        json!({ "text": format!("dashboard: law\ncards:{cards}"), "period": period }),
    )
}

/// One question for each user of the event table.
fn all_time_questions() -> Vec<Question> {
    let config = json!({
        "goals": ["shop.paid"],
        "measure": "event.total",
        "cases_top": 7,
        "exclude": [{ "event.source": "test" }, { "event.misspelt": "x" }],
    });
    let config = config.to_string();
    let report = "all,cases,warnings";
    let goal = json!({ "goals": ["shop.paid"] }).to_string();
    vec![
        dashboard(&format!("{BOUNDED_CARDS}{UNBOUNDED_CARDS}"), "all"),
        ("paths/report", json!({ "report": report, "config": config })),
        ("paths/report", json!({ "report": report, "definition": "shop" })),
        ("paths/report", json!({ "report": report, "journey": "cart" })),
        ("paths/draft", json!({ "config": goal })),
        ("paths/draft", json!({ "config": goal, "nudge": { "step": "shop.cart" } })),
        ("experiments/get", json!({ "journey": "cart" })),
    ]
}

/// Returns a node's complete answer, without the parts that depend on when it was asked.
async fn ask(node: &Server, (method, request): &Question) -> Result<Value> {
    let url = format!("http://{}/api/v1/{method}?timeout=50", node.http_address());
    let headers = [("sojourn-request-id", "law")];
    let complete_answer = async || {
        let response = post(&url, &headers, request).await?;
        let has_missing_shards = !response.json()["missing_shards"][0].is_null();
        Ok((response.status != 503 && !has_missing_shards).then_some(response))
    };
    let response = until("the node answers", Duration::from_secs(120), complete_answer).await?;

    let mut answer = response.with_status(200)?.json();
    for card in answer["cards"].as_array().into_iter().flatten() {
        ensure!(card["error"] == "", "{}: {}", card["title"], card["error"]);
    }
    remove_changing_fields(&mut answer);
    Ok(answer)
}

fn remove_changing_fields(answer: &mut Value) {
    match answer {
        Value::Array(items) => items.iter_mut().for_each(remove_changing_fields),
        Value::Object(fields) => {
            // A card's configuration can include the present time.
            fields.retain(|name, _| name != "positions" && name != "config");
            fields.values_mut().for_each(remove_changing_fields);
        }
        _ => {}
    }
}

/// Checks a node against the reference. Merges and erasures finish in the background, so a
/// difference counts only if the reference has not changed meanwhile.
async fn check_same_answer(cluster: &Cluster, node: usize, question: &Question) -> Result<()> {
    let reference = cluster.node(REFERENCE_NODE);
    loop {
        let expected = ask(reference, question).await?;
        let found = ask(cluster.node(node), question).await?;
        if found == expected {
            return Ok(());
        }
        let has_changed = ask(reference, question).await? != expected;
        ensure!(has_changed, "node {node}, {question:?}\nfound {found}\nexpected {expected}");
    }
}

/// Sends late and imported signals from one month in random order. Some merge two customers.
async fn send_random_signals(client: &Client, random: &mut StdRng, round: u32) -> Result<()> {
    for number in 0..120 {
        let person = random.random_range(0..12 + 4 * round);
        let identifiers = match random.random_range(0..12) {
            0 => format!("crm=c{person} visitor=v{person}"),
            1..6 => format!("crm=c{person}"),
            _ => format!("visitor=v{person}"),
        };
        let kind = ["shop.ad", "shop.cart", "shop.paid"][random.random_range(0..3)];
        let source = ["search", "mail", "test"][random.random_range(0..3)];
        let plan = ["free", "pro"][random.random_range(0..2)];
        let cents: u32 = random.random_range(1..5_000);
        let day: u32 = random.random_range(1..=31);
        let hour: u32 = random.random_range(0..3);
        let time: Timestamp = format!("2020-03-{day:02}T{hour:02}:00:00Z").parse()?;

        let late = signal(kind, &format!("{round}-{number}"), &identifiers)
            .time(time)
            .data(
                &json!({ "total": f64::from(cents) / 100.0, "source": source, "order": cents % 3 }),
            )?
            .attributes(&json!({ "plan": plan }))?;
        let is_imported = random.random_bool(0.4);
        send(client, if is_imported { late.history(History::Last) } else { late }).await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn report_results_are_unchanged_by_slicing_or_by_skipping_earlier_history() -> Result<()> {
    let mut cluster = Cluster::start(3, Setup::default().many_checkpoints()).await?;
    cluster.stop(SLICED_NODE).await?;
    cluster.node_mut(SLICED_NODE).set_env(MEMORY_VARIABLE, "8192");
    cluster.restart(SLICED_NODE).await?;
    cluster.wait_until_healthy(3).await?;

    let client = cluster.client()?.with_deadline(Duration::from_secs(60));
    link_identifiers(&client).await?;
    publish(&client, CART_JOURNEY).await?;
    client.publish_paths(SHOP_PATHS, "", "test").await?;
    client.put_audience("{ audience: pro, when: customer.plan == 'pro' }", None, "test").await?;

    let mut random = StdRng::seed_from_u64(52);
    let questions = all_time_questions();
    for round in 0..3 {
        send_random_signals(&client, &mut random, round).await?;
        match round {
            1 => unlink_and_erase(&client).await?,
            2 => rename_open_stage(&cluster, &client).await?,
            _ => {}
        }

        // These come first, so that the reference answers the weeks from all history too.
        for question in &questions {
            check_same_answer(&cluster, SLICED_NODE, question).await?;
        }
        for period in ["2020-03-22..2020-03-28", "2020-03-15..2020-03-21"] {
            for node in [BOUNDED_NODE, SLICED_NODE] {
                check_same_answer(&cluster, node, &dashboard(BOUNDED_CARDS, period)).await?;
            }
        }

        // This leaves a spilled table for the next round to update.
        check_same_answer(&cluster, SLICED_NODE, &questions[0]).await?;
        ensure!(cluster.node(SLICED_NODE).gauge(SPILLED_TABLES_METRIC).await? > 0);
    }

    // Nodes cache an audience's members, so this waits until they no longer change.
    let of_audience = ("paths/report", json!({ "report": "summary,cases", "audience": "pro" }));
    check_same_answer(&cluster, SLICED_NODE, &of_audience).await
}

async fn unlink_and_erase(client: &Client) -> Result<()> {
    // The execution stays with the account, although it started on the visitor's record.
    let time: Timestamp = "2020-03-23T00:00:00Z".parse()?;
    send(client, signal("shop.cart", "alone", "visitor=v9999").time(time)).await?;
    send(client, signal("shop.paid", "linked", "crm=host visitor=v9999").time(time)).await?;

    let command = || Command::new("ann", "test");
    client.unlink(&parse_identifier("visitor=v9999"), &command()).await?;
    client.erase_customer(&parse_identifier("crm=c1"), &command(), Default::default()).await?;
    Ok(())
}

/// Only the active executions are migrated, but the new name applies in every slice.
async fn rename_open_stage(cluster: &Cluster, client: &Client) -> Result<()> {
    publish(client, &CART_JOURNEY.replace("open", "filled")).await?;
    let command = "journey migrate cart --from 1 --to 2 --map open=filled --reason test --yes";
    cluster.commands().expect_exit(0, &Vec::from_iter(command.split(' '))).await.map(drop)
}
