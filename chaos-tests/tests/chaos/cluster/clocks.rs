//! A wrong clock fires no timers early, and a shard whose time has jumped into the future can be
//! repaired.

use crate::consent::restores::{backup, restore, wait_until_consent_logged};
use crate::support::mailing::{OFFER_JOURNEY, Shop};
use crate::support::{
    customer, ensure_contains, execution, now, publish, send, signal, until_execution,
};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::cluster::{Cluster, HEALTHY_TIMEOUT};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Client, Identifier};
use sojourn_proto::v1::ErasureState;

const SECOND: i64 = 1_000_000;
const DAY: i64 = 86_400 * SECOND;
/// The name and delay of each test journey, which consists of a single timer.
const TIMER_JOURNEYS: [(&str, &str); 3] = [("second", "1s"), ("hour", "1h"), ("trial", "14d")];

async fn publish_timer_journeys(client: &Client) -> Result<()> {
    for (name, after) in TIMER_JOURNEYS {
        let text = format!(
            "journey: {name}
entry: [{{ on: {name}.started }}]
stages:
  - {{ stage: waiting, transitions: [{{ to: over, after: {after} }}] }}
  - {{ stage: over, end: done }}"
        );
        publish(client, &text).await?;
    }
    Ok(())
}

fn customer_group(name: &str) -> Vec<Identifier> {
    (0..12).map(|n| customer(&format!("{name}-{n}"))).collect()
}

/// Starts a journey for a group of customers, and checks that their start times are `ahead`
/// microseconds past the true time.
async fn start(client: &Client, journey: &str, name: &str, ahead: i64) -> Result<()> {
    for who in customer_group(name) {
        let before = now();
        send(client, signal(&format!("{journey}.started"), &who, journey)).await?;
        let at = execution(client, &who, journey).await?.started_at - ahead;
        ensure!(
            (before - 2 * SECOND..now() + 2 * SECOND).contains(&at),
            "{who} is off by {} µs",
            at - before
        );
    }
    Ok(())
}

async fn until_ended(client: &Client, journey: &str, name: &str) -> Result<()> {
    for who in customer_group(name) {
        until_execution(client, &who, journey, "ends", |e| e.ended_at.is_some()).await?;
    }
    Ok(())
}

async fn still_waiting(client: &Client, journey: &str, name: &str) -> Result<()> {
    for who in customer_group(name) {
        let ended = execution(client, &who, journey).await?.ended_at;
        ensure!(ended.is_none(), "the timer of {who} in {journey} fired early");
    }
    Ok(())
}

async fn until_reported(client: &Client, words: &str) -> Result<()> {
    until(words, HEALTHY_TIMEOUT, async || {
        let problems = client.cluster_status().await?.problems;
        Ok(problems.into_iter().find(|p| p.text.contains(words)).map(drop))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_single_node_ignores_a_clock_jump_but_accepts_time_spent_asleep() -> Result<()> {
    let setup = Setup::default().with_faults();
    let mut server = Server::start(setup).await?;
    let client = server.client()?;
    publish_timer_journeys(&client).await?;
    start(&client, "trial", "first", 0).await?;
    for (jump, name, words) in [(30 * DAY, "ahead", "30d ahead of"), (-DAY, "back", "1d behind")] {
        server.faults()?.offset_wall_clock(jump)?;
        start(&client, "hour", name, 0).await?;
        until_reported(&client, words).await?;
    }
    server.faults()?.set_clock_ahead(DAY)?;
    start(&client, "trial", "back", DAY).await?;
    until_ended(&client, "hour", "back").await?;
    still_waiting(&client, "trial", "first").await?;

    server.stop().await?;
    server.faults()?.set_clock_ahead(90 * DAY)?;
    server.restart().await?;
    until_ended(&client, "trial", "first").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn only_a_majority_advances_cluster_time_and_a_repair_rewinds_it() -> Result<()> {
    let setup = Setup::default().with_faults();
    let mut cluster = Cluster::start(3, setup).await?;
    let client = cluster.client()?;
    publish_timer_journeys(&client).await?;
    start(&client, "hour", "first", 0).await?;

    // Make one node's clock wrong, first while it is running, and then across a restart without its
    // saved clock file.
    let wrong = cluster.busiest().await?;
    cluster.node(wrong).faults()?.offset_wall_clock(-DAY)?;
    start(&client, "hour", "back", 0).await?;
    cluster.node(wrong).faults()?.offset_wall_clock(30 * DAY)?;
    start(&client, "hour", "ahead", 0).await?;
    // The node's uptime jumps too, as if only its machine had been suspended.
    cluster.node(wrong).faults()?.set_clock_ahead(20 * DAY)?;
    start(&client, "hour", "slept", 0).await?;
    cluster.stop(wrong).await?;
    std::fs::remove_file(cluster.node(wrong).data().join("clock"))?;
    cluster.restart(wrong).await?;
    cluster.wait_until_healthy(3).await?;
    until_reported(&client, "ahead of the confirmed time").await?;
    start(&client, "second", "restarted", 0).await?;
    until_ended(&client, "second", "restarted").await?;
    for name in ["first", "back", "ahead", "slept"] {
        still_waiting(&client, "hour", name).await?;
    }

    for place in 0..3 {
        cluster.node(place).faults()?.offset_wall_clock(30 * DAY)?;
    }
    until_ended(&client, "hour", "first").await?;
    start(&client, "trial", "first", 30 * DAY).await?;

    // Set all clocks back to the true time, which leaves the shards 30 days in the future. Earlier
    // releases could leave the same state.
    for place in 0..3 {
        cluster.kill(place)?;
        cluster.node(place).faults()?.offset_wall_clock(0)?;
        std::fs::remove_file(cluster.node(place).data().join("clock"))?;
    }
    for place in 0..3 {
        cluster.relaunch(place)?;
    }
    for place in 0..3 {
        cluster.wait_until_ready(place).await?;
    }
    cluster.wait_until_healthy(3).await?;
    until_reported(&client, "new timers there will fire late").await?;
    ensure_contains(
        &cluster.node(0).http("/metrics").await?.1,
        "\nsojourn_time_ahead_seconds 259",
    )?;
    for who in customer_group("first") {
        send(&client, signal("second.started", &who, "meanwhile")).await?;
    }
    cluster.commands().expect_exit(0, &["cluster", "repair-time"]).await?;
    until_ended(&client, "second", "first").await?;
    still_waiting(&client, "trial", "first").await?;
    start(&client, "trial", "repaired", 0).await?;
    ensure!(cluster.verify().await?.equal);
    let status = cluster.any_status().await?;
    ensure!(status.shards.iter().all(|shard| shard.time_ahead_us == 0), "{status:?}");
    Ok(())
}

/// Runs a command whose arguments contain no spaces, and returns its output.
async fn run(server: &Server, command: &str) -> Result<String> {
    let args: Vec<&str> = command.split(' ').collect();
    server.commands().expect_exit(0, &args).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dates_in_the_future_hide_no_opt_out_erasure_or_backup() -> Result<()> {
    let setup = Setup::default().with_faults();
    let mut server = Server::start(setup).await?;
    let place = server.scratch().join("backups").display().to_string();
    let cli = server.commands();
    let back_up = ["backup", "now", "--to", &place];
    let opt_out = |who| format!("suppression add {who}@example.org --reason unsubscribed");
    let tell = |kind, who| format!("signal send {kind} --customer email={who}@example.org");
    publish_timer_journeys(&server.client()?).await?;
    run(&server, &opt_out("bo")).await?;
    for who in ["ann", "bo", "cy", "di"] {
        run(&server, &tell("trial.started", who)).await?;
    }
    server.faults()?.set_clock_ahead(5 * DAY)?;
    for who in ["ann", "bo"] {
        run(&server, &tell("email.subscribed", who)).await?;
    }
    run(&server, "customer erase email=cy@example.org --reason asked").await?;
    cli.expect_exit(0, &back_up).await?;

    server.stop().await?;
    server.faults()?.set_clock_ahead(0)?;
    std::fs::remove_file(server.data().join("clock"))?;
    server.restart().await?;
    run(&server, &opt_out("ann")).await?;
    run(&server, "cluster repair-time").await?;
    for (who, words) in [("ann", "unsubscribed since"), ("bo", "resubscribed since")] {
        let show = format!("customer show email={who}@example.org");
        ensure_contains(&run(&server, &show).await?, words)?;
    }

    let cli = server.commands();
    let erase = ["customer", "erase", "email=di@example.org", "--reason=asked", "--now"];
    let receipt = cli.json(&erase).await?;
    let client = server.client()?;
    let id = receipt["id"].as_str().context("the erasure's ID")?;
    until("the erasure is purged", HEALTHY_TIMEOUT, async || {
        let erasure = client.erasure(id, None).await?.erasure.unwrap_or_default();
        let is_purged =
            matches!(erasure.state(), ErasureState::Complete | ErasureState::ActionNeeded);
        Ok(is_purged.then_some(()))
    })
    .await?;

    let newest = cli.json(&back_up).await?;
    let checked = cli.expect_exit(0, &["backup", "check", "--from", &place]).await?;
    ensure_contains(&checked, newest["id"].as_str().context("the backup's ID")?)
}

/// Moves the clock past the wrong dates, and checks that only the customer who never opted out
/// again gets mail.
async fn only_bo_gets_mail(shop: &Shop) -> Result<()> {
    shop.server.faults()?.set_clock_ahead(6 * DAY)?;
    for who in ["bo", "signal", "meanwhile", "listed", "later", "merged"] {
        let arrived = shop.send_offer(who, &format!("{who}@example.org")).await?;
        ensure!(arrived == (who == "bo"), "mail to {who} arrived: {arrived}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn future_dated_consent_does_not_override_a_later_opt_out_even_without_a_repair() -> Result<()>
{
    let setup = Setup::default().with_faults();
    let setup = Setup { shards: 1, ..setup };
    let mut shop = Shop::open(setup.clone()).await?;
    let place = shop.server.scratch().join("backups").display().to_string();
    let list = |who| format!("suppression add {who}@example.org --reason unsubscribed");
    let dated_opt_out =
        |who| signal("email.unsubscribed", &customer(who), who).time(jiff::Timestamp::now());
    publish(&shop.client, OFFER_JOURNEY).await?;
    run(&shop.server, "identity put id visitor").await?;
    run(&shop.server, &list("bo")).await?;
    for who in ["bo", "meanwhile", "listed", "merged"] {
        shop.send_with_address("crm.synced", who).await?;
    }
    let id = backup(&shop.server, &place).await?;

    shop.server.faults()?.set_clock_ahead(5 * DAY)?;
    for who in ["bo", "signal", "meanwhile", "listed"] {
        shop.send_with_address("email.subscribed", who).await?;
    }
    run(&shop.server, "signal send email.subscribed --customer visitor=v").await?;
    run(&shop.server, "signal send web.login --customer id=merged --customer visitor=v").await?;
    let ignored = send(&shop.client, dated_opt_out("meanwhile")).await?;
    ensure_contains(&ignored.notes.concat(), "the opt-out was ignored")?;
    let delayed = dated_opt_out("signal");
    wait_until_consent_logged(&shop.server).await?;

    shop.server.stop().await?;
    shop.server.faults()?.set_clock_ahead(0)?;
    std::fs::remove_file(shop.server.data().join("clock"))?;
    shop.server.restart().await?;
    send(&shop.client, delayed).await?;
    shop.send_with_address("email.subscribed", "later").await?;
    for who in ["listed", "later", "merged"] {
        run(&shop.server, &list(who)).await?;
    }
    for (who, words) in [("bo", "resubscribed since"), ("meanwhile", "unsubscribed since")] {
        let show = format!("customer show id={who}");
        until(words, HEALTHY_TIMEOUT, async || {
            Ok(run(&shop.server, &show).await?.contains(words).then_some(()))
        })
        .await?;
    }
    wait_until_consent_logged(&shop.server).await?;

    let (restored, _) = restore(&place, &id, setup).await?;
    only_bo_gets_mail(&restored).await?;
    only_bo_gets_mail(&shop).await
}
