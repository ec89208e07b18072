//! Memory, idle CPU, and recovery from a crash.

use super::bench::MeasuredCluster;
use super::{Args, ResultsTable, Target, cluster_size_label, medians};
use crate::gaps;
use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use sojourn_chaos_tests::process::Server;
use std::time::{Duration, Instant};
use tokio::sync::Mutex;

/// How long to watch idle nodes.
const IDLE_OBSERVATION_TIME: Duration = Duration::from_secs(20);

/// A server's resident memory, in bytes.
pub(super) fn resident_bytes(server: &Server) -> Result<f64> {
    bytes(server, "VmRSS:")
}

/// The most resident memory that a server has had, in bytes.
pub(super) fn peak_resident_bytes(server: &Server) -> Result<f64> {
    bytes(server, "VmHWM:")
}

fn bytes(server: &Server, field: &str) -> Result<f64> {
    let process = server.process().context("the server is not running")?;
    let status = std::fs::read_to_string(format!("/proc/{process}/status"))?;
    let line = status
        .lines()
        .find_map(|l| l.strip_prefix(field))
        .with_context(|| format!("the status of the process lacks {field}"))?;
    let kib: f64 = line.trim().trim_end_matches("kB").trim().parse()?;
    Ok(kib * 1024.0)
}

pub(super) async fn measure_memory(
    args: &Args,
    nodes: usize,
    page: &mut ResultsTable,
) -> Result<()> {
    let count = args.executions.to_string();
    // Create the executions on one build at a time. Each cluster then idles for the same time
    // before its memory is read.
    let turns = Mutex::new(());
    let fill = async |setup| -> Result<(MeasuredCluster, f64)> {
        let turn = turns.lock().await;
        let subject = MeasuredCluster::start_plain(nodes, setup).await?;
        let empty = subject.mean(resident_bytes)?;
        let create = ["bench", "executions", "--count", &count];
        subject.cli.expect_exit(0, &create).await?;
        drop(turn);
        tokio::time::sleep(Duration::from_secs(args.idle)).await;
        let bytes = (subject.mean(resident_bytes)? - empty) / args.executions as f64;
        Ok((subject, bytes))
    };
    let mut subjects = try_join_all(args.builds().into_iter().map(&fill)).await?;
    let bytes: Vec<f64> = subjects.iter().map(|(_, bytes)| *bytes).collect();

    // The restarted nodes run one at a time, so that neither competes with the other's background
    // work.
    let last = nodes - 1;
    for (subject, _) in &mut subjects {
        subject.cluster.kill(last)?;
    }
    let mut starts = vec![Vec::new(); subjects.len()];
    for _ in 0..args.rounds {
        for ((subject, _), starts) in subjects.iter_mut().zip(&mut starts) {
            let begun = Instant::now();
            subject.cluster.restart(last).await?;
            starts.push(begun.elapsed().as_secs_f64());
            subject.cluster.kill(last)?;
        }
    }

    let size = cluster_size_label(nodes);
    let what = format!("{size}, {count} idle executions: bytes of a node's memory for each");
    page.row(&what, &bytes, Target::NO_WORSE)?;
    let what = "The same, seconds for a node to start after `kill -9`";
    page.row(what, &medians(starts), Target::NO_WORSE)
}

pub(super) async fn measure_idle_nodes(args: &Args, page: &mut ResultsTable) -> Result<()> {
    let subjects = MeasuredCluster::start_for_each_build(args, 3).await?;
    tokio::time::sleep(Duration::from_secs(args.idle)).await;
    let cpu = || -> Result<Vec<f64>> { subjects.iter().map(MeasuredCluster::cpu).collect() };
    let before = cpu()?;
    tokio::time::sleep(IDLE_OBSERVATION_TIME).await;
    let percent = |(after, before): (f64, f64)| {
        (after - before) / 3.0 / IDLE_OBSERVATION_TIME.as_secs_f64() * 100.0
    };
    let idle: Vec<f64> = cpu()?.into_iter().zip(before).map(percent).collect();
    page.row("Each of 3 idle nodes: % of a core", &idle, Target::None)
}

pub(super) async fn measure_failover(args: &Args, page: &mut ResultsTable) -> Result<()> {
    let mut middle = Vec::new();
    let mut worst = Vec::new();
    for setup in args.builds() {
        let killed = gaps::open_loop(args.kills, setup).await?;
        ensure!(killed.failed == 0, "{} signals got no response", killed.failed);
        middle.push(killed.gap.0.as_secs_f64());
        worst.push(killed.gap.1.as_secs_f64());
    }
    let what = "One of 3 nodes is killed under load: median gap in service, in seconds";
    page.row(what, &middle, Target::NO_WORSE)?;
    let what = format!("The same, the longest of {}", args.kills);
    page.row(&what, &worst, Target::None)
}
