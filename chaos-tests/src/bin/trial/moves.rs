//! Adds, drains and replaces nodes of a loaded cluster. Measures the duration, the effect on
//! clients and the final balance.

use crate::machine::{format_duration, load_averages, print_line};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::cluster::{Cluster, remove};
use sojourn_chaos_tests::load::{JOURNEY, Load, Pace, Plan};
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::{ClusterStatus, NodeState};
use std::time::{Duration, Instant};

/// How long to measure the baseline throughput.
const MEASUREMENT_TIME: Duration = Duration::from_secs(8);
/// The unmeasured warm-up.
const WARM_UP_TIME: Duration = Duration::from_secs(3);
/// The timeout for creating the executions.
const CREATION_TIMEOUT: Duration = Duration::from_secs(1_800);
/// The timeout for the cluster to notice a dead node.
const FAILURE_DETECTION_TIMEOUT: Duration = Duration::from_secs(60);
/// The prefix of the customers' names.
const CUSTOMER_PREFIX: &str = "made";
/// The allowed deviation from an even distribution, as a fraction of the mean.
const BALANCE_TOLERANCE: f64 = 0.25;

#[derive(Debug, clap::Args)]
pub struct Args {
    /// The number of executions
    #[arg(long, default_value_t = 200_000, value_name = "N")]
    executions: usize,
    /// Signals per second during the moves; by default, half the measured throughput
    #[arg(long, value_name = "RATE")]
    rate: Option<f64>,
    /// The number of signals in flight while the executions are created
    #[arg(long, default_value_t = 256, value_name = "N")]
    in_flight: usize,
    #[command(flatten)]
    cluster: crate::Cluster,
}

pub async fn run(args: &Args) -> Result<bool> {
    let mut cluster = Cluster::start(3, args.cluster.setup()).await?;
    let client = cluster.client()?;
    let published = client.publish(JOURNEY, "trial").await?;
    ensure!(published.live, "the journey is not live: {published:?}");
    let full = create_executions(args, &cluster).await?;
    let rate = args.rate.unwrap_or(full / 2.0);
    print_line(format_args!(
        "{} executions in {} shards made at {full:.0} a second; now {rate:.0} a second ({})",
        args.executions,
        args.cluster.shards,
        load_averages()?
    ))?;
    // Keep sending to the customers created above. The high `rounds_before` gives these signals
    // unused IDs.
    let plan = Plan {
        pace: Pace::Rate(rate),
        customers: args.executions,
        name: CUSTOMER_PREFIX.into(),
        rounds_before: 1_000_000,
        keep: false,
    };
    let loading = Load::start(cluster.client()?, plan);
    tokio::time::sleep(WARM_UP_TIME).await;
    let calm = Instant::now();
    tokio::time::sleep(MEASUREMENT_TIME).await;
    let before = loading.inspect(|b| b.rate(calm, Instant::now()));
    report("calm", &loading, calm, before, &cluster.wait_until_healthy(3).await?)?;
    let mut even = true;

    let begun = Instant::now();
    cluster.add().await?;
    let status = cluster.wait_until_healthy(4).await?;
    even &= report("a fourth node joined", &loading, begun, before, &status)?;

    let begun = Instant::now();
    cluster.drain(0).await?;
    let status = cluster.wait_until_healthy(3).await?;
    even &= report("the first node drained", &loading, begun, before, &status)?;
    // The node has been drained, so clients do not notice its removal.
    cluster.remove(0).await?;
    cluster.wait_for_removed_node_exit(0).await?;

    let begun = Instant::now();
    let dead = cluster.id(1);
    cluster.kill(1)?;
    cluster.add().await?;
    until("the dead node is missed", FAILURE_DETECTION_TIMEOUT, async || {
        let nodes = cluster.any_status().await?.nodes;
        let lost = |n: &sojourn_client::wire::NodeStatus| {
            !n.reachable && n.info.as_ref().is_some_and(|i| i.id == dead)
        };
        Ok(nodes.iter().any(lost).then_some(()))
    })
    .await?;
    let change = cluster.apply(vec![remove(dead)]).await?;
    cluster.wait_for_change(&change).await?;
    let status = cluster.wait_until_healthy(3).await?;
    even &= report("a dead node replaced by a new one", &loading, begun, before, &status)?;

    let books = loading.finish().await?;
    cluster.verify().await.context("after all moves")?;
    print_line(format_args!(
        "the replicas are equal; {} signals answered, {} not{}",
        books.acks.len(),
        books.failed.len(),
        books.failed.first().map_or_else(String::new, |f| format!(", the first: {f}"))
    ))?;
    Ok(even && books.failed.is_empty())
}

/// Creates the executions, and returns their rate per second.
async fn create_executions(args: &Args, cluster: &Cluster) -> Result<f64> {
    let plan = Plan {
        pace: Pace::InFlight(args.in_flight.min(args.executions)),
        customers: args.executions,
        name: CUSTOMER_PREFIX.into(),
        rounds_before: 0,
        keep: false,
    };
    let loading = Load::start(cluster.client()?, plan);
    let begun = Instant::now();
    until("the executions are made", CREATION_TIMEOUT, async || {
        Ok((loading.acknowledged_count() >= args.executions).then_some(()))
    })
    .await?;
    let until = Instant::now();
    let books = loading.finish().await?;
    let failed = books.failed.first();
    ensure!(failed.is_none(), "in calm, a signal got no receipt: {failed:?}");
    Ok(books.rate(begun + WARM_UP_TIME.min(until.duration_since(begun) / 2), until))
}

/// Reports on the phase that has just ended. Returns whether owners and replicas are balanced.
fn report(
    what: &str,
    loading: &Load,
    begun: Instant,
    before: f64,
    status: &ClusterStatus,
) -> Result<bool> {
    let now = Instant::now();
    let (rate, gap, slowest, worst) = loading.inspect(|books| {
        let seconds = (0..now.duration_since(begun).as_secs()).map(|second| {
            let from = begun + Duration::from_secs(second);
            books.rate(from, from + Duration::from_secs(1))
        });
        (
            books.rate(begun, now),
            books.longest_gap(begun, now),
            books.slowest(begun, now).unwrap_or_default(),
            seconds.fold(f64::INFINITY, f64::min),
        )
    });

    let lost = (1.0 - rate / before.max(f64::MIN_POSITIVE)).max(0.0) * 100.0;
    print_line(format_args!(
        "{what}: {}; {rate:.0} a second ({lost:.0} % lost), {worst:.0} in the worst second; longest gap of a shard {}, \
         slowest call {} ({})",
        format_duration(now.duration_since(begun)),
        gap.map_or_else(
            || "-".into(),
            |(gap, shard)| format!("{} (shard {shard})", format_duration(gap))
        ),
        format_duration(slowest),
        load_averages()?
    ))?;

    let active: Vec<_> = status
        .nodes
        .iter()
        .filter_map(|n| Some((n.info.as_ref()?, n.owns, n.replicas)))
        .filter(|(info, ..)| info.state() == NodeState::Active)
        .collect();
    let mut even = true;
    for (kind, of) in [("owners", 1), ("replicas", 2)] {
        let counts: Vec<u32> = active
            .iter()
            .map(|(_, owns, replicas)| if of == 1 { *owns } else { *replicas })
            .collect();
        let mean = f64::from(counts.iter().sum::<u32>()) / counts.len().max(1) as f64;
        let within =
            counts.iter().all(|count| (f64::from(*count) - mean).abs() <= mean * BALANCE_TOLERANCE);
        even &= within;
        print_line(format_args!(
            "  {kind} {counts:?}, {} a quarter of even ({mean:.1})",
            if within { "within" } else { "NOT within" }
        ))?;
    }
    Ok(even)
}
