//! Recognises signals, such as bounces and opt-outs, that can arrive after an erasure and must not
//! recreate the customer.

use crate::convert::reason::has_note;
use crate::request::Reply;
use sojourn_journey::customers::address::ADDRESS_NAMES;
use sojourn_journey::customers::contact::consent::{self, UNSUBSCRIBED};
use sojourn_journey::data::reason::NoteCode;
use sojourn_journey::data::signal::Signal;

/// The cause with which a signal from before an erasure is refused.
pub const ERASED_REFUSAL_CAUSE: &str = "erased";
pub use sojourn_journey::customers::contact::delivery_report::is_delivery_report;

/// Whether a signal opts out and sets no other attributes, apart from addresses.
pub fn only_opts_out(signal: &Signal) -> bool {
    let is_needed = |name: &String| {
        name.eq_ignore_ascii_case(UNSUBSCRIBED) || ADDRESS_NAMES.contains(&name.as_str())
    };
    consent::opts_out(signal) && signal.attributes.keys().all(is_needed)
}

/// The email addresses and phone numbers that a signal gives for its customer.
pub fn addresses(signal: &Signal) -> Vec<String> {
    let identifiers =
        signal.identifiers.iter().filter(|i| ADDRESS_NAMES.contains(&i.name.as_str()));
    let attributes = ADDRESS_NAMES.iter().filter_map(|name| signal.attributes.get(*name));
    // The signal of an unsubscribe link names the address that received it.
    let to = signal.data.get("to").filter(|_| signal.kind == consent::UNSUBSCRIBED_SIGNAL);
    let others = attributes.chain(to).map(|value| value.to_text());
    identifiers.map(|i| i.value.clone()).chain(others).collect()
}

/// Whether a signal left no record because its customer has been erased.
pub fn is_customer_erased(reply: &Reply) -> bool {
    match reply {
        Reply::Error(error) => error.cause == ERASED_REFUSAL_CAUSE,
        Reply::Receipt(receipt) => has_note(receipt, &NoteCode::NotRecorded),
        _ => false,
    }
}
