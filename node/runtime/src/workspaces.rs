//! Decides which workspaces exist and are open, and applies the quotas that are checked when a
//! request arrives. [`sojourn_engine::quota`] applies the daily ones.

pub(crate) mod exchange;
pub mod usage;

use crate::access;
use crate::context::ApiContext;
use crate::errors;
use crate::forward::context::CallContext;
use sojourn_engine::access::{ALL_WORKSPACES, Permission, Permissions};
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::workspaces::{DEFAULT, is_closed, with_defaults};
use sojourn_engine::clock;
use sojourn_engine::request::Reply;
use sojourn_proto::stored::AccessChange;
use sojourn_proto::v1;
use std::collections::BTreeSet;
use std::time::Duration;
use tonic::{Code, Status};

/// Every workspace that the catalog names or that has received signals, including deleted ones.
pub fn names(api: &ApiContext, state: &CatalogState) -> BTreeSet<String> {
    state
        .workspace_names()
        .into_iter()
        .map(str::to_owned)
        .chain(api.shards.signal_types.workspaces())
        .collect()
}

/// Whether a workspace has been created, explicitly or by using its name.
pub fn exists(api: &ApiContext, state: &CatalogState, name: &str) -> bool {
    name == DEFAULT || state.workspaces.get(name).is_some() || names(api, state).contains(name)
}

/// A workspace's record, or the default settings if it has none. In an open cluster every name is a
/// workspace.
///
/// # Errors
/// The cluster is guarded and the workspace does not exist.
pub fn find(api: &ApiContext, state: &CatalogState, name: &str) -> Result<v1::Workspace, Status> {
    match state.workspaces.get(name) {
        Some(record) => Ok(record.clone()),
        None if !state.access.guarded || exists(api, state, name) => Ok(with_defaults(name)),
        None => Err(access::workspace_not_found(name)),
    }
}

/// Checks that a workspace may be used.
///
/// # Errors
/// It has been deleted, or the cluster is guarded and it does not exist.
pub fn require_open(api: &ApiContext, name: &str) -> Result<(), Status> {
    let state = api.catalog.state();
    match state.workspaces.get(name) {
        Some(record) if is_closed(record) => Err(deleted_error(record)),
        None if state.access.guarded && !exists(api, &state, name) => {
            Err(access::workspace_not_found(name))
        }
        Some(_) | None => Ok(()),
    }
}

/// Checks that a request which needs `permission` may run in the workspace that it names.
///
/// # Errors
/// As for [`require_open`], except that a deleted workspace can still be restored, audited and
/// locked down.
pub(crate) fn require_usable(
    api: &ApiContext,
    name: &str,
    permission: Permission,
) -> Result<(), Status> {
    const PERMISSIONS_AFTER_DELETION: Permissions = Permissions::of(&[
        Permission::WorkspaceDelete,
        Permission::AuditRead,
        Permission::CustomersErase,
        Permission::MembersRead,
        Permission::MembersWrite,
    ]);
    if name == ALL_WORKSPACES || permission.is_cluster_wide() {
        Ok(())
    } else if PERMISSIONS_AFTER_DELETION.contains(permission) {
        find(api, &api.catalog.state(), name).map(drop)
    } else {
        require_open(api, name)
    }
}

/// Whether a deleted workspace can still be restored.
pub fn is_restorable(record: &v1::Workspace) -> bool {
    record.state() == v1::WorkspaceState::Deleted
        && record.erase_at.is_some_and(|at| clock::wall().0 < at)
}

/// The error for using a deleted workspace.
pub fn deleted_error(record: &v1::Workspace) -> Status {
    let name = &record.name;
    let remedy = if is_restorable(record) {
        format!("a super administrator can undo that with `sojourn workspace restore {name}`")
    } else {
        "it cannot be restored and its name cannot be reused, so choose another name".to_owned()
    };
    let text = format!("workspace {name} has been deleted; {remedy}");
    errors::with_reason(Code::FailedPrecondition, "workspace_deleted", text)
}

/// Admits all of `count` signals from outside the cluster, or none of them. A batch that was
/// admitted in part might never get through, because HTTP senders repeat all of it.
///
/// # Errors
/// The reply for each signal, if the workspace is deleted or over its quota of signals per second.
pub fn admit_signals(
    api: &ApiContext,
    call: &CallContext,
    workspace: &str,
    count: usize,
) -> Result<(), Reply> {
    if call.forwarded {
        return Ok(());
    }
    let view = api.catalog.newest_view();
    let known = view.workspace(workspace);
    let allowance = known.and_then(|known| known.allowance.as_ref());
    if known.is_none() || allowance.is_some_and(|allowance| allowance.closed) {
        require_open(api, workspace).map_err(|status| Reply::Error(errors::item_error(&status)))?;
    }
    let Some(allowance) = allowance.filter(|a| a.quotas.signals_per_second > 0) else {
        return Ok(());
    };
    allowance.admit_signals(count, clock::wall()).map_err(|wait| Reply::Overloaded {
        cause: "overloaded_workspace",
        retry_after: wait + Duration::from_millis(1),
    })
}

/// The error for exceeding a quota that cannot queue anything.
fn over_quota_message(workspace: &str, limit: u64, quota: &str) -> String {
    format!(
        "workspace {workspace} has reached its quota of {quota} ({limit}); remove one, or ask an operator to raise the \
         quota with `sojourn workspace quota {workspace} --{quota} NUMBER`"
    )
}

/// Checks that a workspace may have another journey.
///
/// # Errors
/// Its quota is reached.
pub fn check_journey_quota(state: &CatalogState, workspace: &str) -> Result<(), String> {
    let limit = usage::quotas(state, workspace).journeys;
    if limit > 0 && usage::count_journeys(state, workspace) >= limit {
        return Err(over_quota_message(workspace, limit, "journeys"));
    }
    Ok(())
}

/// Checks that a change adds no one to a workspace beyond its quota of people.
///
/// # Errors
/// It does.
pub(crate) fn check_people_quota(
    state: &CatalogState,
    change: &AccessChange,
) -> Result<(), Status> {
    let limited: BTreeSet<(&str, u64)> = change
        .put_principals
        .iter()
        .flat_map(|one| &one.grants)
        .map(|grant| grant.workspace.as_str())
        .map(|workspace| (workspace, usage::quotas(state, workspace).people))
        .filter(|(_, limit)| *limit > 0)
        .collect();
    if limited.is_empty() {
        return Ok(());
    }
    let mut after = (*state.access).clone();
    after.apply(state.access.position, change.clone());
    for (workspace, limit) in limited {
        // Those who are already members stay when a quota is lowered.
        let allowed = limit.max(usage::count_people(&state.access, workspace));
        if usage::count_people(&after, workspace) > allowed {
            let text = over_quota_message(workspace, limit, "people");
            return Err(errors::with_reason(Code::FailedPrecondition, "refused", text));
        }
    }
    Ok(())
}
