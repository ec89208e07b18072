//! The Audiences service. It manages saved audiences, and enrols lists of people in a journey by
//! sending its entry signal for each.

mod assess;
mod channels;
mod definitions;
mod knock_on;
mod linked;
mod lookup;
mod members;
pub(crate) mod membership;
mod preview;
mod read;
mod register;
pub(crate) mod status;
pub(crate) mod usage;
mod why;

pub use lookup::revision_of;
pub(crate) use lookup::{audience_index, not_found};
pub use members::member_hashes;
pub(crate) use register::register;

use crate::executions::run_blocking_read;
use crate::journeys::find_published;
use crate::limits;
use assess::{Candidate, EnrolmentSettings, enrolment_result};
use prost::Message;
use sojourn_engine::convert::value::identifier_to_proto;
use sojourn_engine::owner::Shard;
use sojourn_journey::data::value::Value;
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::limits::MAX_SIGNAL_IDENTIFIERS;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::forward::to_owner::ReadFreshness;
use sojourn_node_runtime::service;
use sojourn_node_runtime::signals::send_batch;
use sojourn_proto::v1::EnrolmentStatus::{AlreadyEnrolled, Enrolled, Rejected, Retry};
use sojourn_proto::{rpc, v1};
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::Arc;
use tonic::{Code, Status};

service!(AudiencesService);

impl AudiencesService {
    pub(crate) async fn read(
        &self,
        call: CallContext,
        request: v1::ReadAudienceRequest,
    ) -> Result<v1::ReadAudienceResponse, Status> {
        read::read(&self.api, &call, request).await
    }

    pub(crate) async fn column_hints(
        &self,
        _: CallContext,
        request: v1::GetColumnHintsRequest,
    ) -> Result<v1::GetColumnHintsResponse, Status> {
        let hints = read::import_hints(&self.api, validate_workspace(&request.workspace)?).await;
        Ok(v1::GetColumnHintsResponse {
            keys: hints.keys,
            identifiers: hints.identifiers,
            attributes: hints.attributes.into_iter().collect(),
        })
    }

    pub(crate) async fn enrol(
        &self,
        call: CallContext,
        request: v1::EnrolRequest,
    ) -> Result<v1::EnrolResponse, Status> {
        let campaign = Arc::new(validate_campaign(&self.api, &request)?);
        let mut results = vec![v1::Enrolment::default(); request.members.len()];
        let mut candidates = Vec::new();
        for (index, member) in request.members.iter().enumerate() {
            match campaign.to_candidate(index, member) {
                Ok(candidate) => candidates.push(candidate),
                Err(reason) => results[index] = enrolment_result(Rejected, reason),
            }
        }
        let bytes: usize = candidates.iter().map(|c| c.sent.encoded_len()).sum();
        if bytes > limits::MAX_PAGE_BYTES {
            let text = "their signals exceed 3 MiB: send fewer members at a time";
            return Err(errors::invalid_field("members", text));
        }

        if !call.forwarded {
            linked::resolve_candidates(&self.api, &call, &campaign, &mut candidates).await?;
        }
        let mut shards: BTreeMap<u16, Vec<Candidate>> = BTreeMap::new();
        let mut keys = HashSet::new();
        for candidate in candidates {
            if keys.insert(candidate.customer.clone()) {
                let shard = self.api.shards.shard_of(candidate.customer.hash);
                shards.entry(shard).or_default().push(candidate);
            } else {
                results[candidate.index] =
                    enrolment_result(AlreadyEnrolled, "listed more than once");
            }
        }

        let mut parts = Vec::new();
        for (shard, candidates) in shards {
            let call = call.for_shard(shard);
            parts.push(self.assess(call, shard, &request, &campaign, candidates));
        }
        let mut indices = Vec::new();
        let mut signals = Vec::new();
        for part in futures::future::try_join_all(parts).await? {
            for (index, signal, enrolment) in part {
                if enrolment.status() == Enrolled && !request.dry_run {
                    indices.push(index);
                    signals.push(signal);
                }
                results[index] = enrolment;
            }
        }

        if !signals.is_empty() {
            let batch = v1::SendBatchRequest { workspace: request.workspace.clone(), signals };
            let sent = send_batch(&self.api, call, batch).await?;
            for (index, item) in indices.into_iter().zip(sent.results) {
                if let Some(other) = result_if_not_started(&request.journey, item) {
                    results[index] = other;
                }
            }
        }
        Ok(v1::EnrolResponse { results, r#type: campaign.kind.clone() })
    }

    /// Has a shard's owner work out what each candidate's signal would do. Returns their indices,
    /// signals and results.
    async fn assess(
        &self,
        call: CallContext,
        shard: u16,
        request: &v1::EnrolRequest,
        campaign: &Arc<EnrolmentSettings>,
        candidates: Vec<Candidate>,
    ) -> Result<Vec<(usize, v1::Signal, v1::Enrolment)>, Status> {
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
        };

        let candidates = Arc::new(candidates);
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
        let results = candidates.iter().zip(response.results);
        Ok(results
            .map(|(candidate, result)| (candidate.index, candidate.sent.clone(), result))
            .collect())
    }
}

/// A journey's live version and its number.
fn live_version(
    api: &ApiContext,
    space: &str,
    name: &str,
) -> Result<(u32, Arc<CompiledJourney>), Status> {
    let journey = find_published(api, space, name)?;
    let live = journey.live().filter(|_| !journey.deleted);
    live.and_then(|live| Some((live.version, live.compiled.clone().ok()?))).ok_or_else(|| {
        let text = format!("journey {name} has no live version; publish it first");
        errors::with_reason(Code::FailedPrecondition, "not_live", text)
    })
}

/// Validates the parts of a request that apply to all members.
fn validate_campaign(
    api: &ApiContext,
    request: &v1::EnrolRequest,
) -> Result<EnrolmentSettings, Status> {
    let space = validate_workspace(&request.workspace)?;
    if request.members.len() > limits::MAX_BATCH_SIGNALS {
        let text = format!("expected at most {}", limits::MAX_BATCH_SIGNALS);
        return Err(errors::invalid_field("members", text));
    }
    if request.data.len() > limits::MAX_AUDIENCE_DATA_BYTES {
        let text = format!("expected at most {} bytes", limits::MAX_AUDIENCE_DATA_BYTES);
        return Err(errors::invalid_field("data", text));
    }
    let data =
        parse_json_object(&request.data).map_err(|why| errors::invalid_field("data", why))?;

    let (version, journey) = live_version(api, space, &request.journey)?;
    let mut entries: BTreeSet<&str> =
        journey.entry.iter().flat_map(|r| &r.on).map(String::as_str).collect();
    entries.retain(|kind| !sojourn_journey::customers::notice::is_internal(kind));
    let kind = match (request.r#type.as_str(), entries.first()) {
        ("", Some(only)) if entries.len() == 1 => *only,
        (kind, _) if entries.contains(kind) => kind,
        (_, None) => {
            let text = "it has no entry rule with `on`";
            return Err(errors::invalid_field("journey", text));
        }
        (_, Some(_)) => {
            let entries = Vec::from_iter(entries).join(", ");
            let text = format!("expected one of the journey's entry signals: {entries}");
            return Err(errors::invalid_field("type", text));
        }
    };

    Ok(EnrolmentSettings {
        workspace: space.to_owned(),
        journey: request.journey.clone(),
        version,
        kind: kind.to_owned(),
        data,
        again: request.again,
    })
}

fn parse_json_object(json: &[u8]) -> Result<BTreeMap<String, Value>, String> {
    if json.is_empty() {
        return Ok(BTreeMap::new());
    }
    match Value::from_json(json)? {
        Value::Map(object) => Ok(object),
        other => Err(format!("expected a JSON object, found {}", other.kind())),
    }
}

/// The result of a signal that did not start the journey after all, as when a cap was reached.
fn result_if_not_started(journey: &str, item: v1::ItemResult) -> Option<v1::Enrolment> {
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
        .filter(|p| p.journey == journey)
        .filter_map(|part| part.fate?.fate)
        .collect();
    if fates.iter().any(|fate| matches!(fate, Fate::Started(_))) {
        let repeated = || enrolment_result(AlreadyEnrolled, assess::REPEATED_REASON);
        return receipt.duplicate.then(repeated);
    }
    Some(match fates.pop() {
        Some(Fate::Refused(refused)) => enrolment_result(Rejected, refused.reason),
        Some(Fate::Ended(_)) | None => enrolment_result(Rejected, assess::NOT_ADMITTED_REASON),
        Some(_) => enrolment_result(AlreadyEnrolled, assess::IN_PROGRESS_REASON),
    })
}
