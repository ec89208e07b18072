//! The subscribers who were gained and lost, through imports, bounces, merges, erasures and restores.

use crate::consent::restores::backup;
use crate::customers::merges::{link_identifiers, parse_identifier, signal};
use crate::journeys::batches::words;
use crate::privacy::erasure::{erase, is_complete, until_receipt};
use crate::support::send;
use anyhow::{Context, Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::restore::restore_server;
use sojourn_chaos_tests::wait::until;
use sojourn_client::Client;
use sojourn_client::wire::{
    GetConsentCountsRequest, GetSubscribersRequest, GoalSpan, Suppression, SuppressionReason,
};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

const DAY_MICROS: i64 = 86_400_000_000;

fn setup() -> Setup {
    Setup { shards: 4, ..Setup::default() }.env("SOJOURN_LIMITS__DEDUP_SECONDS", "1")
}

async fn count_by_scan(client: &Client) -> Result<u64> {
    let mut request = GetConsentCountsRequest::default();
    let mut subscribed = 0;
    loop {
        let page = client.consent_counts(request.clone()).await?;
        subscribed += page.counts.unwrap_or_default().subscribed;
        if page.next_page_token.is_empty() {
            return Ok(subscribed);
        }
        request.page_token = page.next_page_token;
    }
}

/// Waits for today's figures. Nothing may count for the days before.
async fn expect_counts(client: &Client, expected: &str) -> Result<()> {
    let now = i64::try_from(SystemTime::now().duration_since(UNIX_EPOCH)?.as_micros())?;
    let today = GoalSpan { from: now - DAY_MICROS, to: now + DAY_MICROS };
    let periods = vec![today, GoalSpan { from: 0, to: today.from }];
    let request = GetSubscribersRequest { periods, ..Default::default() };

    let mut found = String::new();
    let arrived = until(expected, Duration::from_secs(30), async || {
        let counts = client.subscribers(request.clone()).await?;
        let [today, earlier] = counts.periods[..] else { return Ok(None) };
        ensure!(earlier == Default::default(), "{earlier:?}");
        found = format!("{} now, {} gained, {} lost", counts.subscribers, today.gained, today.lost);
        Ok((found == expected).then_some(counts.subscribers))
    })
    .await;
    let subscribers = arrived.with_context(|| format!("found {found}"))?;
    ensure!(count_by_scan(client).await? == subscribers, "Settings disagrees");
    Ok(())
}

/// The address is an attribute, so the suppression list cannot name the customer.
async fn subscribe(client: &Client, who: &str) -> Result<()> {
    let address = json!({ "email": format!("{who}@example.org") });
    send(client, signal("email.subscribed", who, &format!("crm={who}")).attributes(&address)?)
        .await?;
    Ok(())
}

async fn import(server: &Server, rows: &str) -> Result<()> {
    let file = server.scratch().join("list.csv");
    std::fs::write(&file, format!("Email,Email Marketing Consent\n{rows}"))?;
    let file = file.display().to_string();
    server.commands().expect_exit(0, &["customer", "import", &file, "--yes"]).await.map(drop)
}

async fn list_bounce(client: &Client, who: &str) -> Result<()> {
    let address = format!("{who}@example.org");
    let reason = SuppressionReason::HardBounce.into();
    let entry = Suppression { address, reason, ..Default::default() };
    client.add_suppressions(vec![entry], "test").await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn gains_and_losses_follow_what_readers_do_and_leave_out_imports() -> Result<()> {
    let server = Server::start(setup()).await?;
    let client = server.client()?;
    client.put_contact_policy("topics: [{ topic: news }]", "test").await?;
    expect_counts(&client, "0 now, 0 gained, 0 lost").await?;

    let rows =
        "ida@example.org,subscribed\nivo@example.org,subscribed\numa@example.org,unsubscribed";
    import(&server, rows).await?;
    expect_counts(&client, "2 now, 0 gained, 0 lost").await.context("an import")?;
    import(&server, "ivo@example.org,unsubscribed").await?;
    expect_counts(&client, "1 now, 0 gained, 0 lost").await.context("an imported opt-out")?;

    // Neither a buyer who was never asked nor a blocked address is a subscriber.
    let address = json!({ "email": "nat@example.org" });
    send(&client, signal("shop.ordered", "1", "crm=nat").attributes(&address)?).await?;
    list_bounce(&client, "zed").await?;
    for who in ["ann", "bob", "cy", "zed"] {
        subscribe(&client, who).await?;
    }
    expect_counts(&client, "4 now, 3 gained, 0 lost").await.context("sign-ups")?;

    client.set_consent(&parse_identifier("email=ida@example.org"), false, "test").await?;
    client.set_consent(&parse_identifier("crm=ann"), false, "test").await?;
    expect_counts(&client, "2 now, 3 gained, 2 lost").await.context("opt-outs")?;
    list_bounce(&client, "bob").await?;
    expect_counts(&client, "1 now, 3 gained, 3 lost").await.context("a bounce")?;
    client.set_topics(&parse_identifier("crm=cy"), &[("news", false)], "test").await?;
    expect_counts(&client, "0 now, 3 gained, 4 lost").await.context("leaving the last topic")?;

    client.remove_suppression("bob@example.org", None, "test").await?;
    client.set_consent(&parse_identifier("email=ida@example.org"), true, "test").await?;
    expect_counts(&client, "2 now, 3 gained, 2 lost").await.context("coming back")?;
    client.put_contact_policy("topics: [{ topic: news }, { topic: offers }]", "test").await?;
    expect_counts(&client, "3 now, 3 gained, 1 lost").await.context("a new topic")?;

    server.commands().expect_exit(0, &words("customer record-consent --everyone --yes")).await?;
    expect_counts(&client, "4 now, 3 gained, 1 lost").await.context("recorded consent")?;

    let file = server.scratch().join("bounces.csv");
    std::fs::write(&file, "Email,Reason\nnat@example.org,bounce")?;
    let file = file.display().to_string();
    server.commands().expect_exit(0, &["suppression", "import", &file]).await?;
    expect_counts(&client, "3 now, 3 gained, 1 lost").await.context("an imported bounce")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn subscribers_are_exact_after_a_merge_a_kill_an_erasure_and_a_restore() -> Result<()> {
    let mut server = Server::start(setup()).await?;
    let client = server.client()?;
    let cli = server.commands();
    link_identifiers(&client).await?;
    for who in ["ann", "annie", "bob", "cy"] {
        subscribe(&client, who).await?;
    }
    expect_counts(&client, "4 now, 4 gained, 0 lost").await?;

    cli.expect_exit(0, &words("customer merge crm=annie --into crm=ann --reason same")).await?;
    expect_counts(&client, "3 now, 3 gained, 0 lost").await.context("the merge")?;
    server.wait_for_eviction(0).await?;
    list_bounce(&client, "bob").await?;
    expect_counts(&client, "2 now, 3 gained, 1 lost").await.context("an evicted record")?;
    server.kill_and_restart().await?;
    expect_counts(&client, "2 now, 3 gained, 1 lost").await.context("the restart")?;

    let place = server.scratch().join("backups").display().to_string();
    backup(&server, &place).await?;
    let receipt = erase(&cli, "crm=cy").await?;
    expect_counts(&client, "1 now, 2 gained, 1 lost").await.context("the erasure")?;
    until_receipt(&cli, &receipt, is_complete).await?;
    server.kill()?;

    let (restored, _) = restore_server(&place, setup()).await?;
    let client = restored.client()?;
    client.cluster_begin_restored("test").await?;
    expect_counts(&client, "1 now, 2 gained, 1 lost").await.context("the restore")
}
