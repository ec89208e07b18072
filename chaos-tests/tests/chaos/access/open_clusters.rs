//! A cluster requires a login, unless every node says otherwise.

use crate::compatibility::upgrade::start_on_fixture;
use crate::support::ensure_contains;
use anyhow::{Result, ensure};
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::cluster::HEALTHY_TIMEOUT;
use sojourn_chaos_tests::process::{STOP_TIMEOUT, Server, Setup};
use sojourn_chaos_tests::wait::until;

const OPEN: &str = "SOJOURN_ACCESS__OPEN";
const LIST: &[&str] = &["journey", "list"];
const CHECK: &[&str] = &["cluster", "upgrade", "--check"];
const FINISH: &[&str] = &["cluster", "upgrade", "--finish"];

/// Undoes the setting that other tests rely on.
fn default_access() -> Setup {
    Setup::default().env(OPEN, "false")
}

async fn wait_for_log(server: &Server, words: &str) -> Result<()> {
    until(words, HEALTHY_TIMEOUT, async || Ok(server.stderr().contains(words).then_some(()))).await
}

async fn expect_refusal(server: &mut Server, code: i32, words: &str) -> Result<()> {
    server.launch()?;
    let status = server.wait_for_exit(STOP_TIMEOUT).await?;
    ensure!(status.code() == Some(code), "{status}:\n{}", server.stderr());
    wait_for_log(server, words).await
}

/// Starts an open cluster of the previous release whose operator has not chosen yet, and checks that
/// its upgrade cannot be finished.
async fn start_undecided_cluster() -> Result<Server> {
    let mut server = start_on_fixture("0.6.0").await?;
    server.stop().await?;
    server.set_env(OPEN, "false");
    server.restart().await?;

    let cli = server.commands();
    for command in [CHECK, FINISH] {
        ensure_contains(&cli.expect_exit(1, command).await?, "access.open is not set")?;
    }
    cli.expect_exit(0, LIST).await?;
    Ok(server)
}

#[tokio::test]
async fn a_new_cluster_requires_a_login_and_says_how_to_create_the_first() -> Result<()> {
    let mut server = Server::start(default_access().env("SOJOURN_LOG", "info")).await?;

    ensure_contains(&server.commands().expect_exit(1, LIST).await?, "requires credentials")?;
    wait_for_log(&server, "to create the first administrator").await?;
    ensure!(server.data().join("first-administrator").exists());

    // The setting cannot open a guarded cluster.
    server.set_env(OPEN, "true");
    server.kill_and_restart().await?;
    ensure_contains(&server.commands().expect_exit(1, LIST).await?, "requires credentials")
}

#[tokio::test]
async fn a_node_without_the_setting_neither_joins_nor_serves_an_open_cluster() -> Result<()> {
    let mut first = Server::start(Setup::default()).await?;
    let join = vec![first.addresses().peer.to_string()];
    let mut second = Server::new(Setup { join, ..default_access() })?;

    expect_refusal(&mut second, 1, "set access.open = true on this node").await?;
    ensure!(first.client()?.cluster_status().await?.nodes.len() == 1);

    first.stop().await?;
    first.set_env(OPEN, "false");
    expect_refusal(&mut first, 2, "this cluster requires no login").await?;

    first.set_env(OPEN, "true");
    first.restart().await?;
    first.commands().expect_exit(0, LIST).await.map(drop)
}

#[tokio::test]
async fn an_open_cluster_finishes_its_upgrade_once_it_is_declared_open() -> Result<()> {
    let mut server = start_undecided_cluster().await?;

    server.set_env(OPEN, "true");
    server.kill_and_restart().await?;

    let cli = server.commands();
    for command in [CHECK, FINISH, LIST] {
        cli.expect_exit(0, command).await?;
    }
    Ok(())
}

#[tokio::test]
#[ignore = "slow"]
async fn an_open_cluster_finishes_its_upgrade_once_it_is_guarded() -> Result<()> {
    let server = start_undecided_cluster().await?;
    let administrator = Cli::new(format!("unix:{}/admin.sock", server.data().display()));

    for command in [&["access", "enable", "--yes"], CHECK, FINISH] {
        administrator.expect_exit(0, command).await?;
    }
    Ok(())
}
