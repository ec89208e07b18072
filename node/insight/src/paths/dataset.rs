//! An in-memory copy of a workspace's paths, which is brought up to date by reading only the customers who changed.

use super::PathsService;
use super::pieces::Pieces;
use super::scan::{self, has_start};
use super::snapshot::Snapshot;
use super::{background, joined, values};
use parking_lot::Mutex;
use sojourn_cluster::ring::shard_of;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_paths::{CaseId, Log, LogBuilder, ValueChange};
use sojourn_proto::v1;
use std::collections::HashSet;
use std::sync::Arc;
use tokio::sync::{OwnedMutexGuard, oneshot};
use tokio::time::{Instant, timeout_at};
use tonic::{Code, Status};

/// The activity of signals whose types had no number.
const OTHER_TYPES: &str = "(other types)";

/// The paths that one request selects.
pub(super) struct Dataset {
    /// The selection, without `paging`.
    pub request: v1::TracesRequest,
    /// Whether the traces of merged customers are joined.
    pub links: bool,
    /// Locked for the duration of a refresh.
    state: Arc<tokio::sync::Mutex<State>>,
    summary: Mutex<Summary>,
}

struct State {
    paging: v1::TracePaging,
    pieces: Pieces,
    snapshot: Arc<Snapshot>,
}

/// The part of the state that can be read during a refresh.
struct Summary {
    snapshot: Arc<Snapshot>,
    pieces_bytes: usize,
    percent_read: u64,
}

/// A dataset as of one refresh.
#[derive(Clone)]
pub(super) struct Current {
    pub snapshot: Arc<Snapshot>,
    pub positions: Vec<v1::Position>,
    pub missing_shards: Vec<u32>,
    pub dropped: u64,
    /// Whether all owners sent the changes of variables. Earlier releases send only the newest values.
    pub has_changes: bool,
}

impl Dataset {
    pub fn new(request: v1::TracesRequest, links: bool) -> Dataset {
        let mut log = match has_start(&request) {
            true => LogBuilder::with_start(),
            false => LogBuilder::default(),
        };
        log.variables(scan::variables(&request).iter().cloned());
        let snapshot = Arc::new(Snapshot::new(log.build()));
        let state = State {
            paging: v1::TracePaging {
                links,
                ..Default::default()
            },
            pieces: Pieces::default(),
            snapshot: snapshot.clone(),
        };
        Dataset {
            request,
            links,
            state: Arc::new(tokio::sync::Mutex::new(state)),
            summary: Mutex::new(Summary {
                snapshot,
                pieces_bytes: 0,
                percent_read: 0,
            }),
        }
    }

    /// Estimates the memory that the dataset occupies.
    pub fn bytes(&self) -> usize {
        let summary = self.summary.lock();
        summary.snapshot.bytes() + summary.pieces_bytes
    }

    /// Whether a refresh is in progress.
    pub fn is_refreshing(&self) -> bool {
        self.state.try_lock().is_err()
    }

    /// Brings the dataset up to date. If that takes longer than the call may, it continues in the background.
    ///
    /// # Errors
    /// A shard cannot be read, or the time is up.
    pub async fn refresh(
        self: &Arc<Self>,
        api: &PathsService,
        call: &CallContext,
    ) -> Result<Current, Status> {
        let refreshed = async {
            let state = self.state.clone().lock_owned().await;
            let (sender, result) = oneshot::channel();
            let (dataset, api, call) = (self.clone(), api.clone(), *call);
            tokio::spawn(async move {
                let is_wanted = || {
                    !api.closing.is_cancelled()
                        && (!sender.is_closed() || api.cache.holds(&dataset))
                };
                let current = dataset.read(&api, call, state, is_wanted).await;
                drop(sender.send(current));
            });
            result
                .await
                .map_err(|_| Status::internal("reading the paths failed unexpectedly"))?
        };
        let refreshed = timeout_at(call.answer_by(), refreshed).await;
        refreshed.unwrap_or_else(|_| Err(self.preparing()))
    }

    fn preparing(&self) -> Status {
        let percent = self.summary.lock().percent_read;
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
    ) -> Result<Current, Status> {
        let count = api.shards.count();
        while is_wanted() {
            // With too little time, a shard would seem to have no owner.
            if call.left() < call.within / 2 {
                call = call.renewed(Instant::now());
            }
            let request = v1::TracesRequest {
                paging: Some(state.paging.clone()),
                ..self.request.clone()
            };
            let (pages, missing_shards) = scan::pages(api, &call, &request).await?;
            let is_exact = pages
                .iter()
                .all(|shard| shard.page.as_ref().is_none_or(|page| page.last));
            let positions = pages.iter().filter_map(|shard| shard.position).collect();
            let dropped = pages.iter().map(|shard| shard.dropped).sum();
            let has_changes = pages.iter().all(|shard| shard.page.is_some());
            let mut paging = state.paging.clone();
            for shard in &pages {
                match shard.page.as_ref().and_then(|page| page.cursor) {
                    Some(cursor) => paging.cursors.insert(number_of(shard), cursor),
                    None => paging.cursors.remove(&number_of(shard)),
                };
            }
            if pages.iter().any(has_news) {
                let with_start = has_start(&request);
                state = background::run(move || {
                    // If the update fails halfway, the next refresh starts from the beginning.
                    state.paging.cursors.clear();
                    state.update(pages, count, with_start);
                    state
                })
                .await?;
            }
            state.paging = paging;
            *self.summary.lock() = state.summary(count);
            api.cache.trim();
            if is_exact {
                return Ok(Current {
                    snapshot: without(&state.snapshot, &missing_shards, count).await?,
                    positions,
                    missing_shards,
                    dropped,
                    has_changes,
                });
            }
        }
        Err(self.preparing())
    }
}

fn number_of(shard: &v1::ShardTraces) -> u32 {
    shard.position.unwrap_or_default().shard
}

/// Whether a page supersedes everything from its shard. Nodes of earlier releases always send all traces.
fn is_first(shard: &v1::ShardTraces) -> bool {
    shard.page.as_ref().is_none_or(|page| page.first)
}

fn has_news(shard: &v1::ShardTraces) -> bool {
    is_first(shard)
        || shard
            .page
            .as_ref()
            .is_some_and(|page| !page.replaced.is_empty())
        || !(shard.customers.is_empty() && shard.signals.is_empty() && shard.linked.is_empty())
}

/// Leaves out the customers of shards without an owner, whose copy may be outdated or incomplete.
async fn without(
    all: &Arc<Snapshot>,
    missing: &[u32],
    count: u16,
) -> Result<Arc<Snapshot>, Status> {
    if missing.is_empty() {
        return Ok(all.clone());
    }
    let (all, missing) = (all.clone(), missing.to_vec());
    let is_missing = move |key| missing.contains(&shard_of(key, count).0.into());
    background::run(move || Arc::new(Snapshot::new(all.log.updated(is_missing, |_| {})))).await
}

impl State {
    fn update(&mut self, pages: Vec<v1::ShardTraces>, count: u16, with_start: bool) {
        let restarted: Vec<u32> = pages
            .iter()
            .filter(|shard| is_first(shard))
            .map(number_of)
            .collect();
        let is_restarted = |key: &u64| restarted.contains(&shard_of(*key, count).0.into());
        let lists = pages.iter().filter_map(|shard| shard.page.as_ref());
        let mut replaced: Vec<u64> = lists
            .flat_map(|page| page.replaced.iter().copied())
            .collect();
        let log = if self.paging.links {
            if !restarted.is_empty() {
                replaced.extend(self.pieces.hashes().filter(is_restarted));
            }
            let (affected, traces) = self.pieces.update(replaced, pages, with_start);
            let mut traces = vec![traces];
            joined::join(&mut traces, with_start);
            let affected: HashSet<u64> = affected.into_iter().collect();
            updated(&self.snapshot.log, |key| affected.contains(&key), traces)
        } else {
            let replaced: HashSet<u64> = replaced.into_iter().collect();
            updated(
                &self.snapshot.log,
                |key| is_restarted(&key) || replaced.contains(&key),
                pages,
            )
        };
        self.snapshot = Arc::new(Snapshot::new(log));
    }

    fn summary(&self, count: u16) -> Summary {
        // The shards divide the hashes evenly, in order.
        let percent = |cursor: &v1::TraceCursor| {
            let within_shard = |next: u64| next.wrapping_mul(count.into());
            cursor
                .next
                .map_or(100, |next| within_shard(next) / (u64::MAX / 100))
        };
        Summary {
            snapshot: self.snapshot.clone(),
            pieces_bytes: self.pieces.bytes(),
            percent_read: (self.paging.cursors.values().map(percent).sum::<u64>()
                / u64::from(count))
            .min(99),
        }
    }
}

fn updated(log: &Log, remove: impl Fn(u64) -> bool, mut shards: Vec<v1::ShardTraces>) -> Log {
    values::attach_to_executions(&mut shards);
    log.updated(remove, |log| {
        shards.into_iter().for_each(|shard| add(log, shard))
    })
}

fn add(log: &mut LogBuilder, shard: v1::ShardTraces) {
    let types = std::iter::once(OTHER_TYPES).chain(shard.types.iter().map(String::as_str));
    // A type with a reserved name is left out, as in a file.
    let activities: Vec<Option<u32>> = types.map(|name| log.activity(name).ok()).collect();
    let (mut values, mut changes): (Vec<u32>, Vec<ValueChange>) = Default::default();
    for customer in shard.customers {
        values.clear();
        values.extend(customer.values.iter().map(|text| log.value(text)));
        changes.clear();
        for change in &customer.changes {
            let (variable, value) = (change.variable as usize, log.value(&change.value));
            values.resize(values.len().max(variable + 1), 0);
            if std::mem::replace(&mut values[variable], value) != value {
                changes.push(ValueChange {
                    time: change.time,
                    rank: change.rank,
                    variable: change.variable,
                    value,
                });
            }
        }
        let whose = CaseId {
            identifier: &customer.identifier,
            name: &customer.customer,
            key: customer.hash,
            version: customer.version,
            values: &values,
        };
        let activity = |number: u32| activities.get(number as usize).copied().flatten();
        log.add_changing_case(
            whose,
            customer.path.max(1),
            &customer.trace,
            activity,
            &changes,
        );
    }
}
