//! The outcomes and notes of tasks, through the commands.

use crate::support::{customer, ensure_contains, execution, publish, send, signal};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::invariants::{events, timeline};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use std::time::Duration;

const SALE_JOURNEY: &str = r#"
journey: sale
entry: [{ on: s.asked }]
stages:
  - stage: calling
    enter:
      - task: { to: sales, title: Call, outcomes: [won, lost], await: call, cancel_on_leave: true }
      - task: { to: research, title: Look up the company }
    transitions:
      - { to: bought, when: action.call.result == "won" }
      - { to: lost, when: action.call.status == "done" }
      - { to: bought, on: s.paid }
  - { stage: bought, end: converted }
  - { stage: lost, end: lost }
"#;

/// Waits until a queue has this many tasks, and returns them.
pub async fn tasks(cli: &Cli, queue: &str, count: usize) -> Result<Vec<Value>> {
    until("the tasks are listed", Duration::from_secs(60), async || {
        let listed = cli.json(&["task", "list", "--queue", queue]).await?;
        Ok(listed.as_array().filter(|all| all.len() == count).cloned())
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_outcome_is_previewed_checked_and_recorded_with_its_notes() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    let ann = customer("ann");
    publish(&client, SALE_JOURNEY).await?;
    send(&client, signal("s.asked", &ann, "asked")).await?;
    let task = tasks(&cli, "sales", 1).await?.remove(0);
    ensure!(task["outcomes"] == json!(["won", "lost"]) && task["stale_reason"] == "", "{task}");
    let id = task["id"].as_str().context("an ID")?;

    let refused = cli.run(["task", "complete", id, "--outcome", "maybe"]).await?;
    ensure!(!refused.status.success());
    ensure_contains(&String::from_utf8_lossy(&refused.stderr), "expected one of won, lost")?;
    let preview = cli.json(&["task", "complete", id, "--outcome", "LOST", "--dry-run"]).await?;
    let expected = json!({ "stage": "lost", "moves": true, "status": "completed", "outcome": "lost", "outdated": false });
    ensure!(preview == expected, "{preview}");
    ensure!(execution(&client, &ann, "sale").await?.stage == "calling");

    cli.expect_exit(0, &["task", "complete", id, "--outcome", "Won", "--notes", "Signs on Monday"])
        .await?;
    ensure!(execution(&client, &ann, "sale").await?.stage == "bought");
    let events = events(&timeline(&client, &ann, "sale").await?);
    ensure_contains(&format!("{events:?}"), "chose won: Signs on Monday")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_purchase_cancels_one_task_and_marks_the_other() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    let bob = customer("bob");
    publish(&client, SALE_JOURNEY).await?;
    send(&client, signal("s.asked", &bob, "asked")).await?;
    tasks(&cli, "sales", 1).await?;
    send(&client, signal("s.paid", &bob, "paid")).await?;
    tasks(&cli, "sales", 0).await?;
    let left = tasks(&cli, "research", 1).await?.remove(0);
    ensure!(left["stale_reason"] == "journey ended as converted", "{left}");
    Ok(())
}
