//! The status says when a lost disk would lose the data, and when one already has.

use crate::support::{customer, ensure_contains, publish, send, signal};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::cluster::HEALTHY_TIMEOUT;
use sojourn_chaos_tests::load::JOURNEY;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;

const STATUS: &[&str] = &["cluster", "status"];

/// Waits for a notice, and returns its advice.
async fn wait_for_notice(server: &Server, kind: &str) -> Result<String> {
    let client = server.client()?;
    until(kind, HEALTHY_TIMEOUT, async || {
        let mut problems = client.cluster_status().await?.problems.into_iter();
        Ok(problems.find(|problem| problem.kind == kind).map(|problem| problem.advice))
    })
    .await
}

#[tokio::test]
async fn a_node_says_that_it_has_no_backup_and_then_that_its_backup_shares_the_disk() -> Result<()>
{
    let server = Server::start(Setup::default()).await?;
    let cli = server.commands();

    let status = cli.expect_exit(0, STATUS).await?;
    ensure_contains(&status, "notice: there is no backup")?;
    ensure!(!status.contains("all well"), "{status}");
    ensure!(cli.json(STATUS).await?["health"] == "well");

    let place = server.scratch().join("backups").display().to_string();
    cli.expect_exit(0, &["backup", "now", "--to", &place]).await?;
    wait_for_notice(&server, "backup_on_data_disk").await?;
    let status = cli.expect_exit(0, STATUS).await?;
    ensure_contains(&status, &format!("the backups in {place} are on the same disk"))?;
    ensure!(!status.contains("there is no backup"), "{status}");
    Ok(())
}

#[tokio::test]
async fn a_node_on_an_empty_disk_refuses_or_warns_and_its_command_restores_the_cluster()
-> Result<()> {
    let backups = tempfile::tempdir()?;
    let place = backups.path().display().to_string();
    let setup = Setup::default()
        .env("SOJOURN_BACKUP__TO", &place)
        .env("SOJOURN_BACKUP__EVERY_SECONDS", "0");
    let mut server = Server::start(setup).await?;
    publish(&server.client()?, JOURNEY).await?;
    send(&server.client()?, signal("l.tick", &customer("ann"), "first")).await?;
    server.commands().expect_exit(0, &["backup", "now", "--to", &place]).await?;

    server.kill()?;
    std::fs::remove_dir_all(server.data())?;
    server.expect_start_refused(&format!("sojourn restore {place} --cluster")).await?;

    server.set_env("SOJOURN_BACKUP__REFUSE_NEW_CLUSTER", "false");
    server.restart().await?;
    let advice = wait_for_notice(&server, "earlier_backups").await?;
    let status = server.commands().expect_exit(0, STATUS).await?;
    ensure_contains(&status, "without the data of an earlier cluster")?;

    // The empty cluster's own backup must not get in the way.
    server.commands().expect_exit(0, &["backup", "now", "--to", &place]).await?;
    server.kill()?;
    std::fs::remove_dir_all(server.data())?;
    let command = advice.split('`').nth(1).context("the advice has no command")?;
    let arguments: Vec<&str> = command.split(' ').skip(1).collect();
    server.commands().expect_exit(0, &arguments).await?;

    server.launch()?;
    server.wait_until_listening().await?;
    let cli = server.commands();
    cli.expect_exit(0, &["cluster", "begin-restored"]).await?;
    server.wait_until_ready().await?;
    ensure!(send(&server.client()?, signal("l.tick", &customer("ann"), "first")).await?.duplicate);
    let status = cli.expect_exit(0, STATUS).await?;
    ensure!(!status.contains("started empty"), "{status}");
    Ok(())
}
