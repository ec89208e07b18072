//! The warnings of a cluster that other machines can use without logging in.

use crate::support::ensure_contains;
use anyhow::{Result, ensure};
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::cluster::{Cluster, HEALTHY_TIMEOUT};
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;

/// The verdict on these servers, which have no backups, while they are not exposed.
const NOT_EXPOSED: &str = "working, but not safely backed up";
const STATUS: &[&str] = &["cluster", "status"];
const SAVE_URL: &[&str] = &[
    "relay",
    "put",
    "smtp://127.0.0.1:2525",
    "--from=shop@example.org",
    "--public-url=https://journeys.example.org",
];

async fn send_forwarded_request(server: &Server) -> Result<()> {
    let url = format!("http://{}/api/v1/customers/list", server.http_address());
    let headers = [("content-type", "application/json"), ("x-forwarded-for", "203.0.113.5")];
    http::post(&url, &headers, "{}").await?;
    Ok(())
}

#[tokio::test]
async fn a_saved_public_url_raises_a_notice_until_access_control_is_enabled() -> Result<()> {
    const WARNING: &str = "anyone who can reach https://journeys.example.org has full access";
    let server = Server::start(Setup::default()).await?;
    let cli = server.commands();
    ensure_contains(&cli.expect_exit(0, STATUS).await?, NOT_EXPOSED)?;

    ensure_contains(&cli.expect_exit(0, SAVE_URL).await?, WARNING)?;
    let status = cli.expect_exit(0, STATUS).await?;
    ensure_contains(&status, &format!("notice: {WARNING}"))?;
    ensure_contains(&status, "sojourn access enable")?;
    ensure_contains(&status, "working, but exposed without a login")?;
    ensure!(server.gauge("sojourn_notices{kind=\"no_login\"}").await? == 1);
    ensure!(server.gauge("sojourn_problems{kind=\"no_login\"}").await? == 0);

    let socket = format!("unix:{}/admin.sock", server.data().display());
    let administrator = Cli::new(socket);
    administrator.expect_exit(0, &["access", "enable", "--yes"]).await?;
    ensure_contains(&administrator.expect_exit(0, STATUS).await?, NOT_EXPOSED)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_proxied_request_to_one_node_raises_the_no_login_notice_on_another() -> Result<()> {
    let cluster = Cluster::start(2, Setup::default()).await?;
    send_forwarded_request(cluster.node(1)).await?;

    let notice = until("the first node has the notice", HEALTHY_TIMEOUT, async || {
        let mut problems = cluster.status(0).await?.problems.into_iter();
        Ok(problems.find(|problem| problem.kind == "no_login"))
    })
    .await?;
    let node = cluster.names(0).await?.node(cluster.id(1));
    ensure_contains(&notice.text, &format!("forwarded requests to {node}"))
}

#[tokio::test]
async fn the_access_open_setting_silences_the_no_login_notice() -> Result<()> {
    let server = Server::start(Setup::default().env("SOJOURN_ACCESS__OPEN", "true")).await?;
    let cli = server.commands();

    let saved = cli.expect_exit(0, SAVE_URL).await?;
    send_forwarded_request(&server).await?;

    ensure!(!saved.contains("warning"), "{saved}");
    ensure_contains(&cli.expect_exit(0, STATUS).await?, NOT_EXPOSED)
}
