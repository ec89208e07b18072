//! The opt-outs, complaints and bounces in a request. They are read separately from its signals, so
//! that they survive whatever stops a signal.

use sojourn_journey::customers::contact::consent;
use sojourn_journey::data::signal::Signal;
use sojourn_journey::data::value::Value;
use sojourn_proto::v1;
use std::collections::BTreeMap;
use std::fmt;

/// The length of the local part of Sojourn's `Message-ID`s.
const MESSAGE_ID_DIGITS: usize = 32;
/// The maximum number of `Message-ID`s kept for one opt-out.
const MAX_MESSAGE_IDS: usize = 4;

/// Why someone must not be contacted, or why one message did not reach them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Reason {
    /// They opted out.
    #[default]
    Unsubscribed,
    /// Their address does not exist.
    HardBounce,
    /// They reported a message as spam.
    Complaint,
    /// They had their data deleted in the other application. This is an opt-out that must store no
    /// personal data.
    Deleted,
    /// Their mailbox or its server could not take a message, and the provider has given up.
    SoftBounce,
    /// Their server refused a message because of its sender or content.
    Blocked,
    /// The provider did not try to deliver a message.
    Dropped,
}

impl Reason {
    /// The values of `suppress.reason`.
    pub(super) const SUPPRESSION_REASONS: [Reason; 4] =
        [Reason::Unsubscribed, Reason::HardBounce, Reason::Complaint, Reason::Deleted];
    /// The values of `delivery.failure`.
    pub(super) const FAILURE_REASONS: [Reason; 3] =
        [Reason::SoftBounce, Reason::Blocked, Reason::Dropped];

    /// Whether one report with this reason puts its address on the suppression list.
    pub fn suppresses(self) -> bool {
        Reason::SUPPRESSION_REASONS.contains(&self)
    }

    /// Its name in a hook document.
    pub fn name(self) -> &'static str {
        match self {
            Reason::Unsubscribed => "unsubscribed",
            Reason::HardBounce => "hard_bounce",
            Reason::Complaint => "complaint",
            Reason::Deleted => "deleted",
            Reason::SoftBounce => "soft_bounce",
            Reason::Blocked => "blocked",
            Reason::Dropped => "dropped",
        }
    }
}

/// An opt-out, complaint or bounce.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct OptOut {
    pub reason: Reason,
    /// The address, if the event has one.
    pub address: Option<String>,
    /// `email` or `phone`, if it applies to the customer and not only to `address`.
    pub channel: Option<&'static str>,
    /// The customer's identifiers.
    pub identifiers: Vec<v1::Identifier>,
    /// When it happened, in microseconds.
    pub time: Option<i64>,
    /// A note for the suppression list.
    pub note: String,
    /// Whether a bounce or complaint also raises `email.bounced` or `email.complained`.
    pub raises_signal: bool,
    /// The local parts of Sojourn's `Message-ID`s that its event quotes.
    pub message_ids: Vec<String>,
    /// Whether its event has a field for the `Message-ID`, which may be another sender's.
    pub has_message_id: bool,
    /// When the provider accepted the message that it is about, in microseconds.
    pub sent_at: Option<i64>,
    /// The subject of that message.
    pub subject: Option<String>,
    /// The ID that the provider gave that message when it accepted it.
    pub provider_id: Option<String>,
    /// The number of soft bounces in a row after which the address is suppressed.
    pub suppress_after: Option<usize>,
    /// Whether the event's own signal records it, provided that the signal is accepted.
    pub is_in_signal: bool,
    /// A value that stays the same when the event is redelivered. The server sets it.
    pub fingerprint: u64,
    /// Whether to skip searching for the address, because another event supplied it. The server
    /// sets it.
    pub skips_search: bool,
    /// Whether a retry has only the search for the address left to do. The server sets it.
    pub awaits_search: bool,
}

impl OptOut {
    /// The opt-out that an event's own signal carries.
    pub(super) fn from_signal(
        identifiers: Vec<v1::Identifier>,
        time: Option<i64>,
    ) -> Option<OptOut> {
        (!identifiers.is_empty()).then(|| OptOut {
            identifiers,
            time,
            is_in_signal: true,
            ..OptOut::default()
        })
    }

    /// Looks for `Message-ID`s anywhere in a text, because each provider has its own field for
    /// them.
    pub(super) fn find_message_ids(&mut self, text: &str) {
        self.has_message_id |= has_message_id(text);
        let ids = text
            .match_indices('@')
            .filter_map(|(at, _)| text.get(at.checked_sub(MESSAGE_ID_DIGITS)?..at))
            .filter(|id| id.bytes().all(|byte| byte.is_ascii_hexdigit()));
        for id in ids {
            if self.message_ids.len() < MAX_MESSAGE_IDS
                && self.message_ids.iter().all(|known| known != id)
            {
                self.message_ids.push(id.to_owned());
            }
        }
    }

    /// The total length of the identifier values and other texts, which counts towards the
    /// request's size limit.
    pub fn size_bytes(&self) -> usize {
        let identifiers: usize = self.identifiers.iter().map(|i| i.value.len()).sum();
        let texts: usize = self.address.iter().chain(&self.subject).map(String::len).sum();
        identifiers + texts + self.note.len()
    }
}

/// Whether JSON has a field or header such as `message-id` or `smtp-id`, even in a string of more
/// JSON. The value must have an `@`, because providers use the same names for IDs of their own.
fn has_message_id(json: &str) -> bool {
    let texts = json
        .split('"')
        .map(|text| text.trim_end_matches('\\'))
        .filter(|text| text.contains(char::is_alphanumeric) && !text.eq_ignore_ascii_case("value"));
    texts.clone().zip(texts.skip(1)).any(|(name, value)| {
        value.contains('@')
            && matches!(
                name.replace(['-', '_'], "").to_lowercase().as_str(),
                "messageid" | "smtpid"
            )
    })
}

impl fmt::Display for OptOut {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let key = self.identifiers.first();
        let customer = key.map(|key| format!("the customer {}={}", key.name, key.value));
        let who = self.address.clone().or(customer).unwrap_or_default();
        write!(f, "{who} ({})", self.reason.name())
    }
}

/// A person's explicit consent, which lifts their address's older opt-outs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Consent {
    /// The email address or phone number.
    pub address: String,
    /// When they gave it, in microseconds.
    pub time: i64,
    /// Whether it also applies to the record of the customer who has this email address.
    pub covers_customer: bool,
}

/// Whether a signal with this type and these attributes opts its customer out.
pub(super) fn opts_out(kind: &str, attributes: BTreeMap<String, Value>) -> bool {
    consent::opts_out(&Signal { attributes, ..Signal::new("", "", kind) })
}

/// Whether an attribute, given as JSON, opts its customer out.
pub(super) fn is_opt_out(name: &str, json: &impl fmt::Display) -> bool {
    name.eq_ignore_ascii_case(consent::UNSUBSCRIBED)
        && Value::from_json(json.to_string().as_bytes())
            .is_ok_and(|value| opts_out("", BTreeMap::from([(name.to_owned(), value)])))
}

#[cfg(test)]
mod tests {
    use super::has_message_id;

    #[test]
    fn an_email_providers_internal_id_is_not_mistaken_for_a_message_id_header() {
        for (json, expected) in [
            (r#"{"smtp-id":"<1@shop.example>"}"#, true),
            (r#"{"headers":{"message-id":"1@shop.example"}}"#, true),
            (r#"{"Message":"[{\"name\":\"Message-ID\",\"value\":\"<1@x>\"}]"}"#, true),
            (r#"{"MessageID":"883953f4-6105","To":"a@example.org"}"#, false),
            (r#"{"message_id":"","to":"a@example.org"}"#, false),
            (r#"{"message_id":null,"to":"a@example.org"}"#, false),
        ] {
            assert_eq!(has_message_id(json), expected, "{json}");
        }
    }
}
