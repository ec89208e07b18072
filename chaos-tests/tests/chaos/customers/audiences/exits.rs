//! Exit rules after an audience is edited.

use super::{PRO_CONDITION, save_audience, write_audience_file};
use crate::support::{customer, execution, publish, send, signal};
use anyhow::{Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_client::wire::Status;

const CARE_JOURNEY: &str = "
journey: care
entry: [{ on: crm.synced }]
exit: [{ leaves: pro, outcome: converted }]
stages:
  - { stage: known, transitions: [{ to: called, on: crm.called }] }
  - { stage: called, end: done }
";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_exits_that_an_edit_previews_happen_at_the_next_move() -> Result<()> {
    let mut server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let ann = customer("ann");
    let synced = signal("crm.updated", &ann, "1").attributes(&json!({ "plan": "pro" }))?;
    send(&client, synced).await?;
    save_audience(&server, "pro", PRO_CONDITION).await?;
    publish(&client, CARE_JOURNEY).await?;
    send(&client, signal("crm.synced", &ann, "2")).await?;

    let gold = PRO_CONDITION.replace("pro", "gold");
    let args = ["audience", "preview", &write_audience_file(&server, "pro", &gold)?];
    ensure!(server.commands().json(&args).await?["exits"] == 1);
    save_audience(&server, "pro", &gold).await?;
    server.kill_and_restart().await?;
    ensure!(execution(&client, &ann, "care").await?.status() == Status::Active);
    send(&client, signal("crm.called", &ann, "3")).await?;
    let run = execution(&client, &ann, "care").await?;
    ensure!(run.status() == Status::Exited && run.stage == "known", "{run:?}");
    Ok(())
}
