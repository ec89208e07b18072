//! Graceful shutdown: requests in flight are answered and the next start is fast. A data directory
//! admits only one server.

use crate::support::{customer, publish, signal};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::invariants::{acknowledged_is_never_lost, journey_snapshot};
use sojourn_chaos_tests::process::{Addresses, STOP_TIMEOUT, Server, Setup};
use sojourn_client::Outcome;
use std::time::{Duration, Instant};

const JOURNEY: &str = r#"
journey: short
entry: [{ on: s.start }]
stages:
  - stage: one
    transitions: [{ to: two, on: s.up }]
  - { stage: two, end: done }
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sigterm_loses_no_in_flight_signals_and_the_next_start_is_quick() -> Result<()> {
    let mut server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    publish(&client, JOURNEY).await?;

    let mut pending = Vec::new();
    for n in 0..600 {
        let who = customer(&format!("c{n}"));
        pending.push((n, client.enqueue(signal("s.start", &who, "start")).await?));
    }

    // Stop the server when only some of the signals have been processed.
    sojourn_chaos_tests::wait::until("a first receipt", Duration::from_secs(20), async || {
        Ok((server.receipts().await? > 0).then_some(()))
    })
    .await?;
    let begun = Instant::now();
    let status = server.stop().await?;
    ensure!(status.code() == Some(0), "it ended with {status}: {}", server.stderr());
    ensure!(begun.elapsed() < STOP_TIMEOUT, "it took {:?}", begun.elapsed());

    let took = server.restart().await?;
    ensure!(took < Duration::from_secs(20), "the start took {took:?}");

    // The restarted server processes the remaining signals, each exactly once.
    let mut receipts = Vec::new();
    for (n, answer) in pending {
        match answer.await? {
            Outcome::Done(receipt) => receipts.push(receipt),
            other => anyhow::bail!("signal of c{n}: {other:?}"),
        }
    }
    acknowledged_is_never_lost(&client, &receipts).await?;
    let now = journey_snapshot(&client, "short").await?;
    ensure!(now.report.started == 600 && now.executions.len() == 600, "{:?}", now.report);

    // Restart again, this time with no log entries to replay.
    server.stop().await?;
    server.restart().await?;
    ensure!(journey_snapshot(&client, "short").await? == now);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_second_server_on_the_same_folder_is_refused() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    publish(&client, JOURNEY).await?;
    let mut second = server.command()?;
    let output = tokio::task::spawn_blocking(move || second.output()).await??;
    ensure!(!output.status.success(), "a second server ran");
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    let error = stderr.lines().find(|l| l.starts_with("error:")).context("it says why")?;
    ensure!(error.contains("another process has it open") && error.contains("--data"), "{error}");
    // The first server is unaffected.
    ensure!(client.journeys().await?.len() == 1);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_starting_node_is_alive_and_can_be_stopped() -> Result<()> {
    let mut addresses = Addresses::free();
    // Choose the port in advance, because the server prints its addresses only after it has
    // started.
    addresses.http = std::net::TcpListener::bind(addresses.http)?.local_addr()?;
    let setup = Setup {
        // Nothing listens at this seed address, so the node keeps trying to join.
        join: vec![format!("{}:9", addresses.peer.ip())],
        addresses: Some(addresses),
        ..Setup::default()
    };
    let mut server = Server::new(setup)?;
    server.launch()?;

    let alive = async || Ok(server.http("/health").await.ok());
    let alive = sojourn_chaos_tests::wait::until("it is alive", Duration::from_secs(20), alive);
    ensure!(alive.await? == (200, "ok\n".to_owned()));
    for path in ["/ready/node", "/ready", "/metrics"] {
        let (code, why) = server.http(path).await?;
        ensure!(code == 503 && why.contains("starting"), "{path}: {code} {why}");
    }

    let begun = Instant::now();
    let status = server.stop().await?;
    ensure!(
        status.code() == Some(0) && begun.elapsed() < Duration::from_secs(5),
        "it ended with {status} after {:?}: {}",
        begun.elapsed(),
        server.stderr()
    );
    Ok(())
}
