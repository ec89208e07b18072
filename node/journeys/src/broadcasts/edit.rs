//! Corrects the own email of a broadcast that is scheduled, sending or paused.

use super::change::check_name;
use super::{email, find, read};
use crate::batches::BatchesService;
use crate::batches::read::committed_catalog;
use crate::batches::validate::authorize_sending;
use sojourn_engine::catalog::CatalogState;
use sojourn_node_runtime::errors::{self, invalid_field};
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::rpc::{self, Rpc};
use sojourn_proto::stored::{BroadcastChange, CatalogBroadcast, catalog_change::Change};
use sojourn_proto::v1;
use tonic::Status;

pub(super) async fn replace_email(
    api: &BatchesService,
    call: &CallContext,
    request: &v1::EditBroadcastRequest,
) -> Result<v1::Broadcast, Status> {
    let space = validate_workspace(&request.workspace)?;
    let by = validate_actor(&request.actor)?;
    let name = &request.name;
    check_name(name)?;
    authorize_sending(api, call, rpc::audiences::EditBroadcast::PATH, space)?;

    if request.email.is_empty() {
        return Err(invalid_field("email", "expected the email's text"));
    }
    let content = v1::BroadcastContent { email: request.email.clone(), ..Default::default() };
    email::validate_email_and_subject(&content)?;
    let state = committed_catalog(api, call).await?;
    let edited = broadcast_with_email(find(&state, space, name)?, &request.email);
    email::validate_inline_email(&state, &edited).await?;

    let replace = |state: &CatalogState| prepare_email_replacement(state, space, request);
    api.catalog
        .change(by, call.time_left(), replace)
        .await
        .map_err(errors::catalog_change_status)?;
    let state = api.catalog.state();
    read::with_counts(api, call, &state, find(&state, space, name)?).await
}

fn broadcast_with_email(old: &CatalogBroadcast, text: &str) -> CatalogBroadcast {
    let mut new = old.clone();
    text.clone_into(&mut new.content.get_or_insert_default().email);
    new
}

fn prepare_email_replacement(
    state: &CatalogState,
    space: &str,
    request: &v1::EditBroadcastRequest,
) -> Result<Option<Change>, String> {
    let name = &request.name;
    let Some(old) = state.broadcasts.get(space, name) else { return Ok(None) };
    let content = old.content.clone().unwrap_or_default();
    if content.email == request.email {
        return Ok(None);
    }

    if old.ended_at.is_some() {
        return Err(format!("broadcast {name} has already ended"));
    }
    if !content.template.is_empty() {
        return Err(format!("broadcast {name} sends the template {}; edit that", content.template));
    }
    if request.expected_email.iter().any(|expected| *expected != content.email) {
        return Err(format!("someone else has edited the email of broadcast {name} meanwhile"));
    }

    let new = broadcast_with_email(old, &request.email);
    email::check_layout(state, &new)?;
    Ok(Some(Change::Broadcast(BroadcastChange { broadcast: Some(new), batch: None })))
}
