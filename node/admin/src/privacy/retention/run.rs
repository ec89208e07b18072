//! Applies each workspace's retention period once a day, on the catalog's owner.

use super::batch::{self, ACTOR, MAX_CONCURRENT_CUSTOMERS};
use super::{CUSTOMERS_SETTING, DAY_MICROS, RetentionPeriod, cutoff, search};
use crate::limits;
use crate::privacy::service::PrivacyService;
use crate::privacy::settings;
use futures::StreamExt;
use serde::{Deserialize, Serialize};
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::retention::LATEST_RUN_SETTING;
use sojourn_engine::clock;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::jobs::OwnerLoop;
use sojourn_node_runtime::workspaces::require_open;
use sojourn_proto::cluster::FindInactive;
use sojourn_proto::stored::Erasure;
use sojourn_proto::v1;
use std::collections::HashMap;
use std::time::Duration;
use tokio::time::Instant;
use tonic::Status;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
const BATCH_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// How long a workspace is left alone after its run has failed.
const RETRY_DELAY: Duration = Duration::from_secs(60);
/// How long a run waits for a batch to be erased.
const BATCH_TIMEOUT: Duration = Duration::from_secs(60);
/// A batch is full at this many customers, or once they have this many records and addresses.
const MAX_CUSTOMERS_PER_BATCH: usize = 250;
const MAX_HASHES_PER_BATCH: usize = 2_000;
/// The most batches in the cluster that may wait for the nodes to purge. Every node keeps them
/// decoded until then.
const MAX_UNPURGED_BATCHES: usize = 2_000;
/// A run's cutoff is at most this far past the previous one, which limits what a wrong clock or a
/// long outage can erase.
const MAX_CUTOFF_ADVANCE_MICROS: i64 = 7 * DAY_MICROS;

/// The progress of one search for inactive customers in a workspace.
#[derive(Clone, Copy, Default, Deserialize, Serialize)]
#[serde(default)]
pub(super) struct Run {
    /// The revision of the period that it applied.
    revision: u64,
    started_at: i64,
    /// The time from which it counted the period back.
    as_of: i64,
    inactive_before: i64,
    erased: u64,
    postponed: u64,
}

impl Run {
    pub fn latest(state: &CatalogState, workspace: &str) -> Option<Run> {
        serde_json::from_str(&state.privacy_settings.get(workspace, LATEST_RUN_SETTING)?.text).ok()
    }

    pub fn to_proto(self) -> v1::RetentionRun {
        v1::RetentionRun {
            started_at: self.started_at,
            inactive_before: self.inactive_before,
            erased: self.erased,
            postponed: self.postponed,
        }
    }

    /// The run that follows this one, if it is due.
    fn next(self, period: RetentionPeriod, now: i64) -> Option<Run> {
        let is_due = self.revision != period.revision
            || now.abs_diff(self.started_at) >= DAY_MICROS.unsigned_abs();
        let as_of = now.min(self.as_of.max(period.set_at) + MAX_CUTOFF_ADVANCE_MICROS);
        is_due.then_some(Run {
            revision: period.revision,
            started_at: now,
            as_of,
            inactive_before: cutoff(period.days, as_of),
            ..Run::default()
        })
    }
}

/// Runs until the node stops.
pub(in crate::privacy) async fn run(service: PrivacyService) {
    let api = &service;
    let mut failed: HashMap<String, Instant> = HashMap::new();
    let mut owner = OwnerLoop::every(&api.membership, CHECK_INTERVAL);
    loop {
        owner.next_turn().await;
        failed.retain(|_, at| at.elapsed() < RETRY_DELAY);
        for (workspace, period, run) in due_runs(api) {
            if failed.contains_key(&workspace) {
                continue;
            }
            let pass =
                ActiveRun { api, workspace: &workspace, period, run, candidates: Vec::new() };
            if let Err(status) = Box::pin(pass.complete()).await {
                let why = status.message();
                tracing::warn!(workspace, why, "a retention run stopped and will be repeated");
                failed.insert(workspace, Instant::now());
            }
        }
    }
}

fn due_runs(api: &PrivacyService) -> Vec<(String, RetentionPeriod, Run)> {
    let state = api.catalog.state();
    let now = clock::wall().0;
    let each =
        state.privacy_settings.all().filter(|saved| saved.name == CUSTOMERS_SETTING).filter_map(
            |saved| {
                let name = saved.workspace.as_str();
                require_open(api, name).ok()?;
                let period = RetentionPeriod::in_force(&state, name, CUSTOMERS_SETTING)?;
                let run = Run::latest(&state, name).unwrap_or_default().next(period, now)?;
                let mut open = state.erasures.unfinished();
                let is_busy = open.any(|e| e.workspace == name && !e.candidates.is_empty());
                (!is_busy).then(|| (name.to_owned(), period, run))
            },
        );
    each.collect()
}

/// A run in progress.
struct ActiveRun<'a> {
    api: &'a PrivacyService,
    workspace: &'a str,
    period: RetentionPeriod,
    run: Run,
    /// The next batch.
    candidates: Vec<Erasure>,
}

impl ActiveRun<'_> {
    async fn complete(mut self) -> Result<(), Status> {
        let api = self.api;
        let workspace = self.workspace;

        for shard in 0..api.shards.count() {
            let mut request = FindInactive {
                history_days: 0,
                shard: shard.into(),
                after: None,
                before: self.run.inactive_before,
                list: true,
            };
            loop {
                if !self.should_continue() {
                    return Ok(());
                }
                let found =
                    search::find_inactive(api, &CallContext::internal(), workspace, request)
                        .await?;
                self.add(found.records).await?;
                request.after = found.next;
                if found.next.is_none() {
                    break;
                }
            }
        }
        self.erase_batch().await?;

        let text = serde_json::to_string(&self.run).ok();
        let prepare = |state: &CatalogState| {
            Ok(settings::change_if_different(state, workspace, LATEST_RUN_SETTING, text))
        };
        api.catalog
            .change_without_awaiting_view(ACTOR, limits::DEFAULT_REQUEST_DEADLINE, prepare)
            .await
            .map_err(errors::catalog_change_status)?;
        let Run { erased, postponed, .. } = self.run;
        tracing::info!(workspace, erased, postponed, "applied the retention period");
        Ok(())
    }

    /// Whether this node still coordinates, and the period is still the same.
    fn should_continue(&self) -> bool {
        self.api.membership.owns_catalog()
            && RetentionPeriod::in_force(
                &self.api.catalog.state(),
                self.workspace,
                CUSTOMERS_SETTING,
            ) == Some(self.period)
    }

    fn has_room(&self) -> bool {
        let state = self.api.catalog.state();
        let open = state.erasures.unfinished();
        let unpurged = open.filter(|e| e.inactive_before.is_some() && e.settled_at == 0);
        unpurged.count() < MAX_UNPURGED_BATCHES
    }

    async fn add(&mut self, records: Vec<String>) -> Result<(), Status> {
        if !self.has_room() {
            self.run.postponed += records.len() as u64;
            return Ok(());
        }

        let api = self.api;
        let workspace = self.workspace;
        let mut each = Vec::new();
        for id in records {
            each.push(batch::candidate_if_inactive(api, workspace, id, self.run.inactive_before));
        }
        let each = futures::stream::iter(each).buffered(MAX_CONCURRENT_CUSTOMERS);

        for inspected in each.collect::<Vec<_>>().await {
            match inspected {
                Ok(candidate) => self.candidates.extend(candidate),
                // One unreadable customer must not hold up all others.
                Err(status) => {
                    let why = status.message();
                    tracing::warn!(workspace, why, "an inactive customer could not be read");
                    self.run.postponed += 1;
                }
            }
            let hashes: usize =
                self.candidates.iter().map(|c| c.records.len() + c.addresses.len()).sum();
            if self.candidates.len() >= MAX_CUSTOMERS_PER_BATCH || hashes >= MAX_HASHES_PER_BATCH {
                self.erase_batch().await?;
            }
        }
        Ok(())
    }

    async fn erase_batch(&mut self) -> Result<(), Status> {
        let candidates = std::mem::take(&mut self.candidates);
        if candidates.is_empty() || !self.should_continue() {
            return Ok(());
        }
        let terms = (self.period, self.run.inactive_before);
        let id = batch::start(self.api, self.workspace, terms, candidates).await?;
        let until = Instant::now() + BATCH_TIMEOUT;
        while Instant::now() < until {
            let stored = self.api.catalog.state().erasures.get(&id);
            if let Some(done) = stored.filter(|batch| batch.removed_at > 0) {
                self.run.erased += done.record_counts.len() as u64;
                return Ok(());
            }
            tokio::time::sleep(BATCH_POLL_INTERVAL).await;
        }
        Err(errors::unknown_outcome("a shard is slow or unavailable"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retention_runs_daily_and_a_clock_jump_advances_the_cutoff_by_at_most_a_week() {
        let period = RetentionPeriod { days: 30, revision: 5, set_at: 100 * DAY_MICROS };
        let first = Run::default().next(period, 100 * DAY_MICROS).unwrap();
        assert_eq!(first.inactive_before, 70 * DAY_MICROS);
        assert!(first.next(period, 101 * DAY_MICROS - 1).is_none());
        assert_eq!(first.next(period, 101 * DAY_MICROS).unwrap().inactive_before, 71 * DAY_MICROS);
        let jumped = first.next(period, 5_000 * DAY_MICROS).unwrap();
        assert_eq!(jumped.inactive_before, 77 * DAY_MICROS);
        assert_eq!(jumped.next(period, 102 * DAY_MICROS).unwrap().inactive_before, 72 * DAY_MICROS);
    }
}
