//! Service accounts.

use super::{refusal_status, validate_line, validate_names, validate_slug, workspace_or_wildcard};
use crate::limits;
use sojourn_engine::access::{ALL_WORKSPACES, AccessState, EXTERNAL, credential_expires_at};
use sojourn_engine::clock;
use sojourn_node_runtime::access;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{self, with_reason};
use sojourn_node_runtime::fields::validate_actor;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::{AccessChange, Account, Principal};
use sojourn_proto::v1;
use std::collections::BTreeMap;
use tonic::{Code, Status};

fn to_proto(principal: &Principal) -> v1::ServiceAccount {
    let account = principal.account.clone().unwrap_or_default();
    v1::ServiceAccount {
        name: principal.name.clone(),
        description: account.description,
        grants: principal.grants.clone(),
        sources: account.sources,
        certificate_names: account.certificate_names,
        disabled: principal.disabled,
        id: principal.id,
        workspace: account.workspace,
        created_at: principal.created_at,
        created_by: principal.created_by.clone(),
        tokens: 0,
        last_used_at: None,
    }
}

/// The accounts of a workspace in name order, with a summary of their tokens.
fn describe_accounts(state: &AccessState, space: &str) -> Vec<v1::ServiceAccount> {
    let now = clock::wall().0;
    let mut accounts: BTreeMap<_, _> = state.accounts(space).map(|p| (p.id, to_proto(p))).collect();
    for token in state.credentials() {
        if let Some(account) = accounts.get_mut(&token.principal) {
            account.tokens += u32::from(credential_expires_at(token).is_none_or(|at| at > now));
            account.last_used_at = account.last_used_at.max(token.last_used_at);
        }
    }
    let mut accounts: Vec<_> = accounts.into_values().collect();
    accounts.sort_by(|a, b| a.name.cmp(&b.name));
    accounts
}

pub(crate) async fn list(
    api: &ApiContext,
    _: CallContext,
    request: v1::ListAccountsRequest,
) -> Result<v1::ListAccountsResponse, Status> {
    let accounts =
        describe_accounts(&api.catalog.access(), workspace_or_wildcard(&request.workspace)?);
    Ok(v1::ListAccountsResponse { accounts })
}

/// Validates the grants of an account of `space`, and fills in their workspace.
fn validate_grants(space: &str, given: &[v1::Grant]) -> Result<Vec<v1::Grant>, Status> {
    let invalid = |text: String| Err(errors::invalid_field("account.grants", text));
    if given.len() > limits::MAX_ACCESS_LIST_ITEMS {
        return invalid(format!("expected at most {}", limits::MAX_ACCESS_LIST_ITEMS));
    }
    let mut grants = Vec::new();
    for grant in given {
        let workspace = match grant.workspace.as_str() {
            "" => space,
            named => workspace_or_wildcard(named)?,
        };
        if space != ALL_WORKSPACES && workspace != space {
            return invalid(format!(
                "an account of workspace {space} cannot have access to {workspace}; create a cluster-wide account instead"
            ));
        }
        if grant.profile == EXTERNAL || !grant.permissions.is_empty() {
            return invalid("only people can get permissions from a login provider".to_owned());
        }
        let grant = v1::Grant { workspace: workspace.to_owned(), ..grant.clone() };
        if !grants.contains(&grant) {
            grants.push(grant);
        }
    }
    Ok(grants)
}

pub(crate) async fn put(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::PutAccountRequest,
) -> Result<v1::PutAccountResponse, Status> {
    let space = workspace_or_wildcard(&request.workspace)?;
    let by = validate_actor(&request.actor)?;
    let given = request.account.clone().unwrap_or_default();
    let name = validate_slug("account.name", &given.name)?;
    validate_line("account.description", &given.description)?;
    validate_names("account.sources", &given.sources)?;
    validate_names("account.certificate_names", &given.certificate_names)?;
    let grants = validate_grants(space, &given.grants)?;

    let changed = access::commit_access_change(api, call, by, |state| {
        let old = state.account(space, name);
        if let Some(old) = old {
            if request.create_only {
                let text = format!(
                    "service account {name} already exists; change it with `sojourn account update`"
                );
                return Err(with_reason(Code::AlreadyExists, "exists", text));
            }
            call.caller.check_may_grant(state, &old.grants)?;
        }

        call.caller.check_may_grant(state, &grants)?;
        let is_new = |grant: &&v1::Grant| old.is_none_or(|old| !old.grants.contains(grant));
        for grant in grants.iter().filter(is_new) {
            if grant.workspace != ALL_WORKSPACES {
                sojourn_node_runtime::workspaces::require_open(api, &grant.workspace)?;
            }
        }

        let id = old.map_or_else(|| state.next_principal_id(), |old| old.id);
        let is_taken = |name: &&String| state.certificate_holder(name).is_some_and(|by| by != id);
        if let Some(taken) = given.certificate_names.iter().find(is_taken) {
            return Err(refusal_status(format!(
                "the certificate name {taken} already identifies another service account"
            )));
        }

        let new = Principal {
            id,
            name: name.to_owned(),
            grants,
            disabled: given.disabled,
            account: Some(Account {
                workspace: space.to_owned(),
                description: given.description.clone(),
                sources: given.sources.clone(),
                certificate_names: given.certificate_names.clone(),
            }),
            ..match old {
                Some(old) => (**old).clone(),
                None => Principal {
                    created_at: clock::wall().0,
                    created_by: by.to_owned(),
                    ..Principal::default()
                },
            }
        };
        let differs = old.is_none_or(|old| **old != new);
        Ok(differs.then(|| AccessChange { put_principals: vec![new], ..AccessChange::default() }))
    });

    let state = changed.await?;
    let unconfirmed_nodes = access::wait_for_propagation(api, call).await;
    let mut accounts = describe_accounts(&state, space).into_iter();
    Ok(v1::PutAccountResponse {
        account: accounts.find(|account| account.name == name),
        unconfirmed_nodes,
    })
}

pub(crate) async fn delete(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::DeleteAccountRequest,
) -> Result<v1::DeleteAccountResponse, Status> {
    let space = workspace_or_wildcard(&request.workspace)?;
    let by = validate_actor(&request.actor)?;
    let mut deleted = false;
    let changed = access::commit_access_change(api, call, by, |state| {
        let Some(account) = state.account(space, &request.name) else {
            return Ok(None);
        };
        call.caller.check_may_grant(state, &account.grants)?;
        deleted = true;
        Ok(Some(AccessChange { delete_principals: vec![account.id], ..AccessChange::default() }))
    });
    changed.await?;
    Ok(v1::DeleteAccountResponse {
        deleted,
        unconfirmed_nodes: access::wait_for_propagation(api, call).await,
    })
}
