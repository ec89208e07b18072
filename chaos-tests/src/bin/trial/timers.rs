//! Checks that a burst of timers fires completely while signals are still served. The timers are
//! first due in the same second, and then overdue after downtime.

use crate::machine::{format_duration, load_averages, print_line};
use crate::senders::{latency_percentiles, start_all, start_steady_load};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::faults::micros;
use sojourn_chaos_tests::load::Load;
use sojourn_chaos_tests::process::Server;
use sojourn_client::Client;
use std::time::{Duration, Instant};

const JOURNEY: &str = r#"
journey: due
entry: [{ on: [t.now, t.later] }]
reentry: { mode: after_exit }
variables: { when: { type: time, from: signal.data.when } }
stages:
  - { stage: waits, transitions: [{ to: fired, at: vars.when }] }
  - { stage: fired, end: done }
"#;
/// How long to measure the baseline latency of signals.
const BASELINE_TIME: Duration = Duration::from_secs(8);
/// The unmeasured warm-up.
const WARM_UP_TIME: Duration = Duration::from_secs(3);
/// The timeout for all timers to fire.
const WAIT_TIMEOUT: Duration = Duration::from_secs(900);
/// The simulated downtime.
const SIMULATED_DOWNTIME: Duration = Duration::from_secs(3_600);

#[derive(Debug, clap::Args)]
pub struct Args {
    /// The number of timers
    #[arg(long, default_value_t = 100_000, value_name = "N")]
    pub timers: usize,
    /// Signals per second while the timers fire
    #[arg(long, default_value_t = 200.0, value_name = "RATE")]
    pub rate: f64,
    /// The time allowed for creating the timers, after which they are due
    #[arg(long, default_value_t = 120, value_name = "SECONDS")]
    pub making: u64,
    #[command(flatten)]
    pub cluster: crate::Cluster,
}

/// How many timers have not fired. A report reads counters, whereas a count would scan every
/// execution.
async fn pending_timer_count(client: &Client) -> Result<u64> {
    Ok(client.report("due", None).await?.active)
}

fn due_time_after(seconds: u64) -> Result<(String, Duration)> {
    let now = jiff::Timestamp::now();
    let when = now + Duration::from_secs(seconds);
    let when = jiff::Timestamp::from_second(when.as_second())?;
    let left = Duration::try_from(when.duration_since(now))?;
    Ok((when.to_string(), left))
}

/// Creates timers that are due in the same second, and waits until they have fired. `create` sends
/// a `t.now` signal for each, with its argument in the field `when`.
pub async fn run_timer_burst(
    client: &Client,
    args: &Args,
    create: impl AsyncFnOnce(&str) -> Result<()>,
) -> Result<Burst> {
    for text in [JOURNEY, sojourn_chaos_tests::load::JOURNEY] {
        let published = client.publish(text, "trial").await?;
        ensure!(published.live, "a journey is not live: {published:?}");
    }

    let begun = Instant::now();
    let (when, left) = due_time_after(args.making)?;
    create(&when).await?;
    let created = pending_timer_count(client).await?;
    ensure!(
        created == args.timers as u64,
        "only {created} timers are waiting; allow more time before they are due"
    );
    print_line(format_args!(
        "{} timers made in {} ({})",
        args.timers,
        format_duration(begun.elapsed()),
        load_averages()?
    ))?;
    ensure!(
        begun.elapsed() + WARM_UP_TIME + BASELINE_TIME < left,
        "creating the timers took too long; allow more time before they are due"
    );

    let ticks = start_steady_load(client.clone(), args.rate, "tick");
    let due = begun + left;
    tokio::time::sleep_until((due - BASELINE_TIME).into()).await;
    let calm_from = Instant::now();
    tokio::time::sleep_until(due.into()).await;
    let calm = latency_percentiles(&ticks, calm_from, Instant::now());
    let burst = wait_until_all_fired(client, &ticks, due, calm).await?;
    ticks.finish().await?;
    Ok(burst)
}

pub async fn run(args: &Args) -> Result<bool> {
    let setup = args.cluster.setup().with_faults();
    let mut server = Server::start(setup).await?;
    let client = server.client()?;
    let create = async |when: &str| start_all(&client, "t.now", 0..args.timers, Some(when)).await;
    let burst = run_timer_burst(&client, args, create).await?;
    let mut good = burst.report("due in the same second")?;

    let (when, left) = due_time_after(args.making)?;
    let begun = Instant::now();
    start_all(&client, "t.later", 0..args.timers, Some(&when)).await?;
    ensure!(begun.elapsed() < left, "making them took too long: give --making");
    server.kill()?;
    server.faults().context("the clock can be set")?.set_clock_ahead(micros(SIMULATED_DOWNTIME))?;
    let down = Instant::now();
    server.restart().await?;
    let client = server.client()?;
    print_line(format_args!("an hour later, ready after {}", format_duration(down.elapsed())))?;
    let ticks = start_steady_load(client.clone(), args.rate, "tock");
    let overdue = wait_until_all_fired(&client, &ticks, Instant::now(), burst.calm).await?;
    good &= overdue.report("overdue after an hour of downtime")?;
    ticks.finish().await?;
    Ok(good)
}

/// Waits until all timers have fired.
async fn wait_until_all_fired(
    client: &Client,
    ticks: &Load,
    from: Instant,
    calm: (Duration, Duration),
) -> Result<Burst> {
    while pending_timer_count(client).await? > 0 {
        ensure!(from.elapsed() < WAIT_TIMEOUT, "some timers have not fired");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    Ok(Burst {
        took: from.elapsed(),
        latency: latency_percentiles(ticks, from, Instant::now()),
        calm,
    })
}

/// The measurements taken while many timers fired together.
pub struct Burst {
    pub took: Duration,
    /// The p50 and p99 latency of signals during the burst.
    pub latency: (Duration, Duration),
    /// The p50 and p99 latency just before the burst.
    pub calm: (Duration, Duration),
}

impl Burst {
    /// Prints the result, and returns whether the median latency stayed within twice its usual
    /// value.
    fn report(&self, what: &str) -> Result<bool> {
        let twice = self.latency.0 <= self.calm.0 * 2;
        print_line(format_args!(
            "{what}: all fired within {}; signals were answered in {:.1?} (p99 {:.1?}), in calm in {:.1?} ({:.1?}): {} twice ({})",
            format_duration(self.took),
            self.latency.0,
            self.latency.1,
            self.calm.0,
            self.calm.1,
            if twice { "within" } else { "NOT within" },
            load_averages()?
        ))?;
        Ok(twice)
    }
}
