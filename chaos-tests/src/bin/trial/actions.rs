//! Sends webhooks to a real receiver while shard owners are killed. Every webhook must arrive at
//! least once.

use crate::machine::{format_duration, load_averages, print_line};
use crate::senders::start_all;
use anyhow::{Result, ensure};
use rand::RngExt;
use sojourn_chaos_tests::chance;
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::hook::Hook;
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::Endpoint;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

const JOURNEY: &str = r#"
journey: notified
entry: [{ on: t.start }]
stages:
  - stage: notified
    enter: [{ webhook: { to: receiver, body: { who: "{{ customer.id }}" } } }]
    end: done
"#;
/// The timeout for the webhooks to arrive.
const WAIT_TIMEOUT: Duration = Duration::from_secs(600);

#[derive(Debug, clap::Args)]
pub struct Args {
    /// The number of webhooks to send
    #[arg(long, default_value_t = 10_000, value_name = "N")]
    actions: usize,
    /// How many times to kill a node during delivery
    #[arg(long, default_value_t = 5, value_name = "N")]
    kills: usize,
    #[command(flatten)]
    cluster: crate::Cluster,
}

pub async fn run(args: &Args) -> Result<bool> {
    let hook = Hook::listen(b"").await?;
    let mut cluster = Cluster::start(3, args.cluster.setup()).await?;
    let client = cluster.client()?;
    let receiver = Endpoint {
        name: "receiver".into(),
        url: hook.url().into(),
        backoff_first_ms: 100,
        ..Endpoint::default()
    };
    client.put_endpoint(receiver, "trial").await?;
    let published = client.publish(JOURNEY, "trial").await?;
    ensure!(published.live, "the journey is not live: {published:?}");

    let begun = Instant::now();
    let count = args.actions;
    let mut chance = chance::rng_for_test("actions")?;
    let mut sent = 0;
    let mut interruptions = 0;

    // Send the webhooks in one round per kill, and kill the owner partway through each round.
    // Otherwise, a fast machine could deliver all of them before the first kill.
    for round in 1..=args.kills {
        let customers = sent..count * round / args.kills;
        let kill_after = sent + chance.random_range(0..=customers.len() / 2);
        sent = customers.end;
        let owner = cluster.busiest().await?;
        let killing = async {
            wait_for(&hook, kill_after).await?;
            cluster.kill(owner)?;
            let arrived = arrivals(&hook).len();
            interruptions += usize::from(arrived < sent);
            print_line(format_args!(
                "owner {owner} killed; {arrived} of {sent} webhooks have arrived ({})",
                load_averages()?
            ))?;
            cluster.restart(owner).await
        };
        tokio::try_join!(start_all(&client, "t.start", customers, None), killing)?;
    }

    start_all(&client, "t.start", sent..count, None).await?;
    let all = wait_for(&hook, count).await;
    let arrived = arrivals(&hook);
    let repeats: usize = arrived.values().map(|times| times - 1).sum();
    print_line(format_args!(
        "{count} webhooks, {} owners killed: {} arrived, {repeats} of them again, within {}",
        args.kills,
        arrived.len(),
        format_duration(begun.elapsed())
    ))?;
    ensure!(
        args.kills == 0 || interruptions > 0,
        "no owner was killed while webhooks were outstanding; increase --actions"
    );
    Ok(all.is_ok() && arrived.len() == count)
}

/// How often each webhook has arrived, by its idempotency key.
fn arrivals(hook: &Hook) -> BTreeMap<String, usize> {
    let mut arrived = BTreeMap::new();
    for got in hook.received() {
        *arrived.entry(got.key).or_default() += 1;
    }
    arrived
}

async fn wait_for(hook: &Hook, count: usize) -> Result<()> {
    until("the webhooks arrive", WAIT_TIMEOUT, async || {
        Ok((arrivals(hook).len() >= count).then_some(()))
    })
    .await
}
