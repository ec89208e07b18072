//! Actions are not repeated after a customer re-enters, and an unresponsive endpoint does not block
//! other work.

use crate::support::{customer, execution, publish, send, signal, until_execution};
use anyhow::{Result, ensure};
use sojourn_chaos_tests::hook::Hook;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::Client;
use sojourn_client::wire::Endpoint;
use std::time::Duration;

/// A journey whose end stage sends a webhook, and which customers can re-enter.
const GOODBYE_JOURNEY: &str = r#"
journey: goodbye
entry: [{ on: g.start }]
stages:
  - stage: here
    transitions:
      - { to: gone, on: g.leave }
  - stage: gone
    end: left
    enter:
      - webhook: { to: parting, body: { who: "{{ customer.id }}" } }
"#;

async fn endpoint(client: &Client, name: &str, url: &str, first_ms: u32) -> Result<()> {
    let endpoint = Endpoint {
        name: name.into(),
        url: url.into(),
        attempts: 5,
        backoff_first_ms: first_ms,
        backoff_max_ms: first_ms,
        ..Endpoint::default()
    };
    client.put_endpoint(endpoint, "story").await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_ended_executions_webhook_is_delivered_once_after_reentry() -> Result<()> {
    let hook = Hook::listen(b"none").await?;
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    endpoint(&client, "parting", hook.url(), 300).await?;
    publish(&client, GOODBYE_JOURNEY).await?;

    // Fail the first two attempts, so that the customer re-enters while the webhook is still
    // pending.
    hook.answer_next(&[500, 500]);
    let who = customer("zoë");
    send(&client, signal("g.start", &who, "1")).await?;
    send(&client, signal("g.leave", &who, "2")).await?;
    send(&client, signal("g.start", &who, "3")).await?;
    ensure!(execution(&client, &who, "goodbye").await?.run == 2, "the second run");
    until("the webhook is delivered", Duration::from_secs(20), async || {
        Ok(hook.received().iter().any(|g| g.answered == 200).then_some(()))
    })
    .await?;

    // Wait for the second execution's webhook. Any wrongly repeated delivery of the first would
    // have arrived by then.
    send(&client, signal("g.leave", &who, "4")).await?;
    until("the second run's is too", Duration::from_secs(20), async || {
        Ok((hook.received().iter().filter(|g| g.answered == 200).count() >= 2).then_some(()))
    })
    .await?;

    let got = hook.received();
    let keys: std::collections::BTreeSet<_> = got.iter().map(|g| g.key.clone()).collect();
    ensure!(got.len() == 4 && keys.len() == 2, "{got:?}");
    Ok(())
}

/// A stage with both a two-second timer and a webhook to an endpoint that never responds.
const STUCK_JOURNEY: &str = r#"
journey: stuck
entry: [{ on: s.start }]
stages:
  - stage: first
    enter:
      - webhook: { to: silent, body: {} }
    transitions:
      - { to: second, after: 2s }
  - stage: second
    enter:
      - webhook: { to: alive, body: {} }
    end: done
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_hanging_endpoint_delays_neither_timers_nor_other_endpoints() -> Result<()> {
    // This listener accepts connections but never responds.
    let silent = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("http://{}/", silent.local_addr()?);
    let hook = Hook::listen(b"none").await?;
    let setup = Setup { shards: 1, ..Setup::default() };
    let server = Server::start(setup).await?;
    let client = server.client()?;
    endpoint(&client, "silent", &url, 300).await?;
    endpoint(&client, "alive", hook.url(), 300).await?;
    publish(&client, STUCK_JOURNEY).await?;
    let many = 400;
    for i in 0..many {
        let who = customer(&format!("c{i}"));
        send(&client, signal("s.start", &who, "1")).await?;
    }
    let last = customer(&format!("c{}", many - 1));
    until_execution(&client, &last, "stuck", "is moved by its timer", |e| e.stage == "second")
        .await?;
    until("all that can be delivered is", Duration::from_secs(30), async || {
        Ok((hook.received().len() >= many).then_some(()))
    })
    .await
}
