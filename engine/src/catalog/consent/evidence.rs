//! Joins the evidence in a customer's record with what the suppression list says about them.

use super::lookup::{is_full_opt_out, refused_all_messages_at};
use crate::catalog::CatalogState;
use crate::catalog::topics::Subscriber;
use crate::convert::consent::{evidence_to_proto, state_from_proto};
use sojourn_journey::customers::contact::ContactPolicy;
use sojourn_journey::customers::customer::Customer;
use sojourn_proto::v1::{
    ConsentEvidence, ConsentSource, ConsentState, CustomerConsent, Suppression, TopicChoice,
};

/// The evidence that an entry of the list has by itself.
pub(in crate::catalog) fn evidence_from_suppression(
    state: ConsentState,
    entry: &Suppression,
) -> ConsentEvidence {
    ConsentEvidence {
        state: state.into(),
        source: ConsentSource::SuppressionList.into(),
        at: entry.at,
        actor: entry.actor.clone(),
        ..ConsentEvidence::default()
    }
}

/// Completes the list's account of a customer's topics from their record.
pub fn add_topic_evidence(choices: &mut [TopicChoice], customer: &Customer) {
    for choice in choices {
        let listed = state_from_proto(choice.state());
        let found = customer.topic_evidence(&choice.topic, listed, !choice.subscribed);
        // A blank or pending answer cannot explain an opt-out that was listed after it.
        let found = found.filter(|e| e.state == listed || Some(e.at.0) >= choice.unsubscribed_at);
        if let Some(evidence) = found.map(evidence_to_proto) {
            choice.state = evidence.state;
            choice.evidence = Some(Box::new(evidence));
        }
    }
}

impl CatalogState {
    /// A customer's state and evidence for each topic.
    pub fn topic_choices_with_evidence(
        &self,
        workspace: &str,
        policy: &ContactPolicy,
        customer: &Customer,
    ) -> Vec<TopicChoice> {
        let mut choices =
            self.topic_choices(workspace, policy, &Subscriber::from_customer(customer));
        add_topic_evidence(&mut choices, customer);
        choices
    }

    /// Like [`CatalogState::describe_consent`], with the evidence and the waiting sign-ups.
    pub fn consent_with_evidence(&self, workspace: &str, customer: &Customer) -> CustomerConsent {
        let summary = self.describe_consent(workspace, customer);
        let listing = self.consent_listing(workspace, &Subscriber::from_customer(customer), None);
        let refusal_time = refused_all_messages_at(customer, &listing);

        let mut evidence = customer.consent_evidence().map(evidence_to_proto);
        let mut earlier = customer.consent_record().earlier_consent.clone().map(evidence_to_proto);
        if refusal_time.is_some() && customer.opted_out_at().is_none() {
            let listed = listing.entries.iter().filter(|entry| is_full_opt_out(entry, customer));
            let latest = listed.chain(&listing.inherited).max_by_key(|entry| entry.at);
            earlier = evidence.filter(|own| own.state() == ConsentState::Subscribed).or(earlier);
            evidence = latest.map(|entry| evidence_from_suppression(ConsentState::OptedOut, entry));
        }

        let sign_ups = customer.open_sign_ups().filter(|sign_up| {
            sign_up.awaits_confirmation() && Some(sign_up.submitted_at.0) > refusal_time
        });
        CustomerConsent {
            evidence: evidence.map(Box::new),
            earlier_consent: earlier.map(Box::new),
            sign_ups: sign_ups.map(|sign_up| evidence_to_proto(sign_up.evidence())).collect(),
            ..summary
        }
    }
}
