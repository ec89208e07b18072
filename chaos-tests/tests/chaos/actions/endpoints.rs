//! Endpoint rate limits and circuit breakers, and the order of queued webhooks.

use crate::support::{customer, execution, json, publish, send, signal, until_execution};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::hook::{Hook, ReceivedWebhook};
use sojourn_chaos_tests::invariants::{commit_then_act, events, timeline};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::event::What;
use sojourn_client::wire::{Breaker, Endpoint, EndpointState, Execution};
use sojourn_client::{Client, Code, SendingScope};
use std::collections::BTreeSet;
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

async fn start_with_endpoint(setup: Setup, endpoint: Endpoint) -> Result<(Server, Hook, Client)> {
    let hook = Hook::listen(b"none").await?;
    let server = Server::start(setup).await?;
    let client = server.client()?;
    let endpoint = Endpoint { name: "hook".into(), url: hook.url().into(), ..endpoint };
    client.put_endpoint(endpoint, "story").await?;
    publish(&client, PING_JOURNEY).await?;
    Ok((server, hook, client))
}

async fn state(client: &Client) -> Result<EndpointState> {
    let answer = client.endpoint_states().await?;
    let state = answer.states.into_iter().find(|s| s.name == "hook");
    state.context("the state of the endpoint")
}

async fn wait_for_webhooks(hook: &Hook, many: usize) -> Result<Vec<ReceivedWebhook>> {
    until(&format!("{many} arrived"), Duration::from_secs(60), async || {
        let got = hook.received();
        let whole: BTreeSet<&str> =
            got.iter().filter(|g| g.answered == 200).map(|g| g.key.as_str()).collect();
        Ok((whole.len() >= many).then(|| got.clone()))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rate_limited_webhooks_keep_their_order_across_a_crash() -> Result<()> {
    let rate = 20.0;
    let one_at_a_time = Endpoint { rate, concurrency: 1, ..Endpoint::default() };
    let setup = Setup { shards: 1, ..Setup::default() };
    let (mut server, hook, client) = start_with_endpoint(setup, one_at_a_time).await?;
    let names: Vec<String> = (0..80).map(|n| format!("c{n}")).collect();

    // Pause sending to build up a queue. On a busy machine, the signals alone would arrive too
    // slowly for that.
    client.pause_sending(SendingScope::Workspace, "backlog", "ann").await?;
    for name in &names {
        send(&client, signal("p.start", &customer(name), "1")).await?;
    }
    client.resume_sending(SendingScope::Workspace, "ann").await?;

    let got = until("half of them arrived", Duration::from_secs(30), async || {
        let got = hook.received();
        Ok((got.len() >= 50).then_some(got))
    })
    .await?;
    let order: Vec<&str> = got.iter().filter_map(|g| g.body["who"].as_str()).collect();
    let sent: Vec<&str> = names.iter().map(String::as_str).take(order.len()).collect();
    ensure!(order == sent, "they arrived as {order:?}");

    // The limiter allows a burst of one second's requests, and then the steady rate. The slack
    // allows for a delayed first request.
    let slack = 0.2;
    for (n, one) in got.iter().enumerate().skip(rate as usize) {
        let seconds = (one.at - got[0].at) as f64 / 1e6;
        let least = (n as f64 + 1.0 - rate) / rate;
        ensure!(seconds + slack >= least, "{n} arrived after {seconds} s");
    }
    ensure!(state(&client).await?.waiting > 0, "the others wait");

    server.kill()?;
    server.restart().await?;
    let got = wait_for_webhooks(&hook, names.len()).await?;
    for name in [&names[0], &names[49], &names[79]] {
        commit_then_act(&client, &customer(name), "ping", &got).await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn webhooks_keep_their_order_when_the_queue_overflows() -> Result<()> {
    // At this rate, only the first webhook is sent, and the rest stay queued.
    let shut = Endpoint { rate: 0.001, concurrency: 1, ..Endpoint::default() };
    let setup = Setup { shards: 1, ..Setup::default() };
    let (_server, hook, client) = start_with_endpoint(setup, shut).await?;

    let names: Vec<String> = (0..1_300).map(|n| format!("c{n}")).collect();
    for name in &names {
        send(&client, signal("p.start", &customer(name), "1")).await?;
    }
    until("all others wait", Duration::from_secs(20), async || {
        let state = state(&client).await?;
        let all = names.len() as u64 - 1;
        Ok((state.done == 1 && state.running == 0 && state.waiting == all).then_some(()))
    })
    .await?;
    ensure!(hook.received().len() == 1, "{:?}", hook.received());

    let open = Endpoint {
        name: "hook".into(),
        url: hook.url().into(),
        concurrency: 1,
        ..Endpoint::default()
    };
    client.put_endpoint(open, "story").await?;

    let got = wait_for_webhooks(&hook, names.len()).await?;
    let order: Vec<&str> = got.iter().filter_map(|g| g.body["who"].as_str()).collect();
    let first = order.iter().zip(&names).position(|(a, b)| a != b);
    let around: Vec<_> = first
        .map(|n| order.iter().skip(n.saturating_sub(3)).take(12))
        .into_iter()
        .flatten()
        .collect();
    ensure!(first.is_none(), "out of order at {first:?}: {around:?}");
    ensure!(order.len() == names.len(), "each once: {}", order.len());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_open_breaker_allows_one_probe_and_waiting_uses_no_attempts() -> Result<()> {
    let fragile = Endpoint {
        attempts: 100,
        backoff_first_ms: 1,
        backoff_max_ms: 1,
        breaker_failures: 3,
        breaker_pause_ms: 400,
        ..Endpoint::default()
    };
    let (server, hook, client) = start_with_endpoint(Setup::default(), fragile).await?;

    hook.answer_always(503);
    let names: Vec<String> = (0..40).map(|n| format!("c{n}")).collect();
    for name in &names {
        send(&client, signal("p.start", &customer(name), "1")).await?;
    }

    let open = until("the breaker is open", Duration::from_secs(20), async || {
        let state = state(&client).await?;
        Ok((state.breaker() == Breaker::Open && state.running == 0).then_some(state))
    })
    .await?;
    ensure!(open.failures >= 3 && open.open_until.is_some(), "{open:?}");
    ensure!(open.error.contains("503"), "{open:?}");
    ensure!(open.waiting > 0, "{open:?}");

    // The breaker's state appears in the CLI's JSON and table output, and in the metrics.
    let listed = json(&server.run(["endpoint", "list", "--json"]).await?)?;
    let breaker = &listed[0]["state"]["breaker"];
    ensure!(breaker == "open" || breaker == "half_open", "{listed}");
    ensure!(listed[0]["breaker_failures"] == 3, "{listed}");
    let table = server.run(["endpoint", "list"]).await?;
    let table = String::from_utf8(table.stdout)?;
    ensure!(table.contains("open") && table.contains("503"), "{table}");

    let (_, metrics) = server.http("/metrics").await?;
    let waiting: u64 = metrics
        .lines()
        .find(|l| l.starts_with("sojourn_webhook_waiting{") && l.contains("webhook=\"hook\""))
        .and_then(|l| l.rsplit(' ').next())
        .and_then(|n| n.parse().ok())
        .with_context(|| metrics.clone())?;
    ensure!(waiting > 0, "{metrics}");

    // An open breaker lets one trial request through per pause.
    let before = hook.received();
    until("three trials", Duration::from_secs(20), async || {
        Ok((hook.received().len() >= before.len() + 3).then_some(()))
    })
    .await?;
    let trials: Vec<i64> = hook.received().iter().skip(before.len()).map(|g| g.at).collect();
    for pair in trials.windows(2) {
        let apart = (pair[1] - pair[0]) / 1_000;
        ensure!(apart >= 350, "two trials {apart} ms apart: {trials:?}");
    }

    hook.answer_always(200);
    let got = wait_for_webhooks(&hook, names.len()).await?;
    let closed = until("all are settled", Duration::from_secs(20), async || {
        let state = state(&client).await?;
        Ok((state.running == 0 && state.waiting == 0).then_some(state))
    })
    .await?;
    ensure!(closed.breaker() == Breaker::Closed, "{closed:?}");
    ensure!(closed.failures == 0 && closed.error.is_empty());
    ensure!(closed.done == names.len() as u64, "{closed:?}");

    // The timelines must count only requests that were sent. Waiting for the breaker is not an
    // attempt.
    let mut attempted = 0;
    for name in &names {
        let who = customer(name);
        until("it is settled", Duration::from_secs(20), async || {
            let now = execution(&client, &who, "ping").await?;
            Ok(now.owed.is_empty().then_some(()))
        })
        .await?;
        let happened = events(&timeline(&client, &who, "ping").await?);
        attempted +=
            happened.iter().filter(|(_, _, what)| matches!(what, What::Attempted(_))).count();
    }
    let failed = got.iter().filter(|g| g.answered == 503).count();
    ensure!(attempted == failed, "{attempted} recorded, {failed} sent");
    ensure!(closed.failed == failed as u64, "{closed:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_repaired_endpoint_gets_its_backlog_immediately() -> Result<()> {
    let fragile = Endpoint {
        attempts: 100,
        backoff_first_ms: 1,
        backoff_max_ms: 1,
        breaker_failures: 2,
        breaker_pause_ms: 3_600_000,
        ..Endpoint::default()
    };
    let (server, hook, client) = start_with_endpoint(Setup::default(), fragile.clone()).await?;

    hook.answer_always(500);
    for name in ["a", "b", "c"] {
        send(&client, signal("p.start", &customer(name), "1")).await?;
    }
    until("the breaker is open", Duration::from_secs(20), async || {
        Ok((state(&client).await?.breaker() == Breaker::Open).then_some(()))
    })
    .await?;

    // Updating the endpoint must close the breaker without waiting for its one-hour pause.
    let repaired = Hook::listen(b"none").await?;
    let put = server
        .run([
            "endpoint",
            "put",
            "hook",
            "--url",
            repaired.url(),
            "--rate",
            "100",
            "--breaker-failures",
            "2",
        ])
        .await?;
    ensure!(put.status.success(), "{put:?}");
    wait_for_webhooks(&repaired, 3).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_invalid_rate_is_refused() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    for rate in [f64::NAN, f64::INFINITY, -1.0, 1e-9, 1e9] {
        let endpoint = Endpoint {
            name: "hook".into(),
            url: "http://localhost/".into(),
            rate,
            ..Endpoint::default()
        };
        match client.put_endpoint(endpoint, "story").await {
            Ok(put) => anyhow::bail!("a rate of {rate} was taken: {put:?}"),
            Err(error) => {
                ensure!(error.code() == Code::Invalid, "{error:?}");
                let field = error.violations().first().map(|v| v.field.as_str());
                ensure!(field == Some("endpoint.rate"), "{error:?}");
            }
        }
    }
    let zero = server
        .run(["endpoint", "put", "hook", "--url", "http://localhost/", "--rate", "0"])
        .await?;
    ensure!(zero.status.code() == Some(2), "{zero:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn deleting_a_used_endpoint_and_secrets_in_urls_are_refused() -> Result<()> {
    let (_server, _hook, client) =
        start_with_endpoint(Setup::default(), Endpoint::default()).await?;
    let refused = client.delete_endpoint("hook", "story").await;
    let error = refused.err().context("it was deleted")?;
    ensure!(error.message().contains("used by the live version of ping"), "{error}");

    for (url, first, max, field) in [
        ("http://ann:secret@localhost/", 0, 0, "endpoint.url"),
        ("http://ann@localhost/", 0, 0, "endpoint.url"),
        ("http://localhost/", 700, 300, "endpoint.backoff_first_ms"),
        ("http://localhost/", 0, 300, "endpoint.backoff_first_ms"),
    ] {
        let endpoint = Endpoint {
            name: "other".into(),
            url: url.into(),
            backoff_first_ms: first,
            backoff_max_ms: max,
            ..Endpoint::default()
        };
        let put = client.put_endpoint(endpoint, "story").await;
        let error = put.err().with_context(|| format!("{url} was taken"))?;
        let named = error.violations().first().map(|v| v.field.clone());
        ensure!(named.as_deref() == Some(field), "{error:?}");
    }

    let bare = PING_JOURNEY.replace(
        "      - webhook: { to: hook, body: { who: \"{{ customer.id }}\" } }\n",
        "      - log: hello\n",
    );
    publish(&client, &bare).await?;
    client.delete_endpoint("hook", "story").await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn missing_ca_certificates_fail_only_https_endpoints_until_they_are_installed() -> Result<()>
{
    let certificates = tempfile::NamedTempFile::new()?;
    let path = certificates.path().to_string_lossy().into_owned();
    let setup = Setup::default().env("SSL_CERT_FILE", &path).env("SSL_CERT_DIR", "");
    let (_server, hook, client) = start_with_endpoint(setup, Endpoint::default()).await?;
    send(&client, signal("p.start", &customer("http"), "1")).await?;
    wait_for_webhooks(&hook, 1).await?;

    let secure = Endpoint {
        name: "hook".into(),
        url: hook.url().replacen("http:", "https:", 1),
        attempts: 1,
        ..Endpoint::default()
    };
    client.put_endpoint(secure, "story").await?;
    let error = async |name: &str| -> Result<String> {
        let who = customer(name);
        send(&client, signal("p.start", &who, "1")).await?;
        let failed = |e: &Execution| e.failed.len() == 1;
        let found = until_execution(&client, &who, "ping", "has failed", failed).await?;
        Ok(found.failed[0].error.clone())
    };
    let without = error("https").await?;
    ensure!(without.contains("has none"), "{without}");
    ensure!(without.contains("No CA certificates"), "{without}");

    // Any CA certificate will do, because the receiver does not speak TLS. Only the error message
    // should change.
    let installed = rcgen::generate_simple_self_signed(["ca".to_owned()])?;
    std::fs::write(&path, installed.cert.pem())?;
    let with = error("installed").await?;
    ensure!(!with.contains("certificate"), "{with}");
    ensure!(hook.received().len() == 1, "only http arrived");
    Ok(())
}
