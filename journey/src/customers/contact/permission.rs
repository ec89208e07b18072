//! The consent that an ordinary message needs, beyond the absence of an opt-out. The server and the
//! simulator both use it.

use super::ContactPolicy;
use super::basis::{ConsentBasis, FormTopicLookup};
use super::message_only::is_message_only;
use super::state::{ConsentSource, ConsentState};
use crate::customers::broadcast::broadcast_of_journey;
use crate::customers::customer::Customer;
use crate::language::compiled::CompiledJourney;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};

/// Which messages go only to customers who have subscribed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum RequiredConsent {
    None,
    Broadcasts,
    All,
}

impl RequiredConsent {
    /// The value as a policy writes it.
    pub fn name(self) -> &'static str {
        match self {
            RequiredConsent::None => "none",
            RequiredConsent::Broadcasts => "broadcasts",
            RequiredConsent::All => "all",
        }
    }
}

/// What sends a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageOrigin {
    Broadcast,
    /// A broadcast that was created before feature level 13, and keeps the recipients that its
    /// sender reviewed. It needs consent only if the policy says so, and also goes to those who
    /// have left every topic.
    EarlierBroadcast,
    Journey {
        requires_consent: bool,
    },
}

impl MessageOrigin {
    pub fn of_journey(journey: &CompiledJourney) -> MessageOrigin {
        match broadcast_of_journey(&journey.name) {
            Some(_) if journey.requires_consent => MessageOrigin::Broadcast,
            Some(_) => MessageOrigin::EarlierBroadcast,
            None => MessageOrigin::Journey { requires_consent: journey.requires_consent },
        }
    }

    pub fn is_broadcast(self) -> bool {
        matches!(self, MessageOrigin::Broadcast | MessageOrigin::EarlierBroadcast)
    }

    /// Whether its ordinary messages go only to customers who have subscribed.
    pub fn requires_consent(self, policy: &ContactPolicy) -> bool {
        match (self, policy.require_consent) {
            (_, Some(RequiredConsent::All)) => true,
            (MessageOrigin::Broadcast, setting) => setting != Some(RequiredConsent::None),
            (MessageOrigin::EarlierBroadcast, setting) => {
                setting == Some(RequiredConsent::Broadcasts)
            }
            (MessageOrigin::Journey { requires_consent }, _) => requires_consent,
        }
    }
}

/// Why a customer who has not opted out must not get a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MissingConsent {
    Unconfirmed,
    LeftTopics,
    LeftEveryTopic,
    NeverAsked,
}

impl MissingConsent {
    /// The name in the API.
    pub fn code(self) -> &'static str {
        match self {
            MissingConsent::Unconfirmed => "unconfirmed",
            MissingConsent::LeftTopics => "left_topics",
            MissingConsent::LeftEveryTopic => "left_every_topic",
            MissingConsent::NeverAsked => "no_consent",
        }
    }

    /// The label in a review.
    pub fn label(self) -> &'static str {
        match self {
            MissingConsent::Unconfirmed => "sign-up not confirmed",
            MissingConsent::LeftTopics => "left the topics that they signed up for",
            MissingConsent::LeftEveryTopic => "left every topic",
            MissingConsent::NeverAsked => "never asked, and consent is required",
        }
    }

    /// The timeline's reason for skipping the message.
    pub fn skip_reason(self) -> &'static str {
        match self {
            MissingConsent::Unconfirmed => "the customer has not confirmed their sign-up",
            MissingConsent::LeftTopics => {
                "the customer has left the topics that they signed up for"
            }
            MissingConsent::LeftEveryTopic => "the customer has left every topic",
            MissingConsent::NeverAsked => "the customer has not given the consent that is required",
        }
    }
}

/// The topics that a customer has explicitly joined (true) or left (false).
pub type ExplicitTopicChoices<'a> = BTreeMap<&'a str, bool>;

/// Whether a customer has subscribed, overall or to a message's topic.
pub fn has_consented(
    customer: &Customer,
    topic: Option<&str>,
    choices: &ExplicitTopicChoices<'_>,
) -> bool {
    let is_unticked = topic.is_some_and(|topic| was_left_unticked(customer, topic));
    (customer.consent_state() == ConsentState::Subscribed && !is_unticked)
        || topic.is_some_and(|topic| choices.get(topic) == Some(&true))
}

/// Whether the sign-up that subscribed a customer offered a topic, and did not choose it.
fn was_left_unticked(customer: &Customer, topic: &str) -> bool {
    customer.consent_record().topics.get(topic).is_some_and(|evidence| {
        evidence.state == ConsentState::NoConsent && evidence.source == ConsentSource::Form
    })
}

/// The consent that one customer needs for the messages of one origin. The default needs none.
#[derive(Clone, Debug, Default)]
pub struct ConsentRules {
    is_required: bool,
    is_broadcast: bool,
    /// Limits only broadcasts, so it is general for a journey.
    basis: ConsentBasis,
    /// The topics of the basis that the contact policy does not have.
    removed_topics: BTreeSet<String>,
    /// The policy's topics, and whether the customer gets each without having chosen it. Empty
    /// unless leaving all of them stops the message.
    offered_topics: BTreeMap<String, bool>,
}

impl ConsentRules {
    pub fn new(
        origin: MessageOrigin,
        policy: &ContactPolicy,
        customer: &Customer,
        form_topics: FormTopicLookup<'_>,
    ) -> ConsentRules {
        let basis = match origin {
            MessageOrigin::Broadcast | MessageOrigin::EarlierBroadcast => {
                customer.consent_basis(form_topics)
            }
            MessageOrigin::Journey { .. } => ConsentBasis::General,
        };
        let removed_topics = match &basis {
            ConsentBasis::Topics(confirmed) => {
                confirmed.iter().filter(|topic| policy.topic(topic).is_none()).cloned().collect()
            }
            ConsentBasis::General | ConsentBasis::Unconfirmed => BTreeSet::new(),
        };

        let offered = policy.topics().iter().filter(|_| origin == MessageOrigin::Broadcast);
        let offered_topics = offered.map(|topic| {
            let is_on_by_default = !topic.is_opt_in() && !was_left_unticked(customer, &topic.topic);
            (topic.topic.clone(), is_on_by_default)
        });

        ConsentRules {
            is_required: origin.requires_consent(policy),
            is_broadcast: origin.is_broadcast(),
            basis,
            removed_topics,
            offered_topics: offered_topics.collect(),
        }
    }

    /// Whether even a message without a topic depends on the customer's topics.
    pub fn depends_on_topics(&self) -> bool {
        matches!(self.basis, ConsentBasis::Topics(_)) || !self.offered_topics.is_empty()
    }

    /// Whether the customer has left a topic, and gets no other. A topic that is off only because
    /// a list or a form left it blank has not been left.
    fn has_left_every_topic(
        &self,
        customer: &Customer,
        choices: &ExplicitTopicChoices<'_>,
    ) -> bool {
        let is_on = |(topic, is_on_by_default): (&String, &bool)| {
            *choices.get(topic.as_str()).unwrap_or(is_on_by_default)
        };
        let was_left = |topic: &String| {
            let evidence = customer.consent_record().topics.get(topic);
            let is_blank = evidence.is_some_and(|evidence| evidence.state.is_blank_or_pending());
            choices.get(topic.as_str()) == Some(&false) && !is_blank
        };
        !self.offered_topics.iter().any(is_on) && self.offered_topics.keys().any(was_left)
    }

    /// A topic that has been removed is not among the `choices`, so its evidence decides.
    fn has_left_topic(
        &self,
        customer: &Customer,
        topic: &str,
        choices: &ExplicitTopicChoices<'_>,
    ) -> bool {
        if let Some(is_joined) = choices.get(topic) {
            return !*is_joined;
        }
        let evidence = customer.consent_record().topics.get(topic);
        self.removed_topics.contains(topic)
            && evidence.is_some_and(|evidence| evidence.state == ConsentState::OptedOut)
    }

    /// The consent that the customer lacks for a message on this topic, if any.
    pub fn missing_consent(
        &self,
        customer: &Customer,
        topic: Option<&str>,
        choices: &ExplicitTopicChoices<'_>,
    ) -> Option<MissingConsent> {
        // Leaving is named instead of never having been asked, which recording consent would cure.
        match self.missing_subscription(customer, topic, choices) {
            None | Some(MissingConsent::NeverAsked)
                if self.has_left_every_topic(customer, choices) =>
            {
                Some(MissingConsent::LeftEveryTopic)
            }
            missing => missing,
        }
    }

    fn missing_subscription(
        &self,
        customer: &Customer,
        topic: Option<&str>,
        choices: &ExplicitTopicChoices<'_>,
    ) -> Option<MissingConsent> {
        let lacks_consent = || !has_consented(customer, topic, choices);
        let is_unticked = topic.is_some_and(|topic| was_left_unticked(customer, topic));
        if self.is_broadcast && (is_unticked || is_message_only(customer)) && lacks_consent() {
            return Some(MissingConsent::NeverAsked);
        }

        match &self.basis {
            ConsentBasis::Topics(confirmed) => {
                let has_left = |topic: &String| self.has_left_topic(customer, topic, choices);
                let has_ended =
                    |topic: &String| has_left(topic) || self.removed_topics.contains(topic);
                let has_left_last =
                    confirmed.iter().any(has_left) && confirmed.iter().all(has_ended);
                let has_another = choices.values().any(|is_joined| *is_joined);
                (has_left_last && !has_another).then_some(MissingConsent::LeftTopics)
            }
            ConsentBasis::Unconfirmed => lacks_consent().then_some(MissingConsent::Unconfirmed),
            ConsentBasis::General if !self.is_required || !lacks_consent() => None,
            ConsentBasis::General => match customer.consent_basis(&|_| Vec::new()) {
                ConsentBasis::Unconfirmed => Some(MissingConsent::Unconfirmed),
                ConsentBasis::General | ConsentBasis::Topics(_) => Some(MissingConsent::NeverAsked),
            },
        }
    }
}
