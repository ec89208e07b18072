//! Marks customers who exist only because someone typed their address into a public form.

use super::consent::{CHANGED_SIGNAL, SUBSCRIBED_SIGNAL, UNSUBSCRIBED};
use crate::customer::{Attribute, Customer};
use crate::signal::{IMPORTED, Signal};
use crate::time::Time;
use crate::value::Value;

/// The attribute that is true from the submission that creates a customer until something vouches for them.
const ATTRIBUTE: &str = "only_from_form";

/// The `address_time` of a form's signal: the address may never have been the sender's.
pub const UNVERIFIED: Time = Time(-1);

fn is_marked(customer: &Customer) -> bool {
    let mark = customer.attributes.get(ATTRIBUTE);
    mark.is_some_and(|mark| mark.value == Value::Bool(true))
}

/// Whether the customer is known only from a public form. A second identifier, as after a merge, shows that an application knows them too.
pub(crate) fn is_unconfirmed(customer: &Customer) -> bool {
    is_marked(customer) && customer.identifiers.len() == 1
}

/// Whether a signal confirms the customer, by giving consent or carrying profile data. Other signals don't, because they may only
/// report on the confirmation email.
fn vouches(signal: &Signal) -> bool {
    match signal.kind.as_str() {
        SUBSCRIBED_SIGNAL | IMPORTED => true,
        CHANGED_SIGNAL => {
            matches!(signal.data.get("subscribed"), Some(Value::List(topics)) if !topics.is_empty())
        }
        _ => {
            signal.source != "sojourn"
                && (!signal.attributes.is_empty() || signal.identifiers.len() > 1)
        }
    }
}

/// Whether a record says nothing about its person, because it is new or takes the place of an erased one.
fn is_blank(customer: &Customer) -> bool {
    customer.identifiers.len() == 1
        && customer.attributes.keys().all(|name| name == UNSUBSCRIBED)
        && customer.runs.is_empty()
        && customer.broadcasts.is_none()
        && customer.early.is_empty()
        && customer.waiting.is_empty()
        && customer.activity.signals.is_empty()
        && customer.activity.filtered.is_empty()
        && customer.audiences.record().tallies.is_empty()
}

/// The new value of the `only_from_form` attribute, if a signal changes it.
pub(crate) fn mark(
    customer: &Customer,
    signal: &Signal,
    occurred: Time,
) -> Option<(String, Attribute)> {
    let is_form = signal.address_time == Some(UNVERIFIED);
    let changes = if is_form {
        is_blank(customer) && !vouches(signal)
    } else {
        is_marked(customer) && vouches(signal)
    };
    let value = Value::Bool(is_form);
    changes.then(|| (ATTRIBUTE.to_owned(), Attribute { value, occurred }))
}
