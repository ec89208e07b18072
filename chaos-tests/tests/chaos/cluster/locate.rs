//! `cluster locate` names the shard that actually takes a customer's signals.

use crate::customers::merges::{link_identifiers, signal};
use crate::support::{ensure_contains, publish, send};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::load::JOURNEY;
use sojourn_chaos_tests::process::{Server, Setup};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_customer_and_an_execution_are_located_before_and_after_a_merge() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    publish(&client, JOURNEY).await?;
    link_identifiers(&client).await?;
    let locate = async |subject: &str| cli.json(&["cluster", "locate", subject]).await;

    let unknown = locate("email=Ada@Example.com").await?;
    let first = send(&client, signal("l.tick", "1", "email=ada@example.com")).await?;
    let id = first.parts[0].execution.as_str();
    ensure!(unknown["exists"] == false && unknown["hash"] == id[..16], "{unknown}");
    ensure!(unknown["shard"] == first.position.context("no position")?.shard);
    ensure!(locate(id).await?["hash"] == unknown["hash"]);

    let merged = send(&client, signal("l.tick", "2", "crm=7 email=ada@example.com")).await?;
    let found = locate("crm=7").await?;
    ensure!(found["exists"] == true && found["hash"] != unknown["hash"], "{found}");
    ensure!(found["shard"] == merged.position.context("no position")?.shard);
    ensure!(found["owner"] == 1 && found["replicas"] == json!([1]), "{found}");
    ensure!(locate(id).await? == found && locate("email=ada@example.com").await? == found);

    ensure_contains(&cli.expect_exit(0, &["cluster", "locate", id]).await?, "customer  crm=7")?;
    ensure_contains(&cli.expect_exit(2, &["cluster", "locate", "ada"]).await?, "NAME=VALUE")
}
