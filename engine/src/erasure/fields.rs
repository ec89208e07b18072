//! Flattens a customer's identifiers and attributes into named text fields, and guesses from a
//! field's name whose address it holds.
//!
//! The word lists are English and will never be complete, so do not extend them. A name that they
//! lack must lead to a question, never to an erasure.

use crate::catalog::address::Recipients;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::value::Value;

const EMAIL_WORDS: &str = "email mail emailaddress";
const PHONE_WORDS: &str =
    "phone phonenumber mobile mobilephone cell cellphone tel telephone msisdn sms whatsapp";
/// Words in a field's name that give the kind of address, such as `work`, but not its owner.
const NEUTRAL_WORDS: &str = "e address addresses number no work business home personal private primary secondary main alt \
                       alternate alternative customer user profile login";
/// Words in a field's name, such as `billing`, that could refer to the customer or to someone else.
const PURPOSE_WORDS: &str =
    "contact account billing invoice shipping delivery notification newsletter marketing";
const STAFF_WORDS: &str = "owner manager agent assignee assigned rep staff csm advisor adviser approver reviewer sales \
                     salesperson support team supervisor colleague";
const THIRD_PARTY_WORDS: &str = "by referrer referral inviter invitee friend spouse partner parent guardian emergency gift \
                           payer cardholder seller cc bcc";
const ID_WORDS: &str = "id no nr number key ref uuid";
const OBJECT_WORDS: &str = "order cart basket checkout invoice payment purchase transaction shipment booking reservation \
                      appointment ticket case claim loan application quote deal lead subscription contract policy \
                      visit visitor session device cookie anonymous";

/// Whose address a field holds, judging by its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AddressHolder {
    /// The customer's, like `work_email`.
    Customer,
    /// Probably the customer's, like `billing_email`.
    Unclear,
    /// A staff member's, like `owner_email`.
    Staff,
    /// Another person's, like `referred_by`.
    ThirdParty,
    /// The field's name gives no clue.
    Unknown,
}

/// The words of a name in snake case, camel case or with spaces.
fn split_into_words(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    let mut was_lower = false;
    for c in name.chars() {
        if was_lower && c.is_uppercase() {
            spaced.push(' ');
        }
        was_lower = c.is_lowercase();
        spaced.push(if c.is_alphabetic() { c } else { ' ' });
    }
    spaced.split_whitespace().map(str::to_lowercase).collect()
}

fn is_in_word_list(word: &str, lists: &[&str]) -> bool {
    lists
        .iter()
        .flat_map(|list| list.split(' '))
        .any(|one| one == word || Some(one) == word.strip_suffix('s'))
}

pub(super) fn address_holder_of(name: &str) -> AddressHolder {
    let words = split_into_words(name);
    let has = |lists: &[&str]| words.iter().any(|word| is_in_word_list(word, lists));
    if has(&[STAFF_WORDS]) {
        AddressHolder::Staff
    } else if has(&[THIRD_PARTY_WORDS]) {
        AddressHolder::ThirdParty
    } else if !has(&[EMAIL_WORDS, PHONE_WORDS]) {
        AddressHolder::Unknown
    } else if words.iter().all(|w| is_in_word_list(w, &[EMAIL_WORDS, PHONE_WORDS, NEUTRAL_WORDS])) {
        AddressHolder::Customer
    } else if words
        .iter()
        .all(|w| is_in_word_list(w, &[EMAIL_WORDS, PHONE_WORDS, NEUTRAL_WORDS, PURPOSE_WORDS]))
    {
        AddressHolder::Unclear
    } else {
        AddressHolder::Unknown
    }
}

/// Like [`address_holder_of`], but ignores the objects around a field unless they name someone
/// else, so that `order.email` is judged as `email`.
pub(super) fn nested_field_address_holder(name: &str) -> AddressHolder {
    match (address_holder_of(name), name.rsplit_once('.')) {
        (AddressHolder::Unknown, Some((_, last))) => address_holder_of(last),
        (whole, _) => whole,
    }
}

/// Whether a field's name suggests a phone number of someone other than the customer, like
/// `driver_phone`.
pub(super) fn is_third_party_phone_field(name: &str) -> bool {
    const OWN_PHONE_WORDS: &str = "to from recipient new old previous preferred verified order client member lead buyer guest";
    let words = split_into_words(name.rsplit('.').next().unwrap_or(name));
    words.iter().any(|word| is_in_word_list(word, &[PHONE_WORDS]))
        && !words.iter().all(|word| {
            is_in_word_list(word, &[PHONE_WORDS, NEUTRAL_WORDS, PURPOSE_WORDS, OWN_PHONE_WORDS])
        })
}

/// A field's name without generic words such as `id` or `number`: `member` for `memberId`, and
/// `None` for `id`.
pub(super) fn field_name_stem(name: &str) -> Option<String> {
    let mut words = split_into_words(name);
    words.retain(|word| !is_in_word_list(word, &[ID_WORDS]));
    (!words.is_empty()).then(|| words.join(" "))
}

/// Whether a field with this [`field_name_stem`] refers to a person, like `customer` or
/// `requested by`.
pub(super) fn is_person_field_stem(stem: &str) -> bool {
    const PERSON: &str =
        "by who customer user username member contact person client buyer requester subscriber";
    stem.rsplit(' ').next().is_some_and(|word| is_in_word_list(word, &[PERSON]))
}

/// Whether an identifier clearly names a person, so that two values mean two people.
pub(super) fn is_person_identifier(name: &str) -> bool {
    const PERSON: &str = "customer user username uid member membership contact person client subscriber profile crm \
                          external patient student employee donor player passenger";
    let Some(stem) = field_name_stem(name) else {
        return name == "id";
    };
    let last = stem.rsplit(' ').next().unwrap_or_default();
    let forms = [last, last.trim_end_matches("id")];
    !is_object_identifier(name) && forms.iter().any(|word| is_in_word_list(word, &[PERSON]))
}

/// Whether a field of an event is for someone other than its customer, as `approved_by` is and
/// `requested_by` is not.
pub(super) fn refers_to_other_person(name: &str) -> bool {
    const OWN_ACTION_WORDS: &str = "requested ordered placed booked bought purchased paid submitted created opened sent \
                           initiated returned cancelled canceled";
    let words = split_into_words(name);
    let is_own_act = words.iter().any(|word| is_in_word_list(word, &[OWN_ACTION_WORDS]));
    words.iter().any(|word| {
        is_in_word_list(word, &[STAFF_WORDS, THIRD_PARTY_WORDS]) && !(is_own_act && word == "by")
    })
}

/// Whether an identifier names something of which one person can have several, such as an order.
pub(super) fn is_object_identifier(name: &str) -> bool {
    split_into_words(name).iter().any(|word| is_in_word_list(word, &[OBJECT_WORDS]))
}

/// Whether a field is nothing but the number of such a thing, like `invoice` or `order_id`.
pub(super) fn is_object_number(name: &str) -> bool {
    field_name_stem(name).is_some_and(|stem| is_in_word_list(&stem, &[OBJECT_WORDS]))
}

/// Which personal detail a field holds, if any.
pub(super) fn personal_detail_kind(name: &str) -> Option<&'static str> {
    const NAME_WORDS: &str = "name fullname displayname firstname fname forename givenname lastname lname familyname surname";
    const BIRTH_DATE_WORDS: &str = "birthday birthdate dateofbirth dob";
    let mut words = split_into_words(name);
    words.retain(|word| !is_in_word_list(word, &["customer contact member person profile trait"]));
    let name = words.concat();
    let kinds = [("name", NAME_WORDS), ("date of birth", BIRTH_DATE_WORDS)];
    kinds.into_iter().find_map(|(kind, list)| is_in_word_list(&name, &[list]).then_some(kind))
}

/// An identifier, or one text or number within an attribute.
#[derive(Debug)]
pub(super) struct Field {
    /// Nested names are joined with dots.
    pub name: String,
    pub text: String,
    pub is_identifier: bool,
}

impl Field {
    pub fn identifier(name: &str, value: &str) -> Field {
        Field { name: name.to_owned(), text: value.to_owned(), is_identifier: true }
    }

    /// The field's normalised addresses. Bare digits may be an ID or a date, so they count only
    /// under a name for a phone number.
    pub fn addresses(&self) -> Vec<String> {
        let is_phone = || {
            let words = split_into_words(&self.name);
            words.iter().any(|word| is_in_word_list(word, &[PHONE_WORDS]))
                && words
                    .last()
                    .is_some_and(|word| is_in_word_list(word, &[PHONE_WORDS, NEUTRAL_WORDS]))
        };
        let mut found = Recipients::read(&self.text).addresses;
        found.retain(|address| {
            address.contains('@')
                || (address.starts_with('+') && self.text.contains('+'))
                || is_phone()
        });
        found
    }

    pub fn describe(&self) -> String {
        let kind = if self.is_identifier { "identifier" } else { "attribute" };
        format!("{kind} {}", self.name)
    }
}

/// Flattens a value into one field for each string or number in it.
pub(super) fn flatten_value(name: &str, value: &Value) -> Vec<Field> {
    match value {
        Value::List(items) => items.iter().flat_map(|item| flatten_value(name, item)).collect(),
        Value::Map(map) => map
            .iter()
            .flat_map(|(key, item)| flatten_value(&format!("{name}.{key}"), item))
            .collect(),
        Value::String(_) | Value::Int(_) | Value::Double(_) => {
            vec![Field { name: name.to_owned(), text: value.to_text(), is_identifier: false }]
        }
        _ => Vec::new(),
    }
}

/// A customer's identifiers and attributes, flattened into fields.
pub(super) fn from_customer(customer: &Customer) -> impl Iterator<Item = Field> {
    let identifiers =
        customer.identifiers.iter().map(|one| Field::identifier(&one.name, &one.value));
    // A record that has reached its limit of identifiers keeps a new address only in
    // `links.latest`.
    let latest =
        customer.links.latest.iter().map(|(name, one)| Field::identifier(name, &one.value));
    let attributes =
        customer.attributes.iter().flat_map(|(name, one)| flatten_value(name, &one.value));
    identifiers.chain(latest).chain(attributes)
}

/// The identifiers that this customer has used but does not own, because of a link conflict or an
/// unlink.
pub(super) fn foreign_identifiers(customer: &Customer) -> impl Iterator<Item = Field> {
    customer
        .links
        .conflicts
        .iter()
        .map(|c| &c.identifier)
        .chain(&customer.links.separated)
        .filter(|one| !customer.owns(one))
        .map(|one| Field::identifier(&one.name, &one.value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fields_name_determines_whose_address_it_holds() {
        for (names, expected) in [
            ("email,E-Mail,workEmail,phone_2,emails,profile.MobilePhone", AddressHolder::Customer),
            ("billing_email,contact.phone", AddressHolder::Unclear),
            ("owner_email,salesRep.email,Account Manager", AddressHolder::Staff),
            ("referred_by,emergency_phone", AddressHolder::ThirdParty),
            ("note,customer_no,landlord_phone", AddressHolder::Unknown),
        ] {
            for name in names.split(',') {
                assert_eq!(address_holder_of(name), expected, "{name}");
            }
        }
    }

    #[test]
    fn identifier_names_for_people_are_distinguished_from_other_identifier_names() {
        for name in ["id", "member", "customer_no", "crm_id", "userid", "shop_user"] {
            assert!(is_person_identifier(name), "{name}");
        }
        for name in ["trip", "orderid", "ref", "customer_return", "anonymous_user"] {
            assert!(!is_person_identifier(name), "{name}");
        }
    }

    #[test]
    fn ids_and_dates_are_not_phone_numbers() {
        for (name, text, count) in [
            ("mobile", "0612345678", 1),
            ("contact", "+31612345678", 1),
            ("customer_no", "0031612345678", 0),
            ("phone_verified_at", "2026-01-02", 0),
        ] {
            assert_eq!(Field::identifier(name, text).addresses().len(), count, "{name}");
        }
    }
}
