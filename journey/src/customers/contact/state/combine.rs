//! Combines two accounts of a customer's consent, in a merge or a restore.

use super::{ConsentEvidence, ConsentRecord, ConsentSource, ConsentState};
use crate::customers::contact::consent::{
    UNSUBSCRIBED, is_consent_attribute, resubscribed_at, unsubscribed_at,
};
use crate::customers::contact::sign_up::explicit_consent_change;
use crate::customers::contact::tracking::{TRACKING_ATTRIBUTE, TrackingRecord};
use crate::customers::contact::{EMAIL_CHANNEL, single_opt_in, unconfirmed};
use crate::customers::customer::{Attribute, Customer, CustomerChange};
use crate::data::value::Value;
use std::sync::Arc;

/// Whether `theirs` replaces `ours`. An opt-out wins a tie.
fn supersedes_evidence(theirs: &ConsentEvidence, ours: Option<&ConsentEvidence>) -> bool {
    ours.is_none_or(|ours| (theirs.at, theirs.state) > (ours.at, ours.state))
}

/// Whether `subscriber` has consented at the address for which `undecided` only lacks an answer.
/// Only explicit consent settles a pending sign-up.
fn has_consented_at_same_address(subscriber: &Customer, undecided: &Customer) -> bool {
    let address = |customer: &Customer| Some(customer.address(EMAIL_CHANNEL)?.to_lowercase());
    let is_enough = resubscribed_at(subscriber).is_some()
        || (undecided.awaits_any_yes() && subscriber.consent_state() == ConsentState::Subscribed);
    undecided.opted_out_at().is_none()
        && unsubscribed_at(subscriber).is_none()
        && is_enough
        && address(subscriber).is_some_and(|own| Some(own) == address(undecided))
}

impl ConsentRecord {
    fn add_newer_evidence(&mut self, other: &ConsentRecord) {
        if let Some(theirs) =
            other.overall.clone().filter(|e| supersedes_evidence(e, self.overall.as_ref()))
        {
            self.set_overall_evidence(theirs);
        }
        self.combine_list_answers(other);
        if let Some(theirs) = &other.earlier_consent
            && supersedes_evidence(theirs, self.earlier_consent.as_ref())
        {
            self.earlier_consent = Some(theirs.clone());
        }
        for (topic, theirs) in &other.topics {
            if supersedes_evidence(theirs, self.topics.get(topic)) {
                self.topics.insert(topic.clone(), theirs.clone());
            }
        }
    }
}

impl Customer {
    /// Settles the consent of a customer whose attributes have been merged from two `sides`. A side
    /// that may not be contacted wins, and a refusal wins over a missing answer.
    pub(crate) fn merge_consent(&mut self, sides: [&Customer; 2]) {
        let [ours, theirs] = sides;
        let strictest = [(ours, theirs), (theirs, ours)]
            .into_iter()
            .filter(|(side, other)| {
                unsubscribed_at(side).is_some() && !has_consented_at_same_address(other, side)
            })
            .map(|(side, _)| side)
            .max_by_key(|side| (side.opted_out_at(), unsubscribed_at(side)));

        if let Some(since) = unsubscribed_at(ours).max(unsubscribed_at(theirs)) {
            // Dating the opt-out by the other side's `unsubscribed: false` would end a sign-up.
            let newest = if sides.iter().any(|side| side.open_sign_ups().next().is_some()) {
                resubscribed_at(self)
            } else {
                self.attributes.get(UNSUBSCRIBED).map(|flag| flag.occurred)
            };
            let occurred = newest.map_or(since, |newest| newest.max(since));
            let value = Value::Bool(strictest.is_some());
            self.attributes.insert(UNSUBSCRIBED.to_owned(), Attribute { value, occurred });
        }
        if sides.iter().all(|side| side.consent.is_none()) {
            return;
        }

        let records = sides.map(Customer::consent_record);
        let mut record = ours.consent_record().clone();
        record.add_newer_evidence(theirs.consent_record());
        record.overall = records
            .iter()
            .filter_map(|side| side.overall.clone())
            .filter(|evidence| evidence.state == ConsentState::Subscribed)
            .max_by_key(|evidence| (evidence.submitted_at, evidence.at));
        if let Some(side) = strictest {
            let evidence = match side.opted_out_at() {
                Some(_) => side.consent_evidence(),
                // A missing answer must stay as recent as the attribute that it explains.
                None => (side.consent_record().overall.clone().zip(unsubscribed_at(self)))
                    .map(|(evidence, at)| ConsentEvidence { at, ..evidence }),
            };
            record.set_overall_evidence(evidence.unwrap_or_default());
        }

        record.tracking = TrackingRecord::merged(sides);
        self.attributes.extend(record.tracking.as_ref().map(TrackingRecord::attribute));

        for sign_up in theirs.open_sign_ups() {
            record.add_sign_up(sign_up.clone());
        }
        let requests = records.iter().filter_map(|side| side.last_request.clone());
        record.last_request = requests.max_by_key(|request| request.at);
        self.consent = Some(Arc::new(record));
    }

    /// The change that adds the consent log's evidence to a restored record, and completes the
    /// sign-ups that were confirmed after the backup. Opt-outs and consent are restored separately.
    pub fn change_to_restore_logged_evidence(
        &self,
        logged: &ConsentRecord,
        is_confirmed: bool,
    ) -> CustomerChange {
        let mut change = CustomerChange::default();
        let mut record = self.consent_record().clone();
        let mut logged = logged.clone();
        for evidence in logged.all_evidence_mut() {
            let mut sign_ups = self.consent_record().sign_ups.iter();
            let Some(sign_up) = sign_ups.find(|s| Some(s.submitted_at) == evidence.submitted_at)
            else {
                continue;
            };
            evidence.submitted_ip.clone_from(&sign_up.ip);
            let completion = if evidence.single_opt_in {
                single_opt_in::completion_change(self, sign_up, evidence.at)
            } else {
                explicit_consent_change(self, Some(sign_up), evidence.at)
            };
            let stored = completion.attributes;
            change.attributes.extend(stored.into_iter().filter(|(n, _)| !is_consent_attribute(n)));
            record.close_sign_ups(&sign_up.form);
        }

        let consent_time = |record: &ConsentRecord| record.overall.as_ref().map(|e| e.at);
        if logged.basis.is_some() && consent_time(&logged) >= consent_time(&record) {
            record.basis.clone_from(&logged.basis);
        }
        record.add_newer_evidence(&logged);
        let ends_wait = |e: &&ConsentEvidence| {
            let is_reported = matches!(e.source, ConsentSource::Signal | ConsentSource::Import);
            e.single_opt_in || (is_reported && e.state == ConsentState::Subscribed)
        };
        if let Some(evidence) = record.overall.as_ref().filter(ends_wait) {
            change.attributes.extend(single_opt_in::answered_flag(self, evidence.at));
        }
        if let Some(theirs) = &logged.tracking {
            let ours = record.tracking.as_ref().map(|choice| &choice.evidence);
            if supersedes_evidence(&theirs.evidence, ours) {
                record.tracking = Some(theirs.clone());
                change.attributes.extend([theirs.attribute()]);
            } else {
                change.attributes.remove(TRACKING_ATTRIBUTE);
            }
        }
        if is_confirmed {
            change.attributes.extend(
                unconfirmed::form_only_since(self).map(unconfirmed::cleared_form_only_attribute),
            );
        }
        change.consent = (record != *self.consent_record()).then(|| Arc::new(record));
        change
    }
}
