//! Merges two customer records, and separates an identifier from one.

use super::{Link, keep_newest};
use crate::customers::address::{ADDRESS_NAMES, is_blank};
use crate::customers::contact::consent::{self, UNSUBSCRIBED};
use crate::customers::contact::profile::separate_names;
use crate::customers::customer::{Attribute, Customer};
use crate::customers::early::EarlyFact;
use crate::data::placeholder::is_placeholder;
use crate::data::signal::Identifier;
use crate::data::value::Value;
use crate::limits;
use std::collections::{BTreeMap, BTreeSet};

impl Customer {
    /// Merges `other` into this customer, except for its runs. `link` describes the merge of
    /// `other`'s key. Returns the names of the attributes and early facts that did not fit.
    pub fn absorb(&mut self, other: &Customer, link: Link) -> Vec<String> {
        let before = self.clone();
        let with_matching_name = separate_names(self, other);
        let mut left_out = self.absorb_attributes(&with_matching_name);
        self.merge_consent([&before, other]);
        left_out.extend(self.absorb_early_facts(other));
        self.activity.absorb(&other.activity);
        self.absorb_assignments(other);
        self.absorb_queued_signals(other);
        self.absorb_memberships(other, link.at);
        self.members.absorb(&other.members);
        self.absorb_results(other);
        self.absorb_links(other, link);
        left_out
    }

    /// Removes an identifier and those that were linked through it. Returns their links, the
    /// identifier's own first.
    ///
    /// # Errors
    /// The identifier is the customer's key, or is not linked to this customer.
    pub fn unlink(&mut self, identifier: &Identifier) -> Result<Vec<Link>, String> {
        if *identifier == self.key {
            return Err(format!(
                "{identifier} is the customer's key and cannot be unlinked; unlink one of their other identifiers instead"
            ));
        }
        if !self.owns(identifier) {
            return Err(format!("{identifier} is not linked to {}", self.key));
        }
        let mut removed: Vec<Link> = Vec::new();
        for link in std::mem::take(&mut self.links.linked) {
            if link.identifier == *identifier || removed.iter().any(|r| r.identifier == link.into) {
                removed.push(link);
            } else {
                self.links.linked.push(link);
            }
        }
        for Link { identifier, .. } in &removed {
            self.identifiers.retain(|i| i != identifier);
            let latest = &mut self.links.latest;
            latest.retain(|name, l| *name != identifier.name || l.value != identifier.value);
            self.links.separated.push(identifier.clone());
        }
        keep_newest(&mut self.links.separated);
        Ok(removed)
    }

    /// The attributes that record an opt-out or consent. An unlinked identifier keeps a copy of
    /// them.
    pub fn consent_attributes(&self) -> BTreeMap<String, Attribute> {
        let mut kept = self.attributes.clone();
        kept.retain(|name, _| consent::is_consent_attribute(name));
        if let Some(occurred) = consent::unsubscribed_at(self) {
            let value = Value::Bool(true);
            kept.insert(UNSUBSCRIBED.to_owned(), Attribute { value, occurred });
        }
        kept
    }

    /// The customer that an unlinked identifier becomes, from the results of [`Customer::unlink`]
    /// and [`Customer::consent_attributes`]. The caller restores [`Customer::forgotten`], so that
    /// no execution ID is reused.
    pub fn from_unlinked(
        key: Identifier,
        mut links: Vec<Link>,
        consent: BTreeMap<String, Attribute>,
    ) -> Customer {
        links.retain(|link| link.identifier != key);
        let mut customer = Customer::new(key);
        let linked = links.iter().map(|link| link.identifier.clone());
        customer.identifiers.extend(linked);
        customer.links.linked = links;
        customer.attributes = consent;
        customer
    }

    fn absorb_links(&mut self, other: &Customer, link: Link) {
        for identifier in &other.identifiers {
            if !self.identifiers.contains(identifier) {
                self.identifiers.push(identifier.clone());
            }
        }
        let links = &mut self.links;
        links.linked.push(link);
        links.linked.extend(other.links.linked.iter().cloned());
        for (name, theirs) in &other.links.latest {
            let newest = match links.latest.get(name) {
                Some(ours) if ours.value == theirs.value => ours.combined_with(theirs),
                Some(ours) if ours.occurred >= theirs.occurred => continue,
                _ => theirs.clone(),
            };
            links.latest.insert(name.clone(), newest);
        }
        for conflict in &other.links.conflicts {
            links.record(conflict.clone());
        }
        links.separated.extend(other.links.separated.iter().cloned());
        let owned: Vec<Identifier> = self.owned_identifiers().cloned().collect();
        let links = &mut self.links;
        links.conflicts.retain(|c| !owned.contains(&c.identifier));
        links.separated.retain(|i| !owned.contains(i));
        keep_newest(&mut links.separated);
    }

    fn absorb_attributes(&mut self, other: &Customer) -> Vec<String> {
        // A record remembers that an item was removed even if it never had the list.
        let edited = self.attributes.keys().filter(|name| other.has_edited_list(name));
        let names = BTreeSet::from_iter(other.attributes.keys().chain(edited).cloned());

        let mut left_out = Vec::new();
        for name in &names {
            let united = self.merged_list(other, name).unwrap_or_default();
            self.list_times.merge(&united.times);
            let Some(theirs) = united.attribute.as_ref().or(other.attributes.get(name)) else {
                continue;
            };

            let ours = self.attributes.get(name);
            let rank = |a: &Attribute| (has_value(name, &a.value), a.occurred);
            if united.attribute.is_none() && ours.is_some_and(|ours| rank(ours) >= rank(theirs)) {
                continue;
            }
            if consent::is_consent_attribute(name) || self.has_room(name, &theirs.value) {
                self.attributes.insert(name.clone(), theirs.clone());
            } else {
                left_out.push(name.clone());
            }
        }
        self.list_times.merge(&other.list_times);

        left_out
    }

    /// Whether the attribute `name` can be set to `value` within the record's limits.
    fn has_room(&self, name: &str, value: &Value) -> bool {
        let (count, bytes) = self
            .attributes
            .iter()
            .filter(|(other, _)| *other != name && !consent::is_consent_attribute(other))
            .fold((1, name.len() + value.size()), |sum, (name, a)| {
                (sum.0 + 1, sum.1 + name.len() + a.value.size())
            });
        count <= limits::MAX_ATTRIBUTES_PER_CUSTOMER && bytes <= limits::MAX_ATTRIBUTE_BYTES
    }

    fn absorb_early_facts(&mut self, other: &Customer) -> Vec<String> {
        let mut all = other.early.clone();
        all.append(&mut self.early);
        all.sort_by_key(|fact| fact.occurred);
        let mut kept: Vec<EarlyFact> = Vec::new();
        for fact in all {
            kept.retain(|k| {
                (&k.journey, &k.instance, &k.path) != (&fact.journey, &fact.instance, &fact.path)
            });
            kept.push(fact);
        }
        let mut left_out = Vec::new();
        let bytes = |kept: &[EarlyFact]| kept.iter().map(EarlyFact::size).sum::<usize>();
        while kept.len() > limits::MAX_EARLY_FACTS || bytes(&kept) > limits::MAX_EARLY_FACT_BYTES {
            left_out.push(kept.remove(0).path);
        }
        self.early = kept;
        left_out
    }
}

/// Whether an attribute has a usable value. In a merge, an empty one never replaces a usable one.
fn has_value(name: &str, value: &Value) -> bool {
    !(is_blank(value) || (ADDRESS_NAMES.contains(&name) && is_placeholder(name, &value.to_text())))
}
