//! The event table: a node's copy of a workspace's events, from which it builds the logs that
//! reports read. It is brought up to date by reading only the customers who changed. Decision
//! record 19 explains the design.

mod customers;
mod fallback;
mod logs;
mod messages;
mod records;
mod signals;
mod source;
mod stages;
mod traces;
mod writer;

pub(super) use fallback::{Fallback, upgrading};
pub(super) use messages::EMAIL_TYPES;
pub(crate) use messages::REQUIRED_EMAIL;
pub(super) use source::{Column, Needs, Signals, Source, Stages, Wanted};
pub(super) use traces::traces;

use super::snapshot::Snapshot;
use super::{PathsService, background, scan};
use logs::{Contents, Logs};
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
pub(super) struct Key {
    pub workspace: String,
    /// Whether merged customers are joined.
    pub links: bool,
    pub fallback: Option<Fallback>,
}

pub(super) struct Table {
    pub key: Key,
    pub needs: Needs,
    /// Whether `needs` includes [extra columns](super::extras).
    pub has_extras: bool,
    /// Locked for the duration of a refresh.
    state: Arc<Mutex<State>>,
    logs: Logs,
    // These can be read during a refresh.
    record_bytes: AtomicUsize,
    percent_read: AtomicU64,
    is_loaded: AtomicBool,
    awaits_scrub: AtomicBool,
}

#[derive(Default)]
struct State {
    paging: v1::TracePaging,
    records: Records,
}

/// A log as of one refresh.
#[derive(Clone)]
pub(super) struct Current {
    pub snapshot: Arc<Snapshot>,
    pub coverage: Coverage,
}

/// What a refresh has seen.
#[derive(Clone)]
pub(super) struct Coverage {
    pub positions: Vec<v1::Position>,
    pub missing_shards: Vec<u32>,
    pub dropped: u64,
    /// Whether all owners sent the values of each event. The first releases sent only the newest.
    pub has_event_values: bool,
}

/// Why a refresh failed.
#[derive(Clone)]
pub(super) enum Failure {
    /// A node sent traces instead of rows.
    NoRows,
    /// It needs about this many bytes, which is more than the limit.
    TooLarge(usize),
    /// With its extra columns, it would leave too little memory for logs and other tables.
    NoRoomForExtras,
    Other(Status),
}

impl From<Status> for Failure {
    fn from(status: Status) -> Failure {
        Failure::Other(status)
    }
}

impl Table {
    pub fn new(key: Key, needs: Needs, has_extras: bool) -> Table {
        Table {
            key,
            needs,
            has_extras,
            state: Arc::default(),
            logs: Logs::default(),
            record_bytes: AtomicUsize::new(0),
            percent_read: AtomicU64::new(0),
            is_loaded: AtomicBool::new(false),
            awaits_scrub: AtomicBool::new(false),
        }
    }

    /// Estimates the memory that the table and its logs occupy.
    pub fn bytes(&self) -> usize {
        self.record_bytes.load(Relaxed) + self.logs.bytes()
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
        wanted: Vec<Wanted>,
    ) -> Result<Vec<Current>, Failure> {
        let refreshed = async {
            let state = self.state.clone().lock_owned().await;
            let (sender, result) = oneshot::channel();
            let table = self.clone();
            let api = api.clone();
            let call = *call;
            tokio::spawn(async move {
                let is_wanted = || {
                    !api.closing.is_cancelled() && (!sender.is_closed() || api.cache.holds(&table))
                };
                let logs = match table.read(&api, call, state, is_wanted).await {
                    Ok((state, coverage)) => table.build(&api, state, coverage, wanted).await,
                    Err(failure) => {
                        table.give_up(&api, &failure);
                        Err(failure)
                    }
                };
                drop(sender.send(logs));
            });
            let lost = |_| Status::internal("reading the paths failed unexpectedly");
            result.await.map_err(lost)?
        };
        let refreshed = timeout_at(call.answer_by(), refreshed).await;
        refreshed.unwrap_or_else(|_| Err(self.preparing().into()))
    }

    /// Drops a table that cannot be read, so that reports that need less of it get one of their
    /// own.
    fn give_up(self: &Arc<Self>, api: &PathsService, failure: &Failure) {
        match failure {
            Failure::NoRows => api.cache.remove(self),
            Failure::NoRoomForExtras => api.cache.refuse_extras(&self.key.workspace),
            Failure::Other(status) if !is_lasting(status) => {}
            _ => api.cache.refuse(self, Some(failure.clone())),
        }
    }

    /// Notes an erasure. Returns whether the caller must [`Self::scrub`] the table, which is
    /// unnecessary while an earlier scrub has yet to start.
    pub fn forget(&self) -> bool {
        !self.awaits_scrub.swap(true, Relaxed)
    }

    /// Removes what is left of erased customers. Returns whether that succeeded, which needs all
    /// shards.
    pub async fn scrub(self: &Arc<Self>, api: &PathsService, call: CallContext) -> bool {
        let state = self.state.clone().lock_owned().await;
        self.awaits_scrub.store(false, Relaxed);
        let is_wanted = || !api.closing.is_cancelled() && api.cache.holds(self);
        let Ok((mut state, coverage)) = self.read(api, call, state, is_wanted).await else {
            return false;
        };
        let table = self.clone();
        let catalog = api.catalog.newest();
        let scrubbed = background::run(move || {
            table.logs.update_all(table.contents(&state, &catalog));
            state.records.prune();
        });
        let is_scrubbed = scrubbed.await.is_ok();
        api.cache.trim();
        is_scrubbed && coverage.missing_shards.is_empty()
    }

    fn contents<'a>(&'a self, state: &'a State, catalog: &'a View) -> Contents<'a> {
        Contents {
            records: &state.records,
            needs: &self.needs,
            workspace: catalog.workspace_or_empty(&self.key.workspace),
        }
    }

    fn preparing(&self) -> Status {
        let percent = self.percent_read.load(Relaxed);
        let text = format!(
            "the paths for this report are still being read ({percent}% done); try again shortly"
        );
        errors::with_reason(Code::Unavailable, "preparing", text)
    }

    /// Reads pages until every shard that has an owner is exact.
    async fn read(
        self: &Arc<Self>,
        api: &PathsService,
        mut call: CallContext,
        mut state: OwnedMutexGuard<State>,
        is_wanted: impl Fn() -> bool,
    ) -> Result<(OwnedMutexGuard<State>, Coverage), Failure> {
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
            if call.left() < call.within / 2 {
                call = call.renewed(Instant::now());
            }
            let mut paging = state.paging.clone();
            request.paging = Some(paging.clone());
            let (pages, missing_shards) = scan::pages(api, &call, &request).await?;
            if request.table.is_some() && pages.iter().any(|shard| shard.table.is_none()) {
                return Err(Failure::NoRows);
            }

            let is_exact =
                pages.iter().all(|shard| shard.page.as_ref().is_none_or(|page| page.last));
            let coverage = Coverage {
                positions: pages.iter().filter_map(|shard| shard.position).collect(),
                missing_shards,
                dropped: pages.iter().map(|shard| shard.dropped).sum(),
                has_event_values: pages.iter().all(|shard| shard.page.is_some()),
            };
            for shard in &pages {
                match shard.page.as_ref().and_then(|page| page.cursor) {
                    Some(cursor) => paging.cursors.insert(number_of(shard), cursor),
                    None => paging.cursors.remove(&number_of(shard)),
                };
            }

            if pages.iter().any(has_news) {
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
            let bytes = state.records.bytes();
            state.paging = paging;
            self.percent_read.store(percent, Relaxed);
            self.record_bytes.store(bytes, Relaxed);

            let expected = bytes.saturating_mul(100) / percent.max(1) as usize;
            if self.has_extras && expected > api.cache.memory_bytes / 2 {
                return Err(Failure::NoRoomForExtras);
            }
            api.cache.trim();
            if bytes > api.cache.memory_bytes {
                // Logs take about as much again, and as much once more while they are updated.
                return Err(Failure::TooLarge(expected.saturating_mul(3)));
            }

            if is_exact {
                self.is_loaded.store(true, Relaxed);
                return Ok((state, coverage));
            }
        }
        Err(self.preparing().into())
    }

    fn update(&self, records: &mut Records, pages: Vec<v1::ShardTraces>, count: u16) {
        let restarted: Vec<u32> =
            pages.iter().filter(|shard| is_first(shard)).map(number_of).collect();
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
                fallback.convert(&mut shard, self.key.links);
            }
            let page = shard.table.unwrap_or_default();
            changed.extend(&page.hashes);
            records.add(shard.types, page);
        }
        self.logs.invalidate(&changed, records);
    }

    async fn build(
        self: &Arc<Self>,
        api: &PathsService,
        state: OwnedMutexGuard<State>,
        coverage: Coverage,
        wanted: Vec<Wanted>,
    ) -> Result<Vec<Current>, Failure> {
        let mut needs = Needs::default();
        let is_wider = wanted.iter().all(|one| needs.widen(&one.needs())) && needs != self.needs;

        let known: Option<Vec<_>> = wanted.iter().map(|one| self.logs.current(one)).collect();
        let snapshots = match known {
            Some(snapshots) => snapshots,
            None => {
                let table = self.clone();
                let catalog = api.catalog.newest();
                background::run(move || {
                    let contents = table.contents(&state, &catalog);
                    wanted.into_iter().map(|one| table.logs.build(one, contents)).collect()
                })
                .await?
            }
        };

        let sizes = snapshots.iter().map(|snapshot| snapshot.log.bytes());
        // An update, a definition or a filter copies one log.
        let copy = sizes.clone().max().unwrap_or(0);
        let logs = sizes.sum::<usize>() + copy;
        let needed = self.record_bytes.load(Relaxed) + logs;
        if needed > api.cache.memory_bytes {
            self.logs.clear();
            if is_wider && logs < api.cache.memory_bytes {
                api.cache.refuse(self, None);
            }
            return Err(Failure::TooLarge(needed));
        }

        if coverage.missing_shards.is_empty() {
            api.cache.supersede(self);
        }
        api.cache.trim();

        let mut all = Vec::new();
        for snapshot in snapshots {
            all.push(Current {
                snapshot: without(snapshot, &coverage.missing_shards, api.shards.count()).await?,
                coverage: coverage.clone(),
            });
        }
        Ok(all)
    }
}

/// Whether trying again would fail in the same way.
pub(super) fn is_lasting(status: &Status) -> bool {
    !matches!(status.code(), Code::Unavailable | Code::DeadlineExceeded | Code::Cancelled)
}

fn number_of(shard: &v1::ShardTraces) -> u32 {
    shard.position.unwrap_or_default().shard
}

/// Whether a page supersedes everything from its shard. The first releases always send all traces.
fn is_first(shard: &v1::ShardTraces) -> bool {
    shard.page.as_ref().is_none_or(|page| page.first)
}

fn has_news(shard: &v1::ShardTraces) -> bool {
    is_first(shard)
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
async fn without(all: Arc<Snapshot>, missing: &[u32], count: u16) -> Result<Arc<Snapshot>, Status> {
    if missing.is_empty() {
        return Ok(all);
    }
    let missing = missing.to_vec();
    let is_missing = move |key| missing.contains(&shard_of(key, count).0.into());
    background::run(move || Arc::new(Snapshot::new(all.log.updated(is_missing, |_| {})))).await
}
