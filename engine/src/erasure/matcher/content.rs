//! Reads the identifiers and addresses in data of any shape: JSON with its keys, forms, URLs and
//! free text.

use super::{
    MIN_LOOSE_MATCH_BYTES, MatchStrength, SearchTermKind, is_long_enough_for_id, phone_spellings,
};
use crate::catalog::address::{hashed_address, normalize};
use crate::erasure::fields::{self, AddressHolder, Field};
use serde_json::Value as Json;
use sojourn_journey::data::phone::Phone;
use std::borrow::Cow;
use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

/// How many levels of JSON or forms within strings are decoded.
const MAX_ENCODING_DEPTH: usize = 3;
/// A longer key is not used as a field's name.
const MAX_FIELD_NAME_BYTES: usize = 128;
/// The fewest digits of a phone number.
const MIN_PHONE_DIGITS: usize = 7;
/// The maximum number of digit groups in a phone number.
const MAX_PHONE_GROUPS: usize = 8;

pub(super) struct Address {
    pub term: u64,
    /// The hash of each spelling.
    pub hashes: Vec<String>,
    /// Whether the text is clearly an address, and is not in a staff field such as `owner_email`.
    pub is_evident: bool,
    /// How the data relates to the person who has this address.
    pub relation: MatchStrength,
}

/// Everything in some data that could identify a person.
#[derive(Default)]
pub struct SearchableContent {
    workspace: String,
    pub(super) identifiers: BTreeSet<u64>,
    /// The hashed values of fields that refer to a person, such as `requested_by`.
    pub(super) personal: BTreeSet<u64>,
    pub(super) loose: BTreeSet<u64>,
    /// For each field, the hash of its name and the hash of its name and value together.
    pub(super) named: BTreeSet<(u64, u64)>,
    /// Like `named`, but with the stem of each field's name.
    pub(super) stems: BTreeSet<(u64, u64)>,
    pub(super) addresses: BTreeMap<String, Address>,
}

impl SearchableContent {
    /// Extracts the identifiers and addresses from `text`, which may be JSON or URL-encoded.
    pub fn extract(workspace: &str, text: &str) -> SearchableContent {
        let mut content =
            SearchableContent { workspace: workspace.to_owned(), ..SearchableContent::default() };
        content.add(text);
        content
    }

    /// Reads another part of the same data.
    pub fn add(&mut self, text: &str) {
        self.add_encoded(["", ""], text, MAX_ENCODING_DEPTH);
    }

    /// Reads a text, decoding up to `levels` of nested JSON or forms. `names` holds the enclosing
    /// object's name and the field's.
    fn add_encoded(&mut self, names: [&str; 2], text: &str, levels: usize) {
        let text = text.trim();
        if levels > 0
            && text.starts_with(['{', '['])
            && let Ok(json) = serde_json::from_str(text)
        {
            return self.add_json(names, &json, levels - 1);
        }

        if levels > 0 && text.contains('=') && !text.contains(char::is_whitespace) {
            let (path, query) = text.split_once('?').unwrap_or(("", text));
            let mut bystander = None;
            for (name, value) in form_urlencoded::parse(query.as_bytes()) {
                self.add_encoded(["", as_field_name(&name)], &value, levels - 1);
                if fields::refers_to_other_person(as_field_name(&name)) {
                    bystander = Some(name);
                }
            }
            // The query has a field for someone else, such as `referrer`. Scan its raw text under
            // that name, so that their address is not mistaken for the customer's.
            if let Some(name) = bystander {
                self.add_text(names[1], path);
                return self.add_text(&name, query);
            }
        }

        if !text.is_empty() {
            self.add_field(names, text);
        }
    }

    fn add_json(&mut self, names: [&str; 2], json: &Json, levels: usize) {
        match json {
            Json::Object(object) => {
                for (key, value) in object {
                    self.add_text("", key);
                    self.add_json([names[1], as_field_name(key)], value, levels);
                }
            }
            Json::Array(items) => items.iter().for_each(|item| self.add_json(names, item, levels)),
            Json::String(text) => self.add_encoded(names, text, levels),
            Json::Number(number) => self.add_field(names, &number.to_string()),
            Json::Bool(_) | Json::Null => {}
        }
    }

    fn add_field(&mut self, [outer, name]: [&str; 2], text: &str) {
        let workspace = &self.workspace;
        if let Some(stem) = fields::field_name_stem(name).or_else(|| fields::field_name_stem(outer))
        {
            let named = SearchTermKind::Named.hash_parts(workspace, &[&stem, text]);
            if fields::field_name_stem(name).is_some() && fields::refers_to_other_person(outer) {
                self.loose.insert(named);
            } else {
                self.identifiers.insert(named);
                if !text.contains(['@', '+', ' ']) {
                    self.named.insert((SearchTermKind::Name.hash_parts(workspace, &[name]), named));
                }
                if fields::is_person_field_stem(&stem) && !fields::refers_to_other_person(&stem) {
                    self.personal.insert(SearchTermKind::Personal.hash_parts(workspace, &[text]));
                }
            }
            if !text.contains(['@', '+', ' ']) {
                self.stems.insert((SearchTermKind::Stem.hash_parts(workspace, &[&stem]), named));
            }
        }
        self.add_text(&format!("{outer}.{name}"), text);
    }

    fn add_text(&mut self, name: &str, whole: &str) {
        let text = percent_decoded(whole);
        let is_bystander = LazyCell::new(|| fields::refers_to_other_person(name));
        let words = text.split(|c: char| !c.is_alphanumeric() && !"-_@".contains(c));
        // An identifier can contain punctuation, as `auth0|5f7c` does.
        let phrases = text
            .split(|c: char| c.is_whitespace() || "\"<>,;=&?".contains(c))
            .map(|one| one.trim_matches(|c: char| !c.is_alphanumeric()));
        for value in
            words.chain(phrases).chain([whole]).filter(|one| one.len() >= MIN_LOOSE_MATCH_BYTES)
        {
            self.loose.insert(SearchTermKind::Loose.hash_parts(&self.workspace, &[value]));
            if is_long_enough_for_id(value) && !*is_bystander {
                self.identifiers
                    .insert(SearchTermKind::Unique.hash_parts(&self.workspace, &[value]));
            }
        }

        if !text.contains('@') && !has_enough_digits(&text) {
            return;
        }
        let relation =
            if *is_bystander { MatchStrength::Bystander } else { MatchStrength::Address };
        let is_staff = fields::address_holder_of(name) == AddressHolder::Staff;
        for address in Field::identifier(name, whole).addresses() {
            let is_evident = !is_staff && !address.contains('@');
            self.add_address(address, is_evident, relation);
        }
        for address in find_email_addresses(&text) {
            self.add_address(address, !is_staff, relation);
        }
        for number in find_phone_numbers(&text) {
            self.add_address(number, false, relation);
        }
    }

    fn add_address(&mut self, address: String, is_evident: bool, relation: MatchStrength) {
        let workspace = &self.workspace;
        let known = self.addresses.entry(address).or_insert_with_key(|address| {
            let forms = phone_spellings(address);
            Address {
                term: SearchTermKind::Phone.hash_parts(workspace, &[address]),
                hashes: forms
                    .iter()
                    .chain([address])
                    .map(|form| hashed_address(workspace, form))
                    .collect(),
                is_evident,
                relation,
            }
        });
        known.is_evident |= is_evident;
        known.relation = known.relation.min(relation);
    }
}

/// Whether a text contains an email address or a phone number with a plus sign.
pub fn has_address(text: &str) -> bool {
    let text = percent_decoded(text);
    find_email_addresses(&text).next().is_some()
        || (text.contains('+') && find_phone_numbers(&text).iter().any(|one| one.starts_with('+')))
}

fn as_field_name(key: &str) -> &str {
    if key.len() > MAX_FIELD_NAME_BYTES { "" } else { key }
}

fn percent_decoded(text: &str) -> Cow<'_, str> {
    if !text.contains('%') {
        return text.into();
    }
    let form = format!("={}", text.replace('+', "%2B").replace('&', "%26"));
    form_urlencoded::parse(form.as_bytes()).map(|(_, value)| value).collect::<String>().into()
}

fn has_enough_digits(text: &str) -> bool {
    text.matches(char::is_numeric).count() >= MIN_PHONE_DIGITS
}

/// Finds the email addresses anywhere in a text. Skips keys such as `name@odata.type`, which only
/// look like addresses.
fn find_email_addresses(text: &str) -> impl Iterator<Item = String> {
    let is_domain = |domain: &str| domain.contains('.') && !domain.starts_with("odata.");
    text.split(|c: char| !c.is_alphanumeric() && !"@._+-'".contains(c))
        .filter_map(|word| word.trim_matches(['.', '\'']).split_once('@'))
        .filter(move |(_, domain)| is_domain(domain))
        .filter_map(|(local, domain)| {
            normalize(&format!("{local}@{}", domain.split('\'').next()?)).ok()
        })
}

/// The long numbers in a text, read as phone numbers. Two numbers may be adjacent, so every space
/// is tried as a possible end.
fn find_phone_numbers(text: &str) -> Vec<String> {
    let text = text.replace('+', ",+");
    let runs = text.split(|c: char| !c.is_numeric() && !" \u{a0}+-.()".contains(c));
    let mut found = Vec::new();
    for run in runs.map(str::trim).filter(|run| has_enough_digits(run)) {
        let spaces = run.match_indices(' ').map(|(at, _)| at).take(MAX_PHONE_GROUPS);
        let phones = spaces.chain([run.len()]).filter_map(|end| Phone::read(&run[..end]));
        found
            .extend(phones.map(|phone| phone.to_string()).filter(|one| is_long_enough_for_id(one)));
    }
    found
}
