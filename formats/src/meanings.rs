//! What signal types mean, such as "an order was placed", and where their data has the order's ID
//! and total. docs/connect/meanings.md describes the feature.
//!
//! A journey, a goal or a card copies a meaning when it is created, as ordinary signal types and
//! expressions. The meanings of purchases are also live: they become the rules by which the engine
//! keeps each customer's ledger.
//!
//! [`KINDS`] is the vocabulary. Meanings come from presets ([`InstalledPreset`]), from Segment's
//! standard events ([`segment_source`]) and from the workspace's own file ([`OwnMeanings`]).
//! [`resolve_workspace`] puts them together, and [`combine`] turns one source's types into business events.

mod combine;
mod installed;
mod own;
mod purchases;
mod resolve;
mod segment;
mod validate;
mod vocabulary;

pub use combine::combine;
pub use installed::InstalledPreset;
pub use own::OwnMeanings;
pub(crate) use own::scalar;
pub use purchases::{PurchaseContext, main_currency_for};
#[cfg(test)]
pub use resolve::resolve;
pub use resolve::{OWN_SOURCE, Resolved, Source, resolve_workspace};
pub(crate) use segment::segment_meaning;
pub use segment::{SEGMENT_SOURCE, segment_source};
pub use validate::{missing_fields, validate};
pub(crate) use vocabulary::FOLLOWING_KINDS;
pub use vocabulary::{
    FieldKind, ITEM_FIELDS, KINDS, MeaningField, MeaningKind, find_kind, needs_followed_records,
    needs_ledger,
};

use sojourn_proto::v1;
use std::collections::BTreeMap;

/// The key of a meaning's condition.
const CONDITION_KEY: &str = "where";
/// The key of the expression that recognises an application's test events.
const TEST_KEY: &str = "test";

/// The value of `means` in a file: for each meaning, the expressions of its fields, `where` and
/// `test`.
pub type Means = BTreeMap<String, BTreeMap<String, String>>;

/// Converts one type's `means`. The result has no source, and has not been validated.
pub fn from_means(signal_type: &str, means: &Means) -> Vec<v1::SignalMeaning> {
    let convert = |(meaning, entries): (&String, &BTreeMap<String, String>)| {
        let mut fields: BTreeMap<String, String> = entries
            .iter()
            .map(|(name, expression)| (name.clone(), expression.trim().to_owned()))
            .collect();

        // As in a goal, a currency can be a code instead of an expression.
        if let Some(code) = fields.get_mut("currency")
            && code.len() == 3
            && code.bytes().all(|byte| byte.is_ascii_uppercase())
        {
            *code = format!("\"{code}\"");
        }

        v1::SignalMeaning {
            r#type: signal_type.to_owned(),
            meaning: meaning.clone(),
            condition: fields.remove(CONDITION_KEY).unwrap_or_default(),
            test: fields.remove(TEST_KEY).unwrap_or_default(),
            fields,
            source: String::new(),
        }
    };
    means.iter().map(convert).collect()
}

/// Whether an expression is only a field, such as `signal.data.id`.
fn is_plain_path(expression: &str) -> bool {
    expression.starts_with("signal.")
        && expression.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '.'))
}

#[cfg(test)]
mod tests;
