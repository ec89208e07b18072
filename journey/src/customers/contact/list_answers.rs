//! What imported lists have said about a customer's consent.
//!
//! Most lists do not date their answers, and shops import the same list again and again. The record
//! remembers each answer, so that an import can tell a new refusal from one that the customer's own
//! consent has since replaced.

use super::state::{ConsentEvidence, ConsentRecord, ConsentSource, ConsentState};
use super::statement::ConsentStatement;
use crate::customers::customer::{Customer, CustomerChange};
use crate::data::time::Time;
use std::sync::Arc;

/// The topic under which the answer about all messages is kept.
pub const OVERALL: &str = "";
/// The topic under which a yes to text messages is kept. No real topic can have this name.
pub const PHONE: &str = "(phone)";

/// A list's answer, from consent to the strongest refusal. A blank or pending cell is no answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ListAnswer {
    Yes,
    /// A refusal that the list does not record as an opt-out.
    No,
    /// The list records an opt-out.
    Withdrawn,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RememberedAnswer {
    /// A topic's name, or [`OVERALL`].
    pub topic: String,
    pub answer: ListAnswer,
    /// When a list first gave this answer.
    pub since: Time,
}

impl RememberedAnswer {
    /// Whether `answer` says nothing new. A plain no adds nothing to an opt-out.
    fn covers(&self, answer: ListAnswer) -> bool {
        answer == self.answer || (answer != ListAnswer::Yes && answer < self.answer)
    }
}

impl ConsentRecord {
    /// When a list first gave this answer, or `None` if the answer is new.
    pub fn listed_since(&self, topic: &str, answer: ListAnswer) -> Option<Time> {
        let known = self.list_answer(topic)?;
        known.covers(answer).then_some(known.since)
    }

    fn list_answer(&self, topic: &str) -> Option<&RememberedAnswer> {
        self.list_answers.iter().find(|known| known.topic == topic)
    }

    fn set_list_answer(&mut self, answer: RememberedAnswer) {
        match self.list_answers.binary_search_by(|known| known.topic.cmp(&answer.topic)) {
            Ok(place) => self.list_answers[place] = answer,
            Err(place) => self.list_answers.insert(place, answer),
        }
    }

    /// Adds another record's answers. Of two, it keeps the one under which more refusals are new.
    pub(super) fn combine_list_answers(&mut self, other: &ConsentRecord) {
        for theirs in &other.list_answers {
            let mut combined = theirs.clone();
            if let Some(ours) = self.list_answer(&theirs.topic) {
                combined.answer = ours.answer.min(theirs.answer);
                combined.since = ours.since.max(theirs.since);
            }
            self.set_list_answer(combined);
        }
    }

    /// The refusals that have only their evidence, because they were imported below level 12.
    fn unremembered_refusals(&self) -> impl Iterator<Item = RememberedAnswer> {
        let is_imported_refusal = |evidence: &ConsentEvidence| {
            evidence.state == ConsentState::OptedOut && evidence.source == ConsentSource::Import
        };
        let overall = self.overall.iter().map(|evidence| (OVERALL, evidence));
        let topics = self.topics.iter().map(|(topic, evidence)| (topic.as_str(), evidence));

        overall
            .chain(topics)
            .filter(move |(topic, evidence)| {
                is_imported_refusal(evidence) && self.list_answer(topic).is_none()
            })
            .map(|(topic, evidence)| RememberedAnswer {
                topic: topic.to_owned(),
                answer: ListAnswer::No,
                since: evidence.at,
            })
    }
}

/// Adds a list's answers to a signal's `change`, which already has the signal's evidence.
pub(crate) fn remember_list_answers(
    customer: &Customer,
    statement: Option<&ConsentStatement>,
    occurred: Time,
    change: &mut CustomerChange,
) {
    let listed: &[(String, ListAnswer)] = match statement {
        Some(ConsentStatement::Answers(answers)) => &answers.listed,
        Some(ConsentStatement::Profile(profile)) if profile.is_phone_subscribed => {
            &[(PHONE.to_owned(), ListAnswer::Yes)]
        }
        _ => &[],
    };
    if listed.is_empty() && change.consent.is_none() {
        return;
    }

    let before = customer.consent_record();
    let mut record = change.consent.as_deref().unwrap_or(before).clone();
    for refusal in before.unremembered_refusals() {
        record.set_list_answer(refusal);
    }
    for (topic, answer) in listed {
        if record.listed_since(topic, *answer).is_none() {
            let topic = topic.clone();
            record.set_list_answer(RememberedAnswer { topic, answer: *answer, since: occurred });
        }
    }

    if record != *before {
        change.consent = Some(Arc::new(record));
    }
}
