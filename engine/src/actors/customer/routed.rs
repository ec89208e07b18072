//! Redirects inputs in a workspace that links identifiers: when this record is frozen or merged, or
//! a signal has identifiers that must be linked first.

use super::state::PendingState;
use crate::linking::MERGE_IN_PROGRESS;
use crate::request::linking::{Answer, ResolvedCustomer, Routing};
use crate::request::{CustomerInput, MergeStep, Reply};
use sojourn_journey::customers::plan::Catalog;
use sojourn_journey::data::signal::Signal;
use sojourn_journey::linking::Settings;
use std::sync::Arc;

/// The reply that sends an input back to the router, or `None` if this record can decide it.
pub(super) fn redirection(state: &PendingState, input: &CustomerInput) -> Option<Reply> {
    match input {
        CustomerInput::Signal { signal, routing, .. } => {
            signal_redirection(state, signal, routing.as_deref())
        }
        CustomerInput::Audiences => None,
        _ => input.to_turn_input().and(state.answer_if_frozen_or_merged()).map(Reply::Link),
    }
}

fn signal_redirection(
    state: &PendingState,
    signal: &Signal,
    routing: Option<&Routing>,
) -> Option<Reply> {
    let view = state.context.view();
    let workspace = view.workspace(&state.customer_key.workspace);
    let settings = workspace.and_then(|workspace| workspace.identity());
    let Some(routing) = routing else {
        // A signal without routing comes from a node that does not have the identity settings
        // yet.
        let is_listed = settings.is_some_and(|s| s.rank(&state.customer_key.key.name).is_some());
        return (is_listed || state.answer_if_frozen_or_merged().is_some())
            .then_some(MERGE_IN_PROGRESS);
    };

    let first = signal.identifiers.first();
    let is_listed = |s: &&Settings| first.is_some_and(|first| s.rank(&first.name).is_some());
    let Some(settings) = settings.filter(is_listed) else {
        return Some(Reply::Link(Answer::Busy));
    };
    if routing.receipt_only {
        return Some(Reply::Link(Answer::No));
    }
    if let Some(answer) = state.answer_if_frozen_or_merged() {
        return Some(Reply::Link(answer));
    }

    let known = state.record.as_ref();
    let owns = |i: &_| *i == state.customer_key.key || known.is_some_and(|k| k.customer.owns(i));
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
    (!has_all || !has_claimed)
        .then(|| Reply::Link(Answer::Unlinked(state_for_identifier_claims(state))))
}

/// The state that a router needs to link new identifiers by a [claim](crate::linking::claim),
/// or `None` if it must use the full merge protocol.
fn state_for_identifier_claims(state: &PendingState) -> Option<ResolvedCustomer> {
    let resolved = state.routing_snapshot();
    // Report only a committed revision. A stale revision merely gets the claim declined, but an
    // uncommitted number could later be reused by a different step.
    let is_committed = resolved.revision == 0 || state.all_decisions_applied().unwrap_or(false);
    is_committed.then_some(resolved)
}

/// The offer that arrives with a signal, if its router has [claimed](crate::linking::claim) an
/// identifier.
pub(super) fn attached_merge_offer(
    state: &PendingState,
    input: &CustomerInput,
) -> Option<Arc<CustomerInput>> {
    let CustomerInput::Signal { signal, routing, .. } = input else {
        return None;
    };
    let claim = routing.as_ref()?.claim.as_ref()?;
    let offer = MergeStep::Offer(claim.offer(&state.customer_key.key, signal));
    Some(Arc::new(offer.into()))
}
