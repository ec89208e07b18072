//! Measures the cost of audiences in a large workspace: CPU per signal, memory, previews, computing
//! the members, and the delay before joining an audience starts a journey.

use super::resources::resident_bytes;
use super::{Args, ResultsTable, Target, median};
use crate::machine::process_cpu_seconds;
use anyhow::{Context, Result, ensure};
use jiff::Timestamp;
use serde_json::json;
use sojourn_chaos_tests::load::{self, JOURNEY, Load, Pace, Plan};
use sojourn_chaos_tests::process::Server;
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Client, DEADLINE_MAX, Outcome, Signal, wire};
use std::collections::VecDeque;
use std::time::{Duration, Instant};
use tokio::time::{sleep, sleep_until, timeout_at};

/// The number of customers who receive the measured signals.
const ACTIVE_CUSTOMERS: u64 = 10_000;
const MAX_IN_FLIGHT: usize = 256;
const WAIT_TIMEOUT: Duration = Duration::from_secs(1_800);
/// How long to measure the baseline latency.
const BASELINE_TIME: Duration = Duration::from_secs(5);

/// A journey with one short timer.
const TIMER_JOURNEY: &str = "
journey: timer
entry: [{ on: t.armed }]
stages:
  - { stage: waiting, transitions: [{ to: fired, after: 1s }] }
  - { stage: fired, end: done }
";

pub(super) async fn run(args: &Args, page: &mut ResultsTable) -> Result<()> {
    let mut servers = Vec::new();
    for setup in args.builds().into_iter().rev() {
        let server = Server::start(setup).await?;
        for journey in [JOURNEY, TIMER_JOURNEY] {
            server.client()?.publish(journey, "trial").await?;
        }
        let customers = (0..args.executions).map(|n| {
            let attributes = json!({ "plan": "pro", "group": n % 10, "score": 100 });
            tick(n).attributes(&attributes)
        });
        send_all(&server, customers).await?;
        servers.insert(0, server);
    }
    let ours = &servers[0];
    sleep(Duration::from_secs(args.idle)).await;
    let without = resident_bytes(ours)?;
    measure_sweep(ours, args.executions, page).await?;
    sleep(Duration::from_secs(args.idle)).await;
    let bytes = (resident_bytes(ours)? - without) / args.executions as f64;
    let what = "A customer in ten audiences: additional bytes of memory";
    page.row(what, &[bytes], Target::AtMost(150.0))?;
    measure_signal_cost(args, &servers, page).await?;
    measure_preview(ours, page).await?;
    measure_simultaneous_joins(ours, args.executions.div_ceil(10), page).await?;
    measure_entry_delay(args, page).await
}

fn tick(customer: u64) -> Signal {
    let who = load::customer("c", customer as usize);
    Signal::new("l.tick").customer(&who.name, &who.value)
}

/// Streams signals, and returns the server's microseconds of CPU for each.
async fn send_all(
    server: &Server,
    signals: impl Iterator<Item = Result<Signal, sojourn_client::Error>>,
) -> Result<f64> {
    let client = server.client()?.with_deadline(DEADLINE_MAX);
    let before = process_cpu_seconds(server.process())?;
    let mut count = 0.0;
    let mut signals = signals.fuse();
    let mut pending = VecDeque::new();
    loop {
        while pending.len() < MAX_IN_FLIGHT
            && let Some(signal) = signals.next()
        {
            pending.push_back(client.enqueue(signal?).await?);
        }
        let Some(oldest) = pending.pop_front() else {
            return Ok((process_cpu_seconds(server.process())? - before) * 1e6 / count);
        };
        let outcome = oldest.await?;
        ensure!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
        count += 1.0;
    }
}

async fn put(client: &Client, name: &str, when: &str) -> Result<()> {
    let text = format!("audience: {name}\nsettle: 1s\nwhen: '{when}'\n");
    let saved = client.put_audience(&text, None, "trial").await?;
    ensure!(saved.audience.is_some(), "{saved:?}");
    Ok(())
}

/// Waits until an audience is ready and has this many members.
async fn until_members(client: &Client, name: &str, members: u64) -> Result<()> {
    until("the audience has its members", WAIT_TIMEOUT, async || {
        let found = client.audience(name).await?.audience;
        Ok(found
            .filter(|a| a.state() == wire::AudienceState::Ready && a.members == members)
            .map(drop))
    })
    .await
}

/// Arms one timer after another, and records the longest firing delay in `latest`. Returns only on
/// an error.
async fn watch_timers(client: Client, latest: &mut Duration) -> Result<()> {
    loop {
        let due = Instant::now() + Duration::from_secs(1);
        let armed = Signal::new("t.armed").customer("timer", Timestamp::now().to_string());
        client.send(armed).await?;
        sleep_until(due.into()).await;
        while client.report("timer", None).await?.active > 0 {
            *latest = due.elapsed().max(*latest);
            sleep(Duration::from_millis(50)).await;
        }
    }
}

/// Runs `work` while sending 200 signals per second. Adds rows for its rate and its effect on
/// signals and timers.
async fn measure_under_signal_load(
    what: &str,
    changes: u64,
    server: &Server,
    page: &mut ResultsTable,
    work: impl AsyncFnOnce() -> Result<()>,
) -> Result<()> {
    let plan = Plan {
        pace: Pace::Rate(200.0),
        customers: 1_000,
        name: format!("beside-{changes}"),
        rounds_before: 0,
        keep: false,
    };
    let load = Load::start(server.client()?, plan);
    let calm = Instant::now();
    sleep(BASELINE_TIME).await;

    let start = Instant::now();
    let mut lateness = Duration::ZERO;
    tokio::select! {
        done = work() => done?,
        failed = watch_timers(server.client()?, &mut lateness) => failed?,
    }
    let end = Instant::now();
    let books = load.finish().await?;
    ensure!(books.failed.is_empty(), "{:?}", books.failed);

    let p50 = |from: Instant, to: Instant| {
        let acks = books.between(from, to);
        median(acks.map(|ack| (ack.at - ack.due).as_secs_f64()))
    };
    let rate = changes as f64 / (end - start).as_secs_f64();
    let what = format!("{what}: customers/s");
    page.row(&what, &[rate], Target::AtLeast(4_000.0))?;
    let what = "The same, p50 of signals meanwhile, as a multiple of its usual value";
    let times = p50(start, end) / p50(calm, start);
    page.row(what, &[times], Target::AtMost(2.0))?;
    let what = "The same, the latest timer meanwhile: seconds late";
    page.row(what, &[lateness.as_secs_f64()], Target::None)
}

/// Saves 90 audiences that nobody is in, and then ten that every customer joins.
async fn measure_sweep(server: &Server, customers: u64, page: &mut ResultsTable) -> Result<()> {
    let client = server.client()?.with_deadline(DEADLINE_MAX);
    for n in 0..45 {
        let plan = format!("plan_{n}");
        let recent = format!("recent_{n}");
        put(&client, &plan, &format!("customer.plan == \"{plan}\"")).await?;
        put(&client, &recent, &format!("happened(shop.{recent}, 30d)")).await?;
    }
    let what = format!("{customers} customers join ten of 100 new audiences");
    measure_under_signal_load(&what, customers, server, page, async || {
        for n in 0..10 {
            let when = format!("customer.score > {n}");
            put(&client, &format!("score_{n}"), &when).await?;
        }
        until_members(&client, "score_9", customers).await
    })
    .await
}

/// Measures the CPU cost of signals with 100 audiences. The `--against` build's server has none,
/// and provides the baseline.
async fn measure_signal_cost(
    args: &Args,
    servers: &[Server],
    page: &mut ResultsTable,
) -> Result<()> {
    let active = ACTIVE_CUSTOMERS.min(args.executions);
    for (what, attribute, target) in
        [("touches no audience", "visits", 1.02), ("touches ten audiences", "score", 1.25)]
    {
        let mut costs = vec![Vec::new(); servers.len()];
        // Round 0 is an unmeasured warm-up that loads the customers.
        for round in 0..=3 * args.rounds {
            for (server, costs) in servers.iter().zip(&mut costs) {
                let attributes = json!({ attribute: 101 + round });
                let signals = (0..active).map(|n| tick(n).attributes(&attributes));
                let cost = send_all(server, signals).await?;
                costs.extend((round > 0).then_some(cost));
            }
        }
        let what = format!("A streamed signal that {what}: µs of CPU");
        page.row(&what, &super::medians(costs), Target::RatioAtMost(target))?;
    }
    Ok(())
}

async fn measure_preview(server: &Server, page: &mut ResultsTable) -> Result<()> {
    let client = server.client()?.with_deadline(DEADLINE_MAX);
    let text = "audience: draft\nwhen: customer.plan == 'pro' && customer.group < 5\n";
    let start = Instant::now();
    let mut token = String::new();
    loop {
        let found = client.preview_audience(text, 0, token).await?;
        ensure!(found.problems.is_empty(), "{:?}", found.problems);
        token = found.next_page_token;
        if token.is_empty() {
            let seconds = start.elapsed().as_secs_f64();
            return page.row("A preview: seconds", &[seconds], Target::AtMost(30.0));
        }
    }
}

/// Measures a tenth of the customers joining a time-based audience at the same instant. That
/// instant is far enough ahead for the audience's initial computation to finish first.
async fn measure_simultaneous_joins(
    server: &Server,
    members: u64,
    page: &mut ResultsTable,
) -> Result<()> {
    let client = server.client()?.with_deadline(DEADLINE_MAX);
    let lead = 3 * BASELINE_TIME + Duration::from_micros(members * 750);
    let due = Instant::now() + lead;
    let at = Timestamp::now() + lead;
    let when = format!("customer.group == 0 && now > timestamp(\"{at:.3}\")");
    put(&client, "later", &when).await?;
    let calm = tokio::time::Instant::from_std(due) - BASELINE_TIME;
    timeout_at(calm, until_members(&client, "later", 0))
        .await
        .context("the sweep was not done in time")??;
    sleep_until(calm).await;
    let what = format!("{members} memberships change at one moment");
    let work = async || until_members(&client, "later", members).await;
    measure_under_signal_load(&what, members, server, page, work).await
}

/// Measures how late an idle node starts a journey for a new audience member, counted from the end
/// of the audience's `settle` period.
async fn measure_entry_delay(args: &Args, page: &mut ResultsTable) -> Result<()> {
    let server = Server::start(args.cluster.setup()).await?;
    let client = server.client()?;
    put(&client, "pro", "customer.plan == \"pro\"").await?;
    until_members(&client, "pro", 0).await?;
    let journey = JOURNEY.replacen("{ on: l.tick }", "{ joins: pro, per_day: 100 }", 1);
    client.publish(&journey, "trial").await?;
    let cli = server.commands();
    let mut slowest = Duration::ZERO;
    for n in 1..=5 {
        let due = Instant::now() + Duration::from_secs(1);
        let joins = tick(n).attributes(&json!({ "plan": "pro" }))?;
        client.send(joins).await?;
        sleep_until(due.into()).await;
        until("the journey starts", WAIT_TIMEOUT, async || {
            let counted = cli.json(&["execution", "count"]).await?;
            Ok((counted["count"] == n).then_some(()))
        })
        .await?;
        slowest = slowest.max(due.elapsed());
    }
    let what = "A notice on an idle node: seconds late, the worst of 5";
    page.row(what, &[slowest.as_secs_f64()], Target::AtMost(1.0))
}
