//! The timing of goals in commands and exports, across an upgrade and a restore.

use crate::compatibility::recordings;
use crate::support::{customer, ensure_contains, publish, send, signal};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::restore::restore_server;
use sojourn_client::Client;

const JOURNEY: &str = "journey: invoice
goal: { stage: paid, within: 7d }
entry: [{ on: invoice.sent }]
stages:
  - { stage: open, transitions: [{ to: paid, on: invoice.paid }] }
  - { stage: paid, end: converted }
";

/// Pays an invoice that was sent this many days ago.
async fn pay(client: &Client, who: &str, days: i64) -> Result<()> {
    let then = jiff::Timestamp::now() - jiff::SignedDuration::from_hours(24 * days);
    let step = |kind: &str| signal(kind, &customer(who), &format!("{kind}-{who}"));
    send(client, step("invoice.sent").time(then)).await?;
    send(client, step("invoice.paid")).await.map(drop)
}

async fn run(cli: &Cli, line: &str) -> Result<String> {
    cli.expect_exit(0, &line.split(' ').collect::<Vec<_>>()).await
}

async fn check_outputs(cli: &Cli) -> Result<()> {
    let list = run(cli, "execution list --journey invoice").await?;
    let export = run(cli, "export executions --journey invoice --json").await?;
    let rows: Vec<Value> = export.lines().flat_map(serde_json::from_str::<Value>).collect();
    for (who, flag, words, in_time) in [
        ("prompt", "goal", "(in time)", json!(true)),
        ("tardy", "goal-late", "(late)", json!(false)),
        ("former", "goal-timing-unknown", "timeline", Value::Null),
    ] {
        let line = list.lines().find(|line| line.contains(who));
        let last = line.and_then(|line| line.split_whitespace().last());
        ensure!(last == Some(flag), "{who}: {list}");

        let show = format!("execution show --customer id={who} --journey invoice");
        ensure_contains(&run(cli, &show).await?, words)?;
        let shown = cli.json(&show.split(' ').collect::<Vec<_>>()).await?;
        let is_right = |e: &Value| e["goal_at"].is_string() && e["goal_in_time"] == in_time;
        ensure!(is_right(&shown), "{shown}");
        let row = rows.iter().find(|row| row["customer"] == who);
        ensure!(row.is_some_and(is_right), "{who}: {export}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn outputs_distinguish_late_on_time_and_pre_upgrade_goals() -> Result<()> {
    if recordings::is_wanted() {
        let server = recordings::start("0.2.0", Setup::default()).await?;
        let client = server.client()?;
        publish(&client, JOURNEY).await?;
        pay(&client, "former", 8).await?;
        return recordings::save("goals", server, Value::Null).await;
    }
    let (mut server, _) = recordings::open("goals", Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    pay(&client, "prompt", 6).await?;
    pay(&client, "tardy", 8).await?;
    check_outputs(&cli).await?;

    let place = server.scratch().join("backups").display().to_string();
    cli.expect_exit(0, &["backup", "now", "--to", &place]).await?;
    server.kill()?;
    let (copy, _) = restore_server(&place, Setup::default()).await?;
    run(&copy.commands(), "cluster begin-restored").await?;
    copy.wait_until_ready().await?;
    check_outputs(&copy.commands()).await
}
