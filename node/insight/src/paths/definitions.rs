//! Path definitions. They are read from the local catalog replica and changed on the catalog's
//! owner.

use crate::limits::MAX_PATH_DEFINITIONS;
use sojourn_formats::is_generated;
use sojourn_journey::feature::Feature;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{self, with_reason};
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::live::wait_for_shards;
use sojourn_paths::Definition;
use sojourn_paths::definition::LogSelection;
use sojourn_proto::stored::catalog_change::Change;
use sojourn_proto::stored::{CatalogPaths, PathsChange, PathsText, paths_change};
use sojourn_proto::v1::{self, DefinitionChange};
use tonic::{Code, Status};

/// Makes a text the newest version of its definition, and activates it.
///
/// # Errors
/// If the definition is invalid, or the workspace has too many.
pub(crate) async fn publish(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::PublishDefinitionRequest,
) -> Result<v1::PublishDefinitionResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    let definition = super::parse_definition(&request.text, "text").await?;
    if !definition.logs.is_all() || definition.last_upload.is_some() {
        api.require_feature(Feature::SeparateEventLogs)?;
    }
    let name = definition.paths;

    let mut unchanged = false;
    let change = |change| {
        Some(Change::Paths(PathsChange {
            workspace: space.to_owned(),
            name: name.clone(),
            change: Some(change),
        }))
    };
    let commit = api.catalog.change(validate_actor(&request.actor)?, call.time_left(), |now| {
        let paths = now.paths.get(space, &name);
        let last = paths.and_then(|paths| paths.versions.last());
        if last.is_some_and(|last| last.text == request.text) {
            unchanged = paths.is_some_and(|paths| paths.active);
            let activate = || change(paths_change::Change::Active(true));
            return Ok((!unchanged).then(activate).flatten());
        }
        if paths.is_none() && now.paths.in_workspace(space).count() >= MAX_PATH_DEFINITIONS {
            return Err(format!(
                "workspace {space} has reached the limit of {MAX_PATH_DEFINITIONS} path definitions: delete some"
            ));
        }
        Ok(change(paths_change::Change::Publish(PathsText {
            text: request.text.clone(),
            note: request.note.clone(),
        })))
    });
    let position = commit.await.map_err(errors::catalog_change_status)?;

    // Wait for the shards, so that the caller's next signal is recorded.
    wait_for_shards(api, position, call.until).await;
    Ok(v1::PublishDefinitionResponse { definition: Some(get(api, space, &name)?), unchanged })
}

/// Activates, deactivates or deletes a definition.
///
/// # Errors
/// There is none of this name.
pub(crate) async fn change(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::ChangeDefinitionRequest,
) -> Result<v1::ChangeDefinitionResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    let name = &request.name;
    let change = match request.change() {
        DefinitionChange::Activate => paths_change::Change::Active(true),
        DefinitionChange::Deactivate => paths_change::Change::Active(false),
        DefinitionChange::Delete => paths_change::Change::Delete(true),
        DefinitionChange::Unspecified => {
            return Err(errors::invalid_field("change", "it is missing"));
        }
    };
    let deletes = matches!(change, paths_change::Change::Delete(_));

    let mut known = true;
    let commit = api.catalog.change(validate_actor(&request.actor)?, call.time_left(), |now| {
        let paths = now.paths.get(space, name);
        known = paths.is_some();
        let same = |paths: &CatalogPaths| change == paths_change::Change::Active(paths.active);
        if paths.is_none_or(|paths| same(paths)) {
            return Ok(None);
        }
        Ok(Some(Change::Paths(PathsChange {
            workspace: space.to_owned(),
            name: name.clone(),
            change: Some(change.clone()),
        })))
    });
    let position = commit.await.map_err(errors::catalog_change_status)?;
    if !known {
        return Err(definition_not_found(name));
    }

    wait_for_shards(api, position, call.until).await;
    Ok(v1::ChangeDefinitionResponse {
        definition: if deletes { None } else { Some(get(api, space, name)?) },
    })
}

/// A workspace's definitions, without their texts.
pub(crate) fn list(api: &ApiContext, space: &str) -> Vec<v1::PathDefinition> {
    let all = api.catalog.paths();
    all.in_workspace(space)
        .map(|paths| v1::PathDefinition { text: String::new(), ..to_proto(paths) })
        .collect()
}

/// The latest text of each of a workspace's definitions.
pub(crate) fn texts(api: &ApiContext, space: &str) -> Vec<String> {
    let all = api.catalog.paths();
    all.in_workspace(space).filter_map(|paths| Some(paths.versions.last()?.text.clone())).collect()
}

/// Keeps other logs out of one that was imported before logs were separate. Selecting logs reads the
/// signals' data, so it waits until the workspace has another.
pub(super) fn leave_out_newer_logs(
    api: &ApiContext,
    space: &str,
    definition: &mut Definition,
    text: &str,
) {
    let has_logs = || texts(api, space).iter().any(|other| other.contains("logs:"));
    if definition.logs.is_all() && is_generated(definition, text) && has_logs() {
        definition.logs = LogSelection(vec![Some(definition.paths.clone()), None]);
    }
}

/// A definition with its text.
///
/// # Errors
/// There is none of this name.
pub(crate) fn get(api: &ApiContext, space: &str, name: &str) -> Result<v1::PathDefinition, Status> {
    let all = api.catalog.paths();
    all.get(space, name).map(|paths| to_proto(paths)).ok_or_else(|| definition_not_found(name))
}

fn definition_not_found(name: &str) -> Status {
    let text = format!("there is no path definition {name:?}");
    with_reason(Code::NotFound, "not_found", text)
}

fn to_proto(paths: &CatalogPaths) -> v1::PathDefinition {
    let version = paths.versions.last().cloned().unwrap_or_default();
    let read = Definition::read(&version.text).ok();
    let variables = read.iter().flat_map(|read| read.variables.keys().cloned());
    v1::PathDefinition {
        name: paths.name.clone(),
        variables: variables.collect(),
        title: read.as_ref().map(|read| read.title.clone()).unwrap_or_default(),
        active: paths.active,
        version: version.version,
        text: version.text,
        note: version.note,
        actor: version.actor,
        published_at: version.at,
    }
}
