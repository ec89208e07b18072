//! A campaign through a slow relay on three nodes, while customers opt out or buy and an owner is
//! killed.

use crate::support::mailing::with_relay;
use crate::support::{customer, publish, rng_for_test, signal, until_execution};
use anyhow::{Result, ensure};
use futures::{StreamExt, TryStreamExt, stream};
use rand::seq::SliceRandom;
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::mail::{MailRelay, Step};
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::scale::scaled;
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::{Suppression, SuppressionReason};
use sojourn_client::{Client, Outcome, Signal};
use std::collections::{HashMap, HashSet};
use std::time::{Duration, Instant};

const CART_JOURNEY: &str = r#"
journey: cart
entry: [{ on: shop.left }]
exit: [{ on: shop.paid, outcome: converted }]
stages:
  - stage: reminded
    enter: [{ email: { to: "{{ customer.id }}@example.org", subject: Your cart, text: x } }]
    transitions: [{ to: lost, after: 7d }]
  - { stage: lost, end: lost }
"#;
const WAIT_TIMEOUT: Duration = Duration::from_secs(300);

fn address(n: usize) -> String {
    format!("c{n}@example.org")
}

async fn send_until_acknowledged(client: &Client, signal: Signal) -> Result<()> {
    until("a receipt", WAIT_TIMEOUT, async || {
        Ok(matches!(client.send(signal.clone()).await?, Outcome::Done(_)).then_some(()))
    })
    .await
}

/// Makes a customer buy, opt out or be suppressed, and returns the time of the acknowledgement.
async fn leave(client: &Client, n: usize) -> Result<(String, Instant)> {
    let who = customer(&format!("c{n}"));
    match n % 3 {
        0 => send_until_acknowledged(client, signal("shop.paid", &who, "paid")).await?,
        1 => send_until_acknowledged(client, signal("email.unsubscribed", &who, "out")).await?,
        _ => {
            let entry = Suppression {
                address: address(n),
                reason: SuppressionReason::Complaint.into(),
                ..Suppression::default()
            };
            let added =
                async || Ok(client.add_suppressions(vec![entry.clone()], "test").await.ok());
            until("the entry is added", WAIT_TIMEOUT, added).await?;
        }
    }
    Ok((address(n), Instant::now()))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_short_campaign_sends_nothing_after_an_acknowledged_opt_out_or_exit() -> Result<()> {
    // More customers leave early than the nodes have connections, so some messages must be
    // withheld.
    run_campaign(200, 28).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn no_message_is_sent_after_an_acknowledged_opt_out_or_exit_and_all_others_arrive()
-> Result<()> {
    run_campaign(scaled(1_250), 0).await
}

/// Mails `count` customers, a quarter of whom leave. The first `early_leavers` do so before the
/// relay accepts anything, and the rest race with their messages.
async fn run_campaign(count: usize, early_leavers: usize) -> Result<()> {
    let relay = MailRelay::listen(0).await?;
    relay.delay(Duration::from_millis(150));
    relay.stall(Some(Step::End));
    let mut cluster = Cluster::start(3, with_relay(Setup::default(), &relay.url())).await?;
    let client = cluster.client()?;
    publish(&client, CART_JOURNEY).await?;
    let enter = |n| {
        send_until_acknowledged(&client, signal("shop.left", &customer(&format!("c{n}")), "left"))
    };
    stream::iter(0..count).map(enter).buffer_unordered(32).try_collect::<()>().await?;

    let mut leavers: Vec<usize> = (0..count).step_by(4).collect();
    leavers.shuffle(&mut rng_for_test("campaign")?);
    let mut left: HashMap<String, Instant> = stream::iter(leavers.drain(..early_leavers))
        .map(|n| leave(&client, n))
        .buffer_unordered(8)
        .try_collect()
        .await?;

    relay.stall(None);
    let leaving = stream::iter(leavers).map(|n| leave(&client, n)).buffer_unordered(2);
    let asked = async |least: usize| {
        until("the relay is asked", WAIT_TIMEOUT, async || {
            Ok((relay.attempted_recipients().len() >= least).then_some(()))
        })
        .await
    };
    let failing = async {
        asked(count / 8).await?;
        let place = cluster.busiest().await?;
        cluster.kill(place)?;
        asked(count / 3).await?;
        cluster.restart(place).await
    };
    let (left_later, ()) = tokio::try_join!(leaving.try_collect::<Vec<_>>(), failing)?;
    left.extend(left_later);

    let others: Vec<String> = (0..count).map(address).filter(|to| !left.contains_key(to)).collect();
    until("every other message arrives", WAIT_TIMEOUT, async || {
        tokio::time::sleep(Duration::from_millis(500)).await;
        let arrived: HashSet<String> = relay.received().into_iter().map(|mail| mail.to).collect();
        Ok(others.iter().all(|to| arrived.contains(to)).then_some(()))
    })
    .await?;
    cluster.wait_until_healthy(3).await?;
    let settled = async |n: usize| {
        until_execution(
            &client,
            &customer(&format!("c{n}")),
            "cart",
            "has no pending action",
            |e| e.owed.is_empty(),
        )
        .await
        .map(drop)
    };
    stream::iter(0..count).map(settled).buffer_unordered(16).try_collect::<()>().await?;

    let got = relay.received();
    let mut ids = HashMap::new();
    for mail in &got {
        let late =
            left.get(&mail.to).is_some_and(|acknowledged| Some(*acknowledged) < mail.offered);
        ensure!(!late, "{} was sent a message after leaving", mail.to);
        let id = mail.header("Message-ID");
        ensure!(*ids.entry(&mail.to).or_insert(id.clone()) == id, "a repeat has another id");
    }
    let withheld = count - ids.len();
    let repeats = got.len() - ids.len();
    eprintln!(
        "{count} messages: {} arrived, {withheld} withheld of {} who left, {repeats} repeats",
        ids.len(),
        left.len()
    );
    ensure!(withheld > 0, "nobody left while their message waited");
    ensure!(repeats < count / 5, "{repeats} repeats");
    cluster.verify().await.map(drop)
}
