//! Revenue stays exact through a kill, a merge, an eviction, an erasure, a rebuild and a restore.

use crate::consent::restores::backup;
use crate::customers::merges::{link_identifiers, signal};
use crate::journeys::batches::words;
use crate::privacy::erasure::{erase, is_complete, until_receipt};
use crate::support::mailing::{Shop, eventually};
use crate::support::{ensure_contains, publish, send};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::restore::restore_server;
use sojourn_chaos_tests::wait::until;
use sojourn_client::Client;
use sojourn_client::wire::GetResultsRequest;
use std::time::Duration;

const MEANINGS: &str = "
signals:
  - type: shop.ordered
    means:
      order.placed: { order: signal.data.id, total: signal.data.total, currency: EUR }
";

const WELCOME_JOURNEY: &str = r#"
journey: welcome
goal: { on: shop.ordered, within: 7d }
entry: [{ on: shop.joined }]
stages:
  - stage: greeted
    enter: [{ email: { to: "{{ customer.email }}", subject: Welcome, text: Hello. } }]
    transitions: [{ to: done, on: email.sent }]
  - { stage: done, end: neutral }
"#;

fn setup() -> Setup {
    Setup { shards: 4, ..Setup::default() }.env("SOJOURN_LIMITS__DEDUP_SECONDS", "1")
}

async fn order(client: &Client, who: &str, id: &str, total: u32) -> Result<()> {
    let data = json!({ "id": id, "total": total });
    send(client, signal("shop.ordered", id, who).data(&data)?).await.map(drop)
}

/// Waits for the workspace's figures, and checks that every shard's sums match its records.
async fn expect_results(server: &Server, expected: &str) -> Result<()> {
    let client = server.client()?;
    let mut found = String::new();
    let arrived = until(expected, Duration::from_secs(30), async || {
        let period =
            client.results(GetResultsRequest::default()).await?.current.unwrap_or_default();
        let euros = period.revenue.first().cloned().unwrap_or_default();
        let goal = period.journeys.get("welcome").and_then(|one| one.goal).unwrap_or_default();
        found = format!(
            "{} credited, {} not; {} of {} reached",
            euros.credited.unwrap_or_default().amount,
            euros.uncredited.unwrap_or_default().amount,
            goal.reached,
            goal.executions,
        );
        Ok((found == expected).then_some(()))
    })
    .await;
    ensure!(arrived.is_ok(), "{arrived:?}; found {found}");

    let verdict = client.cluster_verify(&[]).await?;
    ensure!(verdict.equal, "{verdict:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn revenue_is_exact_after_a_kill_a_merge_an_erasure_and_a_restore() -> Result<()> {
    let Shop { mut server, relay, client } = Shop::open(setup()).await?;
    link_identifiers(&client).await?;
    client.put_meanings(MEANINGS, "test").await?;
    publish(&client, WELCOME_JOURNEY).await?;

    for who in ["ann", "bob"] {
        let address = json!({ "email": format!("{who}@example.org") });
        send(&client, signal("shop.joined", who, &format!("crm={who}")).attributes(&address)?)
            .await?;
    }
    eventually("both emails arrive", || relay.received().len() == 2).await?;
    server.wait_for_eviction(0).await?;
    order(&client, "crm=ann", "1", 100).await?;
    order(&client, "visitor=v1", "2", 20).await?;
    order(&client, "crm=cy", "3", 3).await?;
    expect_results(&server, "100 credited, 23 not; 1 of 2 reached").await?;

    // The visitor is Bob, so his email has earned the visitor's order.
    server.kill_and_restart().await?;
    expect_results(&server, "100 credited, 23 not; 1 of 2 reached").await?;
    let cli = server.commands();
    cli.expect_exit(0, &words("customer merge visitor=v1 --into crm=bob --reason same")).await?;
    expect_results(&server, "120 credited, 3 not; 2 of 2 reached").await?;

    let export = cli.expect_exit(0, &words("customer export crm=bob")).await?;
    ensure_contains(&export, r#""reason":"sent""#)?;
    ensure_contains(&export, r#""total":20.0"#)?;

    // Ann is on disk when she is erased, and in the backup.
    server.wait_for_eviction(0).await?;
    let place = server.scratch().join("backups").display().to_string();
    backup(&server, &place).await?;
    let receipt = erase(&cli, "crm=ann").await?;
    expect_results(&server, "20 credited, 3 not; 1 of 1 reached").await.context("the erasure")?;
    // The backup's location learns of the erasure in the background.
    until_receipt(&cli, &receipt, is_complete).await?;

    server.stop().await?;
    std::fs::remove_dir_all(server.data().join("checkpoints"))?;
    server.restart().await?;
    expect_results(&server, "20 credited, 3 not; 1 of 1 reached").await.context("the rebuild")?;
    server.kill()?;

    let (restored, _) = restore_server(&place, setup()).await?;
    let client = restored.client()?;
    client.cluster_begin_restored("test").await?;
    expect_results(&restored, "20 credited, 3 not; 1 of 1 reached").await.context("the restore")?;
    order(&client, "crm=cy", "4", 4).await?;
    expect_results(&restored, "20 credited, 7 not; 1 of 1 reached").await?;
    ensure!(relay.received().len() == 2);
    Ok(())
}
