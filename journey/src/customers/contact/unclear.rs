//! A "no" that may mean either "never asked" or "unsubscribed", as in Shopify's export.
//!
//! Such an answer leaves a known answer alone. Everyone else gets the state
//! [`ConsentState::NoConsent`], which stops their messages until any yes arrives, however old.

use super::consent::{UNSUBSCRIBED, unsubscribed_at};
use super::list_answers::{ListAnswer, PHONE};
use super::state::ConsentState;
use crate::customers::customer::Customer;
use crate::data::signal::Signal;
use crate::data::time::Time;
use crate::data::value::Value;
use std::sync::Arc;

/// The value of the attribute `unsubscribed` with which a signal gives this answer.
pub const UNCLEAR_FLAG: &str = "unclear";

/// The time of an entry on the suppression list that stands for this answer. It precedes every real
/// opt-out and all consent, so either replaces it.
pub const UNCLEAR_ENTRY_TIME: Time = Time(2);

pub(super) fn is_unclear_flag(name: &str, value: &Value) -> bool {
    name == UNSUBSCRIBED && matches!(value, Value::String(text) if text == UNCLEAR_FLAG)
}

pub(super) fn has_unclear_flag(signal: &Signal) -> bool {
    signal.attributes.get(UNSUBSCRIBED).is_some_and(|value| is_unclear_flag(UNSUBSCRIBED, value))
}

impl Customer {
    /// Whether the customer has subscribed, overall or to a topic, and has not been stopped since.
    pub fn has_said_yes(&self) -> bool {
        let mut topics = self.consent_record().topics.values();
        self.consent_state() == ConsentState::Subscribed
            || (unsubscribed_at(self).is_none()
                && topics.any(|evidence| evidence.state == ConsentState::Subscribed))
    }

    /// Whether a list or an application has reported that the customer agrees to text messages.
    pub fn has_said_yes_to_phone(&self) -> bool {
        self.consent_record().listed_since(PHONE, ListAnswer::Yes).is_some()
    }

    /// Whether an unclear answer would stop the customer's messages.
    pub fn has_no_answer(&self) -> bool {
        unsubscribed_at(self).is_none() && !self.has_said_yes()
    }

    /// Keeps an unlinked identifier's copy of `unsubscribed` from turning the missing answer of its
    /// `former` customer into an opt-out.
    pub fn inherit_missing_answer(&mut self, former: &Customer) {
        if let Some(evidence) = former.consent_record().overall.as_ref()
            && former.awaits_any_yes()
        {
            Arc::make_mut(self.consent.get_or_insert_default()).overall = Some(evidence.clone());
        }
    }

    /// Whether only a blank or unclear answer stops the customer's messages.
    pub fn awaits_any_yes(&self) -> bool {
        let overall = self.consent_record().overall.as_ref();
        unsubscribed_at(self).is_some()
            && self.opted_out_at().is_none()
            && overall.is_some_and(|evidence| evidence.state == ConsentState::NoConsent)
    }
}
