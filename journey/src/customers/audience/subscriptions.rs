//! Keeps the answers to `subscribed(TOPIC)` and `subscriber()` in a customer's record.
//!
//! A subscription also depends on the suppression list and the contact policy, which change without
//! any signal. A record therefore stores the answers that its memberships were computed with, and is
//! out of date when the [`SubscriptionSource`] gives others.

use super::{Audiences, ChangeCause, Memberships, SavedAudience, is_recent};
use crate::customers::contact::EMAIL_CHANNEL;
use crate::customers::contact::state::ConsentState;
use crate::customers::customer::Customer;
use crate::data::time::Time;
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;

/// The key under which a record stores the answer to `subscriber()`. No topic can have this name.
pub const NEWSLETTER_KEY: &str = "*";

/// Whether a customer is subscribed to one topic.
#[derive(Clone, Copy, Debug)]
pub struct TopicSubscription {
    pub is_subscribed: bool,
    /// When someone chose this; `None` if it comes from an import or the topic's default.
    pub chosen_at: Option<Time>,
}

/// Subscriptions by topic.
pub type TopicSubscriptions = BTreeMap<String, TopicSubscription>;

/// Looks up the subscriptions of one workspace's customers.
pub trait SubscriptionSource: Debug + Send + Sync {
    /// The subscription to each of the policy's topics; `None` if that cannot be known right now.
    fn subscriptions(&self, customer: &Customer) -> Option<TopicSubscriptions>;

    /// Whether the customer is a subscriber; `None` if that cannot be known right now.
    fn newsletter(&self, customer: &Customer) -> Option<TopicSubscription>;
}

impl Customer {
    /// Whether the record makes the customer a subscriber. The suppression list can still say no.
    pub fn has_subscribed_with_address(&self) -> bool {
        self.consent_state() == ConsentState::Subscribed && self.address(EMAIL_CHANNEL).is_some()
    }
}

impl Audiences {
    /// Sets what `subscribed` reads. Call it after [`Audiences::with_parsing_upgrade`].
    pub fn with_subscription_source(mut self, source: Arc<dyn SubscriptionSource>) -> Audiences {
        self.subscription_source = Some(source);
        self
    }

    /// Whether any audience calls `subscriber`.
    pub fn reads_subscribers(&self) -> bool {
        self.topics.contains(NEWSLETTER_KEY)
    }

    /// Whether any audience calls `subscribed` or `subscriber`.
    pub fn reads_topic_subscriptions(&self) -> bool {
        !self.topics.is_empty()
    }

    /// Whether the record needs [`Audiences::catch_up`] because a subscription has changed.
    pub fn has_stale_subscriptions(&self, customer: &Customer) -> bool {
        self.current_subscriptions_if_changed(customer).is_some()
    }

    /// Stores the current subscriptions without evaluating any audience.
    pub fn refresh_subscriptions(&self, customer: &mut Customer) {
        if let Some(current) = self.current_subscriptions_if_changed(customer) {
            replace_stored_subscriptions(customer, &current);
        }
    }

    /// The subscriptions that audiences read, if they differ from the stored ones.
    pub(super) fn current_subscriptions_if_changed(
        &self,
        customer: &Customer,
    ) -> Option<TopicSubscriptions> {
        if !self.reads_topic_subscriptions() {
            return None;
        }
        let source = self.subscription_source.as_ref()?;
        let mut current = TopicSubscriptions::new();
        if self.topics.iter().any(|topic| topic != NEWSLETTER_KEY) {
            current = source.subscriptions(customer)?;
            current.retain(|topic, _| self.topics.contains(topic));
        }
        if self.reads_subscribers() {
            current.insert(NEWSLETTER_KEY.to_owned(), source.newsletter(customer)?);
        }

        let stored = &customer.audiences.record().subscriptions;
        let is_same = current.iter().map(|(topic, one)| (topic, &one.is_subscribed)).eq(stored);
        (!is_same).then_some(current)
    }

    /// Stores subscriptions that changed outside the record, and evaluates the audiences that read
    /// them. Journeys hear only of a choice that someone has just made.
    pub(super) fn apply_subscription_changes(
        &self,
        customer: &mut Customer,
        before: &Memberships,
        current: &TopicSubscriptions,
        now: Time,
    ) {
        replace_stored_subscriptions(customer, current);
        let previous = &before.record().subscriptions;
        let has_changed = |topic: &&String| {
            previous.get(*topic) != current.get(*topic).map(|one| &one.is_subscribed)
        };

        for saved in self.all() {
            let changed = Vec::from_iter(saved.audience.when.topics().iter().filter(has_changed));
            if changed.is_empty() {
                continue;
            }
            let is_live = changed.into_iter().all(|topic| {
                let chosen_at = current.get(topic).and_then(|one| one.chosen_at);
                chosen_at.is_some_and(|at| self.is_recent_topic_choice(saved, at, now))
            });
            let cause = if is_live { ChangeCause::Live } else { ChangeCause::Past };
            self.evaluate_membership(saved, customer, cause, now);
        }
    }

    fn is_recent_topic_choice(&self, saved: &SavedAudience, chosen_at: Time, now: Time) -> bool {
        chosen_at >= saved.at
            && self.resumed.is_none_or(|(_, resumed_at)| chosen_at > resumed_at)
            && is_recent(chosen_at, now)
    }
}

pub(super) fn replace_stored_subscriptions(customer: &mut Customer, current: &TopicSubscriptions) {
    customer.audiences.edit().subscriptions.clear();
    store_subscriptions_for_new_topics(customer, current);
}

/// Adds the topics that no audience has read before.
pub(super) fn store_subscriptions_for_new_topics(
    customer: &mut Customer,
    current: &TopicSubscriptions,
) {
    let stored = &mut customer.audiences.edit().subscriptions;
    for (topic, subscription) in current {
        stored.entry(topic.clone()).or_insert(subscription.is_subscribed);
    }
}
