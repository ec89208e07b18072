//! Path reports on an imported event log equal those computed directly from the file, including its
//! original activity names.

use crate::support::{customer, send, signal};
use anyhow::{Result, ensure};
use jiff::Timestamp;
use rand::RngExt;
use serde_json::{Value, json};
use sojourn_chaos_tests::chance::rng_for_test;
use sojourn_chaos_tests::cluster::HEALTHY_TIMEOUT;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::Paths;
use sojourn_paths::{Event, Log, LogBuilder, Query, report};
use std::fmt::Write as _;
use std::path::Path;

const DEFINITION_PATHS: &str = "
paths: orders
goal: Send_bill
variables: { land: signal.data.Country, amount: { type: number, from: signal.data.Amount } }
stages:
  - { stage: checked, on: Check_credit, where: signal.data.State == 'start' }
touchpoints: [Take_Order, Send_bill]
";
const JOURNEY: &str = "
journey: order
entry: [{ on: Take_Order }]
stages:
  - { stage: taken, transitions: [{ to: checked, on: Check_credit }] }
  - { stage: checked, transitions: [{ to: billed, on: Send_bill }] }
  - { stage: billed, end: converted }
";

/// A CSV log of orders, with a start time and a lifecycle state for each step.
fn orders() -> String {
    let mut text = "Order,Step,Time,Begun,State,Amount,Country\n".to_owned();
    let steps = ["Take Order", "Check (credit)", "Check (credit)", "Send bill"];
    for order in 0..12 {
        for (at, step) in steps.iter().take(1 + order % 4).enumerate() {
            let minute = 5 * at + order;
            let state = ["start", "Complete"][(order + at) % 2];
            // Some events have no amount, and some repeat it.
            let amount = ["", "250", "1000.5"][(order * at) % 3];
            let country = ["NL", "", "BE", "+31"][order % 4];
            let _ = writeln!(
                text,
                "{order},{step},2026-03-05T09:{minute:02}:30Z,2026-03-05T09:{minute:02}:00Z,{state},{amount},{country}"
            );
        }
    }
    text
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn server_reports_match_reports_on_the_imported_file() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let dir = tempfile::tempdir()?;
    let write = |name: &str, text: &str| -> Result<String> {
        let path = dir.path().join(name);
        std::fs::write(&path, text)?;
        Ok(path.display().to_string())
    };
    let run = async |args: &[&str]| -> Result<String> {
        let ended = server.commands().run(args).await?;
        let error = String::from_utf8_lossy(&ended.stderr);
        ensure!(ended.status.success(), "{args:?}: {error}");
        Ok(String::from_utf8(ended.stdout)?)
    };

    let log = write("orders.csv", &orders())?;
    let columns = ["--customer", "order=Order", "--type", "Step", "--time", "Time"];
    let import =
        [&["signal", "import", "--no-resume", "--paths", "log", &log][..], &columns].concat();
    run(&import).await?;

    // Reports can refer to activities and columns by their names in the file.
    for config in [
        r#"{ "goals": "Send bill", "funnel": { "steps": ["Take Order", "Send bill"] } }"#,
        r#"{ "start_key": "Begun", "filter": { "has": "Check (credit)" } }"#,
        r#"{ "columns": { "lifecycle": "State" }, "lifecycle": "complete" }"#,
        r#"{ "columns": { "lifecycle": "State" }, "suffix_lifecycle": true }"#,
        r#"{ "variables": { "amount": "signal.data.Amount", "land": "signal.data.Country" },
             "filter": { "vars": { "amount": { "max": 1000.5 } } },
             "pivot": { "rows": "vars.land", "columns": "vars.amount" } }"#,
        r#"{ "variables": { "land": "signal.data.Country" }, "filter": { "vars": { "land": ["BE", null] } } }"#,
    ] {
        let config = write("config.json", config)?;
        ensure!(Path::new(&config).is_file());
        let asked = ["path", "report", "--config", &config, "--report", "all"];
        let of_file = run(&[&asked[..], &[&log], &columns].concat()).await?;
        let of_server = run(&asked).await?;
        ensure!(of_file == of_server, "{of_file}\n{of_server}");
    }

    let definition = write("d.yaml", DEFINITION_PATHS)?;
    let journey = write("j.yaml", JOURNEY)?;
    let elsewhere = r#"{ "not": { "vars": { "land": "NL" } } }"#;
    for (flag, file, filter) in
        [("--definition", &definition, elsewhere), ("--model", &journey, "{}")]
    {
        let asked = ["path", "report", flag, file, "--filter", filter];
        let asked = [&asked[..], &["--report", "dfg,conformance"]].concat();
        let of_file = run(&[&asked[..], &[&log], &columns].concat()).await?;
        let of_server = run(&asked).await?;
        ensure!(of_file == of_server, "{of_file}\n{of_server}");
        ensure!(of_file.contains("\"Send bill\""), "{of_file}");
    }

    let draft = ["path", "draft", "--definition", &definition];
    let of_file = run(&[&draft[..], &[&log], &columns].concat()).await?;
    let of_server = run(&draft).await?;
    ensure!(of_file == of_server, "{of_file}\n{of_server}");

    let known = ["path", "customers", "--variable", "land=signal.data.Country"];
    let known =
        run(&[&known[..], &["--filter", r#"{ "vars": { "land": "BE" } }"#]].concat()).await?;
    ensure!(known.contains("BE") && !known.contains("NL"), "{known}");

    run(&["path", "publish", &definition]).await?;
    run(&["path", "merge", "log", "orders", "--into", "both"]).await?;
    let both = run(&["path", "customers", "--definition", "both"]).await?;
    ensure!(both.contains("Take Order") && both.contains("amount"), "{both}");

    let hidden = write("hidden.json", r#"{ "hide": "Check_credit" }"#)?;
    let dfg = ["path", "report", "--config", &hidden, "--report", "dfg"];
    let dfg = run(&dfg).await?;
    ensure!(dfg.contains("\"Send bill\"") && !dfg.contains("Check"), "{dfg}");

    // A title that a user has set overrides the file's name for the activity, even after another
    // import.
    run(&["signal", "title", "put", "Take_Order", "Begin"]).await?;
    run(&import).await?;
    let activities = run(&["path", "report", "--report", "activities"]).await?;
    ensure!(activities.contains("\"Begin\""), "{activities}");
    run(&["signal", "title", "delete", "Take_Order"]).await?;
    let draft = run(&["path", "draft"]).await?;
    ensure!(draft.contains("on: [Take_Order]"), "{draft}");
    Ok(())
}

/// An event that the server accepted.
#[derive(Clone)]
struct SentEvent {
    who: String,
    kind: String,
    time: Timestamp,
    /// The value of `group` in the signal's data, or empty if it has none.
    group: String,
}

fn log(sent: &[SentEvent]) -> Result<Log> {
    let mut log = LogBuilder::default();
    log.declare_event_properties(["group".to_owned()]);
    for one in sent {
        let time = one.time.as_microsecond();
        log.add(&Event { case: &one.who, activity: &one.kind, time, start: None })?;
        if !one.group.is_empty() {
            log.set_event_value(&one.who, time, 0, &one.group);
        }
    }
    Ok(log.build())
}

/// Checks that the server's reports equal those computed directly from `sent`, both with and
/// without variables.
async fn check_matches_fresh_scan(
    client: &sojourn_client::Client,
    sent: &[SentEvent],
) -> Result<()> {
    const CONFIG: &str = r#"{
        "variables": { "group": "signal.data.group" },
        "goals": "s.paid",
        "pivot": { "rows": "vars.group", "columns": "activity" }
    }"#;
    for config in [CONFIG, r#"{ "goals": "s.paid" }"#] {
        let query: Query = serde_json::from_str(config)?;
        let answer = client.path_report("all", config, Paths::All).await?;
        let found: Value = serde_json::from_str(&answer.report)?;
        let expected = report::compute("all", &log(sent)?, &query)?;
        ensure!(found == expected, "of {} events: {found:#}\n{expected:#}", sent.len());
    }
    Ok(())
}

/// Starts an execution that never ends, so that retention does not delete the customer's events.
async fn start_endless_execution(client: &sojourn_client::Client, who: &str) -> Result<SentEvent> {
    let time = Timestamp::from_second(1_770_001_000)?;
    send(client, signal("s.stay", &customer(who), "stay").time(time)).await?;
    Ok(SentEvent { who: who.to_owned(), kind: "s.stay".to_owned(), time, group: String::new() })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn reports_match_a_fresh_scan_after_late_repeated_and_erased_events() -> Result<()> {
    let mut chance = rng_for_test("late and repeated events")?;
    let mut server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    client.publish_paths("{ paths: all, touchpoints: s.* }", "", "story").await?;

    let mut sent: Vec<SentEvent> = Vec::new();
    for round in 0..25 {
        for _ in 0..chance.random_range(1..8) {
            let again = !sent.is_empty() && chance.random_bool(0.2);
            let number = if again { chance.random_range(0..sent.len()) } else { sent.len() };
            if !again {
                // Use a narrow range of times, so that some events are out of order and some are
                // simultaneous.
                let minute = chance.random_range(0..40);
                sent.push(SentEvent {
                    who: format!("c{}", chance.random_range(0..6)),
                    kind: ["s.seen", "s.asked", "s.paid"][chance.random_range(0..3)].to_owned(),
                    time: Timestamp::from_second(1_770_000_000 + 60 * minute)?,
                    group: ["", "a", "b"][chance.random_range(0..3)].to_owned(),
                });
            }
            let one = &sent[number];
            let data = match one.group.as_str() {
                "" => json!({}),
                group => json!({ "group": group }),
            };
            let signal = signal(&one.kind, &customer(&one.who), &number.to_string());
            let receipt = send(&client, signal.time(one.time).data(&data)?).await?;
            ensure!((receipt.word() == "duplicate") == again, "{receipt:?}");
        }
        if round % 10 == 9 {
            server.kill_and_restart().await?;
        }
        check_matches_fresh_scan(&client, &sent).await?;
    }

    let stays = "{ journey: stays, entry: [{ on: s.stay }], stages: [{ stage: here, transitions: [{ to: gone, on: s.left }] }, { stage: gone, end: left }] }";
    crate::support::publish(&client, stays).await?;
    let all: Vec<String> = (0..6).map(|n| format!("c{n}")).collect();
    let (kept, erased) = all.split_at(chance.random_range(1..5));
    for who in kept {
        sent.push(start_endless_execution(&client, who).await?);
    }
    server.set_env("SOJOURN_LIMITS__DEDUP_SECONDS", "1");
    server.set_env("SOJOURN_RETENTION__ENDED", "2s");
    server.set_env("SOJOURN_CHECKPOINT__EVERY_SECONDS", "1");
    server.kill_and_restart().await?;
    sent.retain(|one| kept.contains(&one.who));
    // The first reports still include everyone and fill the node's cache, which must then drop the
    // expired customers.
    until("the others are erased", HEALTHY_TIMEOUT, async || {
        Ok(check_matches_fresh_scan(&client, &sent).await.ok())
    })
    .await?;
    for who in erased {
        sent.push(start_endless_execution(&client, who).await?);
        check_matches_fresh_scan(&client, &sent).await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn names_in_other_scripts_and_overlong_names_are_imported_with_titles() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let dir = tempfile::tempdir()?;
    let log = dir.path().join("mixed.csv");
    let long = format!("Pay {}", "!".repeat(500));
    let steps = ["Take Order", "отправить", &long, "Send bill"];
    let rows =
        steps.iter().enumerate().map(|(at, step)| format!("1,{step},2026-03-05T09:0{at}:00Z\n"));
    std::fs::write(&log, "Order,Step,Time\n".to_owned() + &rows.collect::<String>())?;
    let log = log.display().to_string();
    let import = ["--json", "signal", "import", "--no-resume", "--paths", "log", &log];
    let columns = ["--customer", "order=Order", "--type", "Step", "--time", "Time"];
    let imported = server.run([&import[..], &columns].concat()).await?;
    let summary = sojourn_chaos_tests::cli::json(&imported)?;
    ensure!(summary["rows"] == 4 && summary["failed"] == 0, "{summary}");
    let client = server.client()?;
    let answer = client.path_report("activities", "", Paths::All).await?;
    let found: Value = serde_json::from_str(&answer.report)?;
    let once = json!({ "cases": 1, "events": 1 });
    let shortened = format!("{}… (df07628ccb)", &long[..384]);
    ensure!(
        found
            == json!({ "Take Order": once, "отправить": once, shortened: once, "Send bill": once }),
        "{found}"
    );
    Ok(())
}
