//! What a customer's consent rests on. A form's visitor who has never consented gets no broadcasts,
//! whatever else they do, and consent that was given for some topics ends with them.

use super::EMAIL_CHANNEL;
use super::consent::{RESUBSCRIBED_AT, opts_out, resubscribed_at, says_no, unsubscribed_at};
use super::state::{ConsentEvidence, ConsentRecord, ConsentSource, ConsentState};
use super::statement::{Confirmation, ConsentStatement, SignalWithConsentStatement};
use super::unconfirmed::{self, FORM_ONLY_ATTRIBUTE, is_submission, is_unconfirmed};
use crate::customers::customer::{Customer, CustomerChange};
use crate::data::signal::Signal;
use crate::data::time::Time;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Gives the topics of the form with a name. Consent from before feature level 12 does not record
/// its own.
pub type FormTopicLookup<'a> = &'a dyn Fn(&str) -> Vec<String>;

/// How far a customer's consent, or their lack of it, limits broadcasts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum ConsentBasis {
    /// The consent state alone decides.
    #[default]
    General,
    /// A form created the customer, and they have not consented since.
    Unconfirmed,
    /// The customer's only consent is that they confirmed these topics.
    Topics(BTreeSet<String>),
}

impl ConsentBasis {
    fn from_confirmed_topics(topics: BTreeSet<String>) -> ConsentBasis {
        if topics.is_empty() { ConsentBasis::General } else { ConsentBasis::Topics(topics) }
    }

    /// The basis of two consents together.
    fn union(self, other: ConsentBasis) -> ConsentBasis {
        match (self, other) {
            (ConsentBasis::Topics(ours), ConsentBasis::Topics(theirs)) => {
                ConsentBasis::Topics(&ours | &theirs)
            }
            _ => ConsentBasis::General,
        }
    }
}

impl Customer {
    /// The stored basis, or else the one that the rest of the record shows.
    pub fn consent_basis(&self, form_topics: FormTopicLookup<'_>) -> ConsentBasis {
        let stored = &self.consent_record().basis;
        if self.consent_state() == ConsentState::Subscribed {
            return match stored {
                None | Some(ConsentBasis::Unconfirmed) => self.basis_from_evidence(form_topics),
                Some(basis) => basis.clone(),
            };
        }

        let lacks_confirmation = match stored {
            Some(basis) => *basis == ConsentBasis::Unconfirmed,
            None => self.has_ignored_first_request(),
        };
        if lacks_confirmation || is_unconfirmed(self) {
            ConsentBasis::Unconfirmed
        } else {
            ConsentBasis::General
        }
    }

    fn basis_from_evidence(&self, form_topics: FormTopicLookup<'_>) -> ConsentBasis {
        let record = self.consent_record();
        let is_only_consent = |evidence: &&ConsentEvidence| {
            evidence.source == ConsentSource::Form
                && record.earlier_consent.is_none()
                && resubscribed_at(self) <= Some(evidence.at)
        };
        let Some(confirmed) = record.overall.as_ref().filter(is_only_consent) else {
            return ConsentBasis::General;
        };

        // Leaving a topic replaces its evidence, so only the form can still name that topic.
        let mut topics = BTreeSet::from_iter(form_topics(&confirmed.form));
        for (topic, evidence) in &record.topics {
            if evidence.state == ConsentState::Subscribed && evidence.at == confirmed.at {
                topics.insert(topic.clone());
            }
        }
        ConsentBasis::from_confirmed_topics(topics)
    }

    /// Whether a form created the customer, and the sign-up from before their first activity still
    /// waits. A merged record cannot show this, because its other side may have existed first.
    fn has_ignored_first_request(&self) -> bool {
        let Some(mark) = self.attributes.get(FORM_ONLY_ATTRIBUTE) else { return false };
        let mut waiting = self.open_sign_ups().filter(|sign_up| sign_up.awaits_confirmation());
        self.links.linked.is_empty() && waiting.any(|sign_up| sign_up.submitted_at <= mark.occurred)
    }

    /// Settles the basis of a customer who has been merged from two `sides`.
    pub(crate) fn merge_consent_basis(&mut self, sides: [&Customer; 2]) {
        let basis_of = |side: &Customer| side.consent_basis(&|_| Vec::new());
        let is_subscribed = |side: &&Customer| side.consent_state() == ConsentState::Subscribed;
        let lacks_confirmation = |side: &Customer| basis_of(side) == ConsentBasis::Unconfirmed;
        // A submission must not restrict someone who could already be emailed.
        let was_reachable =
            |side: &Customer| !lacks_confirmation(side) && side.address(EMAIL_CHANNEL).is_some();

        let subscribers = Vec::from_iter(sides.into_iter().filter(is_subscribed));
        let basis = match subscribers[..] {
            [only] => only.consent_record().basis.clone(),
            [ours, theirs] => Some(basis_of(ours).union(basis_of(theirs))),
            _ if !sides.into_iter().any(lacks_confirmation) => None,
            _ if sides.into_iter().any(was_reachable) => Some(ConsentBasis::General),
            _ => Some(ConsentBasis::Unconfirmed),
        };
        if basis != self.consent_record().basis {
            Arc::make_mut(self.consent.get_or_insert_default()).basis = basis;
        }
    }
}

impl ConsentRecord {
    /// Whether the customer has left a topic, and is subscribed to none.
    fn has_left_every_topic(&self) -> bool {
        let has = |state| self.topics.values().any(|evidence| evidence.state == state);
        has(ConsentState::OptedOut) && !has(ConsentState::Subscribed)
    }
}

/// Adds a signal's effect on the basis to `change`, which has its other effects on consent.
pub(crate) fn record_basis(
    customer: &Customer,
    (signal, statement): SignalWithConsentStatement<'_>,
    occurred: Time,
    change: &mut CustomerChange,
) {
    let is_vouched_for = vouches_for_sign_up(customer, signal);
    let basis = if is_vouched_for {
        Some(ConsentBasis::General)
    } else {
        new_basis(customer, (signal, statement), change)
    };
    if basis.is_none() || (basis == customer.consent_record().basis && !is_vouched_for) {
        return;
    }

    let record = change.consent.get_or_insert_with(|| customer.consent.clone().unwrap_or_default());
    let record = Arc::make_mut(record);
    record.basis = basis;
    if is_vouched_for {
        record.set_overall_evidence(ConsentEvidence {
            state: ConsentState::Subscribed,
            source: ConsentSource::Signal,
            at: occurred,
            actor: signal.source.clone(),
            ..ConsentEvidence::default()
        });
    }
}

/// Whether an application says, with `only_from_form: false`, that it has confirmed a sign-up in its
/// own way. That lifts no opt-out.
fn vouches_for_sign_up(customer: &Customer, signal: &Signal) -> bool {
    let has_signed_up = || {
        customer.open_sign_ups().next().is_some()
            || customer.consent_basis(&|_| Vec::new()) == ConsentBasis::Unconfirmed
    };
    signal.attributes.get(FORM_ONLY_ATTRIBUTE).is_some_and(says_no)
        && !is_submission(signal)
        && !opts_out(signal)
        && unsubscribed_at(customer).is_none()
        && customer.consent_state() != ConsentState::Subscribed
        && has_signed_up()
}

/// The basis to store because of a signal; `None` to leave the record as it is.
fn new_basis(
    customer: &Customer,
    (signal, statement): SignalWithConsentStatement<'_>,
    change: &CustomerChange,
) -> Option<ConsentBasis> {
    let record = customer.consent_record();
    if let Some(ConsentStatement::Confirmation(confirmation)) = statement
        && change.consent.is_some()
    {
        return Some(basis_after_confirmation(customer, confirmation));
    }

    let is_listed_as_subscribed = statement.is_some_and(ConsentStatement::is_subscribed_answer);
    if is_listed_as_subscribed || change.attributes.contains_key(RESUBSCRIBED_AT) {
        let is_from_form = record.overall.as_ref().is_some_and(|e| e.source == ConsentSource::Form);
        let is_from_list = match statement {
            Some(ConsentStatement::Answers(answers)) => answers.source == ConsentSource::Import,
            Some(ConsentStatement::Profile(_)) => is_listed_as_subscribed,
            _ => false,
        };
        // A list may predate the customer's decision to leave, so it cannot undo that.
        let is_outdated = is_from_list
            && customer.consent_state() == ConsentState::Subscribed
            && record.has_left_every_topic();
        let may_be_limited = record.basis.is_some() || is_from_form;
        return (may_be_limited && !is_outdated).then_some(ConsentBasis::General);
    }

    let is_created = is_submission(signal) && unconfirmed::is_form_only_set(&change.attributes);
    // A derived basis is stored too, because later signals can remove what it was derived from.
    let lacks_confirmation = customer.consent_basis(&|_| Vec::new()) == ConsentBasis::Unconfirmed;
    (is_created || lacks_confirmation).then_some(ConsentBasis::Unconfirmed)
}

fn basis_after_confirmation(customer: &Customer, confirmation: &Confirmation) -> ConsentBasis {
    let answers = confirmation.topics.iter();
    let subscribed = answers.filter(|(_, state)| **state == ConsentState::Subscribed);
    let joined = Vec::from_iter(subscribed.map(|(topic, _)| topic.clone()));
    let confirmed = ConsentBasis::from_confirmed_topics(joined.iter().cloned().collect());
    if confirmation.lifts_opt_out || customer.consent_state() != ConsentState::Subscribed {
        return confirmed;
    }

    let form_topics =
        |form: &str| if form == confirmation.form { joined.clone() } else { Vec::new() };
    let earlier = customer.consent_basis(&form_topics);
    // A subscriber's single opt-in is evidence only for its topics, because anyone can submit it.
    if confirmation.single_opt_in && joined.is_empty() { earlier } else { earlier.union(confirmed) }
}
