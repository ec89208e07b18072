//! Measures the table in docs/performance.md. Rounds alternate between this build and another, so that a change in the
//! machine's speed affects both alike.

mod audiences;
mod bench;
mod growth;
mod rates;
mod redis;
mod resources;
mod traffic;

use crate::machine;
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::process::Setup;
use std::path::PathBuf;

#[derive(Debug, clap::Args)]
pub struct Args {
    /// Another build of `sojourn` to compare with
    #[arg(long, value_name = "FILE")]
    against: Option<PathBuf>,
    /// Also write the table to this file
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    /// The length of a round, in seconds
    #[arg(long, default_value_t = 4, value_name = "N")]
    seconds: u64,
    /// Rounds per measurement; the table shows their median
    #[arg(long, default_value_t = 5, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    rounds: u32,
    /// How long to measure latency at half the maximum rate, in seconds
    #[arg(long, default_value_t = 300, value_name = "N")]
    sustain: u64,
    /// The number of executions for the measurements of many customers, memory and restarts
    #[arg(long, default_value_t = 1_000_000, value_name = "N")]
    executions: u64,
    /// How many owners to kill
    #[arg(long, default_value_t = 20, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    kills: u32,
    /// How long to leave nodes idle before reading their memory, in seconds
    #[arg(long, default_value_t = 60, value_name = "N")]
    idle: u64,
    #[command(flatten)]
    cluster: crate::Cluster,
    /// Measure only these parts
    #[arg(long, value_name = "PART", value_delimiter = ',')]
    only: Vec<Part>,
}

/// A part of the table. Each starts its own nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Part {
    /// One node: unary and streamed signals, and Redis
    One,
    /// Three nodes, under load and idle
    Three,
    /// Latency at half the maximum rate
    Tail,
    /// Signals for customers who are not awake
    Cold,
    /// Timers that are due together
    Timers,
    /// The cost of linked identifiers and tokens
    Links,
    /// The cost of a signal as history, journeys and stages grow
    Growth,
    /// Memory and restart time with many executions
    Memory,
    /// The longest gap in service when an owner is killed
    Failover,
    /// The cost of 100 audiences with many customers
    Audiences,
}

impl Args {
    /// How to start this build, and then the other one if there is one.
    fn builds(&self) -> Vec<Setup> {
        let other = self.against.clone().map(|binary| Setup {
            binary: Some(binary),
            ..self.cluster.setup()
        });
        [self.cluster.setup()].into_iter().chain(other).collect()
    }
}

/// The table, which is printed as it grows.
#[derive(Default)]
struct Page(String);

/// What a row's value, or its ratio to the other build, should be.
#[derive(Clone, Copy)]
enum Target {
    None,
    AtLeast(f64),
    AtMost(f64),
    RatioAtLeast(f64),
    RatioAtMost(f64),
}

impl Page {
    fn line(&mut self, line: &str) -> Result<()> {
        self.0.extend([line, "\n"]);
        machine::say(format_args!("{line}"))
    }

    /// Adds a measurement, with this build's value and perhaps the other's.
    fn row(&mut self, what: &str, values: &[f64], target: Target) -> Result<()> {
        let (ours, theirs) = (values.first().copied(), values.get(1).copied());
        let ratio = ours.zip(theirs).map(|(ours, theirs)| ours / theirs);
        let target = match target {
            Target::None => None,
            Target::AtLeast(least) => ours.map(|n| (format!("≥ {least}"), n >= least)),
            Target::AtMost(most) => ours.map(|n| (format!("≤ {most}"), n <= most)),
            Target::RatioAtLeast(least) => ratio.map(|n| (format!("Ratio ≥ {least}"), n >= least)),
            Target::RatioAtMost(most) => ratio.map(|n| (format!("Ratio ≤ {most}"), n <= most)),
        };
        let target = target.map_or_else(String::new, |(text, is_met)| {
            format!("{text}, {}", if is_met { "met" } else { "**missed**" })
        });
        let [ours, theirs, ratio] = [ours, theirs, ratio].map(|n| n.map(shown).unwrap_or_default());
        self.line(&format!(
            "| {what} | {ours} | {theirs} | {ratio} | {target} |"
        ))
    }
}

fn shown(number: f64) -> String {
    match number {
        ..10.0 => format!("{number:.2}"),
        10.0..100.0 => format!("{number:.1}"),
        _ => format!("{number:.0}"),
    }
}

fn median(values: impl Iterator<Item = f64>) -> f64 {
    machine::quartiles(values)[1]
}

/// The median of each build's rounds.
fn medians(builds: Vec<Vec<f64>>) -> Vec<f64> {
    let rounds = builds.into_iter().map(Vec::into_iter);
    rounds.map(median).collect()
}

pub async fn run(args: &Args) -> Result<bool> {
    ensure!(
        !cfg!(debug_assertions),
        "a debug build is too slow to measure; run this with --release"
    );
    let page = &mut Page::default();
    page.line("| Measurement | This build | Other build | Ratio | Target |")?;
    page.line("| --- | --- | --- | --- | --- |")?;
    let all = <Part as clap::ValueEnum>::value_variants();
    for part in if args.only.is_empty() {
        all
    } else {
        &args.only
    } {
        match part {
            Part::One => rates::one_node(args, page).await?,
            Part::Three => rates::three_nodes(args, page).await?,
            Part::Tail => traffic::tail(args, page).await?,
            Part::Cold => traffic::cold(args, page).await?,
            Part::Timers => traffic::timers(args, page).await?,
            Part::Links => traffic::links(args, page).await?,
            Part::Growth => growth::run(args, page).await?,
            Part::Memory => resources::memory(args, page).await?,
            Part::Failover => resources::failover(args, page).await?,
            Part::Audiences => audiences::run(args, page).await?,
        }
    }
    if let Some(file) = &args.report {
        let text = format!("{}\n\n{}", machine::about()?, page.0);
        std::fs::write(file, text).with_context(|| file.display().to_string())?;
    }
    Ok(true)
}
