//! Disrupts a three-node cluster during an import of loan applications, and checks that the results
//! are still exact.

use crate::cluster::Cluster;
use crate::loan::{
    self, Importing, Part, check_again, check_fates, check_places, check_receipts, check_report,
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
pub struct Closeness {
    pub timelines: usize,
    pub receipts: usize,
}

impl Incident {
    pub fn words(self) -> &'static str {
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
    async fn happen(self, cluster: &mut Cluster, chance: &mut StdRng) -> Result<usize> {
        let place = chance.random_range(0..cluster.places());
        match self {
            Incident::Calm => {}
            Incident::Kill(pause) => {
                cluster.kill(place)?;
                // The downtime is part of the scenario.
                tokio::time::sleep(pause).await;
                cluster.again(place).await?;
            }
            Incident::Drain => {
                cluster.drain(place).await?;
                return Ok(cluster.places() - 1);
            }
            Incident::Join => {
                cluster.add().await?;
                return Ok(cluster.places());
            }
            Incident::Replace => {
                let first = cluster.places();
                for place in 0..first {
                    cluster.add().await?;
                    cluster.whole(first + 1).await?;
                    cluster.remove(place).await?;
                    cluster.gone(place).await?;
                    cluster.whole(first).await?;
                }
                return Ok(first);
            }
            Incident::Upgrade => crate::upgrade::roll(cluster).await?,
        }
        Ok(cluster.places())
    }
}

/// Imports into a new cluster, and causes the incident at a random row, whose number it returns.
/// Then checks that the replicas agree, and that every node's report, the timelines and the
/// receipts match the oracle.
pub async fn import_under(
    incident: Incident,
    cluster: &mut Cluster,
    part: &Part,
    chance: &mut StdRng,
    look: Closeness,
) -> Result<u64> {
    let cli = cluster.commands();
    loan::publish(&cli).await?;

    let mut row = part.somewhere(chance);
    if incident == Incident::Upgrade {
        // Start the upgrade early, so that most of the import runs during it.
        row = (row / 8).max(50);
    }

    let mut importing = Importing::start(loan::import(&cli, &part.file, "60s")?)?;
    let active = if incident == Incident::Calm {
        cluster.places()
    } else {
        importing.reached(row, || cluster.receipts()).await.with_context(|| cluster.stderr())?;
        incident
            .happen(cluster, chance)
            .await
            .with_context(|| format!("{}, at receipt {row}", incident.words()))?
    };

    let imported = importing.output().await?;
    let summary = crate::cli::json(&imported)?;
    // A signal whose receipt was lost is resent and becomes a duplicate, so compare the original
    // outcomes.
    check_fates(&summary, "first_fates", &part.expected)
        .with_context(|| String::from_utf8_lossy(&imported.stderr).into_owned())?;

    cluster.whole(active).await?;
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
    check_places(&client, &part.expected, look.timelines).await?;
    check_receipts(&client, part, look.receipts).await?;
    Ok(row)
}

/// Repeats the import, and checks that the rows get their original receipts as duplicates and
/// change nothing.
pub async fn import_again(cluster: &Cluster, part: &Part) -> Result<()> {
    let cli = cluster.commands();
    let again = loan::import_whole(&cli, &part.file).await?;
    check_again(&again, &part.expected)?;
    check_report(&loan::report(&cli).await?, &part.expected)
}
