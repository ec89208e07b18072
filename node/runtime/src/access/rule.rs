//! Applies the rule of an RPC or HTTP route to a request, and to a stream for as long as it runs.

use super::authenticate::anonymous_caller;
use super::{AuthMethod, Caller, authenticate};
use crate::context::ApiContext;
use crate::errors::with_reason;
use crate::forward::context::FromPeer;
use http::{Extensions, HeaderMap};
use sojourn_engine::access::token::TokenKind;
use sojourn_engine::access::{AccessState, Permission, credential_expires_at};
use sojourn_engine::clock;
use sojourn_proto::scope::Scope;
use std::sync::Arc;
use std::time::Duration;
use tonic::{Code, Status};

/// How often a stream is checked again even if nothing has changed, in case the clock has jumped.
const RECHECK_INTERVAL: Duration = Duration::from_secs(60);

/// Who may call an RPC or route.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rule {
    /// Anyone. Invalid credentials count as none.
    Public,
    /// Anyone with valid credentials.
    AnyIdentity,
    /// Other nodes, over the peer port.
    NodesOnly,
    /// Callers that have this permission in the request's workspace.
    Needs(Permission),
}

impl Rule {
    /// Whether the rule can be applied to requests of this scope.
    pub const fn applies_to_scope(self, scope: Scope) -> bool {
        match (self, scope) {
            (Rule::Needs(permission), Scope::Cluster) => permission.is_cluster_wide(),
            _ => true,
        }
    }
}

/// Authenticates a request and checks the part of its rule that does not depend on its body.
///
/// # Errors
/// The rule does not admit the caller.
pub fn admit_identity(
    api: &ApiContext,
    rule: Rule,
    operation: &str,
    headers: &HeaderMap,
    extensions: &Extensions,
) -> Result<Caller, Status> {
    let authenticated = authenticate(api, headers, extensions);
    if extensions.get::<FromPeer>().is_some() {
        // The node that received the request has already checked it.
        return authenticated;
    }
    let caller = *authenticated.as_ref().unwrap_or(&anonymous_caller(extensions));
    let valid = authenticated
        .and_then(|_| caller.check_still_valid(&api.catalog.access(), clock::wall().0));
    let refusal = match (rule, valid) {
        (Rule::Public, Err(_)) => return Ok(anonymous_caller(extensions)),
        (_, Err(status)) => status,
        (Rule::NodesOnly, Ok(())) => {
            let text = format!("{operation} is only for the cluster's nodes");
            with_reason(Code::PermissionDenied, "nodes_only", text)
        }
        (_, Ok(())) => return Ok(caller),
    };
    Err(record_refusal(api, &caller, operation, "", refusal))
}

/// Checks a caller's permission in a workspace. Without one, it checks that the caller has the
/// permission somewhere, and the handler must check each workspace that the request goes on to
/// name.
///
/// # Errors
/// The caller lacks the permission.
pub fn authorize(
    state: &AccessState,
    caller: &Caller,
    permission: Permission,
    workspace: Option<&str>,
) -> Result<(), Status> {
    if workspace.is_some() || permission.is_cluster_wide() {
        return caller.require(state, permission, workspace.unwrap_or_default());
    }
    let mut places = caller.permitted_workspaces(state).into_iter();
    if places.any(|place| caller.permissions(state, place).contains(permission)) {
        return Ok(());
    }
    Err(caller.missing_permission_error(state, permission, None))
}

/// Notes that a request was refused for lack of credentials or permissions, and returns the
/// refusal.
pub fn record_refusal(
    api: &ApiContext,
    caller: &Caller,
    operation: &str,
    workspace: &str,
    status: Status,
) -> Status {
    let why = status.message();
    tracing::debug!(?caller, operation, workspace, why, "refused a request");
    crate::audit::note_refusal(api, caller, operation, workspace, &status);
    status
}

/// A request from a client, and what it needs in order to run.
#[derive(Clone, Debug)]
pub struct Admission {
    /// Who made it.
    pub caller: Caller,
    /// The rule of its RPC or route.
    pub rule: Rule,
    /// The path of its RPC or route.
    pub operation: &'static str,
    /// The workspace that it names; see [`authorize`].
    pub workspace: Option<String>,
}

impl Admission {
    /// Checks the request's permission. `program` is its user agent.
    ///
    /// # Errors
    /// The caller lacks the permission.
    pub fn admit(&self, api: &ApiContext, program: &str) -> Result<(), Status> {
        self.authorize(api, &api.catalog.access())?;
        self.note_if_anonymous(api, program);
        Ok(())
    }

    fn note_if_anonymous(&self, api: &ApiContext, program: &str) {
        // Preparing for `access enable` is not worth listing.
        if self.caller.via == AuthMethod::Anonymous
            && matches!(self.rule, Rule::Needs(_))
            && !self.operation.starts_with("/sojourn.v1.Access/")
        {
            let workspace = self.workspace.as_deref().unwrap_or_default();
            let callers = &api.observed.anonymous;
            callers.count_call(self.caller.address, program, workspace);
        }
    }

    fn authorize(&self, api: &ApiContext, state: &AccessState) -> Result<(), Status> {
        let Rule::Needs(permission) = self.rule else {
            return Ok(());
        };
        let workspace = self.workspace.as_deref();
        authorize(state, &self.caller, permission, workspace).map_err(|status| {
            let workspace = workspace.unwrap_or_default();
            record_refusal(api, &self.caller, self.operation, workspace, status)
        })
    }

    /// Waits until the caller is no longer allowed to make this request, and returns the reason.
    pub async fn wait_until_lapsed(self, api: Arc<ApiContext>) -> Status {
        if self.rule == Rule::Public {
            return std::future::pending().await;
        }

        let mut changes = api.catalog.watch_access();
        loop {
            let state = changes.borrow_and_update().clone();
            let now = clock::wall().0;
            let allowed = self.caller.check_still_valid(&state, now);
            if let Err(status) = allowed.and_then(|()| self.authorize(&api, &state)) {
                return status;
            }

            let credential = self.caller.credential(&state);
            // An open stream counts as using a token, but does not keep an idle person logged in.
            if let AuthMethod::Credential(id) = self.caller.via
                && let Some(credential) = credential
                && id.kind() == TokenKind::Service
            {
                api.observed.uses.note(id, credential, now);
            }

            let pause = credential
                .and_then(credential_expires_at)
                .map(|at| at.abs_diff(now))
                .map_or(RECHECK_INTERVAL, Duration::from_micros);
            drop(state);
            // `api` keeps the channel's sender alive, so this ends only with a change or the
            // timeout.
            let changed = tokio::time::timeout(pause.min(RECHECK_INTERVAL), changes.changed());
            if changed.await.is_err() {
                // A stream may stay open for longer than the day that `access enable` looks back.
                self.note_if_anonymous(&api, &format!("open stream {}", self.operation));
            }
        }
    }
}
