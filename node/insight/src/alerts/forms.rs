//! Collects the problems of public forms, which each node observes separately.

use sojourn_journey::feature::Feature;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::every_node::{self, PeerSelection};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::rpc;
use sojourn_proto::v1::{AlertCount, AlertKind, GetAlertCountsRequest};
use std::time::Duration;

const PEER_TIMEOUT: Duration = Duration::from_secs(2);

/// The counts of this node, for the forms that still exist.
pub(super) fn count_problems_on_node(api: &ApiContext) -> Vec<AlertCount> {
    let state = api.catalog.state();
    let problems = api.form_problems.current().into_iter();
    problems
        .filter(|(affected, _)| state.hooks.get(&affected.workspace, &affected.form).is_some())
        .map(|(affected, count)| AlertCount {
            kind: AlertKind::Ceiling.into(),
            subject: affected.problem.alert_subject(&affected.form),
            workspace: affected.workspace,
            count,
            unverified: false,
        })
        .collect()
}

/// The counts of every reachable node.
pub(super) async fn count_problems_on_all_nodes(api: &ApiContext) -> Vec<AlertCount> {
    let has_forms = api.catalog.state().hooks.public_forms().next().is_some();
    if !has_forms || api.require_feature(Feature::CompleteForms).is_err() {
        return Vec::new();
    }

    let responses = every_node::forward(
        api,
        &CallContext::internal(),
        &GetAlertCountsRequest { forms: true },
        rpc::alerts::GetShardCounts,
        PeerSelection::Reachable,
        Some(PEER_TIMEOUT),
    )
    .await;
    responses
        .into_iter()
        .flat_map(|response| response.counts)
        .chain(count_problems_on_node(api))
        .collect()
}
