//! People's choices of topics, which are entries of the suppression list.
//!
//! An opt-out is listed under the person's address, and under a hash of each of the customer's
//! identifiers. The entries under identifiers follow the customer through merges and changes of
//! address. They use the reason codes [`REASON_LEFT`] and [`REASON_JOINED`], and the API never
//! lists them.

use super::CatalogState;
use super::address::hashed_address;
use super::consent::{addresses_of, evidence_from_suppression};
use crate::convert::value::identifier_to_proto;
use crate::record_id::RecordId;
use sojourn_journey::customers::address::ADDRESS_NAMES;
use sojourn_journey::customers::contact::ContactPolicy;
use sojourn_journey::customers::contact::unclear::UNCLEAR_ENTRY_TIME;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Identifier;
use sojourn_proto::v1::{ConsentState, GetTopicsRequest, Suppression, TopicChoice};
use std::collections::{BTreeMap, BTreeSet};

/// The reason code for a customer's opt-out from the entry's topic, which overrides
/// [`REASON_JOINED`]. Without a topic, it covers all topics.
pub const REASON_LEFT: i32 = 100;
/// The reason code for a customer's subscription to the entry's topic. Without a topic, it records
/// general consent.
pub const REASON_JOINED: i32 = 101;

/// Whether entries with this reason belong to a customer rather than to an address.
pub fn is_customer_choice(reason: i32) -> bool {
    matches!(reason, REASON_LEFT | REASON_JOINED)
}

/// Whether a topic's entry is an opt-out, rather than a subscription or a list's missing answer.
pub(super) fn overrides_subscription(entry: &Suppression) -> bool {
    entry.reason != REASON_JOINED && entry.at != UNCLEAR_ENTRY_TIME.0
}

/// The hash that takes the place of an address in the suppression list entries for a customer
/// record's own choices.
pub fn choice_key(workspace: &str, record: RecordId) -> String {
    hashed_address(workspace, &format!("customer {record}"))
}

/// The identifiers and normalised addresses of one person.
#[derive(Clone, Debug, Default)]
pub struct Subscriber {
    /// Empty if the person is not a customer.
    pub identifiers: Vec<Identifier>,
    /// Email addresses and phone numbers.
    pub addresses: BTreeSet<String>,
}

impl Subscriber {
    /// A customer, with all of their linked identifiers and addresses.
    pub fn from_customer(customer: &Customer) -> Subscriber {
        let addresses = ADDRESS_NAMES.into_iter().flat_map(|name| addresses_of(customer, name));
        Subscriber {
            identifiers: customer.owned_identifiers().cloned().collect(),
            addresses: addresses.collect(),
        }
    }

    /// The [`choice_key`] of each identifier.
    pub fn choice_keys(&self, workspace: &str) -> Vec<String> {
        let key = |identifier: &Identifier| {
            choice_key(workspace, RecordId::from_key(workspace, identifier))
        };
        self.identifiers.iter().map(key).collect()
    }

    /// Builds the API request for this person's topic subscriptions.
    pub fn to_topics_request(&self, workspace: &str) -> GetTopicsRequest {
        GetTopicsRequest {
            workspace: workspace.to_owned(),
            customer: None,
            addresses: self.addresses.iter().cloned().collect(),
            identifiers: self.identifiers.iter().map(identifier_to_proto).collect(),
        }
    }
}

impl CatalogState {
    /// The entries that are listed under a person's identifiers.
    pub fn topic_entries_by_identifier(
        &self,
        workspace: &str,
        who: &Subscriber,
    ) -> Vec<Suppression> {
        who.choice_keys(workspace)
            .into_iter()
            .flat_map(|key| self.suppressions.for_exact_address(workspace, &key))
            .collect()
    }

    /// The entries that are listed under a person's identifiers or addresses.
    pub(super) fn suppression_entries_for(
        &self,
        workspace: &str,
        who: &Subscriber,
    ) -> Vec<Suppression> {
        let mut entries = self.topic_entries_by_identifier(workspace, who);
        for address in &who.addresses {
            entries.extend(self.suppressions_of(workspace, address));
        }
        entries
    }

    /// Whether a person is subscribed to each of the policy's topics, followed by any other topics
    /// that they have unsubscribed from.
    pub fn topic_choices(
        &self,
        workspace: &str,
        policy: &ContactPolicy,
        who: &Subscriber,
    ) -> Vec<TopicChoice> {
        let mut entries = self.suppression_entries_for(workspace, who);

        // The last entry of a topic decides, and only a real opt-out overrides a subscription. Of
        // an entry and the copy that an erasure makes, only the first has an actor.
        entries.retain(|entry| !entry.topic.is_empty());
        entries.sort_by_key(|entry| {
            (overrides_subscription(entry), entry.at, !entry.actor.is_empty())
        });
        let mut deciding: BTreeMap<&str, &Suppression> =
            entries.iter().map(|entry| (entry.topic.as_str(), entry)).collect();

        let mut choices = Vec::new();
        for topic in policy.topics() {
            let entry = deciding.remove(topic.topic.as_str());
            choices.push(TopicChoice {
                title: topic.title(""),
                description: topic.description("").to_owned(),
                ..topic_choice_from_entry(&topic.topic, topic.is_opt_in(), entry)
            });
        }

        deciding.retain(|_, entry| entry.reason != REASON_JOINED);
        choices.extend(
            deciding.into_iter().map(|(name, e)| topic_choice_from_entry(name, false, Some(e))),
        );
        choices
    }
}

/// A person's choice of a topic, given the entry that decides it.
fn topic_choice_from_entry(topic: &str, opt_in: bool, entry: Option<&Suppression>) -> TopicChoice {
    let (state, subscribed) = match entry {
        None => (ConsentState::NotAsked, !opt_in),
        Some(entry) if entry.reason == REASON_JOINED => (ConsentState::Subscribed, true),
        Some(entry) if overrides_subscription(entry) => (ConsentState::OptedOut, false),
        Some(_) => (ConsentState::NoConsent, false),
    };
    let dated = entry.filter(|entry| entry.at != UNCLEAR_ENTRY_TIME.0);
    let evidence = dated.map(|entry| evidence_from_suppression(state, entry));
    TopicChoice {
        topic: topic.to_owned(),
        subscribed,
        unsubscribed_at: entry.filter(|_| !subscribed).map(|entry| entry.at),
        opt_in,
        state: state.into(),
        evidence: evidence.map(Box::new),
        ..TopicChoice::default()
    }
}
