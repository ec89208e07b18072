//! Alert rules and recipients.

use super::{
    TRIAL_JOURNEY, is_resolved, next_check, run, send_to_each, start_pager, wait_for_alert,
};
use crate::support::mailing::with_relay;
use crate::support::mock_api::{EndpointFixture, MockApi};
use crate::support::{ensure_contains, publish};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_client::Code;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn the_most_specific_rule_applies_and_mistakes_are_refused() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    publish(&client, TRIAL_JOURNEY).await?;
    let _api = start_pager(&cli).await?;
    for (command, why) in [
        ("set stalled trail --off", "no journey \"trail\""),
        ("set stalled trial/paid --off", "no stage \"paid\""),
        ("set stalled --period 1h", "has a threshold, not a period"),
        ("set failures pager --off", "endpoint/NAME"),
        ("set overrides --period 91d", "at most 90 days"),
        ("delay --fire 2d", "at most one day"),
        ("recipient add --email ops", "one email address"),
        ("recipient add --endpoint slack", "no endpoint \"slack\""),
    ] {
        ensure_contains(&run(&cli, 1, &format!("alert {command}")).await?, why)?;
    }

    let named = ["alert", "recipient", "add", "--email", "Ops <Ops@example.org>"];
    cli.expect_exit(0, &named).await?;
    run(&cli, 0, "alert recipient remove --email ops@example.org").await?;
    ensure!(!run(&cli, 0, "alert settings").await?.contains('@'));

    let stale = client.alert_settings().await?.settings.context("settings")?;
    run(&cli, 0, "alert set stalled --threshold 2 --off").await?;
    let conflict = client.put_alert_settings(stale, "test").await.err();
    ensure!(conflict.is_some_and(|error| error.code() == Code::Conflict));

    send_to_each(&client, "trial.started", 0..3).await?;
    next_check(&server, "complete").await?;
    ensure!(client.alerts(true).await?.is_empty());
    run(&cli, 0, "alert set stalled trial --on").await?;
    ensure!(wait_for_alert(&client, 1, |a| a.count == 3).await?.threshold == 2);
    run(&cli, 0, "alert set stalled trial/waiting --threshold 4").await?;
    wait_for_alert(&client, 1, is_resolved).await?;
    run(&cli, 0, "alert reset stalled trial/waiting").await?;
    wait_for_alert(&client, 2, |_| true).await?;
    run(&cli, 0, "journey deactivate trial --mode hold").await?;
    wait_for_alert(&client, 2, is_resolved).await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_recipient_can_be_an_operation_of_an_endpoint() -> Result<()> {
    let slack = MockApi::start(|request| {
        let is_known = request.body.contains("#ops");
        (200, json!({ "ok": is_known, "error": "channel_not_found" }))
    })
    .await?;
    let bench = EndpointFixture::start().await?;
    let definition = include_str!("../../../../../formats/presets/slack/endpoint.yaml");
    let token = "--credential token=token";
    bench.endpoint(&slack.url, definition, token).await?;
    let add = "alert recipient add --endpoint api --operation post_message";
    ensure_contains(&bench.run(1, add).await?, "needs the input `channel`")?;
    bench.run(0, &format!("{add} --input channel=#ops")).await?;
    bench.run(0, "alert test").await?;
    let request = slack.until("/api/chat.postMessage", 1).await?.remove(0);
    ensure!(request.header("authorization") == "Bearer secret-token");
    let body: Value = serde_json::from_str(&request.body)?;
    ensure_contains(&body["text"].to_string(), "[default] Test notification")?;

    bench.run(0, &format!("{add} --input channel=#typo")).await?;
    ensure_contains(&bench.run(1, "alert test").await?, "channel_not_found")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sandbox_captures_its_notifications() -> Result<()> {
    let relay = MailRelay::listen(0).await?;
    let api = MockApi::start(|_| (200, Value::Null)).await?;
    let server = Server::start(with_relay(Setup::default(), &relay.url())).await?;
    let cli = server.commands();
    run(&cli, 0, "workspace create play --sandbox").await?;
    for command in [
        format!("endpoint put pager --url {}", api.url).as_str(),
        "alert recipient add --endpoint pager",
        "alert recipient add --email ops@example.org",
        "alert delay --fire 0s",
        "alert set silence never.sent --period 1s",
        "alert test",
    ] {
        run(&cli, 0, &format!("{command} --workspace play")).await?;
    }
    wait_for_alert(&server.client()?.with_workspace("play"), 1, |_| true).await?;
    let inbox = cli.json(&["inbox", "list", "--workspace", "play"]).await?;
    ensure!(inbox.as_array().is_some_and(|all| all.len() == 4), "{inbox}");
    ensure!(api.requests("").is_empty() && relay.received().is_empty());
    ensure!(server.client()?.alerts(true).await?.is_empty());
    Ok(())
}
