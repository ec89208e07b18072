//! Cluster and node identity during initialisation, and after lost disks, copied data directories
//! and address changes.

use crate::support::load::{check_all_applied_once, start_load, wait_for_more_receipts};
use crate::support::{ensure_contains, publish};
use anyhow::{Result, ensure};
use sojourn_chaos_tests::cluster::{Cluster, HEALTHY_TIMEOUT};
use sojourn_chaos_tests::load::JOURNEY;
use sojourn_chaos_tests::process::mishaps::copy_folder;
use sojourn_chaos_tests::process::{Addresses, Server, Setup};
use sojourn_chaos_tests::wait::until;

fn small_cluster_setup() -> Setup {
    Setup { shards: 2, ..Setup::default() }
}

async fn start_waiting_node(addresses: Addresses, all: &[Addresses]) -> Result<Server> {
    let join = all.iter().map(|other| other.peer.to_string()).collect();
    let mut server =
        Server::new(Setup { addresses: Some(addresses), join, ..small_cluster_setup() })?;
    server.launch()?;
    until("it waits", HEALTHY_TIMEOUT, async || {
        Ok(server
            .http("/ready/node")
            .await
            .ok()
            .filter(|(code, text)| *code == 503 && text.contains("cluster init")))
    })
    .await?;
    Ok(server)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn identically_configured_nodes_wait_for_init_and_form_one_cluster() -> Result<()> {
    let all = [Addresses::fixed()?, Addresses::fixed()?, Addresses::fixed()?];
    let a = start_waiting_node(all[0], &all).await?;
    let b = start_waiting_node(all[1], &all).await?;
    let mut setup = sojourn_client::wire::setup_client::SetupClient::connect(a.url()).await?;
    let (_, why) = crate::support::load::expect_error_status(
        setup.init(sojourn_client::wire::InitRequest::default()).await,
    )?;
    ensure_contains(&why, &format!("{} is not responding", all[2].peer))?;
    let c = start_waiting_node(all[2], &all).await?;
    let one = a.client()?;
    let other = b.client()?;
    match tokio::join!(one.cluster_init(), other.cluster_init()) {
        (Ok(one), Ok(other)) => anyhow::bail!("two clusters: {one:?}, {other:?}"),
        // Both attempts may fail if each node sees the other's, so try again.
        (Err(_), Err(_)) => drop(c.commands().expect_exit(0, &["cluster", "init"]).await?),
        _ => {}
    }
    for node in [&a, &b, &c] {
        node.wait_until_ready().await?;
    }
    ensure!(one.cluster_status().await?.cluster == other.cluster_status().await?.cluster);
    ensure_contains(&c.commands().expect_exit(1, &["cluster", "init"]).await?, "already exists")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn bootstrap_after_disk_loss_creates_no_second_cluster_in_any_start_order() -> Result<()> {
    let mut cluster = Cluster::start(2, small_cluster_setup()).await?;
    let advice = format!("--join {}", cluster.node(1).addresses().peer);
    cluster.kill(0)?;
    cluster.node_mut(0).lose_disk(Vec::new())?;
    cluster.node_mut(0).expect_start_refused(&advice).await?;
    // While its peers are down, the wiped node cannot know that a cluster exists. It must stop once
    // a peer returns.
    cluster.kill(1)?;
    cluster.node_mut(0).lose_disk(Vec::new())?;
    cluster.restart(0).await?;
    cluster.relaunch(1)?;
    cluster.node_mut(0).expect_start_refused("created a second cluster").await?;
    ensure!(cluster.is_alive(1), "{}", cluster.stderr());
    cluster.kill(1)?;
    cluster.node_mut(0).expect_start_refused("created a second cluster").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_separate_cluster_cannot_join_and_its_copy_cannot_run_alongside_it() -> Result<()> {
    let living = Server::start(small_cluster_setup()).await?;
    let mut mistaken = Server::start(small_cluster_setup()).await?;
    mistaken.stop().await?;
    let own = mistaken.addresses();
    let mut copy = mistaken.copy()?;
    mistaken.relocate(own, vec![living.addresses().peer.to_string()]);
    mistaken.expect_start_refused("cannot join cluster").await?;
    mistaken.relocate(own, Vec::new());
    mistaken.restart().await?;
    copy.expect_start_refused(&format!("node 1 is already running at {}", own.peer)).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn copies_of_running_nodes_and_inconsistent_copies_are_refused() -> Result<()> {
    let mut cluster = Cluster::start(3, small_cluster_setup()).await?;
    let client = cluster.client()?;
    publish(&client, JOURNEY).await?;
    let loading = start_load(client.clone(), "copies");

    let mut copies = Vec::new();
    for place in [2, 0, 1] {
        cluster.stop(place).await?;
        copies.push((place, cluster.node(place).copy()?));
        cluster.restart(place).await?;
        cluster.wait_until_healthy(3).await?;
    }

    for (place, copy) in &mut copies {
        copy.expect_start_refused(&format!(
            "is already running at {}",
            cluster.node(*place).addresses().peer
        ))
        .await?;
    }
    wait_for_more_receipts(&loading, 10).await?;
    check_all_applied_once(&client, "copies", &loading.finish().await?).await?;

    for (place, copy) in &copies {
        cluster.kill(*place)?;
        copy_folder(&copy.data(), &cluster.node(*place).data())?;
    }
    for place in 0..3 {
        cluster.relaunch(place)?;
    }
    for place in [2, 0] {
        cluster.node_mut(place).expect_start_refused("older copy").await?;
    }
    ensure!(cluster.node(1).http("/ready").await?.0 == 503);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn nodes_reconnect_after_all_addresses_have_changed() -> Result<()> {
    let mut cluster = Cluster::start(3, small_cluster_setup()).await?;
    publish(&cluster.client()?, JOURNEY).await?;
    let loading = start_load(cluster.client()?, "moved");
    wait_for_more_receipts(&loading, 24).await?;
    let books = loading.finish().await?;
    let new = [Addresses::fixed()?, Addresses::fixed()?, Addresses::fixed()?];
    for (place, addresses) in new.iter().enumerate() {
        cluster.kill(place)?;
        // Every node gets the same single seed address.
        cluster.node_mut(place).relocate(*addresses, vec![new[2].peer.to_string()]);
    }
    for place in 0..3 {
        cluster.relaunch(place)?;
    }
    until("clients learn the new addresses", HEALTHY_TIMEOUT, async || {
        let nodes = cluster.wait_until_healthy(3).await?.nodes;
        let is_new = |grpc: &str| new.iter().any(|addresses| addresses.grpc.to_string() == grpc);
        Ok(nodes.iter().flat_map(|node| &node.info).all(|info| is_new(&info.grpc)).then_some(()))
    })
    .await?;
    check_all_applied_once(&cluster.client()?, "moved", &books).await
}

/// Before it creates a cluster, a new node waits to hear from an existing one. That takes longer
/// than the client's keepalive interval, and the request must survive it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cluster_init_gets_a_response_immediately_after_startup() -> Result<()> {
    let all = [Addresses::fixed()?];
    let node = start_waiting_node(all[0], &all).await?;
    let begun = node.client()?.cluster_init().await?;
    node.wait_until_ready().await?;
    ensure!(node.client()?.cluster_status().await?.cluster == begun.cluster);
    Ok(())
}
