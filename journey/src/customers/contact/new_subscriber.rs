//! Recognises the moment at which a customer becomes a subscriber.
//!
//! Signals of many types can record consent: a form's confirmation, `email.subscribed`, or an order
//! that a hook delivers. An entry rule on [`NEW_SUBSCRIBER_TRIGGER`] matches whichever did.

use super::consent::{RESUBSCRIBED_AT, UNSUBSCRIBED};
use super::state::{ConsentSource, ConsentState};
use super::unconfirmed::ENROLMENT_SOURCE;
use crate::customers::audience::is_recent;
use crate::customers::customer::{Customer, CustomerChange};
use crate::customers::notice::is_internal;
use crate::data::signal::Signal;
use crate::data::time::Time;

/// The type that an entry rule names to start when someone becomes a subscriber.
pub const NEW_SUBSCRIBER_TRIGGER: &str = "email.subscription.started";

/// Whether a live signal's `change` touches the consent of someone who has not had their welcome.
pub(crate) fn may_subscribe(before: &Customer, signal: &Signal, change: &CustomerChange) -> bool {
    (change.consent.is_some() || change.attributes.contains_key(RESUBSCRIBED_AT))
        && !signal.history
        && !is_internal(&signal.kind)
        && signal.source != ENROLMENT_SOURCE
        && (before.consent_state() != ConsentState::Subscribed || has_undated_consent(before))
}

/// Whether the customer is a subscriber only by a tick that may have repeated old consent. Its
/// application can still report that the consent is new.
fn has_undated_consent(customer: &Customer) -> bool {
    let tick = customer.consent_record().overall.as_ref();
    let tick = tick.filter(|e| e.source == ConsentSource::Signal && e.single_opt_in);
    let flag = customer.attributes.get(UNSUBSCRIBED);
    tick.zip(flag).is_some_and(|(tick, flag)| !is_recent(tick.at, flag.occurred))
}

/// The customer `before` a signal, as they would have been had the old consent in its `change` been
/// known.
pub(crate) fn with_old_consent(before: &Customer, change: &CustomerChange) -> Customer {
    let flag = change.attributes.get_key_value(UNSUBSCRIBED);
    let mut customer = before.clone();
    customer.apply(&CustomerChange {
        identifiers: change.identifiers.clone(),
        attributes: flag.map(|(name, flag)| (name.clone(), flag.clone())).into_iter().collect(),
        consent: change.consent.clone(),
        ..CustomerChange::default()
    });
    customer
}

/// Whether the customer has just subscribed. An application may report consent that is years old.
pub(crate) fn has_new_consent(after: &Customer, now: Time) -> bool {
    after.consent_evidence().is_some_and(|evidence| {
        evidence.state == ConsentState::Subscribed
            && evidence.source != ConsentSource::Import
            && is_recent(evidence.at, now)
    })
}

/// The signal as entry rules on [`NEW_SUBSCRIBER_TRIGGER`] see it.
pub(crate) fn as_trigger(signal: &Signal) -> Signal {
    Signal { kind: NEW_SUBSCRIBER_TRIGGER.to_owned(), ..signal.clone() }
}
