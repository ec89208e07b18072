//! Tests the stages that an execution has visited, including those from before a merge.
//!
//! A merge moves an execution but not its history, so its earlier transitions are in other records,
//! usually on other shards. Visit numbers show how many transitions are missing, and put the
//! fetched ones in order.

use crate::convert::event::status_to_proto;
use crate::convert::value::identifier_to_proto;
use crate::linking::route::Router;
use crate::request::linking::Records;
use crate::shard::leader::context::ShardContext;
use crate::shard::queries::read::{self, ReadError};
use crate::shard::queries::read_stages::{end_label, local_stages};
use crate::shard::replica::customer::customer_of;
use parking_lot::Mutex;
use sojourn_cluster::Executor;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::executions::execution::Execution;
use sojourn_proto::v1;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::time::{Instant, timeout};

/// Stands for visits whose history was erased or has expired. The parentheses keep it apart from
/// stage names.
const UNKNOWN_STAGE: &str = "(unknown)";
/// The page size for reading another record's timeline.
const TIMELINE_PAGE_SIZE: u32 = 500;
/// The timeout for reading another record. It is short, because a request or a customer's next
/// signal waits meanwhile.
const REMOTE_READ_TIMEOUT: Duration = Duration::from_secs(1);
/// The size at which a shard's cache is cleared, which is about half a million executions.
const CACHE_BYTES: usize = 16 << 20;

/// An execution's transitions, keyed by the number of the visit that each one started.
type MovesByVisit = BTreeMap<u32, v1::event::Moved>;

/// Caches the stages that executions visited before a merge moved them here, so that a scan that
/// timed out gets further when retried. These stages change only when history is erased or expires.
#[derive(Default)]
pub(in crate::shard) struct PreMergeStageCache(Mutex<Cache>);

#[derive(Default)]
struct Cache {
    /// Each workspace's paths, keyed by a hash of the execution's ID and its visit number at the
    /// merge.
    workspaces: HashMap<String, HashMap<u64, Arc<[String]>>>,
    /// The interned paths. Most executions share a few of them.
    distinct: HashSet<Arc<[String]>>,
    bytes: usize,
    erasures: u64,
}

impl PreMergeStageCache {
    /// Drops a workspace's entries after an erasure.
    pub(in crate::shard) fn forget(&self, workspace: &str) {
        let mut cache = self.0.lock();
        cache.workspaces.remove(workspace);
        cache.erasures += 1;
    }
}

impl Cache {
    fn get(&self, workspace: &str, key: u64) -> Option<Arc<[String]>> {
        self.workspaces.get(workspace)?.get(&key).cloned()
    }

    fn put(&mut self, workspace: &str, key: u64, stages: &Arc<[String]>) {
        if self.bytes > CACHE_BYTES {
            (self.workspaces, self.distinct, self.bytes) = Default::default();
        }
        let shared = self.distinct.get(stages).unwrap_or(stages).clone();
        if self.distinct.insert(shared.clone()) {
            self.bytes += 64 + stages.iter().map(|stage| 32 + stage.len()).sum::<usize>();
        }
        self.bytes += 32;
        let paths = self.workspaces.entry(workspace.to_owned()).or_default();
        paths.insert(key, shared);
    }
}

/// Whether `test` accepts the stages that an execution went through, in order. If it ended outside
/// an end stage, the last item says how. Earlier records are read only if `test` rejects the local
/// stages, so `test` must accept any path whose suffix it accepts. `hash` identifies the
/// execution's current record.
///
/// This blocks, and may wait for other shards, so call it on one of the runtime's blocking threads.
///
/// # Errors
/// The history cannot be read, here or at an earlier record.
pub fn path_matches(
    context: &ShardContext,
    (workspace, hash): (&str, u64),
    execution: &Execution,
    test: impl Fn(&[String]) -> bool,
) -> Result<bool, ReadError> {
    let here = local_stages(context, &context.stage_paths, hash, execution)?;
    let mut stages = here.stages;
    if execution.origin.is_none() {
        return Ok(test(&stages));
    }

    let current = || (execution.visit.number, execution.visit.stage.clone());
    let (adopted_in, stage) = here.adopted_in.unwrap_or_else(current);
    stages.insert(0, stage);
    // The execution ended before the merge, and was moved only because it had pending or failed
    // actions. Its end is not in this record's history, so take it from its state.
    if execution.is_ended() && !here.has_ended {
        stages.extend(end_label(&v1::event::Ended {
            status: status_to_proto(execution.status).into(),
            outcome: execution.outcome.clone(),
            ..Default::default()
        }));
    }

    if test(&stages) {
        return Ok(true);
    }
    if adopted_in <= 1 {
        return Ok(false);
    }

    let mut all = stages_before_merge(context, (workspace, hash), execution, adopted_in)?.to_vec();
    all.extend(stages);
    Ok(test(&all))
}

/// The stages that the execution visited before visit `adopted_in`, during which a merge moved it
/// to this record.
fn stages_before_merge(
    context: &ShardContext,
    (workspace, hash): (&str, u64),
    execution: &Execution,
    adopted_in: u32,
) -> Result<Arc<[String]>, ReadError> {
    let id = execution.id(workspace).to_string();
    let key = xxhash_rust::xxh3::xxh3_64(format!("{id}/{adopted_in}").as_bytes());
    let erasures = {
        let cache = context.earlier_stages.0.lock();
        if let Some(known) = cache.get(workspace, key) {
            return Ok(known);
        }
        cache.erasures
    };

    let (bucket, _) = read::bucket(context, hash)?;
    let record = customer_of(&bucket, workspace, &execution.customer);
    let (Some(record), Some(origin)) = (record, &execution.origin) else {
        // The customer has just been erased.
        return Ok(Arc::default());
    };

    // Simulations run blocking work on the runtime's own thread, where `block_on` is not allowed.
    let Some(records) = context.remote.records() else { return Err(ReadError::Elsewhere) };
    let Executor::Threads = &context.env.executor else { return Err(ReadError::Elsewhere) };
    let moves = Handle::current().block_on(async {
        let mut search = MoveSearch {
            records: &*records,
            workspace,
            id: &id,
            last: adopted_in,
            moves: MovesByVisit::new(),
        };
        search.read(&origin.key).await?;
        if search.is_complete() {
            return Some(search.moves);
        }

        // If this record has itself been merged since, the list of linked records to search is now
        // at the surviving customer.
        let customer = match record.pointer() {
            None => record.customer.clone(),
            Some(_) => {
                let mut router =
                    Router::new(&*records, workspace, Instant::now() + REMOTE_READ_TIMEOUT);
                router.resolve(&execution.customer).await.ok()?.customer
            }
        };

        let adopted = record.linking.adopted.iter().map(|(key, _)| key);
        let linked = customer.owned_identifiers().chain(&customer.links.separated);
        let mut seen = vec![&origin.key];
        for key in adopted.chain(linked) {
            if !search.is_complete() && !seen.contains(&key) {
                seen.push(key);
                search.read(key).await?;
            }
        }
        Some(search.moves)
    });

    let moves = moves.ok_or(ReadError::Elsewhere)?;
    let stages: Arc<[String]> = stages_before(&moves, adopted_in).into();

    let mut cache = context.earlier_stages.0.lock();
    if cache.erasures == erasures {
        cache.put(workspace, key, &stages);
    }
    Ok(stages)
}

/// Collects an execution's moves from the records that it may have passed through.
struct MoveSearch<'a> {
    records: &'a dyn Records,
    workspace: &'a str,
    id: &'a str,
    /// The number of the last visit to collect.
    last: u32,
    moves: MovesByVisit,
}

impl MoveSearch<'_> {
    /// Whether every move has been found. The first visit has no move, so there is one fewer than
    /// the number of visits.
    fn is_complete(&self) -> bool {
        self.moves.len() + 1 >= self.last as usize
    }

    /// Adds the moves at one record; `None` if it cannot be read now.
    async fn read(&mut self, record: &Identifier) -> Option<()> {
        let mut request = v1::TimelineRequest {
            execution: Some(v1::ExecutionRef {
                workspace: self.workspace.to_owned(),
                id: self.id.to_owned(),
                ..Default::default()
            }),
            record: Some(identifier_to_proto(record)),
            kinds: vec![v1::TimelineKind::Moves.into()],
            page_size: TIMELINE_PAGE_SIZE,
            ..Default::default()
        };

        loop {
            let page = self.records.timeline(request.clone());
            let page = timeout(REMOTE_READ_TIMEOUT, page).await.ok()??;
            let parts = page.entries.into_iter().flat_map(|entry| entry.parts);
            for event in parts.flat_map(|part| part.events) {
                if let Some(v1::event::What::Moved(moved)) = event.what
                    && moved.visit <= self.last
                {
                    self.moves.insert(moved.visit, moved);
                }
            }

            if page.next_page_token.is_empty() || self.is_complete() {
                return Some(());
            }
            request.page_token = page.next_page_token;
        }
    }
}

/// The stages of the visits before `last`. Each has the name under which it was left, since a
/// migration may have renamed it.
fn stages_before(moves: &MovesByVisit, last: u32) -> Vec<String> {
    let mut stages = Vec::new();
    for (&visit, moved) in moves {
        stages.push(moved.from.clone());
        if visit < last && !moves.contains_key(&(visit + 1)) {
            stages.extend([moved.to.clone(), UNKNOWN_STAGE.to_owned()]);
        }
    }
    stages
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gap_in_history_appears_as_an_unknown_stage() {
        let moved = |(visit, from, to): (u32, &str, &str)| {
            let moved =
                v1::event::Moved { from: from.to_owned(), to: to.to_owned(), visit, cause: None };
            (visit, moved)
        };
        let moves = MovesByVisit::from([(2, "a", "b"), (4, "c", "d")].map(moved));
        assert_eq!(stages_before(&moves, 4), ["a", "b", UNKNOWN_STAGE, "c"]);
        assert_eq!(stages_before(&moves, 5), ["a", "b", UNKNOWN_STAGE, "c", "d", UNKNOWN_STAGE]);
    }
}
