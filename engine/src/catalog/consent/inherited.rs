//! The opt-outs that a returning customer inherits from their erased record.
//!
//! An erasure turns the record's own opt-out into a *lasting* one: an entry without a topic under each identifier, beside the
//! choices of topics. An opt-out that was only listed for an address stays there, and the erasure's receipt leads to it.

use super::{addresses_of, consent_after};
use crate::catalog::CatalogState;
use crate::catalog::topics::{LEFT, Subscriber, choice_key};
use crate::erasure::RecordId;
use sojourn_journey::contact::{EMAIL, consent};
use sojourn_journey::customer::Customer;
use sojourn_journey::feature::Feature;
use sojourn_proto::v1::{Suppression, SuppressionReason};

/// Whether an entry is a full opt-out that is listed under an identifier.
pub fn is_lasting(entry: &Suppression) -> bool {
    entry.reason == LEFT && entry.topic.is_empty()
}

/// The time of the latest inherited opt-out, unless the customer has consented since. An erased address stands for the
/// customer only until they have an email address again.
pub(super) fn latest_in_force(entries: &[Suppression], customer: &Customer) -> Option<i64> {
    let applies =
        |entry: &&Suppression| is_lasting(entry) || addresses_of(customer, EMAIL).is_empty();
    let latest = entries.iter().filter(applies).map(|entry| entry.at).max();
    latest.filter(|at| !consent_after(customer, *at))
}

impl CatalogState {
    /// The entry that keeps a record's opt-out after its erasure, if the cluster's feature level allows one.
    pub fn new_lasting_opt_out(
        &self,
        workspace: &str,
        record: RecordId,
        at: i64,
    ) -> Option<Suppression> {
        Feature::LastingOptOuts
            .is_available_at(self.cluster.level)
            .then(|| Suppression {
                address: choice_key(workspace, record),
                reason: LEFT,
                at,
                ..Suppression::default()
            })
    }

    /// The lasting opt-outs of a person's identifiers.
    pub fn lasting_opt_outs(&self, workspace: &str, who: &Subscriber) -> Vec<Suppression> {
        let mut entries = self.own_choices(workspace, who);
        entries.retain(is_lasting);
        entries
    }

    /// The time of the opt-out that must outlive a customer's record, if there is one.
    pub fn opt_out_to_keep(&self, workspace: &str, customer: &Customer) -> Option<i64> {
        let lasting = self.lasting_opt_outs(workspace, &Subscriber::of(customer));
        let recorded = consent::unsubscribed_at(customer).map(|at| at.0);
        recorded.max(latest_in_force(&lasting, customer))
    }

    /// A person's lasting opt-outs, and those of their erased addresses.
    pub(super) fn inherited_opt_outs(&self, workspace: &str, who: &Subscriber) -> Vec<Suppression> {
        if self.erasures.count() == 0 || self.suppressions.count(workspace) == 0 {
            return Vec::new();
        }
        let mut entries = self.lasting_opt_outs(workspace, who);
        // An address that the person has again is judged in its readable form, which shows whether it is a phone number.
        let is_current = |entry: &Suppression| {
            let mut addresses = who.addresses.iter();
            addresses.any(|address| self.suppressions_of(workspace, address).contains(entry))
        };
        for identifier in &who.identifiers {
            let record = RecordId::of(workspace, identifier).to_string();
            for hashed in self.erasures.addresses_of(&record) {
                let listed = self.suppressions.listed_as(workspace, &hashed);
                entries.extend(listed.filter(|entry| {
                    entry.reason() == SuppressionReason::Unsubscribed
                        && entry.topic.is_empty()
                        && !is_current(entry)
                }));
            }
        }
        entries
    }
}
