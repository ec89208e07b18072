//! Migrates executions on three nodes while they receive signals and a node is killed, then checks
//! every timeline. A test and `trial migrate` share this scenario.

use crate::cluster::Cluster;
use crate::invariants::{events, timeline};
use crate::load::{self, Load, Pace, Plan};
use crate::wait::until;
use anyhow::{Context, Result, bail, ensure};
use futures::{TryStreamExt, stream};
use sojourn_client::wire::event::What;
use sojourn_client::wire::{BatchState, ExecutionFilter, Migration};
use sojourn_client::{BatchSpec, Client, Command, Error, Identifier, Outcome, Signal};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

const JOURNEY_V1: &str = "
journey: trial
entry: [{ on: t.started }]
stages:
  - stage: waiting
    enter: [{ log: welcome }]
    transitions: [{ to: lost, after: 14d }]
  - { stage: lost, end: lost }
";

/// Version 2 renames the stage, inserts a new timer before the existing one, lengthens the existing
/// timer, and counts signals.
const JOURNEY_V2: &str = "
journey: trial
entry: [{ on: t.started }]
variables:
  pings: { type: number, from: 'signal.type == \"t.started\" ? 0 : vars.pings + 1' }
stages:
  - stage: trying
    enter: [{ log: welcome }]
    transitions:
      - { to: called, after: 3d }
      - { to: lost, after: 30d }
  - { stage: called, end: called }
  - { stage: lost, end: lost }
";

const MAX_IN_FLIGHT: usize = 64;
const WAIT_TIMEOUT: Duration = Duration::from_secs(1_800);

/// The size of the scenario.
#[derive(Clone, Copy, Debug)]
pub struct Scenario {
    /// How many executions to migrate.
    pub executions: usize,
    /// Migrations per second.
    pub rate: u32,
    /// The rate of the signals whose latency is measured.
    pub signals: f64,
    /// How long to measure the baseline latency before the migration.
    pub quiet: Duration,
}

#[derive(Clone, Copy, Debug)]
pub struct Timings {
    /// From the start of the batch to its end.
    pub duration: Duration,
    /// The p99 latency of signals before the migration.
    pub quiet: Duration,
    /// The p99 latency during the migration, until the kill.
    pub migrating: Duration,
    /// The p99 latency of the whole migration, including the failover and the node's restart.
    pub with_kill: Duration,
}

fn customer(number: usize) -> Identifier {
    Identifier::new("id", format!("c{number}"))
}

async fn deliver(client: &Client, kind: &str, id: &str, number: usize) -> Result<()> {
    let who = customer(number);
    let signal = Signal::with_id(kind, id).source("test").customer(&who.name, &who.value);
    let begun = Instant::now();
    loop {
        match client.send(signal.clone()).await {
            Ok(Outcome::Done(_)) => return Ok(()),
            failure if begun.elapsed() > WAIT_TIMEOUT => bail!("{signal:?}: {failure:?}"),
            _ => tokio::time::sleep(Duration::from_millis(50)).await,
        }
    }
}

async fn publish(client: &Client, text: &str) -> Result<()> {
    let published = client.publish(text, "test").await?;
    ensure!(published.live, "a journey is not live: {published:?}");
    Ok(())
}

async fn for_all(count: usize, each: impl AsyncFn(usize) -> Result<()>) -> Result<()> {
    let numbers = stream::iter((0..count).map(Ok));
    numbers.try_for_each_concurrent(MAX_IN_FLIGHT, |number| each(number)).await
}

fn p99(load: &Load, from: Instant, to: Instant) -> Duration {
    load.inspect(|books| {
        let mut times: Vec<Duration> = books
            .acks
            .iter()
            .filter(|a| (from..to).contains(&a.due))
            .map(|ack| ack.at - ack.due)
            .collect();
        times.sort();
        let slow = times.get(times.len() * 99 / 100);
        slow.copied().unwrap_or_default()
    })
}

/// Runs the scenario on a cluster of three nodes.
///
/// # Errors
/// An execution was not migrated exactly once, lost a timer or a signal, or ran its entry action
/// again.
pub async fn run(cluster: &mut Cluster, scenario: Scenario) -> Result<Timings> {
    let client = cluster.client()?;
    let count = scenario.executions;
    publish(&client, load::JOURNEY).await?;
    publish(&client, JOURNEY_V1).await?;
    let enter = async |number| deliver(&client, "t.started", "start", number).await;
    for_all(count, enter).await?;
    publish(&client, JOURNEY_V2).await?;

    let plan = Plan {
        pace: Pace::Rate(scenario.signals),
        customers: 500,
        name: "tick".into(),
        rounds_before: 0,
        keep: false,
    };
    let ticks = Load::start(client.clone(), plan);

    let is_done = AtomicBool::new(false);
    let migrated = async {
        // Let the entry actions finish before measuring the baseline.
        tokio::time::sleep(scenario.quiet / 2).await;
        let quiet_from = Instant::now();
        tokio::time::sleep(scenario.quiet).await;
        let begun = Instant::now();
        let times = migrate(cluster, &client, scenario).await;
        is_done.store(true, Ordering::Relaxed);
        times.map(|(killed, ended)| [quiet_from, begun, killed, ended])
    };

    // Send signals to the executions being migrated, so that the two race. Sending starts before
    // the baseline is measured, so that the load is the same throughout.
    let pinged = async {
        let mut sent = 0;
        while !is_done.load(Ordering::Relaxed) {
            deliver(&client, "t.ping", &format!("ping-{sent}"), sent % count).await?;
            sent += 1;
            tokio::time::sleep(Duration::from_secs_f64(1.0 / scenario.signals)).await;
        }
        anyhow::Ok(sent)
    };

    let ([quiet_from, begun, killed, ended], pings) = tokio::try_join!(migrated, pinged)?;
    cluster.wait_until_healthy(3).await?;

    let timings = Timings {
        duration: ended - begun,
        quiet: p99(&ticks, quiet_from, begun),
        // Exclude the last 100 ms, because signals that were in flight at the kill had to wait for
        // the failover.
        migrating: p99(&ticks, begun, killed - Duration::from_millis(100)),
        with_kill: p99(&ticks, begun, ended),
    };
    ticks.finish().await?;

    let check_one = async |number: usize| {
        let pings = pings / count + usize::from(number < pings % count);
        check(&client, number, pings).await.with_context(|| format!("customer {number}"))
    };
    for_all(count, check_one).await?;

    let old = client.report("trial", Some(1)).await?;
    let new = client.report("trial", Some(2)).await?;
    let counts = [old.active, old.migrated_out, new.migrated_in, new.active];
    let all = count as u64;
    ensure!(counts == [0, all, all, all], "{old:?} {new:?}");
    cluster.verify().await?;
    Ok(timings)
}

/// Runs the batch, and kills and restarts a node midway. Returns the times of the kill and of the
/// batch's end.
async fn migrate(
    cluster: &mut Cluster,
    client: &Client,
    scenario: Scenario,
) -> Result<(Instant, Instant)> {
    let migration = Migration {
        from_version: 1,
        to_version: 2,
        stages: [("waiting".into(), "trying".into())].into(),
        ..Default::default()
    };
    let victim = cluster.busiest().await?;
    let spec = BatchSpec::migration("trial", migration, ExecutionFilter::default())
        .with_rate(scenario.rate);
    let command = Command::new("test", "fix");
    let started = client.start_batch(&spec, &command).await?;
    let number = started.batch.context("no batch was started")?.number;

    let all = scenario.executions as u64;
    let done = until("the batch is under way", WAIT_TIMEOUT, async || {
        tokio::time::sleep(Duration::from_millis(50)).await;
        let done = client.batch(number).await?.counts.unwrap_or_default().done;
        Ok((done * 5 >= all * 2).then_some(done))
    })
    .await?;
    ensure!(done < all, "the batch ended before the kill: lower its rate");

    let killed = Instant::now();
    cluster.kill(victim)?;
    let ended = async {
        let batch = tokio::time::timeout(WAIT_TIMEOUT, client.wait_for_batch(number)).await??;
        anyhow::Ok((batch, Instant::now()))
    };
    let ((batch, ended), ()) = tokio::try_join!(ended, cluster.restart(victim))?;

    let done = batch.counts.unwrap_or_default().done;
    ensure!(batch.state() == BatchState::Completed && done == all, "{batch:?}");
    Ok((killed, ended))
}

async fn check(client: &Client, number: usize, pings: usize) -> Result<()> {
    // The restarted node may still be taking back its shards.
    let entries = until("the timeline is read", WAIT_TIMEOUT, async || {
        match timeline(client, &customer(number), "trial").await {
            Err(error) if error.downcast_ref::<Error>().is_some_and(Error::is_retryable) => {
                Ok(None)
            }
            entries => entries.map(Some),
        }
    })
    .await?;

    let mut armed = vec![];
    let mut migrations = vec![];
    let mut actions = 0;
    let mut counted = None;
    for (_, _, what) in events(&entries) {
        match what {
            What::TimerArmed(event) => armed.extend(event.timer.map(|timer| timer.due)),
            What::Migrated(event) => migrations.push(event),
            What::Action(_) => actions += 1,
            What::Variable(variable) => counted = variable.value.and_then(|value| value.kind),
            _ => {}
        }
    }

    let ([due], [migrated]) = (&armed[..], &migrations[..]) else {
        bail!("expected one timer and one migration: {entries:?}");
    };
    ensure!(actions == 1, "{actions} entry actions ran");
    let timers: Vec<_> = migrated.timers.iter().map(|t| (&*t.place, t.due)).collect();
    ensure!(
        timers.len() == 2 && timers.contains(&("stage/trying/transition/1", *due)),
        "the timer for {due} was not kept: {timers:?}"
    );
    let expected = sojourn_client::wire::value::Kind::Int64(i64::try_from(pings)?);
    ensure!(counted == Some(expected), "{pings} signals were sent, but {counted:?} were counted");
    Ok(())
}
