//! Replies and payloads of other systems are shown only to callers who may view customer data.

use crate::access::offboarding::command;
use crate::access::people::WAIT_TIMEOUT;
use crate::support::guarded::{self, GuardedCluster};
use crate::support::mailing::with_relay;
use crate::support::mock_api::MockApi;
use crate::support::{ensure_contains, publish};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::wait::until;

const ANN: &str = "ann@example.org";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn errors_and_payloads_hide_customers_from_those_who_cannot_view_them() -> Result<()> {
    let relay = MailRelay::listen(0).await?;
    relay.refuse("ann", "421 4.3.2 <ann@example.org>: shutting down");
    let api = MockApi::start(|_| (503, json!({ "error": ANN }))).await?;
    let guarded = GuardedCluster::start_with(1, with_relay(Setup::default(), &relay.url())).await?;
    let run = async |line: &str| command(&guarded, &guarded.root, line).await;

    run(&format!("endpoint put crm --url {}", api.url)).await?;
    for (name, action) in [
        ("sync", "webhook: { to: crm }"),
        ("mail", "email: { to: ann@example.org, subject: x, text: x }"),
    ] {
        let text = format!(
            "journey: {name}\nentry: [{{ on: form.sent }}]\nstages: [{{ stage: a, enter: [{{ {action} }}], end: done }}]"
        );
        publish(&guarded.admin()?, &text).await?;
    }

    let hook = run("hook put form --type form.sent --customer email=/email").await?;
    let url = hook["address"].as_str().context("no URL")?;
    for body in [json!({ "email": ANN }), json!({ "other": ANN })] {
        http::post(url, &[], &body.to_string()).await?;
    }

    let least = ["endpoints.read", "signals.define", "cluster.read"];
    let blind = guarded.token_with("*", &least).await?;
    let reader = guarded.token_with("*", &[&least[..], &["signals.read"]].concat()).await?;
    for (line, kept) in [
        ("endpoint list", "answered 503"),
        ("cluster status", "refused: 421"),
        ("hook show form", "no_customer"),
        ("hook events form", "signals.read"),
    ] {
        let args = Vec::from_iter(line.split(' ').chain(["--json"]));
        let output = async |token: &str| {
            let output = guarded::run(&guarded.cluster.commands(), token, &args).await?;
            anyhow::Ok(String::from_utf8(output.stdout)?)
        };
        until(line, WAIT_TIMEOUT, async || Ok(output(&reader).await?.contains(ANN).then_some(())))
            .await?;
        let shown = output(&blind).await?;
        ensure_contains(&shown, kept)?;
        ensure!(!shown.contains(ANN), "{shown}");
    }
    Ok(())
}
