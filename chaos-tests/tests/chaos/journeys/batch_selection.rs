//! Which executions a batch's signal reaches, and the filter that selects the executions that a
//! batch changed.

use crate::customers::merges::{execution_by_id, link_identifiers, signal};
use crate::journeys::batches::{count, run, words};
use crate::support::{ensure_contains, publish, send};
use anyhow::{Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_client::Client;
use sojourn_client::wire::Status;

const ORDER_JOURNEY: &str = r#"
journey: order
instance_key: signal.data.order
entry: [{ on: shop.ordered }]
variables:
  total: { type: any, from: signal.data.total }
stages:
  - { stage: placed, transitions: [{ to: review, on: ops.review }] }
  - { stage: review, transitions: [{ to: done, on: ops.close }] }
  - { stage: done, end: done }
"#;

const FOLLOW_UP_JOURNEY: &str = "
journey: follow_up
entry: [{ on: ops.review }]
stages:
  - { stage: open, transitions: [{ to: done, on: ops.close }] }
  - { stage: done, end: done }
";

/// Places an order, and returns its execution's ID.
async fn order(client: &Client, who: &str, number: u32, total: u32) -> Result<String> {
    let data = json!({ "order": number, "total": total });
    let ordered = signal("shop.ordered", &number.to_string(), who).data(&data)?;
    Ok(send(client, ordered).await?.parts[0].execution.clone())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_signal_reaches_only_the_selected_executions() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    publish(&client, ORDER_JOURNEY).await?;
    publish(&client, FOLLOW_UP_JOURNEY).await?;
    let mut orders = Vec::new();
    for (number, total) in [(1, 10), (2, 500), (3, 900)] {
        orders.push(order(&client, "crm=1", number, total).await?);
    }
    let stages = async || {
        let mut stages = Vec::new();
        for id in &orders {
            stages.push(execution_by_id(&client, id).await?.stage);
        }
        anyhow::Ok(stages)
    };
    ensure!(run(&cli, "signal ops.review --where vars.total>100").await? == json!([2, 1, 1, 0]));
    ensure!(stages().await? == ["placed", "review", "review"]);
    ensure!(count(&cli, "--journey follow_up").await? == 1);
    ensure!(count(&cli, "--batch 1").await? == 2);

    // Filters on an execution's past apply to the customer's other executions too.
    run(&cli, "override --to review --stage placed").await?;
    run(&cli, "signal ops.close --batch 1").await?;
    ensure!(stages().await? == ["review", "done", "done"]);
    ensure!(count(&cli, "--batch 3").await? == 2);
    run(&cli, "signal ops.close --visited placed").await?;
    ensure!(stages().await? == ["done", "done", "done"]);
    ensure!(count(&cli, "--journey follow_up --status active").await? == 1);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn resuming_a_batch_leaves_other_holds_alone() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    publish(&client, ORDER_JOURNEY).await?;
    // Give one customer more executions than the 32 batch markers that a customer record keeps.
    for number in 0..40 {
        order(&client, "crm=1", number, 10).await?;
    }
    let suspect = order(&client, "crm=2", 40, 900).await?;
    run(&cli, "hold --where vars.total>100").await?;
    ensure!(run(&cli, "hold").await? == json!([41, 40, 0, 1]));
    let listed = cli.expect_exit(0, &words("execution list --batch 1")).await?;
    ensure!(listed.contains(&suspect) && !listed.contains("crm=1"), "{listed}");
    ensure!(count(&cli, "--batch 1 --batch 2").await? == 41);
    ensure!(cli.json(&words("batch start resume --batch 2")).await?["count"] == 40);

    ensure!(run(&cli, "resume --batch 2").await? == json!([40, 40, 0, 0]));
    ensure!(count(&cli, "--status held").await? == 1);
    ensure!(count(&cli, "--status held --batch 1").await? == 1);
    ensure!(cli.json(&words("batch show 3")).await?["filter"]["batch"] == "2");
    let unknown = cli.expect_exit(1, &words("batch start resume --batch 9")).await?;
    ensure_contains(&unknown, "no batch 9")?;
    ensure!(count(&cli, &format!("--batch {}", (1 << 28) + 1)).await? == 0);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_selection_follows_executions_through_a_merge() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    publish(&client, ORDER_JOURNEY).await?;
    link_identifiers(&client).await?;
    let held = order(&client, "visitor=v", 1, 10).await?;
    let stopped = order(&client, "visitor=v", 2, 20).await?;
    let untouched = order(&client, "crm=1", 3, 30).await?;
    run(&cli, "hold --where vars.total==10").await?;
    run(&cli, "stop --where vars.total==20").await?;
    send(&client, signal("web.login", "login", "visitor=v crm=1")).await?;

    for (batch, id) in [(1, &held), (2, &stopped)] {
        let line = format!("execution list --batch {batch}");
        let listed = cli.expect_exit(0, &words(&line)).await?;
        ensure!(listed.contains(id) && !listed.contains(&untouched), "{listed}");
        ensure!(count(&cli, &format!("--batch {batch}")).await? == 1);
    }
    ensure!(run(&cli, "resume --batch 1 --customer crm=1").await? == json!([1, 1, 0, 0]));
    ensure!(count(&cli, "--status held").await? == 0);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn resuming_a_batch_releases_a_run_that_inherited_its_hold() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    publish(&client, ORDER_JOURNEY).await?;
    link_identifiers(&client).await?;
    order(&client, "visitor=v", 1, 10).await?;
    run(&cli, "hold").await?;
    let again = signal("shop.ordered", "again", "crm=1").data(&json!({ "order": 1 }))?;
    let further = send(&client, again).await?.parts[0].execution.clone();
    run(&cli, "override --to review --customer crm=1").await?;
    send(&client, signal("web.login", "login", "visitor=v crm=1")).await?;
    ensure!(execution_by_id(&client, &further).await?.status() == Status::Held);

    run(&cli, "resume --batch 1").await?;
    ensure!(execution_by_id(&client, &further).await?.status() == Status::Active);
    Ok(())
}
