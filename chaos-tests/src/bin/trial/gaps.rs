//! Repeatedly kills owners under load, and measures how long clients go without a response.

use crate::machine::{format_duration, format_median_and_max, load_averages, print_line};
use anyhow::{Context, Result, ensure};
use rand::RngExt;
use rand::rngs::StdRng;
use sojourn_chaos_tests::chance;
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::load::{JOURNEY, Load, Pace, Plan};
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::wait::until;
use std::time::{Duration, Instant};

/// How long to measure the maximum throughput.
const MEASUREMENT_TIME: Duration = Duration::from_secs(8);
/// The unmeasured warm-up, during which connections are opened and executions start.
const WARM_UP_TIME: Duration = Duration::from_secs(3);
/// The minimum downtime of a killed node.
const MIN_DOWNTIME: Duration = Duration::from_secs(3);
/// The timeout for every shard to respond again.
const SHARD_RECOVERY_TIMEOUT: Duration = Duration::from_secs(60);
/// How long to keep measuring after recovery, while shards return to their preferred owners.
const POST_RECOVERY_TIME: Duration = Duration::from_secs(4);

#[derive(Debug, clap::Args)]
pub struct Args {
    /// The number of kills in each run: one run at a fixed rate, and one at a fixed concurrency
    #[arg(long, default_value_t = 20, value_name = "N")]
    kills: u32,
    /// The number of signals in flight in the fixed-concurrency run
    #[arg(long, default_value_t = 64, value_name = "N")]
    in_flight: usize,
    /// Signals per second in the fixed-rate run; by default, half the measured throughput
    #[arg(long, value_name = "RATE")]
    rate: Option<f64>,
    /// The number of customers
    #[arg(long, default_value_t = 2_000, value_name = "N")]
    customers: usize,
    /// Skip the fixed-concurrency run
    #[arg(long)]
    open_only: bool,
    #[command(flatten)]
    cluster: crate::Cluster,
}

impl Args {
    fn plan(&self, pace: Pace, name: &str) -> Plan {
        Plan {
            pace,
            customers: self.customers.max(self.in_flight),
            name: name.to_owned(),
            rounds_before: 0,
            keep: false,
        }
    }
}

struct KillTimings {
    gap: Duration,
    slowest: Duration,
    back: Duration,
    whole: Duration,
}

pub async fn run(args: &Args) -> Result<bool> {
    let mut chance = chance::rng_for_test("gaps")?;
    let mut cluster = Cluster::start(3, args.cluster.setup()).await?;
    let client = cluster.client()?;
    let published = client.publish(JOURNEY, "trial").await?;
    ensure!(published.live, "the journey is not live: {published:?}");

    let full = measure(args, &cluster).await?;
    print_line(format_args!(
        "three nodes, {} shards, through the SDK: {full:.0} signals a second with {} in flight ({})",
        args.cluster.shards,
        args.in_flight,
        load_averages()?
    ))?;

    let rate = args.rate.unwrap_or(full / 2.0);
    let mut whole = true;
    for (about, pace, name) in [
        (format!("open loop, {rate:.0} a second"), Pace::Rate(rate), "open"),
        (format!("{} in flight", args.in_flight), Pace::InFlight(args.in_flight), "closed"),
    ] {
        if args.open_only && name != "open" {
            continue;
        }
        let plan = args.plan(pace, name);
        let series = run_kill_series(args.kills, &mut cluster, plan, &about, &mut chance).await?;
        whole &= series.failed == 0;
    }

    cluster.verify().await.context("after all kills")?;
    print_line(format_args!("the replicas are equal"))?;
    Ok(whole)
}

/// The result of killing owners under an open-loop load.
pub struct FailoverResult {
    /// The median and the maximum, over all kills, of the longest gap in service.
    pub gap: (Duration, Duration),
    /// The number of signals that got no receipt.
    pub failed: usize,
}

/// Kills owners while sending at half the maximum throughput.
pub async fn open_loop(kills: u32, setup: Setup) -> Result<FailoverResult> {
    let args = Args {
        kills,
        in_flight: 64,
        rate: None,
        customers: 2_000,
        open_only: true,
        cluster: crate::Cluster { shards: setup.shards },
    };
    let mut chance = chance::rng_for_test("gaps")?;
    let mut cluster = Cluster::start(3, setup).await?;
    cluster.client()?.publish(JOURNEY, "trial").await?;
    let rate = measure(&args, &cluster).await? / 2.0;
    let plan = args.plan(Pace::Rate(rate), "open");
    let about = "open loop";
    let series = run_kill_series(kills, &mut cluster, plan, about, &mut chance).await?;
    cluster.verify().await.context("after all kills")?;
    let mut gaps: Vec<Duration> = series.kills.iter().map(|k| k.gap).collect();
    gaps.sort_unstable();
    Ok(FailoverResult {
        gap: (
            gaps.get(gaps.len() / 2).copied().unwrap_or_default(),
            gaps.last().copied().unwrap_or_default(),
        ),
        failed: series.failed,
    })
}

/// Measures the maximum throughput, in signals per second.
async fn measure(args: &Args, cluster: &Cluster) -> Result<f64> {
    let plan = args.plan(Pace::InFlight(args.in_flight), "measure");
    let loading = Load::start(cluster.client()?, plan);
    tokio::time::sleep(WARM_UP_TIME).await;
    let from = Instant::now();
    tokio::time::sleep(MEASUREMENT_TIME).await;
    let until = Instant::now();
    let books = loading.finish().await?;
    let failed = books.failed.first();
    ensure!(failed.is_none(), "in calm, a signal got no receipt: {failed:?}");
    Ok(books.rate(from, until))
}

struct KillSeries {
    kills: Vec<KillTimings>,
    failed: usize,
}

async fn run_kill_series(
    times: u32,
    cluster: &mut Cluster,
    plan: Plan,
    about: &str,
    chance: &mut StdRng,
) -> Result<KillSeries> {
    print_line(format_args!("{about}:"))?;
    let loading = Load::start(cluster.client()?, plan);
    tokio::time::sleep(WARM_UP_TIME).await;
    let calm = Instant::now();
    tokio::time::sleep(WARM_UP_TIME).await;
    let calm_gap = loading.inspect(|b| b.longest_gap(calm, Instant::now()));
    let calm_rate = loading.inspect(|b| b.rate(calm, Instant::now()));
    print_line(format_args!(
        "  calm: {calm_rate:.0} a second, longest gap of a shard {}",
        calm_gap.map_or_else(
            || "-".into(),
            |(gap, shard)| format!("{} (shard {shard})", format_duration(gap))
        )
    ))?;

    let mut kills = Vec::new();
    for number in 1..=times {
        let kill = kill_and_restart_node(cluster, &loading, number, chance).await?;
        print_line(format_args!(
            "  kill {number}: gap {}, slowest call {}; back again: gap {}; whole after {}",
            format_duration(kill.gap),
            format_duration(kill.slowest),
            format_duration(kill.back),
            format_duration(kill.whole)
        ))?;
        kills.push(kill);
    }

    let books = loading.finish().await?;
    let of =
        |get: fn(&KillTimings) -> Duration| format_median_and_max(kills.iter().map(get).collect());
    print_line(format_args!(
        "  {} kills, {about}, {}: longest gap of a shard {}; slowest call {}; the way back {}; {} answered, {} not{}",
        kills.len(),
        load_averages()?,
        of(|k| k.gap),
        of(|k| k.slowest),
        of(|k| k.back),
        books.acks.len(),
        books.failed.len(),
        books.failed.first().map_or_else(String::new, |f| format!(", the first: {f}"))
    ))?;
    Ok(KillSeries { kills, failed: books.failed.len() })
}

/// Kills one node, restarts it once all shards respond, and waits until the cluster is healthy.
async fn kill_and_restart_node(
    cluster: &mut Cluster,
    loading: &Load,
    number: u32,
    chance: &mut StdRng,
) -> Result<KillTimings> {
    let place = if number.is_multiple_of(2) {
        chance.random_range(0..cluster.node_count())
    } else {
        cluster.busiest().await?
    };
    let shards = cluster.owners().await?.len();

    let killed = Instant::now();
    cluster.kill(place)?;
    let down = Instant::now();
    until("every shard answers again", SHARD_RECOVERY_TIMEOUT, async || {
        let answering = loading.inspect(|books| {
            let mut shards: Vec<u32> =
                books.acks.iter().rev().take_while(|a| a.at > down).map(|a| a.shard).collect();
            shards.sort_unstable();
            shards.dedup();
            shards.len()
        });
        Ok((answering == shards).then_some(()))
    })
    .await?;

    tokio::time::sleep_until((killed + MIN_DOWNTIME).into()).await;
    let start = Instant::now();
    cluster.restart(place).await?;
    cluster.wait_until_healthy(3).await?;
    let whole = start.elapsed();

    tokio::time::sleep(POST_RECOVERY_TIME).await;
    let end = Instant::now();
    Ok(loading.inspect(|books| KillTimings {
        gap: books.longest_gap(killed, start).map_or(Duration::ZERO, |(gap, _)| gap),
        slowest: books.slowest(killed, start).unwrap_or_default(),
        back: books.longest_gap(start, end).map_or(Duration::ZERO, |(gap, _)| gap),
        whole,
    }))
}
