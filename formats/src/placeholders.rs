//! Handles identifiers that stand for "unknown", which would otherwise turn all anonymous rows into
//! one customer.

use super::RowError;
use sojourn_types::Signal;
use std::collections::BTreeMap;

/// `NA` and `Nil` are not listed, because they can be real names.
const PLACEHOLDERS: [&str; 14] = [
    "null",
    "(null)",
    "<null>",
    "none",
    "(none)",
    "(not set)",
    "undefined",
    "unknown",
    "anonymous",
    "n/a",
    "nan",
    "#n/a",
    "#ref!",
    "#value!",
];

pub(super) fn is_placeholder(value: &str) -> bool {
    PLACEHOLDERS.iter().any(|word| word.eq_ignore_ascii_case(value))
}

pub(super) struct PlaceholderIdFilter {
    /// The values that the user has declared missing.
    missing: Vec<String>,
    /// The rows that have each undeclared placeholder.
    rows: BTreeMap<String, u64>,
}

impl PlaceholderIdFilter {
    pub fn new(missing: &[String]) -> PlaceholderIdFilter {
        PlaceholderIdFilter { missing: missing.to_vec(), rows: BTreeMap::new() }
    }

    /// Drops the identifiers that were declared missing, and counts those that look as if they
    /// should be.
    pub fn drop_missing_identifiers(&mut self, mut signal: Signal) -> Result<Signal, RowError> {
        let identifiers = &mut signal.wire.identifiers;
        let had_any = !identifiers.is_empty();
        identifiers.retain(|identifier| {
            !self.missing.iter().any(|missing| missing == identifier.value.trim())
        });
        if had_any && identifiers.is_empty() {
            return Err(RowError::new("", "the customer is missing"));
        }
        let mut values = identifiers.iter().map(|identifier| identifier.value.trim());
        if let Some(value) = values.find(|value| is_placeholder(value)) {
            *self.rows.entry(value.to_owned()).or_default() += 1;
        }
        Ok(signal)
    }

    pub fn note(&self) -> Option<String> {
        let values: Vec<&str> = self.rows.keys().map(String::as_str).collect();
        let rows = match self.rows.values().sum::<u64>() {
            0 => return None,
            1 => "1 row has".to_owned(),
            rows => format!("{rows} rows have"),
        };
        Some(format!(
            "{rows} the customer {}, which looks like a missing value but counts as a real customer; to leave such rows \
             out, use --missing '{}'",
            values.join(" or "),
            values.join(",")
        ))
    }
}
