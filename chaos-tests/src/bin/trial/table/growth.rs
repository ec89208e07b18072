//! How the cost of a signal changes with the length of a customer's history, and the numbers of
//! journeys and stages.

use super::bench::Subject;
use super::rates::STREAMED;
use super::{Args, Page, Target};
use crate::machine::cpu;
use anyhow::{Result, ensure};
use sojourn_chaos_tests::process::Server;
use sojourn_client::{Outcome, Signal};

pub(super) async fn run(args: &Args, page: &mut Page) -> Result<()> {
    for (what, times) in [
        ("after 10000 signals of a customer, as a multiple of that after 10", history(args).await?),
        ("with 1000 journeys, as a multiple of that with one", journeys(args).await?),
        ("with 500 stages, as a multiple of that with 5", stages(args).await?),
    ] {
        page.row(&format!("CPU per signal {what}"), &[times], Target::AtMost(1.2))?;
    }
    Ok(())
}

/// Sends one customer signals that each cause a transition. Returns the CPU seconds per 10,000.
async fn of_one(server: &Server, numbers: std::ops::Range<u32>) -> Result<f64> {
    let client = server.client()?;
    let before = cpu(server.process())?;
    let count = numbers.len();
    let mut pending = Vec::with_capacity(count);
    for number in numbers {
        let kind = if number == 0 { "bench.start" } else { "bench.tick" };
        let signal =
            Signal::with_id(kind, number.to_string()).source("trial").customer("bench_id", "one");
        pending.push(client.enqueue(signal).await?);
    }
    for answer in pending {
        let answer = answer.await?;
        ensure!(matches!(answer, Outcome::Done(_)), "{answer:?}");
    }
    Ok((cpu(server.process())? - before) / count as f64 * 1e4)
}

async fn history(args: &Args) -> Result<f64> {
    let server = Server::start(args.cluster.setup()).await?;
    server.client()?.publish(&ring(2), "trial").await?;
    of_one(&server, 0..10).await?;
    let short = of_one(&server, 10..2_010).await?;
    of_one(&server, 2_010..10_000).await?;
    let long = of_one(&server, 10_000..12_000).await?;
    Ok(long / short)
}

/// The benchmark's journey with this many stages, connected in a ring.
fn ring(stages: usize) -> String {
    let head = "journey: bench\nidentify_by: [bench_id]\nentry: [{ on: bench.start }]\nstages:\n";
    let stage = |n: usize| {
        let next = (n + 1) % stages;
        format!("  - stage: s{n}\n    transitions: [{{ to: s{next}, on: bench.tick }}]\n")
    };
    head.to_owned() + &(0..stages).map(stage).collect::<String>()
}

async fn journeys(args: &Args) -> Result<f64> {
    let subject = Subject::plain(1, args.cluster.setup()).await?;
    let client = subject.cluster.client()?;
    let one = subject.round(args.seconds, STREAMED).await?.cpu;
    for n in 1..1_000 {
        let text = format!(
            "journey: other_{n}\nentry: [{{ on: other.start.{n} }}]\nstages:\n  - stage: one\n    transitions: [{{ to: two, on: \
             other.tick.{n} }}]\n  - {{ stage: two, end: done }}\n"
        );
        client.publish(&text, "trial").await?;
    }
    Ok(subject.round(args.seconds, STREAMED).await?.cpu / one)
}

async fn stages(args: &Args) -> Result<f64> {
    let mut costs = Vec::new();
    for count in [5, 500] {
        let subject = Subject::plain(1, args.cluster.setup()).await?;
        subject.cluster.client()?.publish(&ring(count), "trial").await?;
        costs.push(subject.round(args.seconds, STREAMED).await?.cpu);
    }
    Ok(costs[1] / costs[0])
}
