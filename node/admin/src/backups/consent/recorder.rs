//! Keeps the consent log up to date in every backup location that this node can reach, and reports
//! where it is not.

use super::GroupLogIndexes;
use super::replica::Replica;
use super::writer::Writer;
use crate::backups::BackupError;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use sojourn_node_runtime::config::{self, Location};
use sojourn_node_runtime::membership::ClusterContext;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::OwnedMutexGuard;
use tokio::time::{Instant, MissedTickBehavior};

/// How often a node looks for changes.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The delay after a first failure. It doubles up to [`MAX_RETRY_DELAY`] for a location that is not
/// expected to work.
const FIRST_RETRY_DELAY: Duration = Duration::from_secs(1);
const MAX_RETRY_DELAY: Duration = Duration::from_secs(60);
/// A write that takes longer than this is reported.
const SLOW_WRITE_THRESHOLD: Duration = Duration::from_secs(20);
/// After this long out of reach, a location of `backup now` is assumed to have been removed on
/// purpose.
const ASSUME_REMOVED_AFTER: Duration = Duration::from_secs(24 * 3_600);

pub(crate) struct Recorder {
    node: Arc<ClusterContext>,
    scheduled: Option<String>,
    plan: config::Backup,
    targets: Mutex<BTreeMap<String, Arc<TargetLocation>>>,
}

#[derive(Default)]
struct TargetLocation {
    place: String,
    is_scheduled: bool,
    writer: Arc<tokio::sync::Mutex<Option<Writer>>>,
    progress: Mutex<WriteProgress>,
}

#[derive(Default)]
struct WriteProgress {
    /// This is the scheduled location, and the cluster has made a backup there.
    is_required: bool,
    written: GroupLogIndexes,
    reached_at: Option<Instant>,
    writing_since: Option<Instant>,
    /// The latest error and its time, unless a write has succeeded since.
    failure: Option<(String, Instant)>,
    retry_after: Duration,
}

impl WriteProgress {
    /// Whether failures are a problem. `backup now` may have written to a machine that no node can
    /// reach.
    fn is_expected_to_work(&self) -> bool {
        self.is_required || self.reached_at.is_some_and(|at| at.elapsed() < ASSUME_REMOVED_AFTER)
    }

    fn is_due(&self) -> bool {
        let delay = if self.is_expected_to_work() { FIRST_RETRY_DELAY } else { self.retry_after };
        self.failure.as_ref().is_none_or(|(_, at)| at.elapsed() >= delay)
    }

    fn lacks_changes(&self, node: &ClusterContext) -> bool {
        let lacks = |r: &Replica| self.written.get(&r.key()).is_none_or(|at| *at < r.journal_end());
        Replica::all(node).iter().any(lacks)
    }
}

impl Recorder {
    pub(crate) fn new(node: Arc<ClusterContext>, plan: &config::Backup) -> Arc<Recorder> {
        let scheduled = plan.to.as_deref().and_then(|to| Location::parse(to).ok());
        Arc::new(Recorder {
            plan: plan.clone(),
            node,
            scheduled: scheduled.map(|location| location.name()),
            targets: Mutex::default(),
        })
    }

    /// The locations that the catalog and the configuration name now.
    fn target_locations(&self) -> Vec<Arc<TargetLocation>> {
        let known = self.node.catalog.state().erasures.locations.clone();
        let places = known.iter().chain(&self.scheduled);
        let mut targets = self.targets.lock();
        targets.retain(|kept, _| places.clone().any(|place| place == kept));
        for place in places {
            let is_scheduled = self.scheduled.as_ref() == Some(place);
            let target = targets.entry(place.clone()).or_insert_with(|| {
                let place = place.clone();
                Arc::new(TargetLocation { place, is_scheduled, ..TargetLocation::default() })
            });
            let mut progress = target.progress.lock();
            if is_scheduled && !progress.is_required && known.contains(place) {
                // Until now, the location had no backup to write beside.
                progress.is_required = true;
                progress.failure = None;
            }
        }
        targets.values().cloned().collect()
    }

    /// Writes to all locations, each at its own pace, until the node stops.
    pub(crate) async fn run(self: Arc<Self>) {
        let mut writes = FuturesUnordered::new();
        let mut ticks = tokio::time::interval(POLL_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                _ = ticks.tick() => {}
                Some(()) = writes.next() => continue,
            }
            let targets = self.target_locations();
            let problems = targets.iter().filter_map(|t| self.describe_write_problem(t)).collect();
            *self.node.consent_log_failures.lock() = problems;
            for target in targets {
                let is_due = target.progress.lock().is_due();
                if is_due && let Ok(writer) = target.writer.clone().try_lock_owned() {
                    writes.push(self.write(target, writer, false));
                }
            }
        }
    }

    /// Writes the last changes of a node that is stopping.
    pub(crate) async fn flush(self: Arc<Self>) {
        let mut writes = Vec::new();
        for target in self.target_locations() {
            writes.push(self.write_before_shutdown(target));
        }
        futures::future::join_all(writes).await;
    }

    async fn write_before_shutdown(&self, target: Arc<TargetLocation>) {
        let writer = target.writer.clone().lock_owned().await;
        self.write(target, writer, true).await;
    }

    async fn write(
        &self,
        target: Arc<TargetLocation>,
        mut slot: OwnedMutexGuard<Option<Writer>>,
        is_last: bool,
    ) {
        let place = target.place.as_str();
        target.progress.lock().writing_since = Some(Instant::now());

        let written = async {
            let writer = match slot.take().filter(|writer| !writer.is_lost) {
                Some(writer) => writer,
                None => Writer::open(&self.node, place, target.is_scheduled, &self.plan).await?,
            };
            target.progress.lock().reached_at.get_or_insert_with(Instant::now);
            let writer = slot.insert(writer);
            writer.write(&self.node, is_last).await?;
            Ok::<_, BackupError>(writer.positions())
        };
        let written = written.await;

        let mut progress = target.progress.lock();
        progress.writing_since = None;
        match written {
            Ok(positions) => {
                progress.written = positions;
                progress.failure = None;
                progress.reached_at = Some(Instant::now());
            }
            Err(error) => {
                let awaits_first_backup = target.is_scheduled && !progress.is_expected_to_work();
                if progress.failure.is_none() && !awaits_first_backup {
                    tracing::warn!(place, %error, "opt-outs cannot be written to a backup location");
                }
                progress.failure = Some((error.to_string(), Instant::now()));
                progress.retry_after =
                    (progress.retry_after * 2).clamp(FIRST_RETRY_DELAY, MAX_RETRY_DELAY);
            }
        }
    }

    fn describe_write_problem(&self, target: &TargetLocation) -> Option<String> {
        let progress = target.progress.lock();
        let is_slow = progress.writing_since.is_some_and(|at| at.elapsed() > SLOW_WRITE_THRESHOLD);
        let why = match &progress.failure {
            Some((error, _)) => error.clone(),
            None if is_slow => {
                format!("a write has taken more than {} s", SLOW_WRITE_THRESHOLD.as_secs())
            }
            None => return None,
        };
        let matters = progress.is_required
            || (progress.is_expected_to_work() && progress.lacks_changes(&self.node));
        matters.then(|| {
            format!(
                "the consent log in {} is behind, so a restore from there would lose recent opt-outs: {why}",
                target.place
            )
        })
    }

    /// The number of locations that lack a change which this node has applied, apart from those out
    /// of its reach.
    pub(crate) fn lagging_locations(&self) -> u64 {
        let stops = super::stops::last_change_index(&self.node.catalog.state());
        let is_behind = |target: &&Arc<TargetLocation>| {
            let progress = target.progress.lock();
            let lacks_stops = progress.written.get(&None).is_some_and(|at| *at < stops);
            (progress.is_expected_to_work() || progress.failure.is_none())
                && (progress.lacks_changes(&self.node)
                    || (lacks_stops && progress.failure.is_none()))
        };
        self.target_locations().iter().filter(is_behind).count() as u64
    }
}
