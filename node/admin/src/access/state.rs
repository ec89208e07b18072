//! Describes the caller and the state of access control, and turns access control on.

use super::refusal_status;
use sojourn_engine::access::ALL_WORKSPACES;
use sojourn_engine::access::token::TokenKind;
use sojourn_engine::clock;
use sojourn_node_runtime::access::{self, AuthMethod};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::fields::validate_actor;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::AccessChange;
use sojourn_proto::v1;
use std::collections::BTreeMap;
use tonic::Status;

pub(crate) async fn who_am_i(
    api: &ApiContext,
    call: CallContext,
    _: v1::WhoAmIRequest,
) -> Result<v1::WhoAmIResponse, Status> {
    let state = api.catalog.access();
    let caller = call.caller;
    let principal = caller.principal_record(&state);
    let credential = caller.credential(&state);

    let kind = match principal {
        Some(principal) if principal.account.is_some() => v1::CallerKind::ServiceAccount,
        Some(_) => v1::CallerKind::Person,
        None if caller.via == AuthMethod::Socket => v1::CallerKind::LocalAdministrator,
        None => v1::CallerKind::Anonymous,
    };

    let workspaces = caller.permitted_workspaces(&state).into_iter().map(|place| {
        let grants = principal
            .into_iter()
            .flat_map(|p| &p.grants)
            .filter(|g| g.workspace == place || g.workspace == ALL_WORKSPACES);
        v1::WorkspacePermissions {
            workspace: place.to_owned(),
            permissions: caller.permissions(&state, place).names(),
            profiles: grants.map(|grant| grant.profile.clone()).collect(),
        }
    });

    Ok(v1::WhoAmIResponse {
        feature_level: api.catalog.level().get(),
        cluster: api.membership.cluster.clone(),
        guarded: state.guarded,
        kind: kind.into(),
        principal: caller.principal,
        name: caller.name(&state).unwrap_or_default(),
        credential: credential.map(|c| c.id.clone()).unwrap_or_default(),
        expires_at: credential.and_then(|c| c.expires_at),
        workspaces: workspaces.collect(),
        sources: caller.allowed_sources(&state).unwrap_or_default(),
    })
}

/// Collects what an operator needs to know before turning access control on.
async fn build_access_report(api: &ApiContext, call: &CallContext) -> v1::AccessReport {
    let state = api.catalog.access();
    let accounts = state.principals().filter(|p| p.account.is_some()).count();
    let is_token = |id: &str| TokenKind::from_token(id) == Some(TokenKind::Service);
    let administrators = state.administrators(clock::wall().0);
    let mut report = v1::AccessReport {
        guarded: state.guarded,
        administrators: administrators.map(|p| p.name.clone()).collect(),
        people: (state.principals().len() - accounts) as u32,
        accounts: accounts as u32,
        tokens: state.credentials().filter(|c| is_token(&c.id)).count() as u32,
        ..v1::AccessReport::default()
    };
    if state.guarded {
        return report;
    }

    let request = v1::GetNodeAccessRequest { position: 0, details: true };
    let mut seen = api.observed.anonymous.recent();
    let own = api.membership.listeners.security_problems().iter();
    let names = api.topology.cluster().names();
    let on_node = |node, obstacle: &String| format!("on {}, {obstacle}", names.node(node));
    report.obstacles.extend(own.map(|obstacle| on_node(api.membership.me, obstacle)));
    for (node, response) in access::fetch_peer_access_states(api, call, request).await {
        match response {
            Some(response) => {
                seen.extend(response.anonymous_callers);
                let theirs = response.obstacles.iter();
                report.obstacles.extend(theirs.map(|obstacle| on_node(node, obstacle)));
            }
            None => report
                .obstacles
                .push(format!("{} is unreachable; start or remove it", names.node(node))),
        }
    }

    report.anonymous_callers = merge_callers(seen);
    report
}

/// Adds up the nodes' counts for each address, program and workspace.
fn merge_callers(seen: Vec<v1::AnonymousCaller>) -> Vec<v1::AnonymousCaller> {
    let mut merged: BTreeMap<_, v1::AnonymousCaller> = BTreeMap::new();
    for one in seen {
        let key = [&one.address, &one.program, &one.workspace].map(String::clone);
        let (calls, last_at) = merged.get(&key).map_or((0, 0), |m| (m.calls, m.last_at));
        let sum = v1::AnonymousCaller {
            calls: calls + one.calls,
            last_at: last_at.max(one.last_at),
            ..one
        };
        merged.insert(key, sum);
    }
    merged.into_values().collect()
}

pub(crate) async fn get(
    api: &ApiContext,
    call: CallContext,
    _: v1::GetAccessStateRequest,
) -> Result<v1::GetAccessStateResponse, Status> {
    Ok(v1::GetAccessStateResponse { report: Some(build_access_report(api, &call).await) })
}

pub(crate) async fn enable(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::EnableAccessRequest,
) -> Result<v1::EnableAccessResponse, Status> {
    let by = validate_actor(&request.actor)?;
    let mut report = build_access_report(api, call).await;
    let mut response = v1::EnableAccessResponse::default();
    if !request.dry_run && !report.guarded {
        if !report.obstacles.is_empty() {
            let obstacles = report.obstacles.join("; ");
            return Err(refusal_status(format!("access control was not enabled: {obstacles}")));
        }
        let changed = access::commit_access_change(api, call, by, |state| {
            response.enabled = !state.guarded;
            Ok(response.enabled.then(|| AccessChange { guard: true, ..AccessChange::default() }))
        });
        report.guarded = changed.await?.guarded;
        tracing::info!(actor = by, "enabled access control");
        response.unconfirmed_nodes = access::wait_for_propagation(api, call).await;
    }
    response.report = Some(report);
    Ok(response)
}
