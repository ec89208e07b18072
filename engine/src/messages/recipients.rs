//! Works out which addresses a message goes to, so that they can be looked up in the suppression
//! list.

use crate::catalog::View;
use crate::catalog::address::{Recipients, normalize};
use crate::catalog::consent::addresses_of;
use sojourn_email::address::parse_mailbox;
use sojourn_journey::customers::contact::EMAIL_CHANNEL;
use sojourn_journey::customers::contact::addressed::{LOCAL_DIGITS, rendered_recipients};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::executions::event::Action;
use sojourn_journey::language::action_kind::Destination;
use std::collections::BTreeSet;

/// The fields that may hold the recipient of a webhook or call that is known to be a message, in
/// lower case and without punctuation.
const RECIPIENT_FIELDS: [&str; 9] = [
    "to",
    "recipient",
    "recipients",
    "phone",
    "phonenumber",
    "mobile",
    "mobilenumber",
    "mobilephone",
    "msisdn",
];

/// The error for a recipient that looks like a phone number but cannot be parsed.
pub(crate) const UNREADABLE_PHONE_ERROR: &str = "the recipient is not a readable phone number, so it cannot be checked against the \
                                     suppression list; write it like +15005550101";

/// The action's recipient, if it calls an endpoint operation whose definition declares a
/// `recipient`.
pub(crate) fn declared_recipient(view: &View, workspace: &str, action: &Action) -> Option<String> {
    let definition = view.workspace(workspace)?.definitions.get(&action.to)?;
    if !action.kind.has_endpoint() || !definition.has_messages() {
        return None;
    }
    definition.prepare_call(action).ok()?.recipient()
}

/// Whether the action calls an endpoint that has an operation with a `recipient`.
pub(crate) fn has_message_operations(view: &View, workspace: &str, action: &Action) -> bool {
    let definition = view.workspace(workspace).and_then(|space| space.definitions.get(&action.to));
    action.kind.has_endpoint() && definition.is_some_and(|definition| definition.has_messages())
}

/// The normalised addresses that a message may reach.
///
/// # Errors
/// The recipient is a phone number that cannot be read, so nobody can tell whether its owner has
/// opted out.
pub fn addresses(
    view: &View,
    workspace: &str,
    customer: &Customer,
    action: &Action,
) -> Result<BTreeSet<String>, &'static str> {
    match action.kind.destination() {
        Destination::Relay => {
            let to = email_recipient(action).and_then(|to| normalize(&to).ok());
            Ok(to.into_iter().collect())
        }
        Destination::Endpoint | Destination::Worker => {
            let to = declared_recipient(view, workspace, action).map(|to| Recipients::read(&to));
            match to {
                Some(to) if to.is_damaged => Err(UNREADABLE_PHONE_ERROR),
                Some(to) if !to.addresses.is_empty() => {
                    let mut all = addresses_of(customer, "phone");
                    all.retain(|own| to.addresses.iter().any(|to| may_be_local_form(to, own)));
                    all.extend(to.addresses);
                    Ok(all)
                }
                // Include the customer's phone numbers, because the receiving system may look them
                // up itself.
                _ => Ok(&addresses_of(customer, "phone") | &addresses_in_body(action)),
            }
        }
        Destination::Person | Destination::Journeys | Destination::Log => Ok(BTreeSet::new()),
    }
}

/// Whether `to` may be the number `own` without its area code, or with a carrier's prefix.
fn may_be_local_form(to: &str, own: &str) -> bool {
    to.bytes().all(|b| b.is_ascii_digit())
        && own.ends_with(&to[to.len().saturating_sub(LOCAL_DIGITS)..])
}

/// The addresses in the recipient fields of a webhook's or call's body.
pub fn addresses_in_body(action: &Action) -> BTreeSet<String> {
    let body: serde_json::Map<_, _> = serde_json::from_slice(&action.body).unwrap_or_default();
    let is_recipient = |name: &str| {
        let name = name.to_ascii_lowercase().replace(['_', '-'], "");
        RECIPIENT_FIELDS.contains(&name.as_str())
    };
    let fields = body.iter().filter(|(name, _)| is_recipient(name));
    let texts = fields.map(|(_, value)| value.to_string()).chain(rendered_recipients(action));
    texts.flat_map(|text| Recipients::read(&text).addresses).collect()
}

/// The bare address that an email is sent to, if it has a valid one.
pub(crate) fn email_recipient(action: &Action) -> Option<String> {
    let mailbox = parse_mailbox("to", &action.to).ok()?;
    Some(mailbox.email.to_string())
}

/// The normalised address to which a customer's email goes, if it is valid.
pub(crate) fn email_address(customer: &Customer) -> Option<String> {
    let address = parse_mailbox("to", &customer.address(EMAIL_CHANNEL)?).ok()?.email;
    normalize(address.as_ref()).ok()
}
