//! A short chaos run on three nodes, which checks every invariant against the history that the
//! clients recorded. `SOJOURN_SEED` replaces its fixed seed. For longer runs, use `src/bin/chaos`.

use anyhow::{Result, ensure};
use sojourn_chaos_tests::chaos::clients::Load;
use sojourn_chaos_tests::chaos::plan::FaultKind;
use sojourn_chaos_tests::chaos::{Plan, report, run};
use sojourn_chaos_tests::scale::scaled;
use std::time::Duration;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_chaos_run_violates_no_invariant() -> Result<()> {
    let seed = std::env::var("SOJOURN_SEED").ok().map_or(Ok(4), |seed| seed.parse())?;
    let plan = Plan {
        seed,
        duration: Duration::from_secs(scaled(40) as u64),
        nodes: 3,
        shards: 4,
        clients: 3,
        load: Load { rate: 20.0, workers: 8, customers: 4 },
        // Use only brief faults. The others wait for a healthy cluster, which takes an
        // unpredictable time.
        kinds: vec![
            FaultKind::Kill,
            FaultKind::Standstill,
            FaultKind::Apart,
            FaultKind::OneWay,
            FaultKind::ClockStep,
            FaultKind::Transfer,
            FaultKind::Publish,
            FaultKind::SyncFails,
            FaultKind::Firewall,
            FaultKind::DiskStalls,
        ],
        strict: false,
        verbose: true,
    };

    let outcome = run(&plan).await?;
    let report = report::markdown(&plan, &outcome, "this work tree");
    ensure!(outcome.worst_violation().is_none(), "{report}");

    // Guard against passing because nothing happened.
    let acknowledged =
        outcome.history.attempts.iter().filter(|a| a.answer.stored_receipt().is_some()).count();
    ensure!(outcome.injected.len() >= 3 && acknowledged >= 100, "{report}");
    Ok(())
}
