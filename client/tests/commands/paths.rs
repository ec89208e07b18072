//! Tests path reports on public event logs and on typical user files.

#[path = "../../../chaos-tests/src/skip.rs"]
mod skip;

use super::{Folder, json, run};
use serde_json::Value;
use sojourn_client::cli::Exit;
use std::io::Read as _;
use std::path::{Path, PathBuf};

/// Finds the public event logs and their expected reports, under `SOJOURN_SHARED` or next to the
/// repository.
fn public_logs_folder() -> Option<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../shared");
    let shared = std::env::var_os("SOJOURN_SHARED").map_or(root, PathBuf::from);
    Some(shared.join("data/paths")).filter(|folder| folder.is_dir())
}

fn expected_report(folder: &Path, name: &str) -> (PathBuf, Value) {
    let plain = folder.join(format!("{name}.json"));
    let path = if plain.is_file() { plain } else { folder.join(format!("{name}.json.gz")) };
    let bytes = std::fs::read(&path).expect("the expected reports are there");
    let mut text = String::new();
    if bytes.starts_with(&[0x1f, 0x8b]) {
        flate2::read::GzDecoder::new(&bytes[..]).read_to_string(&mut text)
    } else {
        (&bytes[..]).read_to_string(&mut text)
    }
    .expect("it is text");
    (path, json(&text))
}

/// Asserts that two reports are equal, allowing rounding differences in durations and proportions.
fn assert_reports_match(place: &str, expected: &Value, found: &Value) {
    match (expected, found) {
        (Value::Object(expected), Value::Object(found)) => {
            let keys = |fields: &serde_json::Map<String, Value>| -> Vec<String> {
                fields.keys().cloned().collect()
            };
            assert_eq!(keys(expected), keys(found), "{place}");
            for (key, value) in expected {
                assert_reports_match(&format!("{place}.{key}"), value, &found[key]);
            }
        }
        (Value::Array(expected), Value::Array(found)) => {
            assert_eq!(expected.len(), found.len(), "{place}");
            for (at, (expected, found)) in expected.iter().zip(found).enumerate() {
                assert_reports_match(&format!("{place}[{at}]"), expected, found);
            }
        }
        (Value::Number(expected), Value::Number(found)) if expected.is_f64() => {
            let expected = expected.as_f64().expect("a number");
            let found = found.as_f64().expect("a number");
            let near = (expected - found).abs() <= (expected.abs() * 1e-9).max(2e-6);
            assert!(near, "{place}: expected {expected}, found {found}");
        }
        _ => assert_eq!(expected, found, "{place}"),
    }
}

async fn check_public_log(name: &str, log: &str) {
    let Some(folder) = public_logs_folder() else {
        skip::skipped(&format!("the public data set {log} is missing"));
        return;
    };
    let (config, expected) = expected_report(&folder, name);
    let config = config.display().to_string();
    let log = folder.join(log).display().to_string();
    let (exit, data, stderr) = run(&["path", "report", &log, "--config", &config]).await;
    assert_eq!(exit, Exit::Done, "{stderr}");
    let found = json(&data);
    let no_reports = ["log", "config", "crosscheck", "reference"];
    for (report, expected) in expected.as_object().expect("reports by name") {
        if !no_reports.contains(&report.as_str()) {
            assert_reports_match(report, expected, &found[report]);
        }
    }
}

#[tokio::test]
async fn path_reports_on_public_tabular_logs_match_the_reference_results() {
    check_public_log("running-example-csv", "running-example.csv.gz").await;
    check_public_log("receipt", "receipt.csv.gz").await;
    check_public_log("interval", "interval_event_log.csv.gz").await;
}

#[tokio::test]
async fn path_reports_on_public_xes_logs_match_the_reference_results() {
    check_public_log("running-example", "running-example.xes.gz").await;
    check_public_log("roadtraffic100", "roadtraffic100traces.xes.gz").await;
    check_public_log("receipt", "receipt.xes.gz").await;
}

/// A spreadsheet export with a title row, semicolons, capitalised headings, separate date and time
/// columns, and a row without a case ID.
const SPREADSHEET_EXPORT: &str = "Orders of March;;;\n\
                     Order;Day;Clock;Step\n\
                     7;05.03.2026;09:00;placed\n\
                     8;05.03.2026;09:30;placed\n\
                     7;05.03.2026;10:00;paid\n\
                     ;05.03.2026;11:00;paid\n";

/// The flags that map the columns of `SPREADSHEET_EXPORT`.
const COLUMN_FLAGS: [&str; 8] =
    ["--customer", "c=order", "--type", "step", "--time", "day", "--time-of-day", "clock"];

#[tokio::test]
async fn a_spreadsheet_export_is_analysed_and_its_skipped_events_are_reported() {
    let folder = Folder::new();
    let log = folder.file("orders.csv", SPREADSHEET_EXPORT).display().to_string();
    let config = r#"{"columns": {"case": "order", "activity": "step", "timestamp": ["day", "clock"]}, "goals": "paied"}"#;
    let config = folder.file("config.json", config).display().to_string();
    let words = ["path", "report", &log, "--config", &config];
    let (exit, data, stderr) = run(&words).await;
    assert_eq!(exit, Exit::Done, "{stderr}");
    let found = json(&data);
    assert_eq!(found["summary"]["cases"], 2);
    assert_eq!(found["summary"]["last_event"], "2026-03-05T10:00:00.000000Z");
    assert_eq!(found["dfg"][0]["sum"], 3600.0);
    assert_eq!(found["left_out"][0]["events"], 1);
    assert!(stderr.contains("1 event is left out, the first on line 6"), "{stderr}");
    assert!(stderr.contains("the log has no activity called \"paied\""), "{stderr}");

    let words = [&["path", "overview", &log][..], &COLUMN_FLAGS[..]].concat();
    let (exit, data, stderr) = run(&words).await;
    assert_eq!(exit, Exit::Done, "{stderr}");
    assert!(data.starts_with("2 cases with 3 events of 2 activities"), "{data}");
    assert!(data.contains("placed → paid"), "{data}");

    for (language, words) in
        [("mermaid", ["flowchart TD", "\"1, 1 h\""]), ("dot", ["digraph", "\"1, 1 h\""])]
    {
        let more = ["path", "graph", &log, "--config", &config, "--to", language];
        let (exit, data, _) = run(&more).await;
        assert_eq!(exit, Exit::Done);
        assert!(words.iter().all(|word| data.contains(word)), "{data}");
    }
}

#[tokio::test]
async fn a_missing_or_unknown_report_setting_is_named_in_a_usage_error() {
    let folder = Folder::new();
    let log = "case:concept:name,concept:name,time:timestamp\n1,a,2026-03-05T09:00:00Z\n";
    let log = folder.file("log.csv", log).display().to_string();
    let (exit, _, stderr) = run(&["path", "report", &log, "--report", "funnel"]).await;
    assert_eq!(exit, Exit::Usage);
    assert!(stderr.contains("`funnel`, with its steps"), "{stderr}");
    let wrong = folder.file("wrong.json", r#"{"goal": ["a"]}"#).display().to_string();
    let (exit, _, stderr) = run(&["path", "report", &log, "--config", &wrong]).await;
    assert_eq!(exit, Exit::Usage);
    assert!(stderr.contains("unknown field `goal`, expected one of"), "{stderr}");
}

#[tokio::test]
async fn attribution_divides_conversions_between_channels() {
    let folder = Folder::new();
    let table = "path,total_conversions\nmail > ads,10\nads,10\nmail >> ads,1\n";
    let table = folder.file("paths.csv", table).display().to_string();
    let (exit, data, stderr) = run(&["path", "attribution", &table]).await;
    assert_eq!(exit, Exit::Done, "{stderr}");
    let models = &json(&data)["models"];
    assert_eq!(models["first_touch"]["mail"], 10.0);
    assert_eq!(models["last_touch"]["ads"], 20.0);
    assert!(stderr.contains("has an empty channel"), "{stderr}");
}

#[tokio::test]
async fn attribution_divides_conversion_value_between_channels() {
    let folder = Folder::new();
    let table = "path,total_conversions,total_conversion_value\nmail > ads,2,100\nads,1,12.5\n";
    let table = folder.file("paths.csv", table).display().to_string();
    let (exit, data, stderr) = run(&["path", "attribution", &table]).await;
    assert_eq!(exit, Exit::Done, "{stderr}");
    let found = json(&data);
    assert_eq!(found["models"]["linear"]["ads"], 2.0);
    assert_eq!(found["value"]["total"], 112.5);
    assert_eq!(found["value"]["models"]["linear"]["ads"], 62.5);
}

/// A shop's event log: two customers buy directly, one asks a question first, and one only browses.
const SHOP_LOG: &str = "case,what,when\n\
                      1,open shop,2026-03-01T10:00:00Z\n1,pay,2026-03-01T11:00:00Z\n\
                      2,open shop,2026-03-01T10:00:00Z\n2,pay,2026-03-02T09:00:00Z\n\
                      3,open shop,2026-03-01T10:00:00Z\n3,ask,2026-03-03T10:00:00Z\n3,pay,2026-03-04T10:00:00Z\n\
                      4,open shop,2026-03-01T10:00:00Z\n";

#[tokio::test]
async fn a_journey_drafted_from_a_log_reproduces_its_customers_paths() {
    let folder = Folder::new();
    let log = folder.file("visits.csv", SHOP_LOG).display().to_string();
    let config = folder.file("goals.json", r#"{"goals": "pay"}"#).display().to_string();
    let flags = ["--customer", "case=case", "--type", "what", "--time", "when"];
    let words = [&["path", "draft", &log, "--config", &config][..], &flags[..]].concat();
    let (exit, text, stderr) = run(&words).await;
    assert_eq!(exit, Exit::Done, "{stderr}");
    assert!(text.contains("which 4 of 4 customers took (100 %)"), "{text}");
    assert!(text.contains("{ stage: pay, end: converted }"), "{text}");
    assert!(
        stderr.contains("4 of 4 customers who took these paths take the same route"),
        "{stderr}"
    );
    let draft = folder.file("draft.yaml", text).display().to_string();
    let words = [&["simulate", &draft, "--json", "--input", &log][..], &flags[..]].concat();
    let (exit, data, stderr) = run(&words).await;
    assert_eq!(exit, Exit::Done, "{stderr}");
    let report = &json(&data)["reports"][0];
    let flows: Vec<String> = report["flows"]
        .as_array()
        .expect("flows")
        .iter()
        .map(|flow| format!("{} {} {}", flow["from"], flow["to"], flow["count"]).replace('"', ""))
        .collect();
    let expected = ["ask pay 1", "open_shop ask 1", "open_shop pay 2"];
    assert!(expected.iter().all(|flow| flows.iter().any(|found| found == flow)), "{flows:?}");
}

async fn check_draft_of_public_log(name: &str, log: &str) {
    let Some(folder) = public_logs_folder() else {
        skip::skipped(&format!("the public data set {log} is missing"));
        return;
    };
    let (config, expected) = expected_report(&folder, name);
    let config = config.display().to_string();
    let log = folder.join(log).display().to_string();
    let (exit, _, stderr) = run(&["path", "draft", &log, "--config", &config]).await;

    assert_eq!(exit, Exit::Done, "{stderr}");
    let real = &expected["conversion"]["converted"];
    let all_kept = format!("keeps {real} of {real} real conversions");
    assert!(stderr.replace(',', "").contains(&all_kept), "{name}: {stderr}");
}

#[tokio::test]
async fn drafts_of_the_public_logs_keep_every_conversion() {
    check_draft_of_public_log("running-example", "running-example.xes.gz").await;
    check_draft_of_public_log("roadtraffic100", "roadtraffic100traces.xes.gz").await;
    check_draft_of_public_log("receipt", "receipt.xes.gz").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_draft_of_the_largest_public_log_keeps_every_conversion() {
    check_draft_of_public_log("bpic2012", "bpic2012.xes.gz").await;
}

#[tokio::test]
async fn the_guides_sample_log_produces_a_loss_report_a_draft_journey_and_a_nudge_journey() {
    let log = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/guides/checkout.csv");
    let source = [log, "--customer", "user=user", "--type", "event", "--time", "time"];
    for (command, expected) in [
        ("path losses", "141 of 300 customers (47.0 %) reach order.placed"),
        ("path losses --top 1", "81 of 91 customers (89.0 %) stop after payment.failed"),
        ("path draft --goal order.placed", "keeps 141 of 141 real conversions"),
        ("path nudge --goal order.placed --step payment.failed", "holdout: true"),
    ] {
        let (exit, text, stderr) = run(&Vec::from_iter(command.split(' ').chain(source))).await;
        assert_eq!(exit, Exit::Done, "{stderr}");
        assert!(text.contains(expected) || stderr.contains(expected), "{text}{stderr}");
    }
}

const NUDGE_TESTS: &str = "
identity: { names: [user, email] }
tests:
  - test: no order
    customer: { email: a@example.com }
    steps: [{ signal: payment.failed }, { after: 2h, expect: { stage: nudged } }]
  - test: an imported order
    customer: { email: a@example.com }
    steps:
      - signal: payment.failed
      - { after: 10m, history: [{ signal: order.placed, time: '2026-01-05T09:05:00Z' }] }
      - { after: 2h, expect: { sent: [], status: completed } }
  - test: an order during a hold
    customer: { email: a@example.com }
    steps:
      - signal: payment.failed
      - hold: checking
      - { after: 3h, signal: order.placed }
      - { after: 4d, resume: checked, expect: { sent: [], status: completed } }
  - test: an order under another identifier
    customer: { email: a@example.com }
    steps:
      - signal: payment.failed
      - { after: 5m, signal: order.placed, customer: { user: u-1 } }
      - link: { user: u-1 }
      - { after: 2h, expect: { sent: [], status: completed } }
";

#[tokio::test]
async fn no_nudge_is_sent_after_an_imported_held_or_merged_order() {
    let log = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/guides/checkout.csv");
    let command = "path nudge --goal order.placed --step payment.failed --customer user=user --type event --time time";
    let (_, text, _) = run(&Vec::from_iter(command.split(' ').chain([log]))).await;

    let folder = Folder::new();
    let journey = folder.file("nudge.yaml", text).display().to_string();
    let tests = folder.file("nudge.test.yaml", NUDGE_TESTS).display().to_string();
    let (exit, results, stderr) = run(&["journey", "test", &tests, "--journey", &journey]).await;
    assert_eq!(exit, Exit::Done, "{results}{stderr}");
}

#[tokio::test]
async fn an_exported_log_gives_the_same_report_as_the_original() {
    let folder = Folder::new();
    let log = folder.file("orders.csv", SPREADSHEET_EXPORT).display().to_string();
    let words = [&["path", "report", &log][..], &COLUMN_FLAGS[..]].concat();
    let (_, expected, _) = run(&words).await;
    for (format, name) in [
        ("csv", "log.csv"),
        ("xes", "log.xes"),
        ("ocel-json", "log.jsonocel"),
        ("ocel-xml", "log.xmlocel"),
    ] {
        let words = [&["path", "export", &log, "--to", format][..], &COLUMN_FLAGS[..]].concat();
        let (exit, data, stderr) = run(&words).await;
        assert_eq!(exit, Exit::Done, "{stderr}");
        let written = folder.file(name, data).display().to_string();
        let (exit, data, stderr) = run(&["path", "report", &written]).await;
        assert_eq!(exit, Exit::Done, "{format}: {stderr}");
        let mut expected = json(&expected);
        expected.as_object_mut().expect("reports").remove("left_out");
        assert_eq!(json(&data), expected, "{format}");
    }
}

#[tokio::test]
async fn a_draft_writes_stalled_after_in_a_unit_that_fits_the_observed_wait() {
    let folder = Folder::new();
    for (seconds, wait) in [(5, "6s"), (600, "11m"), (7_200, "3h"), (200_000, "3d")] {
        let time = |after: i64| jiff::Timestamp::from_second(1_770_000_000 + after).unwrap();
        let log = format!(
            "case:concept:name,concept:name,time:timestamp\n1,a.begun,{}\n1,a.done,{}\n",
            time(0),
            time(seconds)
        );
        let log = folder.file("log.csv", log).display().to_string();
        let (exit, text, stderr) = run(&["path", "draft", &log]).await;
        assert_eq!(exit, Exit::Done, "{stderr}");
        assert!(text.contains(&format!("stalled_after: {wait} ")), "{text}");
    }
}

/// Builds a log of 100 customers. Half of them get a phone call, and those pay more often but
/// later.
fn phone_call_log() -> String {
    let mut log = "case:concept:name,concept:name,time:timestamp\n".to_owned();
    for customer in 0..100 {
        let called = customer % 2 == 0;
        let mut event = |what: &str, hours: i64| {
            let time = jiff::Timestamp::from_second(1_770_000_000 + 3_600 * hours).unwrap();
            log.push_str(&format!("{customer},{what},{time}\n"));
        };
        event("shop.seen", 0);
        if called {
            event("desk.called", 1);
        }
        if called || customer % 10 == 1 {
            event("shop.paid", if called { 30 } else { 4 });
        }
    }
    log
}

#[tokio::test]
async fn comparing_two_groups_reports_differences_in_activities_and_duration() {
    let folder = Folder::new();
    let log = folder.file("log.csv", phone_call_log()).display().to_string();
    let compare = ["path", "compare", &log, "--group"];
    let (exit, data, stderr) = run(&[&compare[..], &[r#"{"has": "desk.called"}"#]].concat()).await;
    assert_eq!(exit, Exit::Done, "{stderr}");
    assert!(data.starts_with("50 customers in the first group, 50 others"), "{data}");
    for row in ["100 %", "20 %", "have shop.paid", "of shop.seen are the last"] {
        assert!(data.contains(row), "{row}: {data}");
    }
    let few = [&compare[..], &[r#"{"begun": {"from": "2027-01-01"}}"#]].concat();
    let (exit, _, stderr) = run(&few).await;
    assert_eq!(exit, Exit::Done);
    assert!(stderr.contains("too few customers for a significant result"), "{stderr}");
    let (exit, _, stderr) = run(&[&compare[..], &["has: it"]].concat()).await;
    assert_eq!(exit, Exit::Usage);
    assert!(stderr.contains("--group has: it: expected a condition"), "{stderr}");
}

#[tokio::test]
async fn customers_who_deviate_from_a_journey_are_counted() {
    let folder = Folder::new();
    let log = folder.file("log.csv", phone_call_log()).display().to_string();
    let text = "
journey: shop
entry: [{ on: shop.seen }]
stages:
  - { stage: looks, transitions: [{ to: called, on: desk.called }] }
  - { stage: called, transitions: [{ to: pays, on: shop.paid }] }
  - { stage: pays, end: converted }
";
    let journey = folder.file("shop.yaml", text).display().to_string();
    let words = ["path", "conformance", &log, "--model", &journey];
    let (exit, data, stderr) = run(&words).await;
    assert_eq!(exit, Exit::Done, "{stderr}");
    assert!(data.starts_with("90 of 100 customers (90 %) followed the model"), "{data}");
    assert!(data.contains("10  shop.seen → shop.paid"), "{data}");
    // Signal types that the journey does not use are not counted as deviations.
    let less = text.replace("desk.called", "desk.visited");
    let other = folder.file("other.yaml", less).display().to_string();
    let (_, data, _) = run(&["path", "conformance", &log, "--model", &other]).await;
    assert!(data.contains("60  shop.seen → shop.paid"), "{data}");
    let (_, data, _) =
        run(&["path", "conformance", &log, "--model", &journey, "--hide", "shop.p*"]).await;
    assert!(data.starts_with("100 of 100 customers"), "{data}");
}
