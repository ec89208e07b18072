//! Who may do what with an import. Its permissions depend on its kind, so the table of RPCs cannot
//! check them.

use super::files;
use super::import::{State, redact};
use sojourn_engine::access::token::TokenKind;
use sojourn_engine::access::{AccessState, Permission};
use sojourn_engine::clock;
use sojourn_node_runtime::access::{AuthMethod, Caller, workspace_not_found};
use sojourn_node_runtime::audit::downloads;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::{errors, workspaces};
use sojourn_proto::v1;
use tonic::{Code, Status};

/// Returns a request's workspace, if it is open and the caller has any permission in it.
pub(super) fn require_member<'a>(
    api: &ApiContext,
    caller: &Caller,
    workspace: &'a str,
) -> Result<&'a str, Status> {
    let workspace = validate_workspace(workspace)?;
    if caller.permissions(&api.catalog.access(), workspace).is_empty() {
        return Err(workspace_not_found(workspace));
    }
    workspaces::require_open(api, workspace)?;
    Ok(workspace)
}

/// Checks that a caller may import with these options.
pub(super) fn require_permissions(
    api: &ApiContext,
    caller: &Caller,
    workspace: &str,
    options: &v1::ImportOptions,
) -> Result<(), Status> {
    let access = api.catalog.access();
    let mut needed = files::permissions(options).into_iter();
    needed.try_for_each(|permission| caller.require(&access, permission, workspace))
}

pub(super) fn is_creator(caller: &Caller, state: &State) -> bool {
    state.caller().is_some_and(|creator| creator.principal == caller.principal)
}

/// Checks that a caller has created an import, and may still use it.
pub(super) fn require_creator(
    api: &ApiContext,
    caller: &Caller,
    state: &State,
) -> Result<(), Status> {
    if !is_creator(caller, state) {
        let text = "only the person or account that created this import can continue it";
        return Err(errors::with_reason(Code::PermissionDenied, "permission_denied", text));
    }
    let Some(options) = &state.job.options else { return Ok(()) };
    require_permissions(api, caller, &state.job.workspace, options)
}

/// Checks that a caller has created an import, or else has this permission.
pub(super) fn require_creator_or(
    api: &ApiContext,
    caller: &Caller,
    state: &State,
    permission: Permission,
) -> Result<(), Status> {
    if is_creator(caller, state) {
        return Ok(());
    }
    caller.require(&api.catalog.access(), permission, &state.job.workspace)
}

/// Checks that a caller may see what an import's files contain. Its creator has the files anyway.
/// For anyone else it is a download, which must not show a person who has been erased since.
pub(super) fn require_contents(
    api: &ApiContext,
    caller: &Caller,
    state: &State,
) -> Result<(), Status> {
    if require_creator(api, caller, state).is_ok() {
        return Ok(());
    }
    let workspace = &state.job.workspace;
    caller.require(&api.catalog.access(), Permission::ExecutionsRead, workspace)?;
    downloads::require_permission(api, caller, workspace)?;

    let catalog = api.catalog.state();
    let mut erasures = catalog.erasures.erased_until();
    if erasures.any(|(name, until)| name == workspace && until >= state.job.created_at) {
        let text =
            "a customer has been erased since this import, so only its creator can see its rows";
        return Err(errors::with_reason(Code::PermissionDenied, "permission_denied", text));
    }
    Ok(())
}

/// An import as a caller may see it.
pub(super) fn visible_job(api: &ApiContext, caller: &Caller, state: &State) -> v1::ImportJob {
    let mut job = state.job.clone();
    job.is_own = is_creator(caller, state);
    job.has_rows = !state.record.is_scrubbed && require_contents(api, caller, state).is_ok();
    if !job.has_rows {
        redact(&mut job);
    }
    job
}

/// The caller as whom an import acts now. An import ends with its token, but outlives a session
/// in the console, and then has the permissions of that person's account.
pub(super) fn acting_caller(access: &AccessState, starter: Caller) -> Result<Caller, Status> {
    let now = clock::wall().0;
    let caller = match starter.via {
        AuthMethod::Credential(id)
            if id.kind() == TokenKind::Session && access.current_credential(id, now).is_err() =>
        {
            // This is the one method that identifies an account without a credential.
            Caller { via: AuthMethod::Certificate, ..starter }
        }
        _ => starter,
    };
    caller.check_still_valid(access, now)?;
    Ok(caller)
}

#[cfg(test)]
mod tests {
    use super::*;
    use sojourn_engine::access::token::CredentialId;
    use sojourn_proto::stored::{AccessChange, Principal};

    #[test]
    fn an_import_outlives_only_a_console_session_of_an_enabled_person() {
        for (kind, disabled, continues) in [
            (TokenKind::Session, false, true),
            (TokenKind::Session, true, false),
            (TokenKind::Login, false, false),
            (TokenKind::Service, false, false),
        ] {
            let person = Principal { id: 7, disabled, ..Default::default() };
            let mut access = AccessState::default();
            access.apply(1, AccessChange { put_principals: vec![person], ..Default::default() });

            let ended = CredentialId::new(&format!("{}0123456789AB", kind.prefix())).unwrap();
            let starter =
                Caller { principal: 7, via: AuthMethod::Credential(ended), address: None };
            assert_eq!(acting_caller(&access, starter).is_ok(), continues, "{kind:?} {disabled}");
        }
    }
}
