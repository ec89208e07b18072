//! A shop's orders count from the moment that it is connected, with no options set.

use super::past_orders::{SECRET, deliver, run};
use crate::support::{customer, ensure_contains, publish, send, signal};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::GetResultsRequest;
use sojourn_client::{Client, Paths};
use std::time::Duration;

/// Waits until the workspace has this main currency and revenue.
async fn expect_revenue(client: &Client, expected: &str) -> Result<()> {
    until(expected, Duration::from_secs(30), async || {
        let results = client.results(GetResultsRequest::default()).await?;
        let totals = results
            .current
            .iter()
            .flat_map(|period| &period.revenue)
            .map(|one| format!("{} {}", one.total.unwrap_or_default().amount, one.currency));
        let found = format!("{}: {}", results.main_currency, Vec::from_iter(totals).join(", "));
        Ok((found == expected).then_some(()))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_shops_first_order_counts_and_sets_the_main_currency() -> Result<()> {
    let mut server = Server::start(Setup::default().env("VENDOR", SECRET)).await?;
    let client = server.client()?;
    let connect = |preset: &str| {
        format!("integration put {preset} --only incoming --credential-env webhook_secret=VENDOR")
    };
    let shop = run(&server, &connect("shopify")).await?;
    let url = shop["hook_url"].as_str().context("no URL")?;

    let order =
        json!({ "id": 1, "email": "ann@example.org", "total_price": "4800", "currency": "JPY" });
    deliver(url, "orders/create", &order).await?;
    let refund =
        json!({ "id": 2, "order_id": 1, "transactions": [{ "kind": "refund", "amount": "800" }] });
    deliver(url, "refunds/create", &refund).await?;
    expect_revenue(&client, "JPY: 4000 JPY").await?;

    run(&server, &connect("stripe")).await?;
    run(&server, "signal meaning currency eur").await?;
    server.kill_and_restart().await?;
    let listed = run(&server, "signal meaning list").await?;
    ensure!(listed["purchase"]["source"] == "shopify", "{listed}");
    ensure!(listed["main_currency"] == "EUR", "{listed}");

    let client = server.client()?;
    expect_revenue(&client, "EUR: 4000 JPY").await?;
    run(&server, "signal meaning purchases stripe").await?;
    expect_revenue(&client, "EUR: ").await?;
    run(&server, "signal meaning purchases shopify").await?;
    run(&server, "signal meaning currency auto").await?;
    expect_revenue(&client, "JPY: 4000 JPY").await.context("after clearing the choice")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_path_report_without_a_currency_keeps_to_one() -> Result<()> {
    let server = Server::start(Setup::default().env("VENDOR", SECRET)).await?;
    let client = server.client()?;
    publish(
        &client,
        "journey: paid\nentry: [{ on: shop.paid }]\nstages: [{ stage: paid, end: done }]",
    )
    .await?;
    for (who, amount, currency) in [("ann", 10, "EUR"), ("bo", 15, "EUR"), ("cy", 700, "JPY")] {
        let data = json!({ "amount": amount, "currency": currency });
        send(&client, signal("shop.paid", &customer(who), who).data(&data)?).await?;
    }
    let report = async |names: &str| {
        let response = client.path_report(names, r#"{"measure": "event.amount"}"#, Paths::All);
        let response = response.await?;
        anyhow::Ok((response.currency, serde_json::from_str::<Value>(&response.report)?))
    };

    let (currency, totals) = report("totals").await?;
    ensure!(currency == "EUR" && totals["value"]["sum"] == 25.0, "{currency}: {totals}");
    ensure_contains(&report("totals,warnings").await?.1.to_string(), "they add up to 700 JPY")?;

    // The main currency belongs to a workspace's purchases.
    let connect = "integration put shopify --only incoming --credential-env webhook_secret=VENDOR";
    run(&server, connect).await?;
    run(&server, "signal meaning currency jpy").await?;
    until("the main currency applies", Duration::from_secs(30), async || {
        Ok((report("totals").await?.1["value"]["sum"] == 700.0).then_some(()))
    })
    .await
}
