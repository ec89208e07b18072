//! Times the console's queries until their results are complete, and checks those that are known in
//! advance.

use super::{RoundResults, company, send};
use crate::machine::process_cpu_seconds;
use anyhow::{Context, Result, bail, ensure};
use futures::future::try_join_all;
use serde_json::{Value, json};
use sojourn_chaos_tests::process::Server;
use sojourn_chaos_tests::{binary, http};
use std::time::{Duration, Instant};

const WAIT_TIMEOUT: Duration = Duration::from_secs(900);
const RETRY_DELAY: Duration = Duration::from_millis(20);

const DEMO_DASHBOARD: &str = "node/src/cli/demo/workspace/dashboards/sales.yaml";
const SIX_CARDS_DASHBOARD: &str = "
dashboard: shop
cards:
  - { title: Revenue, type: number, metric: sum, variable: event.total, activities: shop.order.placed }
  - { title: Customers, type: number, metric: customers }
  - { title: Activity, type: line, metric: events, by: week, split: activity }
  - { title: Channels, type: pivot, metric: sum, variable: event.total, activities: shop.order.placed, by: month, split: event.channel }
  - { title: Retention, type: cohort, by: month, periods: 6 }
  - { title: Checkout, type: funnel, steps: [web.page.viewed, shop.cart.updated, shop.order.placed], window: 14d, split: event.channel }
";

/// Measures Home's counts, searches and previews.
pub(super) async fn measure_customer_pages(
    server: &Server,
    customers: u64,
    figures: &mut RoundResults,
) -> Result<()> {
    let running = ["STATUS_ACTIVE", "STATUS_HELD"];
    let counts = [
        json!({ "filter": { "statuses": running }, "by_stage": true }),
        json!({ "filter": { "statuses": running, "stalled": true } }),
        json!({ "filter": { "statuses": running, "overdue": true } }),
        json!({ "filter": { "incident": true } }),
    ];
    let mut home = Vec::from(counts.map(|request| ("executions/count", request)));
    home.push(("executions/count-by-week", json!({ "time_zone": "UTC" })));
    load(server, "Home's first counts", &home, figures).await?;

    let address = company::address(customers / 2);
    let prefix = address.trim_end_matches(".com");
    let find = [("customers/find", json!({ "prefix": prefix }))];
    load(server, "The search box's first query", &find, figures).await?;
    let search = [("customers/list", json!({ "search": prefix }))];
    let pages = load(server, "The first customer search", &search, figures).await?;
    ensure!(json!(pages).to_string().contains(&address), "the search missed {address}");

    let preview = |when: &str| {
        let text = format!("audience: trial\nwhen: {when}\n");
        [("audiences/preview", json!({ "text": text }))]
    };
    let by_tier = preview("customer.tier == 'pro'");
    let pages = load(server, "An exact preview of an attribute", &by_tier, figures).await?;
    let members: f64 = pages.iter().map(|page| number(&page["members"])).sum();
    let expected = customers.div_ceil(3) as f64;
    ensure!(members == expected, "the preview has {members} members instead of {expected}");
    let by_sum = preview("sum(shop.order.placed, 200d, signal.data.total) >= 750");
    load(server, "An exact preview of a new sum", &by_sum, figures).await?;
    Ok(())
}

/// Measures dashboards. This sends signals, so the known results no longer hold afterwards.
pub(super) async fn measure_dashboards(
    server: &Server,
    customers: u64,
    figures: &mut RoundResults,
) -> Result<()> {
    let mut run = async |what: &str, text: &str| -> Result<f64> {
        let query = [("dashboards/run", json!({ "text": text }))];
        let pages = load(server, what, &query, figures).await?;
        let cards = &pages[0]["cards"];
        for card in cards.as_array().context("the dashboard has no cards")? {
            ensure!(card["error"].as_str().is_none_or(str::is_empty), "{card}");
        }
        Ok(number(&cards[0]["rows"][0]["cells"][0]["value"]))
    };

    let revenue = run("Six cards' first load", SIX_CARDS_DASHBOARD).await?;
    let expected = company::revenue(customers) as f64;
    ensure!(revenue == expected, "the revenue is {revenue} instead of {expected}");

    send(server, company::traffic(customers).take(100)).await?;
    run("Six cards after 100 signals", SIX_CARDS_DASHBOARD).await?;
    for property in ["event.device", "customer.tier"] {
        let text = format!(
            "{SIX_CARDS_DASHBOARD}  - {{ title: New, type: bar, metric: events, by: {property} }}\n"
        );
        run(&format!("With another card, by `{property}`"), &text).await?;
    }

    let demo = std::fs::read_to_string(binary::workspace().join(DEMO_DASHBOARD))?;
    run("The first load of the demo's dashboard", &demo).await?;
    Ok(())
}

/// Sends queries together, as a browser does, and records their cost. Returns all their pages.
async fn load(
    server: &Server,
    what: &str,
    queries: &[(&str, Value)],
    figures: &mut RoundResults,
) -> Result<Vec<Value>> {
    let before = process_cpu_seconds(server.process())?;
    let start = Instant::now();
    let all = queries.iter().map(|(method, request)| pages(server, method, request.clone()));
    let pages = try_join_all(all).await?;
    figures.add(&format!("{what}: ms"), start.elapsed().as_secs_f64() * 1e3);
    figures.add("The same, ms of CPU", (process_cpu_seconds(server.process())? - before) * 1e3);
    Ok(pages.concat())
}

/// Returns every page of a result, and repeats requests whose response is incomplete.
async fn pages(server: &Server, method: &str, mut request: Value) -> Result<Vec<Value>> {
    let url = format!("http://{}/api/v1/{method}?timeout=50", server.http_address());
    let headers = [("content-type", "application/json")];
    let start = Instant::now();
    let mut pages = Vec::new();
    while start.elapsed() < WAIT_TIMEOUT {
        let response = http::post(&url, &headers, &request.to_string()).await?;
        let page: Value = match response.status {
            200 => serde_json::from_str(&response.body)?,
            503 | 504 => Value::Null,
            _ => bail!("{method} failed: {}", response.body),
        };
        if page.is_null() || page["at_least"] == true || page["more"] == true {
            tokio::time::sleep(RETRY_DELAY).await;
            continue;
        }
        let token = page["next_page_token"].clone();
        pages.push(page);
        if token.as_str().is_none_or(str::is_empty) {
            return Ok(pages);
        }
        request["page_token"] = token;
    }
    bail!("{method} did not finish within {WAIT_TIMEOUT:?}")
}

/// Reads a number, which the JSON API may write as text, or omit if it is zero.
fn number(value: &Value) -> f64 {
    value.as_f64().or_else(|| value.as_str()?.parse().ok()).unwrap_or_default()
}
