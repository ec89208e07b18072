//! Normalised identifiers, the customer hash from which a shard is chosen, and execution IDs.

use crate::data::id_text::IdText;
use crate::data::signal::{
    CONFIRMATION_REQUESTED, FEEDBACK, FEEDBACK_SOURCE, IMPORT_SOURCE, IMPORTED, Identifier,
    MEMBER_EMAIL, MEMBER_EMAIL_SOURCE, MESSAGE_REQUESTED, MESSAGE_SOURCE, Signal, TAGGED,
    TAGGED_SOURCE,
};
use crate::limits;
use crate::problem::shorten;
use std::fmt;
use std::str::FromStr;
use unicode_normalization::UnicodeNormalization;
use xxhash_rust::xxh3::xxh3_64;

impl Identifier {
    /// Creates a normalised identifier. The value is trimmed and converted to NFC, and also
    /// lowercased if the name is `email`.
    ///
    /// # Errors
    /// The name is not a slug of at most 64 bytes, or the value is empty, too long or contains
    /// control characters.
    pub fn new(name: &str, value: &str) -> Result<Identifier, String> {
        let slug = name.starts_with(|c: char| c.is_ascii_lowercase())
            && name.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'_');
        if !slug || name.len() > limits::MAX_IDENTIFIER_NAME_BYTES {
            return Err(format!(
                "identifier name {:?} is not valid: expected a lower-case letter, then lower-case letters, digits and \
                 `_`, at most {} bytes",
                shorten(name),
                limits::MAX_IDENTIFIER_NAME_BYTES
            ));
        }

        // NFC shrinks text to a third at most, so a longer value cannot fit even after
        // normalisation.
        if value.len() > limits::MAX_IDENTIFIER_VALUE_BYTES * 16 {
            return Err(too_long_error(name, value.len()));
        }

        // ASCII is NFC already, and stays so in lower case
        let mut value = if value.is_ascii() {
            value.trim().to_owned()
        } else {
            let composed: String = value.trim().nfc().collect();
            composed.trim().to_owned()
        };
        if name == "email" && value.is_ascii() {
            value.make_ascii_lowercase();
        } else if name == "email" {
            value = value.to_lowercase().nfc().collect();
        }

        if value.is_empty() {
            return Err(format!("identifier `{name}` has an empty value: expected 1 to 256 bytes"));
        }
        if value.len() > limits::MAX_IDENTIFIER_VALUE_BYTES {
            return Err(too_long_error(name, value.len()));
        }
        if let Some(bad) = value.chars().find(|c| c.is_control()) {
            return Err(format!(
                "identifier `{name}` has the control character U+{:04X} in its value: expected plain text",
                u32::from(bad)
            ));
        }

        Ok(Identifier { name: name.to_owned(), value })
    }
}

/// `name:value`.
impl fmt::Display for Identifier {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.name, self.value)
    }
}

fn too_long_error(name: &str, length: usize) -> String {
    format!(
        "identifier `{name}` has a value of {length} bytes: expected at most {}",
        limits::MAX_IDENTIFIER_VALUE_BYTES
    )
}

/// The hash that determines a customer's shard: xxh3-64 with seed 0 over the workspace and the
/// key's name and value, each prefixed with its length as two big-endian bytes.
pub fn customer_hash(workspace: &str, key: &Identifier) -> u64 {
    hash_of(&[workspace, &key.name, &key.value])
}

/// The hash of a journey and instance key, with length prefixes as in [`customer_hash`]. A missing
/// instance key counts as empty.
pub fn slot_hash(journey: &str, instance: Option<&str>) -> u64 {
    hash_of(&[journey, instance.unwrap_or_default()])
}

pub(crate) fn hash_of(parts: &[&str]) -> u64 {
    // A receipt hashes the name of each of its journeys, so short input stays on the stack.
    let mut buffer = [0; 128];
    if let Some(length) = write_length_prefixed(parts, &mut buffer) {
        return xxh3_64(&buffer[..length]);
    }
    let mut long = vec![0; parts.iter().map(|part| part.len() + 2).sum()];
    write_length_prefixed(parts, &mut long);
    xxh3_64(&long)
}

/// Writes each part after its length, and returns the number of bytes, or `None` if they do not
/// fit.
fn write_length_prefixed(parts: &[&str], out: &mut [u8]) -> Option<usize> {
    let mut end: usize = 0;
    for part in parts {
        let start = end + 2;
        end = start + part.len();
        if end > out.len() {
            return None;
        }
        // Every part is limited to far less than 64 KiB. Saturating keeps the hash deterministic
        // even for a longer one.
        let length = u16::try_from(part.len()).unwrap_or(u16::MAX);
        [out[start - 2], out[start - 1]] = length.to_be_bytes();
        out[start..end].copy_from_slice(part.as_bytes());
    }
    Some(end)
}

/// An execution's ID, written `<customer hash>-<slot hash>-<run>` with 16 hex digits per hash. The
/// hashes only locate a record; its keys are then compared in full.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ExecutionId {
    /// [`customer_hash`].
    pub customer: u64,
    /// [`slot_hash`].
    pub slot: u64,
    /// The run, from 1.
    pub run: u32,
}

impl ExecutionId {
    /// The ID as text, without the cost of a formatter.
    pub fn text(&self) -> IdText {
        let mut text = IdText::default();
        text.push_hex(self.customer, 16).push_separator(b'-');
        text.push_hex(self.slot, 16).push_separator(b'-').push_decimal(self.run.into());
        text
    }

    /// The id of one run of one customer.
    pub fn new(
        workspace: &str,
        key: &Identifier,
        journey: &str,
        instance: Option<&str>,
        run: u32,
    ) -> ExecutionId {
        ExecutionId {
            customer: customer_hash(workspace, key),
            slot: slot_hash(journey, instance),
            run,
        }
    }
}

/// The original customer key and run number of an execution that a merge has moved. Its ID is still
/// computed from them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Origin {
    /// The customer key.
    pub key: Identifier,
    pub run: u32,
}

impl Origin {
    /// The key and run of `origin`, or the given ones if no merge has moved the execution.
    pub fn key_and_run<'a>(
        origin: Option<&'a Origin>,
        key: &'a Identifier,
        run: u32,
    ) -> (&'a Identifier, u32) {
        origin.map_or((key, run), |origin| (&origin.key, origin.run))
    }
}

impl fmt::Display for ExecutionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.text().as_str())
    }
}

impl FromStr for ExecutionId {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let refuse = || {
            format!(
                "{:?} is not a valid execution id: expected `<16 hex digits>-<16 hex digits>-<run>`",
                shorten(text)
            )
        };
        let hex = |part: &str| {
            let plain =
                part.len() == 16 && part.bytes().all(|b| matches!(b, b'0'..=b'9' | b'a'..=b'f'));
            if plain { u64::from_str_radix(part, 16).ok() } else { None }
        };
        let mut parts = text.split('-');
        let (Some(customer), Some(slot), Some(run), None) =
            (parts.next(), parts.next(), parts.next(), parts.next())
        else {
            return Err(refuse());
        };
        let number = run.bytes().all(|b| b.is_ascii_digit()) && !run.starts_with('0');
        match (hex(customer), hex(slot), run.parse::<u32>()) {
            (Some(customer), Some(slot), Ok(run)) if number => {
                Ok(ExecutionId { customer, slot, run })
            }
            _ => Err(refuse()),
        }
    }
}

/// Whether a text may be the source or the type of a signal: 1 to 128 bytes of `A-Z a-z 0-9 _ . -`.
pub fn is_name(text: &str) -> bool {
    (1..=limits::MAX_SIGNAL_TYPE_BYTES).contains(&text.len())
        && text.bytes().all(|b| b.is_ascii_alphanumeric() || matches!(b, b'_' | b'.' | b'-'))
}

impl Signal {
    /// Validates the lengths, characters and reserved words that the types do not enforce.
    ///
    /// # Errors
    /// Lists each problem with the name of its field.
    pub fn check(&self) -> Result<(), Vec<(&'static str, String)>> {
        let mut wrong = Vec::new();
        if self.id.is_empty() || self.id.len() > limits::MAX_SIGNAL_ID_BYTES {
            wrong.push((
                "id",
                format!(
                    "the id has {} bytes: expected 1 to {}",
                    self.id.len(),
                    limits::MAX_SIGNAL_ID_BYTES
                ),
            ));
        }

        for (field, text) in [("source", &self.source), ("type", &self.kind)] {
            if !is_name(text) {
                wrong.push((
                    field,
                    format!(
                        "the {field} is {:?}: expected 1 to {} of the characters A-Z a-z 0-9 _ . -",
                        shorten(text),
                        limits::MAX_SIGNAL_TYPE_BYTES
                    ),
                ));
            }
        }

        let application = self.kind.split('.').next().unwrap_or_default();
        let is_own = matches!(
            (self.kind.as_str(), self.source.as_str()),
            (IMPORTED, IMPORT_SOURCE)
                | (CONFIRMATION_REQUESTED, "sojourn")
                | (FEEDBACK, FEEDBACK_SOURCE)
                | (TAGGED, TAGGED_SOURCE)
                | (MESSAGE_REQUESTED, MESSAGE_SOURCE)
                | (MEMBER_EMAIL, MEMBER_EMAIL_SOURCE)
        );
        if limits::RESERVED_APPLICATIONS.contains(&application) && !is_own {
            wrong.push((
                "type",
                format!("the type {:?} starts with `{application}`, which is reserved in expressions: expected the name \
                         of an application", shorten(&self.kind)),
            ));
        }

        if self.identifiers.is_empty() || self.identifiers.len() > limits::MAX_SIGNAL_IDENTIFIERS {
            wrong.push((
                "identifiers",
                format!(
                    "{} identifiers: expected 1 to {}, the customer key first",
                    self.identifiers.len(),
                    limits::MAX_SIGNAL_IDENTIFIERS
                ),
            ));
        }

        if let Err(why) = crate::data::member_of::check_entries(&self.member_of) {
            wrong.push(("member_of", why));
        }

        #[cfg(feature = "rules")]
        if let Err(why) = crate::customers::contact::consent::validate_opt_out(self) {
            wrong.push(("attributes", why));
        }

        if wrong.is_empty() { Ok(()) } else { Err(wrong) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_and_long_input_is_hashed_with_length_prefixes() {
        for length in 0..300u16 {
            let instance = "x".repeat(usize::from(length));
            let mut bytes = b"\0\x04cart".to_vec();
            bytes.extend(length.to_be_bytes());
            bytes.extend(instance.bytes());
            assert_eq!(slot_hash("cart", Some(instance.as_str())), xxh3_64(&bytes));
        }
    }
}
