//! How the cost of a signal changes with the length of a customer's history, and the numbers of
//! journeys and stages.

use super::bench::MeasuredCluster;
use super::rates::STREAMED_FLAGS;
use super::{Args, ResultsTable, Target};
use crate::machine::process_cpu_seconds;
use anyhow::{Result, ensure};
use sojourn_chaos_tests::process::Server;
use sojourn_client::{Outcome, Signal};

pub(super) async fn run(args: &Args, page: &mut ResultsTable) -> Result<()> {
    for (what, times) in [
        (
            "after 10000 signals of a customer, as a multiple of that after 10",
            measure_history_growth(args).await?,
        ),
        ("with 1000 journeys, as a multiple of that with one", measure_journey_growth(args).await?),
        ("with 500 stages, as a multiple of that with 5", measure_stage_growth(args).await?),
    ] {
        page.row(&format!("CPU per signal {what}"), &[times], Target::AtMost(1.2))?;
    }
    Ok(())
}

/// Sends one customer signals that each cause a transition. Returns the CPU seconds per 10,000.
async fn measure_one_customer(server: &Server, numbers: std::ops::Range<u32>) -> Result<f64> {
    let client = server.client()?;
    let before = process_cpu_seconds(server.process())?;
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
    Ok((process_cpu_seconds(server.process())? - before) / count as f64 * 1e4)
}

async fn measure_history_growth(args: &Args) -> Result<f64> {
    let server = Server::start(args.cluster.setup()).await?;
    server.client()?.publish(&ring_journey(2), "trial").await?;
    measure_one_customer(&server, 0..10).await?;
    let short = measure_one_customer(&server, 10..2_010).await?;
    measure_one_customer(&server, 2_010..10_000).await?;
    let long = measure_one_customer(&server, 10_000..12_000).await?;
    Ok(long / short)
}

/// The benchmark's journey with this many stages, connected in a ring.
fn ring_journey(stages: usize) -> String {
    let head = "journey: bench\nidentify_by: [bench_id]\nentry: [{ on: bench.start }]\nstages:\n";
    let stage = |n: usize| {
        let next = (n + 1) % stages;
        format!("  - stage: s{n}\n    transitions: [{{ to: s{next}, on: bench.tick }}]\n")
    };
    head.to_owned() + &(0..stages).map(stage).collect::<String>()
}

async fn measure_journey_growth(args: &Args) -> Result<f64> {
    let subject = MeasuredCluster::start_plain(1, args.cluster.setup()).await?;
    let client = subject.cluster.client()?;
    let one = subject.round(args.seconds, STREAMED_FLAGS).await?.cpu;
    for n in 1..1_000 {
        let text = format!(
            "journey: other_{n}\nentry: [{{ on: other.start.{n} }}]\nstages:\n  - stage: one\n    transitions: [{{ to: two, on: \
             other.tick.{n} }}]\n  - {{ stage: two, end: done }}\n"
        );
        client.publish(&text, "trial").await?;
    }
    Ok(subject.round(args.seconds, STREAMED_FLAGS).await?.cpu / one)
}

async fn measure_stage_growth(args: &Args) -> Result<f64> {
    let mut costs = Vec::new();
    for count in [5, 500] {
        let subject = MeasuredCluster::start_plain(1, args.cluster.setup()).await?;
        subject.cluster.client()?.publish(&ring_journey(count), "trial").await?;
        costs.push(subject.round(args.seconds, STREAMED_FLAGS).await?.cpu);
    }
    Ok(costs[1] / costs[0])
}
