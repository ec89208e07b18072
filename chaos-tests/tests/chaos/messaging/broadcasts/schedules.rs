//! Broadcasts that are scheduled, sent at a local time, or too late.

use super::{
    PRO, SEND, WITHIN, add_members, address, addresses, recipients, run, sent, set, setup, shop,
    until_news,
};
use crate::journeys::batches::words;
use crate::support::{publish, says};
use anyhow::{Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::wait::until;
use sojourn_client::Client;
use sojourn_client::wire::{self, AlertKind, BroadcastState};
use std::time::Duration;

async fn until_alert(client: &Client, kind: AlertKind) -> Result<wire::Alert> {
    until("the alert fires", WITHIN, async || {
        let mut alerts = client.alerts(false).await?.into_iter();
        Ok(alerts.find(|alert| alert.kind() == kind && alert.subject == "broadcast.news"))
    })
    .await
}

/// The wall clock time in a zone, some seconds from now.
pub(super) fn soon(zone: &str, seconds: i64) -> Result<String> {
    let time = jiff::Timestamp::now() + jiff::SignedDuration::from_secs(seconds);
    Ok(time.in_tz(zone)?.strftime("%Y-%m-%dT%H:%M:%S").to_string())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_scheduled_broadcast_is_listed_when_due_and_pauses_above_its_ceiling() -> Result<()> {
    let (mut shop, cli) = shop(setup().with_faults(), 3).await?;
    run(&cli, 0, "workspace update --time-zone Asia/Tokyo").await?;
    run(&cli, 0, SEND).await?;
    let line = format!("{SEND} --at {} --at-most 3", soon("Asia/Tokyo", 600)?);
    let shown = cli.json(&words(&line)).await?;
    ensure!(shown["state"] == "scheduled", "{shown}");
    add_members(&shop.client, 3..5).await?;
    set(&shop.client, "email=c0@example.org", json!({ "plan": "free" })).await?;
    says(&run(&cli, 1, "template delete news").await?, "broadcast news")?;
    says(&run(&cli, 1, "audience delete pro").await?, "news")?;
    let edited = PRO.replace("==", "!=");
    ensure!(shop.client.put_audience(&edited, None, "ann").await.is_err());
    shop.server.crash().await?;
    shop.server.faults()?.skip(Duration::from_secs(600))?;

    let client = &shop.client;
    says(&run(&cli, 1, "broadcast show news --wait").await?, "has 4 members")?;
    let alert = until_alert(client, AlertKind::Ceiling).await?;
    says(&alert.title, "Broadcast news")?;
    says(&alert.description, "Nothing was sent: audience pro has 4")?;
    run(&cli, 0, "broadcast resume news").await?;
    says(&run(&cli, 1, "broadcast show news --wait").await?, "has 4 members")?;
    ensure!(shop.relay.asked().is_empty());
    run(&cli, 0, "broadcast resume news --at-most 4").await?;
    run(&cli, 0, "broadcast show news --wait").await?;
    ensure!(recipients(&shop.relay) == addresses(1..5));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_local_broadcast_waits_for_each_zone_and_for_a_pause() -> Result<()> {
    let (shop, cli) = shop(setup().with_faults(), 4).await?;
    let client = &shop.client;
    run(&cli, 0, "workspace update --time-zone Asia/Dubai").await?;
    for (n, zone) in [(1, "Asia/Muscat"), (2, "Asia/Tokyo"), (3, "America/Lima")] {
        set(client, &format!("email={}", address(n)), json!({ "time_zone": zone })).await?;
    }
    run(&cli, 0, SEND).await?;
    let line = format!("{SEND} --at {} --local", soon("Asia/Dubai", 600)?);
    let dry = cli.json(&words(&line)).await?;
    ensure!(dry["reached"] == 3 && dry["excluded"][0]["code"] == "time_passed", "{dry}");
    run(&cli, 0, &format!("{line} --at-most 4")).await?;
    until_news(client, "three wait", |_, c| (c.entered, c.waiting, c.time_passed) == (3, 3, 1))
        .await?;
    run(&cli, 0, "broadcast pause news").await?;
    shop.server.faults()?.skip(Duration::from_secs(600))?;
    // Allow enough time for the emails to be sent if the pause were not working.
    tokio::time::sleep(Duration::from_secs(3)).await;
    ensure!(shop.relay.asked().is_empty());

    run(&cli, 0, "broadcast resume news").await?;
    let now = until_news(client, "only Lima waits", |_, c| (c.sent, c.waiting) == (2, 1)).await?;
    ensure!(now.state() == BroadcastState::Sending);
    ensure!(recipients(&shop.relay) == addresses(0..2));

    // A broadcast's generated journey cannot be managed with the ordinary journey commands.
    for line in [
        "journey migrate broadcast.news --from 1 --to 2 --yes --reason test",
        "execution migrate --customer email=c3@example.org --journey broadcast.news --from 1 --to 2 --reason test",
        "journey deactivate broadcast.news --mode drop",
        "journey delete broadcast.news",
    ] {
        says(&run(&cli, 1, line).await?, "generated for a broadcast")?;
    }

    // The member in Lima is not due for nine hours, so simulate that with an override.
    run(&cli, 0, "broadcast cancel news").await?;
    let lima = "--customer email=c3@example.org --journey broadcast.news";
    run(&cli, 0, &format!("execution override {lima} --to sent --run-actions --reason test"))
        .await?;
    until("its email is withdrawn", WITHIN, async || {
        let timeline = run(&cli, 0, &format!("execution timeline {lima}")).await?;
        Ok(timeline.contains("the broadcast was cancelled").then_some(()))
    })
    .await?;
    ensure!(recipients(&shop.relay) == addresses(0..2));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn broadcasts_that_are_a_day_late_are_dropped() -> Result<()> {
    let (mut shop, cli) = shop(setup().with_faults(), 3).await?;
    // One broadcast has not started yet. The other has, but its members are waiting for their local
    // time.
    run(&cli, 0, SEND).await?;
    let at = format!("--at {} --at-most 3", soon("UTC", 600)?);
    run(&cli, 0, &format!("{} {at}", SEND.replace("send news", "send later"))).await?;
    run(&cli, 0, &format!("{SEND} {at} --local")).await?;
    until_news(&shop.client, "all have entered", |_, counts| counts.entered == 3).await?;
    shop.server.stop().await?;
    shop.server.faults()?.clock(25 * 3_600_000_000)?;
    shop.server.again().await?;

    for name in ["news", "later"] {
        says(&run(&cli, 1, &format!("broadcast show {name} --wait")).await?, "dropped")?;
    }
    says(&until_alert(&shop.client, AlertKind::Late).await?.title, "was dropped")?;
    ensure!(shop.relay.asked().is_empty());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_local_broadcast_reaches_each_address_once_however_many_batches_run_meanwhile()
-> Result<()> {
    let (shop, cli) = shop(setup().with_faults(), 2).await?;
    let client = &shop.client;
    let at = soon("UTC", 3_600)?;
    run(&cli, 0, &format!("{SEND} --at {at} --local --once-per-address --at-most 2")).await?;
    until_news(client, "both wait", |_, c| c.entered == 2).await?;
    // Overflow the 32 batch markers that a customer record keeps. Each enrolment adds three.
    for n in 0..12 {
        let rules = "entry: [{ on: crm.invited }]\nstages: [{ stage: done, end: done }]";
        publish(client, &format!("journey: other{n}\n{rules}")).await?;
        run(&cli, 0, &format!("audience enrol pro other{n} --at-most 2 --wait")).await?;
    }
    set(client, "email=c1@example.org", json!({ "email": address(0) })).await?;
    shop.server.faults()?.skip(Duration::from_hours(1))?;
    sent(client).await?;
    ensure!(recipients(&shop.relay) == addresses([0]));
    Ok(())
}
