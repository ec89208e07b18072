//! Brings a customer's audience memberships up to date.

use super::AwakeCustomer;
use super::draft::Response;
use super::results::ResultCounter;
use crate::history::id_hash;
use crate::request::{CustomerInput, Reply};
use crate::shard::replica::customer::CustomerState;
use sojourn_journey::customers::turn;
use sojourn_journey::data::time::Span;
use sojourn_journey::executions::decide::Moment;
use sojourn_journey::linking::LinkCause;
use std::sync::Arc;

/// How long audience entry and exit notices wait after a merge for the signal that caused it. The
/// wait is bounded because that signal never arrives if its node fails and its sender gives up.
const MAX_WAIT_FOR_MERGING_SIGNAL: Span = Span::from_seconds(10);

impl AwakeCustomer {
    /// A copy of the pending record with up-to-date results and memberships. For `force`, see
    /// [`turn::TurnInput::CatchUp`].
    pub(super) async fn record_with_current_audiences(
        &mut self,
        force: bool,
    ) -> Result<CustomerState, Reply> {
        let mut record = self.state.record_or_blank();
        let view = self.state.context.view();
        let workspace = view.workspace_or_empty(&self.state.customer_key.workspace);
        let audiences = &workspace.audiences;
        let may_be_behind = !audiences.is_current(&record.customer)
            || ResultCounter::new(&self.state, workspace).is_behind()
            || record.customer.audiences.due().is_some()
            || audiences.has_stale_subscriptions(&record.customer);
        if may_be_behind
            && self.state.is_live_customer()
            && let Response::Decision(draft) = Box::pin(self.catch_up_memberships(force)).await?
        {
            record.customer = draft.changes.customer;
        }
        Ok(record)
    }

    async fn catch_up_memberships(&mut self, force: bool) -> Result<Response, Reply> {
        let sent = Arc::new(CustomerInput::Audiences);
        let now = Moment::now(self.state.next_decision_time());
        self.run_turn_at(&sent, turn::TurnInput::CatchUp { force }, now).await
    }

    /// Handles [`CustomerInput::Audiences`].
    pub(super) async fn refresh_audiences(
        &mut self,
        sent: &Arc<CustomerInput>,
    ) -> Result<Response, Reply> {
        let is_merging = |k: &CustomerState| k.linking.is_frozen() || self.awaits_merging_signal(k);
        if self.state.record.as_ref().is_some_and(is_merging) {
            return Err(Reply::Refused("the customer is being merged".into()));
        }
        if !self.state.is_live_customer() {
            return Ok(Response::unchanged());
        }

        // While timers are held after a restore, only update memberships. A signal that has yet to
        // be resent may undo a change or move a date.
        if self.state.context.view().sending.holds_timers() {
            return self.catch_up_memberships(true).await;
        }

        let error = match self.take_turn(sent, turn::TurnInput::Audiences).await {
            Err(error @ Reply::Error(_)) => error,
            response => return response,
        };

        // A journey could not accept the notice of the membership change, and the retry may be
        // hours away. Store the memberships anyway, so that the audience sweep can move past this
        // record.
        self.release_actors();
        match self.catch_up_memberships(true).await? {
            Response::Reply(_) => Err(error),
            decision => Ok(decision),
        }
    }

    /// Whether a signal has just caused a merge but has not been decided itself yet. The signal may
    /// reverse the merge's membership changes, so journeys are not told of them until then.
    fn awaits_merging_signal(&self, record: &CustomerState) -> bool {
        let now = self.state.next_decision_time();
        record.customer.links.linked.iter().any(|link| {
            let LinkCause::Signal { source, id, .. } = &link.cause else {
                return false;
            };
            let hash = id_hash(self.state.customer_key.hash, source, id);
            let may_be_forgotten = record.recent_overflowed && record.last_at > link.at;
            // Ignore links inherited from a merged customer: their signals went to that record.
            link.into == self.state.customer_key.key
                && now < link.at.plus(MAX_WAIT_FOR_MERGING_SIGNAL)
                && !may_be_forgotten
                && record.recent.iter().all(|recent| recent.hash != hash)
        })
    }
}
