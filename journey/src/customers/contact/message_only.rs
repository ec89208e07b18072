//! Customers who exist only because an application sent them a transactional email, such as an
//! invitation. That must not put anybody on a mailing list.

use super::EMAIL_CHANNEL;
use super::consent::opts_out;
use super::delivery_report::may_be_delivery_report;
use super::state::ConsentState;
use super::unconfirmed::{is_customer_activity, is_submission};
use crate::customers::broadcast::broadcast_of_journey;
use crate::customers::customer::{Attribute, Customer};
use crate::customers::plan::Catalog;
use crate::data::signal::{IMPORTED, MESSAGE_REQUESTED, Signal};
use crate::data::time::Time;
use crate::data::value::Value;
use crate::executions::execution::Execution;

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

/// Whether to skip a journey's message that is neither required nor internal, as after a join of an
/// audience. A form's journeys may still answer, and broadcasts have [their own
/// rule](super::permission). `sender` is the execution that would send it, if there is one yet.
pub fn blocks_journey_messages(customer: &Customer, sender: Option<&Execution>) -> bool {
    if !is_message_only(customer) {
        return false;
    }

    let is_exempt = sender.is_some_and(|execution| {
        execution.is_from_form() || broadcast_of_journey(&execution.journey).is_some()
    });
    let mut topics = customer.consent_record().topics.values();
    let has_subscribed = customer.consent_state() == ConsentState::Subscribed
        || topics.any(|evidence| evidence.state == ConsentState::Subscribed);
    !is_exempt && !has_subscribed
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
    let joins_account = signal.member_of.iter().any(|stated| !stated.left);
    signal.kind == IMPORTED
        || has_profile
        || joins_account
        || is_customer_activity(catalog, customer, signal)
}
