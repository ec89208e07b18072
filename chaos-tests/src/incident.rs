//! Disrupts a three-node cluster during an import of loan applications, and checks that the results
//! are still exact.

use crate::cluster::Cluster;
use crate::loan::{
    self, LoanSample, RunningImport, check_executions, check_fates, check_receipts,
    check_repeated_import, check_report,
};
use anyhow::{Context, Result};
use rand::RngExt;
use rand::rngs::StdRng;
use std::time::Duration;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Incident {
    /// No disruption.
    Calm,
    /// A random node gets SIGKILL, and is restarted after this long.
    Kill(Duration),
    /// A random node is drained.
    Drain,
    /// A fourth node joins.
    Join,
    /// All three original nodes are replaced, one by one.
    Replace,
    /// A rolling upgrade from another version, with one rollback.
    Upgrade,
}

/// The sampling intervals of the final checks: 1 checks everything, and 20 checks every twentieth
/// item.
#[derive(Clone, Copy, Debug)]
pub struct SamplingIntervals {
    pub timelines: usize,
    pub receipts: usize,
}

impl Incident {
    pub fn description(self) -> &'static str {
        match self {
            Incident::Calm => "calm",
            Incident::Kill(_) => "a node killed at a random row, started again after a while",
            Incident::Drain => "a node drained in the middle",
            Incident::Join => "a fourth node joining in the middle",
            Incident::Replace => "all three first nodes replaced",
            Incident::Upgrade => {
                "three nodes of another version upgraded one by one, with a rollback"
            }
        }
    }

    /// Causes the incident, and returns the number of active nodes afterwards.
    async fn inject(self, cluster: &mut Cluster, chance: &mut StdRng) -> Result<usize> {
        let place = chance.random_range(0..cluster.node_count());
        match self {
            Incident::Calm => {}
            Incident::Kill(pause) => {
                cluster.kill(place)?;
                // The downtime is part of the scenario.
                tokio::time::sleep(pause).await;
                cluster.restart(place).await?;
            }
            Incident::Drain => {
                cluster.drain(place).await?;
                return Ok(cluster.node_count() - 1);
            }
            Incident::Join => {
                cluster.add().await?;
                return Ok(cluster.node_count());
            }
            Incident::Replace => {
                let first = cluster.node_count();
                for place in 0..first {
                    cluster.add().await?;
                    cluster.wait_until_healthy(first + 1).await?;
                    cluster.remove(place).await?;
                    cluster.wait_for_removed_node_exit(place).await?;
                    cluster.wait_until_healthy(first).await?;
                }
                return Ok(first);
            }
            Incident::Upgrade => crate::upgrade::run_rolling_upgrade(cluster).await?,
        }
        Ok(cluster.node_count())
    }
}

/// Imports into a new cluster, and causes the incident at a random row, whose number it returns.
/// Then checks that the replicas agree, and that every node's report, the timelines and the
/// receipts match the oracle.
pub async fn import_during_incident(
    incident: Incident,
    cluster: &mut Cluster,
    part: &LoanSample,
    chance: &mut StdRng,
    look: SamplingIntervals,
) -> Result<u64> {
    let cli = cluster.commands();
    loan::publish(&cli).await?;

    let mut row = part.random_row(chance);
    if incident == Incident::Upgrade {
        // Start the upgrade early, so that most of the import runs during it.
        row = (row / 8).max(50);
    }

    let mut importing = RunningImport::start(loan::import(&cli, &part.file, "60s")?)?;
    let active = if incident == Incident::Calm {
        cluster.node_count()
    } else {
        importing
            .wait_for_receipts(row, || cluster.receipts())
            .await
            .with_context(|| cluster.stderr())?;
        incident
            .inject(cluster, chance)
            .await
            .with_context(|| format!("{}, at receipt {row}", incident.description()))?
    };

    let imported = importing.output().await?;
    let summary = crate::cli::json(&imported)?;
    // A signal whose receipt was lost is resent and becomes a duplicate, so compare the original
    // outcomes.
    check_fates(&summary, "first_fates", &part.expected)
        .with_context(|| String::from_utf8_lossy(&imported.stderr).into_owned())?;

    cluster.wait_until_healthy(active).await?;
    cluster.verify().await?;
    for place in cluster.running() {
        let report = loan::report(&cluster.node(place).commands()).await?;
        check_report(&report, &part.expected)
            .with_context(|| format!("the report of node {}", cluster.id(place)))?;
    }

    // Path reports may miss signals that arrived before an upgrade was finished, so that scenario
    // skips them.
    if incident != Incident::Upgrade {
        loan::check_paths(&cluster.commands(), &part.file).await?;
        loan::check_stage_paths(&cluster.commands(), &part.expected).await?;
    }

    let client = cluster.client()?;
    check_executions(&client, &part.expected, look.timelines).await?;
    check_receipts(&client, part, look.receipts).await?;
    Ok(row)
}

/// Repeats the import, and checks that the rows get their original receipts as duplicates and
/// change nothing.
pub async fn import_again(cluster: &Cluster, part: &LoanSample) -> Result<()> {
    let cli = cluster.commands();
    let again = loan::import_whole(&cli, &part.file).await?;
    check_repeated_import(&again, &part.expected)?;
    check_report(&loan::report(&cli).await?, &part.expected)
}
