//! Broadcasts that take several days, because of the relay's daily limit or the provider's quota.

use super::schedules::{local_time_after, until_alert};
use super::{
    SEND_COMMAND, WAIT_TIMEOUT, address, addresses, open_shop_with_members, prepare, recipients,
    run, set_attributes, setup, until_broadcast, wait_until_sent,
};
use crate::customers::merges::signal;
use crate::journeys::batches::words;
use crate::support::mailing::{Shop, eventually, with_relay};
use crate::support::{ensure_contains, publish, send};
use anyhow::{Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::mail::{Mail, MailRelay, Step};
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::{AlertKind, BroadcastState};
use sojourn_client::{Client, DEADLINE_MAX};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

const OVER_A_DAY: Duration = Duration::from_mins(24 * 60 + 5);
const RECEIPT_JOURNEY: &str = r#"
journey: receipt
entry: [{ on: shop.paid }]
reentry: { mode: concurrent }
stages:
  - stage: sent
    end: sent
    enter: [{ email: { to: "{{ customer.email }}", subject: Receipt, text: x, required: true } }]
"#;

fn with_subject(relay: &MailRelay, subject: &str) -> Vec<Mail> {
    relay.received().into_iter().filter(|mail| mail.header("Subject") == subject).collect()
}

/// Waits until this many emails have been sent, and the rest wait for the limit.
async fn until_limit_is_reached(client: &Client, sent: u64) -> Result<()> {
    until("the daily limit is reached", WAIT_TIMEOUT, async || {
        let news = client.broadcast("news").await?;
        ensure!(news.state() == BroadcastState::Sending, "{news:?}");
        let has_sent = news.counts.unwrap_or_default().sent >= sent;
        Ok((has_sent && news.continues_at.is_some()).then_some(()))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn on_three_nodes_five_days_of_email_stay_within_the_limit_despite_a_failover() -> Result<()>
{
    const LIMIT: usize = 30;
    let relay = MailRelay::listen(0).await?;
    let mut cluster = Cluster::start(3, with_relay(setup().with_faults(), &relay.url())).await?;
    let client = cluster.client()?.with_deadline(DEADLINE_MAX);
    prepare(&client, 5 * LIMIT).await?;
    publish(&client, RECEIPT_JOURNEY).await?;
    let cli = cluster.commands();
    run(&cli, 0, &format!("relay limit {LIMIT}")).await?;
    run(&cli, 0, &format!("{SEND_COMMAND} --at-most {}", 5 * LIMIT)).await?;

    let mut delivered = 0;
    for day in 1.. {
        // Each node fails once in the middle of a day's emails, so the catalog's owner does too.
        let has_failover = (2..=4).contains(&day);
        if has_failover {
            eventually("the day has begun", || with_subject(&relay, "News").len() > delivered)
                .await?;
            cluster.kill(day - 2)?;
            cluster.restart(day - 2).await?;
            cluster.wait_until_healthy(3).await?;
        }
        let news = until("the day's emails have gone", WAIT_TIMEOUT, async || {
            let news = client.broadcast("news").await.ok();
            let has_begun = with_subject(&relay, "News").len() > delivered;
            Ok(news.filter(|one| has_begun && one.continues_at.or(one.ended_at).is_some()))
        })
        .await?;

        let paid = signal("shop.paid", &format!("order-{day}"), "email=buyer@example.org");
        send(&client, paid).await?;
        eventually("the receipt arrives", || with_subject(&relay, "Receipt").len() == day).await?;
        // Allow enough time for the emails in flight, and for any that would exceed the limit.
        tokio::time::sleep(Duration::from_secs(2)).await;
        let today = with_subject(&relay, "News").len() - delivered;
        ensure!(today <= LIMIT, "{today} emails on day {day}");
        delivered += today;

        if news.ended_at.is_some() || client.broadcast("news").await?.ended_at.is_some() {
            break;
        }
        // A crash wastes the room of the emails in flight. Every other day uses all of the limit.
        ensure!(has_failover || today == LIMIT, "only {today} emails on day {day}");
        ensure!(day < 8, "the failovers have cost more than a day each: {news:?}");
        relay.delay(Duration::from_millis(200));
        for place in 0..3 {
            cluster.faults(place)?.skip(OVER_A_DAY)?;
        }
    }

    let counts = wait_until_sent(&client).await?;
    ensure!((counts.sent, counts.skipped) == (5 * LIMIT as u64, 0), "{counts:?}");
    let reached = BTreeSet::from_iter(with_subject(&relay, "News").into_iter().map(|mail| mail.to));
    ensure!(Vec::from_iter(reached) == addresses(0..5 * LIMIT));
    cluster.verify().await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_rising_limit_is_forecast_and_kept_until_the_end_time() -> Result<()> {
    let (shop, cli) = open_shop_with_members(setup().with_faults(), 40).await?;
    let client = &shop.client;
    run(&cli, 0, "relay limit 4 --rise 100 --up-to 10").await?;
    let end = local_time_after("UTC", 60 * 3_600)?;
    let line = format!("{SEND_COMMAND} --send-until {end}");

    // The days would have 4, 8, 10, 10 and 8 emails.
    let review = cli.json(&words(&line)).await?;
    let days = review["duration"]["seconds"].as_u64().map(|seconds| seconds / 86_400);
    ensure!(days == Some(4) && review["daily_limit"] == 4, "{review}");
    ensure_contains(&review["warnings"].to_string(), "beyond the end time")?;

    run(&cli, 0, &format!("{line} --at-most 40")).await?;
    until_limit_is_reached(client, 4).await?;
    let reached = recipients(&shop.relay);
    let leavers = Vec::from_iter((0..40).map(address).filter(|to| !reached.contains(to)).take(5));
    for leaver in &leavers {
        set_attributes(client, &format!("email={leaver}"), json!({ "unsubscribed": true })).await?;
    }
    for sent in [12, 22] {
        shop.server.faults()?.skip(OVER_A_DAY)?;
        until_limit_is_reached(client, sent).await?;
        ensure!(shop.relay.count() as u64 == sent, "{} instead of {sent}", shop.relay.count());
    }

    shop.server.faults()?.skip(OVER_A_DAY)?;
    let counts = wait_until_sent(client).await?;
    ensure!((counts.sent, counts.skipped) == (22, 18), "{counts:?}");
    crate::cluster::handovers::wait_until_all_settled(client).await?;
    let reached = recipients(&shop.relay);
    ensure!(reached.len() == 22 && leavers.iter().all(|leaver| !reached.contains(leaver)));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn refused_emails_use_none_of_the_limit_and_pause_the_broadcast_after_a_day() -> Result<()> {
    let (shop, cli) = open_shop_with_members(setup().with_faults(), 6).await?;
    let client = &shop.client;
    run(&cli, 0, "relay limit 100").await?;
    shop.relay.refuse_at(Step::End, "", "550 5.4.5 daily sending quota exceeded");
    run(&cli, 0, &format!("{SEND_COMMAND} --at-most 6")).await?;
    eventually("all were tried", || shop.relay.attempted_recipients().len() >= 6).await?;

    shop.server.faults()?.skip(OVER_A_DAY)?;
    let paused = until_broadcast(client, "it pauses", |state, _| state == BroadcastState::Paused);
    ensure!(paused.await?.counts.unwrap_or_default().waiting == 6);
    let alert = until_alert(client, AlertKind::Late).await?;
    ensure_contains(&alert.description, "could not send any email for a day")?;

    shop.relay.accept_all();
    run(&cli, 0, "broadcast resume news").await?;
    wait_until_sent(client).await?;
    ensure!(recipients(&shop.relay) == addresses(0..6));

    shop.relay.refuse("c0", "550 5.1.1 no such user");
    let again = SEND_COMMAND.replace("send news", "send again");
    run(&cli, 1, &format!("{again} --at-most 6 --wait")).await?;
    let limits = client.email_setup().await?.broadcast_limits;
    ensure!(limits.len() == 1 && limits[0].used == 11, "{limits:?}");
    Ok(())
}

/// Moves the clock by an hour, and waits until the relay has been offered another email.
async fn until_next_retry(shop: &Shop) -> Result<()> {
    let before = shop.relay.attempted_recipients().len();
    shop.server.faults()?.skip(Duration::from_mins(61))?;
    until("the email is retried", WAIT_TIMEOUT, async || {
        // A signal wakes the scheduler, which would otherwise notice the jump only seconds later.
        let now = json!({ "seen": format!("{:?}", Instant::now()) });
        set_attributes(&shop.client, "email=c0@example.org", now).await?;
        let has_ended = shop.client.broadcast("news").await?.ended_at.is_some();
        Ok((has_ended || shop.relay.attempted_recipients().len() > before).then_some(()))
    })
    .await?;
    tokio::time::sleep(Duration::from_millis(200)).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn the_last_email_outlasts_a_quota_but_fails_if_the_relay_refuses_its_address() -> Result<()>
{
    let (shop, cli) = open_shop_with_members(setup().with_faults(), 6).await?;
    let client = &shop.client;
    shop.relay.refuse("c0", "550 5.4.5 daily sending quota exceeded");
    run(&cli, 0, &format!("{SEND_COMMAND} --at-most 6")).await?;
    until_broadcast(client, "the others are sent", |_, counts| counts.sent == 5).await?;
    for _ in 0..16 {
        until_next_retry(&shop).await?;
    }
    let news = client.broadcast("news").await?;
    ensure!(news.counts.unwrap_or_default().waiting == 1, "{news:?}");

    shop.relay.accept_all();
    shop.relay.refuse("c0", "554 5.7.1 Recipient address rejected: Access denied");
    for _ in 0..3 {
        until_next_retry(&shop).await?;
    }
    let counts = wait_until_sent(client).await?;
    ensure!((counts.sent, counts.failed) == (5, 1), "{counts:?}");
    Ok(())
}
