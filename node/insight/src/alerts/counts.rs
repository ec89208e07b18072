//! Collects the counts of stalled customers, failing actions, unmatched opt-outs and overrides from
//! the shards' owners.

use super::hooks::HOOK_GROUP;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::census::{self, ActionTarget, Finding};
use sojourn_journey::customers::contact::class::MessageClass;
use sojourn_node_journeys::executions::{read_error_status, run_blocking_read};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::every_shard::every_shard;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::rpc;
use sojourn_proto::v1::{AlertCount, AlertKind, GetAlertCountsRequest, GetAlertCountsResponse};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;
use tonic::Status;

/// What an alert is about.
pub(super) type AlertSubject = (AlertKind, String);

/// The cluster's count for one subject.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct SubjectCount {
    pub count: u64,
    /// Actions are waiting for a destination whose health is unknown.
    pub unverified: bool,
}

/// The counts of each workspace.
pub(super) async fn count_in_cluster(
    api: &ApiContext,
) -> Result<BTreeMap<String, BTreeMap<AlertSubject, SubjectCount>>, Status> {
    let mut all = count_in_shards(api, &CallContext::internal()).await?;
    if all.incomplete {
        return Err(Status::unavailable("some shards have not been counted"));
    }
    all.counts.extend(super::hooks::count_problems_on_all_nodes(api).await);
    all.counts.extend(super::hooks::count_full_records(api));

    let mut workspaces: BTreeMap<String, BTreeMap<AlertSubject, SubjectCount>> = BTreeMap::new();
    for part in all.counts {
        let subject = (part.kind(), part.subject);
        let workspace = workspaces.entry(part.workspace).or_default();
        let sum = workspace.entry(subject).or_default();
        sum.count += part.count;
        sum.unverified |= part.unverified;
    }
    Ok(workspaces)
}

/// The counts of the shards that a call concerns.
///
/// # Errors
/// A shard cannot be read.
pub(crate) async fn count_in_shards(
    api: &ApiContext,
    call: &CallContext,
) -> Result<GetAlertCountsResponse, Status> {
    let here = |shard, until| count_in_shard(api, shard, until);
    let request = GetAlertCountsRequest::default();
    let method = rpc::alerts::GetShardCounts;
    let (parts, missing) = every_shard(api, call, &request, here, method).await?;
    Ok(GetAlertCountsResponse {
        incomplete: !missing.is_empty() || parts.iter().any(|part| part.incomplete),
        counts: parts.into_iter().flat_map(|part| part.counts).collect(),
    })
}

async fn count_in_shard(
    api: &ApiContext,
    shard: Arc<Shard>,
    until: Instant,
) -> Result<GetAlertCountsResponse, Status> {
    let state = shard.context.state.clone();
    let take =
        move || census::count_findings(&state, until).map_err(|e| read_error_status(&e.into()));
    let census = run_blocking_read(take).await?;
    let incomplete = census.is_none();

    let mut counts = super::audiences::late_notice_counts(&shard, sojourn_engine::clock::wall());
    for ((workspace, finding), count) in census.unwrap_or_default() {
        let (kind, subject, health) = match finding {
            Finding::Stalled { journey, stage } => {
                (AlertKind::Stalled, format!("{journey}/{stage}"), None)
            }
            Finding::Failing(target) => (AlertKind::Failures, target_subject_name(&target), None),
            Finding::Waiting(target) => {
                let health = destination_health(api, &workspace, &target);
                (AlertKind::Failures, target_subject_name(&target), Some(health))
            }
            Finding::UnmatchedOptOut { hook } => {
                if api.catalog.state().hooks.get(&workspace, &hook).is_none() {
                    continue;
                }
                (AlertKind::Failures, format!("{HOOK_GROUP}/{hook}"), None)
            }
        };
        let is_counted = health.is_none_or(|health| health == DestinationHealth::Failing);
        counts.push(AlertCount {
            workspace,
            kind: kind.into(),
            subject,
            count: if is_counted { count } else { 0 },
            unverified: health == Some(DestinationHealth::Untried),
        });
    }

    let state = shard.context.state.lock();
    let overridden = state.counters.0.iter().filter(|(_, t)| t.overrides > 0);
    counts.extend(overridden.map(|((workspace, journey, _), tally)| AlertCount {
        workspace: workspace.clone(),
        kind: AlertKind::Overrides.into(),
        subject: journey.clone(),
        count: tally.overrides,
        unverified: false,
    }));
    Ok(GetAlertCountsResponse { counts, incomplete })
}

fn target_subject_name(target: &ActionTarget) -> String {
    match target {
        ActionTarget::Endpoint(name) => format!("endpoint/{name}"),
        ActionTarget::Relay => "email".to_owned(),
        ActionTarget::Other(kind) => (*kind).to_owned(),
    }
}

/// What this node knows about a destination. Actions that wait behind an open breaker, or were
/// deferred by a 503, have no failed attempts to show for it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum DestinationHealth {
    Working,
    Failing,
    Untried,
}

fn destination_health(
    api: &ApiContext,
    workspace: &str,
    target: &ActionTarget,
) -> DestinationHealth {
    let known = match target {
        ActionTarget::Endpoint(name) => {
            let state =
                api.endpoints.states(workspace).into_iter().find(|state| state.name == *name);
            state.map(|s| (s.disabled || s.failing_since.is_some(), s.done))
        }
        ActionTarget::Relay => {
            // The census does not know an email's class, so the workspace's relays count as one.
            let relays =
                MessageClass::ALL.map(|class| api.actions.relay_for_class(workspace, class));
            let states = relays.into_iter().flatten().map(|relay| relay.state());
            states.map(|s| (s.failing_since.is_some(), s.sent)).max()
        }
        ActionTarget::Other(_) => None,
    };
    match known {
        Some((true, _)) => DestinationHealth::Failing,
        Some((false, 0)) => DestinationHealth::Untried,
        Some(_) | None => DestinationHealth::Working,
    }
}
