//! Recognises a webhook or call whose recipient is the customer, and which is therefore a message
//! wherever it goes.
//!
//! Many requests carry an address only as data: a CRM's contact, a ticket's requester, a parcel's
//! label. An opt-out must not stop those, so only the fields that name a recipient count.

use super::consent::addresses;
use super::message::action_at;
use super::reader::{is_own_address, reads_own_address};
use crate::customers::customer::Customer;
use crate::customers::plan::Catalog;
use crate::data::value::Value;
use crate::executions::event;
use crate::executions::execution::Execution;
use crate::feature::Feature;
use crate::language::action_kind::{ActionKind, Destination};
use crate::language::compiled::{Action, Body};
use crate::language::document::{Node, NodeKind};
use crate::language::lint::templates;

// These lists of field names are in lower case and without punctuation.

/// The fields that name a recipient.
const RECIPIENT_FIELDS: &str = "to recipient recipients tonumber tophone toemail toaddresses recipientphone recipientemail dst";
/// The fields in which providers wrap a message or its recipients.
const ENVELOPE_FIELDS: &str =
    "message messages sms personalizations destination destinations data payload params";
/// The fields that hold a phone number, which may be a recipient or a part of a record.
const PHONE_FIELDS: &str =
    "phone phonenumber number mobile mobiles mobilenumber mobilephone msisdn";
/// The same for an email address.
const EMAIL_FIELDS: &str = "email emailaddress";
/// The fields that make a phone number beside them a recipient, unless there is an email address too.
const TEXT_FIELDS: &str = "text msg sms template templateid";
/// The same, unless there is a name too. A lead or a request to call back has these as well.
const VAGUE_TEXT_FIELDS: &str = "message body content";
/// The fields that make an email address beside them a recipient. A ticket has an address and a text
/// too, so a text is not enough.
const EMAIL_CONTENT_FIELDS: &str = "html template templateid";
const NAME_FIELDS: &str = "firstname lastname";
/// The fields that a recipient may have besides its address.
const RECIPIENT_DETAIL_FIELDS: &str = "name type";

/// How many trailing digits of a phone number stay the same, with or without area codes and
/// prefixes.
pub const LOCAL_DIGITS: usize = 7;

/// A request's body as it is written, compiled or rendered.
pub(crate) trait Tree: Sized {
    /// The entries of a map; empty for anything else.
    fn fields(&self) -> Vec<(&str, &Self)>;
    fn items(&self) -> Option<&[Self]>;
}

impl Tree for Node {
    fn fields(&self) -> Vec<(&str, &Node)> {
        let NodeKind::Map(fields) = &self.kind else { return Vec::new() };
        fields.iter().map(|(key, value)| (key.name.as_str(), value)).collect()
    }

    fn items(&self) -> Option<&[Node]> {
        if let NodeKind::List(items) = &self.kind { Some(items) } else { None }
    }
}

impl Tree for Body {
    fn fields(&self) -> Vec<(&str, &Body)> {
        let Body::Map(fields) = self else { return Vec::new() };
        fields.iter().map(|(name, value)| (name.as_str(), value)).collect()
    }

    fn items(&self) -> Option<&[Body]> {
        if let Body::List(items) = self { Some(items) } else { None }
    }
}

impl Tree for Value {
    fn fields(&self) -> Vec<(&str, &Value)> {
        let Value::Map(fields) = self else { return Vec::new() };
        fields.iter().map(|(name, value)| (name.as_str(), value)).collect()
    }

    fn items(&self) -> Option<&[Value]> {
        if let Value::List(items) = self { Some(items) } else { None }
    }
}

fn is_listed(list: &str, name: &str) -> bool {
    let letters = || name.bytes().filter(u8::is_ascii_alphanumeric).map(|b| b.to_ascii_lowercase());
    list.split(' ').any(|listed| listed.bytes().eq(letters()))
}

/// The values that name the recipients of a message, or of each in a list.
fn recipient_values<T: Tree>(body: &T) -> Vec<&T> {
    match body.items() {
        Some(messages) => messages.iter().flat_map(recipient_values).collect(),
        None => recipients_among(&body.fields()),
    }
}

fn recipients_among<'a, T: Tree>(fields: &[(&str, &'a T)]) -> Vec<&'a T> {
    let has = |list| fields.iter().any(|(name, _)| is_listed(list, name));
    let is_text_message = || {
        (has(TEXT_FIELDS) || (has(VAGUE_TEXT_FIELDS) && !has(NAME_FIELDS))) && !has(EMAIL_FIELDS)
    };

    let mut found = Vec::new();
    for &(name, value) in fields {
        let is_recipient = is_listed(RECIPIENT_FIELDS, name)
            || (is_listed(PHONE_FIELDS, name) && is_text_message())
            || (is_listed(EMAIL_FIELDS, name) && has(EMAIL_CONTENT_FIELDS));
        if is_recipient {
            found.extend(address_values(value));
        } else if is_listed(ENVELOPE_FIELDS, name) {
            found.extend(recipient_values(value));
        }
    }
    found
}

/// The addresses in a recipient field. A map with other details, such as a street, has none.
fn address_values<T: Tree>(recipient: &T) -> Vec<&T> {
    if let Some(all) = recipient.items() {
        return all.iter().flat_map(address_values).collect();
    }

    let mut fields = recipient.fields();
    if fields.is_empty() {
        return vec![recipient];
    }
    fields.retain(|(name, _)| !is_listed(RECIPIENT_DETAIL_FIELDS, name));
    match fields[..] {
        [(name, address)] if is_listed(PHONE_FIELDS, name) || is_listed(EMAIL_FIELDS, name) => {
            vec![address]
        }
        _ => Vec::new(),
    }
}

fn is_request(kind: ActionKind) -> bool {
    kind.can_be_message() && !kind.has_destination(Destination::Relay)
}

/// The texts in the recipient fields of a rendered webhook or call.
pub fn rendered_recipients(action: &event::Action) -> Vec<String> {
    let body = Value::from_json(&action.body).unwrap_or(Value::Null);
    recipient_values(&body).into_iter().map(Value::to_text).collect()
}

/// Whether a message may go to a phone, because it does not name only email addresses.
pub(super) fn may_reach_phone(action: &event::Action) -> bool {
    if !is_request(action.kind) {
        return false;
    }
    let recipients = rendered_recipients(action);
    // WhatsApp and gateways write a number like an email address.
    let is_email = |to: &String| {
        to.split_once('@').is_some_and(|(local, _)| local.contains(char::is_alphabetic))
    };
    recipients.is_empty() || !recipients.iter().all(is_email)
}

/// Whether a webhook or call is written to go to the customer's own address.
pub fn is_written_to_customer(defined: &Action) -> bool {
    let is_own = |value: &Body| matches!(value, Body::Text(to) if reads_own_address(&to.source));
    is_request(defined.kind) && recipient_values(&defined.body).into_iter().any(is_own)
}

/// Like [`is_written_to_customer`], for the fields of a body that has not been compiled.
pub(crate) fn are_fields_written_to_customer(fields: &[(&str, &Node)]) -> bool {
    let is_own = |node: &Node| matches!(&node.kind, NodeKind::Text(to) if reads_own_address(to));
    recipients_among(fields).into_iter().any(is_own)
}

/// Whether a cluster at `level` treats one of an execution's webhooks or calls as a message because
/// of its recipient.
pub fn is_addressed_to_customer(
    catalog: &dyn Catalog,
    (customer, execution): (&Customer, &Execution),
    action: &event::Action,
    level: u32,
) -> bool {
    if !is_request(action.kind) || !Feature::WebhookMessages.is_available_at(level) {
        return false;
    }

    let version = catalog.version(&execution.journey, execution.version_of(action));
    match version.as_deref().and_then(|version| action_at(version, &action.place)) {
        Some(defined) => is_message_to(customer, defined, Some(action)),
        None => has_own_recipient(customer, action),
    }
}

/// Whether a webhook or call goes to this customer, by its definition or by its `rendered` body.
pub fn is_message_to(
    customer: &Customer,
    defined: &Action,
    rendered: Option<&event::Action>,
) -> bool {
    // Most requests have no recipient, and their bodies need not be parsed.
    let may_have_recipient = || {
        !recipient_values(&defined.body).is_empty()
            || templates(defined).iter().any(|text| text.has_json())
    };
    is_written_to_customer(defined)
        || rendered.is_some_and(|action| {
            is_request(action.kind) && may_have_recipient() && has_own_recipient(customer, action)
        })
}

fn has_own_recipient(customer: &Customer, action: &event::Action) -> bool {
    let phones = addresses(customer, "phone");
    rendered_recipients(action).iter().any(|to| {
        let is_own_email = to.contains('@') && is_own_address(to, customer);
        let digits = local_digits(to);
        is_own_email || (digits.is_some() && phones.iter().any(|own| local_digits(own) == digits))
    })
}

fn local_digits(phone: &str) -> Option<Vec<u8>> {
    let digits = Vec::from_iter(phone.bytes().rev().filter(u8::is_ascii_digit).take(LOCAL_DIGITS));
    (digits.len() == LOCAL_DIGITS).then_some(digits)
}
