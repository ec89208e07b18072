//! Redirects inputs in a workspace that links identifiers: when this record is frozen or merged, or
//! a signal has identifiers that must be linked first.

use super::{AwakeCustomer, Fault};
use crate::linking::record::RecordState;
use crate::linking::route::Resolved;
use crate::linking::{Answer, MERGING, Routing, Step};
use crate::request::{Input, Reply, Request};
use sojourn_journey::customers::plan::Catalog;
use sojourn_journey::data::signal::Signal;
use sojourn_journey::feature::Feature;
use sojourn_journey::linking::Settings;
use std::sync::Arc;

impl AwakeCustomer {
    /// The reply that sends an input back to the router, or `None` if this record can decide it.
    pub(super) fn diversion(&self, input: &Input) -> Option<Reply> {
        match input {
            Input::Signal { signal, routing, .. } => self.divert_signal(signal, routing.as_deref()),
            Input::Audiences => None,
            _ => input.for_turn().and(self.elsewhere()).map(Reply::Link),
        }
    }

    /// Sends the reply from [`Self::diversion`], unless the request is a duplicate and gets its
    /// original receipt.
    pub(super) fn divert(&mut self, request: Request, reply: Reply) -> Result<(), Fault> {
        match (self.unless_repeated(request)?, &reply) {
            // Skip the leadership check. Even if a newer owner has created the record, a stale
            // reply is harmless: that owner validates the merge offer and the signal that follow.
            (Some(request), Reply::Link(Answer::Unlinked(_))) if self.known.is_none() => {
                request.reply(reply);
            }
            (Some(request), _) => self.answer(request, reply),
            (None, _) => {}
        }
        Ok(())
    }

    fn divert_signal(&self, signal: &Signal, routing: Option<&Routing>) -> Option<Reply> {
        let view = self.context.view();
        let workspace = view.workspace(&self.me.workspace);
        let settings = workspace.and_then(|workspace| workspace.identity());
        let Some(routing) = routing else {
            // A signal without routing comes from a node that does not have the identity settings
            // yet.
            let is_listed = settings.is_some_and(|s| s.rank(&self.me.key.name).is_some());
            return (is_listed || self.elsewhere().is_some()).then_some(MERGING);
        };
        let first = signal.identifiers.first();
        let is_listed = |s: &&Settings| first.is_some_and(|first| s.rank(&first.name).is_some());
        let Some(settings) = settings.filter(is_listed) else {
            return Some(Reply::Link(Answer::Busy));
        };
        if routing.receipt_only {
            return Some(Reply::Link(Answer::No));
        }
        if let Some(answer) = self.elsewhere() {
            return Some(Reply::Link(answer));
        }
        let known = self.known.as_ref();
        let owns = |i: &_| *i == self.me.key || known.is_some_and(|k| k.customer.owns(i));
        if signal.identifiers.iter().all(owns) {
            return None;
        }
        let Ok(Some(route)) = settings.route(&signal.identifiers) else {
            return Some(Reply::Link(Answer::Busy));
        };
        let conflicts = |i: &_| routing.conflicts.iter().any(|c| c.identifier == *i);
        let has_all = route.identifiers.iter().all(|i| owns(i) || conflicts(i));
        // The customer must own the claimed identifier, because the router treats a receipt as
        // proof of the merge, even if its settings differ from the owner's.
        let has_claimed = routing.claim.as_ref().is_none_or(|c| owns(&c.identifier));
        (!has_all || !has_claimed).then(|| Reply::Link(Answer::Unlinked(self.for_claims())))
    }

    /// The state that a router needs to link new identifiers by a [claim](crate::linking::claim),
    /// or `None` if it must use the full merge protocol.
    fn for_claims(&self) -> Option<Resolved> {
        let resolved = self.resolved();
        // Report only a committed revision. A stale revision merely gets the claim declined, but an
        // uncommitted number could later be reused by a different step.
        let is_committed = resolved.revision == 0 || self.is_applied().unwrap_or(false);
        (is_committed && self.context.has(Feature::Claims)).then_some(resolved)
    }

    /// The offer that arrives with a signal, if its router has [claimed](crate::linking::claim) an
    /// identifier.
    pub(super) fn offer_with(&self, input: &Input) -> Option<Arc<Input>> {
        let Input::Signal { signal, routing, .. } = input else {
            return None;
        };
        let claim = routing.as_ref()?.claim.as_ref()?;
        let offer = Step::Offer(claim.offer(&self.me.key, signal));
        Some(Arc::new(Input::Link(Box::new(offer))))
    }

    /// The answer of a record that is frozen or merged into another; `None` for a live customer.
    pub(super) fn elsewhere(&self) -> Option<Answer> {
        match &self.known.as_ref()?.linking.state {
            RecordState::Customer => None,
            RecordState::Frozen(_) => Some(Answer::Busy),
            RecordState::Pointer { to, .. } => Some(Answer::Pointer(to.clone())),
        }
    }
}
