//! Changes the access state on the catalog's owner, and waits until the other nodes have applied
//! the change.

use crate::context::ApiContext;
use crate::errors::{self, with_reason};
use crate::every_node;
use crate::forward::context::CallContext;
use crate::limits;
use sojourn_cluster::NodeId;
use sojourn_engine::access::token::TokenKind;
use sojourn_engine::access::{AccessState, credential_expires_at};
use sojourn_engine::catalog::staff;
use sojourn_engine::clock;
use sojourn_proto::stored::catalog_change::Change;
use sojourn_proto::stored::{AccessChange, Credential};
use sojourn_proto::{rpc, v1};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tonic::{Code, Status};

/// How long a change waits for the other nodes.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a service account's token stays listed after it has expired, in microseconds.
const EXPIRED_TOKEN_RETENTION_MICROS: i64 = 30 * 86_400_000_000;

/// Prepares a change from the committed state, applies it, and returns the new state. `prepare`
/// returns `None` if there is nothing to change. Expired credentials are purged in the same entry.
///
/// # Errors
/// `prepare` fails, the change would exceed a limit or remove the last super administrator, or the
/// catalog cannot be changed from this node.
pub async fn commit_access_change(
    api: &ApiContext,
    call: &CallContext,
    actor: &str,
    prepare: impl FnOnce(&AccessState) -> Result<Option<AccessChange>, Status>,
) -> Result<Arc<AccessState>, Status> {
    let mut refusal = None;
    let changed = api.catalog.change_without_awaiting_view(actor, call.time_left(), |state| {
        let check = |mut change: AccessChange| {
            if !change.delete_principals.is_empty() {
                change.deleted_at = Some(clock::wall().0);
            }
            staff::add_departures(&state.access, &mut change);
            crate::workspaces::check_people_quota(state, &change)?;
            purge_and_validate(&state.access, change)
        };

        let prepared = prepare(&state.access).and_then(|change| change.map(check).transpose());
        Ok(match prepared {
            Ok(change) => change.map(Change::Access),
            Err(status) => {
                refusal = Some(status);
                None
            }
        })
    });

    changed.await.map_err(errors::catalog_change_status)?;
    refusal.map_or_else(|| Ok(api.catalog.access()), Err)
}

/// Adds the purge of expired credentials to a change, and checks the result.
///
/// # Errors
/// The change would exceed a limit or remove the last super administrator.
pub fn purge_and_validate(
    before: &AccessState,
    mut change: AccessChange,
) -> Result<AccessChange, Status> {
    let now = clock::wall().0;
    let is_stale = |credential: &&Arc<Credential>| {
        let keep = match TokenKind::from_token(&credential.id) {
            Some(TokenKind::Service) => EXPIRED_TOKEN_RETENTION_MICROS,
            _ => 0,
        };
        credential_expires_at(credential).is_some_and(|at| at.saturating_add(keep) <= now)
    };
    let stale = before.credentials().filter(is_stale);
    change.delete_credentials.extend(stale.map(|credential| credential.id.clone()));

    let mut after = before.clone();
    after.apply(before.position, change.clone());
    let refused = |text: String| Err(with_reason(Code::FailedPrecondition, "refused", text));
    for (count, limit, what) in [
        (after.principals().len(), limits::MAX_PRINCIPALS, "people and service accounts"),
        (after.credentials().len(), limits::MAX_CREDENTIALS, "tokens and sessions"),
    ] {
        if count > limit {
            return refused(format!(
                "the cluster has reached its limit of {limit} {what}; delete some first"
            ));
        }
    }
    // A leaked token must be revocable even if it is the last administrator's.
    let changes_principals =
        !change.put_principals.is_empty() || !change.delete_principals.is_empty();
    if before.guarded
        && changes_principals
        && after.administrators(now).next().is_none()
        && let Some(last) = before.administrators(now).next()
    {
        return refused(format!(
            "{} is the last super administrator; give someone else the profile super_admin on * first",
            last.name
        ));
    }
    Ok(change)
}

/// Waits until the other nodes have this node's access state, and returns those that did not
/// confirm it in time.
pub async fn wait_for_propagation(api: &ApiContext, call: &CallContext) -> Vec<NodeId> {
    let request =
        v1::GetNodeAccessRequest { position: api.catalog.access().position, details: false };
    fetch_peer_access_states(api, call, request)
        .await
        .into_iter()
        .filter(|(_, response)| response.is_none())
        .map(|(node, _)| node)
        .collect()
}

/// Calls `Access.GetNodeState` on every other node. One that is unreachable or slow has no
/// response.
pub async fn fetch_peer_access_states(
    api: &ApiContext,
    call: &CallContext,
    request: v1::GetNodeAccessRequest,
) -> Vec<(NodeId, Option<v1::GetNodeAccessResponse>)> {
    let until = call.until.min(Instant::now() + CONFIRM_TIMEOUT);
    let call = &CallContext { until, ..*call };
    let timeout = until.saturating_duration_since(Instant::now());
    every_node::forward_to_members_noting_failures(
        api,
        call,
        &request,
        rpc::access::GetNodeState,
        timeout,
    )
    .await
}
