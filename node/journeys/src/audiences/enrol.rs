//! `Audiences.Enrol`, which sends a journey's signal for each person in a list.

use super::assess::{self, Candidate, EnrolmentSettings, enrolment_result};
use super::{AudiencesService, live_version};
use crate::executions::run_blocking_read;
use crate::limits;
use crate::lists::keys::RecordKeyLookup;
use crate::lists::topics::{self, TopicChoiceWriter};
use crate::lists::values::parse_shared_signal_data;
use crate::lists::{evidence, validate_row_list_items_and_topics};
use prost::Message;
use sojourn_engine::clock;
use sojourn_engine::convert::value::identifier_to_proto;
use sojourn_engine::owner::Shard;
use sojourn_journey::customers::contact::consent::{
    CONFIRMED_SIGNAL, PREFERENCES_CHANGED_SIGNAL, SUBSCRIBED_SIGNAL,
};
use sojourn_journey::customers::contact::list_answers::ListAnswer;
use sojourn_journey::customers::contact::unconfirmed::ENROLMENT_SOURCE;
use sojourn_journey::customers::notice::is_internal;
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::limits::MAX_SIGNAL_IDENTIFIERS;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::forward::to_owner::ReadFreshness;
use sojourn_node_runtime::signals::send_batch;
use sojourn_proto::rpc::{self, Rpc};
use sojourn_proto::v1;
use sojourn_proto::v1::EnrolmentStatus::{AlreadyEnrolled, Enrolled, Rejected, Retry};
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::Arc;
use tonic::{Code, Status};

/// A candidate, and what their signal would do.
type AssessedCandidate = (Arc<Candidate>, v1::Enrolment);

impl AudiencesService {
    pub(crate) async fn enrol(
        &self,
        call: CallContext,
        request: v1::EnrolRequest,
    ) -> Result<v1::EnrolResponse, Status> {
        let campaign = Arc::new(validate_enrolment_settings(&self.api, &request)?);
        let lookup = RecordKeyLookup {
            api: &self.api,
            call: &call,
            workspace: &campaign.workspace,
            journey: Some(&campaign.journey),
        };
        let identifiers =
            Vec::from_iter(request.members.iter().map(|one| one.identifiers.as_slice()));
        let record_keys = lookup.find_all(&identifiers).await?;

        let mut results = vec![v1::Enrolment::default(); request.members.len()];
        let mut candidates = Vec::new();
        for (index, (member, key)) in request.members.iter().zip(&record_keys).enumerate() {
            match campaign.to_candidate(index, member, key.clone()) {
                Ok(candidate) => candidates.push(candidate),
                Err(reason) => results[index] = enrolment_result(Rejected, reason),
            }
        }
        let bytes: usize = candidates.iter().map(|c| c.sent.encoded_len()).sum();
        if bytes > limits::MAX_PAGE_BYTES {
            let text = "their signals exceed 3 MiB: send fewer members at a time";
            return Err(errors::invalid_field("members", text));
        }

        let mut shards: BTreeMap<u16, Vec<Arc<Candidate>>> = BTreeMap::new();
        let mut keys = HashSet::new();
        for candidate in candidates {
            if keys.insert(candidate.customer.clone()) {
                let shard = self.api.shards.shard_of(candidate.customer.hash);
                shards.entry(shard).or_default().push(Arc::new(candidate));
            } else {
                results[candidate.index] =
                    enrolment_result(AlreadyEnrolled, "listed more than once");
            }
        }

        let mut parts = Vec::new();
        for (shard, candidates) in shards {
            let call = call.for_shard(shard);
            parts.push(
                self.assess_candidates_in_shard(call, shard, &request, &campaign, candidates),
            );
        }
        let parts = futures::future::try_join_all(parts).await?;
        let mut assessed = Vec::from_iter(parts.into_iter().flatten());
        if !request.dry_run {
            // Only the invalid and repeated members have a result so far.
            let mut topic_writer = TopicChoiceWriter::new(&self.api, &campaign.workspace);
            for ((member, key), result) in request.members.iter().zip(&record_keys).zip(&results) {
                if let Ok(key) = key
                    && matches!(result.status(), Rejected | AlreadyEnrolled)
                {
                    topic_writer.add_member_opt_outs(key, member);
                }
            }
            self.apply_enrolments(call, &campaign, topic_writer, &mut assessed).await?;
        }

        for (candidate, result) in assessed {
            results[candidate.index] = result;
        }
        Ok(v1::EnrolResponse { results, r#type: campaign.kind.clone() })
    }

    /// Stores the topics, sends the signals, and corrects the results that turn out differently.
    async fn apply_enrolments(
        &self,
        mut call: CallContext,
        campaign: &EnrolmentSettings,
        mut topic_writer: TopicChoiceWriter<'_>,
        assessed: &mut [AssessedCandidate],
    ) -> Result<(), Status> {
        let workspace = &campaign.workspace;
        let uploader = evidence::uploader_name(&self.api, &call);
        let has_answers =
            |(one, _): &AssessedCandidate| one.statement.is_some() || !one.topics.is_empty();
        if !topic_writer.is_empty() || assessed.iter().any(has_answers) {
            call = evidence::authorize_sending_as_node(
                &self.api,
                &call,
                rpc::audiences::Enrol::PATH,
                workspace,
                ENROLMENT_SOURCE,
            )?;
        }

        let mut signals = Vec::new();
        let mut predicted = Vec::new();
        for (candidate, result) in assessed {
            let mut signal = candidate.sent.clone();
            if let Some(changes) = &result.topics {
                topic_writer.add_row(
                    &candidate.customer.key,
                    &signal.identifiers,
                    &signal.attributes,
                    changes,
                );
            }
            if result.status() == Enrolled {
                let answers = topics::effective_answers(&candidate.topics, result.topics.as_ref());
                let says_yes = candidate.overall_answer == v1::ConsentState::Subscribed;
                let overall = says_yes.then_some(ListAnswer::Yes);
                evidence::attach_consent_answers(
                    &mut signal,
                    &uploader,
                    candidate.overall_answer,
                    answers,
                    evidence::listed_answers(overall, &candidate.topics),
                );
                signals.push(signal);
                predicted.push(result);
            }
        }
        topic_writer.store().await?;

        let batch = v1::SendBatchRequest { workspace: workspace.clone(), signals };
        let sent = send_batch(&self.api, call, batch).await?;
        for (result, item) in predicted.into_iter().zip(sent.results) {
            if let Some(other) = enrolment_result_if_mispredicted(campaign, item) {
                *result = v1::Enrolment { topics: result.topics.take(), ..other };
            }
        }
        Ok(())
    }

    /// Has a shard's owner work out what each candidate's signal would do.
    async fn assess_candidates_in_shard(
        &self,
        call: CallContext,
        shard: u16,
        request: &v1::EnrolRequest,
        campaign: &Arc<EnrolmentSettings>,
        candidates: Vec<Arc<Candidate>>,
    ) -> Result<Vec<AssessedCandidate>, Status> {
        // The owner looks members up by their first identifier, so that has to be the key that was
        // resolved here.
        let members = candidates.iter().map(|candidate| {
            let mut member = request.members[candidate.index].clone();
            member.identifiers.insert(0, identifier_to_proto(&candidate.customer.key));
            member.identifiers.truncate(MAX_SIGNAL_IDENTIFIERS);
            member
        });
        let part = v1::EnrolRequest {
            workspace: request.workspace.clone(),
            journey: request.journey.clone(),
            r#type: campaign.kind.clone(),
            members: members.collect(),
            data: request.data.clone(),
            dry_run: true,
            again: request.again,
            to_enrolled: request.to_enrolled,
        };

        let here = |shard: Arc<Shard>, _: ReadFreshness| {
            let api = self.api.clone();
            let campaign = campaign.clone();
            let candidates = candidates.clone();
            run_blocking_read(move || {
                let results = candidates.iter().map(|c| campaign.assess(&api, &shard, c));
                Ok(v1::EnrolResponse {
                    results: results.collect::<Result<_, Status>>()?,
                    r#type: campaign.kind.clone(),
                })
            })
        };

        let response =
            self.api.owners.read(&call, shard, &part, None, here, rpc::audiences::Enrol).await?;
        Ok(candidates.iter().cloned().zip(response.results).collect())
    }
}

/// Validates the parts of a request that apply to all members.
fn validate_enrolment_settings(
    api: &ApiContext,
    request: &v1::EnrolRequest,
) -> Result<EnrolmentSettings, Status> {
    let space = validate_workspace(&request.workspace)?;
    if request.members.len() > limits::MAX_BATCH_SIGNALS {
        let text = format!("expected at most {}", limits::MAX_BATCH_SIGNALS);
        return Err(errors::invalid_field("members", text));
    }
    for member in &request.members {
        validate_row_list_items_and_topics(api, space, &member.lists, &member.topics)?;
    }
    let data = parse_shared_signal_data(&request.data)?;

    let (version, journey) = live_version(api, space, &request.journey)?;
    let kind = if request.to_enrolled {
        validate_follow_up_signal_type(&journey, &request.r#type)?
    } else {
        resolve_entry_signal_type(&journey, &request.r#type)?
    };

    Ok(EnrolmentSettings {
        workspace: space.to_owned(),
        journey: request.journey.clone(),
        version,
        kind,
        data,
        again: request.again,
        to_enrolled: request.to_enrolled,
        started: clock::wall(),
    })
}

fn resolve_entry_signal_type(journey: &CompiledJourney, wanted: &str) -> Result<String, Status> {
    let mut entries: BTreeSet<&str> =
        journey.entry.iter().flat_map(|r| &r.on).map(String::as_str).collect();
    entries.retain(|kind| !is_internal(kind));
    match entries.first().copied() {
        Some(only) if wanted.is_empty() && entries.len() == 1 => Ok(only.to_owned()),
        Some(_) if entries.contains(wanted) => Ok(wanted.to_owned()),
        Some(_) => {
            let entries = Vec::from_iter(entries).join(", ");
            let text = format!("expected one of the journey's entry signals: {entries}");
            Err(errors::invalid_field("type", text))
        }
        None => Err(errors::invalid_field("journey", "it has no entry rule with `on`")),
    }
}

/// Checks the type of a signal for people who are in the journey. A list cannot stand in for
/// their own confirmation.
fn validate_follow_up_signal_type(
    journey: &CompiledJourney,
    wanted: &str,
) -> Result<String, Status> {
    let confirmations = [CONFIRMED_SIGNAL, PREFERENCES_CHANGED_SIGNAL, SUBSCRIBED_SIGNAL];
    let is_allowed = |kind: &str| !is_internal(kind) && !confirmations.contains(&kind);
    if is_allowed(wanted) && journey.uses_signal_type(wanted) {
        return Ok(wanted.to_owned());
    }

    let named = journey.listens.iter().map(String::as_str).filter(|kind| is_allowed(kind));
    let text =
        format!("expected one of the journey's signals: {}", Vec::from_iter(named).join(", "));
    Err(errors::invalid_field("type", text))
}

/// The result of a signal that did not have its predicted effect, as when a cap was reached.
fn enrolment_result_if_mispredicted(
    campaign: &EnrolmentSettings,
    item: v1::ItemResult,
) -> Option<v1::Enrolment> {
    use v1::fate::Fate;
    use v1::item_result::Result::{Error, Receipt};
    let receipt = match item.result {
        Some(Receipt(receipt)) => receipt,
        Some(Error(error)) => {
            let status = match Code::from(error.code) {
                Code::InvalidArgument | Code::FailedPrecondition => Rejected,
                _ => Retry,
            };
            return Some(enrolment_result(status, error.message));
        }
        None => return Some(enrolment_result(Retry, "the outcome is unknown")),
    };

    let mut fates: Vec<Fate> = receipt
        .parts
        .into_iter()
        .filter(|p| p.journey == campaign.journey)
        .filter_map(|part| part.fate?.fate)
        .collect();
    let is_intended = |fate: &Fate| match fate {
        Fate::Started(_) => true,
        Fate::Refused(_) | Fate::Ended(_) => false,
        _ => campaign.to_enrolled,
    };
    if fates.iter().any(is_intended) {
        let repeated = || campaign.duplicate_request_result();
        return receipt.duplicate.then(repeated);
    }
    Some(match fates.pop() {
        Some(Fate::Refused(refused)) => enrolment_result(Rejected, refused.reason),
        _ if campaign.to_enrolled => enrolment_result(AlreadyEnrolled, assess::LEFT_REASON),
        Some(Fate::Ended(_)) | None => enrolment_result(Rejected, assess::NOT_ADMITTED_REASON),
        Some(_) => enrolment_result(AlreadyEnrolled, assess::IN_PROGRESS_REASON),
    })
}
