//! Describes audiences, with the member counts that the shards' owners keep.

use super::{AudiencesService, audience_index, not_found, usage};
use crate::executions::run_blocking_read;
use crate::ready_journeys::corrections::fault_to_proto;
use sojourn_engine::audience::summary;
use sojourn_engine::batch::recipients::broadcast_using_audience;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::owner::Shard;
use sojourn_journey::customers::audience::SavedAudience;
use sojourn_journey::feature::Feature;
use sojourn_journey::language::faults::{Findings, find_in_audience};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::with_reason;
use sojourn_node_runtime::every_shard::every_shard;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::rpc;
use sojourn_proto::v1::{self, AudienceState};
use std::sync::Arc;
use tonic::{Code, Status};

/// An audience without its text, state and members.
fn to_proto(
    state: &CatalogState,
    space: &str,
    saved: &SavedAudience,
    journeys: Option<Vec<String>>,
) -> v1::Audience {
    let audience = &*saved.audience;
    let stored = state.audiences.get(space, &audience.name);
    let broadcast = broadcast_using_audience(state, space, &audience.name);
    v1::Audience {
        name: audience.name.clone(),
        title: audience.title.clone().unwrap_or_default(),
        description: audience.description.clone().unwrap_or_default(),
        when: audience.when.source.clone(),
        settle_seconds: audience.settle.0.unsigned_abs() / 1_000_000,
        revision: saved.revision,
        saved_at: saved.at.0,
        actor: stored.map(|s| s.actor.clone()).unwrap_or_default(),
        journeys: journeys.unwrap_or_default(),
        broadcast: broadcast.unwrap_or_default().to_owned(),
        ..Default::default()
    }
}

/// An audience with its text, but without its state and members.
pub(super) fn definition(
    api: &ApiContext,
    space: &str,
    name: &str,
) -> Result<v1::Audience, Status> {
    let view = api.catalog.newest_view();
    let state = api.catalog.state();
    let index = audience_index(&view, space);
    let (saved, stored) = index
        .get(name)
        .zip(state.audiences.get(space, name))
        .ok_or_else(|| not_found(space, name))?;
    let journeys = usage::journeys_by_audience(&view, space).remove(name);
    Ok(v1::Audience { text: stored.text.clone(), ..to_proto(&state, space, saved, journeys) })
}

fn state_to_proto(is_ready: bool) -> i32 {
    if is_ready { AudienceState::Ready.into() } else { AudienceState::Computing.into() }
}

/// One shard's count for each audience.
fn count_in_shard(shard: &Shard, space: &str) -> v1::ListAudiencesResponse {
    let index = audience_index(&shard.context.view(), space);
    let summary = summary(&shard.context, space);
    let count = |saved: &SavedAudience| v1::Audience {
        name: saved.audience.name.clone(),
        revision: saved.revision,
        state: state_to_proto(saved.revision <= summary.computed),
        members: *summary.members.get(&saved.audience.key()).unwrap_or(&0),
        ..Default::default()
    };
    v1::ListAudiencesResponse {
        audiences: index.all().iter().map(count).collect(),
        missing_shards: Vec::new(),
    }
}

/// Sets the state and members of audiences, and returns the shards that have no owner.
async fn count_members(
    api: &ApiContext,
    call: &CallContext,
    space: &str,
    audiences: &mut [v1::Audience],
) -> Result<Vec<u32>, Status> {
    if audiences.is_empty() {
        return Ok(Vec::new());
    }
    let request = v1::ListAudiencesRequest { workspace: space.to_owned() };
    let here = |shard: Arc<Shard>, _| std::future::ready(Ok(count_in_shard(&shard, space)));
    let (parts, missing) = every_shard(api, call, &request, here, rpc::audiences::List).await?;
    for audience in audiences {
        let mut is_ready = missing.is_empty();
        for part in &parts {
            let part = part.audiences.iter().find(|a| a.name == audience.name);
            audience.members += part.map_or(0, |part| part.members);
            is_ready &= part.is_some_and(|part| {
                part.revision == audience.revision && part.state() == AudienceState::Ready
            });
        }
        audience.state = state_to_proto(is_ready);
    }
    Ok(missing)
}

pub(super) async fn get(
    service: &AudiencesService,
    call: CallContext,
    request: v1::GetAudienceRequest,
) -> Result<v1::GetAudienceResponse, Status> {
    let api = &*service.api;
    let space = validate_workspace(&request.workspace)?;
    let mut audience = definition(api, space, &request.name)?;
    let missing_shards =
        count_members(api, &call, space, std::slice::from_mut(&mut audience)).await?;
    let Findings { faults, corrected } = find_faults(api, space, &audience).await?;
    let faults = faults.iter().map(fault_to_proto).collect();
    let corrected_text = corrected.unwrap_or_default();
    Ok(v1::GetAudienceResponse { audience: Some(audience), missing_shards, faults, corrected_text })
}

/// Finds none until the cluster can run their corrections.
async fn find_faults(
    api: &ApiContext,
    space: &str,
    audience: &v1::Audience,
) -> Result<Findings, Status> {
    let index = audience_index(&api.catalog.newest_view(), space);
    let saved = index.get(&audience.name).filter(|saved| {
        api.catalog.level().has(Feature::CustomerConditions)
            && !saved.audience.when.reactions_assumed_absent().is_empty()
    });
    let Some(parsed) = saved.map(|saved| saved.audience.clone()) else {
        return Ok(Findings::default());
    };
    let text = audience.text.clone();
    run_blocking_read(move || Ok(find_in_audience(&text, &parsed))).await
}

pub(super) async fn list(
    service: &AudiencesService,
    call: CallContext,
    request: v1::ListAudiencesRequest,
) -> Result<v1::ListAudiencesResponse, Status> {
    let api = &*service.api;
    let space = validate_workspace(&request.workspace)?;
    let view = api.catalog.newest_view();
    let state = api.catalog.state();
    let mut users = usage::journeys_by_audience(&view, space);
    let mut audiences = Vec::new();
    for saved in audience_index(&view, space).all() {
        audiences.push(if call.forwarded {
            // The node that asks has the definitions already.
            v1::Audience {
                name: saved.audience.name.clone(),
                revision: saved.revision,
                ..Default::default()
            }
        } else {
            to_proto(&state, space, saved, users.remove(&saved.audience.name))
        });
    }
    audiences.sort_by(|a, b| a.name.cmp(&b.name));
    let missing_shards = count_members(api, &call, space, &mut audiences).await?;
    Ok(v1::ListAudiencesResponse { audiences, missing_shards })
}

/// Checks that the audiences of a batch's filter are computed, because a batch selects by stored
/// memberships.
///
/// # Errors
/// One of them does not exist, or is still being computed.
pub(crate) async fn require_ready(
    api: &ApiContext,
    call: &CallContext,
    space: &str,
    filter: Option<&v1::ExecutionFilter>,
) -> Result<(), Status> {
    if call.forwarded {
        return Ok(());
    }
    let space = validate_workspace(space)?;
    let mut audiences = Vec::new();
    for name in filter.into_iter().flat_map(|filter| &filter.audiences) {
        audiences.push(definition(api, space, name)?);
    }
    count_members(api, call, space, &mut audiences).await?;
    match audiences.iter().find(|a| a.state() != AudienceState::Ready) {
        Some(v1::Audience { name, .. }) => {
            let text = format!(
                "audience {name} is still being computed; try again when `sojourn audience show {name}` says it is ready"
            );
            Err(with_reason(Code::FailedPrecondition, "computing", text))
        }
        None => Ok(()),
    }
}
