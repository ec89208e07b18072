//! Broadcasts that test their subject.

use super::schedules::until_alert;
use super::{
    SEND_COMMAND, WAIT_TIMEOUT, address, open_shop_with_members, recipients, run, set_attributes,
    setup, wait_until_sent,
};
use crate::customers::merges::link_identifiers;
use crate::journeys::batches::words;
use crate::support::ensure_contains;
use anyhow::{Context, Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::mail::Mail;
use sojourn_chaos_tests::wait::until;
use sojourn_client::Client;
use sojourn_client::wire::{AlertKind, SubjectTestResult};
use std::collections::BTreeSet;
use std::time::Duration;

const TEST_FLAGS: &str =
    "--test-subject Plain --test-subject For-{{customer.plan}} --test-share 50";

/// Waits until the test has been sent in full.
async fn until_test_is_sent(client: &Client) -> Result<SubjectTestResult> {
    until("the test has been sent", WAIT_TIMEOUT, async || {
        let result = client.broadcast("news").await.ok().and_then(|news| news.subject_test);
        Ok(result.filter(|result| result.ends_at.is_some()))
    })
    .await?;
    tokio::time::sleep(Duration::from_millis(500)).await;
    client.broadcast("news").await?.subject_test.context("the test's result")
}

fn subjects(mails: &[Mail]) -> Vec<String> {
    Vec::from_iter(BTreeSet::from_iter(mails.iter().map(|mail| mail.header("Subject"))))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn the_rest_get_the_most_clicked_subject_despite_a_pause_a_restart_and_a_merge() -> Result<()>
{
    let tracked = (setup().with_faults())
        .env("SOJOURN_EMAIL__TRACKING", "true")
        .env("SOJOURN_LISTEN__PUBLIC_URL", "http://localhost");
    let (mut shop, cli) = open_shop_with_members(tracked, 40).await?;
    link_identifiers(&shop.client).await?;
    let line = format!("{SEND_COMMAND} {TEST_FLAGS}");
    let review = cli.json(&words(&line)).await?;
    ensure!(review["reached"] == 40, "{review}");
    ensure_contains(&review["warnings"].to_string(), "only about 10")?;
    ensure_contains(&run(&cli, 1, &format!("{line} --at-most 39")).await?, "has 40 members")?;
    run(&cli, 0, &format!("{line} --at-most 40")).await?;

    let ends_at = until_test_is_sent(&shop.client).await?.ends_at;
    let tested = shop.relay.received();
    ensure!(subjects(&tested) == ["For-pro", "Plain"] && tested.len() < 30, "{}", tested.len());
    for mail in tested.iter().filter(|mail| mail.header("Subject") == "For-pro").take(2) {
        let html = mail.part("text/html");
        let click = &html[html.find("/mail/c/").context("a tracked link")?..];
        http::get(shop.server.http_address(), click.split('"').next().unwrap_or_default()).await?;
    }

    let mut rest = Vec::from_iter((0..40).map(address));
    rest.retain(|to| tested.iter().all(|mail| mail.to != *to));
    let leaver = format!("email={}", rest.remove(0));
    set_attributes(&shop.client, &leaver, json!({ "unsubscribed": true })).await?;
    let merge = format!("customer merge email={} --into email={}", tested[0].to, rest.remove(0));
    run(&cli, 0, &format!("{merge} --reason test")).await?;
    run(&cli, 0, "broadcast pause news").await?;
    shop.server.kill_and_restart().await?;
    run(&cli, 0, "broadcast resume news").await?;
    ensure!(until_test_is_sent(&shop.client).await?.ends_at == ends_at);
    ensure!(shop.relay.count() == tested.len());

    shop.server.faults()?.skip(Duration::from_hours(4))?;
    wait_until_sent(&shop.client).await?;
    let later = shop.relay.received().split_off(tested.len());
    ensure!(subjects(&later) == ["For-pro"]);
    let mut reached = Vec::from_iter(later.into_iter().map(|mail| mail.to));
    reached.sort();
    rest.sort();
    ensure!(reached == rest, "{reached:?}");

    let shown = run(&cli, 0, "broadcast show news").await?;
    ensure_contains(&shown, "Subject 2 has the highest click rate, but the difference could be")?;
    let resend = cli.json(&words("broadcast send again --resend-of news")).await?;
    ensure!(resend["email"]["subject"] == "For-{{customer.plan}}", "{resend}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn without_tracking_only_the_sender_can_pick_and_is_reminded_to() -> Result<()> {
    let (shop, cli) = open_shop_with_members(setup().with_faults(), 20).await?;
    let client = &shop.client;
    let line = format!("{SEND_COMMAND} {TEST_FLAGS}");
    ensure_contains(&run(&cli, 0, &line).await?, "cannot find a winner")?;
    for (flags, problem) in [
        ("", "not tracked"),
        (" --test-subject Plain", "two subjects are the same"),
        (" --test-subject {{oops", "subject_test.subjects"),
        (" --at 2099-01-01T09:00 --local", "local time"),
        (" --at 2099-01-01T09:00 --send-until 2099-01-01T10:00", "after the subject test"),
    ] {
        ensure_contains(&run(&cli, 1, &format!("{line} --at-most 20{flags}")).await?, problem)?;
    }

    run(&cli, 0, &format!("{line} --pick-by sender --at-most 20")).await?;
    until_test_is_sent(client).await?;
    let tested = shop.relay.count();
    shop.server.faults()?.skip(Duration::from_hours(29))?;
    ensure_contains(&until_alert(client, AlertKind::Late).await?.description, "nobody has picked")?;
    ensure!(shop.relay.count() == tested && tested < 20);

    run(&cli, 1, "broadcast pick news 3").await?;
    run(&cli, 0, "broadcast pick news 1").await?;
    wait_until_sent(client).await?;
    ensure!(subjects(&shop.relay.received()[tested..]) == ["Plain"]);
    ensure!(recipients(&shop.relay) == super::addresses(0..20));
    ensure_contains(&run(&cli, 1, "broadcast pick news 2").await?, "already been picked")?;
    ensure_contains(&run(&cli, 0, "audit list --all").await?, "Audiences.PickBroadcastSubject")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn subjects_can_be_corrected_until_the_broadcast_starts() -> Result<()> {
    let (shop, cli) = open_shop_with_members(setup(), 20).await?;
    let test = "--test-subject Sprnig --test-subject Ferns --test-share 90 --pick-by sender";
    run(&cli, 0, &format!("{SEND_COMMAND} {test} --at 2099-01-01T09:00 --at-most 20")).await?;

    for (flags, problem) in [
        ("--subject Spring", "expected 2 to 4"),
        ("--subject Ferns --subject Ferns", "two subjects are the same"),
        ("--subject Ferns --subject {{oops", "subject_test.subjects"),
    ] {
        ensure_contains(&run(&cli, 1, &format!("broadcast edit news {flags}")).await?, problem)?;
    }
    run(&cli, 0, "broadcast edit news --subject Spring --subject Ferns").await?;
    run(&cli, 0, "broadcast reschedule news --now").await?;
    until_test_is_sent(&shop.client).await?;
    ensure!(subjects(&shop.relay.received()) == ["Ferns", "Spring"]);

    let late = run(&cli, 1, "broadcast edit news --subject Summer --subject Ferns").await?;
    ensure_contains(&late, "already")
}
