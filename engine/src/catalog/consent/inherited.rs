//! The opt-outs that a returning customer inherits from their erased record.
//!
//! An erasure does not change whether a person may be contacted. The record's own opt-out or
//! consent becomes a *lasting* entry in the suppression list, which has no topic and is stored
//! under the hash of each identifier. An opt-out of an email address stays listed under that
//! address, and is found through the hashes in the erasure's receipt. Both kinds apply until the
//! person consents again.

use super::{consented_at, has_consented_since};
use crate::catalog::CatalogState;
use crate::catalog::address::hashed_address;
use crate::catalog::topics::{
    REASON_JOINED, REASON_LEFT, Subscriber, choice_key, is_customer_choice,
};
use crate::record_id::RecordId;
use sojourn_journey::customers::contact::consent;
use sojourn_journey::customers::contact::unclear::UNCLEAR_ENTRY_TIME;
use sojourn_journey::customers::customer::Customer;
use sojourn_proto::v1::{Suppression, SuppressionReason};

/// Whether an entry preserves a customer's overall opt-out or consent across an erasure. Such
/// entries have no topic, and are listed under an identifier's hash rather than an address.
pub fn outlasts_erasure(entry: &Suppression) -> bool {
    is_customer_choice(entry.reason) && entry.topic.is_empty()
}

/// The time of the latest inherited opt-out, unless the customer has consented since.
pub(super) fn latest_opt_out_time(entries: &[Suppression], customer: &Customer) -> Option<i64> {
    let latest = entries.iter().map(|entry| entry.at).max();
    let is_answered = |at: i64| at == UNCLEAR_ENTRY_TIME.0 && customer.has_said_yes();
    latest.filter(|at| !has_consented_since(customer, *at) && !is_answered(*at))
}

/// The opt-outs of a person's erased records, as they are stored.
#[derive(Default)]
pub struct InheritedOptOuts {
    /// The opt-outs that apply unless the person's current record has newer consent.
    pub opt_outs: Vec<Suppression>,
    /// The opt-outs that no longer apply, because the list records later consent under the same
    /// identifier.
    pub withdrawn: Vec<Suppression>,
}

impl CatalogState {
    /// Builds the suppression list entry that preserves a record's opt-out ([`REASON_LEFT`]) or
    /// consent ([`REASON_JOINED`]) across an erasure.
    pub fn entry_outlasting_erasure(
        &self,
        workspace: &str,
        record: RecordId,
        reason: i32,
        at: i64,
    ) -> Suppression {
        Suppression { address: choice_key(workspace, record), reason, at, ..Suppression::default() }
    }

    /// Builds entries that record the customer's consent under each identifier, which permanently
    /// lifts the opt-outs inherited from erased records. The consent on their record is not enough,
    /// because it can stop counting after a later merge.
    pub fn consent_outlasting_erasure(
        &self,
        workspace: &str,
        customer: &Customer,
    ) -> Vec<Suppression> {
        let entries = customer.owned_identifiers().filter_map(|identifier| {
            let record = RecordId::from_key(workspace, identifier);
            let at = consented_at(customer)?;
            Some(self.entry_outlasting_erasure(workspace, record, REASON_JOINED, at))
        });
        entries.collect()
    }

    /// Whether an erasure must preserve a record's consent, because the suppression list has an
    /// entry that the consent may override. `emails` are hashed addresses.
    pub fn must_preserve_consent(
        &self,
        workspace: &str,
        record: RecordId,
        emails: &[String],
    ) -> bool {
        let list = &self.suppressions;
        let mut hashes = self.erasures.email_hashes_of(&record.to_string());
        hashes.extend_from_slice(emails);
        let key = choice_key(workspace, record);
        list.for_exact_address(workspace, &key).any(|entry| outlasts_erasure(&entry))
            || hashes.iter().any(|hashed| {
                let listed = list.for_exact_address(workspace, hashed);
                listed.chain(list.plain_entries_for_hash(workspace, hashed)).next().is_some()
            })
    }

    /// The time of the opt-out that must outlive a customer's record, if there is one.
    pub fn opt_out_to_keep(&self, workspace: &str, customer: &Customer) -> Option<i64> {
        let mut lasting =
            self.inherited_opt_outs(workspace, &Subscriber::from_customer(customer)).opt_outs;
        // Leave out opt-outs that are listed under an address. A copy under the identifier would
        // keep blocking the person after the address was removed from the list.
        lasting.retain(outlasts_erasure);
        let own = if customer.awaits_any_yes() {
            Some(UNCLEAR_ENTRY_TIME)
        } else {
            consent::unsubscribed_at(customer)
        };
        own.map(|at| at.0).max(latest_opt_out_time(&lasting, customer))
    }

    /// The opt-outs that a person inherits from erased records. Each identifier is checked
    /// separately, because they may have belonged to different people.
    pub fn inherited_opt_outs(&self, workspace: &str, who: &Subscriber) -> InheritedOptOuts {
        let list = &self.suppressions;
        let mut found = InheritedOptOuts::default();
        if self.erasures.count() == 0 || list.count(workspace) == 0 {
            return found;
        }

        // Skip the addresses that the person still has, because the ordinary lookup checks them.
        let is_current = |hashed: &str| {
            who.addresses
                .iter()
                .flat_map(|address| self.equivalent_address_forms(workspace, address))
                .any(|form| hashed_address(workspace, &form) == hashed)
        };

        for identifier in &who.identifiers {
            let record = RecordId::from_key(workspace, identifier);
            let (left, joined): (Vec<_>, Vec<_>) = list
                .for_exact_address(workspace, &choice_key(workspace, record))
                .filter(outlasts_erasure)
                .partition(|entry| entry.reason == REASON_LEFT);
            let holds = |entry: &Suppression| joined.iter().all(|consent| consent.at <= entry.at);
            found.opt_outs.extend(left.into_iter().filter(holds));

            for hashed in self.erasures.email_hashes_of(&record.to_string()) {
                let listed = list
                    .for_exact_address(workspace, &hashed)
                    .chain(list.plain_entries_for_hash(workspace, &hashed));
                for entry in listed.filter(|entry| {
                    entry.reason() == SuppressionReason::Unsubscribed && entry.topic.is_empty()
                }) {
                    if !holds(&entry) {
                        found.withdrawn.push(entry);
                    } else if !is_current(&hashed) {
                        found.opt_outs.push(entry);
                    }
                }
            }
        }
        found
    }
}
