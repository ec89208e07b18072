//! A migration under load, with a node killed midway: its duration, and its effect on the latency
//! of signals.

use crate::machine::{format_duration, load_averages, print_line};
use anyhow::Result;
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::migration::{self, Scenario};
use std::time::Duration;

#[derive(Debug, clap::Args)]
pub struct Args {
    /// How many executions to migrate
    #[arg(long, default_value_t = 100_000, value_name = "N")]
    executions: usize,
    /// Migrations per second
    #[arg(long, default_value_t = 1_000, value_name = "N")]
    rate: u32,
    /// Signals per second meanwhile
    #[arg(long, default_value_t = 200.0, value_name = "RATE")]
    signals: f64,
    #[command(flatten)]
    cluster: crate::Cluster,
}

pub async fn run(args: &Args) -> Result<bool> {
    let mut cluster = Cluster::start(3, args.cluster.setup()).await?;
    let scenario = Scenario {
        executions: args.executions,
        rate: args.rate,
        signals: args.signals,
        quiet: Duration::from_secs(20),
    };
    let timings = migration::run(&mut cluster, scenario).await?;

    print_line(format_args!(
        "{} executions migrated exactly once in {}, with their timers ({})",
        args.executions,
        format_duration(timings.duration),
        load_averages()?
    ))?;
    for (when, p99) in [
        ("until the kill", timings.migrating),
        ("including the kill and restart", timings.with_kill),
    ] {
        print_line(format_args!(
            "signal p99 {when}: {}, which is {:.1} times the quiet {}",
            format_duration(p99),
            p99.div_duration_f64(timings.quiet),
            format_duration(timings.quiet)
        ))?;
    }
    Ok(true)
}
