//! A hook document's `profile`, which fills in a customer's attributes and consent from the sending
//! application's own records.

use super::definition::{Definition, DocumentValue, FallbackExpressions, ITEM_VARIABLE};
use super::html::decode_entities;
use super::reader::Evaluator;
use sojourn_journey::customers::contact::profile::AnswerKind;
use sojourn_journey::data::reading::parse_zone_or_offset;
use sojourn_journey::limits::MAX_ATTRIBUTES_PER_CUSTOMER;
use sojourn_proto::v1;
use std::collections::BTreeMap;

/// The attributes that have rules of their own, which a profile must not bypass.
const RESERVED_ATTRIBUTES: [&str; 7] = [
    "email",
    "tags",
    "unsubscribed",
    "resubscribed_at",
    "only_from_form",
    "only_from_message",
    "email_tracking_consent",
];
/// The maximum length of a value. A longer one is skipped, so that it cannot fail the event.
const MAX_VALUE_BYTES: usize = 256;
/// The values of `profile.consent`.
const CONSENT_WORDS: [(&str, AnswerKind); 3] = [
    ("subscribed", AnswerKind::Subscribed),
    ("pending", AnswerKind::Pending),
    ("accepted", AnswerKind::Accepted),
];

/// What one event says about its customer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Profile {
    /// The attributes that replace older values.
    pub set: BTreeMap<String, String>,
    /// The attributes that only fill a gap.
    pub fill: BTreeMap<String, String>,
    /// The consent for the event's email address.
    pub consent: Option<AnswerKind>,
    /// When the customer gave it, in microseconds, if not at the event's time.
    pub consent_time: Option<i64>,
    /// Set if the event may only repeat consent that they gave at any time since then.
    pub earliest_consent: Option<i64>,
    /// Whether the customer has agreed to text messages.
    pub is_phone_subscribed: bool,
}

impl Profile {
    /// Adds the attributes in `set` to a signal. The signal's own take precedence.
    pub fn add_attributes_to(&self, signal: &mut v1::Signal) {
        if self.set.is_empty() {
            return;
        }
        let mut attributes: serde_json::Map<String, serde_json::Value> =
            serde_json::from_slice(&signal.attributes).unwrap_or_default();
        for (name, value) in &self.set {
            attributes.entry(name).or_insert_with(|| value.as_str().into());
        }
        signal.attributes = serde_json::Value::Object(attributes).to_string().into();
    }

    /// Describes the parts that a preview of the signal does not show.
    pub(super) fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        for (name, value) in &self.fill {
            notes.push(format!("sets {name} to {value:?} if the customer has none"));
        }
        let word = CONSENT_WORDS.iter().find(|(_, kind)| Some(*kind) == self.consent);
        notes.extend(word.map(|(word, _)| format!("reports the consent `{word}`")));
        if self.is_phone_subscribed {
            notes.push("reports consent to text messages".to_owned());
        }
        notes
    }
}

type NamedExpressions = Vec<(String, FallbackExpressions)>;

#[derive(Debug)]
pub(super) struct ProfileRule {
    is_enabled: bool,
    set: NamedExpressions,
    fill: NamedExpressions,
    consent: FallbackExpressions,
    consent_time: FallbackExpressions,
    earliest_consent: FallbackExpressions,
    phone_consent: FallbackExpressions,
}

impl ProfileRule {
    pub fn parse(entry: &DocumentValue<'_>) -> Result<ProfileRule, String> {
        entry.check_keys(&[
            "enabled",
            "set",
            "fill",
            "consent",
            "consent_time",
            "earliest_consent",
            "phone_consent",
        ])?;

        // A preset lists its setting before the value that applies without one.
        let enabled = entry.get("enabled").and_then(|all| all.list().into_iter().next());
        let enabled = enabled.map(|first| first.one_of(&["true", "false"])).transpose()?;

        Ok(ProfileRule {
            is_enabled: enabled != Some("false"),
            set: entry.optional("set", parse_attributes)?.unwrap_or_default(),
            fill: entry.optional("fill", parse_attributes)?.unwrap_or_default(),
            consent: entry.parse_alternatives("consent", Some(ITEM_VARIABLE))?,
            consent_time: entry.parse_alternatives("consent_time", Some(ITEM_VARIABLE))?,
            earliest_consent: entry.parse_alternatives("earliest_consent", Some(ITEM_VARIABLE))?,
            phone_consent: entry.parse_alternatives("phone_consent", Some(ITEM_VARIABLE))?,
        })
    }
}

fn parse_attributes(entry: &DocumentValue<'_>) -> Result<NamedExpressions, String> {
    let named = entry.named_expressions(MAX_ATTRIBUTES_PER_CUSTOMER)?;
    for (name, _) in &named {
        if RESERVED_ATTRIBUTES.iter().any(|reserved| reserved.eq_ignore_ascii_case(name)) {
            return Err(entry.error(&format!("a profile cannot have `{name}`; remove it")));
        }
    }
    Ok(named)
}

/// Checks a value, and returns `None` for one that stands for an empty field.
fn usable_value(name: &str, value: String) -> Result<Option<String>, String> {
    // Null is also a surname, so only the spellings of programs count.
    if ["null", "undefined", "-None-"].contains(&value.as_str()) || value.starts_with("${") {
        return Ok(None);
    }
    if value.len() > MAX_VALUE_BYTES {
        return Err(format!("it has more than {MAX_VALUE_BYTES} bytes"));
    }
    if name == "time_zone" {
        parse_zone_or_offset(&value)?;
    }
    Ok(Some(value))
}

impl Definition {
    /// The attributes that `profile` sets or fills in, unless it is switched off.
    pub fn profile_attributes(&self) -> impl Iterator<Item = &str> {
        let enabled = self.profile.iter().filter(|rule| rule.is_enabled);
        enabled.flat_map(|rule| rule.set.iter().chain(&rule.fill)).map(|(name, _)| name.as_str())
    }

    /// Applies `profile` to an event. A value that cannot be read is no reason to lose the event, so
    /// it is skipped and explained in `notes`.
    pub(super) fn evaluate_profile(
        &self,
        reader: &Evaluator<'_>,
        notes: &mut Vec<String>,
    ) -> Option<Profile> {
        let rule = self.profile.as_ref().filter(|rule| rule.is_enabled)?;
        let set = self.evaluate_profile_attributes(reader, &rule.set, notes);
        let mut fill = self.evaluate_profile_attributes(reader, &rule.fill, notes);
        fill.retain(|name, _| !set.contains_key(name));

        let mut profile = Profile { set, fill, ..Profile::default() };
        if let Err(why) = self.add_profile_consent(reader, rule, &mut profile) {
            notes.push(format!("the consent was ignored: {why}"));
        }
        Some(profile)
    }

    fn evaluate_profile_attributes(
        &self,
        reader: &Evaluator<'_>,
        named: &NamedExpressions,
        notes: &mut Vec<String>,
    ) -> BTreeMap<String, String> {
        let mut attributes = BTreeMap::new();
        for (name, choice) in named {
            let value = reader.text("profile", choice).and_then(|text| match text {
                Some(text) if self.unescape.contains(name) => {
                    usable_value(name, decode_entities(&text))
                }
                Some(text) => usable_value(name, text),
                None => Ok(None),
            });
            match value {
                Ok(value) => attributes.extend(value.map(|value| (name.clone(), value))),
                Err(why) => notes.push(format!("`{name}` was ignored: {why}")),
            }
        }
        attributes
    }

    fn add_profile_consent(
        &self,
        reader: &Evaluator<'_>,
        rule: &ProfileRule,
        profile: &mut Profile,
    ) -> Result<(), String> {
        let phone_consent = reader.text("profile.phone_consent", &rule.phone_consent)?;
        profile.is_phone_subscribed = phone_consent.as_deref() == Some("subscribed");

        let Some(word) = reader.text("profile.consent", &rule.consent)? else {
            return Ok(());
        };
        let Some((_, kind)) = CONSENT_WORDS.into_iter().find(|(known, _)| *known == word) else {
            return Err("expected subscribed, pending, accepted or null".to_owned());
        };

        profile.consent_time = self.evaluate_time(reader, &rule.consent_time)?;
        profile.earliest_consent = self.evaluate_time(reader, &rule.earliest_consent)?;
        profile.consent = Some(kind);
        Ok(())
    }
}
