//! Benchmarks and long-running scenarios with real nodes on this machine. They take minutes to hours, and print their
//! measurements. The exit code is 1 if a check fails.

mod access;
mod actions;
mod cost;
mod dashboard;
mod disk;
mod gaps;
mod loan;
mod machine;
mod migrate;
mod moves;
mod senders;
mod table;
mod timers;

use clap::Parser;
use std::process::ExitCode;

/// Trials of a cluster on this machine
#[derive(Debug, Parser)]
#[command(name = "trial", version)]
struct Trial {
    #[command(subcommand)]
    kind: Kind,
}

#[derive(Debug, clap::Subcommand)]
enum Kind {
    /// The whole loan file into three nodes, calm and with something that happens in the middle: are the figures exact?
    Loan(loan::Args),
    /// Owners killed under load: the longest time without an answer
    Gaps(gaps::Args),
    /// A node joins, one is drained, a dead one is replaced, under load: time, gaps, throughput, balance
    Moves(moves::Args),
    /// Migrate executions under load while a node is killed: duration, and signal latency against its quiet value
    Migrate(migrate::Args),
    /// Webhooks to a real receiver while owners are killed: does each arrive?
    Actions(actions::Args),
    /// Timers that are due together, and overdue after an hour: do all fire, and are signals answered meanwhile?
    Timers(timers::Args),
    /// Signals with 200 B of varied data into one node: bytes of history and of a backup for each, times of backup and restore
    Disk(disk::Args),
    /// Compare the CPU cost of a signal with linked identifiers, with a token, and in another build
    Cost(cost::Args),
    /// Measure a dashboard of eight cards against DuckDB, and the latency of signals meanwhile
    Dashboard(dashboard::Args),
    /// Measure the figures in docs/performance.md, optionally alternating with another build
    Table(table::Args),
}

/// How many shards, and of what, each trial begins with.
#[derive(Clone, Copy, Debug, clap::Args)]
struct Cluster {
    /// How many shards: a power of two
    #[arg(long, default_value_t = 16, value_name = "N")]
    shards: u16,
}

impl Cluster {
    fn setup(self) -> sojourn_chaos_tests::process::Setup {
        sojourn_chaos_tests::process::Setup {
            shards: self.shards,
            ..Default::default()
        }
    }
}

#[tokio::main(flavor = "multi_thread", worker_threads = 2)]
async fn main() -> ExitCode {
    let trial = Trial::parse();
    let outcome = match machine::head() {
        Ok(()) => match trial.kind {
            Kind::Loan(args) => loan::run(&args).await,
            Kind::Gaps(args) => gaps::run(&args).await,
            Kind::Moves(args) => moves::run(&args).await,
            Kind::Migrate(args) => migrate::run(&args).await,
            Kind::Actions(args) => actions::run(&args).await,
            Kind::Timers(args) => timers::run(&args).await,
            Kind::Disk(args) => disk::run(&args).await,
            Kind::Cost(args) => cost::run(&args).await,
            Kind::Dashboard(args) => dashboard::run(&args).await,
            Kind::Table(args) => table::run(&args).await,
        },
        Err(error) => Err(error),
    };
    match outcome {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::from(1),
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::from(1)
        }
    }
}
