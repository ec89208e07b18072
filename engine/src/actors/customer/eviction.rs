//! Evicts an idle record from memory, and [expires](crate::expiry) its history.

use super::draft::DecisionDraft;
use super::state::PendingState;
use crate::expiry;
use crate::request::Reply;
use crate::shard::replica::customer::{CustomerState, pack};
use crate::shard::replica::retention;
use bytes::Bytes;
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_journey::data::time::Time;
use sojourn_proto::stored::{LeaveCause, cause::Cause};

/// A planned removal of a record from memory, or of its history from disk.
pub(super) enum Eviction {
    /// Moves an idle record to disk.
    IdleRecord,
    /// Deletes the history of an evicted record, and keeps this packed remainder.
    WholeHistory(Bytes),
    /// Deletes the older part of a record's history, and keeps this packed remainder.
    OldHistory(Bytes),
}

impl Eviction {
    /// Plans to evict a record that has been idle for the deduplication window, or to expire the
    /// history of an evicted one. Returns `None` if neither is due.
    pub(super) fn plan_if_idle(state: &PendingState) -> Option<Eviction> {
        let long_ago =
            Time(state.next_decision_time().0.saturating_sub(state.context.dedup_window.0));
        let record = state.record.as_ref()?;
        match &state.reloaded_bytes {
            Some(packed) => {
                retention::record_after_expiry(&state.context, packed).map(Eviction::WholeHistory)
            }
            None => (record.is_idle() && record.last_at < long_ago).then_some(Eviction::IdleRecord),
        }
    }

    /// Plans to expire the history that is older than the workspace keeps, if there is any. The
    /// `released` executions have ended in another record.
    pub(super) async fn plan_old_history_expiry(
        state: &PendingState,
        released: Vec<ExecutionId>,
    ) -> Result<Option<Eviction>, Reply> {
        state.await_decision(state.last_decision()).await;
        let bucket = state.committed_bucket().map_err(Reply::internal)?;
        let cutoff = expiry::cutoff(&state.context, &state.customer_key.workspace);

        // History is stored by hash, so it does not expire for customers whose hashes collide.
        let [record] = bucket.as_slice() else { return Ok(None) };
        let Some((_, cutoff)) = cutoff else { return Ok(None) };
        if record.last != state.last_decision()
            || record.is_tombstone()
            || record.linking.is_frozen()
        {
            return Ok(None);
        }

        let record = record.without_trace();
        let plan = state
            .read_blocking(move |shard, hash| expiry::plan(shard, hash, &record, cutoff, &released))
            .await?;
        Ok(plan.map(|plan| Eviction::OldHistory(pack(&vec![plan.record]).into())))
    }

    pub(super) fn deletes_history(&self) -> bool {
        !matches!(self, Eviction::IdleRecord)
    }

    /// Drafts the decision, and leaves the remainder in `state` for the decision to include.
    pub(super) fn into_draft(
        self,
        state: &mut PendingState,
        record: CustomerState,
    ) -> DecisionDraft {
        let active_at = record.last_activity().0;
        let cause = match self {
            Eviction::IdleRecord => LeaveCause { active_at, ..LeaveCause::default() },
            Eviction::WholeHistory(remainder) => {
                state.reloaded_bytes = Some(remainder);
                LeaveCause { expires: true, active_at, ..LeaveCause::default() }
            }
            Eviction::OldHistory(remainder) => {
                let stays = state.reloaded_bytes.replace(remainder).is_none();
                LeaveCause { by_age: true, stays, ..LeaveCause::default() }
            }
        };
        state.empty_draft(Cause::Leave(cause), record.customer)
    }
}
