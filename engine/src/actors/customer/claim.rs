//! A customer's part in linking an identifier that has no record. See [`crate::linking::claim`].

use super::{AwakeCustomer, Fault};
use crate::linking::Step;
use crate::linking::route::Resolved;
use crate::request::Input;
use sojourn_journey::feature::Feature;
use std::sync::Arc;

impl AwakeCustomer {
    /// The state for which a router may claim identifiers, or `None` if it must merge them in the general way.
    pub(super) fn for_claims(&self) -> Option<Resolved> {
        let resolved = self.resolved();
        // A revision that is out of date only gets a claim declined. One that was never committed could be reached later
        // by a different step.
        let is_committed = resolved.revision == 0 || self.is_applied().unwrap_or(false);
        (is_committed && self.context.has(Feature::Claims)).then_some(resolved)
    }

    /// The offer that arrives with a signal, if its router has claimed an identifier for this customer.
    pub(super) fn offer_with(&self, input: &Input) -> Option<Box<Step>> {
        let Input::Signal {
            signal,
            routing: Some(routing),
            ..
        } = input
        else {
            return None;
        };
        let offer = routing.claim.as_ref()?.offer(&self.me.key, signal);
        Some(Box::new(Step::Offer(offer)))
    }

    /// Handles an offer as if it had arrived just before the current request, so that the two usually share a log entry.
    pub(super) async fn take_offer(&mut self, offer: Box<Step>) -> Result<(), Fault> {
        let input = Arc::new(Input::Link(offer));
        if self.context.env.clock.has_lapsed() {
            Box::pin(super::time::until_confirmed(&self.context.env.clock)).await;
        }
        let is_ready = match self.behind_before(&input) {
            Some(audiences) => Box::pin(self.catch_up_with(&audiences)).await.is_ok(),
            None => true,
        };
        // The router sends the offer again unless the signal's receipt shows that it was adopted.
        if is_ready && let Input::Link(step) = &*input {
            let (request, _) = self.own_request(input.clone());
            self.link_step(request, step).await?;
        }
        self.undo_catching_up();
        Ok(())
    }
}
