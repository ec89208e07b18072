//! Hides what senders wrote from callers who may manage hooks but not view customer data.

use super::deliveries::DeliveryOutcome;
use sojourn_proto::v1::{Delivery, KeptHookEvent};

/// Replaces a message, which can quote any value of its event.
pub(super) const HIDDEN_DETAILS_MESSAGE: &str = "the details need the permission signals.read";

/// Leaves a delivery's time, status and outcomes.
pub(super) fn redact_delivery(delivery: &mut Delivery) {
    // These summaries quote nothing, and are needed to set up a hook.
    let plain = [
        DeliveryOutcome::Accepted,
        DeliveryOutcome::Unused,
        DeliveryOutcome::Duplicate,
        DeliveryOutcome::Handshake,
        DeliveryOutcome::Unauthorized,
        DeliveryOutcome::RateLimited,
        DeliveryOutcome::Unavailable,
    ];
    if let [only] = &delivery.counts[..]
        && only.count == 1
        && !plain.iter().any(|outcome| outcome.name() == only.outcome)
    {
        delivery.said = format!("{}: {HIDDEN_DETAILS_MESSAGE}", only.outcome);
    }
    delivery.customer.clear();
    delivery.body.clear();
    for event in &mut delivery.events {
        HIDDEN_DETAILS_MESSAGE.clone_into(&mut event.message);
        event.customer.clear();
        event.excerpt.clear();
    }
}

/// Leaves a kept event's time and count.
pub(super) fn redact_event(event: &mut KeptHookEvent) {
    HIDDEN_DETAILS_MESSAGE.clone_into(&mut event.reason);
    event.excerpt.clear();
}
