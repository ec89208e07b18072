//! Migrations of journeys that use audiences, and deletions of audiences that a version names.

use super::{PRO_CONDITION, event, save_audience, set_plan};
use crate::journeys::batches::words;
use crate::support::{customer, ensure_contains, execution, publish, send};
use anyhow::{Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::cluster::HEALTHY_TIMEOUT;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::Client;

const JOURNEY_V1: &str = "
journey: care
entry: [{ on: app.started }]
stages:
  - { stage: waiting, transitions: [{ to: upgraded, joins: pro }] }
  - { stage: upgraded, transitions: [{ to: lost, leaves: pro }] }
  - { stage: lost, end: lost }
";

/// Renames a stage, and adds rules with a second audience.
const JOURNEY_V2: &str = "
journey: care
entry: [{ on: app.started }]
exit: [{ joins: teams, outcome: team }]
stages:
  - stage: waiting
    transitions: [{ to: paying, joins: pro }, { to: large, when: in_audience(teams) }]
  - { stage: paying, transitions: [{ to: lost, leaves: pro }] }
  - { stage: large, end: large }
  - { stage: lost, end: lost }
";

const TEAMS_CONDITION: &str = "customer.seats > 5";

async fn add_seats(client: &Client, who: &str) -> Result<()> {
    let synced = event("crm.synced", who).attributes(&json!({ "seats": 9 }))?;
    send(client, synced).await.map(drop)
}

async fn until_in_stage(
    client: &Client,
    who: &str,
    stage: &str,
    outcome: Option<&str>,
) -> Result<()> {
    until(&format!("{who} is in {stage}"), HEALTHY_TIMEOUT, async || {
        let found = execution(client, &customer(who), "care").await?;
        Ok((found.stage == stage && found.outcome.as_deref() == outcome).then_some(()))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn migrated_executions_receive_audience_changes_and_versions_require_their_audiences()
-> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    let run = async |code: i32, line: &str| cli.expect_exit(code, &words(line)).await;
    save_audience(&server, "pro", PRO_CONDITION).await?;
    save_audience(&server, "teams", TEAMS_CONDITION).await?;
    publish(&client, JOURNEY_V1).await?;
    for who in ["ann", "bob", "dee"] {
        send(&client, event("app.started", who)).await?;
    }
    set_plan(&client, "ann", "pro").await?;
    add_seats(&client, "cem").await?;
    until_in_stage(&client, "ann", "upgraded", None).await?;

    // The second version is not live and has no executions, so its audience can be deleted.
    publish(&client, JOURNEY_V2).await?;
    publish(&client, JOURNEY_V1).await?;
    run(0, "audience delete teams").await?;
    let migrate = "journey migrate care --from 1 --to 2 --map upgraded=paying";
    let single = "execution migrate --customer id=bob --journey care --from 1 --to 2 --reason test";
    for line in [migrate, single, "journey rollback care --to 2"] {
        ensure_contains(&run(1, line).await?, "audience teams, which has been deleted")?;
    }
    save_audience(&server, "teams", TEAMS_CONDITION).await?;

    // Cem starts as a member. Had the edit made him one during his run, he would follow it.
    send(&client, event("app.started", "cem")).await?;
    let plan = cli.json(&words(migrate)).await?;
    ensure!(plan["executions"] == 4 && plan["move_at_once"] == 1, "{plan}");
    ensure_contains(&plan["losses"].to_string(), "`joins: teams` is new")?;
    ensure_contains(&plan["losses"].to_string(), "already in the audience")?;
    ensure!(plan["losses"].as_array().map(Vec::len) == Some(1), "{plan}");
    let line = format!("{migrate} --yes --reason test --wait");
    ensure!(cli.json(&words(&line)).await?["done"] == 4);
    until_in_stage(&client, "cem", "large", Some("large")).await?;
    ensure_contains(&run(1, "audience delete teams").await?, "version of care")?;
    set_plan(&client, "ann", "free").await?;
    set_plan(&client, "bob", "pro").await?;
    until_in_stage(&client, "ann", "lost", Some("lost")).await?;
    until_in_stage(&client, "bob", "paying", None).await?;
    set_plan(&client, "dee", "pro").await?;
    until_in_stage(&client, "dee", "paying", None).await?;
    add_seats(&client, "dee").await?;
    until_in_stage(&client, "dee", "paying", Some("team")).await?;
    ensure!(crate::journeys::batches::run(&cli, "stop").await? == json!([1, 1, 0, 0]));

    run(0, "journey delete care").await?;
    run(0, "audience delete pro").await?;
    for line in ["journey activate care", "journey deactivate care --mode hold"] {
        ensure_contains(&run(1, line).await?, "audience pro, which has been deleted")?;
    }
    for round in 0..5 {
        save_audience(&server, "pro", PRO_CONDITION).await?;
        let (published, deleted) =
            tokio::join!(client.publish(JOURNEY_V1, "test"), client.delete_audience("pro", "test"));
        ensure!(published.is_ok() != deleted.is_ok(), "round {round}: {published:?}, {deleted:?}");
        run(0, "journey delete care").await?;
    }
    save_audience(&server, "pro", PRO_CONDITION).await?;
    run(0, "journey activate care").await.map(drop)
}
