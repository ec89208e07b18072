//! Alerts survive a failover, and neither fire nor resolve while a shard is unavailable.

use super::{
    TRIAL_JOURNEY, is_resolved, next_check, run, send_to_each, start_pager, wait_for_alert,
    wait_for_notifications,
};
use crate::support::publish;
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::cluster::{Cluster, HEALTHY_TIMEOUT};
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::wait::until;

async fn catalog_owner(cluster: &Cluster) -> Result<usize> {
    until("the catalog has an owner", HEALTHY_TIMEOUT, async || {
        let owner = cluster.index_of(cluster.any_status().await?.catalog_owner).ok();
        Ok(owner.filter(|place| cluster.running().contains(place)))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_new_owner_resolves_the_alert_without_firing_it_again() -> Result<()> {
    let mut cluster = Cluster::start(3, Setup::default()).await?;
    let client = cluster.client()?;
    publish(&client, TRIAL_JOURNEY).await?;
    let api = start_pager(&cluster.commands()).await?;
    send_to_each(&client, "trial.started", 0..8).await?;
    let fired = wait_for_alert(&client, 1, |a| a.count == 8).await?;

    let old = catalog_owner(&cluster).await?;
    cluster.kill(old)?;
    let new = catalog_owner(&cluster).await?;
    next_check(cluster.node(new), "complete").await?;
    ensure!(client.alerts(true).await? == [fired]);
    send_to_each(&client, "trial.paid", 0..8).await?;
    wait_for_alert(&client, 1, is_resolved).await?;
    ensure!(wait_for_notifications(&api, 2).await? == ["alert.fired 1", "alert.resolved 1"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_shard_without_an_owner_neither_fires_nor_resolves_an_alert() -> Result<()> {
    // With five nodes, the catalog survives the loss of a shard's majority.
    let mut cluster = Cluster::start(5, Setup::default()).await?;
    let status = until("the catalog has five voters", HEALTHY_TIMEOUT, async || {
        let status = cluster.any_status().await?;
        Ok(Some(status).filter(|status| status.catalog_voters.len() == 5))
    })
    .await?;
    let client = cluster.client()?;
    publish(&client, TRIAL_JOURNEY).await?;
    let api = start_pager(&cluster.commands()).await?;
    send_to_each(&client, "trial.started", 0..5).await?;
    let fired = wait_for_alert(&client, 1, |a| a.count == 5).await?;

    let owner = catalog_owner(&cluster).await?;
    let voters = &status.shards.first().context("a shard")?.voters;
    let lost: Vec<_> = voters
        .iter()
        .filter_map(|id| cluster.index_of(*id).ok())
        .filter(|place| *place != owner)
        .take(2)
        .collect();
    for place in &lost {
        cluster.kill(*place)?;
    }
    let survivor = cluster.node(catalog_owner(&cluster).await?);
    next_check(survivor, "skipped").await?;
    let rule = "alert set silence trial.started --period 1s";
    run(&survivor.commands(), 0, rule).await?;
    next_check(survivor, "skipped").await?;
    ensure!(survivor.client()?.alerts(true).await? == [fired]);

    // One node stays down. Once it has been down for the rule's whole period, it cannot have
    // received the missing signal, so the alert can fire.
    cluster.restart(lost[0]).await?;
    ensure!(wait_for_alert(&client, 2, |_| true).await?.subject == "trial.started");
    ensure!(wait_for_notifications(&api, 2).await? == ["alert.fired 1", "alert.fired 2"]);
    Ok(())
}
