//! The metrics show slow requests, late timers and stuck queues, and every metric that the alert
//! rules use exists.

use crate::support::{customer, ensure_contains, publish, send, signal};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::cluster::HEALTHY_TIMEOUT;
use sojourn_chaos_tests::hook::Hook;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::Endpoint;
use std::time::Duration;

const RULES: &str = include_str!("../../../../packaging/prometheus/rules.yml");
const PING_JOURNEY: &str = "
journey: ping
entry: [{ on: p.ping }]
stages:
  - { stage: one, enter: [{ webhook: { to: hook, body: {} } }], transitions: [{ to: done, on: p.end }] }
  - { stage: done, end: done }
";
const TICK_JOURNEY: &str = "
journey: tick
entry: [{ on: p.tick }]
stages:
  - { stage: one, repeat: [{ every: 1s, at_most: 500, do: [{ log: tick }] }], transitions: [{ to: done, on: p.stop }] }
  - { stage: done, end: done }
";
const QUEUE_AGE: &str = r#"sojourn_action_queue_age_seconds{kind="webhook"}"#;
const TIMER_OVERDUE_SERIES: &str = "sojourn_timer_overdue_seconds";

/// Waits until a series has a value that passes the test.
async fn wait_for_metric(server: &Server, series: &str, test: impl Fn(f64) -> bool) -> Result<()> {
    let mut last = None;
    let reached = until(series, HEALTHY_TIMEOUT, async || {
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
    publish(&client, PING_JOURNEY).await?;
    publish(&client, TICK_JOURNEY).await?;
    let ada = customer("ada");
    for who in [&ada, &customer("ben"), &customer("cy")] {
        send(&client, signal("p.ping", who, "1")).await?;
    }
    wait_for_metric(&server, "sojourn_signal_duration_seconds_count", |n| n >= 3.0).await?;
    wait_for_metric(&server, QUEUE_AGE, |age| age > 0.5).await?;
    client.put_endpoint(endpoint, "test").await?;
    wait_for_metric(&server, QUEUE_AGE, |age| age == 0.0).await?;
    ensure!(hook.received().len() >= 3);

    // While the disk hangs, a timer is overdue.
    send(&client, signal("p.tick", &ada, "2")).await?;
    server.faults()?.set_sync_delay(Duration::MAX)?;
    wait_for_metric(&server, TIMER_OVERDUE_SERIES, |late| late > 1.0).await?;
    server.faults()?.set_sync_delay(Duration::from_millis(600))?;
    send(&client, signal("p.ping", &customer("di"), "1")).await?;
    server.faults()?.set_sync_delay(Duration::ZERO)?;
    wait_for_metric(&server, "sojourn_timer_lateness_seconds_sum", |late| late > 1.0).await?;
    wait_for_metric(&server, "sojourn_signal_duration_seconds_sum", |took| took > 0.5).await?;
    send(&client, signal("p.stop", &ada, "3")).await?;
    wait_for_metric(&server, TIMER_OVERDUE_SERIES, |late| late == 0.0).await?;
    wait_for_metric(&server, "process_resident_memory_bytes", |bytes| bytes > 1e7).await?;

    server.commands().expect_exit(1, &["journey", "show", "unknown"]).await?;
    server.http("/hooks/a-secret").await?;
    let (_, metrics) = server.http("/metrics").await?;
    ensure_contains(&metrics, r#"sojourn_requests_total{code="NotFound",method="Journeys/"#)?;
    ensure_contains(
        &metrics,
        r#"sojourn_request_duration_seconds_count{method="Journeys/Publish"}"#,
    )?;
    ensure_contains(
        &metrics,
        r#"sojourn_request_duration_seconds_count{method="/hooks/{token}"} 1"#,
    )?;
    ensure!(!metrics.contains("a-secret"));
    for name in ["sojourn_problems{kind", "sojourn_notices{kind"] {
        for selector in RULES.split(name).skip(1) {
            for kind in selector.split('"').nth(1).context("a value")?.split('|') {
                ensure_contains(&metrics, &format!("{name}=\"{kind}\"}}"))?;
            }
        }
    }
    Ok(())
}
