//! Ownership and readiness follow a node's ability to serve.

use super::slow_disks;
use crate::support::{ensure_contains, publish};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::cluster::{Cluster, HEALTHY_TIMEOUT};
use sojourn_chaos_tests::http::post;
use sojourn_chaos_tests::load::JOURNEY;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use std::time::Duration;

/// Enough customers to cover every shard.
const CUSTOMERS: usize = 24;

/// Waits until `/ready/node` returns this status and text.
pub async fn wait_for_readiness_status(node: &Server, status: u16, text: &str) -> Result<()> {
    let mut last = None;
    let waited = until("the probe agrees", HEALTHY_TIMEOUT, async || {
        last = node.http("/ready/node").await.ok();
        let agrees =
            last.as_ref().is_some_and(|(code, body)| *code == status && body.contains(text));
        Ok(agrees.then_some(()))
    });
    waited.await.with_context(|| format!("expected {status} {text:?}, got {last:?}"))
}

/// Waits until every running node reports a problem of this kind that names the node at `about`.
async fn wait_until_all_report(cluster: &Cluster, kind: &str, about: usize) -> Result<()> {
    let name = format!("node {}", cluster.id(about));
    for place in cluster.running() {
        let mut problems = Vec::new();
        let waited = until(kind, HEALTHY_TIMEOUT, async || {
            problems = cluster.status(place).await.unwrap_or_default().problems;
            let is_named = problems.iter().any(|one| one.kind == kind && one.text.contains(&name));
            Ok(is_named.then_some(()))
        });
        waited.await.with_context(|| format!("place {place} reports {problems:?}"))?;
    }
    Ok(())
}

/// Waits until each of these nodes accepts signals for all shards. It uses the JSON API, because
/// the SDK would bypass forwarding by calling the owners.
pub async fn accept_signals(cluster: &Cluster, places: &[usize], phase: &str) -> Result<()> {
    for place in places {
        let signals: Vec<Value> = (0..CUSTOMERS)
            .map(|n| {
                json!({
                    "id": format!("{phase}-{place}-{n}"), "source": "test", "type": "l.tick",
                    "identifiers": [{"name": "id", "value": format!("customer-{n}")}],
                })
            })
            .collect();
        let body = json!({ "signals": signals }).to_string();
        let address = cluster.node(*place).http_address();
        let url = format!("http://{address}/api/v1/signals/send-batch?timeout=2");
        let mut last = String::new();
        let waited = until("all signals are accepted", HEALTHY_TIMEOUT, async || {
            last = post(&url, &[("content-type", "application/json")], &body).await?.body;
            Ok((last.matches("\"receipt\"").count() == CUSTOMERS).then_some(()))
        });
        waited.await.with_context(|| format!("{phase}, place {place}: {last}"))?;
    }
    Ok(())
}

/// Waits until `observer` reports that the catalog and all shards have an owner other than
/// `victim`.
async fn wait_for_takeover(cluster: &Cluster, victim: usize, observer: usize) -> Result<()> {
    let mut status = sojourn_client::wire::ClusterStatus::default();
    let waited = until("the others have taken over", HEALTHY_TIMEOUT, async || {
        status = cluster.status(observer).await.unwrap_or_default();
        let mut owners =
            status.shards.iter().map(|shard| shard.owner).chain([status.catalog_owner]);
        Ok(owners.all(|owner| owner != 0 && owner != cluster.id(victim)).then_some(()))
    });
    waited.await.with_context(|| format!("{status:?}{}", cluster.stderr()))
}

/// The indexes of the three nodes, starting with the catalog's owner.
async fn catalog_owner_first(cluster: &Cluster) -> Result<[usize; 3]> {
    let owner = until("the catalog has three voters", HEALTHY_TIMEOUT, async || {
        let status = cluster.any_status().await?;
        Ok(cluster.index_of(status.catalog_owner).ok().filter(|_| status.catalog_voters.len() == 3))
    })
    .await?;
    Ok([0, 1, 2].map(|n| (owner + n) % 3))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn requests_reach_an_owner_whichever_links_are_down() -> Result<()> {
    let cluster = Cluster::with_links(3, Setup::default()).await?;
    let links = cluster.links()?;
    let [a, b, c] = catalog_owner_first(&cluster).await?;

    links.partition(&[a], &[b]);
    wait_until_all_report(&cluster, "link_down", a).await?;
    // Publishing must reach the catalog's replicas on both sides of the broken link.
    until("a journey is published", HEALTHY_TIMEOUT, async || {
        Ok(publish(&cluster.node(b).client()?, JOURNEY).await.ok())
    })
    .await?;
    accept_signals(&cluster, &[a, b, c], "detour").await?;

    for (phase, blocked, reason) in [
        ("inbound", [(b, a), (c, a)], "cut off"),
        ("outbound", [(a, b), (a, c)], "cannot reach a majority"),
    ] {
        links.heal();
        links.block(blocked);
        wait_for_readiness_status(cluster.node(a), 503, reason).await?;
        wait_until_all_report(&cluster, "node_cut_off", a).await?;
        wait_for_takeover(&cluster, a, b).await?;
        accept_signals(&cluster, &[b, c], phase).await?;
    }

    links.heal();
    wait_for_readiness_status(cluster.node(a), 200, "").await?;
    crate::cluster::health::wait_for_reported_health(cluster.node(a), 0, &[]).await?;
    cluster.verify().await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_node_with_a_stalled_disk_steps_down_and_its_replacement_waits_for_its_replicas()
-> Result<()> {
    let setup = Setup::default()
        .env("SOJOURN_CLUSTER__REPLACE_AFTER_SECONDS", "0")
        .env("SOJOURN_LIMITS__DISK_STALL_SECONDS", "0")
        .with_faults();
    let mut cluster = Cluster::start(3, setup).await?;
    let [a, b, c] = catalog_owner_first(&cluster).await?;
    publish(&cluster.client()?, JOURNEY).await?;

    cluster.faults(a)?.set_sync_delay(Duration::MAX)?;
    wait_until_all_report(&cluster, "disk_stalled", a).await?;
    wait_for_readiness_status(cluster.node(a), 503, "stalled").await?;
    wait_for_takeover(&cluster, a, a).await?;
    accept_signals(&cluster, &[a, b, c], "stalled").await?;
    let (_, metrics) = cluster.node(a).http("/metrics").await?;
    let stalled =
        metrics.lines().find_map(|line| line.strip_prefix("sojourn_disk_stalled_seconds "));
    ensure!(stalled.is_some_and(|seconds| seconds != "0"), "{stalled:?}");

    let lost = cluster.id(a);
    cluster.kill(a)?;
    cluster.faults(a)?.set_sync_delay(Duration::ZERO)?;
    cluster.lose_disk(a)?;
    cluster.restart(a).await?;
    let earlier = [lost, cluster.id(b), cluster.id(c)];
    until("a rebalance has given it replicas", HEALTHY_TIMEOUT, async || {
        let status = cluster.status(a).await.unwrap_or_default();
        let mut holders = status.shards.iter().flat_map(|shard| &shard.layout);
        let has_ended = status.change.as_ref().is_some_and(|one| one.ended_at != 0);
        Ok((has_ended && holders.any(|node| !earlier.contains(node))).then_some(()))
    })
    .await?;
    wait_for_readiness_status(cluster.node(a), 503, "still has replicas").await?;
    cluster.apply(vec![sojourn_chaos_tests::cluster::remove(lost)]).await?;
    wait_for_readiness_status(cluster.node(a), 200, "").await?;
    // Once the readiness probe passes, a rolling update would stop the next node, so that must be
    // safe now.
    cluster.kill(b)?;
    wait_for_takeover(&cluster, b, a).await?;
    accept_signals(&cluster, &[a], "replaced").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_node_that_is_much_slower_than_its_peers_is_named_and_hands_over() -> Result<()> {
    let cluster = Cluster::start(3, slow_disks::setup()).await?;
    let [a, b, c] = catalog_owner_first(&cluster).await?;
    publish(&cluster.client()?, JOURNEY).await?;

    cluster.faults(a)?.set_sync_delay(slow_disks::SLOW_SYNC)?;
    wait_until_all_report(&cluster, "node_slow", a).await?;
    wait_for_takeover(&cluster, a, b).await?;
    slow_disks::accept_signals_through_midnight(&cluster, &[a, b, c]).await?;

    cluster.faults(a)?.set_sync_delay(Duration::ZERO)?;
    until("it owns shards again", HEALTHY_TIMEOUT, async || {
        let owners = cluster.owners().await.unwrap_or_default();
        Ok(owners.contains(&Some(a)).then_some(()))
    })
    .await?;
    cluster.verify().await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_node_exits_when_its_disk_stays_stalled() -> Result<()> {
    let setup = Setup::default().env("SOJOURN_LIMITS__DISK_STALL_SECONDS", "4").with_faults();
    let mut cluster = Cluster::start(1, setup).await?;
    cluster.faults(0)?.set_sync_delay(Duration::MAX)?;
    let client = cluster.client()?;
    let ended = tokio::select! {
        ended = cluster.wait_for_exit(0) => ended?,
        Ok(_) = publish(&client, JOURNEY) => anyhow::bail!("a write was acknowledged without a sync"),
    };
    ensure!(ended.code() == Some(1), "{ended}");
    ensure_contains(&cluster.last_error(0, 0).await?, "has stalled")
}
