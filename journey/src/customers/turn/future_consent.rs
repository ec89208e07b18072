//! Keeps consent that a wrong clock dated in the future from overriding the opt-outs that follow
//! it.

use super::Changes;
use crate::customers::contact::consent::{self, RESUBSCRIBED_AT, UNKNOWN_CONSENT_TIME};
use crate::customers::customer::Customer;
use crate::data::signal::Signal;
use crate::data::time::Time;
use std::sync::Arc;

/// The clock of the node that runs a turn. The time of turns never decreases, so it stays ahead of
/// this clock after a wrong clock has been set back.
pub trait NodeClock {
    fn now(&self) -> Time;

    /// Whether a recorded time is certainly still to come.
    fn is_future(&self, recorded: Time) -> bool;
}

/// The time of a customer's consent, if that is in the future.
pub fn future_consent_time(customer: &Customer, clock: &dyn NodeClock) -> Option<Time> {
    consent::resubscribed_at(customer).filter(|at| clock.is_future(*at))
}

/// The time that a live opt-out takes if the customer's consent is still dated in the future. It is
/// the time of that consent, because an opt-out wins ties.
#[inline]
pub fn opt_out_time_for_future_consent(
    customer: &Customer,
    signal: &Signal,
    clock: &dyn NodeClock,
) -> Option<Time> {
    if signal.history || signal.time.is_none() || !consent::opts_out(signal) {
        return None;
    }
    future_consent_time(customer, clock)
}

/// Dates new consent by the node's clock if the turn's time is in the future. If so, returns the
/// record as it was before.
pub(super) fn redate_new_consent_if_future(
    changes: &mut Changes,
    clock: &dyn NodeClock,
) -> Option<Arc<Customer>> {
    let given = changes.change.attributes.get_mut(RESUBSCRIBED_AT)?;
    future_consent_time(&changes.customer, clock)?;

    let before = changes.customer.clone();
    let now = clock.now();
    *given = consent::consent_time_range(now, now);
    let attributes = &mut Arc::make_mut(&mut changes.customer).attributes;
    attributes.insert(RESUBSCRIBED_AT.to_owned(), given.clone());
    Some(before)
}

/// Gives future-dated consent in a merged customer an unknown time. The history that could provide
/// a better estimate may be on another shard.
pub fn backdate_merged_consent_if_future(customer: &mut Customer, clock: &dyn NodeClock) {
    if future_consent_time(customer, clock).is_some() {
        let dated = consent::consent_time_range(UNKNOWN_CONSENT_TIME, clock.now());
        customer.attributes.insert(RESUBSCRIBED_AT.to_owned(), dated);
    }
}
