//! The People service: logins, people's own accounts, the members of workspaces, and login
//! providers.

pub(super) mod account;
mod authenticator;
pub mod codes;
mod fields;
pub mod first_administrator;
mod intervention;
mod invitations;
mod issued;
mod joining;
pub(super) mod login;
pub mod logins;
pub(super) mod members;
pub mod oidc;
pub mod password;
mod policy;
pub(super) mod providers;
mod qr;
mod record;
mod register;
mod removal;
mod reset;
mod sessions;
pub mod throttle;
mod totp;

pub(crate) use authenticator::reseal_keys;
pub(crate) use register::register;
pub use sojourn_node_runtime::access::cookie;

use sojourn_engine::access::AccessState;
use sojourn_node_runtime::access;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::with_reason;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::service;
use sojourn_node_runtime::subscriptions::Subscriptions;
use sojourn_proto::stored::AccessChange;
use tonic::{Code, Status};

service!(PeopleService {
    /// Checks passwords and talks to login providers.
    logins: std::sync::Arc<logins::LoginResources>,
    /// The recipient lists that a removed person is taken off.
    subscriptions: Subscriptions,
});

/// What a change returned, and the nodes that have not confirmed it.
struct CommitOutcome<T> {
    result: T,
    unconfirmed: Vec<u64>,
}

/// Makes a change on the catalog's owner, and waits until the other nodes have it: behind a load
/// balancer, the caller's next request may reach any of them. `prepare` fills in the change from
/// the committed state.
async fn commit<T>(
    api: &ApiContext,
    call: &CallContext,
    prepare: impl FnOnce(&AccessState, &mut AccessChange) -> Result<T, Status>,
) -> Result<CommitOutcome<T>, Status> {
    let actor = call.caller.name(&api.catalog.access()).unwrap_or_default();
    let mut result = None;
    let changed = access::commit_access_change(api, call, &actor, |state| {
        let mut change = AccessChange::default();
        result = Some(prepare(state, &mut change)?);
        policy::persist_default_policy(state, &mut change);
        if let Some(logins) = &change.logins {
            policy::check_settings(logins)?;
        }
        Ok((change != AccessChange::default()).then_some(change))
    });
    changed.await?;
    let result =
        result.ok_or_else(|| Status::internal("internal error: a change was not prepared"))?;
    let unconfirmed = access::wait_for_propagation(api, call).await;
    Ok(CommitOutcome { result, unconfirmed })
}

fn refusal_status(reason: &str, text: impl Into<String>) -> Status {
    with_reason(Code::FailedPrecondition, reason, text)
}
