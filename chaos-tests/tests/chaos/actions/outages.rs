//! No webhook is lost when its receiver is down, busy, replaced or gone, and operators can see why
//! it is waiting.

use crate::support::{customer, publish, send, signal, until_execution};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::hook::{Hook, ReceivedWebhook};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::{Endpoint, EndpointState, Execution};
use sojourn_client::{Client, Command, ExecutionRef};
use std::time::Duration;

const PING_JOURNEY: &str = r#"
journey: ping
entry: [{ on: p.start }]
stages:
  - stage: one
    enter:
      - webhook: { to: hook, body: { who: "{{ customer.id }}" } }
    transitions: [{ to: two, on: p.up }]
  - { stage: two, end: done }
"#;

const HOUR: u32 = 3_600_000;

/// An endpoint with a single attempt and negligible backoff.
fn single_attempt_endpoint() -> Endpoint {
    Endpoint {
        name: "hook".into(),
        attempts: 1,
        backoff_first_ms: 1,
        backoff_max_ms: 1,
        ..Endpoint::default()
    }
}

async fn put(client: &Client, url: &str, endpoint: Endpoint) -> Result<()> {
    let url = url.to_owned();
    client.put_endpoint(Endpoint { url, ..endpoint }, "story").await?;
    Ok(())
}

async fn start_with_endpoint(endpoint: Endpoint) -> Result<(Server, Hook, Client)> {
    let hook = Hook::listen(b"none").await?;
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    put(&client, hook.url(), endpoint).await?;
    publish(&client, PING_JOURNEY).await?;
    Ok((server, hook, client))
}

async fn start(client: &Client, who: &str) -> Result<()> {
    send(client, signal("p.start", &customer(who), "1")).await?;
    Ok(())
}

async fn until_state(
    client: &Client,
    what: &str,
    is: impl Fn(&EndpointState) -> bool,
) -> Result<EndpointState> {
    until(what, Duration::from_secs(30), async || {
        let states = client.endpoint_states().await?.states;
        Ok(states.into_iter().find(|s| s.name == "hook" && is(s)))
    })
    .await
}

/// Waits until the receiver has accepted a webhook for each of these customers.
async fn wait_until_accepted(hook: &Hook, names: &[&str]) -> Result<Vec<ReceivedWebhook>> {
    until("they are taken", Duration::from_secs(30), async || {
        let got = hook.received();
        let took = |who: &str| got.iter().any(|g| g.answered == 200 && g.body["who"] == who);
        Ok(names.iter().all(|who| took(who)).then_some(got))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_busy_endpoint_uses_up_no_attempts() -> Result<()> {
    let (_server, hook, client) = start_with_endpoint(single_attempt_endpoint()).await?;
    hook.answer_next(&[503, 429, 503]);
    start(&client, "ann").await?;
    let got = wait_until_accepted(&hook, &["ann"]).await?;
    let answers: Vec<u16> = got.iter().map(|g| g.answered).collect();
    ensure!(answers == [503, 429, 503, 200], "{answers:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_gone_endpoint_stays_disabled_across_restarts_until_it_is_saved() -> Result<()> {
    let (mut server, hook, client) = start_with_endpoint(single_attempt_endpoint()).await?;
    hook.answer_next(&[410]);
    start(&client, "ann").await?;
    let failed = |e: &Execution| e.failed.len() == 1 && e.incident.is_some();
    let ann = until_execution(&client, &customer("ann"), "ping", "has failed", failed).await?;
    until("the catalog says so", Duration::from_secs(20), async || {
        let all = client.endpoints().await?;
        Ok(all.into_iter().find_map(|e| e.disabled))
    })
    .await?;

    server.kill()?;
    server.restart().await?;
    start(&client, "bob").await?;
    let gone = until_state(&client, "bob waits", |s| s.disabled && s.waiting == 1).await?;
    ensure!(gone.error.contains("410") && gone.failing_since.is_some(), "{gone:?}");

    let table = server.run(["endpoint", "list"]).await?;
    let table = String::from_utf8(table.stdout)?;
    ensure!(table.contains("disabled since"), "{table}");
    let show = ["execution", "show", "--customer", "id=bob", "--journey", "ping"];
    let shown = String::from_utf8(server.run(show).await?.stdout)?;
    ensure!(shown.contains("endpoint   hook: disabled since"), "{shown}");
    ensure!(hook.received().len() == 1, "nothing is sent: {:?}", hook.received());

    // Saving the endpoint again re-enables it, even with unchanged settings.
    put(&client, hook.url(), single_attempt_endpoint()).await?;
    wait_until_accepted(&hook, &["bob"]).await?;

    let again = Command::new("ann", "the receiver is back");
    let there = ExecutionRef::Id(ann.id);
    let number = ann.failed[0].number;
    client.retry_action(&there, number, false, &again).await?;
    wait_until_accepted(&hook, &["ann"]).await?;
    until_state(&client, "it is as ever", |s| !s.disabled && s.failures == 0).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn retry_after_is_respected() -> Result<()> {
    let (_server, hook, client) = start_with_endpoint(single_attempt_endpoint()).await?;
    hook.retry_after("300");
    hook.answer_next(&[503]);
    start(&client, "ann").await?;
    let before = jiff::Timestamp::now().as_microsecond();
    let rests = until_state(&client, "it rests", |s| s.open_until.is_some()).await?;
    let seconds = (rests.open_until.context("a time")? - before) / 1_000_000;
    ensure!((290..=300).contains(&seconds), "{seconds} s");
    start(&client, "bob").await?;
    until_state(&client, "others wait too", |s| s.waiting == 1).await?;
    ensure!(hook.received().len() == 1, "{:?}", hook.received());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn saving_an_endpoint_retries_its_pending_webhooks_immediately() -> Result<()> {
    let patient = Endpoint {
        attempts: 9,
        backoff_first_ms: HOUR,
        backoff_max_ms: HOUR,
        ..single_attempt_endpoint()
    };
    let (_server, hook, client) = start_with_endpoint(patient.clone()).await?;
    hook.answer_next(&[500, 500]);
    start(&client, "ann").await?;
    start(&client, "bob").await?;
    for who in ["ann", "bob"] {
        let tried = |e: &Execution| e.owed.iter().any(|o| o.next.is_some());
        until_execution(&client, &customer(who), "ping", "was tried", tried).await?;
    }
    let replaced = Hook::listen(b"none").await?;
    put(&client, replaced.url(), patient).await?;
    wait_until_accepted(&replaced, &["ann", "bob"]).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_signing_secret_can_be_rotated_without_downtime() -> Result<()> {
    let file = tempfile::NamedTempFile::new()?;
    let path = file.path().to_str().context("a path")?.to_owned();
    // These are "secrets" and "the new one" in Base64.
    let old = "whsec_c2VjcmV0cw==";
    let new = "whsec_dGhlIG5ldyBvbmU=";
    std::fs::write(&path, old)?;
    let signed = Endpoint { secret_file: path.clone(), ..single_attempt_endpoint() };
    let (_server, hook, client) = start_with_endpoint(signed).await?;
    hook.expect_secret(b"secrets");
    start(&client, "ann").await?;
    wait_until_accepted(&hook, &["ann"]).await?;
    std::fs::write(&path, format!("{new}\n{old}\n"))?;
    start(&client, "bob").await?;
    wait_until_accepted(&hook, &["ann", "bob"]).await?;
    hook.expect_secret(b"the new one");
    start(&client, "cas").await?;
    wait_until_accepted(&hook, &["cas"]).await?;
    std::fs::write(&path, new)?;
    start(&client, "dan").await?;
    let got = wait_until_accepted(&hook, &["dan"]).await?;
    ensure!(got.len() == 4 && got.iter().all(|g| g.signed == Some(true)), "{got:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_empty_secret_is_refused() -> Result<()> {
    let server = Server::start(Setup::default().env("STORY_EMPTY", "")).await?;
    let endpoint = Endpoint {
        url: "http://localhost/".into(),
        secret_env: "STORY_EMPTY".into(),
        ..single_attempt_endpoint()
    };
    let put = server.client()?.put_endpoint(endpoint, "story").await;
    let error = put.err().context("it was taken")?;
    let field = error.violations().first().map(|v| v.field.as_str());
    ensure!(field == Some("endpoint.secret_env"), "{error:?}");
    Ok(())
}
