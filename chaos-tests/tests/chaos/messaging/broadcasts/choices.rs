//! Broadcasts that go to everyone, exclude audiences, resend another or are rescheduled.

use super::schedules::local_time_after;
use super::{
    SEND_COMMAND, WAIT_TIMEOUT, add_members, address, addresses, open_shop_with_members,
    recipients, run, set_attributes, setup, until_broadcast, wait_until_sent,
};
use crate::customers::merges::link_identifiers;
use crate::journeys::batches::words;
use crate::support::mailing::Shop;
use crate::support::{ensure_contains, publish};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::wait::until;
use std::time::Duration;

/// Loads a tracking URL in a member's latest email, and waits until its broadcast has counted that.
async fn load_tracking_url(shop: &Shop, broadcast: &str, member: usize, path: &str) -> Result<()> {
    let before = shop.client.broadcast(broadcast).await?.counts.unwrap_or_default().opened;
    let mail = shop.relay.received().into_iter().rfind(|mail| mail.to == address(member));
    let html = mail.context("an email")?.part("text/html");
    let url = &html[html.find(path).context("a tracking URL")?..];
    http::get(shop.server.http_address(), url.split('"').next().unwrap_or_default()).await?;
    until("the open is counted", WAIT_TIMEOUT, async || {
        Ok(shop
            .client
            .broadcast(broadcast)
            .await?
            .counts
            .filter(|counts| counts.opened > before)
            .map(drop))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_broadcast_to_everyone_skips_customers_excluded_before_sending() -> Result<()> {
    let (shop, cli) = open_shop_with_members(setup(), 2).await?;
    let client = &shop.client;
    for n in 2..5 {
        set_attributes(client, &format!("email={}", address(n)), json!({ "plan": "free" })).await?;
    }
    // One customer shares an excluded member's address, and one has none.
    set_attributes(client, "crm=1", json!({ "plan": "free", "email": address(0) })).await?;
    set_attributes(client, "crm=2", json!({ "plan": "free" })).await?;

    let send = "broadcast send news --everyone --template news --exclude pro";
    let review = cli.json(&words(send)).await?;
    ensure!(
        review["members"] == 6
            && review["reached"] == 3
            && review["excluded"][0]["code"] == "excluded",
        "{review}"
    );

    for (line, problem) in [
        (format!("{send} --at-most 4"), "has 6 members"),
        (format!("{send} --exclude typo"), "no audience"),
        (format!("{SEND_COMMAND} --exclude pro"), "chosen and excluded"),
    ] {
        ensure_contains(&run(&cli, 1, &line).await?, problem)?;
    }

    run(&cli, 0, "sending pause --reason test").await?;
    run(&cli, 0, &format!("{send} --at-most 6")).await?;
    until_broadcast(client, "they have entered", |_, counts| counts.entered == 3).await?;
    ensure_contains(&run(&cli, 1, "audience delete pro").await?, "news")?;
    let resend = "broadcast send again --resend-of news --at-most 5";
    ensure_contains(&run(&cli, 1, resend).await?, "has not ended")?;

    add_members(client, 2..3).await?;
    run(&cli, 0, "sending resume").await?;
    ensure!(wait_until_sent(client).await?.skipped == 4);
    ensure!(recipients(&shop.relay) == addresses(3..5));
    ensure_contains(&run(&cli, 1, resend).await?, "no tracked opens")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_resend_reaches_only_those_who_got_the_email_and_have_not_read_it() -> Result<()> {
    let tracked = setup()
        .env("SOJOURN_EMAIL__TRACKING", "true")
        .env("SOJOURN_LISTEN__PUBLIC_URL", "http://localhost");
    let (shop, cli) = open_shop_with_members(tracked, 7).await?;
    let client = &shop.client;
    link_identifiers(client).await?;
    client.put_contact_policy("topics: [{ topic: letters }]", "ann").await?;
    run(&cli, 0, &format!("{SEND_COMMAND} --topic letters --at-most 7 --wait")).await?;
    let resend = "broadcast send again --resend-of news";
    ensure!(cli.json(&words(resend)).await?["reached"] == 7);

    // Member 0 opens the email, 1 clicks, 2 is merged with 0, 3 unsubscribes from the topic, and 7
    // is new.
    load_tracking_url(&shop, "news", 0, "/mail/o/").await?;
    load_tracking_url(&shop, "news", 1, "/mail/c/").await?;
    run(&cli, 0, "customer merge email=c0@example.org --into email=c2@example.org --reason test")
        .await?;
    run(&cli, 0, "customer unsubscribe email=c3@example.org --topic letters").await?;
    add_members(client, 7..8).await?;
    let review = cli.json(&words(resend)).await?;
    ensure!(review["members"] == 4 && review["reached"] == 3, "{review}");

    // Member 4 opens the original email while the resend is pending.
    run(&cli, 0, "sending pause --reason test").await?;
    run(&cli, 0, &format!("{resend} --at-most 4")).await?;
    until("they have entered", WAIT_TIMEOUT, async || {
        Ok(client.broadcast("again").await?.counts.filter(|counts| counts.entered == 4))
    })
    .await?;
    load_tracking_url(&shop, "news", 4, "/mail/o/").await?;
    run(&cli, 0, "sending resume").await?;
    ensure_contains(
        &run(&cli, 0, &format!("{resend} --at-most 4 --wait")).await?,
        "not sent again",
    )?;
    ensure!(recipients(&shop.relay) == addresses((0..7).chain([5, 6])));

    // Opening the resend counts too.
    load_tracking_url(&shop, "again", 5, "/mail/o/").await?;
    run(&cli, 0, "broadcast send last --resend-of news --at-most 2 --wait").await?;
    ensure!(recipients(&shop.relay) == addresses((0..7).chain([5, 6, 6])));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_broadcast_can_be_rescheduled_until_it_starts() -> Result<()> {
    let (shop, cli) = open_shop_with_members(setup().with_faults(), 2).await?;
    let client = &shop.client;
    set_attributes(client, "email=c1@example.org", json!({ "time_zone": "America/Lima" })).await?;
    run(&cli, 0, &format!("{SEND_COMMAND} --at {} --at-most 2", local_time_after("UTC", 3_600)?))
        .await?;
    let reschedule = "broadcast reschedule news";
    ensure_contains(
        &run(&cli, 1, &format!("{reschedule} --at 2020-01-01T09:00")).await?,
        "has already passed",
    )?;
    run(&cli, 0, &format!("{reschedule} --at 2099-01-01T09:00 --local")).await?;
    shop.server.faults()?.skip(Duration::from_secs(7_200))?;
    ensure_contains(&run(&cli, 0, "broadcast show news").await?, "scheduled")?;

    // The rescheduled broadcast still uses local time, so the member in Lima is due five hours
    // after the one in UTC.
    run(&cli, 0, &format!("{reschedule} --at {}", local_time_after("UTC", 10_800)?)).await?;
    until_broadcast(client, "they have entered", |_, counts| counts.entered == 2).await?;
    ensure_contains(&run(&cli, 1, &format!("{reschedule} --now")).await?, "already started")?;
    shop.server.faults()?.skip(Duration::from_secs(3_600))?;
    until_broadcast(client, "one is sent", |_, counts| counts.sent > 0).await?;
    ensure!(recipients(&shop.relay) == addresses([0]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_resend_respects_exclusions_erasure_and_imported_history() -> Result<()> {
    let tracked = setup()
        .env("SOJOURN_EMAIL__TRACKING", "true")
        .env("SOJOURN_LISTEN__PUBLIC_URL", "http://localhost");
    let (shop, cli) = open_shop_with_members(tracked, 4).await?;
    let client = &shop.client;
    client.put_audience("audience: staff\nwhen: has(customer.desk)", None, "ann").await?;
    run(&cli, 0, &format!("{SEND_COMMAND} --exclude staff --at-most 4 --wait")).await?;

    // Member 0 joins the staff, and member 1 is erased and returns. Another system's emails to
    // members 2 and 4 are imported.
    set_attributes(client, "email=c0@example.org", json!({ "desk": 1 })).await?;
    run(&cli, 0, "customer erase email=c1@example.org --reason asked --yes").await?;
    set_attributes(client, "email=c1@example.org", json!({ "plan": "pro", "back": true })).await?;
    let folder = tempfile::tempdir()?;
    let file = folder.path().join("emails.csv");
    let rows = "email,type,time,journey\n\
                c2@example.org,email.opened,2024-05-01T10:00:00Z,broadcast.news\n\
                c4@example.org,email.sent,2024-05-01T10:00:00Z,broadcast.news\n";
    std::fs::write(&file, rows)?;
    let flags = "--history --no-resume --yes --customer email=email --type type --time time";
    run(&cli, 0, &format!("signal import {} {flags}", file.display())).await?;
    add_members(client, 4..5).await?;

    let resend = "broadcast send again --resend-of news";
    for (choice, reached) in [("--everyone", 2), ("--audience staff", 1)] {
        let review = cli.json(&words(&format!("{resend} {choice}"))).await?;
        ensure!(review["reached"] == reached, "{choice}: {review}");
    }
    run(&cli, 0, &format!("{resend} --audience pro --at-most 3 --wait")).await?;
    ensure!(recipients(&shop.relay) == addresses((0..4).chain([2, 3])));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_resend_avoids_an_address_whose_reader_has_left_the_audience() -> Result<()> {
    let tracked = setup()
        .env("SOJOURN_EMAIL__TRACKING", "true")
        .env("SOJOURN_LISTEN__PUBLIC_URL", "http://localhost");
    let (shop, cli) = open_shop_with_members(tracked, 0).await?;
    let client = &shop.client;
    for twin in ["crm=1", "crm=2"] {
        set_attributes(client, twin, json!({ "plan": "pro", "email": address(0) })).await?;
    }
    run(&cli, 0, &format!("{SEND_COMMAND} --per-customer --at-most 2 --wait")).await?;
    load_tracking_url(&shop, "news", 0, "/mail/o/").await?;
    // The two customers share an address, so either may have opened the email. Neither may get the
    // resend.
    for twin in ["crm=1", "crm=2"] {
        set_attributes(client, twin, json!({ "plan": "free" })).await?;
        let resend = "broadcast send again --resend-of news --once-per-address";
        let review = cli.json(&words(resend)).await?;
        ensure!(review["reached"] == 0, "{twin}: {review}");
        set_attributes(client, twin, json!({ "plan": "pro" })).await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_waiting_email_keeps_its_address_through_many_later_batches() -> Result<()> {
    const BRIEF_JOURNEY: &str = "journey: brief\nreentry: { mode: after_exit }\nentry: [{ joins: pro, per_day: 99 }]\n\
                         stages: [{ stage: done, end: done }]";
    let (shop, cli) = open_shop_with_members(setup(), 1).await?;
    let client = &shop.client;
    set_attributes(client, "crm=1", json!({ "plan": "pro", "email": address(1) })).await?;
    publish(client, BRIEF_JOURNEY).await?;
    run(&cli, 0, "sending pause --reason test").await?;
    run(&cli, 0, &format!("{SEND_COMMAND} --at-most 2")).await?;
    until_broadcast(client, "they have entered", |_, counts| counts.entered == 2).await?;
    for _ in 0..12 {
        run(&cli, 0, "audience enrol pro brief --again --at-most 2 --wait").await?;
    }
    set_attributes(client, "crm=1", json!({ "email": address(0) })).await?;
    run(&cli, 0, "sending resume").await?;
    wait_until_sent(client).await?;
    ensure!(recipients(&shop.relay) == addresses([0]));
    Ok(())
}
