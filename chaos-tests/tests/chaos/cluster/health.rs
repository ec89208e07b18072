//! `cluster status`, its exit code, `/ready` and the metrics agree about the cluster's health, and
//! the suggested fixes work.

use crate::support::load::{check_all_applied_once, start_load, wait_for_more_receipts};
use crate::support::{ensure_contains, publish};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::cluster::{Cluster, HEALTHY_TIMEOUT};
use sojourn_chaos_tests::load::JOURNEY;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use std::time::Duration;

/// Waits until `cluster status`, its exit code, `/ready` and the metrics all report this severity
/// (0 is healthy) and these problems.
pub async fn wait_for_reported_health(node: &Server, level: u8, kinds: &[&str]) -> Result<String> {
    let mut text = String::new();
    let agree = until("all agree", HEALTHY_TIMEOUT, async || {
        let (_, metrics) = node.http("/metrics").await?;
        let found: Vec<&str> = metrics
            .lines()
            .filter(|line| !line.ends_with(" 0"))
            .filter_map(|line| line.strip_prefix("sojourn_problems{kind=\"")?.split('"').next())
            .collect();
        text = format!("{found:?}");
        if found != kinds || !metrics.contains(&format!("\nsojourn_health {level}\n")) {
            return Ok(None);
        }
        let status = node.run(["cluster", "status"]).await?;
        text = String::from_utf8(status.stdout)?;
        let (code, ready) = node.http("/ready").await?;
        let is_ready = (code == 200) == (level < 2) && ready.contains("degraded") == (level == 1);
        Ok((is_ready
            && status.status.code() == Some(i32::from(level > 0))
            && (text.contains("all well") || text.contains("working, but")) == (level == 0))
            .then_some(()))
    });
    agree.await.with_context(|| format!("expected {kinds:?}: {text}"))?;
    Ok(text)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn missing_replicas_and_owners_are_reported_alike_everywhere() -> Result<()> {
    let mut cluster = Cluster::start(
        1,
        Setup::default()
            .env("SOJOURN_CLUSTER__REBALANCE", "false")
            .env("SOJOURN_CLUSTER__NAME", "oslo"),
    )
    .await?;
    wait_for_reported_health(cluster.node(0), 0, &[]).await?;

    cluster.add().await?;
    cluster.add().await?;
    until("all are active", HEALTHY_TIMEOUT, async || {
        Ok(wait_for_reported_health(cluster.node(0), 1, &["under_replicated"])
            .await?
            .contains("1 of 3")
            .then_some(()))
    })
    .await?;
    cluster.wait_for_change(&cluster.apply(Vec::new()).await?).await?;
    wait_for_reported_health(cluster.node(0), 0, &[]).await?;
    // The cluster is healthy only once the catalog can also survive the loss of any node.
    ensure!(cluster.status(0).await?.catalog_voters.len() == 3);

    let all = sojourn_client::Client::connect(cluster.seeds()).await?;
    cluster.kill(1)?;
    let status =
        wait_for_reported_health(cluster.node(0), 1, &["node_away", "under_replicated"]).await?;
    ensure_contains(&status, "node 2 (oslo) cannot be reached")?;

    cluster.kill(2)?;
    wait_for_reported_health(
        cluster.node(0),
        2,
        &["no_owner", "no_catalog_owner", "node_away", "under_replicated"],
    )
    .await?;
    crate::cluster::ownership::wait_for_readiness_status(
        cluster.node(0),
        503,
        "cannot reach a majority",
    )
    .await?;
    let unread = crate::support::execution(
        &all.with_deadline(Duration::from_secs(3)),
        &crate::support::customer("ann"),
        "load",
    )
    .await;
    ensure_contains(
        &format!("{unread:?}"),
        "has no owner: nodes 2 (oslo) and 3 (oslo) are unreachable",
    )
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn one_node_low_on_disk_gives_up_its_shards_and_two_cause_signals_to_be_refused() -> Result<()>
{
    let mut cluster = Cluster::start(3, Setup::default()).await?;
    let client = cluster.client()?;
    publish(&client, JOURNEY).await?;
    let shorten = async |cluster: &mut Cluster, place| {
        cluster.kill(place)?;
        cluster.node_mut(place).set_env("SOJOURN_LIMITS__DISK_FREE_MIN", &i64::MAX.to_string());
        cluster.relaunch(place)
    };

    shorten(&mut cluster, 1).await?;
    wait_for_reported_health(cluster.node(0), 1, &["disk_short"]).await?;

    // A node that is low on disk space must not keep a shard, whether it gets one by transfer or by
    // election.
    drop(client.cluster_transfer(0, cluster.id(1), "story").await);
    let loading = start_load(client.clone(), "short");
    wait_for_more_receipts(&loading, 48).await?;
    check_all_applied_once(&client, "short", &loading.finish().await?).await?;
    cluster.wait_until_owns_nothing(1).await?;

    shorten(&mut cluster, 2).await?;
    wait_for_reported_health(cluster.node(0), 2, &["no_room", "disk_short"]).await?;
    until("signals are refused", HEALTHY_TIMEOUT, async || {
        let signal = sojourn_client::Signal::new("l.tick").customer("id", "ann");
        let sent = client.with_deadline(Duration::from_secs(1)).send(signal).await;
        Ok(sent.err().filter(|error| error.cause() == "overloaded_disk").map(drop))
    })
    .await?;
    crate::cluster::ownership::wait_for_readiness_status(cluster.node(1), 503, "nearly full")
        .await?;

    shorten(&mut cluster, 0).await?;
    // Reads still work, so a load balancer must be left with nodes to send them to.
    for place in 0..3 {
        crate::cluster::ownership::wait_for_readiness_status(cluster.node(place), 200, "").await?;
    }
    Ok(())
}
