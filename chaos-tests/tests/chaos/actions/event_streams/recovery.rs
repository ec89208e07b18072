//! A stream's cursor and order survive outages, failovers, merges and restores, and expired history
//! is reported.

use super::{ORDER_JOURNEY, Receiver, WHOLE_ORDER, order, run, status, summaries, summary};
use crate::support::{customer, ensure_contains, publish, send, signal};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::cluster::{Cluster, HEALTHY_TIMEOUT};
use sojourn_chaos_tests::invariants::records;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::restore::restore_server;
use sojourn_chaos_tests::wait::until;
use sojourn_client::Signal;
use sojourn_client::wire::EventStreamState;
use std::collections::BTreeMap;

const CUSTOMERS: usize = 24;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn merged_customers_stay_in_order_through_an_outage_and_a_failover() -> Result<()> {
    let mut cluster = Cluster::start(3, Setup::default().many_checkpoints()).await?;
    let client = cluster.client()?;
    let cli = cluster.commands();
    let sink = Receiver::start(&cli, "").await?;
    run(&cli, 0, "identity put email id").await?;
    publish(&client, ORDER_JOURNEY).await?;
    let owner = cluster.index_of(cluster.any_status().await?.catalog_owner)?;
    let other = cluster.node((owner + 1) % 3).commands();
    run(&other, 0, "stream put all --endpoint sink --batch-size 5").await?;
    run(&other, 0, "stream rewind all --all").await?;
    order(&client, "first", &["placed", "paid", "shipped"]).await?;
    status(&client, "all", |info| info.delivered == 4).await?;

    sink.set_down(true);
    let by_email = |kind: &str, n: usize| {
        let signal = Signal::with_id(kind, kind).source("story");
        signal.customer("email", format!("c{n}@example.org"))
    };
    for n in 0..CUSTOMERS {
        let who = format!("c{n}");
        order(&client, &who, &["placed"]).await?;
        // The email address already has a record, usually on another shard, when the payment links
        // the two.
        let known = by_email("user.seen", n).attributes(&serde_json::json!({ "n": n }))?;
        send(&client, known).await?;
        send(&client, by_email("order.paid", n).customer("id", who)).await?;
    }
    status(&client, "all", |i| i.state() == EventStreamState::Failing).await?;
    cluster.kill(cluster.index_of(cluster.any_status().await?.catalog_owner)?)?;
    sink.set_down(false);
    for n in 0..CUSTOMERS {
        send(&client, by_email("order.shipped", n)).await?;
    }

    let events = sink.until("all", 4 * (CUSTOMERS + 1)).await?;
    let mut executions: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for event in &events {
        executions.entry(event["execution"].to_string()).or_default().push(summary(event));
    }
    ensure!(executions.len() == CUSTOMERS + 1, "{executions:#?}");
    ensure!(executions.values().all(|one| *one == WHOLE_ORDER));
    let moved = events.iter().any(|e| e["customer"]["name"] == "email");
    ensure!(moved, "no merge moved an execution");
    // The new owner continued from the stored cursor.
    ensure!(summaries(&sink.all("all"), "first") == WHOLE_ORDER);
    let info = status(&client, "all", |info| info.lag_ms == 0).await?;
    ensure!(info.last_gap.is_none(), "{info:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_backlog_survives_a_crash_and_a_restore() -> Result<()> {
    let mut server = Server::start(Setup::default().many_checkpoints()).await?;
    let client = server.client()?;
    let cli = server.commands();
    let sink = Receiver::start(&cli, "").await?;
    publish(&client, ORDER_JOURNEY).await?;
    run(&cli, 0, "stream put all --endpoint sink").await?;
    order(&client, "ann", &["placed"]).await?;
    status(&client, "all", |info| info.delivered == 1).await?;
    sink.set_down(true);
    order(&client, "ann", &["paid"]).await?;
    status(&client, "all", |i| i.state() == EventStreamState::Failing).await?;
    let place = server.scratch().join("backups").display().to_string();
    cli.expect_exit(0, &["backup", "now", "--to", &place]).await?;
    order(&client, "ann", &["shipped"]).await?;
    server.kill_and_restart().await?;
    sink.set_down(false);
    status(&server.client()?, "all", |info| info.delivered == 4).await?;
    let original = sink.all("all");
    ensure!(summaries(&original, "ann") == WHOLE_ORDER, "{original:#?}");
    server.kill()?;

    let (copy, _) = restore_server(&place, Setup::default()).await?;
    let client = copy.client()?;
    status(&client, "all", |i| i.state() == EventStreamState::Waiting).await?;
    client.cluster_begin_restored("test").await?;
    order(&client, "ann", &["shipped"]).await?;
    status(&client, "all", |info| info.delivered == 4).await?;
    // The payment's event was in the backup, so it keeps its ID. The shipment was processed again,
    // so its events get new IDs.
    let repeated = sink.all("all").split_off(4);
    ensure!(summaries(&repeated, "ann") == WHOLE_ORDER[1..]);
    ensure!(repeated[0] == original[1] && repeated[1]["id"] != original[2]["id"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn history_that_expired_undelivered_is_reported() -> Result<()> {
    let setup = Setup { shards: 1, ..Setup::default() }
        .many_checkpoints()
        .env("SOJOURN_LIMITS__DEDUP_SECONDS", "1")
        .env("SOJOURN_RETENTION__ENDED", "3s");
    let server = Server::start(setup).await?;
    let client = server.client()?;
    let cli = server.commands();
    let sink = Receiver::start(&cli, "").await?;
    publish(&client, ORDER_JOURNEY).await?;
    run(&cli, 0, "stream put all --endpoint sink").await?;
    run(&cli, 0, "stream pause all").await?;
    order(&client, "gone", &["placed", "paid", "shipped"]).await?;
    until("the history expires", HEALTHY_TIMEOUT, async || {
        let left = records(&client, &customer("gone")).await?;
        Ok(left.is_empty().then_some(()))
    })
    .await?;
    status(&client, "all", |info| info.last_gap.is_some()).await?;
    ensure_contains(&run(&cli, 0, "stream show all").await?, "may have expired")?;

    send(&client, signal("order.placed", &customer("new"), "1")).await?;
    run(&cli, 0, "stream resume all").await?;
    let events = until("the new event", HEALTHY_TIMEOUT, async || {
        let events = sink.all("all");
        Ok((!summaries(&events, "new").is_empty()).then_some(events))
    })
    .await?;
    let first = events.first().context("an event")?;
    ensure!(first["type"] == "stream.gap", "{events:#?}");
    let refused = client.rewind_event_stream("all", Some(0), "test").await;
    ensure_contains(&format!("{refused:?}"), "may have expired")
}
