//! Compares the details of records that share an identifier, to decide whether they belong to the
//! same person.

use sojourn_proto::v1;
use std::collections::{BTreeMap, BTreeSet};

/// Stands for any spelling of the address that was searched for.
pub(super) const SEARCHED_ADDRESS_PLACEHOLDER: &str = "=";
/// The most values of one kind that are compared.
const MAX_VALUES_PER_KIND: usize = 16;

/// A record's personal details by kind: name (as separate words), date of birth, email and phone.
#[derive(Debug, Default)]
pub struct PersonalDetails(BTreeMap<String, BTreeSet<String>>);

impl PersonalDetails {
    pub(super) fn add(&mut self, kind: &str, value: &str) {
        let values = self.0.entry(kind.to_owned()).or_default();
        if !value.is_empty() && values.len() < MAX_VALUES_PER_KIND {
            values.insert(value.to_owned());
        }
    }

    pub(super) fn to_wire(&self) -> Vec<v1::Identifier> {
        let pairs = self.0.iter().flat_map(|(kind, values)| {
            values
                .iter()
                .map(move |value| v1::Identifier { name: kind.clone(), value: value.clone() })
        });
        pairs.collect()
    }

    /// Reads the details that a shard's owner has sent.
    pub fn from_wire(pairs: &[v1::Identifier]) -> PersonalDetails {
        let mut details = PersonalDetails::default();
        for pair in pairs {
            details.add(&pair.name, &pair.value);
        }
        details
    }

    /// A kind of detail in which two records disagree. `Bo` agrees with `Bo Lee`, but `Cy Lee` does
    /// not.
    pub fn conflicting_kind(&self, other: &PersonalDetails) -> Option<&str> {
        self.0.iter().find_map(|(kind, own)| {
            let theirs = other.0.get(kind)?;
            (!own.is_subset(theirs) && !theirs.is_subset(own)).then_some(kind.as_str())
        })
    }

    /// Whether the record says more about its person than the address that was searched for.
    pub fn is_distinctive(&self) -> bool {
        self.0.values().flatten().any(|value| value != SEARCHED_ADDRESS_PLACEHOLDER)
    }
}
