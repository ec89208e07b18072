//! Expired history is deleted from every replica and from restores, while the state that journeys
//! need is kept.

use crate::support::{customer, execution, publish, send, signal};
use anyhow::{Result, ensure};
use futures::TryStreamExt;
use sojourn_chaos_tests::cluster::{Cluster, HEALTHY_TIMEOUT};
use sojourn_chaos_tests::invariants::records;
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::restore::{check_hashes_match, restore_server};
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Client, Filter};

const VISITS_JOURNEY: &str = r#"
journey: visits
entry: [{ on: shop.opened }]
stages:
  - stage: inside
    transitions:
      - { to: gone, on: shop.closed }
      - { to: known, on: shop.waved, when: customer.name == "Ann" }
  - { stage: known, transitions: [{ to: gone, on: shop.closed }] }
  - { stage: gone, end: left }
"#;

/// Whether Ann's ended execution has expired, leaving only Bo's active one.
async fn has_expired(client: &Client) -> Result<bool> {
    let listed: Vec<_> = client.list(Filter::default()).try_collect().await?;
    ensure!(records(client, &customer("bo")).await?.len() == 1);
    let counted = client.count(Default::default(), false).await?.count;
    Ok(listed.len() == 1 && counted == 1 && records(client, &customer("ann")).await?.is_empty())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ended_executions_expire_everywhere_but_their_customer_is_remembered() -> Result<()> {
    let setup = Setup { shards: 1, ..Setup::default() }.many_checkpoints();
    let mut cluster = Cluster::start(
        3,
        setup.env("SOJOURN_LIMITS__DEDUP_SECONDS", "1").env("SOJOURN_RETENTION__ENDED", "3s"),
    )
    .await?;
    let client = cluster.client()?;
    let ann = customer("ann");
    let place = cluster.node(0).scratch().join("backups").display().to_string();
    publish(&client, VISITS_JOURNEY).await?;
    send(
        &client,
        signal("shop.opened", &ann, "1").attributes(&serde_json::json!({ "name": "Ann" }))?,
    )
    .await?;
    send(&client, signal("shop.opened", &customer("bo"), "1")).await?;
    cluster.commands().expect_exit(0, &["backup", "now", "--to", &place]).await?;
    cluster.kill(2)?;
    send(&client, signal("shop.closed", &ann, "2")).await?;
    until("it expires", HEALTHY_TIMEOUT, async || Ok(has_expired(&client).await?.then_some(())))
        .await?;
    for command in ["show", "timeline"] {
        let args = ["execution", command, "--journey", "visits", "--customer", "id=ann"];
        let refusal = cluster.commands().expect_exit(1, &args).await?;
        ensure!(refusal.contains("deleted by retention"), "{refusal}");
    }
    cluster.restart(2).await?;
    cluster.verify().await?;

    // The first backup has the start of Ann's execution, and this incremental one has its expiry.
    // Neither has the event that ended it.
    let backup = cluster.commands().json(&["backup", "now", "--to", &place]).await?;
    ensure!(backup["full"] == false, "{backup}");
    let (mut new, _) = restore_server(&place, Setup::default()).await?;
    new.kill()?;
    std::fs::remove_dir_all(new.data().join("checkpoints"))?;
    new.launch()?;
    new.wait_until_listening().await?;
    check_hashes_match(&new, &backup).await?;
    ensure!(has_expired(&new.client()?).await?);

    send(&client, signal("shop.opened", &ann, "1")).await?;
    send(&client, signal("shop.waved", &ann, "3")).await?;
    let back = execution(&client, &ann, "visits").await?;
    ensure!(back.run == 2 && back.stage == "known", "{back:?}");
    ensure!(records(&client, &ann).await?.len() == 2);
    cluster.verify().await.map(drop)
}
