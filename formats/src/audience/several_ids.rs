//! The rows of a person to whom an application such as Stripe has given several IDs.
//!
//! Each row's ID is linked to the person's address, as the application's webhooks would link it.
//! The first row's values count, and later rows only fill its gaps.

use super::AudienceFile;
use crate::presets::guide::Guide;
use serde_json::value::RawValue;
use sojourn_proto::v1::{AudienceMember, Identifier};
use std::collections::BTreeMap;

/// The names of the identifiers of which one person can have several.
pub(super) fn repeatable_identifiers(file: &AudienceFile) -> Vec<&str> {
    let allows_several =
        |preset: &str| Guide::built_in(preset).is_some_and(|guide| guide.several_ids);
    let sources = file.options.sources.iter();
    sources
        .filter(|source| source.linked && allows_several(&source.preset))
        .map(|source| source.identifier.as_str())
        .collect()
}

/// Whether a later row has the same key as the person's first, and differs in such IDs only.
pub(super) fn adds_id(repeatable: &[&str], first: &[Identifier], later: &[Identifier]) -> bool {
    let added = Vec::from_iter(later.iter().filter(|given| !first.contains(given)));
    first.first() == later.first()
        && !added.is_empty()
        && added.iter().all(|given| repeatable.contains(&given.name.as_str()))
}

/// Gives `first` the attributes that only `later` has. Their numbers keep their digits.
pub(super) fn fill_gaps(first: &mut AudienceMember, later: &AudienceMember) {
    fn fields(json: &[u8]) -> BTreeMap<String, &RawValue> {
        serde_json::from_slice(json).unwrap_or_default()
    }

    let own = fields(&first.attributes);
    let own_count = own.len();
    let mut all = fields(&later.attributes);
    all.extend(own);
    if all.len() > own_count
        && let Ok(json) = serde_json::to_vec(&all)
    {
        first.attributes = json.into();
    }
}
