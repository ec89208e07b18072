//! Applies each workspace's retention period once a day, on the catalog's owner.

use super::batch::{self, ACTOR, CONCURRENCY};
use super::{CUSTOMERS, DAY, Period, cutoff, search};
use crate::limits;
use crate::privacy::service::PrivacyService;
use crate::privacy::settings;
use futures::StreamExt;
use serde::{Deserialize, Serialize};
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::retention::LATEST_RUN;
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

const TICK: Duration = Duration::from_secs(1);
const POLL: Duration = Duration::from_millis(20);
/// How long a workspace is left alone after its run has failed.
const RETRY: Duration = Duration::from_secs(60);
/// How long a run waits for a batch to be erased.
const BATCH_WITHIN: Duration = Duration::from_secs(60);
/// A batch is full at this many customers, or once they have this many records and addresses.
const BATCH_CUSTOMERS: usize = 250;
const BATCH_HASHES: usize = 2_000;
/// The most batches in the cluster that may wait for the nodes to purge. Every node keeps them
/// decoded until then.
const UNPURGED_BATCHES: usize = 2_000;
/// A run's cutoff is at most this far past the previous one, which limits what a wrong clock or a
/// long outage can erase.
const LONGEST_STEP: i64 = 7 * DAY;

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
        serde_json::from_str(&state.privacy_settings.get(workspace, LATEST_RUN)?.text).ok()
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
    fn next(self, period: Period, now: i64) -> Option<Run> {
        let is_due =
            self.revision != period.revision || now.abs_diff(self.started_at) >= DAY.unsigned_abs();
        let as_of = now.min(self.as_of.max(period.set_at) + LONGEST_STEP);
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
    let mut owner = OwnerLoop::every(&api.membership, TICK);
    loop {
        owner.turn().await;
        failed.retain(|_, at| at.elapsed() < RETRY);
        for (workspace, period, run) in due(api) {
            if failed.contains_key(&workspace) {
                continue;
            }
            let pass = Pass { api, workspace: &workspace, period, run, candidates: Vec::new() };
            if let Err(status) = Box::pin(pass.complete()).await {
                let why = status.message();
                tracing::warn!(workspace, why, "a retention run stopped and will be repeated");
                failed.insert(workspace, Instant::now());
            }
        }
    }
}

fn due(api: &PrivacyService) -> Vec<(String, Period, Run)> {
    let state = api.catalog.state();
    let now = clock::wall().0;
    let each = state.privacy_settings.all().filter(|saved| saved.journey == CUSTOMERS).filter_map(
        |saved| {
            let name = saved.workspace.as_str();
            require_open(api, name).ok()?;
            let period = Period::of(&state, name, CUSTOMERS)?;
            let run = Run::latest(&state, name).unwrap_or_default().next(period, now)?;
            let mut open = state.erasures.open();
            let is_busy = open.any(|e| e.workspace == name && !e.candidates.is_empty());
            (!is_busy).then(|| (name.to_owned(), period, run))
        },
    );
    each.collect()
}

/// A run in progress.
struct Pass<'a> {
    api: &'a PrivacyService,
    workspace: &'a str,
    period: Period,
    run: Run,
    /// The next batch.
    candidates: Vec<Erasure>,
}

impl Pass<'_> {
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
                if !self.is_wanted() {
                    return Ok(());
                }
                let found = search::ask(api, &CallContext::internal(), workspace, request).await?;
                self.add(found.records).await?;
                request.after = found.next;
                if found.next.is_none() {
                    break;
                }
            }
        }
        self.erase_batch().await?;

        let text = serde_json::to_string(&self.run).ok();
        let prepare =
            |state: &CatalogState| Ok(settings::change(state, workspace, LATEST_RUN, text));
        api.catalog
            .change_unviewed(ACTOR, limits::DEADLINE, prepare)
            .await
            .map_err(errors::not_changed)?;
        let Run { erased, postponed, .. } = self.run;
        tracing::info!(workspace, erased, postponed, "applied the retention period");
        Ok(())
    }

    /// Whether this node still coordinates, and the period is still the same.
    fn is_wanted(&self) -> bool {
        self.api.membership.owns_catalog()
            && Period::of(&self.api.catalog.state(), self.workspace, CUSTOMERS) == Some(self.period)
    }

    fn has_room(&self) -> bool {
        let state = self.api.catalog.state();
        let open = state.erasures.open();
        let unpurged = open.filter(|e| e.inactive_before.is_some() && e.settled_at == 0);
        unpurged.count() < UNPURGED_BATCHES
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
            each.push(batch::candidate(api, workspace, id, self.run.inactive_before));
        }
        let each = futures::stream::iter(each).buffered(CONCURRENCY);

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
            if self.candidates.len() >= BATCH_CUSTOMERS || hashes >= BATCH_HASHES {
                self.erase_batch().await?;
            }
        }
        Ok(())
    }

    async fn erase_batch(&mut self) -> Result<(), Status> {
        let candidates = std::mem::take(&mut self.candidates);
        if candidates.is_empty() || !self.is_wanted() {
            return Ok(());
        }
        let terms = (self.period, self.run.inactive_before);
        let id = batch::start(self.api, self.workspace, terms, candidates).await?;
        let until = Instant::now() + BATCH_WITHIN;
        while Instant::now() < until {
            let stored = self.api.catalog.state().erasures.get(&id);
            if let Some(done) = stored.filter(|batch| batch.removed_at > 0) {
                self.run.erased += done.record_counts.len() as u64;
                return Ok(());
            }
            tokio::time::sleep(POLL).await;
        }
        Err(errors::unknown("a shard is slow or unavailable"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_are_daily_and_a_jump_of_the_clock_moves_the_cutoff_by_a_week_at_most() {
        let period = Period { days: 30, revision: 5, set_at: 100 * DAY };
        let first = Run::default().next(period, 100 * DAY).unwrap();
        assert_eq!(first.inactive_before, 70 * DAY);
        assert!(first.next(period, 101 * DAY - 1).is_none());
        assert_eq!(first.next(period, 101 * DAY).unwrap().inactive_before, 71 * DAY);
        let jumped = first.next(period, 5_000 * DAY).unwrap();
        assert_eq!(jumped.inactive_before, 77 * DAY);
        assert_eq!(jumped.next(period, 102 * DAY).unwrap().inactive_before, 72 * DAY);
    }
}
