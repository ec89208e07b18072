//! A customer's current addresses.
//!
//! An address can arrive as an identifier or as an attribute. `customer.email`, `customer.phone`
//! and linked names read the newest value by event time, whichever way it came.

use crate::customers::customer::Customer;
use crate::data::placeholder::is_placeholder;
use crate::data::signal::{Identifier, Signal};
use crate::data::time::Time;
use crate::data::value::Value;
use crate::linking::{LatestIdentifier, Settings};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The names that are addresses even if the workspace does not link them.
pub const ADDRESS_NAMES: [&str; 2] = ["email", "phone"];

/// The time given to the customer key, and to identifiers with no recorded arrival, so that any
/// other address counts as newer.
const OLDEST_ADDRESS_TIME: Time = Time(i64::MIN);

/// The timestamp for an address of unknown age, so that any address with a real timestamp takes
/// precedence.
pub const UNKNOWN_ADDRESS_TIME: Time = Time(0);

impl Signal {
    /// When the customer got the address called `name`, according to the signal's `address_time`.
    /// Returns `None` if that is not set, or `name` is not one of [`ADDRESS_NAMES`].
    pub(crate) fn address_time_of(&self, name: &str, occurred: Time) -> Option<Time> {
        let time = self.address_time.filter(|_| ADDRESS_NAMES.contains(&name))?;
        Some(time.max(UNKNOWN_ADDRESS_TIME).min(occurred))
    }
}

impl Customer {
    /// The value of `customer.NAME`.
    pub fn field(&self, name: &str) -> Option<Cow<'_, Value>> {
        let text = |value: &str| Cow::Owned(Value::String(value.to_owned()));
        let attribute = self.attributes.get(name);
        let raw = || attribute.map(|a| Cow::Borrowed(&a.value));
        if !self.is_address(name) {
            return self.identifier(name).map(text).or_else(raw);
        }
        let edited = attribute.filter(|a| self.is_usable(name, &a.value.to_text()));
        match (edited, self.usable_identifier(name)) {
            (Some(edited), Some((value, since))) if edited.occurred < since => Some(text(value)),
            (Some(edited), _) => Some(Cow::Borrowed(&edited.value)),
            (None, Some((value, _))) => Some(text(value)),
            // There is no usable address. Return a stored placeholder value as it is, so that
            // conditions can test it, but never an unlinked address, which belongs to someone else.
            (None, None) => (self.identifier(name).map(text).or_else(raw))
                .filter(|value| !self.was_unlinked(name, &value.to_text())),
        }
    }

    /// The customer's current address for a name such as `email`, unless it is a placeholder or has
    /// been unlinked.
    pub fn address(&self, name: &str) -> Option<String> {
        let value = self.field(name)?.to_text();
        self.is_usable(name, &value).then_some(value)
    }

    /// The changes to [`crate::linking::Links::latest`] for a signal. An identifier sets the
    /// customer's address only if it arrives with a higher-ranked identifier, or if the signal has
    /// an `address_time`.
    pub fn newest_identifiers(
        &self,
        identity: Option<&Settings>,
        signal: &Signal,
        occurred: Time,
    ) -> BTreeMap<String, LatestIdentifier> {
        let sent = signal.identifiers.as_slice();
        if sent.len() < 2 {
            return BTreeMap::new();
        }

        let route = identity.and_then(|settings| settings.route(sent).ok().flatten());
        let dated = |i: &Identifier| signal.address_time_of(&i.name, occurred);
        let linked = route
            .iter()
            .flat_map(|r| r.identifiers.iter().enumerate())
            .filter_map(|(rank, i)| (rank > 0 || dated(i).is_some()).then_some(i));

        let is_routed =
            |i: &Identifier| route.is_some() && identity.is_some_and(|s| s.rank(&i.name).is_some());
        let others = sent.iter().skip(1).filter(|i| {
            ADDRESS_NAMES.contains(&i.name.as_str())
                && !is_routed(i)
                && !identity.is_some_and(|settings| settings.is_junk(i))
        });

        let mut changes = BTreeMap::new();
        let usable = linked.chain(others).filter(|i| dated(i) != Some(UNKNOWN_ADDRESS_TIME));
        for identifier in usable.filter(|i| self.is_usable(&i.name, &i.value)) {
            let latest =
                self.updated_latest_identifier(identifier, dated(identifier).unwrap_or(occurred));
            changes.entry(identifier.name.clone()).or_insert(latest);
        }

        changes.retain(|name, latest| self.links.latest.get(name) != Some(latest));
        changes
    }

    /// The new entry in `links.latest` after a signal has supplied this identifier.
    fn updated_latest_identifier(
        &self,
        identifier: &Identifier,
        occurred: Time,
    ) -> LatestIdentifier {
        let arrived = |since| LatestIdentifier {
            value: identifier.value.clone(),
            occurred,
            since: Some(since),
        };
        match self.links.latest.get(&identifier.name) {
            Some(known) if known.value == identifier.value => {
                known.combined_with(&arrived(occurred))
            }
            Some(known) if known.occurred <= occurred => arrived(occurred),
            // This late signal shows that the customer had another address after the current one
            // was first seen, so the current one only dates from when it was last seen.
            Some(known) if known.acquired_at() < occurred => {
                LatestIdentifier { since: Some(known.occurred), ..known.clone() }
            }
            Some(known) => known.clone(),
            None => {
                let mut links = self.links.linked.iter();
                match links.find(|link| link.identifier == *identifier) {
                    Some(link) => arrived(link.at.min(occurred)),
                    None if self.identifier(&identifier.name) == Some(&identifier.value) => {
                        arrived(OLDEST_ADDRESS_TIME)
                    }
                    None => arrived(occurred),
                }
            }
        }
    }

    /// Decides which addresses are current after `from` has been merged into this record. `target`
    /// is the customer whom the operator chose to keep, if any, and their addresses win.
    pub(crate) fn choose_addresses_after_merge(
        &mut self,
        from: &Customer,
        target: Option<&Customer>,
        at: Time,
    ) {
        let Identifier { name, value } = &from.key;

        // If an edit had replaced the address in the absorbed customer's key, linking that key now
        // must not make it current again.
        if from.address(name).is_some_and(|edited| edited != *value) {
            self.links.latest.entry(name.clone()).or_insert(LatestIdentifier {
                value: value.clone(),
                occurred: OLDEST_ADDRESS_TIME,
                since: Some(OLDEST_ADDRESS_TIME),
            });
        }

        let Some(target) = target else { return };
        let linked = target.links.latest.keys().map(String::as_str);
        for name in ADDRESS_NAMES.into_iter().chain(linked) {
            let Some(value) = target.address(name) else {
                continue;
            };
            if self.address(name).as_ref() == Some(&value) {
                continue;
            }

            match target.attributes.get(name) {
                Some(edited) if edited.value.to_text() == value => {
                    let mut renewed = edited.clone();
                    renewed.occurred = at;
                    self.attributes.insert(name.to_owned(), renewed);
                }
                _ => {
                    self.attributes.remove(name);
                    let latest = LatestIdentifier { value, occurred: at, since: Some(at) };
                    self.links.latest.insert(name.to_owned(), latest);
                }
            }
        }
    }

    /// Makes the addresses of `kept` win over those of a duplicate that an application has merged
    /// into it. They keep their original times, so an address change that is delivered after the
    /// merge still takes effect.
    pub(crate) fn prefer_addresses_of(&mut self, kept: &Customer) {
        for name in ADDRESS_NAMES {
            let own = kept.address(name);
            let Some(value) = own.clone().or_else(|| self.address(name)) else {
                continue;
            };
            let fallback = LatestIdentifier {
                value,
                occurred: OLDEST_ADDRESS_TIME,
                since: Some(OLDEST_ADDRESS_TIME),
            };
            let mut attribute =
                self.attributes.remove(name).filter(|a| a.value.to_text() == fallback.value);
            if own.is_some() {
                attribute = kept.attributes.get(name).cloned();
            } else if let Some(attribute) = &mut attribute {
                attribute.occurred = UNKNOWN_ADDRESS_TIME;
            }
            self.attributes.extend(attribute.map(|a| (name.to_owned(), a)));
            let latest = kept.links.latest.get(name).cloned().unwrap_or(fallback);
            self.links.latest.insert(name.to_owned(), latest);
        }
    }

    /// Whether to ignore a new `email` or `phone` attribute because it would replace a real address
    /// with a placeholder. A blank value is accepted as a deliberate removal, unless the customer
    /// would then fall back to a different address among their identifiers.
    pub(crate) fn ignores_address_update(&self, name: &str, new: &Value) -> bool {
        if !ADDRESS_NAMES.contains(&name) || !is_placeholder(name, &new.to_text()) {
            return false;
        }
        let known = self.attributes.get(name).map(|known| known.value.to_text());
        let Some(known) = known.filter(|known| !is_placeholder(name, known)) else {
            return false;
        };
        let identifier = self.usable_identifier(name);
        !is_blank(new) || identifier.is_some_and(|(value, _)| !value.eq_ignore_ascii_case(&known))
    }

    fn is_address(&self, name: &str) -> bool {
        let links = &self.links;
        ADDRESS_NAMES.contains(&name)
            || links.latest.contains_key(name)
            || links.linked.iter().any(|link| link.identifier.name == name)
    }

    /// The newest usable value of the identifier called `name`, and when the customer acquired it.
    fn usable_identifier(&self, name: &str) -> Option<(&str, Time)> {
        let latest =
            self.links.latest.get(name).map(|latest| (latest.value.as_str(), latest.acquired_at()));
        let all = self.identifiers.iter().filter(|i| i.name == name);
        latest
            .into_iter()
            .chain(all.map(|i| (i.value.as_str(), OLDEST_ADDRESS_TIME)))
            .find(|(value, _)| self.is_usable(name, value))
    }

    fn is_usable(&self, name: &str, value: &str) -> bool {
        !is_placeholder(name, value) && !self.was_unlinked(name, value)
    }

    fn was_unlinked(&self, name: &str, value: &str) -> bool {
        let separated = &self.links.separated;
        !separated.is_empty() && Identifier::new(name, value).is_ok_and(|i| separated.contains(&i))
    }
}

impl LatestIdentifier {
    /// When the customer acquired this value.
    fn acquired_at(&self) -> Time {
        self.since.unwrap_or(self.occurred)
    }

    /// Combines two entries with the same value.
    pub(crate) fn combined_with(&self, other: &LatestIdentifier) -> LatestIdentifier {
        let has_since = self.since.or(other.since).is_some();
        LatestIdentifier {
            value: self.value.clone(),
            occurred: self.occurred.max(other.occurred),
            since: has_since.then(|| self.acquired_at().min(other.acquired_at())),
        }
    }
}

/// Whether a value is null or an empty text.
pub(crate) fn is_blank(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::String(text) => text.trim().is_empty(),
        _ => false,
    }
}
