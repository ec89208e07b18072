//! A hook acknowledges a request only when all of its opt-outs are stored.

use super::{blocked_message_kinds, is_unsubscribed, run};
use crate::consent::vendors::OptOutScope;
use crate::support::senders::{post, put_hook};
use crate::support::{ensure_contains, execution, publish, send};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::faults::micros;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Identifier, Signal};
use std::time::Duration;

const DOCUMENT: &str = r#"
each: body
type: '"crm.changed"'
id: item.event
customer: { crm_id: item.id }
attributes: { plan: item.plan }
suppress:
  - channel: email
    address: item.to
    reason: [item.why, 'size(item.list.map(x, item.list)) > 0 ? "unsubscribed" : null']
  - { channel: phone, address: item.phone, reason: item.sms }
answer: { body: Thanks }
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slow_search_or_an_exceeded_limit_is_not_acknowledged() -> Result<()> {
    // Every search runs out of time before its first page.
    let setup = Setup::default().env("SOJOURN_LIMITS__HOOK_SEARCH_MS", "0");
    let mut server = Server::start(setup).await?;
    let file = server.scratch().join("hook.yaml");
    std::fs::write(&file, DOCUMENT)?;
    let flags = format!("crm --file {}", file.display());
    let url = put_hook(&server.commands(), &flags).await?;
    let client = server.client()?;
    let patience = Duration::from_secs(30);
    for name in ["ann", "bo"] {
        let joined = Signal::new("crm.joined")
            .source("test")
            .customer("email", format!("{name}@example.org"))
            .customer("crm_id", name);
        send(&client, joined.attributes(&json!({ "plan": "free" }))?).await?;
    }

    // Even if the sender never retries after the 503, both events must take effect. Ann's event has
    // a phone number, but the server must still search for her email address.
    let batch = json!([
        { "event": 1, "id": "ann", "why": "unsubscribed", "sms": "unsubscribed", "phone": "+15005550199" },
        { "event": 2, "id": "cy", "plan": "platinum" },
    ]);
    let response = post(&url, &[], &batch).await?.with_status(503)?;
    ensure_contains(&response.head, "retry-after")?;
    ensure_contains(&response.body, "has not finished")?;
    ensure_contains(&run(&server, "customer show crm_id=cy").await?, "platinum")?;
    until("the address is listed", patience, async || {
        let found = blocked_message_kinds(&client, "ann@example.org", "+15005550100").await?;
        Ok((found == [OptOutScope::Email]).then_some(()))
    })
    .await?;

    // A crash loses the pending searches. The sender's retries restart the search, and one of them
    // eventually succeeds.
    let batch = json!([{ "event": 3, "id": "bo", "why": "unsubscribed" }]);
    post(&url, &[], &batch).await?.with_status(503)?;
    server.kill_and_restart().await?;
    post(&url, &[], &batch).await?.with_status(503)?;
    until("a retry succeeds", patience, async || {
        Ok((post(&url, &[], &batch).await?.status == 200).then_some(()))
    })
    .await?;
    let client = server.client()?;
    ensure!(
        blocked_message_kinds(&client, "bo@example.org", "+15005550100").await?
            == [OptOutScope::Email]
    );
    ensure!(is_unsubscribed(&client, "email", "bo@example.org").await?);

    // One event's rule exceeds its budget. The other event's opt-out is still recorded.
    let batch = json!([
        { "event": 4, "id": "di", "list": vec![0; 2_000] },
        { "event": 5, "id": "ed", "to": "ed@example.org", "why": "unsubscribed" },
        { "id": "flo" },
    ]);
    let response = post(&url, &[], &batch).await?.with_status(413)?;
    let why = "suppress.reason: the expression is too expensive";
    ensure_contains(&response.body, why)?;
    ensure_contains(&response.body, "not sent, because it has no ID")?;
    ensure!(
        blocked_message_kinds(&client, "ed@example.org", "+15005550100").await?
            == [OptOutScope::Email]
    );
    ensure_contains(&run(&server, "hook events crm").await?, "suppress.reason")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_second_opt_out_is_not_mistaken_for_a_retry() -> Result<()> {
    const HOOK_WITHOUT_EVENT_ID: &str = r#"
type: '"crm.changed"'
customer: { crm_id: body.id }
attributes: { unsubscribed: body.off }
suppress: [{ channel: phone, reason: body.sms }]
"#;
    let setup = Setup::default().env("SOJOURN_LIMITS__HOOK_SEARCH_MS", "0").with_faults();
    let server = Server::start(setup).await?;
    let client = server.client()?;
    let patience = Duration::from_secs(30);
    let mut urls = Vec::new();
    for (name, document) in [("crm", DOCUMENT), ("sms", HOOK_WITHOUT_EVENT_ID)] {
        let file = server.scratch().join("hook.yaml");
        std::fs::write(&file, document)?;
        let flags = format!("{name} --file {}", file.display());
        urls.push(put_hook(&server.commands(), &flags).await?);
    }
    let deliver = async |url: &str, body: &Value| {
        until("the hook acknowledges", patience, async || {
            Ok((post(url, &[], body).await?.status == 200).then_some(()))
        })
        .await
    };
    let resubscribe = async |name: &str, value: &str| {
        until("the customer has opted out", patience, async || {
            Ok(is_unsubscribed(&client, name, value).await?.then_some(()))
        })
        .await?;
        let consent = Signal::new("email.subscribed").source("test");
        send(&client, consent.customer(name, value)).await?;
        ensure!(!is_unsubscribed(&client, name, value).await?);
        Ok(())
    };

    // The sender uses the contact's ID for every event, and does not retry the first.
    let joined = Signal::new("crm.joined")
        .source("test")
        .customer("email", "ann@example.org")
        .customer("crm_id", "ann");
    send(&client, joined.attributes(&json!({ "plan": "free" }))?).await?;
    let event =
        |plan| json!([{ "event": "ann", "id": "ann", "why": "unsubscribed", "plan": plan }]);
    post(&urls[0], &[], &event("free")).await?.with_status(503)?;
    resubscribe("email", "ann@example.org").await?;
    deliver(&urls[0], &event("pro")).await?;
    ensure!(is_unsubscribed(&client, "email", "ann@example.org").await?);

    // The same body arrives again much later, and its search is slow again.
    let event = json!({ "id": "bo", "off": true, "sms": "unsubscribed" });
    deliver(&urls[1], &event).await?;
    resubscribe("crm_id", "bo").await?;
    server.faults()?.set_clock_ahead(micros(Duration::from_secs(3_600)))?;
    deliver(&urls[1], &event).await?;
    ensure!(is_unsubscribed(&client, "crm_id", "bo").await?);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_retry_of_an_opt_out_without_an_id_starts_no_second_run() -> Result<()> {
    const HOOK: &str = r#"
type: '"email.unsubscribed"'
customer: { crm_id: body.id }
suppress: [{ channel: phone, reason: body.sms }]
"#;
    const JOURNEY: &str = "
journey: bye
entry: [{ on: email.unsubscribed }]
stages: [{ stage: done, end: done }]
";
    let setup = Setup::default().env("SOJOURN_LIMITS__HOOK_SEARCH_MS", "0");
    let server = Server::start(setup).await?;
    let client = server.client()?;
    publish(&client, JOURNEY).await?;
    let file = server.scratch().join("hook.yaml");
    std::fs::write(&file, HOOK)?;
    let flags = format!("sms --file {}", file.display());
    let url = put_hook(&server.commands(), &flags).await?;

    let event = json!({ "id": "bo", "sms": "unsubscribed" });
    post(&url, &[], &event).await?.with_status(503)?;
    let patience = Duration::from_secs(30);
    until("the hook acknowledges", patience, async || {
        Ok((post(&url, &[], &event).await?.status == 200).then_some(()))
    })
    .await?;
    let latest = execution(&client, &Identifier::new("crm_id", "bo"), "bye").await?;
    ensure!(latest.run == 1, "{latest:?}");
    ensure!(is_unsubscribed(&client, "crm_id", "bo").await?);
    Ok(())
}
