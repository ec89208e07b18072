//! Customers who exist only because someone typed their address into a public form, and the
//! messages that they may get.

use super::consent::{PREFERENCES_CHANGED_SIGNAL, SUBSCRIBED_SIGNAL};
use crate::customers::customer::{Attribute, Customer};
use crate::data::signal::{IMPORTED, Signal};
use crate::data::time::Time;
use crate::data::value::Value;
use crate::executions::execution::Execution;

/// The attribute that is true from when a form creates a customer until a signal
/// [confirms](confirms_sign_up) them.
const FORM_ONLY_ATTRIBUTE: &str = "only_from_form";

/// The `address_time` that marks a signal from a public form, where anyone can enter someone else's
/// address.
pub const UNVERIFIED_ADDRESS_TIME: Time = Time(-1);

fn is_marked_form_only(customer: &Customer) -> bool {
    let mark = customer.attributes.get(FORM_ONLY_ATTRIBUTE);
    mark.is_some_and(|mark| mark.value == Value::Bool(true))
}

/// Whether the customer is known only from a public form. A second identifier, as after a merge,
/// shows that an application knows them too.
fn is_unconfirmed(customer: &Customer) -> bool {
    is_marked_form_only(customer) && customer.identifiers.len() == 1
}

/// Whether to skip a message that is neither required nor internal. A customer who has not
/// confirmed their sign-up gets messages only from executions that the form started. `sender` is
/// the execution that would send it, or `None` before enrolment.
pub fn blocks_messages(customer: &Customer, sender: Option<&Execution>) -> bool {
    is_unconfirmed(customer) && !sender.is_some_and(Execution::is_from_form)
}

pub(crate) fn is_submission(signal: &Signal) -> bool {
    signal.address_time == Some(UNVERIFIED_ADDRESS_TIME)
}

/// Whether a signal confirms a sign-up, by giving consent or carrying profile data. Other signals
/// don't, because they may just be delivery or open events for the confirmation email.
fn confirms_sign_up(signal: &Signal) -> bool {
    match signal.kind.as_str() {
        SUBSCRIBED_SIGNAL | IMPORTED => true,
        PREFERENCES_CHANGED_SIGNAL => {
            matches!(signal.data.get("subscribed"), Some(Value::List(topics)) if !topics.is_empty())
        }
        _ => {
            signal.source != "sojourn"
                && (!signal.attributes.is_empty() || signal.identifiers.len() > 1)
        }
    }
}

/// The new value of the `only_from_form` attribute, if a signal changes it. Only the submission
/// that creates a customer sets it.
pub(crate) fn form_only_change(
    customer: &Customer,
    exists: bool,
    signal: &Signal,
    occurred: Time,
) -> Option<(String, Attribute)> {
    let is_form = is_submission(signal);
    let changes = if is_form {
        !exists && !confirms_sign_up(signal)
    } else {
        is_marked_form_only(customer) && confirms_sign_up(signal)
    };
    let value = Value::Bool(is_form);
    changes.then(|| (FORM_ONLY_ATTRIBUTE.to_owned(), Attribute { value, occurred }))
}
