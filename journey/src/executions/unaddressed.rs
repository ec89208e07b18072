//! Messages to a customer who has no email address or phone number.
//!
//! That is normal, so such a message counts as skipped and raises no incident. It is still sent if
//! the address arrives within [`LATE_VALUE_WINDOW`]. Until then it is kept in
//! [`Execution::failed`], like any action that could not be rendered, so merges, migrations and
//! retries need no rules of their own. Afterwards the scheduler has it dropped, so that an ended
//! execution does not stay in memory.

use crate::data::time::Time;
use crate::executions::execution::{Execution, FailedAction};
use crate::language::action_kind::Destination;
use crate::language::compiled::{Action, Body};
use crate::language::expr::{EvalFailure, EvalSettings, Scope};
use crate::language::template::Template;
use crate::limits::LATE_VALUE_WINDOW;

/// The place in the timer input that ends the wait for an address.
pub const ADDRESS_WAIT_PLACE: &str = "address_wait";

/// The keys that name the recipient of a webhook or call. Keys such as `phone` are left out, because
/// they are just as often fields of a record, whose update must not be skipped quietly.
const RECIPIENT_KEYS: [&str; 3] = ["to", "recipient", "recipients"];

/// One of the customer's own addresses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AddressKind {
    Email,
    Phone,
}

impl AddressKind {
    fn field(self) -> &'static str {
        match self {
            AddressKind::Email => "email",
            AddressKind::Phone => "phone",
        }
    }

    pub(crate) fn skip_reason(self) -> &'static str {
        match self {
            AddressKind::Email => "no email address",
            AddressKind::Phone => "no phone number",
        }
    }

    fn is_read_by(self, recipient: &Template) -> bool {
        let mut paths = recipient.expressions().flat_map(|expression| expression.builtins());
        paths.any(|path| matches!(&path.0[..], [root, name, ..] if root == "customer" && name == self.field()))
    }
}

/// The address that the customer lacks, if that leaves a message without a recipient. Required
/// messages and email to staff never count, because someone must learn that they were not sent.
pub(crate) fn missing_address(
    action: &Action,
    base: &EvalSettings,
    scope: &Scope<'_>,
) -> Option<AddressKind> {
    if action.options.required || action.options.internal == Some(true) {
        return None;
    }

    let recipient = recipient_template(action)?;
    let is_missing = |kind: &AddressKind| {
        kind.is_read_by(recipient) && scope.customer.address(kind.field()).is_none()
    };
    let kind = [AddressKind::Email, AddressKind::Phone].into_iter().find(is_missing)?;

    // A fallback or another branch may supply the recipient, or lack a value of its own.
    let has_no_recipient = match recipient.render(base, scope) {
        Ok(to) if action.kind.has_destination(Destination::Relay) => !to.contains('@'),
        Ok(to) => !to.contains(|c| matches!(c, '@' | '1'..='9')),
        Err(EvalFailure::Unknown(paths)) => paths.contains(&format!("customer.{}", kind.field())),
        Err(EvalFailure::Error(_)) => true,
    };
    has_no_recipient.then_some(kind)
}

fn recipient_template(action: &Action) -> Option<&Template> {
    if action.kind.has_destination(Destination::Relay) {
        return action.to.as_ref();
    }
    let Body::Map(keys) = &action.body else { return None };
    let is_recipient = |key: &str| RECIPIENT_KEYS.iter().any(|name| name.eq_ignore_ascii_case(key));
    let (_, value) =
        keys.iter().find(|(key, _)| action.kind.can_be_message() && is_recipient(key))?;
    let values = match value {
        Body::List(items) => items.as_slice(),
        single => std::slice::from_ref(single),
    };
    match values {
        [Body::Text(template)] => Some(template),
        _ => None,
    }
}

impl FailedAction {
    /// Whether this is a skipped message that is kept in case its address arrives.
    pub fn awaits_address(&self) -> bool {
        self.unrendered.as_ref().is_some_and(|context| context.lacks_address)
    }

    /// When the message stops waiting for its address; `None` for a real failure.
    pub(crate) fn address_deadline(&self) -> Option<Time> {
        self.awaits_address().then(|| self.at.plus(LATE_VALUE_WINDOW))
    }
}

impl Execution {
    /// Whether a skipped message is kept in case its address arrives.
    pub fn awaits_address(&self) -> bool {
        self.failed.iter().any(FailedAction::awaits_address)
    }

    /// The failed actions that someone must retry or skip, oldest first.
    pub fn failures(&self) -> impl DoubleEndedIterator<Item = &FailedAction> + Clone {
        self.failed.iter().filter(|failed| !failed.awaits_address())
    }
}
