//! Collects a customer's addresses from their record and its history: current ones, earlier ones,
//! and the recipients of their messages. Other people's addresses are left out.

use super::fields::{self, AddressHolder, Field};
use crate::catalog::address::Recipients;

use crate::catalog::{CatalogState, View};
use crate::messages::recipients;
use crate::shard::decision::Decision;
use sojourn_journey::customers::contact::addressed::is_written_to_customer;
use sojourn_journey::customers::contact::message;
use sojourn_journey::customers::contact::reader::EmailReader;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::member_email::sender_of_journey;
use sojourn_journey::customers::plan::Catalog;
use sojourn_journey::data::signal::MEMBER_EMAIL;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::event::{Action, EventKind};
use sojourn_journey::language::action_kind::Destination;
use sojourn_proto::stored::cause::Cause;
use std::collections::{BTreeMap, BTreeSet};

/// The parts of the catalog that are needed to find a customer's addresses.
#[derive(Clone, Copy)]
pub struct Definitions<'a> {
    pub workspace: &'a str,
    /// Provides the workspace's contact policy.
    pub state: &'a CatalogState,
    /// Provides the workspace's journeys, endpoints and identity settings.
    pub view: &'a View,
}

pub(super) struct AddressBook<'a> {
    definitions: Definitions<'a>,
    customer: &'a Customer,
    /// Every address that each identifier and attribute has had.
    held: BTreeMap<String, BTreeSet<String>>,
    recipients: BTreeSet<String>,
    /// The recipients of emails that are certainly for the customer.
    declared: BTreeSet<String>,
    colleagues: BTreeSet<String>,
    /// The addresses under names such as `parent_email` and `driver_phone`.
    third_parties: BTreeSet<String>,
    /// A cache of the addresses that are hard-coded in each journey version's source.
    fixed: BTreeMap<(String, u32), Vec<String>>,
    /// The version that each execution was on, as of the last decision added.
    versions: BTreeMap<(String, Option<String>, u32), u32>,
}

impl<'a> AddressBook<'a> {
    pub fn new(definitions: Definitions<'a>, customer: &'a Customer) -> AddressBook<'a> {
        let runs = customer.runs.iter();
        let mut book = AddressBook {
            definitions,
            customer,
            held: BTreeMap::new(),
            fixed: BTreeMap::new(),
            recipients: BTreeSet::new(),
            declared: BTreeSet::new(),
            colleagues: BTreeSet::new(),
            third_parties: BTreeSet::new(),
            versions: runs
                .map(|r| ((r.journey.clone(), r.instance.clone(), r.run), r.version))
                .collect(),
        };
        book.add_fields(fields::from_customer(customer));
        book
    }

    /// Adds the next decision of the record's history.
    pub fn add(&mut self, decision: &Decision) {
        let identifiers = decision.change.identifiers.iter();
        self.add_fields(identifiers.map(|one| Field::identifier(&one.name, &one.value)));
        for (name, attribute) in &decision.change.attributes {
            self.add_fields(fields::flatten_value(name, &attribute.value));
        }
        // An email from an account carries the account's values. Its `owner_email` may well be this
        // member's own address, so these must not mark an address as someone else's.
        if let Cause::Signal(signal) = &decision.cause
            && signal.r#type != MEMBER_EMAIL
            && let Ok(data) = Value::from_json(&signal.data)
        {
            self.classify_addresses_in_value("", &data);
        }

        for part in &decision.parts {
            let run = (part.journey.clone(), part.instance.clone(), part.run);
            let is_from_account = sender_of_journey(&part.journey).is_some();
            for event in &part.events {
                match &event.what {
                    EventKind::Started { version, .. } => {
                        self.versions.insert(run.clone(), *version);
                    }
                    EventKind::Migrated(migrated) => {
                        self.versions.insert(run.clone(), migrated.version);
                    }
                    EventKind::Variable { name, value, .. } if !is_from_account => {
                        self.classify_addresses_in_value(name, value)
                    }
                    EventKind::CaughtUp(early) => {
                        for (name, value) in &early.signal.data {
                            self.classify_addresses_in_value(name, value);
                        }
                    }
                    EventKind::Action(action) => {
                        self.add_action(&part.journey, self.versions.get(&run).copied(), action);
                    }
                    _ => {}
                }
            }
        }
    }

    fn add_fields(&mut self, all: impl IntoIterator<Item = Field>) {
        for field in all {
            self.classify_addresses_in_field(&field);
            for address in field.addresses() {
                self.held.entry(field.name.clone()).or_default().insert(address);
            }
        }
    }

    fn classify_addresses_in_value(&mut self, name: &str, value: &Value) {
        for field in fields::flatten_value(name, value) {
            self.classify_addresses_in_field(&field);
        }
    }

    fn classify_addresses_in_field(&mut self, field: &Field) {
        let list = match fields::address_holder_of(&field.name) {
            AddressHolder::Staff => &mut self.colleagues,
            AddressHolder::ThirdParty => &mut self.third_parties,
            AddressHolder::Unknown if fields::is_third_party_phone_field(&field.name) => {
                &mut self.third_parties
            }
            AddressHolder::Customer | AddressHolder::Unclear | AddressHolder::Unknown => return,
        };
        list.extend(field.addresses());
    }

    /// Whether an address belongs to someone else. A third party's address counts as the customer's
    /// if it is the only way to reach them.
    fn is_someone_elses(&self, address: &str) -> bool {
        let mut own = self
            .held
            .iter()
            .filter(|(name, _)| fields::address_holder_of(name) == AddressHolder::Customer)
            .flat_map(|(_, held)| held);
        self.colleagues.contains(address)
            || (self.third_parties.contains(address)
                && own.any(|one| one.contains('@') == address.contains('@')))
    }

    fn add_action(&mut self, name: &str, version: Option<u32>, action: &Action) {
        let space = self.definitions.view.workspace(self.definitions.workspace);
        let journey = space.and_then(|space| space.journeys.get(name));
        let version = version.or(journey.map(|journey| journey.live)).unwrap_or(0);
        let compiled = space.and_then(|space| space.version(name, version));
        let defined = compiled.as_deref().and_then(|c| message::action_at(c, &action.place));

        let (list, addresses) = match action.kind.destination() {
            Destination::Relay => {
                let list = match defined
                    .map(|defined| EmailReader::infer(defined, self.customer, &action.to))
                {
                    Some(EmailReader::Customer) => &mut self.declared,
                    Some(EmailReader::Other) => &mut self.colleagues,
                    Some(EmailReader::Unconfirmed) | None => &mut self.recipients,
                };
                (list, Recipients::read(&action.to).addresses)
            }
            Destination::Endpoint | Destination::Worker => {
                let mut addresses =
                    self.recipients_of(action, defined.is_some_and(is_written_to_customer));
                // An address that is hard-coded in the journey is the same for every customer, so
                // it is not this customer's.
                let source = journey.and_then(|journey| journey.versions.get(&version));
                if let Some(source) = source.filter(|_| !addresses.is_empty()) {
                    let fixed = self.fixed.entry((name.to_owned(), version)).or_insert_with(|| {
                        Recipients::read(&source.text.replace('\'', "\"")).addresses
                    });
                    addresses.retain(|address| !fixed.contains(address));
                }
                (&mut self.recipients, addresses)
            }
            Destination::Person | Destination::Journeys | Destination::Log => return,
        };
        list.extend(addresses);
    }

    /// The addresses that a webhook or call goes to, if it is a message.
    fn recipients_of(&self, action: &Action, is_to_customer: bool) -> Vec<String> {
        let Definitions { workspace, state, view } = self.definitions;
        let is_channel = is_to_customer || state.is_contact_channel(workspace, &action.to);
        match recipients::declared_recipient(view, workspace, action) {
            Some(to) => Recipients::read(&to).addresses,
            None if is_channel => recipients::addresses_in_body(action).into_iter().collect(),
            None => Vec::new(),
        }
    }

    /// Whether a message for the customer was sent to this address.
    pub fn is_recipient(&self, address: &str) -> bool {
        self.declared.contains(address)
            || (self.recipients.contains(address) && !self.is_someone_elses(address))
    }

    /// The customer's addresses, normalised.
    pub fn addresses(&self) -> BTreeSet<String> {
        let is_own = |address: &&String| !self.is_someone_elses(address);
        let mut all: BTreeSet<String> =
            self.recipients.iter().filter(is_own).chain(&self.declared).cloned().collect();
        for (name, held) in &self.held {
            let holder = fields::address_holder_of(name);
            if holder == AddressHolder::Customer || *name == self.customer.key.name {
                all.extend(held.iter().cloned());
            } else if holder == AddressHolder::Unclear
                || held.iter().any(|one| self.is_recipient(one))
            {
                // A pending email is readdressed when its attribute changes, so it may have gone to
                // any address that the attribute has held.
                all.extend(held.iter().filter(is_own).cloned());
            }
        }
        for address in
            fields::foreign_identifiers(self.customer).flat_map(|field| field.addresses())
        {
            all.remove(&address);
        }
        all
    }
}
