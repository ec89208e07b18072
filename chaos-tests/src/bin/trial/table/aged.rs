//! The demo's workspace after half a year: its first pages after a restart, and the rate of signals
//! that it sustains.

mod company;
mod pages;
mod workspace;

use super::resources::peak_resident_bytes;
use super::{Args, ResultsTable, Target, median};
use crate::machine::process_cpu_seconds;
use anyhow::{Result, ensure};
use futures::future::try_join_all;
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::Server;
use sojourn_client::{DEADLINE_MAX, Outcome, Signal};
use std::collections::VecDeque;
use std::time::{Duration, Instant};
use workspace::Workspace;

const MAX_IN_FLIGHT: usize = 1_000;
/// The period over which the lowest rate is measured, in seconds.
const RATE_WINDOW_SECONDS: usize = 10;

/// The rows of one round.
#[derive(Default)]
struct RoundResults(Vec<(String, f64)>);

impl RoundResults {
    fn add(&mut self, what: &str, value: f64) {
        self.0.push((what.to_owned(), value));
    }
}

pub(super) async fn run(args: &Args, page: &mut ResultsTable) -> Result<()> {
    let temporary = tempfile::tempdir()?;
    let relay = MailRelay::listen(0).await?;
    let root = args.keep.as_deref().unwrap_or(temporary.path());
    // Ageing is mostly waiting, so the builds do it together.
    let builds = args.builds().into_iter().zip(["this", "other"]);
    let workspaces = try_join_all(builds.map(|(setup, name)| {
        let folder = root.join(format!("{name}-{}-{}", args.customers, setup.shards));
        Workspace::open(super::emails::with_relay(setup, &relay), folder, args.customers)
    }))
    .await?;
    let mut builds: Vec<Vec<RoundResults>> = workspaces.iter().map(|_| Vec::new()).collect();
    for _ in 0..args.rounds {
        for (workspace, rounds) in workspaces.iter().zip(&mut builds) {
            rounds.push(Box::pin(round(args, workspace)).await?);
        }
    }
    for (row, (what, _)) in builds[0][0].0.iter().enumerate() {
        let of_build = |rounds: &Vec<RoundResults>| median(rounds.iter().map(|one| one.0[row].1));
        let values: Vec<f64> = builds.iter().map(of_build).collect();
        page.row(what, &values, Target::None)?;
    }
    Ok(())
}

async fn round(args: &Args, workspace: &Workspace) -> Result<RoundResults> {
    let mut figures = RoundResults::default();
    let mut server = workspace.copy()?;
    let what = format!("An aged workspace with {} customers: seconds to start", args.customers);
    figures.add(&what, server.restart().await?.as_secs_f64());
    tokio::time::sleep(Duration::from_secs(args.idle)).await;
    figures.add("Evicted records", workspace::evicted_record_count(&server).await?);
    pages::measure_customer_pages(&server, args.customers, &mut figures).await?;
    pages::measure_dashboards(&server, args.customers, &mut figures).await?;
    if args.sustain > 0 {
        measure_sustained_load(args, &server, &mut figures).await?;
    }
    figures.add("Peak memory in MiB", peak_resident_bytes(&server)? / f64::from(1 << 20));
    Ok(figures)
}

async fn measure_sustained_load(
    args: &Args,
    server: &Server,
    figures: &mut RoundResults,
) -> Result<()> {
    let before = process_cpu_seconds(server.process())?;
    let start = Instant::now();
    let traffic =
        company::traffic(args.customers).take_while(|_| start.elapsed().as_secs() < args.sustain);
    let counts = send(server, traffic).await?;
    let total: f64 = counts.iter().sum();
    let rate = total / start.elapsed().as_secs_f64();
    figures.add(&format!("Mixed traffic for {} s: signals/s", args.sustain), rate);
    // The last second is incomplete.
    let periods = counts[..counts.len().saturating_sub(1)].windows(RATE_WINDOW_SECONDS);
    let rates = periods.map(|period| period.iter().sum::<f64>() / RATE_WINDOW_SECONDS as f64);
    figures.add(
        &format!("The same, in the slowest {RATE_WINDOW_SECONDS} s"),
        rates.fold(rate, f64::min),
    );
    let used = process_cpu_seconds(server.process())? - before;
    figures.add("The same, µs of CPU per signal", used * 1e6 / total);
    Ok(())
}

/// Streams signals as fast as the server accepts them. Returns the number of receipts in each
/// second.
async fn send(server: &Server, signals: impl Iterator<Item = Result<Signal>>) -> Result<Vec<f64>> {
    let client = server.client()?.with_deadline(DEADLINE_MAX);
    let mut signals = signals.fuse();
    let mut pending = VecDeque::new();
    let start = Instant::now();
    let mut counts = Vec::new();
    loop {
        while pending.len() < MAX_IN_FLIGHT
            && let Some(signal) = signals.next()
        {
            pending.push_back(client.enqueue(signal?).await?);
        }
        let Some(oldest) = pending.pop_front() else {
            return Ok(counts);
        };
        let outcome = oldest.await?;
        ensure!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
        let second = start.elapsed().as_secs() as usize;
        counts.resize(second + 1, 0.0);
        counts[second] += 1.0;
    }
}
