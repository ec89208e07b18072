//! The rules for linking identifiers, so that one person is one customer across applications.
//!
//! [`Settings`] says which identifiers belong to a person and when two customers must stay apart.
//! [`Customer::absorb`] and [`Customer::unlink`] change customer records. They read no definitions,
//! so every replica gets the same result. If both customers were in one journey,
//! [`crate::customers::adoption`] joins their executions.

mod accounts;
mod conflict;
mod merge;
mod seen;
mod settings;

pub use conflict::{exceeds_limits, unlink_conflict};
pub use settings::{Route, Settings};

use crate::customers::customer::{Customer, CustomerChange};
use crate::data::reason::{ConflictReason, Note};
use crate::data::signal::Identifier;
use crate::data::time::Time;
use crate::executions::event::Attribution;
use crate::limits;
use std::collections::BTreeMap;

/// The outcome of an execution that a merge made redundant.
pub const MERGED_OUTCOME: &str = "merged";

/// The part of a customer record that linking maintains. Without identity settings, only `latest`
/// is used.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Links {
    /// The identifiers other than the key that resolve to this customer. Each link comes after the
    /// link for its [`Link::into`], if there is one.
    pub linked: Vec<Link>,
    /// Identifiers that arrived with this customer's signals but could not be linked, oldest first.
    pub conflicts: Vec<Conflict>,
    /// Identifiers that were unlinked from this customer, oldest first. Only a manual merge links
    /// them again.
    pub separated: Vec<Identifier>,
    /// For each identifier name, the newest value that arrived in a signal together with a
    /// higher-ranked identifier.
    pub latest: BTreeMap<String, LatestIdentifier>,
}

/// Records that one identifier's customer was merged into another's.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Link {
    /// The key of the record that was merged.
    pub identifier: Identifier,
    /// The key of the record that `identifier` was merged into, which may have been merged since.
    pub into: Identifier,
    /// The merged record's revision. Together with `identifier`, it identifies the merge.
    pub revision: u64,
    pub at: Time,
    pub cause: LinkCause,
    /// Whether the surviving record takes over the merged one's
    /// [`forgotten`](crate::customers::customer::Customer::forgotten), which is false only in links
    /// written before level 12. The record may then keep no sign of a journey that the merged one
    /// entered.
    pub inherits_forgotten_runs: bool,
}

/// The reason that two identifiers were linked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LinkCause {
    /// A signal carried both identifiers.
    Signal {
        /// The application that sent the signal.
        source: String,
        id: String,
        /// The signal's type.
        kind: String,
    },
    /// An operator linked the identifiers or merged their customers.
    Manual(Attribution),
    /// A signal had carried both identifiers before linking was turned on.
    Backfill,
}

/// An identifier that could not be linked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Conflict {
    /// The identifier that would have connected two customers.
    pub identifier: Identifier,
    /// The key of the customer who keeps the identifier.
    pub owner: Identifier,
    /// Why the customers were not merged.
    pub reason: ConflictReason,
    /// When the conflict first occurred.
    pub at: Time,
}

/// The newest value of an identifier.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LatestIdentifier {
    pub value: String,
    /// The event time of the latest signal that carried the value.
    pub occurred: Time,
    /// The event time since which the customer has had the value, so that repeating it does not
    /// undo a later edit. `None` in records written before level 9.
    pub since: Option<Time>,
}

impl Conflict {
    /// The message that tells the sender, in the signal's receipt, why the identifier was not
    /// linked.
    pub fn note(&self) -> Note {
        Note::not_linked(&self.identifier, &self.reason)
    }
}

impl Links {
    pub fn is_empty(&self) -> bool {
        *self == Links::default()
    }

    /// The conflicts among `found` that are not recorded yet, or that other opt-outs must follow.
    pub fn new_conflicts(&self, found: &[Conflict]) -> Vec<Conflict> {
        let is_known = |new: &Conflict| {
            self.conflicts.iter().any(|known| {
                known.identifier == new.identifier
                    && known.owner == new.owner
                    && !new.reason.redirects_opt_outs(&known.reason)
            })
        };
        found.iter().filter(|c| !is_known(c)).cloned().collect()
    }

    pub(crate) fn apply(&mut self, change: &CustomerChange) {
        self.latest.extend(change.latest.clone());
        for conflict in &change.conflicts {
            self.record(conflict.clone());
        }
    }

    fn record(&mut self, conflict: Conflict) {
        self.conflicts.retain(|known| known.identifier != conflict.identifier);
        self.conflicts.push(conflict);
        keep_newest(&mut self.conflicts);
    }
}

fn keep_newest<T>(list: &mut Vec<T>) {
    let excess = list.len().saturating_sub(limits::MAX_CUSTOMER_IDENTIFIERS);
    list.drain(..excess);
}

impl Customer {
    /// Whether `identifier` is this customer's key or is linked to them. [`Customer::identifiers`]
    /// also lists those that appeared in signals but were never linked.
    pub fn owns(&self, identifier: &Identifier) -> bool {
        self.owned_identifiers().any(|owned| owned == identifier)
    }

    /// Whether the customer has an identifier, and no conflict or unlink has left it with someone
    /// else.
    pub fn is_known_by(&self, identifier: &Identifier) -> bool {
        let links = &self.links;
        self.owns(identifier)
            || (self.identifiers.contains(identifier)
                && !links.separated.contains(identifier)
                && links.conflicts.iter().all(|c| c.identifier != *identifier))
    }

    /// The identifiers that resolve to this customer: their key first, then the linked ones.
    pub fn owned_identifiers(&self) -> impl Iterator<Item = &Identifier> {
        let linked = self.links.linked.iter().map(|link| &link.identifier);
        std::iter::once(&self.key).chain(linked)
    }

    /// The value of the identifier called `name`: the newest that arrived together with a stronger
    /// identifier, or else the first one seen.
    pub fn identifier(&self, name: &str) -> Option<&str> {
        if let Some(latest) = self.links.latest.get(name) {
            return Some(&latest.value);
        }
        std::iter::once(&self.key)
            .chain(&self.identifiers)
            .find(|i| i.name == name)
            .map(|i| i.value.as_str())
    }
}
