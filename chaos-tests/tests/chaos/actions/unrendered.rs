//! An action that could not be rendered is kept, and can be retried.

use crate::support::mailing::Shop;
use crate::support::{customer, ensure_contains, execution, publish};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::{ListMessagesRequest, MessageStatus};
use std::time::Duration;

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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn an_email_without_an_address_is_skipped_unless_one_arrives_within_an_hour() -> Result<()> {
    let journey = r#"
journey: hello
entry: [{ on: web.signup }]
stages:
  - { stage: greeted, enter: [{ email: { to: "{{ customer.email }}", subject: Hello, text: x } }], end: neutral }
"#;
    let mut shop = Shop::open(Setup::default().with_faults()).await?;
    publish(&shop.client, journey).await?;
    for who in ["ann", "bo"] {
        shop.send_with_attributes("web.signup", who, json!({})).await?;
    }
    shop.server.kill_and_restart().await?;
    shop.client = shop.server.client()?;

    shop.send_with_address("crm.changed", "ann").await?;
    shop.wait_until_settled("ann", "hello").await?;
    shop.server.faults()?.skip(Duration::from_mins(61))?;
    until("the wait for an address to end", Duration::from_secs(90), async || {
        Ok(shop.timeline("bo", "hello").await?.contains("no address arrived").then_some(()))
    })
    .await?;
    shop.send_with_address("crm.changed", "bo").await?;
    shop.wait_until_settled("bo", "hello").await?;
    ensure!(shop.subjects("ann@example.org") == ["Hello"]);
    ensure!(shop.subjects("bo@example.org").is_empty());

    for (who, expected) in
        [("ann", (MessageStatus::Sent, "")), ("bo", (MessageStatus::Skipped, "no email address"))]
    {
        let request =
            ListMessagesRequest { customer: Some(customer(who).wire()), ..Default::default() };
        let records = shop.client.messages(request).await?.messages;
        let found = Vec::from_iter(records.iter().map(|one| (one.status(), one.reason.as_str())));
        ensure!(found == [expected], "{who}: {records:?}");
    }
    let report = shop.server.commands().json(&["journey", "report", "hello"]).await?;
    let counts = &report["messages"][0];
    let counts = json!([counts["sent"], counts["skipped"], counts["failed"], report["incidents"]]);
    ensure!(counts == json!([1, 1, 0, 0]), "{report}");
    Ok(())
}
