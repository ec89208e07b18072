//! Injects the faults of a [`Schedule`](super::plan::Schedule) one step at a time, repairs them and
//! records the results.

use super::clients::journey;
use super::plan::{FaultKind, FaultParameters, Step};
use super::watch::MetricsSampler;
use crate::cluster::Cluster;
use crate::links::{Direction, Links};
use crate::owners::Auditor;
use anyhow::{Context, Result, bail};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// The largest clock jump.
pub const MAX_CLOCK_STEP: Duration = Duration::from_secs(30);
/// The timeout of a cluster command during a chaos run.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(15);

/// The kind of violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ViolationKind {
    /// Something failed to work, or failed without a clear message.
    Liveness,
    /// A response or the stored state was wrong.
    Safety,
}

/// A violation that was observed while injecting or repairing faults.
#[derive(Clone, Debug)]
pub struct Finding {
    pub about: ViolationKind,
    pub text: String,
}

/// Formats an error without the nodes' logs, which are kept in their directories.
pub fn error_without_logs(error: &anyhow::Error) -> String {
    let whole = format!("{error:#}");
    whole
        .lines()
        .filter(|l| !l.starts_with("  | ") && !l.starts_with("place "))
        .filter(|l| !l.is_empty())
        .collect::<Vec<_>>()
        .join(" ")
}

/// A fault that was injected.
#[derive(Clone, Debug)]
pub struct InjectedFault {
    /// When the fault started, relative to the start of the run.
    pub at: Duration,
    /// How long the fault lasted, including the repair.
    pub took: Duration,
    pub kind: FaultKind,
    /// The fault's target and parameters, for the report.
    pub what: String,
    /// The fault's result, for the report.
    pub result: String,
}

/// A fault to repair at the end of a step.
enum Undo {
    Start(usize),
    Resume(usize),
    Links,
    Clock(usize),
    Disk(usize),
}

/// Injects faults into a cluster, and keeps its observers pointed at the current nodes.
pub struct Nemesis {
    pub cluster: Cluster,
    /// The indexes of the nodes that are members.
    pub members: BTreeSet<usize>,
    pub injected: Vec<InjectedFault>,
    pub findings: Vec<Finding>,
    pub(super) watch: MetricsSampler,
    pub(super) auditor: Auditor,
    begun: Instant,
    version: u32,
    /// The nodes that this step has already targeted.
    hit: BTreeSet<usize>,
    /// Whether to log each step to stderr.
    verbose: bool,
}

impl Nemesis {
    /// Expects all running nodes to be members, and version 1 of the journey to be live.
    pub fn new(
        cluster: Cluster,
        watch: MetricsSampler,
        begun: Instant,
        verbose: bool,
    ) -> Result<Nemesis> {
        let mut auditor = Auditor::with_interval(Duration::from_millis(200));
        for place in cluster.running() {
            auditor.add_node(&cluster.node(place).url())?;
        }
        watch.track_running_nodes(&cluster);
        Ok(Nemesis {
            members: cluster.running().into_iter().collect(),
            cluster,
            injected: Vec::new(),
            findings: Vec::new(),
            watch,
            auditor,
            begun,
            version: 1,
            hit: BTreeSet::new(),
            verbose,
        })
    }

    /// Injects and repairs the faults of one step. Fails unless every member is ready afterwards.
    pub async fn step(&mut self, step: &Step) -> Result<()> {
        tokio::time::sleep(step.pause).await;
        self.hit.clear();
        let at = self.begun.elapsed();
        let mut undo = Vec::new();
        let mut things = vec![(step.kind, step.draw)];
        things.extend(step.beside);

        let mut outcomes = Vec::new();
        let mut failed = None;
        for (kind, draw) in &things {
            let before = undo.len();
            let what = if kind.is_light() {
                self.inject_light_fault(*kind, draw, &mut undo).await
            } else {
                Box::pin(self.inject_heavy_fault(*kind, draw)).await
            };
            match what {
                Ok((what, came)) => outcomes.push((*kind, what, came)),
                Err(error) => {
                    outcomes.push((
                        *kind,
                        "see what came of it".into(),
                        format!("failed: {}", error_without_logs(&error)),
                    ));
                    failed = Some(error);
                    break;
                }
            }
            if undo.len() > before {
                tokio::time::sleep(draw.lasts).await;
            }
        }

        let undone = self.undo(undo).await;
        let took = self.begun.elapsed().saturating_sub(at);
        for (kind, what, came) in outcomes {
            if self.verbose {
                let came: String = came.chars().take(300).collect();
                eprintln!("{:>7.1} s  {}: {what}: {came}", at.as_secs_f64(), kind.description());
            }
            self.injected.push(InjectedFault { at, took, kind, what, result: came });
        }

        if let Some(error) = failed {
            return Err(error.context(step.kind.description()));
        }
        undone.with_context(|| format!("after {}", step.kind.description()))
    }

    /// Repairs the faults, and waits until every member is ready.
    async fn undo(&mut self, undo: Vec<Undo>) -> Result<()> {
        // Attempt every repair, even if one fails.
        let mut first = Ok(());
        for one in undo.into_iter().rev() {
            let undone = match one {
                Undo::Start(place) => self.cluster.relaunch(place),
                Undo::Resume(place) => self.cluster.node(place).resume(),
                Undo::Disk(place) => {
                    self.cluster.faults(place).and_then(|f| f.set_sync_delay(Duration::ZERO))
                }
                Undo::Links => self.cluster.links().map(Links::heal),
                Undo::Clock(place) => {
                    self.cluster.faults(place).and_then(|f| f.offset_wall_clock(0))
                }
            };
            first = first.and(undone);
        }
        for place in self.members.clone() {
            first = first.and(self.wait_until_ready(place).await);
        }
        self.watch.track_running_nodes(&self.cluster);
        first
    }

    /// Waits until a member is ready. An unexpected exit is recorded as a violation.
    async fn wait_until_ready(&mut self, place: usize) -> Result<()> {
        if self.cluster.node(place).is_started() && !self.cluster.is_alive(place) {
            let status = self.cluster.wait_for_exit(place).await?;
            let words = self.cluster.last_error(place, 0).await?;
            let text = format!("{} ended by itself with {status}: {words}", self.name(place));
            self.record_violation(ViolationKind::Liveness, text);
        }
        // The node has exited, or a failed step left it stopped.
        if !self.cluster.node(place).is_started() {
            self.cluster.relaunch(place)?;
        }
        self.cluster.wait_until_ready(place).await
    }

    /// Records a violation.
    pub fn record_violation(&mut self, about: ViolationKind, text: String) {
        if self.verbose {
            eprintln!("FOUND: {text}");
        }
        self.findings.push(Finding { about, text });
    }

    fn name(&self, place: usize) -> String {
        format!("node {}", self.cluster.id(place))
    }

    /// Picks a member that this step has not targeted yet.
    fn next_target(&mut self, draw: u32) -> Option<usize> {
        let free: Vec<usize> = self.members.difference(&self.hit).copied().collect();
        let place = *free.get((draw as usize).checked_rem(free.len())?)?;
        self.hit.insert(place);
        Some(place)
    }

    async fn inject_light_fault(
        &mut self,
        kind: FaultKind,
        draw: &FaultParameters,
        undo: &mut Vec<Undo>,
    ) -> Result<(String, String)> {
        let no_target = || Ok(("no node is left to hit".to_owned(), "nothing".to_owned()));
        let lasts = format!("{:.1} s", draw.lasts.as_secs_f64());
        let healed = "healed".to_owned();

        Ok(match kind {
            FaultKind::Kill => {
                let Some(place) = self.next_target(draw.who) else {
                    return no_target();
                };
                self.cluster.kill(place)?;
                undo.push(Undo::Start(place));
                (format!("{}, started again after {lasts}", self.name(place)), "came back".into())
            }
            FaultKind::Standstill => {
                let Some(place) = self.next_target(draw.who) else {
                    return no_target();
                };
                self.cluster.node(place).pause()?;
                undo.push(Undo::Resume(place));
                (format!("{} for {lasts}", self.name(place)), "went on".into())
            }
            FaultKind::Apart | FaultKind::OneWay | FaultKind::Bridge => {
                let (words, directions) = self.plan_partition(kind, draw);
                self.cluster.links()?.cut(directions);
                undo.push(Undo::Links);
                (format!("{words} for {lasts}"), healed)
            }
            FaultKind::Firewall => {
                let (words, directions) = self.plan_partition(FaultKind::OneWay, draw);
                self.cluster.links()?.block(directions);
                undo.push(Undo::Links);
                (format!("{words}, except for responses, for {lasts}"), healed)
            }
            FaultKind::DiskStalls => {
                let Some(place) = self.next_target(draw.who) else {
                    return no_target();
                };
                self.cluster.faults(place)?.set_sync_delay(Duration::MAX)?;
                undo.push(Undo::Disk(place));
                (format!("{} for {lasts}", self.name(place)), healed)
            }
            FaultKind::ClockStep => {
                let Some(place) = self.next_target(draw.who) else {
                    return no_target();
                };
                let most = MAX_CLOCK_STEP.as_millis() as u32 - 3_000;
                let millis = 3_000 + i64::from(draw.other % most);
                let millis = if draw.how.is_multiple_of(2) { millis } else { -millis };
                self.cluster.faults(place)?.offset_wall_clock(millis * 1_000)?;
                undo.push(Undo::Clock(place));
                let step = millis as f64 / 1e3;
                (
                    format!("{} by {step:+.1} s, for {lasts}", self.name(place)),
                    "stepped back".into(),
                )
            }
            FaultKind::Transfer => self.transfer(draw).await,
            FaultKind::Publish => self.publish(draw).await?,
            other => bail!("{} is nothing that happens beside others", other.description()),
        })
    }

    /// Returns a partition's description, and the directed links to cut.
    fn plan_partition(&self, kind: FaultKind, draw: &FaultParameters) -> (String, Vec<Direction>) {
        let mut all: Vec<usize> = self.members.iter().copied().collect();
        let count = all.len().max(1);
        all.rotate_left(draw.who as usize % count);

        let ids = |places: &[usize]| {
            let ids: Vec<String> = places.iter().map(|p| self.cluster.id(*p).to_string()).collect();
            ids.join(", ")
        };
        let across = |one: &[usize], other: &[usize]| -> Vec<Direction> {
            one.iter().flat_map(|a| other.iter().map(|b| (*a, *b))).collect()
        };
        let both =
            |one: &[usize], other: &[usize]| [across(one, other), across(other, one)].concat();

        match kind {
            FaultKind::Bridge => {
                let (bridge, rest) = all.split_at(1);
                let (one, other) = rest.split_at(rest.len() / 2);
                let words =
                    format!("nodes {} | {}, both see {}", ids(one), ids(other), ids(bridge));
                (words, both(one, other))
            }
            FaultKind::OneWay => {
                let (one, rest) = all.split_at(1);
                if draw.how.is_multiple_of(2) {
                    (format!("no node hears node {}", ids(one)), across(one, rest))
                } else {
                    (format!("node {} hears no other", ids(one)), across(rest, one))
                }
            }
            _ => {
                // The first side has at most half of the nodes.
                let (one, rest) = all.split_at(1 + draw.how as usize % (count / 2).max(1));
                (format!("nodes {} | {}", ids(one), ids(rest)), both(one, rest))
            }
        }
    }

    async fn transfer(&mut self, draw: &FaultParameters) -> (String, String) {
        let asked = async {
            let status = self.cluster.any_status().await?;
            let shard = status
                .shards
                .get(draw.other as usize % status.shards.len().max(1))
                .context("there are no shards")?;
            let others: Vec<u64> =
                shard.voters.iter().copied().filter(|n| *n != shard.owner).collect();
            let to = *others
                .get(draw.who as usize % others.len().max(1))
                .context("it has no other voter")?;
            let client = self.cluster.client()?.with_deadline(COMMAND_TIMEOUT);
            let given = client.cluster_transfer(shard.shard, to, "nemesis").await;
            let came = match given {
                Ok(given) => format!("node {} owns it", given.owner),
                // A transfer may be refused while other faults are active.
                Err(error) => format!("refused: {error}"),
            };
            anyhow::Ok((format!("shard {} to node {to}", shard.shard), came))
        };
        match asked.await {
            Ok(outcome) => outcome,
            Err(error) => ("a shard".into(), format!("not asked: {error:#}")),
        }
    }

    async fn publish(&mut self, _draw: &FaultParameters) -> Result<(String, String)> {
        self.version += 1;
        let client = self.cluster.client()?.with_deadline(COMMAND_TIMEOUT);
        let published = client.publish(&journey(self.version), "nemesis").await;
        let came = match published {
            Ok(answer) if answer.live => format!("version {} is live", answer.version),
            Ok(answer) => {
                format!("version {} is not live yet: {:?}", answer.version, answer.lagging)
            }
            Err(error) => format!("no answer: {error}"),
        };
        Ok((format!("text {}", self.version), came))
    }

    /// Publishes a version after recovery, and fails unless it goes live.
    pub async fn publish_and_require_live(&mut self) -> Result<()> {
        self.version += 1;
        let client = self.cluster.client()?;
        let answer = client.publish(&journey(self.version), "nemesis").await?;
        if !answer.live {
            bail!("version {} is not live: {:?}", answer.version, answer.lagging);
        }
        Ok(())
    }

    /// Waits until the cluster is healthy with all its members.
    pub async fn wait_until_healthy(&self) -> Result<()> {
        self.cluster.wait_until_healthy(self.members.len()).await.map(drop)
    }

    /// Excludes a node from the other faults of this step.
    pub(super) fn mark_targeted(&mut self, place: usize) {
        self.hit.insert(place);
    }

    pub(super) fn pick(&mut self, draw: u32) -> Result<usize> {
        self.next_target(draw).context("there is no member")
    }

    pub(super) fn node_label(&self, place: usize) -> String {
        self.name(place)
    }
}
