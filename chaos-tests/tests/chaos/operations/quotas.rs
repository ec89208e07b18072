//! Quotas delay work without losing or reordering it.

use crate::support::{
    customer, ensure_contains, execution, now, publish, send, signal, until_execution,
};
use anyhow::{Context, Result, bail, ensure};
use futures::future::try_join_all;
use serde_json::{Value, json};
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::cluster::{Cluster, HEALTHY_TIMEOUT};
use sojourn_chaos_tests::hook::Hook;
use sojourn_chaos_tests::http::post;
use sojourn_chaos_tests::invariants::{stages, timeline};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::Endpoint;
use sojourn_client::{Client, Fate, Outcome, Receipt, Signal};
use std::time::Duration;

const HOUR: i64 = 3_600_000_000;

/// Reaches its end only if its three signals are processed in order.
const ORDER_JOURNEY: &str = "
journey: order
entry: [{ on: order.placed }]
reentry: { mode: after_exit }
stages:
  - stage: placed
    transitions: [{ to: paid, on: order.paid }, { to: lapsed, after: 2h }]
  - stage: paid
    transitions: [{ to: shipped, on: order.shipped }]
  - stage: shipped
    transitions: [{ to: delivered, on: order.delivered }]
  - { stage: delivered, end: converted }
  - { stage: lapsed, end: lost }
";
const STEPS: [&str; 4] = ["placed", "paid", "shipped", "delivered"];

/// Sets a quota, and a time zone in which it is noon, so that the day does not end during the test.
async fn set_quota(cli: &Cli, quota: &str, limit: u32) -> Result<()> {
    let zone = format!("Etc/GMT{:+}", now() / HOUR % 24 - 12);
    cli.expect_exit(0, &["workspace", "update", "--time-zone", &zone]).await?;
    raise_quota(cli, quota, limit).await
}

async fn raise_quota(cli: &Cli, quota: &str, limit: u32) -> Result<()> {
    let set = ["workspace", "quota", quota, &limit.to_string()];
    cli.expect_exit(0, &set).await.map(drop)
}

/// Waits until a node reports this usage.
async fn until_used(cli: &Cli, quota: &str, used: u64) -> Result<Value> {
    let mut last = Value::Null;
    let what = format!("{quota} is {used}");
    let reached = until(&what, HEALTHY_TIMEOUT, async || {
        last = cli.json(&["workspace", "quota"]).await?["usage"][quota].take();
        Ok((last["used"] == used).then_some(()))
    })
    .await;
    reached.with_context(|| format!("last seen: {last}"))?;
    Ok(last)
}

fn order(step: &str, who: &str) -> Signal {
    signal(&format!("order.{step}"), &customer(who), step)
}

async fn step(client: &Client, step: &str, who: &str) -> Result<Receipt> {
    send(client, order(step, who)).await
}

fn is_held(receipt: &Receipt) -> bool {
    receipt.parts[0].fate == Some(Fate::Held)
}

async fn until_stages(client: &Client, who: &str, expected: &[&str]) -> Result<()> {
    let who = customer(who);
    until_execution(client, &who, "order", "ends", |e| e.ended_at.is_some()).await?;
    let visited = stages(&timeline(client, &who, "order").await?);
    ensure!(visited == expected, "{who}: {visited:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn moves_over_the_quota_survive_restarts_and_continue_in_order_the_next_day() -> Result<()> {
    let mut server = Server::start(Setup::default().with_faults()).await?;
    let client = server.client()?;
    let cli = server.commands();
    publish(&client, ORDER_JOURNEY).await?;
    set_quota(&cli, "--moves-per-day", 5).await?;
    until_used(&cli, "moves_per_day", 0).await?;
    for name in STEPS {
        ensure!(!is_held(&step(&client, name, "ada").await?));
    }
    for name in &STEPS[..2] {
        step(&client, name, "bob").await?;
    }
    let usage = until_used(&cli, "moves_per_day", 4).await?;
    ensure!(usage["warning"] == true && usage["reached"] == false, "{usage}");
    let (_, metrics) = server.http("/metrics").await?;
    ensure_contains(
        &metrics,
        "sojourn_quota_warning{quota=\"moves_per_day\",workspace=\"default\"} 1",
    )?;

    step(&client, "shipped", "bob").await?;
    let held = step(&client, "delivered", "bob").await?;
    ensure!(is_held(&held), "{held:?}");
    ensure_contains(&held.notes.join(" "), "has reached its quota of 5 moves per day")?;
    let why = "execution why --journey order --customer id=bob".split(' ');
    let why = cli.json(&why.collect::<Vec<_>>()).await?;
    ensure_contains(&why["quota"].to_string(), "5 moves per day")?;
    // The quota on moves does not block entries. Cy pays before his timer is due, and Di pays after
    // hers.
    for who in ["cy", "di"] {
        ensure!(!is_held(&step(&client, "placed", who).await?));
    }
    ensure!(is_held(&step(&client, "paid", "cy").await?));

    server.stop().await?;
    server.restart().await?;
    until_used(&cli, "moves_per_day", 5).await?;
    server.faults()?.set_clock_ahead(3 * HOUR)?;
    until("di's timer waits", HEALTHY_TIMEOUT, async || {
        let entries = timeline(&client, &customer("di"), "order").await?;
        Ok(format!("{entries:?}").contains("TimerWaits").then_some(()))
    })
    .await?;
    for (name, who) in [("paid", "di"), ("shipped", "cy"), ("delivered", "cy")] {
        ensure!(is_held(&step(&client, name, who).await?));
    }
    server.kill_and_restart().await?;
    until_used(&cli, "moves_per_day", 5).await?;
    ensure!(execution(&client, &customer("cy"), "order").await?.waiting == 3);

    let resets_at = client.get_workspace("default").await?.resets_at;
    server.faults()?.set_clock_ahead(resets_at - now())?;
    until_stages(&client, "bob", &STEPS).await?;
    until_stages(&client, "cy", &STEPS).await?;
    until_stages(&client, "di", &["placed", "lapsed"]).await?;
    until_used(&cli, "moves_per_day", 5).await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn usage_is_shared_by_nodes_and_a_higher_quota_releases_the_backlog() -> Result<()> {
    let mut cluster = Cluster::start(3, Setup::default().many_checkpoints()).await?;
    let client = cluster.client()?;
    let cli = cluster.commands();
    publish(&client, ORDER_JOURNEY).await?;
    set_quota(&cli, "--moves-per-day", 12).await?;
    // A move that a handover interrupts is decided again, and counts twice.
    cluster.wait_for_preferred_owners(HEALTHY_TIMEOUT).await?;
    let customers: Vec<String> = (0..12).map(|n| format!("c{n}")).collect();
    let everyone = async |name: &str| {
        let sent = customers.iter().map(|who| step(&client, name, who));
        try_join_all(sent).await
    };
    everyone("placed").await?;
    everyone("paid").await?;
    for node in cluster.running() {
        until_used(&cluster.node(node).commands(), "moves_per_day", 12).await?;
    }
    ensure!(everyone("shipped").await?.iter().all(is_held));

    let busiest = cluster.busiest().await?;
    cluster.kill(busiest)?;
    cluster.restart(busiest).await?;
    cluster.wait_until_healthy(3).await?;
    ensure!(everyone("delivered").await?.iter().all(is_held));
    until_used(&cluster.node(busiest).commands(), "moves_per_day", 12).await?;

    cluster.wait_for_preferred_owners(HEALTHY_TIMEOUT).await?;
    raise_quota(&cli, "--moves-per-day", 100).await?;
    for who in &customers {
        until_stages(&client, who, &STEPS).await?;
    }
    until_used(&cli, "moves_per_day", 36).await?;
    cluster.verify().await.map(drop)
}

/// Sends an opt-out, which must be accepted regardless of quotas.
async fn opt_out(client: &Client, who: &str) -> Result<Receipt> {
    let signal = Signal::new("email.unsubscribed").source("shop");
    send(client, signal.customer("id", who)).await
}

/// Sends a signal that the quota must reject, and returns the error.
async fn expect_quota_rejection(client: &Client, signal: Signal) -> Result<String> {
    let impatient = client.with_deadline(Duration::from_secs(2));
    match impatient.send(signal).await {
        Err(error) | Ok(Outcome::Refused(error)) => Ok(error.to_string()),
        Ok(other) => bail!("it was accepted: {other:?}"),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_signal_that_cannot_be_queued_stays_with_its_sender() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    publish(&client, ORDER_JOURNEY).await?;
    set_quota(&cli, "--moves-per-day", 1).await?;
    until_used(&cli, "moves_per_day", 0).await?;
    for name in STEPS {
        step(&client, name, "ada").await?;
    }
    // Ada's queued signals will end her first execution. Her second order would be lost in that
    // queue, so it must be rejected.
    let second = order("placed", "ada").id("second");
    ensure_contains(&expect_quota_rejection(&client, second.clone()).await?, "overloaded: quota")?;

    step(&client, "placed", "bob").await?;
    let large = |name: &str| order(name, "bob").data(&json!({ "text": "x".repeat(150_000) }));
    ensure!(is_held(&send(&client, large("paid")?).await?));
    ensure_contains(
        &expect_quota_rejection(&client, large("shipped")?).await?,
        "overloaded: quota",
    )?;
    // This small signal would fit in the queue, but must not overtake the one that was just
    // rejected.
    ensure_contains(
        &expect_quota_rejection(&client, order("delivered", "bob")).await?,
        "overloaded: quota",
    )?;
    opt_out(&client, "bob").await?;

    raise_quota(&cli, "--moves-per-day", 0).await?;
    send(&client, large("shipped")?).await?;
    step(&client, "delivered", "bob").await?;
    until_stages(&client, "bob", &STEPS).await?;
    send(&client, second).await?;
    let again = execution(&client, &customer("ada"), "order").await?;
    ensure!(again.run == 2 && again.stage == "placed", "{again:?}");
    Ok(())
}

const NOTIFY_JOURNEY: &str = "
journey: notify
entry: [{ on: order.placed }]
stages:
  - stage: notified
    enter:
      - webhook: { to: crm, body: { n: 1 } }
      - webhook: { to: crm, body: { n: 2 } }
      - webhook: { to: crm, body: { n: 3 } }
      - call: { to: score, await: score }
    transitions: [{ to: done, when: 'action.score.status == \"done\"' }]
  - { stage: done, end: converted }
";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn actions_stay_pending_and_run_in_order_when_the_quota_is_raised() -> Result<()> {
    let hook = Hook::listen(b"").await?;
    let mut server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    let endpoint = Endpoint { name: "crm".into(), url: hook.url().into(), ..Endpoint::default() };
    client.put_endpoint(endpoint, "test").await?;
    publish(&client, NOTIFY_JOURNEY).await?;
    set_quota(&cli, "--actions-per-day", 1).await?;
    let ada = customer("ada");
    let until_pending = async |count: usize| {
        until_execution(&client, &ada, "notify", "waits", |e| e.owed.len() == count).await
    };
    let bodies =
        || -> Vec<Value> { hook.received().iter().map(|got| got.body["n"].clone()).collect() };
    step(&client, "placed", "ada").await?;
    until_pending(3).await?;

    server.stop().await?;
    server.restart().await?;
    until_used(&cli, "actions_per_day", 1).await?;
    ensure!(bodies() == [1], "{:?}", bodies());
    let why = "execution why --journey notify --customer id=ada".split(' ');
    ensure_contains(&cli.expect_exit(0, &why.collect::<Vec<_>>()).await?, "actions per day")?;
    let worker = client.worker(["score"]).run(|_| async { Ok(json!(7)) });
    let raised = async {
        raise_quota(&cli, "--actions-per-day", 3).await?;
        until_pending(1).await?;
        until_used(&cli, "actions_per_day", 3).await?;
        ensure!(bodies() == [1, 2, 3], "{:?}", bodies());
        raise_quota(&cli, "--actions-per-day", 10).await?;
        until_pending(0).await?;
        until_used(&cli, "actions_per_day", 4).await.map(drop)
    };
    tokio::select! {
        result = raised => result,
        ended = worker => bail!("the worker ended: {ended:?}"),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn senders_over_the_signal_rate_are_told_to_retry() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    publish(&client, ORDER_JOURNEY).await?;
    raise_quota(&cli, "--signals-per-second", 2).await?;
    let sent = STEPS.map(|name| step(&client, name, "ada"));
    try_join_all(sent).await?;
    until_stages(&client, "ada", &STEPS).await?;

    // A batch is accepted as a whole, and uses up the rate limit for the next 100 seconds.
    let events = (0..200).map(|n| {
        json!({
            "specversion": "1.0", "id": n.to_string(), "source": "shop", "type": "page.viewed", "customer": "id=bob",
        })
    });
    let batch = Value::from_iter(events).to_string();
    let url = format!("http://{}/events", server.http_address());
    let headers = [("content-type", "application/cloudevents-batch+json")];
    until("the batch is admitted", HEALTHY_TIMEOUT, async || {
        Ok((post(&url, &headers, &batch).await?.status == 200).then_some(()))
    })
    .await?;
    let refused = post(&url, &headers, &batch).await?;
    ensure!(refused.status == 429, "{refused:?}");
    ensure_contains(&refused.body, "overloaded_workspace")?;
    opt_out(&client, "bob").await?;
    let alone = json!([{
        "specversion": "1.0", "id": "stop", "source": "shop", "type": "email.unsubscribed", "customer": "id=ada",
    }]);
    ensure!(post(&url, &headers, &alone.to_string()).await?.status == 200);
    send(&client.with_workspace("other"), order("placed", "cy")).await?;
    raise_quota(&cli, "--signals-per-second", 0).await?;
    ensure!(post(&url, &headers, &batch).await?.status == 200);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn journeys_beyond_the_quota_are_refused_but_new_versions_are_not() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    raise_quota(&cli, "--journeys", 1).await?;
    publish(&client, ORDER_JOURNEY).await?;
    publish(&client, &ORDER_JOURNEY.replace("2h", "3h")).await?;
    let second = ORDER_JOURNEY.replace("journey: order", "journey: second");
    let refused =
        client.publish(&second, "test").await.err().context("the second journey was published")?;
    ensure_contains(&refused.to_string(), "has reached its quota of journeys (1)")?;
    raise_quota(&cli, "--journeys", 2).await?;
    publish(&client, &second).await
}
