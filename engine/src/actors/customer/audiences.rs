//! Brings a customer's audience memberships up to date, when they are due and after the steps of
//! merges and unlinks.

use super::AwakeCustomer;
use super::draft::{Draft, Response};
use crate::history::id_hash;
use crate::linking::record::RecordState;
use crate::request::{Input, Reply};
use crate::shard::customer::CustomerState;
use sojourn_journey::customers::audience::Cause;
use sojourn_journey::customers::turn;
use sojourn_journey::data::time::Span;
use sojourn_journey::executions::decide::Moment;
use sojourn_journey::linking::LinkCause;
use sojourn_proto::stored::{self, link_step};
use std::sync::Arc;

/// How long audience entry and exit notices wait after a merge for the signal that caused it. The
/// wait is bounded because that signal never arrives if its node fails and its sender gives up.
const SIGNAL_AFTER_MERGE: Span = Span::from_seconds(10);

impl AwakeCustomer {
    /// Whether the record is a live customer, rather than erased, frozen or merged into another.
    pub(super) fn is_customer(&self) -> bool {
        (self.living()).is_some_and(|known| known.linking.state == RecordState::Customer)
    }

    /// A copy of the pending record with up-to-date memberships. For `force`, see
    /// [`turn::Input::CatchUp`].
    pub(super) async fn caught_up(&mut self, force: bool) -> Result<CustomerState, Reply> {
        let mut record = self.record();
        let view = self.context.view();
        let audiences = &view.workspace_or_empty(&self.me.workspace).audiences;
        let may_be_behind =
            !audiences.is_current(&record.customer) || record.customer.audiences.due().is_some();
        if may_be_behind
            && self.is_customer()
            && let Response::Decision(draft) = Box::pin(self.catch_up(force)).await?
        {
            record.customer = draft.changes.customer;
        }
        Ok(record)
    }

    async fn catch_up(&mut self, force: bool) -> Result<Response, Reply> {
        let sent = Arc::new(Input::Audiences);
        let now = Moment::now(self.now());
        self.turn(&sent, turn::Input::CatchUp { force }, now).await
    }

    /// Handles [`Input::Audiences`].
    pub(super) async fn refresh_audiences(&mut self, sent: &Arc<Input>) -> Result<Response, Reply> {
        let is_merging = |k: &CustomerState| k.linking.is_frozen() || self.awaits_signal(k);
        if self.known.as_ref().is_some_and(is_merging) {
            return Err(Reply::Refused("the customer is being merged".into()));
        }
        if !self.is_customer() {
            return Ok(Response::unchanged());
        }
        // While timers are held after a restore, only update memberships. A signal that has yet to
        // be resent may undo a change or move a date.
        if self.context.view().sending.holds_timers() {
            return self.catch_up(true).await;
        }
        let error = match self.take_turn(sent, turn::Input::Audiences).await {
            Err(error @ Reply::Error(_)) => error,
            response => return response,
        };
        // A journey could not accept the notice of the membership change, and the retry may be
        // hours away. Store the memberships anyway, so that the audience sweep can move past this
        // record.
        self.let_executions_go();
        match self.catch_up(true).await? {
            Response::Reply(_) => Err(error),
            decision => Ok(decision),
        }
    }

    /// Whether a signal has just caused a merge but has not been decided itself yet. The signal may
    /// reverse the merge's membership changes, so journeys are not told of them until then.
    fn awaits_signal(&self, record: &CustomerState) -> bool {
        let now = self.now();
        record.customer.links.linked.iter().any(|link| {
            let LinkCause::Signal { source, id, .. } = &link.cause else {
                return false;
            };
            let hash = id_hash(self.me.hash, source, id);
            let may_be_forgotten = record.recent_overflowed && record.last_at > link.at;
            // Ignore links inherited from a merged customer: their signals went to that record.
            link.into == self.me.key
                && now < link.at.plus(SIGNAL_AFTER_MERGE)
                && !may_be_forgotten
                && record.recent.iter().all(|recent| recent.hash != hash)
        })
    }

    /// Re-evaluates the audiences of a record that a merge or unlink step has created or changed.
    /// The `Adopt` step is not handled here, because it merges the memberships itself.
    pub(super) fn after_link_step(&self, draft: &mut Draft) {
        let stored::cause::Cause::Link(stored::LinkStep { step: Some(step), .. }) = &draft.cause
        else {
            return;
        };
        let view = self.context.view();
        let audiences = &view.workspace_or_empty(&self.me.workspace).audiences;
        let after = draft.record.as_ref().filter(|_| !audiences.is_empty());
        let Some(after) = after.filter(|after| after.linking.state == RecordState::Customer) else {
            return;
        };
        // Initialise a new record's memberships here. It has no history to read, and the audience
        // sweep may already be past its hash.
        let is_blank = after.recent.is_empty()
            && after.expired.is_none()
            && after.customer.audiences.is_empty()
            && after.customer.attributes.is_empty()
            && after.customer.links.linked.is_empty();
        let customer = Arc::make_mut(&mut draft.changes.customer);
        if is_blank {
            audiences.begin(customer);
        } else if !matches!(step, link_step::Step::Unlink(_) | link_step::Step::Detach(_))
            || !audiences.is_current(customer)
        {
            return;
        }
        audiences.reevaluate(customer, Cause::Merge, draft.changes.moment.at);
    }
}
