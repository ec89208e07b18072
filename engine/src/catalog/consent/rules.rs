//! Finds the [`ConsentRules`] for a customer, and applies them to what the suppression list says.

use super::{ConsentObjection, ConsentQuery};
use crate::catalog::CatalogState;
use sojourn_journey::customers::contact::permission::{
    ConsentRules, ExplicitTopicChoices, MessageOrigin,
};
use sojourn_journey::customers::contact::{ContactPolicy, EMAIL_CHANNEL, state};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::feature::Feature;
use sojourn_proto::v1::{ConsentState, TopicChoice};

/// The topics that a person has joined or left, without those that they get by default.
pub fn explicit_topic_choices(topics: &[TopicChoice]) -> ExplicitTopicChoices<'_> {
    let explicit = topics.iter().filter(|choice| choice.state() != ConsentState::NotAsked);
    explicit.map(|choice| (choice.topic.as_str(), choice.subscribed)).collect()
}

impl CatalogState {
    /// The consent that a customer needs for the messages of an origin.
    pub fn consent_rules(
        &self,
        workspace: &str,
        policy: &ContactPolicy,
        (origin, customer): (MessageOrigin, &Customer),
    ) -> ConsentRules {
        let form_topics = |name: &str| {
            self.hooks.public_form(workspace, name).map(|form| form.topics).unwrap_or_default()
        };
        ConsentRules::new(origin, policy, customer, &form_topics)
    }

    /// The origin of the emails of a broadcast that is created now.
    pub fn new_broadcast_origin(&self) -> MessageOrigin {
        if Feature::BroadcastDefaults.is_available_at(self.cluster.level) {
            MessageOrigin::Broadcast
        } else {
            MessageOrigin::EarlierBroadcast
        }
    }

    /// Whether a customer has consented, and would get a broadcast without a topic, according to this
    /// replica.
    pub fn is_subscriber(
        &self,
        workspace: &str,
        policy: &ContactPolicy,
        customer: &Customer,
    ) -> bool {
        let address = customer.address(EMAIL_CHANNEL);
        customer.consent_state() == state::ConsentState::Subscribed
            && address.is_some_and(|address| crate::catalog::address::normalize(&address).is_ok())
            && self.broadcast_objection(workspace, policy, customer).is_none()
    }

    /// Why a customer's consent would stop a broadcast without a topic, according to this replica.
    pub fn broadcast_objection(
        &self,
        workspace: &str,
        policy: &ContactPolicy,
        customer: &Customer,
    ) -> Option<ConsentObjection> {
        let address = customer.address(EMAIL_CHANNEL);
        let to = address.and_then(|address| crate::catalog::address::normalize(&address).ok());
        let message = (self.new_broadcast_origin(), customer);
        let query = ConsentQuery {
            rules: self.consent_rules(workspace, policy, message),
            ..ConsentQuery::new(customer, to, None)
        };
        self.objection(workspace, policy, &query)
    }
}
