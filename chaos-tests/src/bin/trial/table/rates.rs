//! Throughput under a closed loop, on one node and on three.

use super::bench::{Rounds, Subject};
use super::{Args, Page, Target, redis};
use anyhow::Result;
use std::time::Duration;

pub(super) const STREAMED: &str = "--stream --in-flight 256 --no-echo";
/// How long to watch idle nodes.
const WATCHED: Duration = Duration::from_secs(20);

pub(super) async fn one_node(args: &Args, page: &mut Page) -> Result<()> {
    let subjects = Subject::all(args, 1).await?;
    let unary = Rounds::measure(args, &subjects, "--in-flight 64").await?;
    page.row(
        "Unary, 64 in flight: signals/s",
        &unary.of(|r| r.rate),
        Target::None,
    )?;
    let share = unary.of(|r| r.rate / r.echo);
    page.row(
        "The same, as a share of the echo's rate",
        &share,
        Target::AtLeast(0.6),
    )?;
    page.row(
        "The same, µs of CPU per signal",
        &unary.of(|r| r.cpu),
        Target::None,
    )?;
    let redis = redis::writes_per_second(args.rounds).await?;
    page.row(
        "Redis, 64 in flight: writes/s",
        redis.as_slice(),
        Target::None,
    )?;

    let streamed = Rounds::measure(args, &subjects, STREAMED).await?;
    let (rate, cpu) = (streamed.of(|r| r.rate), streamed.of(|r| r.cpu));
    page.row(
        "Streamed, 256 in flight: signals/s",
        &rate,
        Target::RatioAtLeast(2.0),
    )?;
    page.row(
        "The same, µs of CPU per signal",
        &cpu,
        Target::RatioAtMost(0.5),
    )?;

    let single = Rounds::measure(args, &subjects, "--in-flight 1 --customers 1 --no-echo").await?;
    page.row(
        "One customer, one signal at a time: signals/s",
        &single.of(|r| r.rate),
        Target::None,
    )
}

pub(super) async fn three_nodes(args: &Args, page: &mut Page) -> Result<()> {
    let subjects = Subject::all(args, 3).await?;
    let unary = Rounds::measure(args, &subjects, "--in-flight 256 --no-echo").await?;
    let what = "Three nodes, unary, 256 in flight: signals/s";
    page.row(what, &unary.of(|r| r.rate), Target::RatioAtLeast(1.4))?;

    tokio::time::sleep(Duration::from_secs(args.idle)).await;
    let cpu = || {
        subjects
            .iter()
            .map(Subject::cpu)
            .collect::<Result<Vec<f64>>>()
    };
    let before = cpu()?;
    tokio::time::sleep(WATCHED).await;
    let percent =
        |(after, before): (f64, f64)| (after - before) / 3.0 / WATCHED.as_secs_f64() * 100.0;
    let idle: Vec<f64> = cpu()?.into_iter().zip(before).map(percent).collect();
    page.row(
        "Each of three idle nodes: % of a core",
        &idle,
        Target::AtMost(2.0),
    )
}
