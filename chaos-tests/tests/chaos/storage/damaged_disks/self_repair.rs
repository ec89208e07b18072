//! With `cluster.rejoin`, a damaged node needs no command, but only while its peers are healthy.

use super::files::{Damage, FileKind};
use super::{ClusterUnderLoad, Role};
use crate::support::ensure_contains;
use crate::support::load::wait_for_more_receipts;
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::cluster::{Cluster, HEALTHY_TIMEOUT};
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::wait::until;

/// Starts a damaged node with `rejoin`, and waits until it has replaced itself.
pub async fn wait_for_self_repair(cluster: &mut Cluster, place: usize) -> Result<()> {
    let old_id = cluster.id(place);
    cluster.node_mut(place).set_env("SOJOURN_CLUSTER__REJOIN", "true");
    cluster.relaunch(place)?;

    let repaired = until("it repairs itself", HEALTHY_TIMEOUT, async || {
        Ok(cluster.node(place).stderr().contains("its peers rebuild it").then_some(()))
    });
    repaired.await.with_context(|| cluster.node(place).stderr())?;
    cluster.wait_until_ready(place).await?;

    let status = cluster.wait_until_healthy(3).await?;
    ensure!(status.shards.iter().all(|shard| !shard.voters.contains(&old_id)), "{status:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_node_with_a_damaged_log_repairs_itself_once_its_peers_have_a_majority() -> Result<()> {
    let mut trial = ClusterUnderLoad::start(Setup::default()).await?;
    let damaged = trial.node_index_of(Role::Owner).await?;
    let absent = (damaged + 1) % 3;
    trial.cluster.kill(absent)?;
    trial.kill_and_damage(damaged, FileKind::Log, Damage::Flip)?;

    let node = trial.cluster.node_mut(damaged);
    node.set_env("SOJOURN_CLUSTER__REJOIN", "true");
    node.expect_start_refused("its peers hold no healthy copy").await?;
    ensure!(!node.data().join("removed-node").exists(), "it set its data aside");

    trial.cluster.restart(absent).await?;
    wait_for_self_repair(&mut trial.cluster, damaged).await?;
    ensure_contains(&trial.cluster.node(damaged).stderr(), "check the disk")?;

    wait_for_more_receipts(&trial.load, 10).await?;
    trial.cluster.verify().await?;
    trial.check_nothing_is_lost().await
}
