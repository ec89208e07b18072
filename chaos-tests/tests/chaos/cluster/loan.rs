//! Imports loan applications into three nodes while nodes fail, join or leave. The reports must be
//! exact and the replicas equal.

use crate::support::chance;
use anyhow::{Result, ensure};
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::incident::{Closeness, Incident, import_again, import_under};
use sojourn_chaos_tests::loan::Part;
use sojourn_chaos_tests::owners::Auditor;
use sojourn_chaos_tests::process::Setup;
use std::time::Duration;

const LOOK: Closeness = Closeness { timelines: 40, receipts: 20 };

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: the imports with a kill and a join check the same figures"]
async fn three_nodes_match_the_oracle_and_deduplicate_a_second_import() -> Result<()> {
    let mut chance = chance("three nodes")?;
    let part = Part::synthetic(400)?;
    let mut cluster = Cluster::start(3, Setup::default()).await?;
    import_under(Incident::Calm, &mut cluster, &part, &mut chance, LOOK).await?;
    import_again(&cluster, &part).await?;
    cluster.verify().await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn killing_a_node_during_an_import_does_not_change_the_results() -> Result<()> {
    let mut chance = chance("a node killed in the middle")?;
    let part = Part::synthetic(400)?;
    let mut cluster = Cluster::start(3, Setup::default().many_checkpoints()).await?;
    let nodes = cluster.running().into_iter();
    let auditor = Auditor::of(nodes.map(|place| cluster.node(place).url()))?;
    let killed = Incident::Kill(Duration::from_secs(3));
    import_under(killed, &mut cluster, &part, &mut chance, LOOK).await?;
    let audit = auditor.finish()?;
    ensure!(audit.answers > 20, "the auditor saw little: {audit:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn draining_a_node_during_an_import_does_not_change_the_results() -> Result<()> {
    let mut chance = chance("a node drained in the middle")?;
    let part = Part::synthetic(400)?;
    let mut cluster = Cluster::start(3, Setup::default()).await?;
    import_under(Incident::Drain, &mut cluster, &part, &mut chance, LOOK).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn adding_a_node_during_an_import_does_not_change_the_results() -> Result<()> {
    let mut chance = chance("a fourth node joining in the middle")?;
    let part = Part::synthetic(400)?;
    let mut cluster = Cluster::start(3, Setup::default().many_checkpoints()).await?;
    import_under(Incident::Join, &mut cluster, &part, &mut chance, LOOK).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn replacing_every_node_keeps_all_timelines_and_receipts() -> Result<()> {
    let mut chance = chance("all three first nodes replaced")?;
    let part = Part::synthetic(300)?;
    let mut cluster = Cluster::start(3, Setup::default().many_checkpoints()).await?;
    let all = Closeness { timelines: 1, receipts: 1 };
    import_under(Incident::Replace, &mut cluster, &part, &mut chance, all).await?;
    import_again(&cluster, &part).await?;
    cluster.verify().await.map(drop)
}
