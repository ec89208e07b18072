//! An action that could not be rendered is kept, and can be retried.

use crate::support::mailing::Shop;
use crate::support::{customer, ensure_contains, execution, publish};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::process::Setup;

const WELCOME_JOURNEY: &str = r#"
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
    publish(&shop.client, WELCOME_JOURNEY).await?;
    shop.send_with_address("web.signup", "ann").await?;
    shop.send_with_address("web.signup", "bo").await?;
    shop.send_with_address("web.login", "bo").await?;
    shop.server.kill_and_restart().await?;
    shop.client = shop.server.client()?;

    let bo = execution(&shop.client, &customer("bo"), "welcome").await?;
    let failed = bo.failed.first().context("a failed action")?;
    let number = failed.number.to_string();
    let retry = ["execution", "retry", &bo.id, &number, "--reason", "test"];
    ensure_contains(&shop.server.commands().expect_exit(1, &retry).await?, "name")?;

    for (who, name) in [("ann", "Ann"), ("ann", "Anne"), ("bo", "Bo")] {
        shop.send_with_attributes("crm.changed", who, json!({ "name": name })).await?;
        shop.wait_until_settled(who, "welcome").await?;
    }
    ensure!(shop.subjects("ann@example.org") == ["Hello Ann"]);
    ensure!(shop.subjects("bo@example.org").is_empty());

    shop.run(&retry).await?;
    shop.wait_until_settled("bo", "welcome").await?;
    ensure!(shop.subjects("bo@example.org") == ["Hello Bo"]);
    for who in ["ann", "bo"] {
        let run = execution(&shop.client, &customer(who), "welcome").await?;
        ensure!(run.failed.is_empty() && run.incident.is_none(), "{run:?}");
    }
    Ok(())
}
