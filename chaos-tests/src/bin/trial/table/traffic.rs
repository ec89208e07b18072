//! Measures realistic traffic: fixed rates, passivated customers, bursts of timers and linked
//! identifiers.

use super::bench::MeasuredCluster;
use super::imports::CustomerFile;
use super::rates::STREAMED_FLAGS;
use super::{Args, ResultsTable, Target, cluster_size_label, median};
use crate::{cost, timers};
use anyhow::{Result, bail};

pub(super) async fn measure_latency(
    args: &Args,
    nodes: usize,
    page: &mut ResultsTable,
) -> Result<()> {
    let subjects = MeasuredCluster::start_for_each_build(args, nodes).await?;
    for rate in &args.rates {
        let flags = format!("--open {rate} --no-echo");
        let mut p50 = Vec::new();
        let mut p99 = Vec::new();
        for subject in &subjects {
            let round = subject.round(args.sustain, &flags).await?;
            p50.push(round.p50_ms);
            p99.push(round.p99_ms);
        }
        let size = cluster_size_label(nodes);
        let seconds = args.sustain;
        let what = format!("{size}, {rate} unary signals/s for {seconds} s: p50 in ms");
        page.row(&what, &p50, Target::None)?;
        page.row("The same, p99 in ms", &p99, Target::None)?;
    }
    Ok(())
}

pub(super) async fn measure_cold_traffic(args: &Args, page: &mut ResultsTable) -> Result<()> {
    // `bench signals` begins by starting an execution for every customer, so each measurement needs
    // a fresh node. The rounds are longer than usual so that they include checkpoints.
    let seconds = 3 * args.seconds;
    let flags = format!("{STREAMED_FLAGS} --customers {}", args.executions);
    let job = async |setup| {
        let subject = MeasuredCluster::start(1, setup).await?;
        let warm = subject.round(seconds, STREAMED_FLAGS).await?;
        let cold = subject.round(seconds, &flags).await?;
        Ok([cold.cpu, cold.cpu / warm.cpu])
    };
    let [costs, times] = args.alternate(job).await?;
    let what = format!("Streamed to {} customers: µs of CPU per signal", args.executions);
    page.row(&what, &costs, Target::None)?;
    let what = "The same, as a multiple of the cost with 10000";
    page.row(what, &times, Target::None)
}

pub(super) async fn measure_timer_burst(
    args: &Args,
    nodes: usize,
    page: &mut ResultsTable,
) -> Result<()> {
    let rows = args.rows.unwrap_or(100_000);
    let burst = timers::Args {
        timers: rows as usize,
        rate: 50.0,
        making: args.lead,
        cluster: args.cluster,
    };

    let job = async |setup| {
        let subject = MeasuredCluster::start_plain(nodes, setup).await?;
        let create = async |when: &str| {
            let people = CustomerFile::write(0..rows, when)?;
            people.import(&subject, "t.now", &[]).await
        };
        let fired = timers::run_timer_burst(&subject.cluster.client()?, &burst, create).await?;
        let seconds = fired.took.as_secs_f64();
        let (p50, p99) = fired.latency;
        Ok([
            seconds,
            f64::from(rows) / seconds,
            p50.div_duration_f64(fired.calm.0),
            p99.as_secs_f64() * 1e3,
        ])
    };

    let [seconds, rate, p50, p99] = args.alternate(job).await?;
    let size = cluster_size_label(nodes);
    let what = format!("{size}, {rows} timers due together: seconds until all have fired");
    page.row(&what, &seconds, Target::RatioAtMost(0.6).if_single(nodes))?;
    page.row("The same, timers/s", &rate, Target::None)?;
    let what = "The same, p50 of signals meanwhile, as a multiple of its usual value";
    page.row(what, &p50, Target::AtMost(2.0))?;
    page.row("The same, p99 of signals meanwhile in ms", &p99, Target::None)
}

pub(super) async fn measure_linking_cost(args: &Args, page: &mut ResultsTable) -> Result<()> {
    let measured = cost::measure(&cost::Args {
        against: args.against.clone(),
        signals: 10_000,
        rounds: 3 * args.rounds as usize,
        cluster: args.cluster,
    })
    .await?;
    let [other @ .., (_, plain), (_, key), (_, link), (_, token)] = measured.as_slice() else {
        bail!("a configuration is missing");
    };

    let costs: Vec<f64> = [plain]
        .into_iter()
        .chain(other.iter().map(|(_, costs)| costs))
        .map(|costs| median(costs.iter().copied()))
        .collect();
    let what = "Unary, without linking or a token: µs of CPU per signal";
    page.row(what, &costs, Target::None)?;

    for (what, costs, target) in [
        ("linking on", key, Target::None),
        ("a linked identifier", link, Target::AtMost(1.5)),
        ("a token", token, Target::None),
    ] {
        let times = median(costs.iter().zip(plain).map(|(cost, plain)| cost / plain));
        page.row(&format!("With {what}, as a multiple of that"), &[times], target)?;
    }
    Ok(())
}
