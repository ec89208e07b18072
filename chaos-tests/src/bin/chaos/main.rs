//! Runs three to five real nodes under load, injects faults on a seeded schedule, and repairs them.
//! It then checks the clients' history against the invariants and writes a report.
//!
//! Exit codes: 0 for a clean run, 10 for a safety violation, 11 for a liveness violation or an exit
//! without a clear message, 12 if the harness failed, and 2 for a usage error.

use anyhow::{Context, Result};
use clap::Parser;
use sojourn_chaos_tests::binary;
use sojourn_chaos_tests::chaos::clients::Load;
use sojourn_chaos_tests::chaos::nemesis::ViolationKind;
use sojourn_chaos_tests::chaos::plan::FaultKind;
use sojourn_chaos_tests::chaos::{Plan, report, run};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::time::Duration;

/// Inject faults into a cluster of real processes
#[derive(Debug, Parser)]
#[command(name = "chaos", version)]
struct Args {
    /// How long to inject faults, in minutes
    #[arg(long, default_value_t = 20.0, value_name = "N")]
    minutes: f64,
    /// The number of nodes, from three to five
    #[arg(long, default_value_t = 5, value_name = "N", value_parser = clap::value_parser!(u8).range(3..=5))]
    nodes: u8,
    /// The seed of the fault schedule; random by default
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// Write the Markdown report to this file
    #[arg(long, default_value = "chaos.md", value_name = "FILE")]
    report: PathBuf,
    /// The maximum number of client calls per second; by default 150 for a release build and 30 for
    /// a debug build
    #[arg(long, value_name = "N")]
    rate: Option<f64>,
    /// The number of shards, which must be a power of two
    #[arg(long, default_value_t = 4, value_name = "N")]
    shards: u16,
    /// Inject only the faults whose names start with this: `--only kill --only links`
    #[arg(long, value_name = "WORDS")]
    only: Vec<String>,
}

#[tokio::main(flavor = "multi_thread", worker_threads = 2)]
async fn main() -> ExitCode {
    let args = Args::parse();
    let minutes = args.minutes > 0.0 && args.minutes <= 24.0 * 60.0;
    if !minutes || !args.shards.is_power_of_two() {
        eprintln!("error: --minutes takes up to a day, --shards a power of two");
        return ExitCode::from(2);
    }

    let kinds: Vec<FaultKind> = FaultKind::ALL
        .into_iter()
        .filter(|k| {
            args.only.is_empty()
                || args.only.iter().any(|o| k.description().starts_with(o.as_str()))
        })
        .collect();
    if let Some(unknown) = args
        .only
        .iter()
        .find(|only| !kinds.iter().any(|kind| kind.description().starts_with(*only)))
    {
        let words: Vec<&str> = FaultKind::ALL.iter().map(|k| k.description()).collect();
        eprintln!("error: --only {unknown} names none of: {}", words.join("; "));
        return ExitCode::from(2);
    }

    let seed = args.seed.unwrap_or_else(|| u64::from(rand::random::<u32>()));
    eprintln!("seed {seed}");
    let debug = cfg!(debug_assertions);
    let plan = Plan {
        seed,
        duration: Duration::from_secs_f64(args.minutes * 60.0),
        nodes: usize::from(args.nodes),
        shards: args.shards,
        clients: 4,
        load: Load {
            rate: args.rate.unwrap_or(if debug { 30.0 } else { 150.0 }),
            workers: if debug { 16 } else { 48 },
            customers: if debug { 4 } else { 8 },
        },
        kinds,
        strict: !debug,
        verbose: true,
    };

    match run_and_report(&plan, &args.report).await {
        Ok(None) => ExitCode::SUCCESS,
        Ok(Some(ViolationKind::Safety)) => ExitCode::from(10),
        Ok(Some(ViolationKind::Liveness)) => ExitCode::from(11),
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::from(12)
        }
    }
}

/// Runs the plan and writes the report, even if the harness fails.
async fn run_and_report(plan: &Plan, to: &Path) -> Result<Option<ViolationKind>> {
    let write = |text: &str| {
        std::fs::write(to, text)
            .with_context(|| format!("the report cannot be written to {}", to.display()))
    };
    match run(plan).await {
        Ok(outcome) => {
            write(&report::markdown(plan, &outcome, &commit()))?;
            eprintln!("{}; see {}", report::verdict(&outcome), to.display());
            Ok(outcome.worst_violation())
        }
        Err(error) => {
            write(&format!(
                "# Chaos run: the run itself failed\n\nSeed {}, {} nodes, build of {}.\n\n```\n{error:#}\n```\n",
                plan.seed,
                plan.nodes,
                commit()
            ))?;
            Err(error)
        }
    }
}

/// The commit under test, according to `git describe`.
fn commit() -> String {
    let mut git = Command::new("git");
    git.current_dir(binary::workspace()).args(["describe", "--always", "--dirty", "--abbrev=10"]);
    let commit = git
        .output()
        .ok()
        .filter(|o| o.status.success())
        .map(|o| String::from_utf8_lossy(&o.stdout).trim().to_owned());
    commit.unwrap_or_else(|| "an unknown commit".into())
}
