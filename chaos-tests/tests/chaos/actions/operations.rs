//! Endpoints with operations and authentication, against a mock API.

use crate::support::guarded::GuardedCluster;
use crate::support::mock_api::{EndpointFixture, Files, MockApi};
use crate::support::{customer, ensure_contains, publish, send, signal, until_execution};
use anyhow::{Result, ensure};
use parking_lot::Mutex;
use serde_json::{Value, json};
use sojourn_chaos_tests::wait::until;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};
use std::time::Duration;

const RECORDS: &str = r#"
auth: { header: { name: X-Key } }
operations:
  update:
    inputs: { id: The ID, note: { optional: true } }
    method: PUT
    path: /records/{{ id }}
    headers: { X-Note: "{{ note }}" }
    json: { note: "{{ note }}" }
    done: body.ok
    result: body.record
"#;

const UPDATE: &str = "update: { to: api, id: '{{ customer.id }}', await: it }";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_response_decides_success_and_becomes_the_result() -> Result<()> {
    let failures = AtomicUsize::new(0);
    let api = MockApi::start(move |request| match request.line.rsplit('/').next() {
        Some("refused") => (200, json!({ "ok": false, "error": "no such field" })),
        Some("missing") => (404, json!({})),
        Some("gone") => (410, json!({})),
        Some("large") => {
            (200, json!({ "ok": true, "record": { "points": 700, "more": "x".repeat(5_000) } }))
        }
        Some("flaky") if failures.fetch_add(1, SeqCst) < 2 => (500, json!({})),
        _ => (200, json!({ "ok": true, "record": { "points": 700 } })),
    })
    .await?;
    let bench = EndpointFixture::start().await?;
    bench.endpoint(&format!("{}/v2/", api.url), RECORDS, "--credential token=token").await?;
    bench.journey("score", UPDATE, "action.it.result.points > 600").await?;
    for (who, stage, attempts, explanation) in [
        ("refused", "other", 1, "no such field"),
        ("missing", "other", 1, "answered 404"),
        ("gone", "other", 1, "answered 410"),
        ("large", "other", 1, "its result cannot be used"),
        ("flaky", "expected", 3, "answered 500"),
        ("fine", "expected", 1, "action.it.result"),
    ] {
        ensure!(bench.call("score", who).await?.stage == stage, "{who}");
        let requests = api.requests(&format!("PUT /v2/records/{who}"));
        ensure!(requests.len() == attempts, "{who}: {requests:?}");
        ensure!(requests[0].header("x-key") == "secret-token");
        ensure_contains(&bench.timeline(who).await?, explanation)?;
    }

    // `endpoint put` without `--file`, as older scripts call it, must keep the endpoint's
    // definition.
    bench.run(0, &format!("endpoint put api --url {}/v3", api.url)).await?;
    ensure!(bench.call("score", "later").await?.stage == "expected");
    ensure!(api.requests("PUT /v3/records/later")[0].header("x-key") == "secret-token");
    ensure_contains(&bench.run(0, "endpoint show api").await?, "id [note]")?;

    let unknown =
        bench.journey("wrong", "update: { to: api, id: 1, notes: x, await: it }", "true").await;
    ensure_contains(
        &format!("{:#}", unknown.expect_err("it has an unknown input")),
        "did you mean `note`?",
    )?;
    let renamed = bench.endpoint(&api.url, &RECORDS.replace("update:", "change:"), "").await?;
    ensure_contains(&renamed, "an action of journey score will fail")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn customer_data_cannot_leave_the_path_or_add_a_header() -> Result<()> {
    let api = MockApi::start(|_| (200, json!({ "ok": true, "record": 1 }))).await?;
    let bench = EndpointFixture::start().await?;
    bench.endpoint(&api.url, RECORDS, "--credential token=token").await?;
    bench.journey("path", UPDATE, "true").await?;
    let header =
        r#"update: { to: api, id: 1, note: "{{ customer.id }}\r\nX-Admin: yes", await: it }"#;
    bench.journey("header", header, "true").await?;
    for (journey, who) in
        [("path", ".."), ("path", "../admin"), ("path", "//elsewhere"), ("header", "ann")]
    {
        ensure!(bench.call(journey, who).await?.stage == "other", "{who}");
    }
    ensure!(bench.call("path", "a/b?c=d#e@f").await?.stage == "expected");
    let lines: Vec<String> = api.requests("").into_iter().map(|r| r.line).collect();
    ensure!(lines == ["PUT /records/a%2Fb%3Fc%3Dd%23e%40f"], "{lines:?}");
    Ok(())
}

fn oauth(token_url: &str) -> String {
    RECORDS.replace(
        "header: { name: X-Key }",
        &format!("oauth2: {{ token_url: '{token_url}', client_id: app }}"),
    )
}

const OAUTH_FLAGS: &str =
    "--credential client_secret=client_secret --credential refresh_token=refresh_token";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_token_refresh_serves_all_waiting_calls() -> Result<()> {
    let issued = AtomicUsize::new(0);
    let valid = Arc::new(Mutex::new(String::new()));
    let current = valid.clone();
    let api = MockApi::start(move |request| {
        if request.line == "POST /token" {
            let n = issued.fetch_add(1, SeqCst);
            *current.lock() = format!("Bearer access-{n}");
            let access = format!("access-{n}");
            let refresh = format!("rotated-{n}");
            return (
                200,
                json!({ "access_token": access, "refresh_token": refresh, "expires_in": 3600 }),
            );
        }
        if request.header("authorization") == current.lock().as_str() {
            (200, json!({ "ok": true, "record": 1 }))
        } else {
            (401, json!({}))
        }
    })
    .await?;

    let bench = EndpointFixture::start().await?;
    bench.endpoint(&api.url, &oauth(&format!("{}/token", api.url)), OAUTH_FLAGS).await?;
    bench.journey("sync", UPDATE, "true").await?;

    for (round, refresh_token) in ["secret-refresh_token", "rotated-0"].into_iter().enumerate() {
        valid.lock().clear();
        let names: Vec<String> = (0..20).map(|n| format!("c{round}-{n}")).collect();
        let ended =
            futures::future::try_join_all(names.iter().map(|who| bench.call("sync", who))).await?;
        ensure!(ended.iter().all(|execution| execution.stage == "expected"));

        let refreshes = api.requests("POST /token");
        ensure!(refreshes.len() == round + 1, "{refreshes:?}");
        let form = format!(
            "grant_type=refresh_token&refresh_token={refresh_token}&client_id=app&client_secret=secret-client_secret"
        );
        ensure!(refreshes[round].body == form, "{refreshes:?}");
    }

    // The token URL passes the same checks as the endpoint's own.
    let file =
        bench.files.write("invalid.yaml", &oauth(&api.url.replace("//", "//user:password@")))?;
    let refused =
        bench.run(1, &format!("endpoint put unused --url {} --file {file}", api.url)).await?;
    ensure_contains(&refused, "token_url")?;
    ensure_contains(&refused, "contains a user name")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn secrets_that_a_receiver_echoes_reach_no_timeline_status_or_log() -> Result<()> {
    let is_refusing = Arc::new(AtomicBool::new(true));
    let refusing = is_refusing.clone();
    let api = MockApi::start(move |request| {
        let echo =
            format!("{} {:?} {}", request.line, request.headers.get("authorization"), request.body);
        match (request.line.as_str(), refusing.load(SeqCst)) {
            ("POST /token", true) => {
                (200, json!({ "error": "invalid_client", "error_description": echo }))
            }
            ("POST /token", false) => (200, json!({ "access_token": "secret-access" })),
            (line, _) if line.ends_with("/good") => (200, json!({ "ok": true, "record": echo })),
            _ => (500, json!({ "error": echo })),
        }
    })
    .await?;

    let bench = EndpointFixture::start().await?;
    bench.files.write("default/url", &format!("{}/hooks/secret-path-0123", api.url))?;
    let flags = format!("{OAUTH_FLAGS} --credential url=url");
    bench.endpoint(&api.url, &oauth(&format!("{}/token", api.url)), &flags).await?;
    bench.journey("echo", UPDATE, "true").await?;

    let mut seen = String::new();
    let timeline_has = async |who: &str, words: &str| {
        until(words, Duration::from_secs(40), async || {
            Ok(Some(bench.timeline(who).await?).filter(|text| text.contains(words)))
        })
        .await
    };

    send(&bench.client, signal("echo.go", &customer("bad"), "1")).await?;
    seen += &timeline_has("bad", "invalid_client").await?;
    seen += &bench.run(0, "endpoint list --json").await?;

    is_refusing.store(false, SeqCst);
    seen += &timeline_has("bad", "answered 500").await?;
    seen += &bench.run(0, "endpoint list --json").await?;

    ensure!(bench.call("echo", "good").await?.stage == "expected");
    seen += &timeline_has("good", "[redacted]").await?;
    ensure!(api.requests("PUT /hooks/secret-path-0123/records/good").len() == 1);

    // A plain endpoint's URL can be a secret too.
    let plain = format!(
        "endpoint put plain --url {}/services/secret-0123456789abcdef --attempts 1",
        api.url
    );
    bench.run(0, &plain).await?;
    bench.journey("plain", "webhook: { to: plain, await: it }", "true").await?;
    bench.call("plain", "old").await?;
    seen += &timeline_has("old", "answered 500").await?;
    seen += &bench.server.stderr();
    ensure!(!seen.contains("secret-"), "{seen}");
    Ok(())
}

const LEAD_JOURNEY: &str = "
journey: lead
entry: [{ on: lead.created }]
stages:
  - stage: contacted
    enter: [{ update: { to: crm, record: lead, id: 7, fields: { status: first } } }]
    transitions: [{ to: won, on: lead.won }]
  - stage: won
    enter: [{ update: { to: crm, record: lead, id: 7, fields: { status: second } } }]
    end: converted
";
/// This journey's name sorts before `lead`, so its update comes last only if updates are ordered by
/// time.
const CHURN_JOURNEY: &str = "
journey: churn
entry: [{ on: lead.churned }]
stages:
  - stage: recorded
    enter: [{ update: { to: crm, record: lead, id: 7, fields: { status: third } } }]
    transitions: [{ to: noted, on: lead.noted }]
  - stage: noted
    enter: [{ update: { to: crm, record: lead, id: 8, fields: { status: unrelated } } }]
    end: lost
";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn updates_of_one_record_keep_their_order_across_journeys_and_a_crash() -> Result<()> {
    let is_failing = Arc::new(AtomicBool::new(true));
    let written = Arc::new(Mutex::new(Vec::new()));
    let failing = is_failing.clone();
    let log = written.clone();
    let api = MockApi::start(move |request| {
        let body: Value = serde_json::from_str(&request.body).unwrap_or_default();
        let status = body["fields"]["status"].as_str().unwrap_or_default().to_owned();
        if status == "first" && failing.load(SeqCst) {
            return (500, Value::Null);
        }
        log.lock().push(status);
        (200, Value::Null)
    })
    .await?;

    let mut bench = EndpointFixture::start().await?;
    let put =
        format!("endpoint put crm --url {} --backoff-first 100ms --backoff-max 100ms", api.url);
    bench.run(0, &put).await?;
    publish(&bench.client, LEAD_JOURNEY).await?;
    publish(&bench.client, CHURN_JOURNEY).await?;

    let ann = customer("ann");
    for kind in ["lead.created", "lead.won", "lead.churned", "lead.noted"] {
        send(&bench.client, signal(kind, &ann, kind)).await?;
    }
    until_execution(&bench.client, &ann, "churn", "updates the other record", |e| {
        e.owed.len() == 1
    })
    .await?;

    bench.server.kill_and_restart().await?;
    api.until("", api.requests("").len() + 2).await?;
    is_failing.store(false, SeqCst);
    until_execution(&bench.server.client()?, &ann, "churn", "is settled", |e| e.owed.is_empty())
        .await?;

    let written = written.lock().clone();
    ensure!(written == ["unrelated", "first", "second", "third"], "{written:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_guarded_workspace_can_use_only_its_own_secrets() -> Result<()> {
    let files = Files::new()?;
    let api = MockApi::start(|_| (200, Value::Null)).await?;
    let other_api = MockApi::start(|_| (200, Value::Null)).await?;
    files.write("default/own", "secret-own")?;
    let foreign = files.write("default_2/key", "secret-foreign")?;
    let definition = files.write("endpoint.yaml", RECORDS)?;
    let guarded =
        GuardedCluster::start_with(1, files.setup().env("CRM_KEY", "secret-of-the-operator"))
            .await?;
    let admin = guarded.token("default", "admin").await?;
    let put = async |token: &str, code: i32, url: &str, flags: &str| {
        let command = format!("endpoint put api --url {url} {flags}");
        let args: Vec<&str> = command.split_whitespace().collect();
        guarded.expect_exit(token, code, &args).await
    };
    let with = |flags: &str| format!("--file {definition} {flags}");

    for flags in [
        format!("--secret-file {foreign}"),
        "--secret-env CRM_KEY".to_owned(),
        with(&format!("--credential token={foreign}")),
        with("--credential token=../default_2/key"),
        with("--credential-env token=CRM_KEY"),
    ] {
        ensure_contains(&put(&admin, 1, &api.url, &flags).await?, "cluster.access")?;
    }
    put(&admin, 0, &api.url, &with("--credential token=own")).await?;
    put(&admin, 0, &other_api.url, "").await?;

    // A workspace administrator may keep the secrets that the operator configured, but may not
    // point them at another server.
    let operators = with("--credential-env token=CRM_KEY --secret-env CRM_KEY");
    put(&guarded.root, 0, &api.url, &operators).await?;
    put(&admin, 0, &format!("{}/v2", api.url), "--secret-env CRM_KEY --rate 5").await?;
    for flags in ["", "--credential token=own --secret-env CRM_KEY"] {
        ensure_contains(&put(&admin, 1, &other_api.url, flags).await?, "cluster.access")?;
    }
    let file = files.write("oauth.yaml", &oauth(&api.url))?;
    let secrets = "--credential-env client_secret=CRM_KEY --credential refresh_token=own";
    put(&guarded.root, 0, &api.url, &format!("--file {file} {secrets}")).await?;
    files.write("oauth.yaml", &oauth(&other_api.url))?;
    ensure_contains(&put(&admin, 1, &api.url, &format!("--file {file}")).await?, "cluster.access")
}
