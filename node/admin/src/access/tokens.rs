//! The tokens of service accounts. Whoever manages a token must have all of its account's
//! permissions.

use super::{
    parse_permissions, refusal_status, validate_line, validate_names, workspace_or_wildcard,
};
use crate::limits;
use sojourn_engine::access::token::{self, CredentialId, TokenKind};
use sojourn_engine::access::{ALL_WORKSPACES, AccessState, Permissions, credential_expires_at};
use sojourn_engine::clock;
use sojourn_node_runtime::access;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{self, with_reason};
use sojourn_node_runtime::fields::validate_actor;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::{AccessChange, Credential, Principal};
use sojourn_proto::v1;
use tonic::{Code, Status};

/// A day in seconds.
const DAY_SECONDS: u64 = 86_400;
const DEFAULT_LIFETIME_SECONDS: u64 = 90 * DAY_SECONDS;
const DEFAULT_OVERLAP_SECONDS: u64 = DAY_SECONDS;
const MAX_LIFETIME_SECONDS: u64 = 3_650 * DAY_SECONDS;

fn to_proto(account: &Principal, token: &Credential) -> v1::ApiToken {
    v1::ApiToken {
        id: token.id.clone(),
        account: account.name.clone(),
        name: token.name.clone(),
        scope: token.scope.clone(),
        created_at: token.created_at,
        created_by: token.created_by.clone(),
        expires_at: token.expires_at,
        last_used_at: token.last_used_at,
        replaced_by: token.replaced_by.clone(),
        expired: credential_expires_at(token).is_some_and(|at| at <= clock::wall().0),
    }
}

/// A token and its account, if that belongs to `space`.
fn find<'a>(
    state: &'a AccessState,
    space: &str,
    id: &str,
) -> Option<(&'a Principal, &'a Credential)> {
    let token = state.credential(id)?;
    let principal = state.principal(token.principal)?;
    (principal.account.as_ref()?.workspace == space).then_some((&**principal, &**token))
}

fn require_account<'a>(
    state: &'a AccessState,
    space: &str,
    name: &str,
) -> Result<&'a Principal, Status> {
    state.account(space, name).map(|found| &**found).ok_or_else(|| {
        let text = format!(
            "there is no service account {name:?} in {space}; list them with `sojourn account list`"
        );
        with_reason(Code::NotFound, "not_found", text)
    })
}

/// Validates a token's ID. The error does not repeat it, because it may be a whole token.
fn validate_token_id(id: &str) -> Result<&str, Status> {
    let text = "expected a token's ID, which is its first 16 characters";
    CredentialId::new(id).map(|_| id).ok_or_else(|| errors::invalid_field("id", text))
}

/// Converts a number of seconds to microseconds.
fn seconds_to_micros(field: &str, seconds: u64) -> Result<i64, Status> {
    if seconds > MAX_LIFETIME_SECONDS {
        return Err(errors::invalid_field(field, "expected at most 10 years"));
    }
    Ok(seconds as i64 * 1_000_000)
}

/// The requested lifetime in microseconds, or `None` for a token that never expires.
fn requested_lifetime_micros(
    seconds: u64,
    never: bool,
    default: Option<i64>,
) -> Result<Option<i64>, Status> {
    match (seconds, never) {
        (0, false) => Ok(default),
        (0, true) => Ok(None),
        (_, false) => seconds_to_micros("lifetime_seconds", seconds).map(Some),
        (_, true) => {
            Err(errors::invalid_field("never_expires", "it cannot be combined with a lifetime"))
        }
    }
}

/// Creates the record of the token `secret`.
fn issue(
    state: &AccessState,
    secret: &str,
    account: &Principal,
    lifetime: Option<i64>,
    by: &str,
) -> Result<Credential, Status> {
    let now = clock::wall().0;
    let tokens = state.credentials_of(account.id);
    let unexpired = tokens.filter(|token| credential_expires_at(token).is_none_or(|at| at > now));
    if unexpired.count() >= limits::MAX_TOKENS_PER_ACCOUNT {
        return Err(refusal_status(format!(
            "service account {} has reached the limit of {} tokens; revoke some first",
            account.name,
            limits::MAX_TOKENS_PER_ACCOUNT
        )));
    }
    let record = token::new_credential(secret, account.id, now);
    Ok(Credential {
        created_by: by.to_owned(),
        expires_at: lifetime.map(|lifetime| now + lifetime),
        ..record.map_err(|error| Status::internal(error.to_string()))?
    })
}

/// Checks that a scope names only what the account has, since anything else would silently have no
/// effect.
fn check_scope(
    state: &AccessState,
    account: &Principal,
    scope: &v1::TokenScope,
) -> Result<(), Status> {
    let invalid = |field, what: String| {
        let text = format!("service account {} {what}", account.name);
        Err(errors::invalid_field(field, text))
    };

    let held = account
        .grants
        .iter()
        .map(|grant| state.granted_permissions(grant))
        .fold(Permissions::NONE, |all, some| all | some);
    let wanted = parse_permissions("scope.permissions", &scope.permissions)?;
    if let Some(missing) = wanted.without(held).iter().next() {
        return invalid("scope.permissions", format!("does not have {missing}"));
    }

    validate_names("scope.workspaces", &scope.workspaces)?;
    for name in &scope.workspaces {
        let name = workspace_or_wildcard(name)?;
        let mut places = account.grants.iter().map(|grant| &grant.workspace);
        if !places.any(|place| place == ALL_WORKSPACES || place == name) {
            return invalid("scope.workspaces", format!("has no access to {name}"));
        }
    }

    validate_names("scope.sources", &scope.sources)?;
    let allowed = account.account.as_ref().map(|account| &account.sources);
    if let Some(allowed) = allowed.filter(|allowed| !allowed.is_empty())
        && let Some(source) = scope.sources.iter().find(|s| !allowed.contains(s))
    {
        return invalid("scope.sources", format!("cannot use the source {source}"));
    }
    Ok(())
}

pub(crate) async fn list(
    api: &ApiContext,
    _: CallContext,
    request: v1::ListTokensRequest,
) -> Result<v1::ListTokensResponse, Status> {
    let state = api.catalog.access();
    let space = workspace_or_wildcard(&request.workspace)?;
    let only = match request.account.as_str() {
        "" => None,
        name => Some(require_account(&state, space, name)?.id),
    };
    let mut tokens: Vec<_> = state
        .credentials()
        .filter(|token| only.is_none_or(|id| token.principal == id))
        .filter_map(|token| find(&state, space, &token.id))
        .map(|(account, token)| to_proto(account, token))
        .collect();
    tokens.sort_by(|a, b| (&a.account, a.created_at).cmp(&(&b.account, b.created_at)));
    Ok(v1::ListTokensResponse { tokens })
}

pub(crate) async fn create(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::CreateTokenRequest,
) -> Result<v1::CreateTokenResponse, Status> {
    let space = workspace_or_wildcard(&request.workspace)?;
    let by = validate_actor(&request.actor)?;
    validate_line("name", &request.name)?;
    let default = seconds_to_micros("lifetime_seconds", DEFAULT_LIFETIME_SECONDS)?;
    let lifetime =
        requested_lifetime_micros(request.lifetime_seconds, request.never_expires, Some(default))?;
    let scope = request.scope.clone().unwrap_or_default();

    let secret = token::generate(TokenKind::Service);
    let mut created = None;
    let changed = access::commit_access_change(api, call, by, |state| {
        let account = require_account(state, space, &request.account)?;
        call.caller.check_may_grant(state, &account.grants)?;
        check_scope(state, account, &scope)?;

        let token = Credential {
            name: request.name.clone(),
            issuer: call.caller.issuer(state),
            scope: Some(scope).filter(|scope| *scope != v1::TokenScope::default()),
            ..issue(state, &secret, account, lifetime, by)?
        };
        created = Some(to_proto(account, &token));
        Ok(Some(AccessChange { put_credentials: vec![token], ..AccessChange::default() }))
    });

    changed.await?;
    // The caller may use the token on any node straight away.
    access::wait_for_propagation(api, call).await;
    Ok(v1::CreateTokenResponse { token: created, secret })
}

pub(crate) async fn rotate(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::RotateTokenRequest,
) -> Result<v1::RotateTokenResponse, Status> {
    let space = workspace_or_wildcard(&request.workspace)?;
    let by = validate_actor(&request.actor)?;
    let id = validate_token_id(&request.id)?;
    let overlap = request.overlap_seconds.unwrap_or(DEFAULT_OVERLAP_SECONDS);
    let overlap = seconds_to_micros("overlap_seconds", overlap)?;

    let secret = token::generate(TokenKind::Service);
    let mut response = v1::RotateTokenResponse::default();
    let changed = access::commit_access_change(api, call, by, |state| {
        let Some((account, old)) = find(state, space, id) else {
            let text =
                format!("there is no token {id} in {space}; list them with `sojourn token list`");
            return Err(with_reason(Code::NotFound, "not_found", text));
        };
        call.caller.check_may_grant(state, &account.grants)?;
        if !old.replaced_by.is_empty() {
            return Err(refusal_status(format!(
                "token {id} has already been replaced by {}; rotate that one, or create a new token",
                old.replaced_by
            )));
        }

        let inherited = old.expires_at.map(|at| at - old.created_at);
        let lifetime =
            requested_lifetime_micros(request.lifetime_seconds, request.never_expires, inherited)?;
        let new = Credential {
            name: old.name.clone(),
            issuer: call.caller.issuer(state),
            scope: old.scope.clone(),
            ..issue(state, &secret, account, lifetime, by)?
        };

        let end = new.created_at + overlap;
        let old = Credential {
            expires_at: Some(old.expires_at.map_or(end, |at| at.min(end))),
            replaced_by: new.id.clone(),
            ..old.clone()
        };

        response.token = Some(to_proto(account, &new));
        response.old = Some(to_proto(account, &old));
        Ok(Some(AccessChange { put_credentials: vec![new, old], ..AccessChange::default() }))
    });

    changed.await?;
    access::wait_for_propagation(api, call).await;
    Ok(v1::RotateTokenResponse { secret, ..response })
}

pub(crate) async fn revoke(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::RevokeTokenRequest,
) -> Result<v1::RevokeTokenResponse, Status> {
    let space = workspace_or_wildcard(&request.workspace)?;
    let by = validate_actor(&request.actor)?;
    let id = validate_token_id(&request.id)?;
    let mut revoked = false;
    let changed = access::commit_access_change(api, call, by, |state| {
        let Some((account, _)) = find(state, space, id) else {
            return Ok(None);
        };
        call.caller.check_may_grant(state, &account.grants)?;
        revoked = true;
        Ok(Some(AccessChange {
            delete_credentials: vec![id.to_owned()],
            ..AccessChange::default()
        }))
    });
    changed.await?;
    Ok(v1::RevokeTokenResponse {
        revoked,
        unconfirmed_nodes: access::wait_for_propagation(api, call).await,
    })
}
