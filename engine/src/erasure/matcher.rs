//! Decides whether data concerns a person. Exports, erasures, verification and restores all use
//! this module.
//!
//! A [`PersonMatcher`] holds only hashes, because an erasure must recognise them after their
//! records are gone. The rules may change between releases, so replicas never run them while
//! applying an entry. [`IdentifierSearch`] adds what only a customer's record can tell: whether the
//! value is that customer's own. [`HouseholdMember`] and [`PersonalDetails`] tell apart the
//! customers who share it.

mod content;
mod details;
mod households;
mod records;
mod unknown_fields;

pub use content::{SearchableContent, has_address};
pub use details::PersonalDetails;
pub use households::{HouseholdMember, differs_from};
pub use records::IdentifierSearch;

use super::fields::{self, Field};
use crate::catalog::address::{dialling, hashed_address, normalize};
use sojourn_journey::data::phone::Phone;
use sojourn_journey::data::signal::Identifier;
use sojourn_proto::stored::Erasure;
use std::collections::BTreeSet;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The minimum length at which a value is matched anywhere. A shorter value matches only under its
/// field name.
const MIN_LOOSE_MATCH_BYTES: usize = 4;

/// The kinds of search term by which a person is recognised. Each number seeds a hash that erasures
/// store, so the numbers must not change.
#[derive(Clone, Copy)]
enum SearchTermKind {
    /// An identifier's value that is too distinctive to occur by chance, and so matches anywhere.
    Unique = 1,
    /// A value under its name, as in `member_id: 7`.
    Named = 2,
    /// A value in any field that refers to a person, as in `requested_by: 70412`.
    Personal = 3,
    /// A value anywhere, which may be a coincidence.
    Loose = 4,
    /// A spelling of a phone number.
    Phone = 5,
    /// The exact name of one of the person's identifiers. A different value under this name means a
    /// different person.
    Name = 6,
    /// An identifier's normalised name, which matches both `member_id` and `memberId`. A different
    /// value under it is weaker evidence, since it may be a vendor's ID for the same person.
    Stem = 7,
}

impl SearchTermKind {
    fn hash_parts(self, workspace: &str, parts: &[&str]) -> u64 {
        std::iter::once(&workspace)
            .chain(parts)
            .fold(self as u64, |hash, part| xxh3_64_with_seed(part.as_bytes(), hash))
    }
}

/// How closely some data matches a person, from strongest to weakest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum MatchStrength {
    /// The data has one of the person's identifiers.
    Identifier,
    /// The data has one of the person's addresses.
    Address,
    /// The data has one of the person's addresses, but only in a field such as `referrer`. It is
    /// erased, but not exported.
    Bystander,
    /// The data has one of the person's values, but perhaps by chance, or beside someone else's
    /// identifier.
    Possible,
}

impl MatchStrength {
    /// Whether an erasure deletes the data.
    pub fn is_certain(self) -> bool {
        self != MatchStrength::Possible
    }
}

/// The hashes by which a person is recognised.
#[derive(Clone, Debug, Default)]
pub struct PersonMatcher {
    workspace: String,
    /// The hashes of the person's [terms](SearchTermKind). The terms of other people who share an
    /// address are stored with their bits inverted.
    terms: BTreeSet<u64>,
    addresses: BTreeSet<String>,
    /// Whether the person shared an address with a customer who was not erased. A match on the
    /// address alone is then uncertain.
    shares_address: bool,
}

impl PersonMatcher {
    /// Creates a matcher that matches nothing until identifiers or addresses are added.
    pub fn new(workspace: &str) -> PersonMatcher {
        PersonMatcher { workspace: workspace.to_owned(), ..PersonMatcher::default() }
    }

    /// The person whom an erasure removed.
    pub fn from_erasure(erasure: &Erasure) -> PersonMatcher {
        let mut person = PersonMatcher::new(&erasure.workspace);
        person.extend(&erasure.terms, &erasure.addresses);
        person.shares_address = !erasure.separate.is_empty();
        person
    }

    /// Adds stored [terms](PersonMatcher::terms) and hashed addresses.
    pub fn extend(&mut self, terms: &[u64], addresses: &[String]) {
        self.terms.extend(terms);
        self.addresses.extend(addresses.iter().cloned());
    }

    /// The hashed search terms, for storing with an erasure. Hashed addresses are stored
    /// separately.
    pub fn terms(&self) -> Vec<u64> {
        self.terms.iter().copied().collect()
    }

    /// Adds an identifier that belongs to this person alone.
    pub fn add_identifier(&mut self, identifier: &Identifier) {
        if let Some(address) = address_of(identifier) {
            return self.add_address(&address);
        }
        self.terms.extend(self.terms_of(identifier));
        self.add_shared_identifier(identifier);
        if !fields::is_object_identifier(&identifier.name) {
            self.terms.insert(
                SearchTermKind::Stem
                    .hash_parts(&self.workspace, &[&identifier_field_stem(&identifier.name)]),
            );
        }
        if fields::field_name_stem(&identifier.name).is_some()
            && !fields::is_object_identifier(&identifier.name)
        {
            self.terms
                .insert(SearchTermKind::Name.hash_parts(&self.workspace, &[&identifier.name]));
        }
    }

    /// Whether the person has an identifier of this name, but not with this value.
    pub fn has_other_value(&self, name: &str, value: &str) -> bool {
        let workspace = &self.workspace;
        let stem = identifier_field_stem(name);
        self.terms.contains(&SearchTermKind::Stem.hash_parts(workspace, &[&stem]))
            && !self.terms.contains(&SearchTermKind::Named.hash_parts(workspace, &[&stem, value]))
    }

    /// Adds an identifier that others may have too, such as a company's.
    pub fn add_shared_identifier(&mut self, identifier: &Identifier) {
        if identifier.value.len() >= MIN_LOOSE_MATCH_BYTES && address_of(identifier).is_none() {
            self.terms
                .insert(SearchTermKind::Loose.hash_parts(&self.workspace, &[&identifier.value]));
        }
    }

    /// Adds the key of someone else who shares an address with this person.
    pub fn add_other_persons_key(&mut self, key: &Identifier) {
        if address_of(key).is_none() {
            let terms = self.terms_of(key);
            self.terms.extend(terms.into_iter().map(|term| !term));
        }
    }

    /// Adds a normalised address.
    pub fn add_address(&mut self, address: &str) {
        self.addresses.insert(hashed_address(&self.workspace, address));
        for form in phone_spellings(address) {
            self.terms.insert(SearchTermKind::Phone.hash_parts(&self.workspace, &[&form]));
        }
    }

    fn terms_of(&self, identifier: &Identifier) -> Vec<u64> {
        let workspace = &self.workspace;
        let value = identifier.value.as_str();
        let stem = identifier_field_stem(&identifier.name);
        let mut terms = vec![SearchTermKind::Named.hash_parts(workspace, &[&stem, value])];
        if is_long_enough_for_id(value) {
            terms.push(SearchTermKind::Unique.hash_parts(workspace, &[value]));
        } else if value.len() >= MIN_LOOSE_MATCH_BYTES
            && !fields::is_object_identifier(&identifier.name)
        {
            terms.push(SearchTermKind::Personal.hash_parts(workspace, &[value]));
        }
        terms
    }

    /// Whether and how some data concerns this person.
    pub fn find_in(&self, content: &SearchableContent) -> Option<MatchStrength> {
        let has_any = |terms: &BTreeSet<u64>| !self.terms.is_disjoint(terms);
        let is_named = content.named.iter().any(|(_, value)| self.terms.contains(value));
        let is_identified = has_any(&content.identifiers)
            || (has_any(&content.personal) && !self.finds_other_persons_address(content));
        if is_named || (is_identified && !self.finds_other_persons_key(content, &content.stems)) {
            return Some(MatchStrength::Identifier);
        }
        let addresses = content.addresses.values().filter(|one| self.has_address(one));
        match addresses.map(|one| one.relation).min() {
            Some(_)
                if self.shares_address || self.finds_other_persons_key(content, &content.named) =>
            {
                Some(MatchStrength::Possible)
            }
            None if is_identified || has_any(&content.loose) => Some(MatchStrength::Possible),
            found => found,
        }
    }

    /// Whether some data is free of other people's keys and addresses.
    pub fn is_only_person_in(&self, content: &SearchableContent) -> bool {
        !self.finds_other_persons_key(content, &content.stems)
            && !self.finds_other_persons_address(content)
    }

    fn finds_other_persons_address(&self, content: &SearchableContent) -> bool {
        content.addresses.values().any(|one| one.is_evident && !self.has_address(one))
    }

    fn has_address(&self, address: &content::Address) -> bool {
        self.terms.contains(&address.term)
            || address.hashes.iter().any(|hash| self.addresses.contains(hash))
    }

    fn finds_other_persons_key(
        &self,
        content: &SearchableContent,
        fields: &BTreeSet<(u64, u64)>,
    ) -> bool {
        let is_other =
            |(name, value): &(u64, u64)| self.terms.contains(name) && !self.terms.contains(value);
        fields.iter().any(is_other)
            || self.terms.iter().any(|term| {
                content.identifiers.contains(&!term) || content.personal.contains(&!term)
            })
    }
}

/// An identifier's value as a normalised email address or phone number; `None` if it is neither.
pub fn address_of(identifier: &Identifier) -> Option<String> {
    let address = normalize(&identifier.value).ok()?;
    let field = Field::identifier(&identifier.name, &identifier.value);
    field.addresses().contains(&address).then_some(address)
}

/// The field name under which events are likely to carry an identifier. Plain `id` becomes
/// `customer`, because an event's `id` is usually its own.
fn identifier_field_stem(name: &str) -> String {
    fields::field_name_stem(name).unwrap_or_else(|| "customer".to_owned())
}

/// The ways to write an international phone number; none for any other address.
fn phone_spellings(address: &str) -> BTreeSet<String> {
    match Phone::read(address) {
        Some(phone @ Phone::International(_)) => dialling::equivalent_forms(&phone, None),
        _ => BTreeSet::new(),
    }
}

/// Whether a value is too long to be an amount, a date or a word.
fn is_long_enough_for_id(value: &str) -> bool {
    let shortest = match (value.contains(char::is_alphabetic), value.contains(char::is_numeric)) {
        (true, true) => 6,
        (false, true) => 9,
        (_, false) => 14,
    };
    value.len() >= shortest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn identifiers_match_in_any_spelling_but_coincidental_values_do_not() {
        let mut person = PersonMatcher::new("default");
        for (name, value) in [
            ("member", "7"),
            ("id", "70412"),
            ("crm", "K-10077"),
            ("email", "ann@example.org"),
            ("phone", "+447700900123"),
        ] {
            person.add_identifier(&Identifier::new(name, value).unwrap());
        }
        person.add_other_persons_key(&Identifier::new("user", "U-20088").unwrap());

        let check = |expected: Option<MatchStrength>, texts: &[&str]| {
            for text in texts {
                assert_eq!(
                    person.find_in(&SearchableContent::extract("default", text)),
                    expected,
                    "{text}"
                );
            }
        };
        check(
            Some(MatchStrength::Identifier),
            &[
                r#"{"order":{"memberId":7}}"#,
                r#"{"member":{"id":"7"}}"#,
                r#"{"requested_by":70412}"#,
                r#"{"K-10077":true}"#,
                "https://crm.example/people/K-10077?tab=1",
                "a=1&member=7",
            ],
        );
        check(
            Some(MatchStrength::Address),
            &[
                r#"{"text":"Write to\n(Ann\u0040Example.org)."}"#,
                r#"{"seen":{"ann@example.org":1}}"#,
                "to=ann%40example.org",
                "Call +44 (0)7700 900-123 2 times!",
                r#"{"mobile":"07700 900123"}"#,
                r#"{"from":447700900123}"#,
                r#"{"customer":"cus_1","email":"ann@example.org"}"#,
            ],
        );
        check(
            Some(MatchStrength::Bystander),
            &[r#"{"name":"Bo","referrer":"ann@example.org"}"#, "name=Bo&cc=ann%40example.org"],
        );
        check(
            Some(MatchStrength::Possible),
            &[
                r#"{"amount":70412}"#,
                r#"{"id":70412}"#,
                r#"{"member_id":8,"requested_by":70412}"#,
                r#"{"memberId":8,"note":"K-10077"}"#,
                r#"{"member":{"id":8},"note":"K-10077"}"#,
                r#"{"customer_id":8,"note":"K-10077"}"#,
                r#"{"approved_by":70412}"#,
                r#"{"referred_by":"K-10077"}"#,
                r#"{"referrer":{"member_id":7}}"#,
                r#"{"user_id":70412,"email":"bo@example.org"}"#,
                r#"{"member":8,"referred_by":"K-10077"}"#,
                r#"{"member":8,"email":"ann@example.org"}"#,
                "U-20088 uses ann@example.org",
            ],
        );
        check(
            None,
            &[
                r#"{"quantity":7,"member":{"visits":7}}"#,
                "K-100770 and K-10077-b",
                "jo.ann@example.org and ann@example.org.uk",
                "+33 7700 900123",
            ],
        );
    }

    #[test]
    fn annotations_and_numbered_fields_are_not_addresses() {
        for name in ["ann@example.org", r#"seen["+44 7700 900123"].at"#] {
            assert!(has_address(name), "{name}");
        }
        for name in ["@type", "members@odata.count", "members@delta", "+1", "360012345678"] {
            assert!(!has_address(name), "{name}");
        }
    }
}
