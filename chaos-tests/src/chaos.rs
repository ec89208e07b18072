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
use crate::invariants::history::{self, InvariantResult, one_owner, works_again};
use crate::process::Setup;
use crate::wait::until;
use anyhow::{Context, Result};
use clients::{Clients, Load, POST_FAULT_DEADLINE};
use nemesis::{Finding, InjectedFault, MAX_CLOCK_STEP, Nemesis, ViolationKind, error_without_logs};
use plan::{FaultKind, Schedule};
use sojourn_client::Client;
use sojourn_client::wire::Endpoint;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};
use watch::MetricsSampler;

/// How long the clients continue after the faults have ended.
const FAULT_FREE_PERIOD: Duration = Duration::from_secs(8);
/// The timeout for pending actions and timers after recovery. It allows for clocks that were ahead.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(120);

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
    pub kinds: Vec<FaultKind>,
    /// Whether it is a violation for a replica to ignore a deposed owner's decision after the
    /// faults have ended. Debug builds turn this off, because on a busy machine their shards can
    /// change owners without any fault.
    pub strict: bool,
    /// Whether to log each step to stderr.
    pub verbose: bool,
}

#[derive(Debug)]
pub struct Outcome {
    pub injected: Vec<InjectedFault>,
    /// Problems that were found outside the invariant checkers.
    pub findings: Vec<Finding>,
    pub safety: Vec<InvariantResult>,
    pub liveness: Vec<InvariantResult>,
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
    pub fn worst_violation(&self) -> Option<ViolationKind> {
        let broken = |checked: &[InvariantResult]| checked.iter().any(|c| !c.broken.is_empty());
        let safety = broken(&self.safety).then_some(ViolationKind::Safety);
        let liveness = broken(&self.liveness).then_some(ViolationKind::Liveness);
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
    prepare(&cluster.client()?.with_deadline(POST_FAULT_DEADLINE), &hook).await?;

    let urls: Vec<String> = cluster.running().iter().map(|p| cluster.node(*p).url()).collect();
    let servers: Vec<String> = (0..plan.clients.max(1))
        .map(|first| {
            let mut urls = urls.clone();
            urls.rotate_left(first % plan.nodes.max(1));
            urls.join(",")
        })
        .collect();
    let clients = Clients::start(&servers, plan.load, plan.seed, hook.clone())?;
    let watch = MetricsSampler::start(clients.started_at());
    let mut nemesis = Nemesis::new(cluster, watch, clients.started_at(), plan.verbose)?;

    let until = Instant::now() + plan.duration;
    for (taken, step) in Schedule::new(plan.seed, &plan.kinds).enumerate() {
        // Inject at least three faults, however short the run or slow the machine.
        if taken >= 3 && Instant::now() + step.pause >= until {
            break;
        }
        if let Err(error) = nemesis.step(&step).await {
            let text = error_without_logs(&error);
            nemesis.record_violation(classify_failure(&text), text);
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
fn classify_failure(error: &str) -> ViolationKind {
    if error.contains(" differ: ") { ViolationKind::Safety } else { ViolationKind::Liveness }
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
    let whole = nemesis.wait_until_healthy().await;
    let healed = whole.is_ok().then(|| healing.elapsed());
    if let Err(error) = whole {
        nemesis.record_violation(
            ViolationKind::Liveness,
            format!("after the faults: {}", error_without_logs(&error)),
        );
    }
    wait_for_preferred_owners(&nemesis).await;
    nemesis.watch.sample_now().await;

    let calm = clients.now();
    clients.use_long_deadline();
    if let Err(error) = nemesis.publish_and_require_live().await {
        nemesis.record_violation(
            ViolationKind::Liveness,
            format!("after the faults: {}", error_without_logs(&error)),
        );
    }

    let before = clients.successful_calls();
    // The clients run for at least this long without faults.
    tokio::time::sleep(FAULT_FREE_PERIOD).await;
    let answered = until("the clients are answered", POST_FAULT_DEADLINE, async || {
        Ok((clients.successful_calls() >= before + 20).then_some(()))
    });
    if let Err(error) = answered.await {
        nemesis.record_violation(
            ViolationKind::Liveness,
            format!("after the faults: {}", error_without_logs(&error)),
        );
    }

    let history = clients.finish().await?;
    let Nemesis { mut cluster, mut findings, injected, watch, auditor, .. } = nemesis;
    let mut find = |about, text: String| findings.push(Finding { about, text });
    let readers: Vec<Client> = cluster
        .running()
        .into_iter()
        .map(|p| {
            let client = cluster.node(p).client()?;
            anyhow::Ok(client.with_deadline(POST_FAULT_DEADLINE))
        })
        .collect::<Result<_>>()?;
    if let Err(error) = cluster.verify().await {
        let text = error_without_logs(&error);
        find(classify_failure(&text), format!("after the faults: {text}"));
    }

    watch.sample_now().await;
    let samples = watch.samples();
    drop(watch);
    let mut safety =
        match finals::read(&readers, &history, hook, MAX_CLOCK_STEP, SETTLE_TIMEOUT).await {
            Ok(finals) => history::check_all(&history, &finals),
            Err(error) => {
                find(
                    ViolationKind::Liveness,
                    format!("what is there in the end cannot be read: {error:#}"),
                );
                Vec::new()
            }
        };

    let audit = auditor.finish();
    if let Err(error) = &audit {
        find(ViolationKind::Safety, format!("{error:#}"));
    }
    let strictly = if plan.strict { calm } else { u64::MAX };
    safety.push(InvariantResult {
        invariant: "a shard has one owner",
        coverage: match audit {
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
    let liveness = vec![InvariantResult {
        invariant: "everything works again after the faults",
        coverage: format!("{calls} signals"),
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

    if outcome.worst_violation().is_some() {
        outcome.evidence = cluster.keep_directories();
        if let Some(first) = outcome.evidence.first() {
            let file = first.join("history.txt");
            report::write_history(&file, &outcome.history).context("writing the history")?;
        }
    }
    Ok(outcome)
}

/// Waits until every shard has its preferred owner. That can be slow after many moves, so a timeout
/// is not a violation.
async fn wait_for_preferred_owners(nemesis: &Nemesis) {
    let _ = nemesis.cluster.wait_for_preferred_owners(POST_FAULT_DEADLINE * 2).await;
}
