//! An email's extras: attachments, copies, a calendar invitation and `track: false`.
//!
//! Earlier releases accepted these keys and ignored them, so their actions may still hold them. An
//! action whose extras apply is therefore marked with [`EXTRAS_KEY`] when it is created. It stores
//! references to its files, never their bytes.

mod attachment;
mod calendar;

pub use attachment::{Attachment, AttachmentSource, MAX_ATTACHMENTS, read_attachments};
pub use calendar::{CalendarEntry, CalendarPeriod};

use crate::data::value::Value;
use crate::language::compiled::{Action, Body};
use crate::language::expr::EvalSettings;
use crate::problem::{closest_name, shorten};
use jiff::tz::TimeZone;
use std::collections::BTreeMap;

/// The keys of an `email` action that this module reads.
pub const KEYS: [&str; 5] = ["attach", "cc", "bcc", "calendar", "track"];
/// Marks the body of an action whose [`KEYS`] apply.
pub const EXTRAS_KEY: &str = "$extras";
/// The most addresses in each of `cc` and `bcc`.
pub const MAX_COPIES: usize = 10;

/// What an email has besides its recipient and its text.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct EmailExtras {
    pub attachments: Vec<Attachment>,
    pub cc: Vec<String>,
    pub bcc: Vec<String>,
    pub calendar: Option<CalendarEntry>,
    /// Whether the email has `track: false` or copies, which would count as the customer's opens.
    pub is_untracked: bool,
}

impl EmailExtras {
    /// Reads the fields of an action that has been created.
    ///
    /// # Errors
    /// A value is invalid.
    pub fn read(fields: &BTreeMap<String, Value>) -> Result<EmailExtras, String> {
        if fields.contains_key(EXTRAS_KEY) {
            EmailExtras::read_in_zone(fields, &TimeZone::UTC)
        } else {
            Ok(EmailExtras::default())
        }
    }

    /// Reads the keys that are present. Times without an offset are in `zone`.
    pub(crate) fn read_in_zone(
        fields: &BTreeMap<String, Value>,
        zone: &TimeZone,
    ) -> Result<EmailExtras, String> {
        let field = |key: &str| fields.get(key).unwrap_or(&Value::Null);
        let cc = read_addresses("cc", field("cc"))?;
        let bcc = read_addresses("bcc", field("bcc"))?;
        let may_track = match field("track") {
            Value::Null => true,
            Value::Bool(value) => *value,
            _ => return Err("`track` must be true or false, without quotes".to_owned()),
        };
        let calendar = match field("calendar") {
            Value::Null => None,
            entry => Some(CalendarEntry::read(entry, zone)?),
        };

        Ok(EmailExtras {
            attachments: read_attachments(field("attach"))?,
            is_untracked: !may_track || !cc.is_empty() || !bcc.is_empty(),
            cc,
            bcc,
            calendar,
        })
    }

    pub fn has_copies(&self) -> bool {
        !self.cc.is_empty() || !self.bcc.is_empty()
    }
}

/// Validates the extras in the `fields` that were rendered from `action`, fixes the times of its
/// calendar entry, and marks the fields.
pub(crate) fn finish_rendering(
    action: &Action,
    fields: &mut BTreeMap<String, Value>,
    base: &EvalSettings,
) -> Result<(), String> {
    let zone = base.formats.zone.as_ref().or(base.formats.workspace_zone.as_ref());
    let extras = EmailExtras::read_in_zone(fields, zone.unwrap_or(&base.zone))?;

    // Whoever sends a signal must not be able to choose an operation to run with an endpoint's
    // credentials.
    let from_endpoints =
        extras.attachments.iter().filter(|file| !matches!(file.source, AttachmentSource::Url(_)));
    if from_endpoints.count() > endpoint_attachments(action).count() {
        return Err("a computed attachment needs a `url`; write one that has an `endpoint` out in the journey".to_owned());
    }

    if let Some(entry) = &extras.calendar
        && let Some(Value::Map(written)) = fields.get_mut("calendar")
    {
        entry.period.write_to(written);
    }
    fields.insert(EXTRAS_KEY.to_owned(), Value::Bool(true));
    Ok(())
}

/// The attachments that an email's definition writes out as maps.
pub fn written_attachments(action: &Action) -> impl Iterator<Item = &BTreeMap<String, Body>> {
    let attach = match &action.body {
        Body::Map(keys) if action.options.has_extras => keys.get("attach"),
        _ => None,
    };
    let items = match attach {
        Some(Body::List(items)) => items.as_slice(),
        Some(only) => std::slice::from_ref(only),
        None => &[],
    };
    items.iter().filter_map(|item| match item {
        Body::Map(keys) => Some(keys),
        _ => None,
    })
}

/// The endpoint of each attachment that an email fetches from one, with the attachment's keys.
pub fn endpoint_attachments(
    action: &Action,
) -> impl Iterator<Item = (&str, &BTreeMap<String, Body>)> {
    written_attachments(action).filter_map(|keys| match keys.get("endpoint")? {
        Body::Plain(Value::String(endpoint)) => Some((endpoint.as_str(), keys)),
        _ => None,
    })
}

/// The key of an email that `unknown` probably stands for, if other products use that word.
pub(crate) fn key_for_synonym(unknown: &str) -> Option<&'static str> {
    const SYNONYMS: [(&str, &str); 14] = [
        ("attachment", "attach"),
        ("attachments", "attach"),
        ("file", "attach"),
        ("files", "attach"),
        ("copy", "cc"),
        ("blind_copy", "bcc"),
        ("ics", "calendar"),
        ("ical", "calendar"),
        ("invite", "calendar"),
        ("invitation", "calendar"),
        ("tracked", "track"),
        ("tracking", "track"),
        ("track_opens", "track"),
        ("track_clicks", "track"),
    ];
    let word = closest_name(unknown, SYNONYMS.map(|(word, _)| word))?;
    SYNONYMS.into_iter().find(|(known, _)| *known == word).map(|(_, key)| key)
}

/// Reads a list of addresses, or text in which commas or semicolons separate them. Empty values
/// are left out.
fn read_addresses(key: &str, value: &Value) -> Result<Vec<String>, String> {
    let items = match value {
        Value::List(items) => items.as_slice(),
        only => std::slice::from_ref(only),
    };

    let mut addresses = Vec::new();
    for item in items {
        match item {
            Value::Null => {}
            Value::String(text) => addresses.extend(split_addresses(text)),
            other => return Err(format!("`{key}` takes addresses, found {}", other.kind())),
        }
    }
    if addresses.len() > MAX_COPIES {
        return Err(format!(
            "`{key}` has {} addresses; at most {MAX_COPIES} are allowed",
            addresses.len()
        ));
    }
    Ok(addresses)
}

/// A separator counts only after an address, so that `Lee, Ann <ann@example.org>` stays whole.
fn split_addresses(text: &str) -> Vec<String> {
    let mut addresses = Vec::new();
    let mut current = String::new();
    for character in text.chars() {
        if matches!(character, ',' | ';') && (current.contains('@') || current.trim().is_empty()) {
            addresses.push(std::mem::take(&mut current));
        } else {
            current.push(character);
        }
    }
    addresses.push(current);
    addresses.iter().map(|one| one.trim().to_owned()).filter(|one| !one.is_empty()).collect()
}

/// The keys of an attachment or a calendar entry.
struct Keys<'a> {
    /// What has these keys, for messages.
    subject: &'static str,
    values: &'a BTreeMap<String, Value>,
}

impl<'a> Keys<'a> {
    fn read(subject: &'static str, value: &'a Value, known: &[&str]) -> Result<Keys<'a>, String> {
        let all = known.join(", ");
        let Value::Map(values) = value else {
            return Err(format!(
                "{subject} must be a map, found {}; its keys are {all}",
                value.kind()
            ));
        };
        let Some(unknown) = values.keys().find(|key| !known.contains(&key.as_str())) else {
            return Ok(Keys { subject, values });
        };

        let help = match closest_name(unknown, known.iter().copied()) {
            Some(near) => format!("did you mean `{near}`?"),
            None => format!("its keys are {all}"),
        };
        Err(format!("`{}` is not a valid key for {subject}; {help}", shorten(unknown)))
    }

    /// A key's text, which is empty if the key is absent.
    fn text(&self, key: &str) -> Result<String, String> {
        match self.values.get(key) {
            Some(Value::List(_) | Value::Map(_)) => {
                Err(format!("`{key}` of {} must be text, not a list or a map", self.subject))
            }
            Some(value) => Ok(value.to_text().trim().to_owned()),
            None => Ok(String::new()),
        }
    }

    fn required_text(&self, key: &str) -> Result<String, String> {
        let text = self.text(key)?;
        if text.is_empty() { Err(format!("{} needs `{key}`", self.subject)) } else { Ok(text) }
    }
}
