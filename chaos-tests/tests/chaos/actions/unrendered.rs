//! An action that could not be rendered is kept, and can be retried.

use crate::support::mailing::Shop;
use crate::support::{customer, execution, publish, says};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::process::Setup;

const WELCOME: &str = r#"
journey: welcome
entry: [{ on: web.signup }]
stages:
  - stage: new
    enter: [{ email: { to: "{{ customer.email }}", subject: "Hello {{ customer.name }}", text: x } }]
    transitions: [{ to: active, on: web.login }]
  - { stage: active, transitions: [{ to: gone, on: web.left }] }
  - { stage: gone, end: lost }
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_late_value_retries_an_unrendered_email_automatically_only_in_the_same_visit()
-> Result<()> {
    let mut shop = Shop::open(Setup::default()).await?;
    publish(&shop.client, WELCOME).await?;
    shop.start("web.signup", "ann").await?;
    shop.start("web.signup", "bo").await?;
    shop.start("web.login", "bo").await?;
    shop.server.crash().await?;
    shop.client = shop.server.client()?;

    let bo = execution(&shop.client, &customer("bo"), "welcome").await?;
    let failed = bo.failed.first().context("a failed action")?;
    let number = failed.number.to_string();
    let retry = ["execution", "retry", &bo.id, &number, "--reason", "test"];
    says(&shop.server.commands().ends(1, &retry).await?, "name")?;

    for (who, name) in [("ann", "Ann"), ("ann", "Anne"), ("bo", "Bo")] {
        shop.tell("crm.changed", who, json!({ "name": name })).await?;
        shop.settled(who, "welcome").await?;
    }
    ensure!(shop.subjects("ann@example.org") == ["Hello Ann"]);
    ensure!(shop.subjects("bo@example.org").is_empty());

    shop.run(&retry).await?;
    shop.settled("bo", "welcome").await?;
    ensure!(shop.subjects("bo@example.org") == ["Hello Bo"]);
    for who in ["ann", "bo"] {
        let run = execution(&shop.client, &customer(who), "welcome").await?;
        ensure!(run.failed.is_empty() && run.incident.is_none(), "{run:?}");
    }
    Ok(())
}
