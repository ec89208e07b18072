//! Proposes changes to the data of hooks in batches, because their number grows with traffic.

use super::{Catalog, ChangeError, not_owner_error};
use crate::catalog::batcher::{Backlog, Batcher};
use prost::Message;
use sojourn_proto::stored::{HookDataChange, HookDataChanges, catalog_change::Change};
use std::sync::Arc;
use tokio::time::Instant;

const PROPOSAL_LANE: &str = "hook data";
/// A log entry takes no further changes once it has this many bytes.
const BATCH_BYTES: usize = 256 << 10;

pub(super) type Queue = Batcher<HookDataChange, Result<(), ChangeError>>;

impl Catalog {
    /// Changes a hook's data, and waits until that is applied here.
    ///
    /// # Errors
    /// As for [`ChangeError`]. Repeating a change is safe.
    pub async fn change_hook_data(
        self: &Arc<Self>,
        change: HookDataChange,
        until: Instant,
    ) -> Result<(), ChangeError> {
        self.await_confirmed_time(until).await?;
        let serve = |backlog| self.clone().propose_hook_data(backlog);
        self.hook_data.submit(change, until, serve).await?
    }

    /// Waits until this node has applied everything that is committed.
    ///
    /// # Errors
    /// This node does not own the catalog.
    pub async fn await_committed(&self, until: Instant) -> Result<(), ChangeError> {
        let applied = self.group.read_index(until).await;
        applied.map(drop).map_err(not_owner_error)
    }

    async fn propose_hook_data(
        self: Arc<Self>,
        mut backlog: Backlog<HookDataChange, Result<(), ChangeError>>,
    ) {
        while backlog.has_more() {
            let turn = self.turns.take(PROPOSAL_LANE).await;
            let mut batch = backlog.take(BATCH_BYTES, |change| Some(change.encoded_len()));
            if batch.is_empty() {
                continue;
            }
            let changes = batch.iter_mut().map(|w| std::mem::take(&mut w.request));
            let change = Change::HookData(HookDataChanges { changes: changes.collect() });
            let result = self.commit(change, "", Vec::new(), turn).await;
            for waiter in batch {
                waiter.respond(result.clone().map(drop));
            }
        }
    }
}
