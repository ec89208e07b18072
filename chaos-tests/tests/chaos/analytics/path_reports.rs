//! Sums, split funnels, cohorts, attribution and warnings, through the command line, on a file and
//! on a server.

use crate::support::json;
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::process::{Server, Setup};
use std::process::Output;
use tempfile::TempDir;

/// Ann's first event is on 1 March in Tokyo, but in February in UTC.
const LOG: &str = "user,step,time,plan,amount
ann,ads,2026-02-28T23:00:00Z,pro,
ann,mail,2026-03-02T09:00:00Z,,
ann,paid,2026-03-03T09:00:00Z,,120.5
bob,ads,2026-02-10T09:00:00Z,free,
cat,mail,2026-03-04T09:00:00Z,,
cat,paid,2026-03-04T10:00:00Z,,30
dan,ads,2026-03-20T09:00:00Z,pro,
";

const COLUMNS: [&str; 6] = ["--customer", "user=user", "--type", "step", "--time", "time"];

const CONFIG: &str = r#"{
    "variables": { "plan": "signal.data.plan", "amount": "signal.data.amount" },
    "funnel": { "steps": ["ads", "paid"], "step_windows_s": [604800], "mode": "window", "by": "vars.plan", "over": "week" },
    "pivot": { "rows": "vars.plan", "columns": "day", "activities": "paid" },
    "attribution": {},
    "volume": { "period": "month", "periods": 2 }
}"#;

/// A server with the imported log, and the directory that holds the file.
async fn start_with_imported_log() -> Result<(Server, TempDir, String)> {
    let server = Server::start(Setup::default()).await?;
    let dir = tempfile::tempdir()?;
    let log = dir.path().join("log.csv").display().to_string();
    std::fs::write(&log, LOG)?;
    let import = ["signal", "import", "--no-resume", "--paths", "log", &log];
    let output = server.run([&import[..], &COLUMNS].concat()).await?;
    ensure!(output.status.success(), "{output:?}");
    Ok((server, dir, log))
}

fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn analytics_are_the_same_for_a_file_and_a_server() -> Result<()> {
    let (server, dir, log) = start_with_imported_log().await?;
    let config = dir.path().join("config.json").display().to_string();
    std::fs::write(&config, CONFIG)?;
    let report = [
        "path",
        "report",
        "--config",
        &config,
        "--goal",
        "paid",
        "--measure",
        "amount",
        "--time-zone",
        "Asia/Tokyo",
    ];

    let found = json(&server.run(report).await?)?;
    let of_file = json(&server.run([&report[..], &[&log], &COLUMNS].concat()).await?)?;
    ensure!(found == of_file, "{found:#}\n{of_file:#}");
    for (pointer, expected) in [
        ("/totals/value/sum", json!(150.5)),
        ("/pivot/rows/0/key", json!("")),
        ("/pivot/table/0/all/value/sum", json!(30.0)),
        ("/funnel/0/groups/0/reached", json!([2, 1])),
        ("/funnel/0/groups/0/in_progress", json!([1, 0])),
        ("/cohorts/1/size", json!(3)),
        ("/volume/periods/1/entered", json!(3)),
        ("/attribution/value/models/linear", json!({ "ads": 60.25, "mail": 90.25 })),
    ] {
        let value = found.pointer(pointer).unwrap_or(&Value::Null);
        ensure!(*value == expected, "{pointer}: {value}");
    }

    let since = ["--json", "path", "customers", "--since", "2026-03-01"];
    for (zone, customers) in [("UTC", 2), ("Asia/Tokyo", 3)] {
        let found = json(&server.run([&since[..], &["--time-zone", zone]].concat()).await?)?;
        ensure!(found["customers"] == customers, "{zone}: {found}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_misspelt_filter_sends_nothing_unless_allowed() -> Result<()> {
    let (server, ..) = start_with_imported_log().await?;
    let send = ["--json", "path", "signal", "reminder", "--yes", "--filter"];
    for filter in [
        &[r#"{"lacks": "Paid"}"#][..],
        &[r#"{"lacks": "Pa*"}"#],
        &[r#"{"lacks": "paid"}"#, "--hide", "paid"],
    ] {
        let refused = server.run([&send[..], filter].concat()).await?;
        ensure!(refused.status.code() == Some(2), "{refused:?}");
        ensure!(stderr(&refused).contains("--allow-unknown"), "{refused:?}");
    }
    // An unknown goal causes only a warning, because goals do not affect who gets the signal.
    let right = [r#"{"lacks": "paid"}"#, "--goal", "renewed"];
    let sent = server.run([&send[..], &right].concat()).await?;
    ensure!(stderr(&sent).contains("no activity called \"renewed\""), "{sent:?}");
    ensure!(json(&sent)?["customers"] == 2, "{sent:?}");
    let allowed = [r#"{"lacks": "renewed"}"#, "--allow-unknown"];
    let sent = json(&server.run([&send[..], &allowed].concat()).await?)?;
    ensure!(sent["customers"] == 4, "{sent}");
    Ok(())
}
