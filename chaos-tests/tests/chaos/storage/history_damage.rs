//! Damage inside a history table does not stop a node from starting, so the node must find and
//! report it afterwards.

use super::damaged_disks::self_repair::wait_for_self_repair;
use crate::cluster::health::wait_for_reported_health;
use crate::privacy::erasure::erase;
use crate::support::load::{check_all_applied_once, start_load, wait_for_more_receipts};
use crate::support::{customer, ensure_contains, publish, send, signal};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::cluster::{Cluster, HEALTHY_TIMEOUT};
use sojourn_chaos_tests::load::JOURNEY;
use sojourn_chaos_tests::process::Setup;
use std::path::PathBuf;

/// Starts a cluster, and erases a customer so that the purge flushes history to table files.
async fn with_tables(nodes: usize) -> Result<Cluster> {
    let cluster = Cluster::start(nodes, Setup::default()).await?;
    let client = cluster.client()?;
    let cli = cluster.commands();
    publish(&client, JOURNEY).await?;
    for name in ["ann", "bob", "cy", "dee", "eve"] {
        send(&client, signal("l.tick", &customer(name), "first")).await?;
    }
    let receipt = erase(&cli, "id=eve").await?;
    let wait = HEALTHY_TIMEOUT.as_secs().to_string();
    cli.expect_exit(0, &["customer", "erasure", &receipt, "--wait", &wait]).await?;
    Ok(cluster)
}

/// Stops a node and flips a bit in the first block of each table of decision records. Returns their
/// directory.
async fn damage(cluster: &mut Cluster, place: usize) -> Result<PathBuf> {
    cluster.stop(place).await?;
    let tables = cluster.node(place).data().join("history/keyspaces/1/tables");
    for table in std::fs::read_dir(&tables)? {
        let table = table?.path();
        let mut bytes = std::fs::read(&table)?;
        bytes[60] ^= 0x10;
        std::fs::write(table, bytes)?;
    }
    Ok(tables)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_node_with_damaged_history_hands_over_its_shards_until_it_is_replaced() -> Result<()> {
    let mut cluster = with_tables(3).await?;
    let place = cluster.busiest().await?;
    let other = (place + 1) % 3;
    let old = cluster.id(place);
    let label = cluster.names(other).await?.node(old);
    let tables = damage(&mut cluster, place).await?;
    cluster.restart(place).await?;
    let status = wait_for_reported_health(cluster.node(other), 1, &["history_damaged"]).await?;
    ensure_contains(&status, &format!("the history of {label} is damaged: {}", tables.display()))?;
    ensure_contains(&status, "`sojourn repair --apply`")?;
    cluster.wait_until_owns_nothing(place).await?;
    ensure!(cluster.history_damage(other).await?.is_none());

    let client = cluster.client()?;
    let loading = start_load(client.clone(), "after");
    wait_for_more_receipts(&loading, 48).await?;
    let books = loading.finish().await?;
    let backups = cluster.node(other).scratch().join("backups").display().to_string();
    cluster.commands().json(&["backup", "now", "--to", &backups]).await?;

    cluster.kill(place)?;
    let data = cluster.node(place).data().display().to_string();
    cluster.commands().expect_exit(0, &["repair", "--data", &data, "--apply"]).await?;
    cluster.restart(place).await?;
    cluster.wait_until_healthy(3).await?;
    wait_for_reported_health(cluster.node(other), 0, &[]).await?;
    check_all_applied_once(&cluster.client()?, "after", &books).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn with_rejoin_a_node_with_damaged_history_replaces_itself() -> Result<()> {
    let mut cluster = with_tables(3).await?;
    let place = cluster.busiest().await?;
    damage(&mut cluster, place).await?;

    wait_for_self_repair(&mut cluster, place).await?;

    let receipt = send(&cluster.client()?, signal("l.tick", &customer("ann"), "first")).await?;
    ensure!(receipt.duplicate);
    cluster.verify().await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_single_node_with_damaged_history_reports_it_and_keeps_accepting_signals() -> Result<()> {
    let mut cluster = with_tables(1).await?;
    let tables = damage(&mut cluster, 0).await?;
    cluster.restart(0).await?;
    let found = cluster.history_damage(0).await?.context("it found nothing")?;
    ensure_contains(&found, &tables.display().to_string())?;
    let status = wait_for_reported_health(cluster.node(0), 1, &["history_damaged"]).await?;
    ensure_contains(&status, "keep its data directory")?;
    let receipt = send(&cluster.client()?, signal("l.tick", &customer("fay"), "first")).await?;
    ensure!(!receipt.duplicate);
    Ok(())
}
