//! Works out whether an email's recipient is the customer, and so whether its opens, clicks and
//! unsubscribes count as theirs.
//!
//! The result never decides whether an email is sent. The customer's opt-out applies to every email
//! that is neither internal nor required.

use crate::customers::customer::Customer;
use crate::data::value::Value;
use crate::language::compiled::Action;

/// Words in a field name that only mean "email address".
const ADDRESS_WORDS: &str = "email emails mail e address addr";
/// Parts of a field name that only mean "phone number", longest first.
const PHONE_WORDS: &str = "phone_number mobile_number phonenumber mobilenumber telephone whatsapp msisdn mobile phone cell";
/// Words in a field name that are consistent with the customer's own address, as in `work_email`
/// and `Shop.Order.email`.
const OWN_ADDRESS_WORDS: &str = "customer user subscriber profile own work business home personal private primary secondary \
    main preferred alt alternate alternative new old login signup order cart checkout ticket form id key vars data \
    payload object attributes identifiers traits properties";
/// Words in a field name that are taken to mean the customer only if they have no email address of
/// their own. For a seller, `buyer_email` is someone else's.
const POSSIBLE_CUSTOMER_WORDS: &str = "client member lead buyer applicant guest";
/// Words in a field name that could mean either the customer or someone else.
const NEUTRAL_WORDS: &str = "to recipient contact account billing invoice shipping notification";
/// Words in a field name that mean a member of staff.
const STAFF_ROLE_WORDS: &str = "owner manager agent assignee assigned rep staff csm advisor adviser approver reviewer sales \
    support team supervisor";

/// The person who receives an email.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EmailReader {
    /// The customer. Unsubscribing opts them out of every channel.
    Customer,
    /// Probably the customer. Opens and clicks count, but unsubscribing only suppresses the
    /// address.
    Unconfirmed,
    /// Someone else. Nothing is tracked, and unsubscribing only suppresses the address.
    Other,
}

impl EmailReader {
    /// Identifies the reader of an `email` action that goes to `to`, which is empty if the address
    /// is not known.
    pub fn infer(action: &Action, customer: &Customer, to: &str) -> EmailReader {
        match action.options.internal {
            Some(true) => return EmailReader::Other,
            Some(false) => return EmailReader::Customer,
            None if is_own_address(to, customer) => return EmailReader::Customer,
            None => {}
        }
        let Some(computed) = action.to.as_ref().filter(|to| !to.is_plain()) else {
            let fixed = action.to.as_ref().map_or("", |to| &to.source);
            return if is_own_address(fixed, customer) {
                EmailReader::Customer
            } else {
                EmailReader::Other
            };
        };

        // Liquid tags can assign variables, whose names say nothing about whose address they hold.
        if computed.needs_liquid() && computed.source.contains("{%") {
            return EmailReader::Unconfirmed;
        }

        let has_address = customer.address("email").is_some();
        let judge = |path: &str| match AddressOwnerHint::of_path(path) {
            AddressOwnerHint::Own if !has_address || path.starts_with("customer.") => {
                EmailReader::Customer
            }
            AddressOwnerHint::Party if !has_address => EmailReader::Customer,
            AddressOwnerHint::Role => EmailReader::Other,
            AddressOwnerHint::Qualified if has_address => EmailReader::Other,
            AddressOwnerHint::Own
            | AddressOwnerHint::Party
            | AddressOwnerHint::Neutral
            | AddressOwnerHint::Qualified => EmailReader::Unconfirmed,
        };

        // With a fallback or a condition, any of the values may have supplied the address.
        let has_literal = strip_display_name(&computed.source).contains('@');
        address_paths(&computed.source)
            .map(judge)
            .chain(has_literal.then_some(EmailReader::Other))
            .reduce(|a, b| if a == b { a } else { EmailReader::Unconfirmed })
            .unwrap_or(EmailReader::Unconfirmed)
    }
}

/// Whether an address is one of the customer's identifiers, or is in an attribute such as `email`
/// or `work_email`.
pub fn is_own_address(to: &str, customer: &Customer) -> bool {
    let address = strip_display_name(to).to_lowercase();
    let same = |own: &str| !address.is_empty() && strip_display_name(own).to_lowercase() == address;
    // `username` identifies the customer, but `notary_email` names someone else.
    let identifies = |name: &str| match AddressOwnerHint::of_path(name) {
        AddressOwnerHint::Own | AddressOwnerHint::Party | AddressOwnerHint::Neutral => true,
        AddressOwnerHint::Qualified => !name.to_lowercase().contains("mail"),
        AddressOwnerHint::Role => false,
    };
    let mut identifiers = customer.identifiers.iter();
    identifiers.any(|i| same(&i.value) && (customer.owns(i) || identifies(&i.name)))
        || customer.attributes.iter().any(|(name, attribute)| {
            matches!(&attribute.value, Value::String(own) if same(own))
                && AddressOwnerHint::of_path(name) == AddressOwnerHint::Own
        })
}

/// Whether a path names an address of the customer, as `customer.email` and `customer.work_email`
/// do.
pub(crate) fn names_own_address(path: &str) -> bool {
    let field = path.strip_prefix("customer").unwrap_or_default();
    field.starts_with(['.', '['])
        && field.to_lowercase().contains("mail")
        && AddressOwnerHint::of_path(path) == AddressOwnerHint::Own
}

/// Whether a recipient's template reads a value that is named like the customer's own email address
/// or phone number, such as `customer.mobile` or `signal.data.phone`.
pub(super) fn reads_own_address(source: &str) -> bool {
    address_paths(source).any(|path| {
        let words = PHONE_WORDS.split(' ');
        let as_email = words.fold(path.to_lowercase(), |path, word| path.replace(word, "email"));
        as_email.contains("mail") && AddressOwnerHint::of_path(&as_email) == AddressOwnerHint::Own
    })
}

/// An address without its display name.
pub fn strip_display_name(to: &str) -> &str {
    to.trim()
        .strip_suffix('>')
        .and_then(|to| to.rsplit_once('<'))
        .map_or(to, |(_, address)| address)
        .trim()
}

/// What the name of a value says about whose address it holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum AddressOwnerHint {
    /// The customer's own address, as in `customer.work_email`.
    Own,
    /// A party who may be the customer, as in `vars.buyer_email`.
    Party,
    /// No indication, as in `vars.recipient`.
    Neutral,
    /// Probably someone else, as in `customer.notary_email`.
    Qualified,
    /// A colleague, as in `vars.owner_email`.
    Role,
}

impl AddressOwnerHint {
    /// Classifies each value in an email's `to`, and returns the class least likely to mean the
    /// customer.
    pub(crate) fn of_recipient(source: &str) -> Option<AddressOwnerHint> {
        address_paths(source).map(AddressOwnerHint::of_path).max()
    }

    fn of_path(path: &str) -> AddressOwnerHint {
        // Skip the application name: `Support` in `Support.Ticket.email` does not mean that the
        // reader is staff.
        let names = match path.split_once('.') {
            Some((_, rest)) if rest.contains('.') => rest,
            _ => path,
        };
        names
            .split(|c: char| !c.is_alphabetic())
            .filter(|word| !word.is_empty())
            .map(AddressOwnerHint::of_word)
            .max()
            .unwrap_or(AddressOwnerHint::Neutral)
    }

    fn of_word(word: &str) -> AddressOwnerHint {
        let lowercase = word.to_lowercase();
        let word = lowercase.trim_end_matches("address").trim_end_matches("email");
        let is_in = |list: &str| list.split(' ').any(|listed| listed == word);
        let mut long_roles = STAFF_ROLE_WORDS.split(' ').filter(|role| role.len() > 4);
        if word.is_empty() || is_in(ADDRESS_WORDS) || is_in(OWN_ADDRESS_WORDS) {
            AddressOwnerHint::Own
        } else if is_in(POSSIBLE_CUSTOMER_WORDS) {
            AddressOwnerHint::Party
        } else if is_in(NEUTRAL_WORDS) {
            AddressOwnerHint::Neutral
        } else if is_in(STAFF_ROLE_WORDS) || long_roles.any(|role| word.ends_with(role)) {
            AddressOwnerHint::Role
        } else {
            AddressOwnerHint::Qualified
        }
    }
}

/// The expressions of a `to`, except those in its display name.
fn address_expressions(source: &str) -> impl Iterator<Item = &str> {
    strip_display_name(source).split("{{").skip(1).filter_map(|rest| rest.split("}}").next())
}

/// The values that the address in a `to` reads, such as `customer.email` or
/// `customer["Work email"]`, without method names.
fn address_paths(source: &str) -> impl Iterator<Item = &str> {
    let is_part = |c: char| c.is_alphanumeric() || "_.@]".contains(c);
    let pieces = address_expressions(source).flat_map(move |expression| {
        let mut in_index = false;
        expression.split_inclusive(move |c| {
            in_index = c == '[' || (in_index && c != ']');
            !in_index && !is_part(c)
        })
    });
    let paths = pieces.filter_map(move |piece| match piece.strip_suffix('(') {
        Some(call) => call.rsplit_once('.').map(|(receiver, _)| receiver),
        None => Some(piece.trim_end_matches(|c| !is_part(c))),
    });
    paths.filter(|path| path.contains(['.', '[']) && !path.contains('@'))
}

#[cfg(test)]
mod tests {
    use super::EmailReader::{Customer as Own, Other, Unconfirmed};
    use super::*;
    use crate::data::signal::Identifier;
    use crate::language::compile::{CompileContext, Journey};

    #[test]
    fn a_third_partys_identifier_is_not_the_customers_own_address() {
        for (name, is_own) in [("username", true), ("notary_email", false)] {
            let mut customer = Customer::new(Identifier::new("id", "7").unwrap());
            customer.identifiers.extend(Identifier::new(name, "bo@example.com"));
            assert_eq!(is_own_address("bo@example.com", &customer), is_own);
        }
    }

    #[test]
    fn the_reader_is_inferred_from_the_recipient_expression() {
        let [ann, anonymous] = [("email", "ann@example.org"), ("id", "7")]
            .map(|(name, value)| Customer::new(Identifier::new(name, value).unwrap()));
        // Each case gives the expected reader of bo@example.com for Ann, and for a customer with no
        // address.
        for (to, expected) in [
            ("{{ customer.email }}", [Own, Own]),
            ("{{ customer.name }} <{{ customer.workEmail.trim() }}>", [Own, Own]),
            ("{{ signal.data.email }}", [Unconfirmed, Own]),
            ("{{ signal.data.recipient }}", [Unconfirmed, Unconfirmed]),
            ("{{ customer.notary_email }}", [Other, Unconfirmed]),
            ("{{ signal.data.notary.email }}", [Other, Unconfirmed]),
            ("{{ signal.data['Notary email'] }}", [Other, Unconfirmed]),
            ("{{ customer.accountManagerEmail }}", [Other, Other]),
            ("{{ customer.email | default: 'desk@example.com' }}", [Unconfirmed, Unconfirmed]),
            ("{{ customer.owner | default: customer.email }}", [Unconfirmed, Unconfirmed]),
            ("desk@example.com", [Other, Other]),
            ("desk+{{ customer.id }}@example.com", [Unconfirmed; 2]),
            ("{{ customer.owner.profile.email }}", [Other, Other]),
            ("{{ customer.buyer_email }}", [Unconfirmed, Own]),
        ] {
            let text = format!(
                "journey: j\nentry: [{{ on: a.b }}]\n\
                 stages: [{{ stage: s, enter: [{{ email: {{ to: \"{to}\", template: t }} }}], end: done }}]"
            );
            let compiled = Journey::compile(&text, &CompileContext::default()).expect(to).compiled;
            let action = compiled.actions().next().unwrap();

            let found =
                [&ann, &anonymous].map(|who| EmailReader::infer(action, who, "bo@example.com"));
            assert_eq!(found, expected, "{to}");
            assert_eq!(EmailReader::infer(action, &ann, "Ann <ANN@example.org>"), Own, "{to}");
        }
    }
}
