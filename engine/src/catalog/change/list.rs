//! Combines concurrent changes to the suppression list, such as the bounces and opt-outs of a
//! mailing, into one log entry.
//!
//! Each caller prepares its own change from a draft that includes the earlier changes of the batch,
//! so the results and audit rows are the same as if the changes had been committed one at a time.

use super::{Catalog, ChangeError, not_owner_error};
use crate::audit::current_operation;
use crate::catalog::CatalogState;
use crate::catalog::audit::rows_for_change;
use crate::catalog::batcher::{Backlog, Batcher};
use parking_lot::Mutex;
use sojourn_proto::stored::{SuppressionChange, catalog_change::Change};
use sojourn_proto::v1::AuditRow;
use std::sync::Arc;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, timeout_at};

const PROPOSAL_LANE: &str = "suppressions";
/// A log entry takes no further requests once it has this many suppressions.
const MAX_SUPPRESSIONS_PER_BATCH: usize = 1_000;

/// Describes a change to the suppression list before it is prepared.
pub struct SuppressionRequest {
    pub workspace: String,
    /// Whether the change removes entries. Removals and additions never share a log entry, because
    /// the state machine applies all of an entry's removals before its additions.
    pub removes: bool,
    /// The number of addresses.
    pub addresses: usize,
}

pub(super) type Queue = Batcher<SuppressionRequest, Result<BatchHandle, ChangeError>>;

/// The handle through which a caller adds its change to a batch, and learns the outcome.
#[derive(Clone)]
pub(super) struct BatchHandle {
    /// The change that the batch's callers build together; `None` once the batch is closed.
    draft: Arc<Mutex<Option<PendingBatch>>>,
    /// The batch is proposed when every caller has dropped this.
    preparing: mpsc::Sender<()>,
    outcome: watch::Receiver<Result<(), ChangeError>>,
}

struct PendingBatch {
    state: Arc<CatalogState>,
    /// The latest change, which is not in `state` yet. The next caller applies it, so a batch with
    /// a single caller never clones the catalog.
    latest: Option<SuppressionChange>,
    combined: Option<SuppressionChange>,
    rows: Vec<AuditRow>,
}

impl Catalog {
    /// Like [`Catalog::change_without_awaiting_view`], for the suppression list. `prepare` must
    /// return what `request` describes.
    ///
    /// # Errors
    /// As for [`ChangeError`].
    pub async fn change_suppression_list(
        self: &Arc<Self>,
        request: SuppressionRequest,
        until: Instant,
        prepare: impl FnOnce(&CatalogState) -> Result<Option<SuppressionChange>, String>,
    ) -> Result<(), ChangeError> {
        let serve = |backlog| self.clone().propose_list_changes(backlog);
        let mut seat =
            self.list.submit(request, until, serve).await.map_err(|_| ChangeError::Busy)??;

        {
            let mut guard = seat.draft.lock();
            let draft = guard.as_mut().ok_or(ChangeError::Busy)?;
            if let Some(latest) = draft.latest.take() {
                Arc::make_mut(&mut draft.state).suppressions.apply_change(latest);
            }

            draft.latest = prepare(&draft.state).map_err(ChangeError::Refused)?;
            if let Some(change) = draft.latest.clone() {
                let rows = rows_for_change(
                    current_operation().as_deref(),
                    &draft.state,
                    &Change::Suppressions(change.clone()),
                );
                draft.rows.extend(rows);
                let SuppressionChange { workspace, add, remove } = change;
                let combined = draft.combined.get_or_insert_default();
                combined.workspace = workspace;
                combined.add.extend(add);
                combined.remove.extend(remove);
            }
        }

        drop(seat.preparing);
        // A caller with nothing to change waits too, because it may rely on an earlier change in
        // the batch.
        let _ = timeout_at(until, seat.outcome.changed()).await;
        seat.outcome.borrow().clone()
    }

    async fn propose_list_changes(
        self: Arc<Self>,
        mut backlog: Backlog<SuppressionRequest, Result<BatchHandle, ChangeError>>,
    ) {
        while backlog.has_more() {
            let turn = self.turns.take(PROPOSAL_LANE).await;
            let mut kind = None;
            let batch = backlog.take(MAX_SUPPRESSIONS_PER_BATCH, |request| {
                let (workspace, removes) =
                    kind.get_or_insert_with(|| (request.workspace.clone(), request.removes));
                (*workspace == request.workspace && *removes == request.removes)
                    .then_some(request.addresses)
            });

            let Some(until) = batch.iter().map(|waiter| waiter.until).max() else {
                continue;
            };
            let confirmed = match self.await_confirmed_time(until).await {
                Ok(()) => self.group.read_index(until).await.map_err(not_owner_error),
                Err(error) => Err(error),
            };

            let draft = Arc::new(Mutex::new(Some(PendingBatch {
                state: self.state(),
                latest: None,
                combined: None,
                rows: Vec::new(),
            })));
            let (preparing, mut prepared) = mpsc::channel(1);
            let (result, outcome) = watch::channel(Err(ChangeError::timed_out()));
            let seat = confirmed.and(Ok(BatchHandle { draft: draft.clone(), preparing, outcome }));
            for waiter in batch {
                waiter.respond(seat.clone());
            }
            drop(seat);

            let _ = timeout_at(until, prepared.recv()).await;
            let entry = draft.lock().take().and_then(|d| Some((d.combined?, d.rows)));
            let committed = match entry {
                Some((change, rows)) => {
                    let change = Change::Suppressions(change);
                    self.commit(change, "", rows, turn).await.map(drop)
                }
                None => Ok(()),
            };
            let _ = result.send(committed);
        }
    }
}
