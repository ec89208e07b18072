//! Messages and tasks that are pending at feature level 8 are neither lost nor repeated by the
//! upgrade.

use crate::actions::task_outcomes::tasks;
use crate::compatibility::recordings;
use crate::support::mailing::{eventually, with_relay};
use crate::support::{
    customer, ensure_contains, execution, publish, send, signal, until_execution,
};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::Setup;

/// A customer who submits again gets a second task with the same `await` name.
const REVIEW_JOURNEY: &str = r#"
journey: review
entry: [{ on: loan.submitted }]
stages:
  - stage: checking
    enter:
      - task: { to: clerks, title: Check, outcomes: [ok], await: check }
      - email: { to: "{{ customer.email }}", subject: Received, text: x }
      - email: { to: "{{ customer.email }}", subject: Next steps, text: x }
    transitions:
      - { to: approved, when: action.check.status == "done" }
      - { to: changed, on: loan.changed }
  - stage: changed
    enter: [{ task: { to: clerks, title: Check again, outcomes: [ok], await: check } }]
    transitions: [{ to: approved, when: action.check.status == "done" }]
  - { stage: approved, end: converted }
"#;
const PEOPLE: [&str; 4] = ["ann", "bo", "cy", "di"];

async fn record(setup: Setup) -> Result<()> {
    let server = recordings::start("0.2.0", setup).await?;
    let client = server.client()?;
    let quiet = "quiet: [{ of: email, from: '11:00', to: '14:00' }]";
    client.put_contact_policy(quiet, "test").await?;
    // Publishing waits until every shard has caught up with the catalog, and so has the policy.
    publish(&client, REVIEW_JOURNEY).await?;
    for name in PEOPLE {
        let who = customer(name);
        let address = format!("{name}@example.org");
        let submitted = signal("loan.submitted", &who, name);
        send(&client, submitted.attributes(&json!({ "email": address }))?).await?;
        until_execution(&client, &who, "review", "waits for the quiet hours to end", |e| {
            e.owed.iter().any(|action| action.next.is_some())
        })
        .await?;
    }
    send(&client, signal("loan.changed", &customer("di"), "again")).await?;
    let open = tasks(&server.commands(), "clerks", 5).await?;
    recordings::save("pending", server, open.into()).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn waiting_messages_and_open_tasks_survive_the_upgrade_from_level_8() -> Result<()> {
    let relay = MailRelay::listen(0).await?;
    let setup = with_relay(Setup::default().with_faults(), &relay.url());
    if recordings::is_wanted() {
        return record(setup).await;
    }
    let (first, before) = recordings::open("pending", setup.clone()).await?;
    let before: Vec<Value> = serde_json::from_value(before)?;
    let mut cluster = Cluster::grow(first, 3, setup).await?;
    let client = cluster.client()?;
    let cli = cluster.commands();
    cluster.kill(0)?;
    cluster.restart(0).await?;
    cluster.wait_until_healthy(3).await?;
    ensure!(tasks(&cli, "clerks", 5).await? == before);
    ensure!(relay.received().is_empty(), "{:?}", relay.received());

    // A retry by hand saves waiting for the quiet hours to end.
    client.put_contact_policy("quiet: []", "test").await?;
    for name in PEOPLE {
        let run = execution(&client, &customer(name), "review").await?;
        let waiting = run.owed.iter().find(|action| action.next.is_some());
        let number = waiting.context("a waiting message")?.number.to_string();
        let retry = ["execution", "retry", &run.id, &number, "--reason", "test"];
        cli.expect_exit(0, &retry).await?;
    }
    eventually("the messages arrive", || relay.received().len() >= 8).await?;

    for task in &before {
        let id = task["id"].as_str().context("an ID")?;
        let said = cli.expect_exit(0, &["task", "complete", id, "--outcome", "ok"]).await?;
        let is_outdated = task["outdated"] == true;
        ensure_contains(&said, if is_outdated { "decides nothing" } else { "approved" })?;
    }
    ensure!(before.iter().filter(|t| t["outdated"] == true).count() == 1);
    for name in PEOPLE {
        until_execution(&client, &customer(name), "review", "is settled", |e| {
            e.stage == "approved" && e.owed.is_empty()
        })
        .await?;
        let mail = relay.received().into_iter();
        let mail = mail.filter(|mail| mail.to == format!("{name}@example.org"));
        let subjects: Vec<String> = mail.map(|mail| mail.header("Subject")).collect();
        ensure!(subjects == ["Received", "Next steps"], "{name}: {subjects:?}");
    }
    Ok(())
}
