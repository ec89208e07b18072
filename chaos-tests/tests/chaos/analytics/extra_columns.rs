//! An event table keeps short properties that no report has asked for yet, if there is room.

use crate::customers::merges::{parse_identifier, signal};
use crate::support::{publish, send};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::RunDashboardRequest;
use sojourn_client::{Client, Command, Paths};
use std::time::Duration;

const ORDERS_JOURNEY: &str = "
journey: orders
entry: [{ on: shop.ordered }]
stages:
  - { stage: placed, transitions: [{ to: delivered, on: shop.delivered }] }
  - { stage: delivered, end: converted }
";

const PURCHASE: &str = "purchase: { on: shop.ordered, once_per: signal.data.order, \
                        amount: signal.data.total, currency: signal.data.currency }";

async fn start(setup: Setup) -> Result<(Server, Client)> {
    let log = "warn,sojourn_node_insight::paths::cache=debug";
    let server = Server::start(setup.env("SOJOURN_LOG", log)).await?;
    let client = server.client()?;
    publish(&client, ORDERS_JOURNEY).await?;
    Ok((server, client))
}

/// Checks the revenue for each value of a property.
async fn check_revenue(client: &Client, paths: Paths<'_>, by: &str, expected: Value) -> Result<()> {
    let config = json!({ "measure": "event.total", "pivot": { "rows": by } }).to_string();
    let report = client.path_report("pivot", &config, paths).await?.report;
    let report: Value = serde_json::from_str(&report)?;
    let mut found = json!({});
    for (at, row) in report["rows"].as_array().context("no rows")?.iter().enumerate() {
        let sum = report["table"][at]["all"]["value"]["sum"].as_f64();
        found[row["key"].as_str().context("no key")?] = json!(sum);
    }
    ensure!(found == expected, "by {by}: {report}");
    Ok(())
}

/// Counts the event tables that the server has loaded, according to its log. A final report on
/// another workspace serves as a sentinel, to show that the log has been read completely.
async fn count_table_loads(server: &Server) -> Result<usize> {
    let other = server.client()?.with_workspace("sentinel");
    publish(&other, ORDERS_JOURNEY).await?;
    other.path_report("summary", "", Paths::All).await?;
    until("the log is complete", Duration::from_secs(60), async || {
        let log = server.stderr();
        let mut lines = log.lines().filter(|line| line.contains("loading an event table"));
        Ok(lines.position(|line| line.contains("sentinel")))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_report_on_another_property_does_not_read_history_again() -> Result<()> {
    let (server, client) = start(Setup::default()).await?;
    for (name, total, device, size, city) in [
        ("ada", 100, "phone", "S", "York"),
        ("ben", 20, "phone", "L", "Bath"),
        ("cat", 3, "laptop", "L", "York"),
    ] {
        let data = json!({ "total": total, "device": device, "box": { "size": size } });
        let order = signal("shop.ordered", name, &format!("crm={name}")).data(&data)?;
        send(&client, order.attributes(&json!({ "city": city }))?).await?;
    }

    let stages = Paths::Stages { journey: "orders", version: 0 };
    check_revenue(&client, stages, "activity", json!({ "placed": 123.0 })).await?;
    for paths in [stages, Paths::All] {
        for (by, expected) in [
            ("event.device", json!({ "phone": 120.0, "laptop": 3.0 })),
            ("event.box.size", json!({ "S": 100.0, "L": 23.0 })),
        ] {
            check_revenue(&client, paths, by, expected).await?;
        }
    }

    let command = Command::new("ann", "test");
    client.erase_customer(&parse_identifier("crm=cat"), &command, Default::default()).await?;
    for (by, expected) in [
        ("customer.city", json!({ "York": 100.0, "Bath": 20.0 })),
        ("event.device", json!({ "phone": 120.0 })),
    ] {
        check_revenue(&client, Paths::All, by, expected).await?;
    }
    ensure!(count_table_loads(&server).await? == 1, "{}", server.stderr());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_broadcasts_revenue_reads_no_history_after_its_links_and_currencies() -> Result<()> {
    let (server, client) = start(Setup::default()).await?;
    let data = json!({ "order": "a", "total": 30, "currency": "EUR" });
    send(&client, signal("shop.ordered", "a", "crm=ada").data(&data)?).await?;

    // The broadcast's page asks for these cards separately, and in this order.
    let broadcast = "where: { event.broadcast: news }";
    let purchases = format!("{PURCHASE}, activities: (purchase)");
    let clicks = "messages: true, activities: email.clicked";
    for card in [
        format!("type: bar, metric: events, {clicks}, by: event.url, {broadcast}"),
        format!("type: bar, metric: events, {purchases}, by: event.purchase.currency"),
        format!("type: emails, {purchases}, variable: event.purchase.amount, {broadcast}"),
    ] {
        let text = format!("dashboard: page\ncards: [{{ title: Card, {card} }}]");
        let request = RunDashboardRequest { text, ..Default::default() };
        let result = client.run_dashboard(request).await?;
        let error = &result.cards.first().context("no card")?.error;
        ensure!(error.is_empty(), "{card}: {error}");
    }
    ensure!(count_table_loads(&server).await? == 2, "{}", server.stderr());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extra_columns_that_exceed_the_memory_limit_are_attempted_only_once() -> Result<()> {
    let limit = Setup::default().env("SOJOURN_REPORTS__MEMORY_BYTES", "65536");
    let (server, client) = start(limit).await?;
    let mut data = json!({ "total": 2, "device": "phone" });
    for number in 0..40 {
        data[format!("note{number}")] = json!("x".repeat(70));
    }
    for number in 0..30 {
        let order = signal("shop.ordered", &number.to_string(), "crm=ada");
        send(&client, order.data(&data)?).await?;
    }
    check_revenue(&client, Paths::All, "activity", json!({ "shop.ordered": 60.0 })).await?;
    check_revenue(&client, Paths::All, "event.device", json!({ "phone": 60.0 })).await?;
    // The first load tries to include the extra columns. They do not fit, so each report then loads
    // its own table.
    ensure!(count_table_loads(&server).await? == 3, "{}", server.stderr());
    Ok(())
}
