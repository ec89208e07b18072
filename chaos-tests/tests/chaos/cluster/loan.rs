//! Imports loan applications into three nodes while nodes fail, join or leave. The reports must be
//! exact and the replicas equal.

use crate::support::rng_for_test;
use anyhow::{Result, ensure};
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::incident::{
    Incident, SamplingIntervals, import_again, import_during_incident,
};
use sojourn_chaos_tests::loan::LoanSample;
use sojourn_chaos_tests::owners::Auditor;
use sojourn_chaos_tests::process::Setup;
use std::time::Duration;

const CHECK_SAMPLING: SamplingIntervals = SamplingIntervals { timelines: 40, receipts: 20 };

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: the imports with a kill and a join check the same figures"]
async fn three_nodes_match_the_oracle_and_deduplicate_a_second_import() -> Result<()> {
    let mut chance = rng_for_test("three nodes")?;
    let part = LoanSample::synthetic(400)?;
    let mut cluster = Cluster::start(3, Setup::default()).await?;
    import_during_incident(Incident::Calm, &mut cluster, &part, &mut chance, CHECK_SAMPLING)
        .await?;
    import_again(&cluster, &part).await?;
    cluster.verify().await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn killing_a_node_during_an_import_does_not_change_the_results() -> Result<()> {
    let mut chance = rng_for_test("a node killed in the middle")?;
    let part = LoanSample::synthetic(400)?;
    let mut cluster = Cluster::start(3, Setup::default().many_checkpoints()).await?;
    let nodes = cluster.running().into_iter();
    let auditor = Auditor::start(nodes.map(|place| cluster.node(place).url()))?;
    let killed = Incident::Kill(Duration::from_secs(3));
    import_during_incident(killed, &mut cluster, &part, &mut chance, CHECK_SAMPLING).await?;
    let audit = auditor.finish()?;
    ensure!(audit.answers > 20, "the auditor saw little: {audit:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn draining_a_node_during_an_import_does_not_change_the_results() -> Result<()> {
    let mut chance = rng_for_test("a node drained in the middle")?;
    let part = LoanSample::synthetic(400)?;
    let mut cluster = Cluster::start(3, Setup::default()).await?;
    import_during_incident(Incident::Drain, &mut cluster, &part, &mut chance, CHECK_SAMPLING)
        .await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn adding_a_node_during_an_import_does_not_change_the_results() -> Result<()> {
    let mut chance = rng_for_test("a fourth node joining in the middle")?;
    let part = LoanSample::synthetic(400)?;
    let mut cluster = Cluster::start(3, Setup::default().many_checkpoints()).await?;
    import_during_incident(Incident::Join, &mut cluster, &part, &mut chance, CHECK_SAMPLING)
        .await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn replacing_every_node_keeps_all_timelines_and_receipts() -> Result<()> {
    let mut chance = rng_for_test("all three first nodes replaced")?;
    let part = LoanSample::synthetic(300)?;
    let mut cluster = Cluster::start(3, Setup::default().many_checkpoints()).await?;
    let all = SamplingIntervals { timelines: 1, receipts: 1 };
    import_during_incident(Incident::Replace, &mut cluster, &part, &mut chance, all).await?;
    import_again(&cluster, &part).await?;
    cluster.verify().await.map(drop)
}
