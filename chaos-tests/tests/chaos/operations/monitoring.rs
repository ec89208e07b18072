//! The metrics show slow requests, late timers and stuck queues, and every metric that the alert
//! rules use exists.

use crate::support::{customer, publish, says, send, signal};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::cluster::WHOLE;
use sojourn_chaos_tests::hook::Hook;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::Endpoint;
use std::time::Duration;

const RULES: &str = include_str!("../../../../packaging/prometheus/rules.yml");
const PING: &str = "
journey: ping
entry: [{ on: p.ping }]
stages:
  - { stage: one, enter: [{ webhook: { to: hook, body: {} } }], transitions: [{ to: done, on: p.end }] }
  - { stage: done, end: done }
";
const TICK: &str = "
journey: tick
entry: [{ on: p.tick }]
stages:
  - { stage: one, repeat: [{ every: 1s, at_most: 500, do: [{ log: tick }] }], transitions: [{ to: done, on: p.stop }] }
  - { stage: done, end: done }
";
const QUEUE_AGE: &str = r#"sojourn_action_queue_age_seconds{kind="webhook"}"#;
const OVERDUE: &str = "sojourn_timer_overdue_seconds";

/// Waits until a series has a value that passes the test.
async fn reaches(server: &Server, series: &str, test: impl Fn(f64) -> bool) -> Result<()> {
    let mut last = None;
    let reached = until(series, WHOLE, async || {
        let (_, metrics) = server.http("/metrics").await?;
        let value = |line: &str| line.strip_prefix(series)?.trim().parse::<f64>().ok();
        last = metrics.lines().find_map(value);
        Ok(last.is_some_and(&test).then_some(()))
    });
    reached.await.with_context(|| format!("it is {last:?}"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn delays_appear_in_the_metrics_and_clear_again() -> Result<()> {
    let setup = Setup::default().with_faults();
    let server = Server::start(setup).await?;
    let hook = Hook::listen(b"none").await?;
    let client = server.client()?;
    let endpoint = Endpoint { name: "hook".into(), url: hook.url().into(), ..Endpoint::default() };
    let throttled = Endpoint { rate: 0.01, ..endpoint.clone() };
    client.put_endpoint(throttled, "test").await?;
    publish(&client, PING).await?;
    publish(&client, TICK).await?;
    let ada = customer("ada");
    for who in [&ada, &customer("ben"), &customer("cy")] {
        send(&client, signal("p.ping", who, "1")).await?;
    }
    reaches(&server, "sojourn_signal_duration_seconds_count", |n| n >= 3.0).await?;
    reaches(&server, QUEUE_AGE, |age| age > 0.5).await?;
    client.put_endpoint(endpoint, "test").await?;
    reaches(&server, QUEUE_AGE, |age| age == 0.0).await?;
    ensure!(hook.got().len() >= 3);

    // While the disk hangs, a timer is overdue.
    send(&client, signal("p.tick", &ada, "2")).await?;
    server.faults()?.sync_takes(Duration::MAX)?;
    reaches(&server, OVERDUE, |late| late > 1.0).await?;
    server.faults()?.sync_takes(Duration::from_millis(600))?;
    send(&client, signal("p.ping", &customer("di"), "1")).await?;
    server.faults()?.sync_takes(Duration::ZERO)?;
    reaches(&server, "sojourn_timer_lateness_seconds_sum", |late| late > 1.0).await?;
    reaches(&server, "sojourn_signal_duration_seconds_sum", |took| took > 0.5).await?;
    send(&client, signal("p.stop", &ada, "3")).await?;
    reaches(&server, OVERDUE, |late| late == 0.0).await?;
    reaches(&server, "process_resident_memory_bytes", |bytes| bytes > 1e7).await?;

    server.commands().ends(1, &["journey", "show", "unknown"]).await?;
    server.http("/hooks/a-secret").await?;
    let (_, metrics) = server.http("/metrics").await?;
    says(&metrics, r#"sojourn_requests_total{code="NotFound",method="Journeys/"#)?;
    says(&metrics, r#"sojourn_request_duration_seconds_count{method="Journeys/Publish"}"#)?;
    says(&metrics, r#"sojourn_request_duration_seconds_count{method="/hooks/{token}"} 1"#)?;
    ensure!(!metrics.contains("a-secret"));
    for name in ["sojourn_problems{kind", "sojourn_notices{kind"] {
        for selector in RULES.split(name).skip(1) {
            for kind in selector.split('"').nth(1).context("a value")?.split('|') {
                says(&metrics, &format!("{name}=\"{kind}\"}}"))?;
            }
        }
    }
    Ok(())
}
