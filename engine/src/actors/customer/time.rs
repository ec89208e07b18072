//! Chooses the time of a customer's decisions, and repairs times that a wrong clock left in the
//! future.

use super::AwakeCustomer;
use super::draft::Response;
use crate::clock::Clock;
use crate::request::Reply;
use crate::shard::decision::TIME_REPAIR;
use sojourn_journey::customers::plan::Catalog;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::decide::{Moment, repair_time};
use std::sync::Arc;
use std::time::Duration;

/// How often a waiting decision checks whether the time has been confirmed.
const CHECK_EVERY: Duration = Duration::from_millis(20);

/// Waits until the node's time is confirmed. If the next clock comparison fails to confirm it, the
/// leadership ends and cancels this wait.
pub(super) async fn until_confirmed(clock: &Clock) {
    while clock.confirmed().is_none() {
        tokio::time::sleep(CHECK_EVERY).await;
    }
}

impl AwakeCustomer {
    /// The time of the next decision, which is never before the record's last decision. Even while
    /// the shard's time is being repaired, a new opt-out must not look older than the consent that
    /// it withdraws.
    pub(super) fn now(&self) -> Time {
        let at = self.session.at();
        self.living().map_or(at, |known| at.max(known.last_at))
    }

    /// Moves the future-dated times in the record and its executions back to the node's current
    /// time.
    pub(super) async fn repair_time(&mut self) -> Result<Response, Reply> {
        let record = self.caught_up(true).await?;
        let now = self.context.env.clock.now();
        if self.living().is_none_or(|known| known.changed_at() <= now) {
            return Ok(Response::unchanged());
        }
        // Release the executions' actors, which would otherwise keep the unrepaired times.
        self.let_executions_go();
        let mut draft = self.draft_backdating(&record, TIME_REPAIR, Some(now))?;
        let view = self.context.view();
        let changes = &mut draft.changes;
        let workspace = view.workspace_or_empty(&self.me.workspace);
        changes.moment = Moment::now(now);
        if self.is_customer() {
            (workspace.audiences).rewind(Arc::make_mut(&mut changes.customer), now);
        }
        let customer = changes.customer.clone();
        for execution in record.decidable() {
            if let Some(compiled) = workspace.version(&execution.journey, execution.version)
                && let Some((events, after)) = repair_time(&compiled, execution, &customer, now)
            {
                changes.add_events(after, events);
            }
        }
        Ok(Response::Decision(draft))
    }
}
