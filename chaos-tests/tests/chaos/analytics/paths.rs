//! Paths of customers who are in no journey. Their signals are recorded once a path definition uses
//! them, survive a crash, and are ordered by event time.

use crate::support::{customer, json, publish, send, signal};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_client::wire::paths_client::PathsClient;
use sojourn_client::wire::{DefinitionChange, TracesRequest};
use sojourn_client::{Client, Paths};

const VISITS_PATHS: &str = "
paths: visits
goal: bought
stages:
  - { stage: came, on: [web.opened, web.clicked] }
  - { stage: bought, on: shop.paid }
";

const SHOP_STAGES: Paths<'static> = Paths::Stages { journey: "shop", version: 0 };

async fn report(client: &Client, name: &str, paths: Paths<'_>) -> Result<Value> {
    let answer = client.path_report(name, "", paths).await?;
    ensure!(answer.missing_shards.is_empty() && !answer.positions.is_empty());
    Ok(serde_json::from_str(&answer.report)?)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn paths_are_recorded_once_defined_and_survive_a_crash() -> Result<()> {
    let mut server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let who = customer("ann");
    let at = |kind: &str, minute: i64| {
        let time = jiff::Timestamp::from_second(1_770_000_000 + 60 * minute);
        let signal = signal(kind, &who, &format!("{kind} {minute}"));
        time.map(|time| signal.time(time))
    };
    let receipt = send(&client, at("web.opened", 0)?).await?;
    ensure!(receipt.word() == "no_match", "{receipt:?}");
    ensure!(report(&client, "summary", Paths::All).await?["events"] == 0);

    let published = client.publish_paths(VISITS_PATHS, "", "story").await?;
    ensure!(!published.unchanged);
    // The second signal is out of order, and the last matches no stage.
    for (kind, minute) in
        [("web.opened", 10), ("web.clicked", 5), ("shop.paid", 20), ("web.left", 30)]
    {
        send(&client, at(kind, minute)?).await?;
    }
    let repeated = send(&client, at("shop.paid", 20)?).await?;
    ensure!(repeated.word() == "duplicate", "{repeated:?}");

    let all = report(&client, "journeys", Paths::All).await?;
    let steps = |all: &Value| -> Vec<Value> {
        all["ann"].as_array().into_iter().flatten().map(|event| event[1].clone()).collect()
    };
    ensure!(steps(&all) == ["web.clicked", "web.opened", "shop.paid", "web.left"], "{all}");
    let conversion = report(&client, "conversion", Paths::Of("visits")).await?;
    ensure!(conversion["converted"] == 1, "{conversion}");
    ensure!(conversion["time_to_convert"]["mean"] == 900.0, "{conversion}");

    // Another workspace uses the same shards, but must not see this one's activity names.
    let other = Client::builder(server.url()).workspace("other").connect().await?;
    other.publish_paths("paths: own\ntouchpoints: own.thing", "", "story").await?;
    send(&other, signal("own.thing", &who, "own")).await?;
    let activities = report(&other, "activities", Paths::All).await?;
    ensure!(activities == json!({ "own.thing": { "cases": 1, "events": 1 } }), "{activities}");
    let mut service = PathsClient::connect(server.url()).await?;
    let request = TracesRequest { workspace: "other".to_owned(), ..TracesRequest::default() };
    let traces = service.traces(request).await?.into_inner();
    let names: Vec<&String> = traces
        .shards
        .iter()
        .flat_map(|shard| &shard.types)
        .filter(|name| !name.is_empty())
        .collect();
    ensure!(names == ["own.thing"], "{names:?}");

    server.kill()?;
    server.restart().await?;
    let client = server.client()?;
    ensure!(report(&client, "journeys", Paths::All).await? == all);

    let changed =
        client.change_path_definition("visits", DefinitionChange::Deactivate, "story").await?;
    ensure!(changed.definition.is_some_and(|d| !d.active));
    let bob = customer("bob");
    let receipt = send(&client, signal("web.opened", &bob, "late")).await?;
    ensure!(receipt.word() == "no_match", "{receipt:?}");
    ensure!(report(&client, "summary", Paths::All).await?["cases"] == 1);
    let listed = json(&server.run(["--json", "path", "list"]).await?)?;
    ensure!(listed[0]["name"] == "visits" && listed[0]["active"] == json!(false), "{listed}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_path_draft_survives_a_crash_checks_its_revision_and_can_be_published() -> Result<()> {
    let mut server = Server::start(Setup::default()).await?;
    let folder = tempfile::tempdir()?;
    let file = |name: &str, text: &str| -> Result<String> {
        let path = folder.path().join(name);
        std::fs::write(&path, text)?;
        Ok(path.display().to_string())
    };
    let begun = file("begun.yaml", "paths: visits\ntouchpoints:\n")?;
    let done = file("done.yaml", "paths: visits\ntouchpoints: web.opened\n")?;
    let run = async |server: &Server, command: &[&str], code: i32| -> Result<String> {
        let ran = server.run([&["--json", "path"][..], command].concat()).await?;
        ensure!(ran.status.code() == Some(code), "{command:?}: {ran:?}");
        Ok(String::from_utf8(ran.stdout)?)
    };

    // An incomplete definition can be saved as a draft, but not published.
    let saved: Value = serde_json::from_str(&run(&server, &["put", &begun], 0).await?)?;
    ensure!(saved["saved"] == true, "{saved}");
    ensure!(run(&server, &["list"], 0).await?.trim() == "[]");
    run(&server, &["publish", "--draft", "visits"], 1).await?;

    // The draft survives a crash, and overwriting it requires its current revision.
    server.kill()?;
    server.restart().await?;
    let refused: Value = serde_json::from_str(&run(&server, &["put", &done], 1).await?)?;
    ensure!(refused["saved"] == false, "{refused}");
    let revision = saved["draft"]["revision"].to_string();
    run(&server, &["put", &done, "--revision", &revision], 0).await?;
    let shown: Value =
        serde_json::from_str(&run(&server, &["show", "visits", "--draft"], 0).await?)?;
    ensure!(shown["text"] == "paths: visits\ntouchpoints: web.opened\n", "{shown}");

    run(&server, &["publish", "--draft", "visits"], 0).await?;
    let listed: Value = serde_json::from_str(&run(&server, &["list"], 0).await?)?;
    ensure!(listed[0]["active"] == true, "{listed}");
    ensure!(run(&server, &["list", "--drafts"], 0).await?.trim() == "[]");
    run(&server, &["delete", "visits", "--draft"], 1).await?;
    Ok(())
}

const SHOP_JOURNEY: &str = "
journey: shop
entry: [{ on: shop.seen }]
stages:
  - stage: looks
    transitions: [{ to: offered, on: shop.offer }, { to: bought, on: shop.paid }]
  - { stage: offered, transitions: [{ to: bought, on: shop.paid }] }
  - { stage: bought, end: converted }
";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn customers_selected_from_a_report_get_a_signal_once() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    publish(&client, SHOP_JOURNEY).await?;
    for name in ["ann", "bob", "cleo"] {
        send(&client, signal("shop.seen", &customer(name), "seen")).await?;
    }
    send(&client, signal("shop.paid", &customer("cleo"), "paid")).await?;

    let filter = r#"{"lacks":"shop.paid"}"#;
    let command = ["path", "signal", "shop.offer", "--filter", filter, "--yes"];
    let all = server.run(["path", "signal", "shop.offer", "--yes"]).await?;
    ensure!(all.status.code() == Some(2), "to everybody: {all:?}");

    let asked = server.run(&command[..5]).await?;
    let printed = String::from_utf8_lossy(&asked.stdout).into_owned();
    ensure!(printed.starts_with("2 customers would get shop.offer"), "{printed}");
    let stages = async || report(&client, "end_activities", SHOP_STAGES).await;
    ensure!(stages().await? == json!({ "looks": 2, "bought": 1 }));

    for fate in ["moved", "duplicate"] {
        let sent = json(&server.run([&["--json"][..], &command].concat()).await?)?;
        ensure!(sent["fates"] == json!({ fate: 2 }), "{sent}");
        ensure!(stages().await? == json!({ "offered": 2, "bought": 1 }));
    }

    // Variables taken from signals can also break down a report on a journey's stages.
    const BY_TYPE: &str =
        r#"{ "variables": { "last": "signal.type" }, "pivot": { "rows": "vars.last" } }"#;
    let answer = client.path_report("pivot", BY_TYPE, SHOP_STAGES).await?;
    let found: Value = serde_json::from_str(&answer.report)?;
    ensure!(found["all"]["all"]["cases"] == 3, "{found}");
    ensure!(found["rows"][0]["key"] == "shop.offer", "{found}");
    Ok(())
}
