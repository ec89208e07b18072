//! Realistic traffic: a sustained load, customers who are not awake, bursts of timers and linked identifiers.

use super::bench::{Rounds, Subject};
use super::rates::STREAMED;
use super::{Args, Page, Target, median, medians};
use crate::{cost, timers};
use anyhow::{Result, bail};
use sojourn_chaos_tests::process::Server;

pub(super) async fn tail(args: &Args, page: &mut Page) -> Result<()> {
    let subject = [Subject::start(1, args.cluster.setup()).await?];
    let most = Rounds::measure(args, &subject, "--in-flight 256 --no-echo").await?;
    let half = (most.of(|r| r.rate)[0] / 2.0).ceil();
    let flags = format!("--open {half} --no-echo");
    let round = subject[0].round(args.sustain, &flags).await?;
    let what = format!(
        "Half the maximum unary rate, for {} s: signals/s",
        args.sustain
    );
    page.row(&what, &[half], Target::None)?;
    page.row("The same, p50 in ms", &[round.p50_ms], Target::None)?;
    page.row("The same, p99 in ms", &[round.p99_ms], Target::None)?;
    let times = round.p99_ms / round.p50_ms;
    page.row(
        "The same, p99 as a multiple of p50",
        &[times],
        Target::AtMost(5.0),
    )
}

pub(super) async fn cold(args: &Args, page: &mut Page) -> Result<()> {
    let mut costs = vec![Vec::new(); args.builds().len()];
    let mut times = costs.clone();
    // A round first starts all of its customers, so each gets a new node and runs long enough to span checkpoints.
    let seconds = 3 * args.seconds;
    let flags = format!("{STREAMED} --customers {}", args.executions);
    for _ in 0..args.rounds {
        for (build, setup) in args.builds().into_iter().enumerate() {
            let subject = Subject::start(1, setup).await?;
            let warm = subject.round(seconds, STREAMED).await?;
            let cold = subject.round(seconds, &flags).await?;
            costs[build].push(cold.cpu);
            times[build].push(cold.cpu / warm.cpu);
        }
    }
    let (costs, times) = (medians(costs), medians(times));
    let what = format!(
        "Streamed to {} customers: µs of CPU per signal",
        args.executions
    );
    page.row(&what, &costs, Target::None)?;
    let what = "The same, as a multiple of the cost with 10000";
    page.row(what, &times, Target::AtMost(1.5))
}

pub(super) async fn timers(args: &Args, page: &mut Page) -> Result<()> {
    let burst = timers::Args {
        timers: 100_000,
        rate: 200.0,
        making: 30,
        cluster: args.cluster,
    };
    let (mut seconds, mut p50, mut p99) = (Vec::new(), Vec::new(), Vec::new());
    for setup in args.builds() {
        let server = Server::start(setup).await?;
        let fired = timers::together(&server.client()?, &burst).await?;
        seconds.push(fired.took.as_secs_f64());
        p50.push(fired.latency.0.div_duration_f64(fired.calm.0));
        p99.push(fired.latency.1.as_secs_f64() * 1e3);
    }
    let what = "100000 timers due together: seconds until all have fired";
    page.row(what, &seconds, Target::RatioAtMost(0.25))?;
    let what = "The same, p50 of signals meanwhile, as a multiple of its usual value";
    page.row(what, &p50, Target::AtMost(2.0))?;
    page.row(
        "The same, p99 of signals meanwhile in ms",
        &p99,
        Target::None,
    )
}

pub(super) async fn links(args: &Args, page: &mut Page) -> Result<()> {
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
    let builds = [plain]
        .into_iter()
        .chain(other.iter().map(|(_, costs)| costs));
    let costs: Vec<f64> = builds.map(|costs| median(costs.iter().copied())).collect();
    let what = "Unary, without linking or a token: µs of CPU per signal";
    page.row(what, &costs, Target::RatioAtMost(1.03))?;
    for (what, costs, target) in [
        ("linking on", key, Target::None),
        ("a linked identifier", link, Target::AtMost(1.5)),
        ("a token", token, Target::None),
    ] {
        let times = median(costs.iter().zip(plain).map(|(cost, plain)| cost / plain));
        page.row(
            &format!("With {what}, as a multiple of that"),
            &[times],
            target,
        )?;
    }
    Ok(())
}
