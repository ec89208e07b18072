//! The topic columns of a list. They only add entries to the suppression list, where an opt-out
//! overrides a subscription, so a list never lifts an opt-out. A subscription overrides only the entry
//! of a missing answer.

use super::IMPORT_ACTOR;
use super::values::parse_json_object;
use crate::limits::MAX_SUPPRESSIONS_PER_REQUEST;
use sojourn_engine::catalog::address::normalize;
use sojourn_engine::catalog::topics::{REASON_JOINED, REASON_LEFT, choice_key};
use sojourn_engine::record_id::RecordId;
use sojourn_journey::customers::contact::list_answers::ListAnswer;
use sojourn_journey::customers::contact::unclear::UNCLEAR_ENTRY_TIME;
use sojourn_journey::customers::contact::{ContactPolicy, EMAIL_CHANNEL};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::value::Value;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_proto::v1::consent_statement::TopicAnswer;
use sojourn_proto::v1::{
    self, ConsentState, ImportedAnswer, ImportedTopic, ImportedTopicChanges, SuppressionReason,
};
use std::collections::BTreeMap;
use std::sync::Arc;
use tonic::{Code, Status};

pub fn contact_policy(api: &ApiContext, workspace: &str) -> Arc<ContactPolicy> {
    api.actions.contact_policy(workspace).unwrap_or_default()
}

/// A row's answer for each topic. Of several, a refusal wins.
pub(super) fn answers_by_topic(given: &[ImportedTopic]) -> BTreeMap<&str, ImportedAnswer> {
    let mut answers = BTreeMap::new();
    for one in given {
        let answer = answers.entry(one.topic.as_str()).or_insert(one.answer());
        *answer = one.answer().max(*answer);
    }
    answers
}

/// How strongly a row refuses a topic to which it says no.
pub(super) fn refusal_of(given: &[ImportedTopic], topic: &str) -> ListAnswer {
    let is_withdrawn = given.iter().any(|one| one.topic == topic && one.withdrawn);
    if is_withdrawn { ListAnswer::Withdrawn } else { ListAnswer::No }
}

/// Whether a row's no to a topic is undated, and says no more than an earlier list did.
fn is_repeated_refusal(given: &[ImportedTopic], topic: &str, customer: &Customer) -> bool {
    let is_dated = given.iter().any(|one| one.topic == topic && one.dated);
    !is_dated && customer.consent_record().listed_since(topic, refusal_of(given, topic)).is_some()
}

/// What a row's answers would change. A blank or pending answer counts only for a new customer, and
/// an unclear one only for those who have made no choice. A repeated refusal does not undo a later
/// subscription.
pub fn predict_changes(
    api: &ApiContext,
    workspace: &str,
    given: &[ImportedTopic],
    customer: &Customer,
    is_new: bool,
) -> Option<ImportedTopicChanges> {
    if given.is_empty() {
        return None;
    }
    let policy = contact_policy(api, workspace);
    let choices = api.catalog.state().topic_choices_with_evidence(workspace, &policy, customer);

    let mut changes = ImportedTopicChanges::default();
    for (topic, answer) in answers_by_topic(given) {
        let choice = choices.iter().find(|choice| choice.topic == topic);
        let state = choice.map_or(ConsentState::NotAsked, v1::TopicChoice::state);
        let left_at = choice.and_then(|choice| choice.unsubscribed_at);
        let has_left = left_at.is_some_and(|at| at != UNCLEAR_ENTRY_TIME.0);
        let has_no_choice = !has_left && state != ConsentState::Subscribed;
        let is_unclear = given.iter().any(|one| one.topic == topic && one.unclear);
        let is_subscribed = state == ConsentState::Subscribed;
        let is_repeated = is_repeated_refusal(given, topic, customer);
        let source = choice.and_then(|choice| choice.evidence.as_deref()).map(|e| e.source());

        let affected = match answer {
            ImportedAnswer::No if is_subscribed && is_repeated => &mut changes.stay_subscribed,
            ImportedAnswer::No if is_subscribed && source != Some(v1::ConsentSource::Import) => {
                changes.overridden.push(topic.to_owned());
                &mut changes.unsubscribed
            }
            ImportedAnswer::No if state != ConsentState::OptedOut || !has_left => {
                &mut changes.unsubscribed
            }
            ImportedAnswer::Yes if has_left => &mut changes.stay_unsubscribed,
            ImportedAnswer::Yes if has_no_choice => &mut changes.subscribed,
            ImportedAnswer::Blank if is_unclear && is_subscribed => &mut changes.stay_subscribed,
            ImportedAnswer::Blank if is_unclear && state == ConsentState::NotAsked => {
                &mut changes.without_consent
            }
            ImportedAnswer::Blank | ImportedAnswer::Pending if is_new && has_no_choice => {
                &mut changes.without_consent
            }
            _ => continue,
        };
        affected.push(topic.to_owned());
    }
    Some(changes)
}

/// The overall answer of a row that has only topics. Without a yes among them, the row must not
/// confirm a sign-up, even if it changes no topic.
pub fn implied_overall_consent(given: &[ImportedTopic]) -> ConsentState {
    if given.is_empty() || given.iter().any(|one| one.answer() == ImportedAnswer::Yes) {
        ConsentState::Unspecified
    } else {
        ConsentState::Pending
    }
}

/// The changes that still apply if their row is rejected or skipped.
pub fn keep_only_opt_outs(changes: ImportedTopicChanges) -> ImportedTopicChanges {
    ImportedTopicChanges {
        unsubscribed: changes.unsubscribed,
        stay_subscribed: changes.stay_subscribed,
        overridden: changes.overridden,
        ..ImportedTopicChanges::default()
    }
}

/// Those of a row's answers that hold once its changes are stored.
pub fn effective_answers(
    given: &[ImportedTopic],
    changes: Option<&ImportedTopicChanges>,
) -> Vec<TopicAnswer> {
    let Some(changes) = changes else { return Vec::new() };
    let answers = answers_by_topic(given).into_iter().filter_map(|(topic, answer)| {
        let topic = topic.to_owned();
        let lacks_consent = changes.without_consent.contains(&topic);
        let state = match answer {
            ImportedAnswer::No if !changes.stay_subscribed.contains(&topic) => {
                ConsentState::OptedOut
            }
            ImportedAnswer::Yes if !changes.stay_unsubscribed.contains(&topic) => {
                ConsentState::Subscribed
            }
            ImportedAnswer::Blank if lacks_consent => ConsentState::NoConsent,
            ImportedAnswer::Pending if lacks_consent => ConsentState::Pending,
            _ => return None,
        };
        Some(TopicAnswer { topic, state: state.into() })
    });
    answers.collect()
}

/// The valid email addresses among a row's identifiers and attributes.
fn email_addresses(identifiers: &[v1::Identifier], attributes: &[u8]) -> Vec<String> {
    let attributes = parse_json_object(attributes).unwrap_or_default();
    identifiers
        .iter()
        .filter(|identifier| identifier.name == EMAIL_CHANNEL)
        .map(|identifier| identifier.value.clone())
        .chain(attributes.get(EMAIL_CHANNEL).map(Value::to_text))
        .filter_map(|text| normalize(&text).ok())
        .collect()
}

/// Collects the changes of a request's rows, and stores them in batches.
pub struct TopicChoiceWriter<'a> {
    api: &'a ApiContext,
    workspace: &'a str,
    policy: Arc<ContactPolicy>,
    entries: Vec<v1::Suppression>,
}

impl<'a> TopicChoiceWriter<'a> {
    pub fn new(api: &'a ApiContext, workspace: &'a str) -> TopicChoiceWriter<'a> {
        TopicChoiceWriter {
            api,
            workspace,
            policy: contact_policy(api, workspace),
            entries: Vec::new(),
        }
    }

    /// Adds the changes for the record with this key. A refusal also covers the row's addresses.
    pub fn add_row(
        &mut self,
        key: &Identifier,
        identifiers: &[v1::Identifier],
        attributes: &[u8],
        changes: &ImportedTopicChanges,
    ) {
        let own_key = choice_key(self.workspace, RecordId::from_key(self.workspace, key));
        for topic in &changes.subscribed {
            self.add_suppression_entry(&own_key, REASON_JOINED, topic);
        }
        for topic in &changes.without_consent {
            if self.policy.topic(topic).is_none_or(|defined| !defined.is_opt_in()) {
                self.entries.push(v1::Suppression {
                    address: own_key.clone(),
                    reason: REASON_LEFT,
                    at: UNCLEAR_ENTRY_TIME.0,
                    topic: topic.clone(),
                    ..v1::Suppression::default()
                });
            }
        }
        for topic in &changes.unsubscribed {
            self.add_suppression_entry(&own_key, REASON_LEFT, topic);
            for address in email_addresses(identifiers, attributes) {
                self.add_suppression_entry(&address, SuppressionReason::Unsubscribed.into(), topic);
            }
        }
    }

    /// Adds the refusals of a member who is left out before their record is read.
    pub fn add_member_opt_outs(&mut self, key: &Identifier, member: &v1::AudienceMember) {
        let refused = member.topics.iter().filter(|one| one.answer() == ImportedAnswer::No);
        let unsubscribed = refused.map(|one| one.topic.clone()).collect();
        let changes = ImportedTopicChanges { unsubscribed, ..ImportedTopicChanges::default() };
        self.add_row(key, &member.identifiers, &member.attributes, &changes);
    }

    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    fn add_suppression_entry(&mut self, address: &str, reason: i32, topic: &str) {
        self.entries.push(v1::Suppression {
            address: address.to_owned(),
            reason,
            topic: topic.to_owned(),
            ..v1::Suppression::default()
        });
    }

    /// Stores the changes. This must precede the rows' signals, whose messages depend on them.
    ///
    /// # Errors
    /// The catalog is unavailable. Repeating the request is safe.
    pub async fn store(self) -> Result<(), Status> {
        for chunk in self.entries.chunks(MAX_SUPPRESSIONS_PER_REQUEST) {
            let request = v1::AddSuppressionsRequest {
                workspace: self.workspace.to_owned(),
                suppressions: chunk.to_vec(),
                actor: IMPORT_ACTOR.to_owned(),
            };
            self.api.actions.authority.add_topic_choices(request).await.map_err(|why| {
                let text = format!("the topics could not be stored: {why}");
                errors::with_reason(Code::Unavailable, "busy", text)
            })?;
        }
        Ok(())
    }
}
