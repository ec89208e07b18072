//! Recognises an opt-out that a hook has received for an application's ID, and that no address has
//! been found for. Its person may still get messages as another customer.
//!
//! The ID's own record keeps the opt-out, so nothing else is stored. It is resolved when that record
//! gets an address, is merged or erased, or is marked with [`MATCHED_ATTRIBUTE`].
//!
//! An opt-out of text messages is kept in [`PHONE_OPT_OUT_ATTRIBUTE`], and covers any number that the
//! record gets later.

use super::state::{ConsentSource, ConsentState};
use crate::customers::address::ADDRESS_NAMES;
use crate::customers::customer::Customer;
use crate::data::value::Value;

/// The attribute that is true once a hook has suppressed an address that the record itself lacks.
pub const MATCHED_ATTRIBUTE: &str = "opt_out_matched";
/// The type of the signal that sets [`MATCHED_ATTRIBUTE`].
pub const MATCHED_SIGNAL: &str = "email.opt_out.matched";
/// The attribute that is true while an opt-out of text messages stands for which there was no number.
pub const PHONE_OPT_OUT_ATTRIBUTE: &str = "phone_opted_out";
/// The type of the signal that sets or clears [`PHONE_OPT_OUT_ATTRIBUTE`].
pub const PHONE_CONSENT_SIGNAL: &str = "phone.consent.changed";
/// The source of a hook's own signals is this prefix and the hook's name.
pub const HOOK_SOURCE_PREFIX: &str = "hook-";

impl Customer {
    /// Whether the customer opted out of text messages before their number was known.
    pub(super) fn has_phone_opt_out(&self) -> bool {
        self.is_marked(PHONE_OPT_OUT_ATTRIBUTE)
    }

    fn is_marked(&self, attribute: &str) -> bool {
        self.attributes.get(attribute).is_some_and(|mark| mark.value == Value::Bool(true))
    }

    /// The name of the hook that opted this customer out, if no address has been found for them.
    pub fn hook_with_unmatched_opt_out(&self) -> Option<&str> {
        let evidence = self.consent_record().overall.as_ref()?;
        if evidence.state != ConsentState::OptedOut || evidence.source != ConsentSource::Signal {
            return None;
        }

        let hook = evidence.actor.strip_prefix(HOOK_SOURCE_PREFIX)?;
        let is_matched = self.is_marked(MATCHED_ATTRIBUTE)
            || ADDRESS_NAMES.iter().any(|name| self.address(name).is_some());
        (!is_matched && self.opted_out_at().is_some()).then_some(hook)
    }
}
