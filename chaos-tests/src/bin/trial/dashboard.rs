//! Measures a dashboard of eight cards on one node, and DuckDB on the same events.

use crate::machine::{format_duration, print_line};
use crate::senders::{latency_percentiles, start_steady_load};
use anyhow::{Context, Result, bail, ensure};
use futures::{StreamExt, TryStreamExt, stream};
use serde_json::{Value, json};
use sojourn_chaos_tests::process::Server;
use sojourn_client::{Client, Outcome, Signal, wire};
use std::io::Write;
use std::time::{Duration, Instant};
use xxhash_rust::xxh3::xxh3_64;

const PATHS: &str = "paths: shop\ntouchpoints: [web.*, shop.*, mail.*]";
const TYPES: [&str; 6] =
    ["web.visited", "web.searched", "mail.opened", "shop.added", "shop.removed", "shop.paid"];
const COUNTRIES: [&str; 5] = ["DE", "FR", "JP", "NL", "US"];
const EVENTS_PER_CUSTOMER: u64 = 5;
const DAY: u64 = 86_400;
/// 1 January 2025.
const FIRST_DAY: u64 = 1_735_689_600;
const ROUNDS: usize = 7;

#[derive(Debug, clap::Args)]
pub struct Args {
    /// Customers, with five events each
    #[arg(long, default_value_t = 1_000_000, value_name = "N")]
    customers: u64,
    /// Signals per second while latency is measured
    #[arg(long, default_value_t = 500.0, value_name = "RATE")]
    rate: f64,
    /// How long to measure latency, both with and without the dashboard
    #[arg(long, default_value_t = 15, value_name = "SECONDS")]
    seconds: u64,
    #[command(flatten)]
    cluster: crate::Cluster,
}

struct Event {
    customer: u64,
    step: u64,
    kind: &'static str,
    second: u64,
    country: &'static str,
    amount: Option<u64>,
}

fn events(customer: u64) -> impl Iterator<Item = Event> {
    let draw = move |salt: u64| xxh3_64(&(customer * 16 + salt).to_le_bytes());
    (0..EVENTS_PER_CUSTOMER).map(move |step| {
        let kind = TYPES[if step == 0 { 0 } else { draw(step) as usize % TYPES.len() }];
        Event {
            customer,
            step,
            kind,
            second: FIRST_DAY
                + draw(8) % (300 * DAY)
                + step * 10 * DAY
                + draw(step + 9) % (9 * DAY),
            country: COUNTRIES[draw(7) as usize % COUNTRIES.len()],
            amount: (kind == "shop.paid").then(|| 5 + (draw(step) >> 32) % 500),
        }
    })
}

async fn send(client: &Client, customers: std::ops::Range<u64>) -> Result<()> {
    let pending = stream::iter(customers.flat_map(events)).then(|event| async move {
        let signal = Signal::with_id(event.kind, format!("{}-{}", event.customer, event.step))
            .customer("id", format!("c{}", event.customer))
            .time(jiff::Timestamp::from_second(event.second.cast_signed())?)
            .data(&json!({ "country": event.country, "amount": event.amount }))?;
        let pending = client.enqueue(signal).await?;
        anyhow::Ok(async move {
            match pending.await? {
                Outcome::Done(_) => Ok(()),
                other => bail!("a signal was not recorded: {other:?}"),
            }
        })
    });
    pending.try_buffer_unordered(1_024).try_collect().await
}

/// Returns the dashboard's cards in two groups. The first reads only the types and times of
/// signals; the second also reads their data.
fn cards() -> [Vec<wire::PathReportRequest>; 2] {
    let card = |report: &str, config: Value| wire::PathReportRequest {
        report: report.to_owned(),
        config: config.to_string(),
        ..Default::default()
    };
    let funnel = json!({ "steps": ["web.visited", "shop.added", "shop.paid"], "mode": "loose" });
    let amount = "signal.data.amount";
    let country = "signal.data.country";
    let by_country = json!({
        "pivot": { "rows": "vars.country", "timings": false },
        "variables": { "amount": amount, "country": country },
        "measure": "amount",
        "goals": "shop.paid",
    });
    let by_week = json!({ "pivot": { "rows": "activity", "columns": "week", "timings": false } });

    [
        vec![
            card("totals", json!({})),
            card("funnel", json!({ "funnel": funnel })),
            card("pivot", json!({ "pivot": { "rows": "activity", "timings": false } })),
            card("pivot", by_week),
            card("cohorts", json!({ "cohorts": { "period": "month" } })),
            card("dfg", json!({})),
        ],
        vec![
            card("totals", json!({ "variables": { "amount": amount }, "measure": "amount" })),
            card("pivot", by_country),
        ],
    ]
}

/// Loads cards, and returns their reports and the time taken.
async fn load(
    client: &Client,
    cards: &[wire::PathReportRequest],
) -> Result<(Vec<Value>, Duration)> {
    let start = Instant::now();
    let results = client.path_reports(cards.to_vec()).await?;
    let took = start.elapsed();
    let reports = results.into_iter().map(|result| {
        let response = result.response.context(result.error)?;
        ensure!(response.missing_shards.is_empty(), "a shard is missing");
        Ok(serde_json::from_str(&response.report)?)
    });
    Ok((reports.collect::<Result<_>>()?, took))
}

/// Runs the same cards in DuckDB. Returns its time in seconds, and the customers, revenue and
/// completed funnels.
fn run_in_duckdb(customers: u64) -> Result<(f64, Value)> {
    let file = tempfile::Builder::new().suffix(".csv").tempfile()?;
    let mut out = std::io::BufWriter::new(file.as_file());
    writeln!(out, "customer,activity,t,country,amount")?;
    for e in (0..customers).flat_map(events) {
        let amount = e.amount.map(|amount| amount.to_string()).unwrap_or_default();
        writeln!(out, "c{},{},{}000000,{},{amount}", e.customer, e.kind, e.second, e.country)?;
    }
    out.flush()?;
    let python = std::env::var_os("SOJOURN_PYTHON").unwrap_or_else(|| "python3".into());
    let script = include_str!("../../../python/dashboard.py");
    let output =
        std::process::Command::new(python).args(["-c", script]).arg(file.path()).output()?;
    let error = String::from_utf8_lossy(&output.stderr);
    ensure!(
        output.status.success(),
        "DuckDB failed; set SOJOURN_PYTHON to a Python that has it: {error}"
    );
    let found: Value = serde_json::from_slice(&output.stdout)?;
    Ok((found["seconds"].as_f64().context("no time")?, found["numbers"].clone()))
}

fn median(mut times: Vec<Duration>) -> Duration {
    times.sort();
    times[times.len() / 2]
}

pub async fn run(args: &Args) -> Result<bool> {
    let server = Server::start(args.cluster.setup()).await?;
    let client = server.client()?.with_deadline(Duration::from_secs(600));
    let small = client.with_workspace("small");
    for (client, customers) in [(&client, args.customers), (&small, 100)] {
        client.publish_paths(PATHS, "", "trial").await?;
        send(client, 0..customers).await?;
    }
    // The node writes its history in the background for a while after a load.
    tokio::time::sleep(Duration::from_secs(args.seconds)).await;
    let total = args.customers + 100 * ROUNDS as u64;
    let (reference, expected) = run_in_duckdb(total)?;
    print_line(format_args!("| Measurement | Time | Ratio to DuckDB |\n| --- | --- | --- |"))?;
    let row = |name: &str, time: Duration| {
        print_line(format_args!(
            "| {name} | {} | {:.3} |",
            format_duration(time),
            time.as_secs_f64() / reference
        ))
    };
    row("DuckDB, eight cards", Duration::from_secs_f64(reference))?;

    let [plain, with_data] = cards();
    row("First load of the six cards without variables", load(&client, &plain).await?.1)?;
    row("First load of the two cards with variables", load(&client, &with_data).await?.1)?;
    let all = [plain, with_data].concat();
    let mut changed = Vec::new();
    let mut unchanged = Vec::new();
    for first in (args.customers..total).step_by(100) {
        send(&client, first..first + 100).await?;
        changed.push(load(&client, &all).await?.1);
        unchanged.push(load(&client, &all).await?.1);
    }
    row("Eight cards after new signals", median(changed))?;
    row("Eight cards, unchanged", median(unchanged))?;
    row("Another workspace of 100 customers, first load", load(&small, &all).await?.1)?;
    send(&small, 100..110).await?;
    row("The same after new signals", load(&small, &all).await?.1)?;

    let reports = load(&client, &all).await?.0;
    let found =
        [&reports[0]["cases"], &reports[6]["value"]["sum"], &reports[1][0]["steps"][2]["reached"]];
    let is_exact = (0..3).all(|at| found[at].as_f64() == expected[at].as_f64());
    print_line(format_args!(
        "\nCustomers, revenue and completed funnels: {}; DuckDB: {expected}",
        json!(found)
    ))?;
    compare_signal_latency(args, &client, &all).await?;
    Ok(is_exact)
}

/// Compares the latency of signals with and without a dashboard that reloads continuously.
async fn compare_signal_latency(
    args: &Args,
    client: &Client,
    cards: &[wire::PathReportRequest],
) -> Result<()> {
    client.publish(sojourn_chaos_tests::load::JOURNEY, "trial").await?;
    let ticks = start_steady_load(client.clone(), args.rate, "tick");
    let period = Duration::from_secs(args.seconds);
    tokio::time::sleep(period / 5).await;
    let quiet = Instant::now();
    tokio::time::sleep(period).await;
    let busy = Instant::now();
    let mut loads = Vec::new();
    while loads.is_empty() || busy.elapsed() < period {
        loads.push(load(client, cards).await?.1);
    }
    let before = latency_percentiles(&ticks, quiet, busy).1;
    let during = latency_percentiles(&ticks, busy, Instant::now()).1;
    ticks.finish().await?;
    print_line(format_args!(
        "At {} signals per second, the dashboard takes {}. Signal p99 is {before:.1?} without it and {during:.1?} with it, a ratio of {:.2}.",
        args.rate,
        format_duration(median(loads)),
        during.as_secs_f64() / before.as_secs_f64(),
    ))
}
