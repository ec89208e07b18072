//! Compares the details of records that share an identifier, to decide whether they belong to the
//! same person.

use sojourn_proto::v1;
use std::collections::{BTreeMap, BTreeSet};

/// Stands for any spelling of the address that was searched for.
pub(super) const SEARCHED_ADDRESS_PLACEHOLDER: &str = "=";
/// The most values of one kind that are compared.
const MAX_VALUES_PER_KIND: usize = 64;
/// The kind of the capitalised words in all of a record's attributes, among which its name may be.
pub(super) const PROPER_NOUNS: &str = "their details";
/// The kind that marks a record from a contact list in which no attribute is known to be the name.
pub(super) const UNNAMED_CONTACT: &str = "unnamed contact";
/// How the kinds of attributes with an unknown meaning start.
pub(super) const ATTRIBUTE_PREFIX: &str = "attribute ";

/// A record's personal details by kind: name (as separate words), date of birth, email and phone,
/// and whatever [else](super::unknown_fields) may tell people apart.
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
        let differs = |kind: &&str| {
            let both = self.0.get(*kind).zip(other.0.get(*kind));
            both.is_some_and(|(own, theirs)| !own.is_subset(theirs) && !theirs.is_subset(own))
        };
        // Two lists may have the name under different headings.
        let may_hide_name = self.has(UNNAMED_CONTACT) || other.has(UNNAMED_CONTACT);

        self.known_kinds()
            .chain(self.0.keys().map(String::as_str).filter(|k| k.starts_with(ATTRIBUTE_PREFIX)))
            .chain(may_hide_name.then_some(PROPER_NOUNS))
            .find(differs)
    }

    pub(super) fn has(&self, kind: &str) -> bool {
        self.0.contains_key(kind)
    }

    /// The kinds whose meaning is known.
    fn known_kinds(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str).filter(|kind| {
            !kind.starts_with(ATTRIBUTE_PREFIX) && ![PROPER_NOUNS, UNNAMED_CONTACT].contains(kind)
        })
    }

    /// Whether the record says more about its person than the address that was searched for.
    pub fn is_distinctive(&self) -> bool {
        let mut values = self.known_kinds().filter_map(|kind| self.0.get(kind)).flatten();
        self.has(PROPER_NOUNS) || values.any(|value| value != SEARCHED_ADDRESS_PLACEHOLDER)
    }
}
