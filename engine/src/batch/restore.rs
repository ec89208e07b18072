//! Pauses the batches of a restored cluster. Its shards and its catalog are from different moments,
//! so a batch's record is first brought in line with the lists that the shards have.

use crate::catalog::batches::has_ended;
use crate::shard::replica::batch_list::BatchLists;
use sojourn_proto::stored::{CatalogBatch, CatalogBatches};
use sojourn_proto::v1::BatchState;

const PAUSED_BY_RESTORE_NOTE: &str = "the batch was paused because the cluster was restored";

/// Returns the batches of the restored catalog, given the lists of all restored shards.
pub fn pause_restored_batches(
    stored: Option<CatalogBatches>,
    shards: &[BatchLists],
) -> Option<CatalogBatches> {
    let mut stored = stored.unwrap_or_default();
    // A shard may know a batch that the restored catalog lacks. Never reuse its number, or the
    // customers that it processed would look as if the new batch had processed them too.
    let listed = shards.iter().flat_map(BatchLists::iter);
    stored.last = listed.map(|(batch, _)| batch).fold(stored.last, u64::max);

    for batch in stored.batches.iter_mut().filter(|b| !b.results_dropped) {
        let pending = count_pending_executions(batch, shards);
        if has_ended(batch) && pending == Some(0) {
            continue;
        }

        let was_cancelled = matches!(batch.state(), BatchState::Cancelling | BatchState::Cancelled);
        if was_cancelled && pending.is_none() {
            batch.set_state(BatchState::Cancelled);
            batch.ended_at.get_or_insert(batch.created_at);
            batch.results_dropped = true;
            continue;
        }

        batch.ended_at = None;
        batch.counts = None;
        batch.reasons.clear();
        if was_cancelled {
            batch.set_state(BatchState::Cancelling);
        } else {
            batch.set_state(BatchState::Paused);
            batch.total = batch.total.filter(|_| pending.is_some());
            PAUSED_BY_RESTORE_NOTE.clone_into(&mut batch.note);
        }
    }
    (stored.last > 0).then_some(stored)
}

/// The number of executions without a result; `None` unless every shard has the batch's list.
fn count_pending_executions(batch: &CatalogBatch, shards: &[BatchLists]) -> Option<usize> {
    let lists = shards.iter().map(|lists| {
        let list = lists.get(batch.number)?;
        let counts = batch.total.is_some() && list.head.attempt == batch.attempt;
        (counts && list.is_complete()).then(|| list.pending_count())
    });
    lists.sum()
}
