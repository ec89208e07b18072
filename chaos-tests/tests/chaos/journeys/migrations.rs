//! Migrations of running executions, through the CLI and the SDK.

use crate::customers::merges::{self, execution_by_id, link_identifiers};
use crate::support::{
    customer, ensure_contains, execution, publish, send, signal, stage_activities_report,
    until_execution,
};
use anyhow::{Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::invariants::latest;
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::migration::{self, Scenario};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::scale::scaled;
use sojourn_client::wire::{Execution, ExecutionFilter, Migration};
use sojourn_client::{Client, Command, ExecutionRef};
use std::time::Duration;

const JOURNEY_V1: &str = r#"
journey: trial
entry: [{ on: web.trial.started }]
stages:
  - stage: waiting
    transitions: [{ to: lost, after: 14d }]
  - { stage: lost, end: lost }
"#;

/// Version 2 uses signal data and a signal type that version 1 ignored.
const JOURNEY_V2: &str = r#"
journey: trial
entry: [{ on: web.trial.started }]
stages:
  - stage: trying
    transitions:
      - { to: offered, when: 'web.trial.seats > 10 && happened("web.demo.booked")' }
      - { to: offered, after: 3d }
      - { to: lost, after: 30d }
  - stage: offered
    enter: [{ email: { to: "{{ customer.id }}@example.org", subject: Offer, text: Hello } }]
    transitions: [{ to: lost, after: 7d }]
  - { stage: lost, end: lost }
"#;

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

fn first_to_second() -> Migration {
    Migration {
        from_version: 1,
        to_version: 2,
        stages: [("waiting".into(), "trying".into())].into(),
        ..Default::default()
    }
}

async fn enter(client: &Client, name: &str, seats: u32) -> Result<()> {
    let started = signal("web.trial.started", &customer(name), "start");
    send(client, started.data(&json!({ "seats": seats }))?).await?;
    let booked = signal("web.demo.booked", &customer(name), "demo");
    send(client, booked).await.map(drop)
}

async fn positions(client: &Client, names: &[&str]) -> Result<Vec<String>> {
    let mut all = Vec::new();
    for name in names {
        let found = execution(client, &customer(name), "trial").await?;
        all.push(format!("{} {}", found.version, found.stage));
    }
    Ok(all)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_plan_predicts_the_migration_and_a_rollback_reverses_it() -> Result<()> {
    let mut server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    publish(&client, JOURNEY_V1).await?;
    for (name, seats) in [("ann", 2), ("bob", 50), ("cat", 50)] {
        enter(&client, name, seats).await?;
    }
    let cat = latest(&customer("cat"), "trial");
    let command = Command::new("ann", "check");
    client.hold(&cat, &command).await?;
    let before = execution(&client, &customer("ann"), "trial").await?;
    publish(&client, JOURNEY_V2).await?;

    let migrate = "journey migrate trial --from 1 --to 2";
    let run = "--reason fix --yes --wait";
    for (map, problem) in [
        ("", "`waiting` has no counterpart"),
        (" --map waiting=lost", "which is an end"),
        (" --map waiting=tryng", "did you mean `trying`"),
    ] {
        let output = cli.run(words(&format!("{migrate}{map} {run}"))).await?;
        ensure!(!output.status.success(), "{output:?}");
        ensure_contains(&String::from_utf8_lossy(&output.stderr), problem)?;
    }
    let migrate = format!("{migrate} --map waiting=trying");
    let plan = cli.json(&words(&migrate)).await?;
    let counts = ["executions", "move_at_once", "contacted_at_once", "held"].map(|key| &plan[key]);
    ensure!(counts == [3, 1, 1, 1], "{plan}");
    let timers = [&plan["timers"][0]["added"], &plan["timers"][1]["kept"]];
    ensure!(timers == [3, 3], "{plan}");
    let names = ["ann", "bob", "cat"];
    ensure!(positions(&client, &names).await? == ["1 waiting"; 3]);

    cli.expect_exit(0, &words(&format!("{migrate} {run}"))).await?;
    // The state is rebuilt from the log.
    server.kill_and_restart().await?;
    let client = server.client()?;
    let cli = server.commands();
    ensure!(positions(&client, &names).await? == ["2 trying", "2 offered", "2 trying"]);
    let report = cli.json(&words("journey report trial --version 2")).await?;
    ensure!([&report["active"], &report["migrated_in"]] == [3, 3], "{report}");
    let stages = stage_activities_report(&client, "trial").await?.to_string();
    ensure!(stages.contains("(migrated)") && !stages.contains("waiting"), "{stages}");
    let ann = "--customer id=ann --journey trial";
    let timeline = cli.expect_exit(0, &words(&format!("execution timeline {ann}"))).await?;
    ensure_contains(&timeline, "migrated from version 1 (waiting) to version 2 (trying)")?;
    let why = cli.expect_exit(0, &words(&format!("execution why {ann}"))).await?;
    ensure_contains(&why, "web.trial.seats > 10")?;
    ensure_contains(&why, "kept from an earlier version")?;

    let rollback = format!("journey rollback trial --to 1 --map trying=waiting {run}");
    ensure_contains(&cli.expect_exit(1, &words(&rollback)).await?, "`offered` has no counterpart")?;
    ensure!(client.journey("trial", None).await?.version == 2);
    let rollback = format!("{rollback} --map offered=waiting");
    cli.expect_exit(0, &words(&rollback)).await?;
    ensure!(client.journey("trial", None).await?.version == 1);
    ensure!(positions(&client, &names).await? == ["1 waiting"; 3]);
    let after = execution(&client, &customer("ann"), "trial").await?;
    ensure!(after.timers == before.timers, "{before:?} {after:?}");
    cli.expect_exit(0, &words("journey delete trial --version 2")).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_percentage_migration_selects_the_same_customers_every_time() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    publish(&client, JOURNEY_V1).await?;
    for number in 0..40 {
        enter(&client, &format!("c{number}"), 1).await?;
    }
    publish(&client, JOURNEY_V2).await?;
    let migration = Migration { share: 50, ..first_to_second() };
    let planned =
        client.plan_migration("trial", &migration, ExecutionFilter::default()).await?.executions;
    ensure!((1..40).contains(&planned), "{planned}");
    let line = "journey migrate trial --from 1 --to 2 --map waiting=trying --share 50 --reason try --yes --wait";
    for _ in 0..2 {
        cli.expect_exit(0, &words(line)).await?;
        ensure!(client.report("trial", Some(2)).await?.active == planned);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_waiting_email_is_sent_by_the_rules_of_its_own_version() -> Result<()> {
    let relay = MailRelay::listen(0).await?;
    let setup = Setup::default()
        .env("SOJOURN_EMAIL__RELAY", &relay.url())
        .env("SOJOURN_EMAIL__FROM", "trials@example.org");
    let server = Server::start(setup).await?;
    let client = server.client()?;

    let welcome = r#"    enter: [{ email: { to: "{{ customer.id }}@example.org", subject: Welcome, text: Hi, only_in_stage: true } }]"#;
    let first = JOURNEY_V1.replace("waiting\n", &format!("waiting\n{welcome}\n"));
    publish(&client, &first).await?;
    relay.refuse("ann", "451 try again later");
    enter(&client, "ann", 1).await?;
    let ann = customer("ann");
    let was_tried = |e: &Execution| e.owed.iter().any(|owed| owed.next.is_some());
    let waiting = until_execution(&client, &ann, "trial", "is retried", was_tried).await?;

    publish(&client, JOURNEY_V2).await?;
    let reference = latest(&ann, "trial");
    let command = Command::new("ann", "fix");
    client.migrate(&reference, &first_to_second(), &command).await?;
    let again = client.migrate(&reference, &first_to_second(), &command).await?;
    ensure!(again.duplicate, "{again:?}");

    relay.accept_all();
    let retry = format!("execution retry {} {} --reason now", waiting.id, waiting.owed[0].number);
    // Ignore the exit code, because the automatic retry may already have sent the email.
    server.commands().run(words(&retry)).await?;
    until_execution(&client, &ann, "trial", "is settled", |e| e.owed.is_empty()).await?;

    let subjects: Vec<String> = relay.received().iter().map(|m| m.header("Subject")).collect();
    ensure!(subjects == ["Welcome"], "{subjects:?}");
    ensure!(client.report("trial", Some(1)).await?.messages[0].sent == 1);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_migration_backfills_facts_from_history_before_a_merge() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    publish(&client, JOURNEY_V1).await?;
    link_identifiers(&client).await?;
    let started = merges::signal("web.trial.started", "1", "visitor=v1");
    let receipt = send(&client, started.data(&json!({ "seats": 50 }))?).await?;
    let id = receipt.parts[0].execution.clone();
    send(&client, merges::signal("web.login", "2", "visitor=v1 email=ada@example.org")).await?;
    send(&client, merges::signal("web.demo.booked", "3", "email=ada@example.org crm=7")).await?;
    publish(&client, JOURNEY_V2).await?;
    let reference = ExecutionRef::Id(id.clone());
    let command = Command::new("ann", "fix");
    client.migrate(&reference, &first_to_second(), &command).await?;
    let found = execution_by_id(&client, &id).await?;
    ensure!(found.stage == "offered" && found.version == 2, "{found:?}");
    ensure!(client.report("trial", Some(1)).await?.active == 0);
    ensure!(client.report("trial", Some(2)).await?.active == 1);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn each_execution_moves_once_although_a_node_is_killed() -> Result<()> {
    let mut cluster = Cluster::start(3, Setup::default().many_checkpoints()).await?;
    let scenario =
        Scenario { executions: scaled(600), rate: 60, signals: 30.0, quiet: Duration::ZERO };
    migration::run(&mut cluster, scenario).await.map(drop)
}
