//! Resolves, links, merges and unlinks identifiers through the node's router.

use sojourn_engine::linking::route::{LinkFailure, Router};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::plan::Catalog;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::executions::event::Attribution;
use sojourn_journey::linking::{Conflict, LinkCause, Settings};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::router::merging_status;
use std::sync::Arc;
use tonic::{Code, Status};

/// The result of linking identifiers.
#[derive(Clone, Debug)]
pub struct LinkOutcome {
    /// The key of the strongest identifier's customer.
    pub key: Identifier,
    /// A note for each identifier that was dropped or not linked.
    pub notes: Vec<String>,
    /// The identifiers that were not linked.
    pub conflicts: Vec<Conflict>,
}

/// Finds the customer that an identifier belongs to; `None` if nothing is known about it.
///
/// # Errors
/// A record on the way is unavailable or is being merged until the deadline.
pub async fn resolve(
    api: &ApiContext,
    call: &CallContext,
    workspace: &str,
    identifier: &Identifier,
) -> Result<Option<Customer>, Status> {
    let mut router = Router::new(&*api.router, workspace, call.until);
    let found = router.resolve(identifier).await.map_err(|_| merging_status())?;
    let is_known = found.revision > 0 || *found.customer != Customer::new(identifier.clone());
    Ok(is_known.then(|| Arc::unwrap_or_clone(found.customer)))
}

/// Links identifiers as a signal that carries all of them would.
///
/// # Errors
/// Linking is off, an identifier is not listed, or the merges did not finish in time.
pub async fn link(
    api: &ApiContext,
    call: &CallContext,
    workspace: &str,
    identifiers: &[Identifier],
    cause: LinkCause,
) -> Result<LinkOutcome, Status> {
    let settings = settings_if_linkable(api, workspace, identifiers)?;
    let route = settings
        .route(identifiers)
        .map_err(refusal_status)?
        .ok_or_else(|| refusal_status("there is no identifier to link".into()))?;
    let mut router = Router::new(&*api.router, workspace, call.until);
    let (key, conflicts) =
        router.link(&settings, &route.identifiers, &cause).await.map_err(failure_status)?;
    let mut notes = route.notes;
    notes.extend(conflicts.iter().map(|conflict| conflict.note().to_string()));
    Ok(LinkOutcome { key, notes, conflicts })
}

/// Merges two customers even if they conflict, and returns the surviving key.
///
/// # Errors
/// Linking is off, an identifier is not listed, the customers exceed a limit together, or the merge
/// did not finish in time.
pub async fn merge(
    api: &ApiContext,
    call: &CallContext,
    workspace: &str,
    from: &Identifier,
    into: &Identifier,
    by: Attribution,
    command_id: &str,
) -> Result<Identifier, Status> {
    let settings = settings_if_linkable(api, workspace, &[from.clone(), into.clone()])?;
    let mut router = Router::new(&*api.router, workspace, call.until);
    router.merge(&settings, (from, into), by, command_id).await.map_err(failure_status)
}

/// Makes a linked identifier a customer again. Returns the key of the customer that it left, or the
/// identifier itself if the command had already been completed.
///
/// # Errors
/// Linking is off, the identifier is not linked, or the unlink did not finish in time.
pub async fn unlink(
    api: &ApiContext,
    call: &CallContext,
    workspace: &str,
    identifier: &Identifier,
    by: Attribution,
    command_id: &str,
) -> Result<Identifier, Status> {
    if command_id.is_empty() {
        return Err(errors::invalid_field("id", "it is missing"));
    }
    settings_if_linkable(api, workspace, std::slice::from_ref(identifier))?;
    let mut router = Router::new(&*api.router, workspace, call.until);
    router.unlink(identifier, &by, command_id).await.map_err(failure_status)
}

/// The workspace's settings, if this node may change the links of these identifiers now.
fn settings_if_linkable(
    api: &ApiContext,
    workspace: &str,
    identifiers: &[Identifier],
) -> Result<Settings, Status> {
    if api.topology.is_suspended() {
        return Err(errors::reply_to_status(sojourn_node_runtime::context::SUSPENDED_REPLY));
    }
    let view = api.catalog.newest_view();
    let Some(settings) = view.workspace(workspace).and_then(|w| w.identity()) else {
        return Err(refusal_status(format!(
            "workspace {workspace} does not link identifiers; turn that on with `sojourn identity put`"
        )));
    };
    match identifiers.iter().find(|i| settings.rank(&i.name).is_none()) {
        Some(unlisted) => Err(refusal_status(format!(
            "`{}` is not one of the workspace's linked identifiers ({}); append it with `sojourn identity put`",
            unlisted.name,
            settings.names.join(", ")
        ))),
        None => Ok(settings.clone()),
    }
}

fn refusal_status(reason: String) -> Status {
    errors::with_reason(Code::FailedPrecondition, "refused", reason)
}

fn failure_status(failure: LinkFailure) -> Status {
    match failure {
        LinkFailure::Refused(reason) => refusal_status(reason.to_string()),
        LinkFailure::TimedOut => {
            errors::unknown_outcome("a customer's shard did not respond in time")
        }
    }
}
