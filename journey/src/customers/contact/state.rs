//! A customer's consent state, and the evidence for it.
//!
//! The state is derived from the attributes that every release stores. Evidence explains it, and
//! tells a blank answer from a refusal, but never makes anyone contactable.

mod combine;

use super::basis::ConsentBasis;
use super::consent::{displayed_consent_time, resubscribed_at, unsubscribed_at};
use super::list_answers::RememberedAnswer;
use super::request::SentConfirmationRequest;
use super::sign_up::SignUp;
use super::tracking::TrackingRecord;
use super::unconfirmed;
use crate::customers::customer::Customer;
use crate::data::time::Time;
use std::collections::BTreeMap;

/// A customer's consent, overall or for one topic.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum ConsentState {
    #[default]
    NotAsked,
    /// A list left their consent blank, or gave an [unclear](super::unclear) no.
    NoConsent,
    Pending,
    Subscribed,
    OptedOut,
}

impl ConsentState {
    /// Whether the state stops messages although the person has not refused them.
    pub fn is_blank_or_pending(self) -> bool {
        matches!(self, ConsentState::NoConsent | ConsentState::Pending)
    }
}

/// How Sojourn learned of a choice.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ConsentSource {
    #[default]
    Unknown,
    Form,
    Link,
    Import,
    Operator,
    Signal,
}

/// How a consent state came about.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConsentEvidence {
    pub state: ConsentState,
    pub source: ConsentSource,
    /// When the state began.
    pub at: Time,
    /// Who recorded the choice, or the source of its signal.
    pub actor: String,
    pub form: String,
    pub wording: String,
    pub submitted_at: Option<Time>,
    pub submitted_ip: String,
    pub confirmed_ip: String,
    /// Whether a submission gave the consent, without a confirmation by the owner of the address.
    pub single_opt_in: bool,
}

/// What a customer's record keeps about consent, besides its attributes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ConsentRecord {
    /// The latest change of the overall state.
    pub overall: Option<ConsentEvidence>,
    /// The latest consent that `overall` has replaced, which justified the messages sent until then.
    pub earlier_consent: Option<ConsentEvidence>,
    /// The latest choice of each topic. The suppression list decides who gets a topic.
    pub topics: BTreeMap<String, ConsentEvidence>,
    /// The latest choice about the tracking of opens and clicks.
    pub tracking: Option<TrackingRecord>,
    /// The latest answers of imported lists, sorted by topic.
    pub list_answers: Vec<RememberedAnswer>,
    /// Absent unless a form or a confirmation has been involved, from feature level 12.
    pub basis: Option<ConsentBasis>,
    /// The unconfirmed submissions, oldest first.
    pub sign_ups: Vec<SignUp>,
    pub last_request: Option<SentConfirmationRequest>,
}

static EMPTY_RECORD: ConsentRecord = ConsentRecord {
    overall: None,
    earlier_consent: None,
    topics: BTreeMap::new(),
    tracking: None,
    list_answers: Vec::new(),
    basis: None,
    sign_ups: Vec::new(),
    last_request: None,
};

impl ConsentRecord {
    /// The parts that may be kept where an erasure cannot reach them.
    pub fn without_personal_data(&self) -> ConsentRecord {
        let mut kept = ConsentRecord { sign_ups: Vec::new(), last_request: None, ..self.clone() };
        for evidence in kept.all_evidence_mut() {
            evidence.actor.clear();
            evidence.submitted_ip.clear();
            evidence.confirmed_ip.clear();
        }
        kept
    }

    pub fn has_evidence(&self) -> bool {
        self.overall.is_some() || !self.topics.is_empty() || self.tracking.is_some()
    }

    /// Caps the times that a wrong clock left in the future. Sign-ups with such a time are dropped,
    /// because they would count as newer than the opt-outs that followed them.
    pub(crate) fn rewind_future_times(&mut self, now: Time) {
        self.sign_ups.retain(|sign_up| sign_up.submitted_at <= now);
        for evidence in self.all_evidence_mut() {
            evidence.at = evidence.at.min(now);
        }
        for answer in &mut self.list_answers {
            answer.since = answer.since.min(now);
        }
        if let Some(request) = &mut self.last_request {
            request.at = request.at.min(now);
        }
    }

    pub(super) fn set_overall_evidence(&mut self, evidence: ConsentEvidence) {
        let replaced = self.overall.replace(evidence);
        if let Some(consent) = replaced.filter(|old| old.state == ConsentState::Subscribed) {
            self.earlier_consent = Some(consent);
        }
    }

    fn all_evidence_mut(&mut self) -> impl Iterator<Item = &mut ConsentEvidence> {
        let overall = self.overall.iter_mut().chain(&mut self.earlier_consent);
        let tracking = self.tracking.as_mut().map(|choice| &mut choice.evidence);
        overall.chain(self.topics.values_mut()).chain(tracking)
    }
}

impl Customer {
    pub fn consent_record(&self) -> &ConsentRecord {
        self.consent.as_deref().unwrap_or(&EMPTY_RECORD)
    }

    /// When the customer refused messages, if that still holds. Unlike the attribute
    /// `unsubscribed`, this leaves out a list's blank or pending answer.
    pub fn opted_out_at(&self) -> Option<Time> {
        let since = unsubscribed_at(self)?;
        let overall = self.consent_record().overall.as_ref();
        let is_blank_or_pending =
            overall.is_some_and(|e| e.state.is_blank_or_pending() && e.at >= since);
        (!is_blank_or_pending).then_some(since)
    }

    /// The overall state according to the record. The suppression list can add an opt-out.
    pub fn consent_state(&self) -> ConsentState {
        let stated = self.consent_record().overall.as_ref().map(|evidence| evidence.state);
        if self.opted_out_at().is_some() {
            ConsentState::OptedOut
        } else if unconfirmed::is_unconfirmed(self) {
            ConsentState::Pending
        } else if unsubscribed_at(self).is_some() {
            let is_asked = self.open_sign_ups().any(SignUp::awaits_confirmation);
            stated.filter(|_| !is_asked).unwrap_or(ConsentState::Pending)
        } else if resubscribed_at(self).is_some() || stated == Some(ConsentState::Subscribed) {
            ConsentState::Subscribed
        } else {
            ConsentState::NotAsked
        }
    }

    /// The evidence for [`Customer::consent_state`]. A state from before feature level 11 has only
    /// a time.
    pub fn consent_evidence(&self) -> Option<ConsentEvidence> {
        let state = self.consent_state();
        if let Some(stored) = self.consent_record().overall.as_ref().filter(|e| e.state == state) {
            return Some(stored.clone());
        }

        let undocumented = |at| ConsentEvidence { state, at, ..ConsentEvidence::default() };
        match state {
            ConsentState::NotAsked | ConsentState::NoConsent => None,
            ConsentState::Pending => match self.open_sign_ups().next() {
                Some(sign_up) => Some(sign_up.evidence()),
                None => unconfirmed::form_only_since(self).map(undocumented),
            },
            ConsentState::Subscribed => displayed_consent_time(self).map(undocumented),
            ConsentState::OptedOut => self.opted_out_at().map(undocumented),
        }
    }

    /// The evidence for a topic, whose state on the suppression list is `listed`. If the topic
    /// `is_blocked` without a refusal, the evidence has the more exact state.
    pub fn topic_evidence(
        &self,
        topic: &str,
        listed: ConsentState,
        is_blocked: bool,
    ) -> Option<ConsentEvidence> {
        let explains = |stored: &&ConsentEvidence| {
            stored.state == listed || (is_blocked && stored.state.is_blank_or_pending())
        };
        let stored = self.consent_record().topics.get(topic).filter(explains);
        let is_refused = stored.map_or(listed, |stored| stored.state) == ConsentState::OptedOut;

        self.open_sign_ups()
            .find(|sign_up| sign_up.topics.iter().any(|name| name == topic))
            .filter(|_| is_blocked && !is_refused)
            .map(SignUp::evidence)
            .or_else(|| stored.cloned())
    }
}
