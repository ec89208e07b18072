//! Collects the problems of public forms and integrations, which each node observes for itself, and
//! the full records of hooks, which are in the catalog.

use prost::Message;
use sojourn_engine::catalog::CatalogState;
use sojourn_formats::hook::Definition;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::every_node::{self, PeerSelection};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::rpc;
use sojourn_proto::v1::{AlertCount, AlertKind, GetAlertCountsRequest, Hook};
use std::time::Duration;

const PEER_TIMEOUT: Duration = Duration::from_secs(2);

/// An alert's subject is this word, a slash and the hook's name.
pub(super) const HOOK_GROUP: &str = "hook";

/// The counts of this node, for the forms and hooks that still exist.
pub(super) fn count_problems_on_node(api: &ApiContext) -> Vec<AlertCount> {
    let state = api.catalog.state();
    let problems = api.form_problems.current().into_iter();
    let of_hooks = api.hook_problems.current().into_iter();
    let of_hooks = of_hooks
        .filter(|(affected, _)| state.hooks.get(&affected.workspace, &affected.hook).is_some())
        .map(|(affected, count)| AlertCount {
            kind: AlertKind::Failures.into(),
            subject: format!("{HOOK_GROUP}/{}/{}", affected.hook, affected.problem.code()),
            workspace: affected.workspace,
            count,
            unverified: false,
        });
    problems
        .filter(|(affected, _)| state.hooks.get(&affected.workspace, &affected.form).is_some())
        .map(|(affected, count)| AlertCount {
            kind: AlertKind::Ceiling.into(),
            subject: affected.problem.alert_subject(&affected.form),
            workspace: affected.workspace,
            count,
            unverified: false,
        })
        .chain(of_hooks)
        .collect()
}

/// The counts of every reachable node.
pub(super) async fn count_problems_on_all_nodes(api: &ApiContext) -> Vec<AlertCount> {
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

/// The number of shared records that have reached their limit, for each hook that has any.
pub(super) fn count_full_records(api: &ApiContext) -> Vec<AlertCount> {
    let state = api.catalog.state();
    let hooks = state.hook_data.all();
    hooks
        .filter(|(_, _, data)| data.full_record_count() > 0)
        .filter(|(workspace, hook, _)| still_shares_records(&state, workspace, hook))
        .map(|(workspace, hook, data)| AlertCount {
            kind: AlertKind::Ceiling.into(),
            subject: format!("{HOOK_GROUP}/{hook}"),
            workspace: workspace.to_owned(),
            count: data.full_record_count() as u64,
            unverified: false,
        })
        .collect()
}

/// Records outlive the rule that linked them, but the alert ends when that rule is removed.
fn still_shares_records(state: &CatalogState, workspace: &str, hook: &str) -> bool {
    let saved = state.hooks.get(workspace, hook);
    saved
        .and_then(|saved| Hook::decode(saved.hook.clone()).ok())
        .and_then(|settings| Definition::parse(&settings.document).ok())
        .is_some_and(|definition| definition.has_shared_links())
}
