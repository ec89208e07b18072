//! A signal's `traceparent` reaches the webhooks and calls that it causes.

use crate::support::mock_api::MockApi;
use crate::support::{customer, ensure_contains, publish, send, signal};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::cluster::HEALTHY_TIMEOUT;
use sojourn_chaos_tests::http::post;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The second stage's transition has only a condition, so the next webhook is rendered without a
/// triggering signal.
const TRACED_JOURNEY: &str = r#"
journey: traced
entry: [{ on: lead.created }]
stages:
  - stage: new
    enter: [{ webhook: { to: crm, body: { step: "new {{ signal.data.who }}" } } }]
    transitions: [{ to: checking, on: lead.checked }]
  - stage: checking
    transitions: [{ to: scoring, when: "true" }]
  - stage: scoring
    enter: [{ call: { to: score, await: score } }]
    transitions: [{ to: scored, when: action.score.status == "done" }]
  - stage: scored
    enter: [{ webhook: { to: crm, body: { step: "scored {{ action.score.result }}" } } }]
    end: converted
"#;

fn trace(number: u8) -> String {
    format!("00-{number:032x}-00f067aa0ba902b7-01")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_trace_follows_its_signal_through_retries_a_crash_and_a_hold() -> Result<()> {
    let is_down = Arc::new(AtomicBool::new(true));
    let down = is_down.clone();
    let crm = MockApi::start(move |_| {
        if down.load(Ordering::Relaxed) { (503, Value::Null) } else { (200, Value::Null) }
    })
    .await?;

    let mut server = Server::start(Setup::default()).await?;
    let delays = "--backoff-first 100ms --backoff-max 200ms --breaker-failures 1000";
    let put = format!("endpoint put crm --url {} {delays}", crm.url);
    let put: Vec<&str> = put.split(' ').collect();
    server.commands().expect_exit(0, &put).await?;
    let client = server.client()?;
    publish(&client, TRACED_JOURNEY).await?;

    let created = |who: &str| {
        let data = json!({ "who": who }).to_string();
        signal("lead.created", &customer(who), "1").data_bytes(data)
    };
    send(&client, created("field").traceparent(trace(1))).await?;
    send(&client, created("invalid").traceparent(trace(0))).await?;
    send(&client, created("none")).await?;
    let again = send(&client, created("field").traceparent(trace(9))).await?;
    ensure!(again.duplicate && !again.content_differs);

    let json = |who: &str, own: &str| {
        let identifiers = [json!({ "name": "id", "value": who })];
        json!({ "id": "1", "source": "story", "type": "lead.created", "identifiers": identifiers, "data": { "who": who }, "traceparent": own })
    };
    let event = |who: &str, own: Option<String>| {
        let mut event = json!({ "specversion": "1.0", "id": who, "source": "story", "type": "lead.created", "subject": who, "data": { "who": who } });
        if let Some(own) = own {
            event["traceparent"] = own.into();
        }
        event
    };
    let batch = json!({ "signals": [json("batch", ""), json("own", &trace(3))] });
    let api = "application/json";
    let cloud = "application/cloudevents+json";
    for (path, media, body) in [
        ("api/v1/signals/send", api, json!({ "signal": json("header", "") })),
        ("api/v1/signals/send-batch", api, batch),
        ("events", cloud, event("event", None)),
        ("events", cloud, event("attribute", Some(trace(4)))),
    ] {
        let url = format!("http://{}/{path}", server.http_address());
        let headers = [("content-type", media), ("traceparent", &trace(2))];
        let answer = post(&url, &headers, &body.to_string()).await?;
        ensure!(answer.status / 100 == 2, "{answer:?}");
    }

    crm.until("POST", 1).await?;
    server.kill_and_restart().await?;
    let failed = crm.requests("POST").len();
    is_down.store(false, Ordering::Relaxed);

    let expected = [
        ("new field", trace(1)),
        ("new invalid", String::new()),
        ("new none", String::new()),
        ("new header", trace(2)),
        ("new batch", trace(2)),
        ("new own", trace(3)),
        ("new event", trace(2)),
        ("new attribute", trace(4)),
    ];
    crm.until("POST", failed + expected.len()).await?;
    for (step, expected) in expected {
        has_trace(&crm, step, &expected).await?;
    }

    let client = server.client()?;
    let cli = server.commands();
    let target = ["--customer", "id=none", "--journey", "traced"];
    let command = |verb| [&["execution", verb, "--reason", "test"], &target[..]].concat();
    cli.expect_exit(0, &command("hold")).await?;
    let checked = signal("lead.checked", &customer("none"), "2");
    send(&client, checked.traceparent(trace(5))).await?;
    cli.expect_exit(0, &command("resume")).await?;

    let worker = cli.command(["worker", "score", "--", "printenv", "TRACEPARENT"])?;
    let mut worker = tokio::process::Command::from(worker);
    let _worker = worker.kill_on_drop(true).spawn()?;
    has_trace(&crm, &format!("scored {}", trace(5)), &trace(5)).await?;
    let timeline = [&["execution", "timeline"], &target[..]].concat();
    ensure_contains(&cli.expect_exit(0, &timeline).await?, &trace(5))
}

/// Waits for a webhook, and checks the header of each of its attempts.
async fn has_trace(crm: &MockApi, step: &str, expected: &str) -> Result<()> {
    let attempts = until(step, HEALTHY_TIMEOUT, async || {
        let mut requests = crm.requests("POST");
        requests.retain(|request| request.body.contains(step));
        Ok(Some(requests).filter(|found| !found.is_empty()))
    });
    for attempt in attempts.await? {
        ensure!(attempt.header("traceparent") == expected, "{attempt:?}");
    }
    Ok(())
}
