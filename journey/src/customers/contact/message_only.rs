//! Customers who exist only because an application sent them a transactional email, such as an
//! invitation. That must not put anybody on a mailing list.

use super::EMAIL_CHANNEL;
use super::consent::opts_out;
use super::delivery_report::may_be_delivery_report;
use super::unconfirmed::{is_customer_activity, is_submission};
use crate::customers::customer::{Attribute, Customer};
use crate::customers::plan::Catalog;
use crate::data::signal::{IMPORTED, MESSAGE_REQUESTED, Signal};
use crate::data::time::Time;
use crate::data::value::Value;

/// The attribute that is true from when a message creates a customer until they do something that
/// would have created them anyway.
pub const MESSAGE_ONLY_ATTRIBUTE: &str = "only_from_message";

fn is_marked(customer: &Customer) -> bool {
    let mark = customer.attributes.get(MESSAGE_ONLY_ATTRIBUTE);
    mark.is_some_and(|mark| mark.value == Value::Bool(true))
}

/// Whether the customer is known only from transactional email. A second identifier, as after a
/// merge, shows that an application knows them too.
pub fn is_message_only(customer: &Customer) -> bool {
    is_marked(customer) && customer.identifiers.len() == 1
}

/// The new value of the attribute, if a signal changes it. A customer without an address of their
/// own needs none.
pub(crate) fn message_only_change(
    catalog: &dyn Catalog,
    customer: &Customer,
    exists: bool,
    signal: &Signal,
    occurred: Time,
) -> Option<(String, Attribute)> {
    let mark = |is_set, occurred| {
        (MESSAGE_ONLY_ATTRIBUTE.to_owned(), Attribute { value: Value::Bool(is_set), occurred })
    };
    if signal.kind == MESSAGE_REQUESTED {
        let creates_recipient = !exists && customer.address(EMAIL_CHANNEL).is_some();
        return creates_recipient.then(|| mark(true, occurred));
    }

    let marked = customer.attributes.get(MESSAGE_ONLY_ATTRIBUTE).filter(|_| is_marked(customer))?;
    // An order that was placed before its receipt may arrive after it, and must still win.
    let after_mark = Time(marked.occurred.0.saturating_add(1));
    shows_relationship(catalog, customer, signal).then(|| mark(false, occurred.max(after_mark)))
}

/// Whether a signal shows that the business knows this person. Reactions to the email do not, and
/// neither does a form. Consent lets broadcasts through by itself, and only those that it covers.
fn shows_relationship(catalog: &dyn Catalog, customer: &Customer, signal: &Signal) -> bool {
    if is_submission(signal) || opts_out(signal) {
        return false;
    }

    let has_profile = signal.source != "sojourn"
        && !signal.attributes.is_empty()
        && !may_be_delivery_report(&signal.kind);
    signal.kind == IMPORTED || has_profile || is_customer_activity(catalog, customer, signal)
}
