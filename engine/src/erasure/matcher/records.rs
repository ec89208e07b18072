//! Recognises the records that carry an identifier, and judges whether each is that person's own.

use super::details::{PersonalDetails, SEARCHED_ADDRESS_PLACEHOLDER};
use super::unknown_fields::{self, STABLE_PHONE_DIGITS};
use super::{PersonMatcher, SearchableContent, address_of};
use crate::catalog::address::{Recipients, normalize};
use crate::convert::value::identifier_to_proto;
use crate::erasure::addresses::{AddressBook, Definitions};
use crate::erasure::fields::{self, AddressHolder, Field};
use crate::erasure::inspect::for_each_decision;
use crate::shard::queries::read::{self, ReadError, Replica};
use crate::shard::replica::customer::CustomerState;
use regex::bytes::Regex;
use sojourn_journey::customers::address::ADDRESS_NAMES;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::{IMPORTED, Identifier};
use sojourn_journey::data::value::Value;
use sojourn_journey::linking::Settings;
use sojourn_proto::cluster::{Carrier, CarrierIdentity};
use sojourn_proto::stored::cause::Cause;
use sojourn_proto::v1::{self, RecordMatch};
use std::collections::BTreeSet;

type ExplainedMatch = (RecordMatch, String);

/// An identifier to look for.
pub struct IdentifierSearch<'a> {
    definitions: Definitions<'a>,
    identifier: &'a Identifier,
    /// The identifier's form in the suppression list, if it is an address.
    address: Option<String>,
    /// Every normalised spelling of the address.
    forms: BTreeSet<String>,
    /// A prefilter that tests encoded history for the address, so that most records need no
    /// decoding.
    hint: Option<Regex>,
    person: PersonMatcher,
}

impl<'a> IdentifierSearch<'a> {
    pub fn new(definitions: Definitions<'a>, identifier: &'a Identifier) -> IdentifierSearch<'a> {
        let Definitions { workspace, state, .. } = definitions;
        let address = address_of(identifier)
            .and_then(|one| state.normalize_for_suppression(workspace, &one).ok());
        let forms = address.iter().flat_map(|one| state.equivalent_address_forms(workspace, one));
        let mut person = PersonMatcher::new(workspace);
        person.add_identifier(identifier);
        if let Some(address) = &address {
            person.add_address(address);
        }
        IdentifierSearch {
            person,
            definitions,
            identifier,
            forms: forms.collect(),
            hint: address.as_deref().and_then(prefilter_regex),
            address,
        }
    }

    /// Describes a record, if it carries or mentions the identifier. Blocks.
    ///
    /// # Errors
    /// The record's history cannot be read.
    pub fn examine_record(
        &self,
        replica: &impl Replica,
        hash: u64,
        record: &CustomerState,
    ) -> Result<Option<Carrier>, ReadError> {
        let customer = &*record.customer;
        let mut verdict = fields::from_customer(customer)
            .filter_map(|field| self.match_field(customer, &field))
            .min();
        if customer.owns(self.identifier) {
            verdict = Some((RecordMatch::Key, format!("identifier {}", self.identifier.name)));
        }
        let is_hinted = self.is_in_history(replica, hash, record)?;
        if verdict.is_none() && !is_hinted {
            return Ok(None);
        }

        let mut book = AddressBook::new(self.definitions, customer);
        let mut since = record.last_at;
        let mut is_imported = customer.activity.signals.contains_key(IMPORTED);
        if verdict.as_ref().is_none_or(|(how, _)| *how != RecordMatch::Key) {
            for_each_decision(replica, hash, record, |decision| {
                since = since.min(decision.at);
                is_imported |= matches!(&decision.cause, Cause::Signal(s) if s.r#type == IMPORTED);
                book.add(decision);
            })?;
        }

        if verdict.as_ref().is_none_or(|(how, _)| *how == RecordMatch::Mention) {
            let known = book.addresses().into_iter().find(|one| self.compare(one).is_some());
            let earlier = known.map(|address| {
                if book.is_recipient(&address) {
                    "a message was addressed to it"
                } else {
                    "an earlier address"
                }
            });
            verdict = earlier.map(|why| (RecordMatch::Possible, why.to_owned())).or(verdict);
        }
        if verdict.is_none() {
            let is_email = self.identifier.value.contains('@');
            let has_another = book.addresses().iter().any(|one| one.contains('@') == is_email);
            verdict = self.match_signals(replica, hash, record, has_another)?;
        }

        Ok(verdict.map(|(relation, why)| Carrier {
            record: Some(v1::FoundRecord {
                key: Some(identifier_to_proto(&customer.key)),
                relation: relation.into(),
                why,
                covered: false,
            }),
            is_pointer: record.pointer().is_some(),
            since: since.0,
            details: self.details(customer, is_imported),
            identity: Some(self.identity_of(customer, is_imported)),
        }))
    }

    /// Whether a signal has the address anywhere, even in a key or a URL.
    fn is_mentioned_in(&self, signal: &v1::Signal) -> bool {
        let mut content = SearchableContent::extract(
            self.definitions.workspace,
            &String::from_utf8_lossy(&signal.data),
        );
        content.add(&String::from_utf8_lossy(&signal.attributes));
        self.person.find_in(&content).is_some()
    }

    fn identity_of(&self, customer: &Customer, is_imported: bool) -> CarrierIdentity {
        let is_stronger = |one: &&Identifier| {
            self.identity().is_some_and(|settings| {
                let wanted = settings.rank(&self.identifier.name);
                settings
                    .rank(&one.name)
                    .is_some_and(|rank| wanted.is_none_or(|wanted| rank < wanted))
                    && !settings.shared.contains(&one.name)
                    && !settings.is_junk(one)
                    && address_of(one).is_none()
            })
        };

        // A record whose key is not a linked identifier, such as an order ID, owns only that key.
        // Its other identifiers may still say which customer it belongs to.
        let is_linked = self.is_linked(&customer.key.name);
        let carried = customer.identifiers.iter().filter(|_| !is_linked);
        let is_keyed_by_address = address_of(&customer.key).is_some();
        // An identifier such as a member ID distinguishes people even if the workspace does not
        // link it.
        let has_contact_key = unknown_fields::has_contact_key(customer, is_imported);
        let is_personal = |one: &Identifier| {
            !is_keyed_by_address
                && (fields::is_person_identifier(&one.name)
                    || (has_contact_key && *one == customer.key))
                && !self.is_linked(&one.name)
                && address_of(one).is_none()
        };

        let rivals = customer.links.conflicts.iter().map(|conflict| &conflict.owner);
        CarrierIdentity {
            owned: customer.owned_identifiers().map(identifier_to_proto).collect(),
            stronger: customer
                .owned_identifiers()
                .chain(carried)
                .filter(|one| is_stronger(one) || is_personal(one))
                .map(identifier_to_proto)
                .collect(),
            apart: rivals.chain(&customer.links.separated).map(identifier_to_proto).collect(),
            is_keyed_by_address,
        }
    }

    /// Whether a signal that created no record is this person's.
    pub fn is_sender_of(&self, signal: &v1::Signal) -> bool {
        signal.identifiers.iter().enumerate().any(|(place, sent)| {
            let is_own = place == 0
                || (self.address.is_some()
                    && fields::address_holder_of(&sent.name) == AddressHolder::Customer);
            is_own
                && self.find_in(&Field::identifier(&sent.name, &sent.value))
                    == Some(AddressLikeness::Same)
        })
    }

    fn identity(&self) -> Option<&Settings> {
        self.definitions.view.identity(self.definitions.workspace)
    }

    fn is_linked(&self, name: &str) -> bool {
        self.identity().is_some_and(|settings| settings.rank(name).is_some())
    }

    fn compare(&self, address: &str) -> Option<AddressLikeness> {
        let wanted = self.address.as_deref().filter(|_| self.forms.contains(address))?;
        let listed = self
            .definitions
            .state
            .normalize_for_suppression(self.definitions.workspace, address)
            .ok()?;
        if listed.starts_with('+') && wanted.starts_with('+') {
            return self.forms.contains(&listed).then_some(AddressLikeness::Same);
        }
        Some(if listed.trim_start_matches('+') == wanted.trim_start_matches('+') {
            AddressLikeness::Same
        } else {
            AddressLikeness::SameNationally
        })
    }

    fn find_in(&self, field: &Field) -> Option<AddressLikeness> {
        let Some(hint) = &self.hint else {
            let is_same = field.name.eq_ignore_ascii_case(&self.identifier.name)
                && field.text.trim() == self.identifier.value;
            return is_same.then_some(AddressLikeness::Same);
        };
        if field.text.is_ascii() && !hint.is_match(field.text.as_bytes()) {
            return None;
        }
        field.addresses().iter().filter_map(|one| self.compare(one)).min()
    }

    /// Whether a field has the digits of the phone number, whatever the field is called.
    fn has_same_digits(&self, field: &Field) -> bool {
        let is_phone_search = self.address.as_ref().is_some_and(|one| !one.contains('@'));
        let may_match =
            |hint: &Regex| !field.text.is_ascii() || hint.is_match(field.text.as_bytes());
        is_phone_search
            && self.hint.as_ref().is_some_and(may_match)
            && !fields::is_object_number(&field.name)
            && Recipients::read(&field.text).addresses.iter().any(|one| self.compare(one).is_some())
    }

    fn match_field(&self, customer: &Customer, field: &Field) -> Option<ExplainedMatch> {
        use RecordMatch::{Mention, Own, Possible};
        let likeness = self.find_in(field);
        if likeness.is_none() && !self.has_same_digits(field) {
            return None;
        }

        let name = field.name.as_str();
        let holder = fields::address_holder_of(&field.name);
        let is_owned =
            customer.owned_identifiers().any(|one| one.name == name && one.value == field.text);
        let is_free_text = holder == AddressHolder::Unknown
            && self.address.is_some()
            && normalize(&field.text).is_err();
        let is_replaced = ADDRESS_NAMES.contains(&name)
            && customer
                .address(name)
                .is_some_and(|now| self.find_in(&Field::identifier(name, &now)).is_none());
        let is_shared = self.identity().is_some_and(|settings| {
            settings.is_junk(self.identifier) || settings.shared.iter().any(|shared| shared == name)
        });

        let (relation, remark) = if fields::foreign_identifiers(customer)
            .any(|one| self.find_in(&one).is_some())
        {
            (Mention, ", which belongs to another customer")
        } else if !is_owned
            && (is_free_text || matches!(holder, AddressHolder::Staff | AddressHolder::ThirdParty))
        {
            (Mention, "")
        } else if likeness.is_none() {
            (Possible, ", if it is their phone number")
        } else if likeness == Some(AddressLikeness::SameNationally) {
            (Possible, ", if it is a number in the same country")
        } else if is_shared {
            (Possible, ", which several people may use")
        } else if is_owned {
            (Own, "")
        } else if is_replaced {
            (Possible, ", which has been replaced")
        } else if field.is_identifier && self.is_linked(name) && self.is_linked(&customer.key.name)
        {
            (Possible, ", which is not linked with it")
        } else if (field.is_identifier && name == self.identifier.name)
            || (self.address.is_some() && holder == AddressHolder::Customer)
        {
            (Own, "")
        } else {
            (Possible, "")
        };
        Some((relation, format!("{}{remark}", field.describe())))
    }

    fn is_in_history(
        &self,
        replica: &impl Replica,
        hash: u64,
        record: &CustomerState,
    ) -> Result<bool, ReadError> {
        let mut found = false;
        if let Some(hint) = &self.hint {
            read::records_while(replica, hash, record.first_index, |entry| {
                found = hint.is_match(&entry.bytes);
                Ok(!found)
            })?;
        }
        Ok(found)
    }

    /// Searches the data of a record's signals for the address. It may be the customer's own,
    /// unless they have a different address.
    fn match_signals(
        &self,
        replica: &impl Replica,
        hash: u64,
        record: &CustomerState,
        has_another: bool,
    ) -> Result<Option<ExplainedMatch>, ReadError> {
        let relation = |field: &Field| match fields::nested_field_address_holder(&field.name) {
            AddressHolder::Customer | AddressHolder::Unclear if !has_another => {
                RecordMatch::Possible
            }
            _ => RecordMatch::Mention,
        };
        let mut closest: Option<RecordMatch> = None;
        for_each_decision(replica, hash, record, |decision| {
            if let Cause::Signal(signal) = &decision.cause
                && let Ok(data) = Value::from_json(&signal.data)
            {
                let all = fields::flatten_value("", &data);
                let matching = all.iter().filter(|field| self.find_in(field).is_some());
                closest = matching.map(relation).chain(closest).min();
                if closest.is_none() && self.is_mentioned_in(signal) {
                    closest = Some(RecordMatch::Mention);
                }
            }
        })?;
        Ok(closest.map(|relation| (relation, "the data of a signal".to_owned())))
    }

    /// The personal details that can show whether two records with the same identifier belong to
    /// different people.
    fn details(&self, customer: &Customer, is_imported: bool) -> Vec<v1::Identifier> {
        let mut details = PersonalDetails::default();
        let mut addresses = Vec::new();
        for name in ADDRESS_NAMES {
            addresses.extend(customer.address(name).and_then(|text| normalize(&text).ok()));
        }
        addresses.extend(customer.owned_identifiers().filter_map(address_of));

        // Secondary addresses such as `work_email` are often shared, so use them only if the
        // customer has no main address of that kind.
        let main: Vec<&str> = addresses.iter().map(|one| address_kind(one)).collect();
        for field in fields::from_customer(customer) {
            if let Some(kind) = fields::personal_detail_kind(&field.name) {
                for word in field.text.to_lowercase().split([' ', ',']) {
                    details.add(kind, word.trim());
                }
            } else if fields::address_holder_of(&field.name) == AddressHolder::Customer {
                let found = field.addresses().into_iter();
                addresses.extend(found.filter(|one| !main.contains(&address_kind(one))));
            }
        }

        for address in &addresses {
            let value = self
                .compare(address)
                .map_or(spelling_independent_part(address), |_| SEARCHED_ADDRESS_PLACEHOLDER);
            details.add(address_kind(address), value);
        }
        if self.is_linked(&customer.key.name) && address_of(&customer.key).is_none() {
            details.add(&customer.key.name, &customer.key.value);
        }
        unknown_fields::add_details(customer, is_imported, &mut details);
        details.to_wire()
    }
}

fn address_kind(address: &str) -> &'static str {
    if address.contains('@') { "email" } else { "phone" }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum AddressLikeness {
    Same,
    /// Two phone numbers match, except that one of them has no country code.
    SameNationally,
}

/// The part of a normalised address that all of its spellings share.
fn spelling_independent_part(address: &str) -> &str {
    if address.contains('@') {
        address
    } else {
        &address[address.len().saturating_sub(STABLE_PHONE_DIGITS)..]
    }
}

fn prefilter_regex(address: &str) -> Option<Regex> {
    let pattern = match address.rsplit_once('@') {
        // An international domain has two spellings, and a URL encodes `+` and `@`.
        Some((local, domain)) => {
            let domain = if domain.contains("xn--") { "" } else { domain };
            let local = regex::escape(local).replace(r"\+", r"(?:\+|%2B)");
            format!("(?i){local}(?:@|%40){}", regex::escape(domain))
        }
        None => {
            let digits: Vec<String> =
                spelling_independent_part(address).chars().map(String::from).collect();
            digits.join("(?-u:[^0-9A-Za-z]){0,8}")
        }
    };
    Regex::new(&pattern).ok()
}
