//! Resends to those who did not click, and broadcasts that leave out recent buyers.

use super::{
    SEND_COMMAND, WAIT_TIMEOUT, add_members, address, addresses, open_shop_with_members,
    recipients, run, setup,
};
use crate::journeys::batches::words;
use crate::support::mailing::Shop;
use crate::support::{ensure_contains, now, send};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::wait::until;
use sojourn_client::Signal;

const RESEND_COMMAND: &str = "broadcast send again --resend-of news --non-clickers";
const MEANINGS: &str =
    "signals: [{ type: shop.order, means: { order.placed: { order: signal.data.id } } }]";

async fn open_tracking_shop(members: usize) -> Result<(Shop, Cli)> {
    let tracked = setup()
        .env("SOJOURN_EMAIL__TRACKING", "true")
        .env("SOJOURN_LISTEN__PUBLIC_URL", "http://localhost");
    open_shop_with_members(tracked, members).await
}

/// Loads a tracking URL in a member's first email.
async fn load(shop: &Shop, member: usize, prefix: &str) -> Result<()> {
    let mail = shop.relay.received().into_iter().find(|mail| mail.to == address(member));
    let html = mail.context("an email")?.part("text/html");
    let url = &html[html.find(prefix).context("a tracking URL")?..];
    http::get(shop.server.http_address(), url.split('"').next().unwrap_or_default()).await.map(drop)
}

async fn order(shop: &Shop, member: usize, days_ago: i64) -> Result<()> {
    let time = jiff::Timestamp::from_microsecond(now() - days_ago * 86_400_000_000)?;
    let signal = Signal::new("shop.order").customer("email", address(member)).time(time);
    send(&shop.client, signal.data(&json!({ "id": now().to_string() }))?).await.map(drop)
}

async fn expect_reach(cli: &Cli, line: &str, reached: u64) -> Result<()> {
    until(&format!("`{line}` reaches {reached}"), WAIT_TIMEOUT, async || {
        Ok((cli.json(&words(line)).await?["reached"] == reached).then_some(()))
    })
    .await
}

/// | Member | After the original |
/// | --- | --- |
/// | 0 | Does nothing |
/// | 1 | Only opens it |
/// | 2 | Clicks |
/// | 3 | Orders |
/// | 4, 5 | Had ordered 3 and 20 days before |
/// | 6 | Was not tracked |
/// | 7, 8 | Click and order while the resend is waiting |
/// | 9 | Was not sent it |
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_resend_reaches_the_tracked_readers_who_neither_clicked_nor_ordered() -> Result<()> {
    let (shop, cli) = open_tracking_shop(9).await?;
    let client = &shop.client;
    let without_buyers = format!("{SEND_COMMAND} --exclude-buyers 7");
    ensure_contains(&run(&cli, 1, &without_buyers).await?, "nothing counts as a purchase")?;
    client.put_meanings(MEANINGS, "ann").await?;
    order(&shop, 4, 3).await?;
    order(&shop, 5, 20).await?;
    expect_reach(&cli, &without_buyers, 8).await?;

    run(&cli, 0, "customer tracking email=c6@example.org --decline").await?;
    run(&cli, 0, &format!("{SEND_COMMAND} --at-most 9 --wait")).await?;
    run(&cli, 0, "customer tracking email=c6@example.org --agree").await?;
    add_members(client, 9..10).await?;
    load(&shop, 1, "/mail/o/").await?;
    load(&shop, 2, "/mail/c/").await?;
    order(&shop, 3, 0).await?;

    expect_reach(&cli, RESEND_COMMAND, 7).await?;
    expect_reach(&cli, &format!("{RESEND_COMMAND} --exclude-buyers since-original"), 6).await?;
    let resend = format!("{RESEND_COMMAND} --exclude-buyers 7");
    let review = cli.json(&words(&resend)).await?;
    let left_out = &review["excluded"][0];
    ensure!(
        review["reached"] == 5 && left_out["code"] == "ordered" && left_out["count"] == 2,
        "{review}"
    );

    run(&cli, 0, "sending pause --reason test").await?;
    run(&cli, 0, &format!("{resend} --at-most 7")).await?;
    until("they have entered", WAIT_TIMEOUT, async || {
        Ok(client.broadcast("again").await?.counts.filter(|counts| counts.entered == 5))
    })
    .await?;
    load(&shop, 7, "/mail/c/").await?;
    order(&shop, 8, 0).await?;
    until("the click is counted", WAIT_TIMEOUT, async || {
        Ok(client.broadcast("news").await?.counts.filter(|counts| counts.clicked == 2))
    })
    .await?;
    run(&cli, 0, "sending resume").await?;
    run(&cli, 0, &format!("{resend} --at-most 7 --wait")).await?;
    ensure!(recipients(&shop.relay) == addresses((0..9).chain([0, 1, 5])));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn nobody_has_ignored_the_links_of_an_email_that_had_none() -> Result<()> {
    let (shop, cli) = open_tracking_shop(2).await?;
    let text = "Subject: News\n\nWe are closed on Monday. [Unsubscribe](unsubscribe:)\n";
    shop.client.put_template("news", text, None, "ann").await?;
    run(&cli, 0, &format!("{SEND_COMMAND} --at-most 2 --wait")).await?;

    expect_reach(&cli, "broadcast send again --resend-of news", 2).await?;
    let refusal = run(&cli, 1, &format!("{RESEND_COMMAND} --at-most 2")).await?;
    ensure_contains(&refusal, "would reach nobody")
}
