//! Memory, and recovery from a crash.

use super::{Args, Page, Target, medians};
use crate::gaps;
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::process::Server;
use std::time::Duration;

const RESTARTS: usize = 9;

/// A server's resident memory, in bytes.
pub(super) fn resident(server: &Server) -> Result<f64> {
    let process = server.process().context("the server is not running")?;
    let status = std::fs::read_to_string(format!("/proc/{process}/status"))?;
    let line = status.lines().find_map(|l| l.strip_prefix("VmRSS:"));
    let line = line.context("no VmRSS in the status of the process")?;
    let kib: f64 = line.trim().trim_end_matches("kB").trim().parse()?;
    Ok(kib * 1024.0)
}

pub(super) async fn memory(args: &Args, page: &mut Page) -> Result<()> {
    let count = args.executions.to_string();
    let mut servers = Vec::new();
    for setup in args.builds() {
        let server = Server::start(setup).await?;
        let empty = resident(&server)?;
        let create = ["bench", "executions", "--count", &count];
        server.commands().ends(0, &create).await?;
        servers.push((server, empty));
    }
    tokio::time::sleep(Duration::from_secs(args.idle)).await;
    let mut bytes = Vec::new();
    for (server, empty) in &servers {
        bytes.push((resident(server)? - empty) / args.executions as f64);
    }
    // Only one server runs at a time, so that neither competes with the other's background work.
    for (server, _) in &mut servers {
        server.kill()?;
    }
    let mut starts = vec![Vec::new(); servers.len()];
    for _ in 0..RESTARTS {
        for ((server, _), starts) in servers.iter_mut().zip(&mut starts) {
            starts.push(server.again().await?.as_secs_f64());
            server.kill()?;
        }
    }
    let seconds = medians(starts);
    let what = format!("{count} idle executions: bytes of memory each");
    page.row(&what, &bytes, Target::AtMost(450.0))?;
    let what = "The same, seconds to start after `kill -9`";
    page.row(what, &seconds, Target::AtMost(2.0))
}

pub(super) async fn failover(args: &Args, page: &mut Page) -> Result<()> {
    let (mut middle, mut worst) = (Vec::new(), Vec::new());
    for setup in args.builds() {
        let killed = gaps::open_loop(args.kills, setup).await?;
        ensure!(
            killed.failed == 0,
            "{} signals got no response",
            killed.failed
        );
        middle.push(killed.gap.0.as_secs_f64());
        worst.push(killed.gap.1.as_secs_f64());
    }
    let what = "One of three nodes is killed under load: median gap in service, in seconds";
    page.row(what, &middle, Target::None)?;
    let what = format!("The same, the longest of {}", args.kills);
    page.row(&what, &worst, Target::AtMost(1.3))
}
