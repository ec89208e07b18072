//! Built-in and custom profiles. A custom profile of `*` can be granted in every workspace.

use super::{
    parse_permissions, refusal_status, validate_line, validate_slug, workspace_or_wildcard,
};
use crate::limits;
use sojourn_engine::access::{
    ALL_WORKSPACES, ASSISTANT, AccessState, BUILT_IN_PROFILES, Permission, Permissions,
    built_in_permissions,
};
use sojourn_node_runtime::access;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::validate_actor;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::AccessChange;
use sojourn_proto::v1;
use tonic::Status;

pub(crate) async fn list(
    api: &ApiContext,
    _: CallContext,
    request: v1::ListProfilesRequest,
) -> Result<v1::ListProfilesResponse, Status> {
    let state = api.catalog.access();
    let space = workspace_or_wildcard(&request.workspace)?;

    let offers_assistant = state.is_built_in_assistant(space, ASSISTANT);
    let offered =
        BUILT_IN_PROFILES.iter().filter(|profile| profile.name != ASSISTANT || offers_assistant);
    let built_in = offered.map(|profile| v1::Profile {
        name: profile.name.to_owned(),
        description: profile.description.to_owned(),
        permissions: profile.permissions.names(),
        built_in: true,
        workspace: String::new(),
    });
    let custom = state
        .custom_profiles()
        .filter(|profile| profile.workspace == space || profile.workspace == ALL_WORKSPACES)
        .map(|profile| (**profile).clone());
    let permissions = Permission::ALL.iter().map(|permission| v1::PermissionInfo {
        name: permission.name().to_owned(),
        description: permission.description().to_owned(),
        cluster: permission.is_cluster_wide(),
    });

    Ok(v1::ListProfilesResponse {
        profiles: built_in.chain(custom).collect(),
        permissions: permissions.collect(),
    })
}

/// Names a principal to whom a custom profile of `space` with this name applies, or would apply.
fn find_principal_with_profile<'a>(
    state: &'a AccessState,
    space: &str,
    name: &str,
) -> Option<&'a str> {
    let uses = |grant: &v1::Grant| {
        grant.profile == name && (space == ALL_WORKSPACES || grant.workspace == space)
    };
    let holder = state.principals().find(|principal| principal.grants.iter().any(uses))?;
    Some(&holder.name)
}

/// Finds a custom profile that the caller may change.
fn find_editable<'a>(
    state: &'a AccessState,
    call: &CallContext,
    space: &str,
    name: &str,
) -> Result<Option<&'a v1::Profile>, Status> {
    if name != ASSISTANT && built_in_permissions(name).is_some() {
        return Err(refusal_status(format!(
            "{name} is a built-in profile, which cannot be changed or deleted"
        )));
    }
    for profile in state.custom_profiles().filter(|p| p.name == name) {
        if profile.workspace == space {
            let held = Permissions::from_names(&profile.permissions);
            call.caller.check_may_delegate(state, held, space)?;
            return Ok(Some(profile));
        }
        // A workspace's profile would hide a cluster-wide one of the same name.
        if profile.workspace == ALL_WORKSPACES || space == ALL_WORKSPACES {
            let owner = &profile.workspace;
            return Err(refusal_status(format!("the profile {name} belongs to {owner}")));
        }
    }
    // A custom profile would silently change what the holders of the built-in one may do.
    if name == ASSISTANT
        && let Some(holder) = find_principal_with_profile(state, space, name)
    {
        return Err(refusal_status(format!(
            "{holder} has the built-in profile {name}, which cannot be changed or deleted"
        )));
    }
    Ok(None)
}

pub(crate) async fn put(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::PutProfileRequest,
) -> Result<v1::PutProfileResponse, Status> {
    let space = workspace_or_wildcard(&request.workspace)?;
    let by = validate_actor(&request.actor)?;
    let given = request.profile.clone().unwrap_or_default();
    validate_slug("profile.name", &given.name)?;
    validate_line("profile.description", &given.description)?;
    let wanted = parse_permissions("profile.permissions", &given.permissions)?;
    if let Some(cluster) = wanted.without(Permissions::grantable_in(space)).iter().next() {
        let text =
            format!("{cluster} concerns the cluster, so only a cluster-wide profile can have it");
        return Err(errors::invalid_field("profile.permissions", text));
    }

    // Implied permissions are not stored, so that they go with the one that implies them.
    let mut names = wanted.names();
    let implied = Permission::CustomersDownload.name();
    names.retain(|name| name != implied || given.permissions.contains(name));
    let profile =
        v1::Profile { permissions: names, built_in: false, workspace: space.to_owned(), ..given };

    let changed = access::commit_access_change(api, call, by, |state| {
        let old = find_editable(state, call, space, &profile.name)?;
        call.caller.check_may_delegate(state, wanted, space)?;
        let existing = state.custom_profiles().filter(|p| p.workspace == space);
        if old.is_none() && existing.count() >= limits::MAX_PROFILES_PER_WORKSPACE {
            return Err(refusal_status(format!(
                "{space} has reached the limit of {} custom profiles; delete some first",
                limits::MAX_PROFILES_PER_WORKSPACE
            )));
        }
        Ok((old != Some(&profile)).then(|| AccessChange {
            put_profiles: vec![profile.clone()],
            ..AccessChange::default()
        }))
    });

    changed.await?;
    access::wait_for_propagation(api, call).await;
    Ok(v1::PutProfileResponse { profile: Some(profile) })
}

pub(crate) async fn delete(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::DeleteProfileRequest,
) -> Result<v1::DeleteProfileResponse, Status> {
    let space = workspace_or_wildcard(&request.workspace)?;
    let by = validate_actor(&request.actor)?;
    let name = request.name.as_str();
    let mut deleted = false;

    let changed = access::commit_access_change(api, call, by, |state| {
        let Some(profile) = find_editable(state, call, space, name)? else {
            return Ok(None);
        };

        if let Some(holder) = find_principal_with_profile(state, space, name) {
            return Err(refusal_status(format!(
                "{holder} still has the profile {name}; give them another profile first"
            )));
        }

        deleted = true;
        Ok(Some(AccessChange { delete_profiles: vec![profile.clone()], ..AccessChange::default() }))
    });

    changed.await?;
    Ok(v1::DeleteProfileResponse { deleted })
}
