//! Collects what may tell people apart in fields whose names Sojourn does not understand, such as
//! `vorname` and `kundennummer`. Records that differ there are not assumed to be one person's.

use super::address_of;
use super::details::{ATTRIBUTE_PREFIX, PROPER_NOUNS, PersonalDetails, UNNAMED_CONTACT};
use crate::erasure::fields::{self, AddressHolder, Field};
use sojourn_journey::customers::contact::consent::UNSUBSCRIBED;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::phone::Phone;
use xxhash_rust::xxh3::xxh3_64;

/// The most fields of one record that are compared.
const MAX_COMPARED_FIELDS: usize = 128;
/// However a phone number is formatted, this many trailing digits stay the same.
pub(super) const STABLE_PHONE_DIGITS: usize = 7;

/// Whether a record's key stands for a person, although its name does not say so. A contact list has
/// a row for each person.
pub(super) fn has_contact_key(customer: &Customer, is_imported: bool) -> bool {
    let key = &customer.key;
    is_imported && address_of(key).is_none() && !fields::is_person_identifier(&key.name)
}

/// Adds a record's other details. A key's name does not say whose record it is: two leads or two
/// policies with one address may be one person's, or a couple's.
pub(super) fn add_details(customer: &Customer, is_imported: bool, details: &mut PersonalDetails) {
    if has_contact_key(customer, is_imported) {
        details.add(&customer.key.name, &customer.key.value);
    }
    if is_imported && !details.has("name") {
        details.add(UNNAMED_CONTACT, "yes");
    }

    let texts = customer
        .attributes
        .iter()
        .filter(|(name, _)| !name.eq_ignore_ascii_case(UNSUBSCRIBED))
        .flat_map(|(name, attribute)| fields::flatten_value(name, &attribute.value))
        .filter(|field| fields::address_holder_of(&field.name) != AddressHolder::Customer);

    for field in texts.take(MAX_COMPARED_FIELDS) {
        for word in proper_nouns(&field.text) {
            details.add(PROPER_NOUNS, &fingerprint(&word.to_lowercase()));
        }
        if fields::personal_detail_kind(&field.name).is_none()
            && let Some(value) = comparable_value(&field)
        {
            details.add(&format!("{ATTRIBUTE_PREFIX}{}", field.name), &fingerprint(&value));
        }
    }
}

/// The words of a text without digits or addresses that do not start in lower case.
fn proper_nouns(text: &str) -> impl Iterator<Item = &str> {
    let is_wording = !text.contains(|c: char| c.is_numeric() || c == '@');
    text.split(|c: char| !c.is_alphabetic())
        .filter(move |word| is_wording && word.starts_with(|c: char| !c.is_lowercase()))
}

/// A value without its formatting. Amounts, counts and times change for one person, so they have
/// none.
fn comparable_value(field: &Field) -> Option<String> {
    let text = field.text.trim();
    let digits = String::from_iter(text.chars().filter(char::is_ascii_digit));
    let is_time = text.contains(':') && text.starts_with(|c: char| c.is_ascii_digit());
    let is_long_number = digits.len() >= STABLE_PHONE_DIGITS;
    let is_amount =
        !is_long_number && text.chars().all(|c| c.is_ascii_digit() || ".,-".contains(c));

    if is_time || is_amount {
        None
    } else if is_long_number && Phone::read(text).is_some() {
        Some(digits[digits.len() - STABLE_PHONE_DIGITS..].to_owned())
    } else {
        Some(text.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect())
    }
}

/// Keeps long texts out of the messages between nodes.
fn fingerprint(value: &str) -> String {
    format!("{:x}", xxh3_64(value.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use sojourn_journey::customers::customer::Attribute;
    use sojourn_journey::data::signal::Identifier;
    use sojourn_journey::data::time::Time;
    use sojourn_journey::data::value::Value;

    /// Reads `key=value name=value …`. A leading `+` marks an imported record.
    fn details_of(record: &str) -> PersonalDetails {
        let mut pairs =
            record.trim_start_matches('+').split(' ').filter_map(|pair| pair.split_once('='));
        let (name, value) = pairs.next().unwrap();
        let mut customer = Customer::new(Identifier::new(name, value).unwrap());
        for (name, text) in pairs {
            let value = Value::String(text.into());
            customer.attributes.insert(name.to_owned(), Attribute { value, occurred: Time(1) });
        }

        let mut details = PersonalDetails::default();
        add_details(&customer, record.starts_with('+'), &mut details);
        PersonalDetails::from_wire(&details.to_wire())
    }

    #[test]
    fn records_may_be_different_people_whatever_their_fields_are_called() {
        for (one, other, expected) in [
            ("nr=1 vorname=Anna", "nr=2 vorname=Jonas", Some("attribute vorname")),
            ("nr=1 名=花子", "email=a@x.org 名=太郎", Some("attribute 名")),
            ("nr=1 geboren=1981-03-14", "nr=2 geboren=2011-03-15", Some("attribute geboren")),
            ("nr=1 gsm=0612345678", "nr=2 gsm=0612345679", Some("attribute gsm")),
            ("+klantnummer=1", "+klantnummer=2", Some("klantnummer")),
            ("+nr=1 vorname=Anna", "email=a@x.org first_name=Jonas", Some("their details")),
            ("+nr=1 vorname=Anna ort=Bonn", "email=a@x.org first_name=ANNA", None),
            ("nr=1 gsm=06-12345678", "nr=2 gsm=+31612345678", None),
            ("lead_id=1 vorname=Anna", "lead_id=2 vorname=Jonas", Some("attribute vorname")),
            ("policy_no=1 insured=Anna", "policy_no=2 insured=Jonas", Some("attribute insured")),
            ("order=1 artikel=Lampe", "order=2 artikel=Tisch", Some("attribute artikel")),
            ("case=1 spouse=Jonas", "case=2 spouse=Anna", Some("attribute spouse")),
            ("+lead_id=1", "+lead_id=2", Some("lead_id")),
            ("order=1 total=20 city=Bonn", "order=2 total=35 city=BONN", None),
            ("kauf=1 name=Bo betrag=9,50", "kauf=2 name=Bo betrag=120", None),
            ("kauf=1 um=2026-01-05T10:00:00Z", "kauf=2 um=2026-02-05T11:00:00Z", None),
        ] {
            let found = details_of(one).conflicting_kind(&details_of(other)).map(str::to_owned);
            assert_eq!(found.as_deref(), expected, "{one} and {other}");
        }
    }
}
