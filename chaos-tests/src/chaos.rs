//! A chaos run on real processes. The [`nemesis`] injects faults from a seeded [`plan`], while
//! [`clients`] record their calls. Once the faults are repaired, the cluster must recover, and the
//! history must satisfy [`crate::invariants::history`]. The result is a [`report`].

pub mod clients;
mod finals;
mod heavy;
mod mishaps;
pub mod nemesis;
pub mod plan;
pub mod report;
mod watch;

use crate::cluster::Cluster;
use crate::history::History;
use crate::hook::Hook;
use crate::invariants::history::{self, Checked, one_owner, works_again};
use crate::process::Setup;
use crate::wait::until;
use anyhow::{Context, Result};
use clients::{Clients, Load, PATIENT};
use nemesis::{About, CLOCK_STEP, Finding, Injected, Nemesis, brief};
use plan::{Kind, Schedule};
use sojourn_client::Client;
use sojourn_client::wire::Endpoint;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};
use watch::Watch;

/// How long the clients continue after the faults have ended.
const CALM: Duration = Duration::from_secs(8);
/// The timeout for pending actions and timers after recovery. It allows for clocks that were ahead.
const SETTLED: Duration = Duration::from_secs(120);

#[derive(Clone, Debug)]
pub struct Plan {
    /// Determines the schedule of faults.
    pub seed: u64,
    /// How long faults are injected.
    pub duration: Duration,
    pub nodes: usize,
    /// Must be a power of two.
    pub shards: u16,
    pub clients: usize,
    pub load: Load,
    /// The kinds of fault to inject.
    pub kinds: Vec<Kind>,
    /// Whether it is a violation for a replica to ignore a deposed owner's decision after the
    /// faults have ended. Debug builds turn this off, because on a busy machine their shards can
    /// change owners without any fault.
    pub strict: bool,
    /// Whether to log each step to stderr.
    pub verbose: bool,
}

#[derive(Debug)]
pub struct Outcome {
    pub injected: Vec<Injected>,
    /// Problems that were found outside the invariant checkers.
    pub findings: Vec<Finding>,
    pub safety: Vec<Checked>,
    pub liveness: Vec<Checked>,
    pub history: History,
    /// The number of decisions by deposed owners that were ignored, over all processes.
    pub ignored: u64,
    /// How long the cluster took to recover after the last step.
    pub healed: Option<Duration>,
    /// The nodes' directories, which are kept if there was a violation.
    pub evidence: Vec<PathBuf>,
}

impl Outcome {
    /// The most serious kind of violation, if there was any.
    pub fn worst(&self) -> Option<About> {
        let broken = |checked: &[Checked]| checked.iter().any(|c| !c.broken.is_empty());
        let safety = broken(&self.safety).then_some(About::Safety);
        let liveness = broken(&self.liveness).then_some(About::Liveness);
        let found = self.findings.iter().map(|f| f.about).max();
        safety.max(liveness).max(found)
    }
}

/// Runs the plan. An error means that the harness failed, and says nothing about the invariants.
pub async fn run(plan: &Plan) -> Result<Outcome> {
    let mut setup = Setup { shards: plan.shards, faults: true, ..Setup::default() };
    // Even a short run should include checkpoints and log purges.
    setup = setup.env("SOJOURN_CHECKPOINT__EVERY_SECONDS", "5");
    // These modules log why a membership change proceeds or waits. This overrides the default
    // filter.
    let log =
        "warn,openraft=error,sojourn_node_runtime::membership=debug,sojourn_engine::catalog=debug";
    setup = setup.env("SOJOURN_LOG", log);

    let cluster = Cluster::with_links(plan.nodes, setup).await?;
    let hook = Arc::new(Hook::listen(b"none").await?);
    prepare(&cluster.client()?.with_deadline(PATIENT), &hook).await?;

    let urls: Vec<String> = cluster.running().iter().map(|p| cluster.node(*p).url()).collect();
    let servers: Vec<String> = (0..plan.clients.max(1))
        .map(|first| {
            let mut urls = urls.clone();
            urls.rotate_left(first % plan.nodes.max(1));
            urls.join(",")
        })
        .collect();
    let clients = Clients::start(&servers, plan.load, plan.seed, hook.clone())?;
    let watch = Watch::start(clients.begun());
    let mut nemesis = Nemesis::of(cluster, watch, clients.begun(), plan.verbose)?;

    let until = Instant::now() + plan.duration;
    for (taken, step) in Schedule::of(plan.seed, &plan.kinds).enumerate() {
        // Inject at least three faults, however short the run or slow the machine.
        if taken >= 3 && Instant::now() + step.pause >= until {
            break;
        }
        if let Err(error) = nemesis.step(&step).await {
            let text = brief(&error);
            nemesis.finds(about(&text), text);
            // Later steps would only repeat this failure.
            break;
        }
    }
    if plan.kinds.is_empty() {
        tokio::time::sleep_until(until.into()).await;
    }

    check_recovery(plan, nemesis, clients, &hook).await
}

/// Classifies a failed step: diverged replicas violate safety, and anything else violates liveness.
fn about(error: &str) -> About {
    if error.contains(" differ: ") { About::Safety } else { About::Liveness }
}

async fn prepare(client: &Client, hook: &Hook) -> Result<()> {
    let endpoint = Endpoint {
        name: "hook".into(),
        url: hook.url().into(),
        timeout_ms: 2_000,
        // Enough attempts to outlast any fault.
        attempts: 100,
        backoff_first_ms: 100,
        backoff_max_ms: 2_000,
        breaker_failures: 1_000,
        breaker_pause_ms: 1_000,
        ..Endpoint::default()
    };
    client.put_endpoint(endpoint, "nemesis").await?;
    let published = client.publish(&clients::journey(1), "nemesis").await?;
    anyhow::ensure!(published.live, "the journey is not live: {:?}", published.lagging);
    Ok(())
}

/// Waits for the cluster to recover, reads its final state and checks the invariants.
async fn check_recovery(
    plan: &Plan,
    mut nemesis: Nemesis,
    clients: Clients,
    hook: &Hook,
) -> Result<Outcome> {
    let healing = Instant::now();
    let whole = nemesis.whole().await;
    let healed = whole.is_ok().then(|| healing.elapsed());
    if let Err(error) = whole {
        nemesis.finds(About::Liveness, format!("after the faults: {}", brief(&error)));
    }
    at_home(&nemesis).await;
    nemesis.watch.look().await;

    let calm = clients.now();
    clients.calm();
    if let Err(error) = nemesis.publish_for_sure().await {
        nemesis.finds(About::Liveness, format!("after the faults: {}", brief(&error)));
    }

    let before = clients.answered();
    // The clients run for at least this long without faults.
    tokio::time::sleep(CALM).await;
    let answered = until("the clients are answered", PATIENT, async || {
        Ok((clients.answered() >= before + 20).then_some(()))
    });
    if let Err(error) = answered.await {
        nemesis.finds(About::Liveness, format!("after the faults: {}", brief(&error)));
    }

    let history = clients.finish().await?;
    let Nemesis { mut cluster, mut findings, injected, watch, auditor, .. } = nemesis;
    let mut find = |about, text: String| findings.push(Finding { about, text });
    let readers: Vec<Client> = cluster
        .running()
        .into_iter()
        .map(|p| {
            let client = cluster.node(p).client()?;
            anyhow::Ok(client.with_deadline(PATIENT))
        })
        .collect::<Result<_>>()?;
    if let Err(error) = cluster.verify().await {
        let text = brief(&error);
        find(about(&text), format!("after the faults: {text}"));
    }

    watch.look().await;
    let samples = watch.seen();
    drop(watch);
    let mut safety = match finals::read(&readers, &history, hook, CLOCK_STEP, SETTLED).await {
        Ok(finals) => history::all(&history, &finals),
        Err(error) => {
            find(About::Liveness, format!("what is there in the end cannot be read: {error:#}"));
            Vec::new()
        }
    };

    let audit = auditor.finish();
    if let Err(error) = &audit {
        find(About::Safety, format!("{error:#}"));
    }
    let strictly = if plan.strict { calm } else { u64::MAX };
    safety.push(Checked {
        promise: "a shard has one owner",
        looked_at: match audit {
            Ok(audit) => format!(
                "{} samples, {} answers, {} terms",
                samples.len(),
                audit.answers,
                audit.terms
            ),
            Err(_) => format!("{} samples", samples.len()),
        },
        broken: one_owner::check(&samples, strictly),
    });

    let calls = history.attempts.iter().filter(|a| a.begun >= calm).count();
    let liveness = vec![Checked {
        promise: "everything works again after the faults",
        looked_at: format!("{calls} signals"),
        broken: works_again::check(&history, calm),
    }];

    let mut ignored = std::collections::BTreeMap::new();
    for sample in &samples {
        ignored.insert((sample.place, sample.process), sample.ignored);
    }
    let mut outcome = Outcome {
        injected,
        findings,
        safety,
        liveness,
        history,
        ignored: ignored.values().sum(),
        healed,
        evidence: Vec::new(),
    };

    if outcome.worst().is_some() {
        outcome.evidence = cluster.keep();
        if let Some(first) = outcome.evidence.first() {
            let file = first.join("history.txt");
            report::write_history(&file, &outcome.history).context("writing the history")?;
        }
    }
    Ok(outcome)
}

/// Waits until every shard has its preferred owner. That can be slow after many moves, so a timeout
/// is not a violation.
async fn at_home(nemesis: &Nemesis) {
    let wait = until("all shards are at home", PATIENT * 2, async || {
        let Ok(status) = nemesis.cluster.view().await else {
            return Ok(None);
        };
        let at_home = status.shards.iter().all(|s| s.layout.first() == Some(&s.owner));
        Ok(at_home.then_some(()))
    });
    let _ = wait.await;
}
