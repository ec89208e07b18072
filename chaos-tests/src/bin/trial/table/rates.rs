//! Measures the maximum throughput, with a fixed number of signals in flight.

use super::bench::{MeasuredCluster, Rounds};
use super::{Args, ResultsTable, Target, cluster_size_label, redis};
use anyhow::Result;

pub(super) const STREAMED_FLAGS: &str = "--stream --in-flight 256 --no-echo";
const UNARY_FLAGS: &str = "--in-flight 256 --no-echo";
const SERIAL_FLAGS: &str = "--in-flight 1 --customers 1 --no-echo";

pub(super) async fn measure_signal_rates(
    args: &Args,
    nodes: usize,
    page: &mut ResultsTable,
) -> Result<()> {
    let subjects = MeasuredCluster::start_for_each_build(args, nodes).await?;
    for (what, flags, target) in [
        ("streamed, 256 in flight", STREAMED_FLAGS, Target::RatioAtMost(0.85)),
        ("unary, 256 in flight", UNARY_FLAGS, Target::None),
        ("one signal at a time", SERIAL_FLAGS, Target::None),
    ] {
        let rounds = Rounds::measure(args, &subjects, flags).await?;
        let what = format!("{}, {what}: signals/s", cluster_size_label(nodes));
        page.row(&what, &rounds.medians_by(|r| r.rate), Target::None)?;
        if nodes == 1 {
            let what = "The same, µs of CPU per signal";
            page.row(what, &rounds.medians_by(|r| r.cpu), target)?;
        }
    }
    Ok(())
}

pub(super) async fn measure_reference_rates(args: &Args, page: &mut ResultsTable) -> Result<()> {
    let subjects = MeasuredCluster::start_for_each_build(args, 1).await?;
    let unary = Rounds::measure(args, &subjects, "--in-flight 64").await?;
    let what = "1 node, unary, 64 in flight: signals/s";
    page.row(what, &unary.medians_by(|r| r.rate), Target::None)?;
    let what = "The same, as a share of the echo's rate";
    page.row(what, &unary.medians_by(|r| r.rate / r.echo), Target::None)?;
    let redis = redis::writes_per_second(args.rounds).await?;
    let what = "Redis, 64 in flight: writes/s";
    page.row(what, redis.as_slice(), Target::None)
}
