//! Imports the whole loan file into three nodes, with each kind of incident midway.

use crate::machine::{format_duration, load_averages, print_line};
use anyhow::{Context, Result, ensure};
use rand::RngExt;
use sojourn_chaos_tests::chance;
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::data::find_loan_file;
use sojourn_chaos_tests::incident::{
    Incident, SamplingIntervals, import_again, import_during_incident,
};
use sojourn_chaos_tests::loan::LoanSample;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

#[derive(Debug, clap::Args)]
pub struct Args {
    /// How many times to run each scenario
    #[arg(long, default_value_t = 3, value_name = "N")]
    times: u32,
    /// Run only these scenarios
    #[arg(long, value_delimiter = ',', value_name = "WHAT")]
    only: Vec<LoanScenario>,
    /// Use one application in N; 1 uses all of them
    #[arg(long, default_value_t = 1, value_name = "N")]
    part: u64,
    /// Use this many synthetic applications instead of the loan file [default without the file:
    /// 2000]
    #[arg(long, value_name = "N", conflicts_with = "part", value_parser = clap::value_parser!(u32).range(50..))]
    synthetic: Option<u32>,
    /// How long a killed node stays down
    #[arg(long, default_value_t = 10, value_name = "SECONDS")]
    away: u64,
    /// The binary to upgrade from; without it, upgrades are skipped
    #[arg(long, value_name = "FILE")]
    from: Option<PathBuf>,
    #[command(flatten)]
    cluster: crate::Cluster,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum LoanScenario {
    Calm,
    Kill,
    Drain,
    Join,
    Replace,
    Upgrade,
}

pub async fn run(args: &Args) -> Result<bool> {
    let (source, part) = match args.synthetic {
        None if find_loan_file()?.is_some() => {
            ("the loan file", LoanSample::from_bank_log(args.part)?)
        }
        count => ("a synthetic log", LoanSample::synthetic(count.unwrap_or(2_000))?),
    };
    ensure!(
        args.from.is_some() || !args.only.contains(&LoanScenario::Upgrade),
        "--from is missing: the binary of the version that is upgraded"
    );

    if let Some(from) = &args.from {
        let version = Command::new(std::path::absolute(from)?)
            .arg("--version")
            .output()
            .with_context(|| format!("{} does not run", from.display()))?;
        print_line(format_args!("from {}", String::from_utf8_lossy(&version.stdout).trim()))?;
    }
    print_line(format_args!(
        "{source}, {} rows of {} applications, into three nodes with {} shards",
        part.rows.len(),
        part.expected.applications.len(),
        args.cluster.shards
    ))?;

    // Each run prints its own seed, so that it can be repeated alone.
    let mut seeds = chance::rng_from_seed(chance::seed()?);
    let mut exact = true;
    for (what, incident) in [
        (LoanScenario::Calm, Incident::Calm),
        (LoanScenario::Kill, Incident::Kill(Duration::from_secs(args.away))),
        (LoanScenario::Drain, Incident::Drain),
        (LoanScenario::Join, Incident::Join),
        (LoanScenario::Replace, Incident::Replace),
        (LoanScenario::Upgrade, Incident::Upgrade),
    ] {
        let wanted = args.only.is_empty() || args.only.contains(&what);
        if !wanted || (what == LoanScenario::Upgrade && args.from.is_none()) {
            continue;
        }
        for time in 1..=args.times {
            let seed = match std::env::var_os("SOJOURN_SEED") {
                Some(_) => chance::seed()?,
                None => seeds.random(),
            };
            let begun = Instant::now();
            let came = run_scenario(args, incident, &part, seed).await;

            let words = incident.description();
            let took = format_duration(begun.elapsed());
            let about = format!("{words}, {time} of {}", args.times);
            let run = format!("SOJOURN_SEED={seed}, {took}, {}", load_averages()?);
            match came {
                Ok(row) => print_line(format_args!("exact    {about}: at receipt {row} ({run})"))?,
                Err(error) => {
                    exact = false;
                    print_line(format_args!("DIFFERS  {about} ({run}): {error:#}"))?;
                }
            }
        }
    }
    Ok(exact)
}

async fn run_scenario(
    args: &Args,
    incident: Incident,
    part: &LoanSample,
    seed: u64,
) -> Result<u64> {
    let mut chance = chance::rng_from_seed(seed);
    let mut setup = args.cluster.setup();
    if incident == Incident::Upgrade {
        setup.binary = args.from.as_ref().map(std::path::absolute).transpose()?;
    }
    let mut cluster = Cluster::start(3, setup).await?;
    // After a replacement or an upgrade, check every timeline and receipt instead of a sample.
    let replaced = matches!(incident, Incident::Replace | Incident::Upgrade);
    let look = SamplingIntervals {
        timelines: if replaced { 1 } else { 20 },
        receipts: if replaced { 1 } else { 50 },
    };
    let row = import_during_incident(incident, &mut cluster, part, &mut chance, look).await?;
    if matches!(incident, Incident::Calm | Incident::Replace | Incident::Upgrade) {
        import_again(&cluster, part).await?;
        cluster.verify().await?;
    }
    Ok(row)
}
