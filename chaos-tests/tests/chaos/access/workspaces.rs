//! Workspace records: their settings, deletion and restoration.

use crate::compatibility::upgrade::start_on_fixture;
use crate::support::guarded::{GuardedCluster, new_token};
use crate::support::{
    customer, ensure_contains, execution, now, publish, send, signal, until_execution,
};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::cluster::{Cluster, HEALTHY_TIMEOUT};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;

const DAY: i64 = 86_400_000_000;

const TRIAL_JOURNEY: &str = "
journey: trial
entry: [{ on: trial.started }]
stages:
  - stage: trying
    transitions: [{ to: over, after: 14d }]
  - { stage: over, end: lost }
";

/// Runs a command whose arguments contain no spaces.
async fn run(cli: &Cli, code: i32, command: &str) -> Result<String> {
    cli.expect_exit(code, &command.split(' ').collect::<Vec<_>>()).await
}

async fn names(cli: &Cli) -> Result<Vec<Value>> {
    let list = cli.json(&["workspace", "list"]).await?;
    let all = list.as_array().into_iter().flatten();
    Ok(all.map(|workspace| workspace["name"].clone()).collect())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn settings_are_validated_and_survive_a_kill() -> Result<()> {
    let mut server = Server::start(Setup::default().many_checkpoints()).await?;
    let client = server.client()?;
    let cli = server.commands();
    publish(&client.with_workspace("by-journey"), TRIAL_JOURNEY).await?;
    let viewed = signal("page.viewed", &customer("ada"), "1");
    send(&client.with_workspace("by-signal"), viewed).await?;
    run(&cli, 0, "workspace create acme --title Acme --time-zone europe/amsterdam --company Acme --allow-origin https://old.example").await?;
    ensure!(names(&cli).await? == ["acme", "by-journey", "by-signal", "default"]);
    ensure_contains(&run(&cli, 1, "workspace create by-journey").await?, "already exists")?;

    run(&cli, 0, "workspace update acme --locale nl-NL --phone 0201234567 --allow-origin HTTPS://Shop.Example:443/ --remove-origin https://old.example").await?;
    for (option, expected) in [
        ("--time-zone Mars/Olympus", "IANA time zone"),
        ("--locale nl_NL", "language tag"),
        ("--allow-origin https://shop.example/cart", "not an origin"),
        ("--allow-origin https://*.example", "not an origin"),
        ("--website javascript:alert(1)", "https://"),
        ("--email nobody", "email address"),
    ] {
        let command = format!("workspace update acme {option}");
        ensure_contains(&run(&cli, 1, &command).await?, expected)?;
    }
    server.kill_and_restart().await?;
    let acme = cli.json(&["workspace", "show", "acme"]).await?;
    ensure!(
        acme["title"] == "Acme"
            && acme["time_zone"] == "Europe/Amsterdam"
            && acme["locale"] == "nl-NL"
            && acme["company"]["name"] == "Acme"
            && acme["company"]["phone"] == "0201234567"
            && acme["allowed_origins"] == json!(["https://shop.example"]),
        "{acme}"
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_released_data_folder_lists_its_workspaces_without_records() -> Result<()> {
    let server = start_on_fixture("0.1.0-dev").await?;
    let cli = server.commands();
    let before = names(&cli).await?;
    ensure!(before.contains(&json!("default")), "{before:?}");
    run(&cli, 0, "workspace update --title Old").await?;
    ensure!(names(&cli).await? == before);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_deleted_workspace_stops_at_once_and_can_be_restored_for_30_days() -> Result<()> {
    let server = Server::start(Setup::default().with_faults()).await?;
    let client = server.client()?;
    let cli = server.commands();
    let ada = customer("ada");
    let acme = client.with_workspace("acme");
    for workspace in [&client, &acme] {
        publish(workspace, TRIAL_JOURNEY).await?;
        send(workspace, signal("trial.started", &ada, "1")).await?;
    }
    ensure_contains(&run(&cli, 2, "workspace delete acme").await?, "add --yes")?;
    ensure_contains(&run(&cli, 1, "workspace delete amce --yes").await?, "does not exist")?;
    ensure_contains(&run(&cli, 1, "workspace delete default --yes").await?, "cannot be deleted")?;
    run(&cli, 0, "workspace delete acme --yes").await?;
    ensure!(names(&cli).await? == ["default"]);
    let refused = send(&acme, signal("trial.started", &customer("bob"), "2")).await;
    ensure_contains(&format!("{refused:?}"), "workspace acme has been deleted")?;
    ensure_contains(
        &run(&cli, 1, "--workspace acme journey list").await?,
        "workspace restore acme",
    )?;

    server.faults()?.set_clock_ahead(29 * DAY)?;
    until_execution(&client, &ada, "trial", "is over", |e| e.stage == "over").await?;
    let restored_at = now() + 29 * DAY;
    run(&cli, 0, "workspace restore acme").await?;
    let over = until_execution(&acme, &ada, "trial", "is over", |e| e.stage == "over").await?;
    ensure!(over.entered_at >= restored_at, "the timer fired while the workspace was deleted");

    run(&cli, 0, "workspace delete acme --yes").await?;
    server.faults()?.set_clock_ahead(60 * DAY)?;
    ensure_contains(&run(&cli, 1, "workspace restore acme").await?, "cannot be restored")?;
    until("acme is erased", HEALTHY_TIMEOUT, async || {
        let shown = cli.json(&["workspace", "show", "acme"]).await?;
        let receipts = acme.erasures(10, "").await?.erasures;
        let is_erased = receipts.len() == 1 && receipts[0].erased_at.is_some();
        Ok((shown["state"] == "erased" && is_erased).then_some(()))
    })
    .await?;
    let (_, metrics) = server.http("/metrics").await?;
    let counts = metrics
        .lines()
        .filter(|line| {
            line.starts_with("sojourn_customers{") || line.starts_with("sojourn_customers ")
        })
        .filter_map(|line| line.rsplit(' ').next()?.parse::<u64>().ok());
    ensure!(counts.sum::<u64>() == 1, "only the other workspace's customer remains");
    ensure_contains(&run(&cli, 1, "workspace create acme").await?, "cannot be reused")?;
    execution(&client, &ada, "trial").await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_guarded_cluster_keeps_workspaces_in_use_and_creates_others_only_on_request() -> Result<()>
{
    let cluster = Cluster::start(1, Setup::default()).await?;
    let open = cluster.client()?;
    let viewed = |id: &str| signal("page.viewed", &customer("ada"), id);
    send(&open.with_workspace("old"), viewed("1")).await?;
    let root = new_token(&open.with_workspace("*"), "root", "super_admin").await?;
    open.enable_access(false, "test").await?;
    let guarded = GuardedCluster { cluster, root };
    let admin = guarded.admin()?;
    send(&admin.with_workspace("old"), viewed("2")).await?;

    let acme = admin.with_workspace("acme");
    ensure_contains(&format!("{:?}", send(&acme, viewed("3")).await), "does not exist")?;
    ensure_contains(&format!("{:?}", publish(&acme, TRIAL_JOURNEY).await), "does not exist")?;
    guarded.workspace("acme").await?;
    publish(&acme, TRIAL_JOURNEY).await?;

    let token = guarded.token("acme", "admin").await?;
    let listed = guarded.client(&token)?.workspaces(true).await?;
    ensure!(listed.len() == 1 && listed[0].name == "acme", "{listed:?}");
    for (code, command, expected) in [
        (0, "update acme --title Acme", "updated"),
        (0, "quota acme", "moves per day"),
        (1, "quota acme --people 9", "cluster.access"),
        (1, "delete acme --yes", "workspace.delete"),
        (1, "create other", "cluster.access"),
        (1, "show old", "does not exist, or you do not have access"),
        (1, "show new", "does not exist, or you do not have access"),
    ] {
        let args: Vec<&str> = ["workspace"].into_iter().chain(command.split(' ')).collect();
        ensure_contains(&guarded.expect_exit(&token, code, &args).await?, expected)?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn people_beyond_the_quota_are_refused_but_service_accounts_are_not() -> Result<()> {
    let guarded = GuardedCluster::start().await?;
    guarded.workspace("acme").await?;
    let run = async |code: i32, command: &str| {
        let args: Vec<&str> =
            ["--workspace", "acme"].into_iter().chain(command.split(' ')).collect();
        guarded.expect_exit(&guarded.root, code, &args).await
    };
    run(0, "workspace quota --people 1").await?;
    run(0, "user invite ada@example.com --profile standard").await?;
    let second = "user invite bob@example.com --profile standard";
    ensure_contains(&run(1, second).await?, "has reached its quota of people (1)")?;
    guarded.token("acme", "sender").await?;
    run(0, "workspace quota --people 2").await?;
    run(0, second).await.map(drop)
}
