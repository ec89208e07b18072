//! Edge cases of membership changes: cancelling a change that waits for a paused node, and removing
//! the catalog's owner.

use crate::support::load::{check_all_applied_once, start_load, wait_for_more_receipts};
use crate::support::publish;
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::cluster::{Cluster, drain};
use sojourn_chaos_tests::load::JOURNEY;
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::{ChangeState, ControlKind, ControlRequest};
use std::time::Duration;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_blocked_change_names_the_node_and_can_be_cancelled() -> Result<()> {
    let mut cluster = Cluster::start(3, Setup::default()).await?;
    let fourth = cluster.add().await?;
    cluster.wait_until_healthy(4).await?;
    let client = cluster.client()?;
    publish(&client, JOURNEY).await?;
    let loading = start_load(client.clone(), "given up");
    wait_for_more_receipts(&loading, 30).await?;

    // Start the change before the cluster notices that a node it needs is paused.
    cluster.node(fourth).pause()?;
    let change = cluster.apply(vec![drain(cluster.id(1))]).await?;
    ensure!(!change.id.is_empty(), "there was nothing to do");
    until("the change names the node", Duration::from_secs(90), async || {
        let change = cluster.status(0).await?.change;
        let note = change.map_or_else(String::new, |c| c.note);
        let says = format!(
            "waiting for {}, which cannot be reached",
            cluster.names(0).await?.node(cluster.id(fourth))
        );
        Ok(note.contains(&says).then_some(()))
    })
    .await?;
    wait_for_more_receipts(&loading, 30).await?;

    let cancel = ControlRequest {
        id: change.id.clone(),
        kind: ControlKind::Cancel.into(),
        actor: "story".into(),
        ..Default::default()
    };
    let cancelled =
        cluster.service(0)?.control(cancel).await?.into_inner().change.context("a change")?;
    ensure!(cancelled.state() == ChangeState::Cancelled, "{cancelled:?}");
    let listening = cluster.status(0).await?;
    ensure!(
        listening.shards.iter().all(|s| s.learners.is_empty()),
        "there are learners still: {:#?}",
        listening.shards
    );

    wait_for_more_receipts(&loading, 30).await?;
    cluster.node(fourth).resume()?;
    cluster.wait_until_healthy(4).await?;
    let books = loading.finish().await?;
    cluster.verify().await?;
    check_all_applied_once(&client, "given up", &books).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn the_catalog_owner_can_be_removed_from_a_two_node_cluster() -> Result<()> {
    let mut cluster = Cluster::start(2, Setup::default()).await?;
    let client = cluster.client()?;
    publish(&client, JOURNEY).await?;
    let loading = start_load(client.clone(), "of two");
    wait_for_more_receipts(&loading, 30).await?;
    let owner = cluster.any_status().await?.catalog_owner;
    let place = cluster.index_of(owner)?;
    cluster.remove(place).await?;
    cluster.wait_for_removed_node_exit(place).await?;
    let status = cluster.wait_until_healthy(1).await?;
    ensure!(
        status.catalog_voters.len() == 1 && status.catalog_voters[0] != owner,
        "{:?}",
        status.catalog_voters
    );
    wait_for_more_receipts(&loading, 30).await?;
    let books = loading.finish().await?;
    check_all_applied_once(&client, "of two", &books).await
}
