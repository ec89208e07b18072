//! Restarts, kills, freezes and wipes nodes of a three-node cluster under load. No signal may be
//! lost, and clients must ride out each outage within their deadlines.

use crate::support::load::{check_all_applied_once, start_load, wait_for_more_receipts};
use crate::support::{publish, rng_for_test};
use anyhow::{Context, Result, ensure};
use rand::RngExt;
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::load::JOURNEY;
use sojourn_chaos_tests::owners::Auditor;
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::skip::skipped;
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::NodeState;
use std::time::Duration;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_rolling_restart_under_load_causes_no_client_errors() -> Result<()> {
    let mut cluster = Cluster::start(3, Setup::default()).await?;
    let client = cluster.client()?;
    publish(&client, JOURNEY).await?;
    let auditor = Auditor::start(cluster.running().into_iter().map(|p| cluster.node(p).url()))?;
    let loading = start_load(client.clone(), "rolling");
    let plain = plain_client(&cluster).await?;
    wait_for_more_receipts(&loading, 60).await?;
    for place in 0..cluster.node_count() {
        cluster.stop(place).await?;
        wait_for_more_receipts(&loading, 30).await?;
        cluster.restart(place).await?;
        cluster.wait_until_healthy(3).await?;
        wait_for_more_receipts(&loading, 30).await?;
    }
    if let Some(mut plain) = plain {
        // `wait` closes the client's stdin, which tells it to stop.
        ensure!(plain.wait().await?.success(), "a plain client saw errors{}", cluster.stderr());
    }
    let books = loading.finish().await?;
    cluster.verify().await?;
    auditor.finish()?;
    check_all_applied_once(&client, "rolling", &books).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn kills_and_freezes_under_load_cause_no_data_loss_or_second_owner() -> Result<()> {
    let mut chance = rng_for_test("kills and standstills")?;
    let mut cluster = Cluster::start(3, Setup::default().many_checkpoints()).await?;
    let client = cluster.client()?;
    publish(&client, JOURNEY).await?;
    let auditor = Auditor::start(cluster.running().into_iter().map(|p| cluster.node(p).url()))?;
    let loading = start_load(client.clone(), "kills");

    for round in 0..sojourn_chaos_tests::scale::scaled(2) {
        wait_for_more_receipts(&loading, chance.random_range(10..60)).await?;
        let place = if round == 0 {
            cluster.busiest().await?
        } else {
            chance.random_range(0..cluster.node_count())
        };
        if round % 2 == 0 {
            cluster.kill(place)?;
            wait_for_more_receipts(&loading, 30).await?;
            cluster.restart(place).await?;
        } else {
            cluster.node(place).pause()?;
            // Resume the node only after the others have taken over its shards.
            wait_for_more_receipts(&loading, 120).await?;
            cluster.node(place).resume()?;
        }
        cluster.wait_until_healthy(3).await?;
    }

    let books = loading.finish().await?;
    cluster.verify().await?;
    let audit = auditor.finish()?;
    ensure!(audit.terms > 4, "ownership never moved: {audit:?}");
    check_all_applied_once(&client, "kills", &books).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_node_that_lost_its_disk_rejoins_with_a_new_id() -> Result<()> {
    let mut chance = rng_for_test("a node that lost its disk")?;
    let manual = Setup::default().env("SOJOURN_CLUSTER__REPLACE_AFTER_SECONDS", "0");
    let mut cluster = Cluster::start(3, manual).await?;
    let client = cluster.client()?;
    publish(&client, JOURNEY).await?;
    let loading = start_load(client.clone(), "disk");
    wait_for_more_receipts(&loading, 60).await?;

    let place = chance.random_range(0..cluster.node_count());
    let old = cluster.id(place);
    let addresses = cluster.node(place).addresses();
    cluster.kill(place)?;
    cluster.lose_disk(place)?;
    cluster.relaunch(place)?;
    cluster.node_mut(place).wait_until_listening().await?;

    let new = cluster.id(place);
    ensure!(new > 3, "node {old} lost its disk and came back as node {new}");
    ensure!(
        cluster.node(place).addresses() == addresses,
        "it is at the same addresses, and another node all the same"
    );
    wait_for_more_receipts(&loading, 30).await?;

    // The wiped node must join under a new ID, and not be mistaken for the member that it used to
    // be.
    until("the new node is active", Duration::from_secs(60), async || {
        let status = cluster.any_status().await?;
        let state = |id: u64| {
            status
                .nodes
                .iter()
                .filter_map(|n| n.info.as_ref())
                .find(|n| n.id == id)
                .map(|n| n.state())
        };
        let was = state(old);
        ensure!(was == Some(NodeState::Active), "node {old} is {was:?}");
        Ok((state(new) == Some(NodeState::Active)).then_some(()))
    })
    .await?;

    let lost = until("the old node is missed", Duration::from_secs(60), async || {
        let status = cluster.any_status().await?;
        let found = status.nodes.into_iter().find(|n| n.info.as_ref().is_some_and(|i| i.id == old));
        let node = found.context("it is still a member")?;
        Ok((!node.reachable).then_some(node))
    })
    .await?;
    ensure!(!lost.why.is_empty(), "{lost:?}");

    let change = cluster.apply(vec![sojourn_chaos_tests::cluster::remove(old)]).await?;
    cluster.wait_for_change(&change).await?;
    let status = cluster.wait_until_healthy(3).await?;
    ensure!(
        status.shards.iter().all(|s| !s.voters.contains(&old) && s.voters.contains(&new)),
        "{:#?}",
        status.shards
    );

    let books = loading.finish().await?;
    cluster.verify().await?;
    check_all_applied_once(&client, "disk", &books).await
}

/// Starts a plain gRPC client that sends 30 signals per second, times `SOJOURN_LOAD`, and never
/// retries.
async fn plain_client(cluster: &Cluster) -> Result<Option<tokio::process::Child>> {
    let Some(python) = std::env::var_os("SOJOURN_PYTHON") else {
        skipped("SOJOURN_PYTHON names no interpreter with grpcio-tools");
        return Ok(None);
    };
    let rate = sojourn_chaos_tests::scale::scaled(30);
    let mut child = tokio::process::Command::new(python)
        .current_dir(sojourn_chaos_tests::binary::workspace())
        .args([
            "chaos-tests/python/sender.py",
            &cluster.seeds().replace("http://", ""),
            "proto/proto",
            &rate.to_string(),
        ])
        .stdin(std::process::Stdio::piped())
        .stdout(std::process::Stdio::piped())
        .kill_on_drop(true)
        .spawn()?;
    tokio::io::AsyncReadExt::read_u8(child.stdout.as_mut().context("its output is a pipe")?)
        .await?;
    Ok(Some(child))
}
