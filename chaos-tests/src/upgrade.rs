//! A rolling upgrade from the previous release under load, with one rollback. It follows the
//! procedure in the manual.

use crate::cli::{Cli, output};
use crate::cluster::Cluster;
use crate::invariants::latest;
use crate::load::{self, Load, Pace, Plan};
use anyhow::{Context, Result, ensure};
use sojourn_client::{Client, Read};
use sojourn_journey::feature::NEWEST_LEVEL;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

/// A second journey for the load's signals, so that both releases have to replicate actions, action
/// results and timers.
const ACTIONS_JOURNEY: &str = "
journey: actions
entry: [{ on: l.tick }]
reentry: { mode: after_exit }
stages:
  - stage: working
    enter:
      - task: { to: sales, title: Call the customer }
      - email: { to: ann@example.org, subject: Hello, text: Welcome. }
      - signal: { type: l.echo }
    transitions: [{ to: waiting, on: l.echo }]
  - stage: waiting
    enter: [{ call: { to: score } }]
    transitions: [{ to: done, after: 20s }]
  - { stage: done, end: done }
";

/// Upgrades every node, rolls one back and forward again, and finishes the upgrade. Replicas are
/// compared after each step. Between builds of the same feature level, there is nothing to finish.
///
/// # Errors
/// A step fails, replicas differ, a signal is lost or applied twice, or the old binary still opens
/// a folder at the end.
pub async fn run_rolling_upgrade(cluster: &mut Cluster) -> Result<()> {
    let old = cluster.initial_binary().context("no binary to upgrade from")?.to_owned();
    let raises_level = !has_newest_level(&old).await?;
    let cli = cluster.commands();
    cli.expect_exit(0, &["cluster", "upgrade", "--check"]).await?;
    let client =
        Client::builder(cluster.seeds()).deadline(Duration::from_secs(60)).connect_lazy()?;
    for journey in [load::JOURNEY, ACTIONS_JOURNEY] {
        client.publish(journey, "upgrade").await?;
    }
    let plan = Plan {
        pace: Pace::Rate(10.0),
        customers: 50,
        name: "upgrade".into(),
        rounds_before: 0,
        keep: false,
    };
    let load = Load::start(client.clone(), plan);

    for place in 0..cluster.node_count() {
        // Every node must refuse to finish the upgrade early. Ask each, because old and new nodes
        // handle the request differently, and either kind may own the catalog.
        if raises_level {
            for asked in 0..cluster.node_count() {
                finish_is_refused(&cluster.node(asked).commands()).await?;
            }
        }
        restart(cluster, place, None).await?;
        use_released_features(&cli, &format!("upgraded_{place}")).await?;
    }
    old_binary_restores_a_backup(cluster, &old).await?;

    let place = cluster.busiest().await?;
    let rolled_back = restart(cluster, place, Some(&old)).await;
    rolled_back.context("the rollback")?;
    use_released_features(&cli, "rolled_back").await?;
    if raises_level {
        finish_is_refused(&cluster.node((place + 1) % cluster.node_count()).commands()).await?;
    }
    restart(cluster, place, None).await?;

    let finished = cli.json(&["cluster", "upgrade", "--finish"]).await?;
    ensure!(finished["level"] == NEWEST_LEVEL && finished["changed"] == raises_level, "{finished}");
    if raises_level {
        old_binary_refuses_every_folder(cluster, &old).await?;
    }
    check_load(&client, load).await
}

async fn has_newest_level(binary: &Path) -> Result<bool> {
    let mut version = Command::new(binary);
    version.arg("--version");
    let printed = output(version).await?.stdout;
    Ok(String::from_utf8_lossy(&printed).contains(&format!("(feature level {NEWEST_LEVEL})")))
}

async fn old_binary_refuses_every_folder(cluster: &mut Cluster, old: &Path) -> Result<()> {
    for place in 0..cluster.node_count() {
        cluster.stop(place).await?;
        cluster.set_binary(place, Some(old));
        let stderr = cluster.expect_restart_refused(place).await?;
        ensure!(
            stderr.contains(&format!("it is at feature level {NEWEST_LEVEL},")),
            "the old binary did not refuse the folder:\n{stderr}"
        );
        cluster.set_binary(place, None);
        cluster.restart(place).await?;
        cluster.wait_until_healthy(cluster.node_count()).await?;
    }
    Ok(())
}

async fn restart(cluster: &mut Cluster, place: usize, binary: Option<&Path>) -> Result<()> {
    cluster.stop(place).await?;
    cluster.set_binary(place, binary);
    cluster.restart(place).await?;
    cluster.wait_until_healthy(cluster.node_count()).await?;
    cluster.verify().await.map(drop)
}

async fn finish_is_refused(cli: &Cli) -> Result<()> {
    let text = cli.expect_exit(1, &["cluster", "upgrade", "--finish"]).await?;
    ensure!(text.contains("runs an earlier version"), "{text}");
    Ok(())
}

/// Makes catalog changes that need the previous release's feature level.
async fn use_released_features(cli: &Cli, name: &str) -> Result<()> {
    let mapping = ["--type", "web.signup", "--customer", "email=/email"];
    let put: Vec<&str> = ["hook", "put", name].into_iter().chain(mapping).collect();
    cli.expect_exit(0, &put).await?;
    cli.expect_exit(0, &["hook", "renew", name, "--now"]).await?;
    Ok(())
}

/// Until the upgrade is finished, the previous release must be able to restore what the new one
/// backs up.
async fn old_binary_restores_a_backup(cluster: &Cluster, old: &Path) -> Result<()> {
    let scratch = tempfile::tempdir()?;
    let backups = scratch.path().join("backups").display().to_string();
    let cli = cluster.commands();
    cli.expect_exit(0, &["backup", "now", "--to", &backups]).await?;
    let mut restore = Command::new(old);
    restore.args(["restore", &backups, "--data"]);
    restore.arg(scratch.path().join("data"));
    let restored = output(restore).await?;
    ensure!(
        restored.status.success(),
        "the old binary cannot restore the backup: {}",
        String::from_utf8_lossy(&restored.stderr)
    );
    Ok(())
}

/// Checks that every signal was acknowledged, and that each moved its customer exactly once.
async fn check_load(client: &Client, load: Load) -> Result<()> {
    let books = load.finish().await?;
    ensure!(books.failed.is_empty(), "signals failed: {:?}", books.failed);
    for (number, acknowledged) in books.acks_per_customer {
        let customer = load::customer("upgrade", number);
        let found = client.get(&latest(&customer, "load"), Read::default()).await?;
        let execution = found.execution.context("the response has no execution")?;
        let visits = u64::from(execution.visit);
        ensure!(
            visits == acknowledged,
            "{customer} is in visit {visits} after {acknowledged} signals"
        );
    }
    Ok(())
}
