//! The event table: a node's copy of a workspace's events, from which it builds the logs that
//! reports read. It is brought up to date by reading only the customers who changed. Decision
//! record 19 explains the design.

mod customers;
mod early_signals;
mod fallback;
mod logs;
mod messages;
mod records;
mod signals;
mod source;
mod stages;
mod traces;
mod writer;

pub(super) use fallback::{TraceFallback, upgrading_error};
pub(super) use messages::EMAIL_TYPES;
pub(crate) use messages::REQUIRED_EMAIL_FIELD;
pub(super) use source::{
    Column, LogRequest, LogSource, SignalSource, StageSource, TableRequirements,
    drop_redundant_bounds,
};
pub(super) use traces::traces_from_rows;

use super::snapshot::Snapshot;
use super::{PathsService, background, scan};
use logs::{LogCache, TableContents};
use records::Records;
use sojourn_cluster::ring::shard_of;
use sojourn_engine::catalog::View;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering::Relaxed};
use tokio::sync::{Mutex, OwnedMutexGuard, oneshot};
use tokio::time::{Instant, timeout_at};
use tonic::{Code, Status};

/// Tables with the same key differ only in what they have read.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct TableKey {
    pub workspace: String,
    /// Whether merged customers are joined.
    pub links: bool,
    pub fallback: Option<TraceFallback>,
}

pub(super) struct Table {
    pub key: TableKey,
    pub needs: TableRequirements,
    /// Whether `needs` includes [extra columns](super::extras).
    pub has_extras: bool,
    /// Locked for the duration of a refresh.
    state: Arc<Mutex<TableState>>,
    logs: LogCache,
    // These can be read during a refresh.
    record_bytes: AtomicUsize,
    percent_read: AtomicU64,
    is_loaded: AtomicBool,
    awaits_scrub: AtomicBool,
}

#[derive(Default)]
struct TableState {
    paging: v1::TracePaging,
    records: Records,
}

/// A log as of one refresh.
#[derive(Clone)]
pub(super) struct RefreshedLog {
    pub snapshot: Arc<Snapshot>,
    pub coverage: RefreshCoverage,
}

/// What a refresh has seen.
#[derive(Clone)]
pub(super) struct RefreshCoverage {
    pub positions: Vec<v1::Position>,
    pub missing_shards: Vec<u32>,
    pub dropped: u64,
    /// Whether all owners sent the values of each event. The first releases sent only the newest.
    pub has_event_values: bool,
}

/// Why a refresh failed.
#[derive(Clone)]
pub(super) enum RefreshError {
    /// A node sent traces instead of rows.
    NoRows,
    /// It needs about this many bytes, which is more than the limit.
    TooLarge(usize),
    /// With its extra columns, it would leave too little memory for logs and other tables.
    NoRoomForExtras,
    Other(Status),
}

impl From<Status> for RefreshError {
    fn from(status: Status) -> RefreshError {
        RefreshError::Other(status)
    }
}

impl Table {
    pub fn new(key: TableKey, needs: TableRequirements, has_extras: bool) -> Table {
        Table {
            key,
            needs,
            has_extras,
            state: Arc::default(),
            logs: LogCache::default(),
            record_bytes: AtomicUsize::new(0),
            percent_read: AtomicU64::new(0),
            is_loaded: AtomicBool::new(false),
            awaits_scrub: AtomicBool::new(false),
        }
    }

    /// Estimates the memory that the table and its logs occupy.
    pub fn memory_bytes(&self) -> usize {
        self.record_bytes.load(Relaxed) + self.logs.memory_bytes()
    }

    pub fn is_refreshing(&self) -> bool {
        self.state.try_lock().is_err()
    }

    /// Whether it has been read in full.
    pub fn is_loaded(&self) -> bool {
        self.is_loaded.load(Relaxed)
    }

    pub fn drop_unused_logs(&self) {
        self.logs.drop_unused();
    }

    /// Brings the table up to date and returns the logs. If that takes longer than the call may, it
    /// continues in the background.
    pub async fn refresh(
        self: &Arc<Self>,
        api: &PathsService,
        call: &CallContext,
        wanted: Vec<LogRequest>,
    ) -> Result<Vec<RefreshedLog>, RefreshError> {
        let refreshed = async {
            let state = self.state.clone().lock_owned().await;
            let (sender, result) = oneshot::channel();
            let table = self.clone();
            let api = api.clone();
            let call = *call;
            tokio::spawn(async move {
                let is_wanted = || {
                    !api.closing.is_cancelled()
                        && (!sender.is_closed() || api.cache.contains(&table))
                };
                let logs = match table.read_until_current(&api, call, state, is_wanted).await {
                    Ok((state, coverage)) => table.build_logs(&api, state, coverage, wanted).await,
                    Err(failure) => {
                        table.evict_after_failure(&api, &failure);
                        Err(failure)
                    }
                };
                drop(sender.send(logs));
            });
            let lost = |_| Status::internal("reading the paths failed unexpectedly");
            result.await.map_err(lost)?
        };
        let refreshed = timeout_at(call.response_deadline(), refreshed).await;
        refreshed.unwrap_or_else(|_| Err(self.still_loading_error().into()))
    }

    /// Drops a table that cannot be read, so that reports that need less of it get one of their
    /// own.
    fn evict_after_failure(self: &Arc<Self>, api: &PathsService, failure: &RefreshError) {
        match failure {
            RefreshError::NoRows => api.cache.remove(self),
            RefreshError::NoRoomForExtras => {
                api.cache.evict_tables_with_extras(&self.key.workspace)
            }
            RefreshError::Other(status) if !is_permanent_error(status) => {}
            _ => api.cache.evict_and_back_off(self, Some(failure.clone())),
        }
    }

    /// Notes an erasure. Returns whether the caller must [`Self::scrub_erased_customers`] the
    /// table, which is unnecessary while an earlier scrub has yet to start.
    pub fn note_erasure(&self) -> bool {
        !self.awaits_scrub.swap(true, Relaxed)
    }

    /// Removes what is left of erased customers. Returns whether that succeeded, which needs all
    /// shards.
    pub async fn scrub_erased_customers(
        self: &Arc<Self>,
        api: &PathsService,
        call: CallContext,
    ) -> bool {
        let state = self.state.clone().lock_owned().await;
        self.awaits_scrub.store(false, Relaxed);
        let is_wanted = || !api.closing.is_cancelled() && api.cache.contains(self);
        let Ok((mut state, coverage)) = self.read_until_current(api, call, state, is_wanted).await
        else {
            return false;
        };
        let table = self.clone();
        let catalog = api.catalog.newest_view();
        let scrubbed = background::run(move || {
            table.logs.update_all(table.contents(&state, &catalog));
            state.records.prune_stale_connections();
        });
        let is_scrubbed = scrubbed.await.is_ok();
        api.cache.trim_to_memory_limit();
        is_scrubbed && coverage.missing_shards.is_empty()
    }

    fn contents<'a>(&'a self, state: &'a TableState, catalog: &'a View) -> TableContents<'a> {
        TableContents {
            records: &state.records,
            needs: &self.needs,
            workspace: catalog.workspace_or_empty(&self.key.workspace),
        }
    }

    fn still_loading_error(&self) -> Status {
        let percent = self.percent_read.load(Relaxed);
        let text = format!(
            "the paths for this report are still being read ({percent}% done); try again shortly"
        );
        errors::with_reason(Code::Unavailable, "preparing", text)
    }

    /// Reads pages until every shard that has an owner is exact.
    async fn read_until_current(
        self: &Arc<Self>,
        api: &PathsService,
        mut call: CallContext,
        mut state: OwnedMutexGuard<TableState>,
        is_wanted: impl Fn() -> bool,
    ) -> Result<(OwnedMutexGuard<TableState>, RefreshCoverage), RefreshError> {
        let count = api.shards.count();
        let mut request = match &self.key.fallback {
            Some(fallback) => fallback.request(&self.needs)?,
            None => v1::TracesRequest { table: Some(self.needs.to_wire()), ..Default::default() },
        };
        request.workspace.clone_from(&self.key.workspace);
        // Without links, traces leave out repeated values.
        state.paging.links = self.key.links || self.key.fallback.is_some();

        while is_wanted() {
            // With too little time, a shard would seem to have no owner.
            if call.time_left() < call.timeout / 2 {
                call = call.with_fresh_deadline(Instant::now());
            }
            let mut paging = state.paging.clone();
            request.paging = Some(paging.clone());
            let (pages, missing_shards) = scan::read_pages(api, &call, &request).await?;
            if request.table.is_some() && pages.iter().any(|shard| shard.table.is_none()) {
                return Err(RefreshError::NoRows);
            }

            let is_exact =
                pages.iter().all(|shard| shard.page.as_ref().is_none_or(|page| page.last));
            let coverage = RefreshCoverage {
                positions: pages.iter().filter_map(|shard| shard.position).collect(),
                missing_shards,
                dropped: pages.iter().map(|shard| shard.dropped).sum(),
                has_event_values: pages.iter().all(|shard| shard.page.is_some()),
            };
            for shard in &pages {
                match shard.page.as_ref().and_then(|page| page.cursor) {
                    Some(cursor) => paging.cursors.insert(shard_number(shard), cursor),
                    None => paging.cursors.remove(&shard_number(shard)),
                };
            }

            if pages.iter().any(has_changes) {
                let table = self.clone();
                state = background::run(move || {
                    // If the update fails halfway, the next refresh starts from the beginning.
                    state.paging.cursors.clear();
                    table.update(&mut state.records, pages, count);
                    state
                })
                .await?;
            }

            let percent = percent_read(&paging, count);
            let bytes = state.records.memory_bytes();
            state.paging = paging;
            self.percent_read.store(percent, Relaxed);
            self.record_bytes.store(bytes, Relaxed);

            let expected = bytes.saturating_mul(100) / percent.max(1) as usize;
            if self.has_extras && expected > api.cache.memory_bytes / 2 {
                return Err(RefreshError::NoRoomForExtras);
            }
            api.cache.trim_to_memory_limit();
            if bytes > api.cache.memory_bytes {
                // Logs take about as much again, and as much once more while they are updated.
                return Err(RefreshError::TooLarge(expected.saturating_mul(3)));
            }

            if is_exact {
                self.is_loaded.store(true, Relaxed);
                return Ok((state, coverage));
            }
        }
        Err(self.still_loading_error().into())
    }

    fn update(&self, records: &mut Records, pages: Vec<v1::ShardTraces>, count: u16) {
        let restarted: Vec<u32> =
            pages.iter().filter(|shard| is_first_page(shard)).map(shard_number).collect();
        let mut changed: Vec<u64> = pages
            .iter()
            .filter_map(|shard| shard.page.as_ref())
            .flat_map(|page| page.replaced.iter().copied())
            .collect();
        if !restarted.is_empty() {
            let is_restarted = |hash: &u64| restarted.contains(&shard_of(*hash, count).0.into());
            changed.extend(records.all.keys().copied().filter(is_restarted));
        }
        for hash in &changed {
            records.remove(*hash);
        }
        for mut shard in pages {
            if let Some(fallback) = &self.key.fallback {
                fallback.convert_traces_to_rows(&mut shard, self.key.links);
            }
            let page = shard.table.unwrap_or_default();
            changed.extend(&page.hashes);
            records.add(shard.types, page);
        }
        self.logs.invalidate(&changed, records);
    }

    async fn build_logs(
        self: &Arc<Self>,
        api: &PathsService,
        state: OwnedMutexGuard<TableState>,
        coverage: RefreshCoverage,
        wanted: Vec<LogRequest>,
    ) -> Result<Vec<RefreshedLog>, RefreshError> {
        let mut needs = TableRequirements::default();
        let is_wider =
            wanted.iter().all(|one| needs.try_merge(&one.requirements())) && needs != self.needs;

        let known: Option<Vec<_>> =
            wanted.iter().map(|one| self.logs.get_if_current(one)).collect();
        let snapshots = match known {
            Some(snapshots) => snapshots,
            None => {
                let table = self.clone();
                let catalog = api.catalog.newest_view();
                background::run(move || {
                    let contents = table.contents(&state, &catalog);
                    wanted.into_iter().map(|one| table.logs.build(one, contents)).collect()
                })
                .await?
            }
        };

        let sizes = snapshots.iter().map(|snapshot| snapshot.log.memory_bytes());
        // An update, a definition or a filter copies one log.
        let copy = sizes.clone().max().unwrap_or(0);
        let logs = sizes.sum::<usize>() + copy;
        let needed = self.record_bytes.load(Relaxed) + logs;
        if needed > api.cache.memory_bytes {
            self.logs.clear();
            if is_wider && logs < api.cache.memory_bytes {
                api.cache.evict_and_back_off(self, None);
            }
            return Err(RefreshError::TooLarge(needed));
        }

        if coverage.missing_shards.is_empty() {
            api.cache.evict_superseded_by(self);
        }
        api.cache.trim_to_memory_limit();

        let mut all = Vec::new();
        for snapshot in snapshots {
            all.push(RefreshedLog {
                snapshot: without_missing_shards(
                    snapshot,
                    &coverage.missing_shards,
                    api.shards.count(),
                )
                .await?,
                coverage: coverage.clone(),
            });
        }
        Ok(all)
    }
}

/// Whether trying again would fail in the same way.
pub(super) fn is_permanent_error(status: &Status) -> bool {
    !matches!(status.code(), Code::Unavailable | Code::DeadlineExceeded | Code::Cancelled)
}

fn shard_number(shard: &v1::ShardTraces) -> u32 {
    shard.position.unwrap_or_default().shard
}

/// Whether a page supersedes everything from its shard. The first releases always send all traces.
fn is_first_page(shard: &v1::ShardTraces) -> bool {
    shard.page.as_ref().is_none_or(|page| page.first)
}

fn has_changes(shard: &v1::ShardTraces) -> bool {
    is_first_page(shard)
        || shard.page.as_ref().is_some_and(|page| !page.replaced.is_empty())
        || shard.table.as_ref().is_some_and(|page| !page.hashes.is_empty())
        || !(shard.customers.is_empty() && shard.linked.is_empty())
}

fn percent_read(paging: &v1::TracePaging, count: u16) -> u64 {
    // The shards divide the hashes evenly, in order.
    let within_shard = |next: u64| next.wrapping_mul(count.into()) / (u64::MAX / 100);
    let percents = paging.cursors.values().map(|cursor| cursor.next.map_or(100, within_shard));
    (percents.sum::<u64>() / u64::from(count)).min(99)
}

/// Leaves out the customers of shards without an owner, whose copy may be outdated or incomplete.
async fn without_missing_shards(
    all: Arc<Snapshot>,
    missing: &[u32],
    count: u16,
) -> Result<Arc<Snapshot>, Status> {
    if missing.is_empty() {
        return Ok(all);
    }
    let missing = missing.to_vec();
    let is_missing = move |key| missing.contains(&shard_of(key, count).0.into());
    background::run(move || {
        Arc::new(Snapshot::new(all.log.with_replaced_cases(is_missing, |_| {})))
    })
    .await
}
