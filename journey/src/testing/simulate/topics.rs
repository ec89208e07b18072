//! The choices of topics in a simulation, which stand in for a server's suppression list.

use crate::customers::audience::{SubscriptionSource, TopicSubscription, TopicSubscriptions};
use crate::customers::contact::state::ConsentState;
use crate::customers::contact::topic::Topic;
use crate::customers::customer::Customer;
use crate::data::signal::Identifier;
use crate::data::time::Time;
use std::collections::BTreeMap;

/// Whether an identifier has subscribed to a topic or left it.
pub(super) type TopicChoices = BTreeMap<(Identifier, String), bool>;

/// A customer's choice, if they have made one. If merged records disagree, the opt-out wins.
pub(super) fn topic_choice_of(
    choices: &TopicChoices,
    customer: &Customer,
    topic: &str,
) -> Option<bool> {
    let choice = |key: &Identifier| choices.get(&(key.clone(), topic.to_owned())).copied();
    customer.owned_identifiers().filter_map(choice).min()
}

/// The topics and choices as they were at their last change.
#[derive(Debug, Default)]
pub(super) struct SimulatedSubscriptions {
    pub topics: Vec<Topic>,
    pub choices: TopicChoices,
    pub changed_at: Time,
}

impl SubscriptionSource for SimulatedSubscriptions {
    fn subscriptions(&self, customer: &Customer) -> Option<TopicSubscriptions> {
        let is_contactable =
            matches!(customer.consent_state(), ConsentState::NotAsked | ConsentState::Subscribed);
        let all = self.topics.iter().map(|topic| {
            let chosen = topic_choice_of(&self.choices, customer, &topic.topic);
            let subscription = TopicSubscription {
                is_subscribed: is_contactable && chosen.unwrap_or(!topic.is_opt_in()),
                chosen_at: chosen.and(Some(self.changed_at)),
            };
            (topic.topic.clone(), subscription)
        });
        Some(all.collect())
    }

    fn newsletter(&self, customer: &Customer) -> Option<TopicSubscription> {
        let is_subscribed = customer.has_subscribed_with_address();
        Some(TopicSubscription { is_subscribed, chosen_at: None })
    }
}
