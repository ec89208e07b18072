//! The titles of broadcasts. A name is a key that is used only once; a title is what people read.

use super::{find, read};
use crate::batches::BatchesService;
use crate::batches::read::committed_catalog;
use crate::limits::MAX_BROADCAST_TITLE_CHARS;
use prost::Message;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::broadcasts::given_title;
use sojourn_journey::feature::Feature;
use sojourn_node_runtime::errors::{self, invalid_field};
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::{BroadcastChange, CatalogBroadcast, catalog_change::Change};
use sojourn_proto::v1;
use tonic::Status;

/// Checks that a title can be stored. An empty one means none.
pub(super) fn validate(api: &BatchesService, field: &str, title: &str) -> Result<(), Status> {
    if title.is_empty() {
        return Ok(());
    }
    api.require_feature(Feature::BroadcastTitles)?;

    let length = title.chars().count();
    let why = if title.trim().is_empty() {
        "the title is blank".to_owned()
    } else if title.contains(char::is_control) {
        "the title must be one line of text".to_owned()
    } else if length > MAX_BROADCAST_TITLE_CHARS {
        format!("the title has {length} characters; the limit is {MAX_BROADCAST_TITLE_CHARS}")
    } else {
        return Ok(());
    };
    Err(invalid_field(field, why))
}

pub(super) async fn rename(
    api: &BatchesService,
    call: &CallContext,
    request: &v1::RenameBroadcastRequest,
) -> Result<v1::Broadcast, Status> {
    let space = validate_workspace(&request.workspace)?;
    let by = validate_actor(&request.actor)?;
    validate(api, "title", &request.title)?;

    let retitle = |state: &CatalogState| {
        let old = state.broadcasts.get(space, &request.name);
        let Some(old) = old.filter(|old| given_title(old) != request.title) else {
            return Ok(None);
        };
        let mut new = CatalogBroadcast::clone(old);
        new.content.get_or_insert_default().title.clone_from(&request.title);
        Ok(Some(Change::Broadcast(BroadcastChange { broadcast: Some(new), batch: None })))
    };
    api.catalog
        .change(by, call.time_left(), retitle)
        .await
        .map_err(errors::catalog_change_status)?;

    let state = api.catalog.state();
    read::with_counts(api, call, &state, find(&state, space, &request.name)?).await
}

pub(super) async fn list(
    api: &BatchesService,
    call: &CallContext,
    request: &v1::ListBroadcastsRequest,
) -> Result<v1::ListBroadcastTitlesResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    let state = committed_catalog(api, call).await?;

    let drafts = state.broadcast_drafts.in_workspace(space).map(|draft| {
        let content = v1::BroadcastContent::decode(&draft.data[..]).unwrap_or_default();
        (draft.name.clone(), content.title)
    });
    let broadcasts = (state.broadcasts.in_workspace(space))
        .map(|broadcast| (broadcast.name.clone(), given_title(broadcast).to_owned()));
    Ok(v1::ListBroadcastTitlesResponse { titles: drafts.chain(broadcasts).collect() })
}
