//! Runs `sojourn bench signals` against the nodes of one build.

use super::{Args, median};
use crate::machine::process_cpu_seconds;
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::process::{Server, Setup};
use std::time::Duration;

/// A cluster that runs one of the builds being measured.
pub(super) struct MeasuredCluster {
    pub cluster: Cluster,
    pub cli: Cli,
}

/// The result of one round.
pub(super) struct Round {
    pub rate: f64,
    pub p50_ms: f64,
    pub p99_ms: f64,
    /// Microseconds of the first node's CPU per signal.
    pub cpu: f64,
    /// The throughput of the reference echo server just before this round, or NaN if it was not
    /// measured.
    pub echo: f64,
}

impl MeasuredCluster {
    /// Starts nodes with access control and identifier linking turned off.
    pub async fn start_plain(nodes: usize, setup: Setup) -> Result<MeasuredCluster> {
        let cluster = Cluster::start(nodes, setup).await?;
        let cli = cluster.commands();
        Ok(MeasuredCluster { cluster, cli })
    }

    /// Starts nodes that run as in production, with access control and linking.
    pub async fn start(nodes: usize, setup: Setup) -> Result<MeasuredCluster> {
        let mut subject = MeasuredCluster::start_plain(nodes, setup).await?;
        let linking = ["identity", "put", "bench_id", "visitor"];
        subject.cli.expect_exit(0, &linking).await?;
        let token = crate::access::enable(subject.cluster.node(0), "admin").await?;
        subject.cli = subject.cli.with_token(token);
        Ok(subject)
    }

    /// Starts a cluster for each build being measured.
    pub async fn start_for_each_build(args: &Args, nodes: usize) -> Result<Vec<MeasuredCluster>> {
        let mut subjects = Vec::new();
        for setup in args.builds() {
            subjects.push(MeasuredCluster::start(nodes, setup).await?);
        }
        Ok(subjects)
    }

    pub async fn publish(&self, journey: &str) -> Result<()> {
        let published = self.cluster.client()?.publish(journey, "trial").await?;
        ensure!(published.live, "a journey is not live: {published:?}");
        Ok(())
    }

    /// The total CPU time of the running nodes, in seconds.
    pub fn cpu(&self) -> Result<f64> {
        self.cluster
            .running()
            .into_iter()
            .map(|n| process_cpu_seconds(self.cluster.node(n).process()))
            .sum()
    }

    /// Waits until each node uses less than a tenth of a core, for at most ten seconds.
    pub async fn settle(&self) -> Result<()> {
        let quiet = 0.05 * self.cluster.running().len() as f64;
        for _ in 0..20 {
            let before = self.cpu()?;
            tokio::time::sleep(Duration::from_millis(500)).await;
            if self.cpu()? - before < quiet {
                break;
            }
        }
        Ok(())
    }

    /// Takes a measurement on each running node, and returns the mean.
    pub fn mean(&self, figure: fn(&Server) -> Result<f64>) -> Result<f64> {
        let nodes = self.cluster.running();
        let figures = nodes.iter().map(|n| figure(self.cluster.node(*n)));
        Ok(figures.sum::<Result<f64>>()? / nodes.len() as f64)
    }

    /// Runs one round of `bench signals` with these additional flags.
    pub async fn round(&self, seconds: u64, flags: &str) -> Result<Round> {
        let pid = self.cluster.node(0).process().context("no process")?;
        let line =
            format!("bench signals --rounds 1 --seconds {seconds} --server-pid {pid} {flags}");
        let words: Vec<&str> = line.split(' ').collect();
        let output = self.cli.json(&words).await?;
        let run = &output["runs"][0];
        let server = &run["server"];
        ensure!(server["errors"] == 0, "{line}: {}", server["error"]);
        let number = |value: &Value| value.as_f64().unwrap_or(f64::NAN);
        Ok(Round {
            rate: number(&server["per_second"]),
            p50_ms: number(&server["latency_us"]["p50"]) / 1e3,
            p99_ms: number(&server["latency_us"]["p99"]) / 1e3,
            cpu: number(&server["cpu_seconds_per_10000"]) * 100.0,
            echo: number(&run["echo"]["per_second"]),
        })
    }
}

/// The results of all rounds, grouped by build.
pub(super) struct Rounds(Vec<Vec<Round>>);

impl Rounds {
    /// Runs the rounds, alternating between the builds so that machine noise affects them equally.
    pub async fn measure(args: &Args, subjects: &[MeasuredCluster], flags: &str) -> Result<Rounds> {
        let mut all: Vec<Vec<Round>> = subjects.iter().map(|_| Vec::new()).collect();
        for _ in 0..args.rounds {
            for (subject, rounds) in subjects.iter().zip(&mut all) {
                rounds.push(subject.round(args.seconds, flags).await?);
            }
        }
        Ok(Rounds(all))
    }

    /// The median for each build.
    pub fn medians_by(&self, value: impl Fn(&Round) -> f64) -> Vec<f64> {
        let of_build = |rounds: &Vec<Round>| median(rounds.iter().map(&value));
        self.0.iter().map(of_build).collect()
    }
}
