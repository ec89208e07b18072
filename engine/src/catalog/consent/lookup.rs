//! The consent lookup that sending, previews and display share.
//!
//! [`CatalogState::consent_listing`] collects what the suppression list says about a person, and
//! [`ConsentQuery::objection`] judges it. The steps are separate because the check before sending
//! gets its listing from the catalog's owner.

use super::{addresses_of, explicit_topic_choices, inherited, suppression_applies};
use crate::catalog::CatalogState;
use crate::catalog::topics::Subscriber;
use crate::convert::consent::state_to_proto;
use sojourn_journey::customers::contact::permission::{ConsentRules, MissingConsent};
use sojourn_journey::customers::contact::screen::RecipientKind;
use sojourn_journey::customers::contact::unclear::UNCLEAR_ENTRY_TIME;
use sojourn_journey::customers::contact::{ContactPolicy, EMAIL_CHANNEL, consent};
use sojourn_journey::customers::customer::Customer;
use sojourn_proto::v1::{
    ConsentListing, ConsentState, CustomerConsent, Suppression, SuppressionReason, TopicChoice,
};
use std::collections::BTreeSet;

/// The details of a message that a consent check needs.
pub struct ConsentQuery<'a> {
    /// The customer whose journey sends the message.
    pub customer: &'a Customer,
    /// Whom the message is for. Opt-outs and topics apply only to [`RecipientKind::Customer`].
    pub audience: RecipientKind,
    /// The normalised addresses that the message may reach.
    pub recipients: BTreeSet<String>,
    /// Whether the customer's consent applies to the recipients' addresses.
    pub reaches_customer: bool,
    /// The message's candidate topics. The first known topic applies.
    pub topics: Vec<String>,
    /// The consent that the message needs beyond the absence of an opt-out.
    pub rules: ConsentRules,
}

/// Why a message must not be sent.
#[derive(Clone, Debug, PartialEq)]
pub enum ConsentObjection {
    /// The customer has opted out of everything.
    Unsubscribed,
    /// A recipient is on the suppression list, or the customer's email address is listed as
    /// unsubscribed.
    Listed(Suppression),
    /// The person is not subscribed to the message's topic.
    Topic(TopicChoice),
    /// The customer has not opted out, but lacks the consent that the message needs.
    Missing(MissingConsent),
}

fn is_opt_out(entry: &Suppression) -> bool {
    entry.reason() == SuppressionReason::Unsubscribed
}

/// Whether an entry opts the customer out of every channel. An opt-out of their email address does,
/// but a STOP reply covers only its phone number.
pub(super) fn is_full_opt_out(entry: &Suppression, customer: &Customer) -> bool {
    is_opt_out(entry)
        && addresses_of(customer, EMAIL_CHANNEL).contains(&entry.address)
        && suppression_applies(entry, customer)
}

/// When the customer opted out, on this record or on an erased one, if that still holds.
fn opted_out_at(customer: &Customer, listing: &ConsentListing) -> Option<i64> {
    consent::unsubscribed_at(customer)
        .map(|at| at.0)
        .or_else(|| inherited::latest_opt_out_time(&listing.inherited, customer))
}

/// When the customer last refused all messages, on their record or on the list, if that still holds.
/// A list's blank or pending answer is not a refusal.
pub fn refused_all_messages_at(customer: &Customer, listing: &ConsentListing) -> Option<i64> {
    let listed = listing.entries.iter().filter(|entry| is_full_opt_out(entry, customer));
    listed
        .map(|entry| entry.at)
        .chain(customer.opted_out_at().map(|at| at.0))
        .chain(inherited::latest_opt_out_time(&listing.inherited, customer))
        .filter(|at| *at != UNCLEAR_ENTRY_TIME.0)
        .max()
}

impl<'a> ConsentQuery<'a> {
    /// An ordinary message to the customer.
    pub fn new(
        customer: &'a Customer,
        to: Option<String>,
        topic: Option<&str>,
    ) -> ConsentQuery<'a> {
        ConsentQuery {
            customer,
            audience: RecipientKind::Customer,
            recipients: to.into_iter().collect(),
            reaches_customer: true,
            topics: topic.map(str::to_owned).into_iter().collect(),
            rules: ConsentRules::default(),
        }
    }

    /// Whether the listing must include the person's topics.
    pub fn needs_topics(&self) -> bool {
        !self.topics.is_empty() || self.rules.depends_on_topics()
    }

    /// The identifiers and addresses to look up in the suppression list.
    pub fn subscriber(&self) -> Subscriber {
        let mut who = match self.audience {
            RecipientKind::Customer => Subscriber::from_customer(self.customer),
            _ => Subscriber::default(),
        };
        who.addresses.extend(self.recipients.iter().cloned());
        who
    }

    /// Why the message must not be sent, given the list's entries for [`Self::subscriber`].
    pub fn objection(&self, listing: &ConsentListing) -> Option<ConsentObjection> {
        let needs_consent = self.audience == RecipientKind::Customer;
        if needs_consent && opted_out_at(self.customer, listing).is_some() {
            return Some(ConsentObjection::Unsubscribed);
        }
        let follows_sign_up = |entry: &Suppression| match self.audience {
            RecipientKind::SignUp { submitted_at, .. } => entry.at >= submitted_at.0,
            _ => false,
        };
        let applies = |entry: &&Suppression| match (
            self.recipients.contains(&entry.address),
            is_opt_out(entry),
        ) {
            (is_recipient, false) => is_recipient,
            _ if !needs_consent && !follows_sign_up(entry) => false,
            (true, true) => !self.reaches_customer || suppression_applies(entry, self.customer),
            (false, true) => is_full_opt_out(entry, self.customer),
        };
        // A bounce or complaint is named first, because consent would not lift it.
        let entries = listing.entries.iter().filter(applies);
        if let Some(entry) = entries.min_by_key(|entry| is_opt_out(entry)) {
            return Some(ConsentObjection::Listed(entry.clone()));
        }
        if needs_consent { self.objection_short_of_opt_out(&listing.topics) } else { None }
    }

    fn objection_short_of_opt_out(&self, topics: &[TopicChoice]) -> Option<ConsentObjection> {
        let choice_of = |name: &String| topics.iter().find(|one| one.topic == *name);
        let choice = self.topics.iter().find_map(choice_of);
        let topic = choice.map(|choice| choice.topic.as_str());
        let missing =
            self.rules.missing_consent(self.customer, topic, &explicit_topic_choices(topics));

        // A missing confirmation is named first, because it also explains the missing topic.
        match choice.filter(|choice| !choice.subscribed) {
            Some(choice) if missing != Some(MissingConsent::Unconfirmed) => {
                Some(ConsentObjection::Topic(choice.clone()))
            }
            _ => missing.map(ConsentObjection::Missing),
        }
    }

    /// The opt-outs that later consent has replaced, given a listing that raised no objection.
    pub fn superseded_opt_outs(&self, mut listing: ConsentListing) -> Vec<Suppression> {
        if self.audience != RecipientKind::Customer {
            return Vec::new();
        }
        listing.entries.retain(|entry| {
            !suppression_applies(entry, self.customer)
                && (entry.address.contains('@') || self.recipients.contains(&entry.address))
        });
        listing.entries
    }
}

impl CatalogState {
    /// Everything that the list says about a person. It includes their topics if there is a
    /// `policy`.
    pub fn consent_listing(
        &self,
        workspace: &str,
        who: &Subscriber,
        policy: Option<&ContactPolicy>,
    ) -> ConsentListing {
        let inheritance = self.inherited_opt_outs(workspace, who);
        let mut entries = Vec::new();
        for address in &who.addresses {
            let listed = self.suppressions_of(workspace, address).into_iter();
            let is_withdrawn = |entry: &Suppression| {
                address.contains('@') && inheritance.withdrawn.contains(entry)
            };
            let listed = listed.filter(|entry| entry.topic.is_empty() && !is_withdrawn(entry));
            entries.extend(listed.map(|entry| Suppression { address: address.clone(), ..entry }));
        }
        ConsentListing {
            entries,
            inherited: inheritance.opt_outs,
            topics: policy
                .map_or_else(Vec::new, |policy| self.topic_choices(workspace, policy, who)),
        }
    }

    /// Predicts the consent check before sending, using this replica's possibly stale suppression
    /// list.
    pub fn objection(
        &self,
        workspace: &str,
        policy: &ContactPolicy,
        inquiry: &ConsentQuery<'_>,
    ) -> Option<ConsentObjection> {
        let policy = inquiry.needs_topics().then_some(policy);
        inquiry.objection(&self.consent_listing(workspace, &inquiry.subscriber(), policy))
    }

    /// Describes a customer's consent.
    pub fn describe_consent(&self, workspace: &str, customer: &Customer) -> CustomerConsent {
        let any_message = ConsentQuery::new(customer, None, None);
        let listing = self.consent_listing(workspace, &any_message.subscriber(), None);
        let is_stopped = any_message.objection(&listing).is_some();
        let own = opted_out_at(customer, &listing);
        let is_stopped_by_list = is_stopped && consent::unsubscribed_at(customer).is_none();
        let state = match refused_all_messages_at(customer, &listing) {
            Some(_) => ConsentState::OptedOut,
            None if is_stopped_by_list => ConsentState::NoConsent,
            None => state_to_proto(customer.consent_state()),
        };
        let (opt_outs, blocks): (Vec<_>, Vec<_>) = (listing.entries.into_iter())
            .filter(|entry| suppression_applies(entry, customer))
            .partition(is_opt_out);
        CustomerConsent {
            phone_only: !is_stopped && !opt_outs.is_empty(),
            unsubscribed_at: own.or(opt_outs.iter().map(|entry| entry.at).max()),
            resubscribed_at: consent::displayed_consent_time(customer).map(|at| at.0),
            blocks,
            state: state.into(),
            ..CustomerConsent::default()
        }
    }
}
