//! Advances batches on the catalog's owner: asks each shard to list its matching executions, and
//! ends a batch once all have finished. Every step starts from the catalog and is safe to repeat,
//! so a new owner simply continues.

use super::recipients::Recipients;
use crate::bugs::{self, Bug};
use crate::catalog::CatalogState;
use crate::catalog::batches::{end_batch, enrolment};
use crate::limits;
use crate::shard::replica::batch_list::summarise;
use futures::future::{BoxFuture, join_all};
use sojourn_journey::data::time::Time;
use sojourn_proto::stored::{
    BatchAnswer, BatchDuplicates, BatchRequest, CatalogBatch, MakeBatchList, batch_request::Step,
};
use sojourn_proto::v1::BatchState;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;

/// The timeout for pausing a shard's merges. The other shards' merges wait meanwhile.
const MERGE_PAUSE_TIMEOUT: Duration = Duration::from_secs(2);
/// The maximum number of address assignments in one request.
const MAX_ADDRESS_ASSIGNMENTS_PER_REQUEST: usize = 16_384;

/// Computes a batch's updated record from the committed catalog, or returns `None` to leave it
/// unchanged.
pub type BatchUpdateFn<'a> = &'a (dyn Fn(&CatalogState) -> Option<CatalogBatch> + Sync);

/// The cluster, as the coordinator sees it.
pub trait Cluster: Sync {
    fn shards(&self) -> u16;
    fn now(&self) -> Time;
    /// This node's copy of the catalog.
    fn catalog(&self) -> Arc<CatalogState>;
    /// Sends a request to its shard's owner.
    fn ask(
        &self,
        request: BatchRequest,
        within: Duration,
    ) -> BoxFuture<'_, Result<BatchAnswer, String>>;
    /// Each shard's [address assignments](super::once::assign_addresses), if the batch's broadcast
    /// goes to each address once.
    fn address_assignments<'a>(
        &'a self,
        _batch: &'a CatalogBatch,
    ) -> BoxFuture<'a, Result<Vec<Vec<u64>>, String>> {
        Box::pin(async { Ok(Vec::new()) })
    }
    /// Commits an update, and returns whether it changed anything.
    fn update<'a>(&'a self, update: BatchUpdateFn<'a>) -> BoxFuture<'a, Result<bool, String>>;
}

/// Sends a request to every shard at once, and returns their answers in order.
pub async fn ask_each_shard(
    cluster: &dyn Cluster,
    batch: u64,
    step: Step,
    within: Duration,
) -> Vec<Result<BatchAnswer, String>> {
    let requests = (0..cluster.shards()).map(|shard| BatchRequest {
        shard: shard.into(),
        batch,
        step: Some(step.clone()),
    });
    join_all(requests.map(|request| cluster.ask(request, within))).await
}

async fn ask_all_shards(
    cluster: &dyn Cluster,
    batch: u64,
    step: Step,
    within: Duration,
) -> Result<Vec<BatchAnswer>, String> {
    ask_each_shard(cluster, batch, step, within)
        .await
        .into_iter()
        .enumerate()
        .map(|(shard, answer)| answer.map_err(|why| format!("waiting for shard {shard}: {why}")))
        .collect()
}

/// Changes a batch, unless its state or attempt has changed since it was read.
async fn update_batch(
    cluster: &dyn Cluster,
    read: &CatalogBatch,
    edit: impl Fn(&mut CatalogBatch, &CatalogState) + Sync,
) -> Result<bool, String> {
    let update = |state: &CatalogState| {
        let stored = state.batches.get(read.number)?;
        let is_current = (stored.state, stored.attempt) == (read.state, read.attempt);
        let mut batch = is_current.then(|| stored.clone())?;
        edit(&mut batch, state);
        (batch != *stored).then_some(batch)
    };
    cluster.update(&update).await
}

/// Makes one attempt to select the executions of each batch in the `Listing` state. Returns false
/// if any attempt failed.
pub async fn build_batch_lists(cluster: &dyn Cluster) -> bool {
    let batches = cluster.catalog().batches.clone();
    let waiting: Vec<CatalogBatch> = batches.in_state(BatchState::Listing).cloned().collect();
    let mut succeeded = true;
    let turns = Mutex::new(());
    for batch in waiting {
        succeeded &= make_list(cluster, batch, &turns).await;
    }
    succeeded
}

/// Makes one attempt to select a batch's executions on all shards, and returns false if it failed.
/// Concurrent attempts must share the lock `turns`, because they pause the same merges and count
/// against the same size limit on each shard.
pub async fn make_list(cluster: &dyn Cluster, mut batch: CatalogBatch, turns: &Mutex<()>) -> bool {
    let Err(why) = list_executions_and_start_batch(cluster, &mut batch, turns).await else {
        return true;
    };
    // The note is only a status message, so a failure to store it is ignored.
    drop(update_batch(cluster, &batch, |batch, _| batch.note.clone_from(&why)).await);
    false
}

/// Asks every shard to list the batch's executions, then starts the batch. Merges move executions
/// between shards, so they are paused meanwhile, and the attempt fails if one advances anyway. No
/// execution is therefore missed or listed twice.
async fn list_executions_and_start_batch(
    cluster: &dyn Cluster,
    batch: &mut CatalogBatch,
    turns: &Mutex<()>,
) -> Result<(), String> {
    let turn = turns.lock().await;
    let number = batch.number;
    ask_all_shards(cluster, number, Step::Ready(true), limits::DEFAULT_REQUEST_DEADLINE).await?;
    if !update_batch(cluster, batch, |batch, _| batch.attempt += 1).await? {
        return Ok(());
    }
    batch.attempt += 1;
    let batch = &*batch;

    let may_merge = |state: &CatalogState| {
        state.identities.contains_key(&batch.workspace)
            && enrolment(batch).is_none()
            && !bugs::has(Bug::ListWithoutPause)
    };
    let paused = may_merge(&cluster.catalog());
    let mut before = Vec::new();
    if paused {
        let answers = ask_all_shards(cluster, number, Step::Pause(true), MERGE_PAUSE_TIMEOUT).await;
        if answers.is_err() {
            ask_each_shard(cluster, number, Step::Resume(true), MERGE_PAUSE_TIMEOUT).await;
        }
        before = answers?;
    }

    let list = Step::List(MakeBatchList {
        attempt: batch.attempt,
        paused,
        moving: before.iter().flat_map(|a| a.moving.clone()).collect(),
    });
    let lists = ask_all_shards(cluster, number, list, limits::MAX_REQUEST_DEADLINE).await?;
    let mut compared = before.iter().zip(&lists);
    if compared.any(|(before, list)| !list.too_many && before.merge_steps != list.merge_steps) {
        return Err("customers were merged during the listing, so it is being repeated".into());
    }

    let total: u64 = lists.iter().map(|list| list.total).sum();
    let failure = if total > limits::MAX_EXECUTIONS_PER_BATCH && enrolment(batch).is_none() {
        Some(format!(
            "{total} executions match, but a batch can have at most {}; narrow the filter",
            limits::MAX_EXECUTIONS_PER_BATCH
        ))
    } else {
        let is_full = lists.iter().any(|list| list.too_many);
        let text = "a shard's lists would have too many executions; let other batches finish, cancel them or select fewer, then try again";
        is_full.then(|| text.to_owned())
    };

    // Release the lock before deduplicating addresses, which can take minutes, so that other
    // batches can be listed meanwhile.
    drop(turn);
    if failure.is_none() && enrolment_failure(batch, &cluster.catalog(), total).is_none() {
        send_address_assignments(cluster, batch).await?;
    }

    let now = cluster.now();
    let seal = |batch: &mut CatalogBatch, state: &CatalogState| {
        let failure = enrolment_failure(batch, state, total).or_else(|| failure.clone());
        match failure {
            Some(why) => {
                end_batch(batch, BatchState::Failed, now);
                batch.note = why;
            }
            // Identity linking was turned on during this attempt, which did not pause merges. Leave
            // the batch in `Listing`, so that it is listed again.
            None if may_merge(state) && !paused => {}
            None => {
                batch.set_state(BatchState::Running);
                batch.total = Some(total);
                batch.note.clear();
            }
        }
    };
    update_batch(cluster, batch, seal).await.map(drop)
}

/// Deduplicates the batch's addresses, and sends each shard its part of the result in pages.
async fn send_address_assignments(
    cluster: &dyn Cluster,
    batch: &CatalogBatch,
) -> Result<(), String> {
    for (shard, choices) in (0..).zip(cluster.address_assignments(batch).await?) {
        for page in choices.chunks(MAX_ADDRESS_ASSIGNMENTS_PER_REQUEST) {
            let duplicates = BatchDuplicates { attempt: batch.attempt, records: page.to_vec() };
            let request = BatchRequest {
                shard,
                batch: batch.number,
                step: Some(Step::Duplicates(duplicates)),
            };
            cluster.ask(request, limits::DEFAULT_REQUEST_DEADLINE).await?;
        }
    }
    Ok(())
}

/// Why a batch must not enrol the members that it has listed.
fn enrolment_failure(batch: &CatalogBatch, state: &CatalogState, total: u64) -> Option<String> {
    let enrol = enrolment(batch)?;
    let broadcast = state.broadcasts.get(&batch.workspace, &enrol.broadcast);
    let recipients = Recipients::new(&enrol.audience, broadcast.map(|broadcast| &**broadcast));
    if let Some(audience) =
        recipients.audiences().find(|name| state.audiences.get(&batch.workspace, name).is_none())
    {
        return Some(format!("audience {audience} has been deleted"));
    }
    member_limit_error(&recipients.name(), total, enrol.at_most)
}

/// Returns an error message if `members` exceeds the user's `at_most`.
pub fn member_limit_error(list: &str, members: u64, at_most: u64) -> Option<String> {
    (members > at_most).then(|| {
        format!("{list} has {members} members, which is more than the ceiling of {at_most}")
    })
}

/// Ends each batch that has a result for every listed execution on every shard. Returns whether any
/// batch was running or being cancelled.
pub async fn finish_completed_batches(cluster: &dyn Cluster) -> bool {
    let batches = cluster.catalog().batches.clone();
    let running = batches.in_state(BatchState::Running);
    let mut finished: Vec<_> = running
        .chain(batches.in_state(BatchState::Cancelling))
        .map(|batch| (batch, Vec::new()))
        .collect();
    let is_at_work = !finished.is_empty();

    for shard in 0..cluster.shards() {
        if finished.is_empty() {
            break;
        }
        let request =
            BatchRequest { shard: shard.into(), batch: 0, step: Some(Step::Progress(true)) };
        let Ok(answer) = cluster.ask(request, limits::DEFAULT_REQUEST_DEADLINE).await else {
            return true;
        };
        finished.retain_mut(|(batch, reasons)| {
            let list = answer
                .progress
                .iter()
                .find(|l| (l.batch, l.attempt) == (batch.number, batch.attempt));
            reasons.extend(list.iter().flat_map(|list| list.reasons.iter().cloned()));
            list.is_some_and(|list| list.pending == 0)
        });
    }

    for (batch, reasons) in finished {
        let (counts, reasons) = summarise(&reasons);
        let now = cluster.now();
        let conclude = |batch: &mut CatalogBatch, _: &CatalogState| {
            let state = match batch.state() {
                BatchState::Cancelling => BatchState::Cancelled,
                _ => BatchState::Completed,
            };
            end_batch(batch, state, now);
            batch.counts = Some(counts);
            batch.reasons.clone_from(&reasons);
        };
        // A failure is ignored, because the next round tries again.
        drop(update_batch(cluster, batch, conclude).await);
    }
    is_at_work
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;

    /// A cluster in which comparing the addresses of batch 1 never ends.
    struct StalledCluster;

    impl Cluster for StalledCluster {
        fn shards(&self) -> u16 {
            1
        }
        fn now(&self) -> Time {
            Time(0)
        }
        fn catalog(&self) -> Arc<CatalogState> {
            Arc::default()
        }
        fn ask(&self, _: BatchRequest, _: Duration) -> BoxFuture<'_, Result<BatchAnswer, String>> {
            Box::pin(async { Ok(BatchAnswer::default()) })
        }
        fn address_assignments<'a>(
            &'a self,
            batch: &'a CatalogBatch,
        ) -> BoxFuture<'a, Result<Vec<Vec<u64>>, String>> {
            Box::pin(async move {
                if batch.number == 1 {
                    std::future::pending::<()>().await;
                }
                Ok(Vec::new())
            })
        }
        fn update<'a>(&'a self, _: BatchUpdateFn<'a>) -> BoxFuture<'a, Result<bool, String>> {
            Box::pin(async { Ok(true) })
        }
    }

    #[test]
    fn a_batch_stuck_deduplicating_addresses_does_not_block_listing_another() {
        let turns = Mutex::new(());
        let batch = |number: u64| CatalogBatch { number, ..CatalogBatch::default() };
        let mut large = Box::pin(make_list(&StalledCluster, batch(1), &turns));
        assert_eq!(large.as_mut().now_or_never(), None);
        let small = make_list(&StalledCluster, batch(2), &turns);
        assert_eq!(small.now_or_never(), Some(true));
    }

    #[test]
    fn an_enrolment_is_limited_only_by_the_requested_maximum() {
        assert!(member_limit_error("all", 10_000_000, 10_000_000).is_none());
        assert!(member_limit_error("all", 10_000_001, 10_000_000).is_some());
    }
}
