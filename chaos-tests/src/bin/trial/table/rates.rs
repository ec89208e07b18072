//! Measures the maximum throughput, with a fixed number of signals in flight.

use super::bench::{Rounds, Subject};
use super::{Args, Page, Target, redis, size};
use anyhow::Result;

pub(super) const STREAMED: &str = "--stream --in-flight 256 --no-echo";
const UNARY: &str = "--in-flight 256 --no-echo";
const SERIAL: &str = "--in-flight 1 --customers 1 --no-echo";

pub(super) async fn signals(args: &Args, nodes: usize, page: &mut Page) -> Result<()> {
    let subjects = Subject::all(args, nodes).await?;
    for (what, flags, target) in [
        ("streamed, 256 in flight", STREAMED, Target::RatioAtMost(0.85)),
        ("unary, 256 in flight", UNARY, Target::None),
        ("one signal at a time", SERIAL, Target::None),
    ] {
        let rounds = Rounds::measure(args, &subjects, flags).await?;
        let what = format!("{}, {what}: signals/s", size(nodes));
        page.row(&what, &rounds.of(|r| r.rate), Target::None)?;
        if nodes == 1 {
            let what = "The same, µs of CPU per signal";
            page.row(what, &rounds.of(|r| r.cpu), target)?;
        }
    }
    Ok(())
}

pub(super) async fn references(args: &Args, page: &mut Page) -> Result<()> {
    let subjects = Subject::all(args, 1).await?;
    let unary = Rounds::measure(args, &subjects, "--in-flight 64").await?;
    let what = "1 node, unary, 64 in flight: signals/s";
    page.row(what, &unary.of(|r| r.rate), Target::None)?;
    let what = "The same, as a share of the echo's rate";
    page.row(what, &unary.of(|r| r.rate / r.echo), Target::None)?;
    let redis = redis::writes_per_second(args.rounds).await?;
    let what = "Redis, 64 in flight: writes/s";
    page.row(what, redis.as_slice(), Target::None)
}
