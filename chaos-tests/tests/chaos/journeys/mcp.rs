//! The safeguards of `sojourn mcp`, with a caller who may do everything.
//! `console/test/integrations/assistant.story.ts` covers the official client.

use crate::access::people::{accept, invitation};
use crate::support::guarded::GuardedCluster;
use crate::support::{ensure_contains, publish, send};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::Signal;
use sojourn_proto::v1;
use std::process::Stdio;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, ChildStdout, Command};

const JOURNEY: &str = "journey: cart
entry: [{ on: shop.filled }]
variables: { note: { from: signal.data.note, on: shop.filled } }
stages:
  - { stage: open, transitions: [{ to: bought, on: shop.paid }, { to: lost, after: 7d }] }
  - { stage: bought, end: converted }
  - { stage: lost, enter: [{ log: 'lost {{ customer.id }}' }], end: lost }
";

const TESTS: &str = "tests:
  - test: a cart expires
    customer: { id: ada }
    steps: [{ signal: shop.filled }, { after: 7d, expect: { stage: lost } }]
";

const TIMEOUT: Duration = Duration::from_secs(90);

struct Assistant {
    process: Child,
    responses: BufReader<ChildStdout>,
    last_id: u64,
}

impl Assistant {
    async fn start(cli: &Cli, flags: &[&str]) -> Result<Assistant> {
        let mut command = Command::from(cli.command(["mcp"])?);
        command.args(flags).stdin(Stdio::piped()).stdout(Stdio::piped()).kill_on_drop(true);
        let mut process = command.spawn()?;
        let responses = BufReader::new(process.stdout.take().context("no stdout")?);
        let mut assistant = Assistant { process, responses, last_id: 0 };

        let client = json!({ "name": "test", "version": "1" });
        let greeting =
            json!({ "protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": client });
        assistant.request("initialize", greeting).await?;
        assistant.write(json!({ "jsonrpc": "2.0", "method": "notifications/initialized" })).await?;
        Ok(assistant)
    }

    async fn write(&mut self, message: Value) -> Result<()> {
        let stdin = self.process.stdin.as_mut().context("no stdin")?;
        Ok(stdin.write_all(format!("{message}\n").as_bytes()).await?)
    }

    async fn request(&mut self, method: &str, params: Value) -> Result<Value> {
        self.last_id += 1;
        self.write(
            json!({ "jsonrpc": "2.0", "id": self.last_id, "method": method, "params": params }),
        )
        .await?;
        let mut line = String::new();
        tokio::time::timeout(TIMEOUT, self.responses.read_line(&mut line)).await??;
        Ok(serde_json::from_str(&line)?)
    }

    /// Calls a tool that must succeed, and returns its text.
    async fn call(&mut self, tool: &str, arguments: Value) -> Result<String> {
        let response =
            self.request("tools/call", json!({ "name": tool, "arguments": arguments })).await?;
        ensure!(response["result"]["isError"] == false, "{tool}: {response}");
        Ok(response["result"]["content"][0]["text"].as_str().context("no text")?.to_owned())
    }

    async fn expect_error(&mut self, tool: &str, arguments: Value, words: &str) -> Result<()> {
        let response =
            self.request("tools/call", json!({ "name": tool, "arguments": arguments })).await?;
        ensure!(response["result"]["isError"] != false, "{tool}: {response}");
        ensure_contains(&response.to_string(), words)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_manual_lint_and_test_tools_work_without_a_server_and_read_no_files() -> Result<()> {
    let directory = tempfile::tempdir()?;
    let cli = Cli::new(format!("unix:{}", directory.path().join("absent.sock").display()));
    let mut assistant = Assistant::start(&cli, &[]).await?;

    // Every page that the server's own texts name.
    for page in [
        "journeys/write",
        "journeys/journey-tests",
        "reference/actions",
        "reference/expressions",
        "reference/test-files",
        "reference/language#variables",
        "reference/path-reports#reports",
        "reference/path-reports#configuration",
    ] {
        assistant.call("read_manual", json!({ "page": page })).await?;
    }
    assistant.call("read_manual", json!({ "page": "cli" })).await?;
    let long = assistant.call("read_manual", json!({ "page": "cli", "part": 2 })).await?;
    ensure!(long.len() < 30_100 && long.ends_with("\"part\": 3.]"));
    ensure_contains(
        &assistant.call("search_manual", json!({ "query": "entry caps" })).await?,
        "#entry-caps",
    )?;

    ensure_contains(
        &assistant.call("lint_journey", json!({ "journey": JOURNEY })).await?,
        "cart is valid",
    )?;
    let passed =
        assistant.call("test_journey", json!({ "journey": JOURNEY, "tests": TESTS })).await?;
    ensure_contains(&passed, "1 passed, 0 failed")?;
    ensure!(passed.contains("at 2026-01-12T09:00") && passed.contains("lost ada"), "{passed}");

    let file = directory.path().join("cart.yaml");
    std::fs::write(&file, JOURNEY)?;
    let naming_a_file = format!("versions: {{ old: {} }}\n{TESTS}", file.display());
    for (tool, arguments, words) in [
        (
            "lint_journey",
            json!({ "journey": JOURNEY.replace("to: lost", "to: lots") }),
            "journey:5:",
        ),
        ("lint_journey", json!({}), "`journey` is required"),
        ("lint_journey", json!({ "journey": { "journey": "cart" } }), "must be a string"),
        ("lint_journey", json!({ "journey": file }), "not valid"),
        ("test_journey", json!({ "journey": JOURNEY, "tests": naming_a_file }), "could not be run"),
        (
            "test_journey",
            json!({ "journey": JOURNEY, "tests": TESTS.replace("7d", "6d") }),
            "0 passed, 1 failed",
        ),
        ("list_definitions", json!({ "workspace": "other" }), "unknown argument `workspace`"),
        ("list_definitions", json!({}), "absent.sock"),
        ("publish", json!({}), "unknown tool"),
    ] {
        assistant.expect_error(tool, arguments, words).await?;
    }

    // Waiting closes stdin.
    ensure!(tokio::time::timeout(TIMEOUT, assistant.process.wait()).await??.success());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn mcp_tools_return_customer_data_only_if_enabled_and_mark_it_as_untrusted() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    publish(&client, JOURNEY).await?;
    for kind in ["shop.filled", "shop.paid"] {
        let signal = Signal::new(kind).source("private-device").customer("id", "private-id");
        let signal = signal
            .data(&json!({ "note": "private\nnote" }))?
            .attributes(&json!({ "name": "private name" }))?;
        send(&client, signal).await?;
    }

    let mut assistant = Assistant::start(&server.commands(), &[]).await?;
    until("the catalogue and reports have both signals", TIMEOUT, async || {
        let types = client.signal_types(None).await?.types;
        let report = assistant.call("get_path_report", json!({ "report": "activities" })).await?;
        Ok((report.contains("shop.paid") && types.iter().all(|seen| !seen.data.is_empty()))
            .then_some(()))
    })
    .await?;

    let mut calls = vec![
        ("list_signal_types", json!({}), "shop.paid\n>   signal.data.note (text)"),
        ("list_signal_types", json!({ "type": "shop.filled" }), "signal.data.note"),
        (
            "get_path_report",
            json!({ "report": "activities", "funnel_steps": [], "funnel_window_s": 0 }),
            "shop.paid",
        ),
        ("list_definitions", json!({}), "cart (version 1"),
        ("get_journey_report", json!({ "name": "cart" }), "1 of 1 converted"),
        (
            "plan_journey",
            json!({ "journey": JOURNEY.replace("7d", "8d") }),
            "would become version 2",
        ),
    ];
    let reports = "summary totals activities start_activities end_activities variants dfg funnel dropoff conversion \
                   goal_progress bottlenecks throughput dwell_until_next rework retention incomplete";
    for report in reports.split(' ') {
        let signals = json!({ "report": report, "goals": ["shop.paid"], "funnel_steps": ["shop.filled", "shop.paid"] });
        let stages = json!({ "report": report, "stages_of": "cart", "goals": ["bought"], "funnel_steps": ["open", "bought"] });
        calls.extend([("get_path_report", signals, report), ("get_path_report", stages, report)]);
    }
    for (tool, arguments, words) in calls {
        let text = assistant.call(tool, arguments).await?;
        ensure!(text.contains(words) && !text.contains("private"), "{tool}: {text}");
    }
    let one_customer = json!({ "report": "funnel", "funnel_steps": [{ "where": { "customer.id": "private-id" } }] });
    assistant.expect_error("get_path_report", one_customer, "a list of strings").await?;

    let mut trusted = Assistant::start(&server.commands(), &["--customer-data"]).await?;
    let mut results =
        vec![trusted.call("list_signal_types", json!({ "type": "shop.filled" })).await?];
    for (tool, arguments, refusal) in [
        ("explain_customer", json!({ "customer": "id=private-id" }), "--customer-data"),
        (
            "explain_customer",
            json!({ "customer": "id=private-id", "journey_name": "cart" }),
            "--customer-data",
        ),
        ("get_path_report", json!({ "report": "summary,cases" }), "--customer-data"),
        (
            "get_path_report",
            json!({ "report": "variants", "config": { "step_name": "event.note" } }),
            "unknown argument",
        ),
    ] {
        assistant.expect_error(tool, arguments.clone(), refusal).await?;
        results.push(trusted.call(tool, arguments).await?);
    }
    for text in results {
        ensure!(text.starts_with("UNTRUSTED") && text.contains("private"), "{text}");
        ensure!(text.lines().skip(1).all(|line| line.starts_with("> ")), "{text}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn save_draft_refuses_an_outdated_base_version_or_a_draft_edited_by_someone_else()
-> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let current_draft =
        async || -> Result<v1::Draft> { client.draft("cart").await?.context("no draft") };
    let mut assistant = Assistant::start(&server.commands(), &[]).await?;
    publish(&client, JOURNEY).await?;

    let sooner = JOURNEY.replace("7d", "3d");
    assistant.expect_error("save_draft", json!({ "journey": sooner }), "already published").await?;
    let saved = assistant
        .call("save_draft", json!({ "journey": sooner, "tests": TESTS, "base_version": 1 }))
        .await?;
    ensure!(
        saved.contains("tests pass") && saved.ends_with("/w/default/journeys/cart/edit"),
        "{saved}"
    );
    ensure!(client.journey("cart", None).await?.text == JOURNEY);

    // The next save needs the revision, and keeps the tests.
    let later = JOURNEY.replace("7d", "9d");
    assistant
        .expect_error("save_draft", json!({ "journey": later }), "already has a draft")
        .await?;
    let revision = current_draft().await?.revision;
    let saved =
        assistant.call("save_draft", json!({ "journey": later, "revision": revision })).await?;
    ensure_contains(&saved, "tests FAIL")?;

    publish(&client, &JOURNEY.replace("7d", "5d")).await?;
    let revision = current_draft().await?.revision;
    let outdated = json!({ "journey": sooner, "revision": revision });
    assistant.expect_error("save_draft", outdated, "not based on its live version").await?;

    let edit = v1::PutDraftRequest {
        journey: "cart".to_owned(),
        text: JOURNEY.to_owned(),
        base_version: 2,
        expected_revision: revision,
        actor: "Kim".to_owned(),
        ..Default::default()
    };
    ensure!(client.put_draft(edit).await?.saved);
    let edited = current_draft().await?;
    let overwrite = json!({ "journey": sooner, "revision": edited.revision });
    assistant.expect_error("save_draft", overwrite, "someone else last saved").await?;
    ensure!(current_draft().await? == edited);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_assistant_using_a_persons_login_cannot_overwrite_that_persons_draft_edits() -> Result<()>
{
    let guarded = GuardedCluster::start().await?;
    let invited =
        guarded.admin()?.invite(invitation("default", "kim@example.org", "standard")).await?;
    let token = accept(&guarded, &invited.link).await?;
    let kim = guarded.client(&token)?;
    let mut assistant =
        Assistant::start(&guarded.cluster.commands().with_token(token), &[]).await?;

    let mut revision = 0;
    for wait in ["3d", "4d"] {
        assistant
            .call(
                "save_draft",
                json!({ "journey": JOURNEY.replace("7d", wait), "revision": revision }),
            )
            .await?;
        revision = kim.draft("cart").await?.context("no draft")?.revision;
    }

    let edit = v1::PutDraftRequest {
        journey: "cart".to_owned(),
        text: JOURNEY.replace("7d", "5d"),
        expected_revision: revision,
        ..Default::default()
    };
    let edited = kim.put_draft(edit).await?.draft.context("no draft")?;
    let overwrite = json!({ "journey": JOURNEY, "revision": edited.revision });
    assistant.expect_error("save_draft", overwrite, "someone else last saved").await
}
