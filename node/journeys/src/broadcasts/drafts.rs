//! Drafts of broadcasts, which are stored and limited like journey drafts.

use super::change::check_name;
use super::{email, title};
use crate::batches::BatchesService;
use crate::journeys::drafts::prepare_save;
use crate::limits;
use prost::Message;
use sojourn_engine::catalog::{SavedTexts, TextKind};
use sojourn_node_runtime::errors::invalid_field;
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::revised::{CatalogTextId, commit_text_edit, delete_text};
use sojourn_proto::saved_text::SavedText;
use sojourn_proto::v1;
use std::cmp::Reverse;
use tonic::Status;

pub(super) async fn put(
    api: &BatchesService,
    call: &CallContext,
    request: &v1::PutBroadcastDraftRequest,
) -> Result<v1::PutBroadcastDraftResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    let by = validate_actor(&request.actor)?;
    let name = request.name.as_str();
    check_name(name)?;

    let mut content = request.content.clone().unwrap_or_default();
    email::validate_email_and_subject(&content)?;
    title::validate(api, "content.title", &content.title)?;
    let text = std::mem::take(&mut content.email);
    let limit = limits::MAX_BROADCAST_SETTINGS_BYTES;
    if content.encoded_len() > limit {
        let why = format!("expected at most {limit} bytes apart from the email");
        return Err(invalid_field("content", why));
    }

    let draft = SavedText {
        workspace: space.to_owned(),
        name: name.to_owned(),
        text,
        data: content.encode_to_vec().into(),
        actor: by.to_owned(),
        ..SavedText::default()
    };
    let save = |all: &SavedTexts, revision: u64| {
        if api.catalog.state().broadcasts.get(space, name).is_some() {
            return Err(format!(
                "broadcast {name} has already been sent or scheduled; choose another name"
            ));
        }
        prepare_save(all, draft, request.expected_revision.unwrap_or(revision))
    };
    let id = CatalogTextId { kind: TextKind::BroadcastDraft, workspace: space, name };
    let outcome = commit_text_edit(api, call, by, id, save).await?;
    Ok(v1::PutBroadcastDraftResponse {
        saved: !outcome.conflict,
        draft: outcome.current.as_deref().map(|saved| to_proto(saved, &saved.text)),
    })
}

/// This runs on the catalog's owner, so that a draft is never sent from a stale copy.
pub(super) async fn list(
    api: &BatchesService,
    call: &CallContext,
    request: &v1::ListBroadcastDraftsRequest,
) -> Result<v1::ListBroadcastDraftsResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    let state = crate::batches::read::committed_catalog(api, call).await?;
    let all = &state.broadcast_drafts;
    let mut drafts = match request.name.as_str() {
        "" => Vec::from_iter(all.in_workspace(space).map(|saved| to_proto(saved, ""))),
        name => Vec::from_iter(all.get(space, name).map(|saved| to_proto(saved, &saved.text))),
    };
    drafts.sort_by_key(|draft| Reverse(draft.revision));
    Ok(v1::ListBroadcastDraftsResponse { drafts })
}

pub(super) async fn delete(
    api: &BatchesService,
    call: &CallContext,
    request: &v1::ChangeBroadcastRequest,
) -> Result<v1::DeleteBroadcastDraftResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    let by = validate_actor(&request.actor)?;
    let id =
        CatalogTextId { kind: TextKind::BroadcastDraft, workspace: space, name: &request.name };
    let outcome = delete_text(api, call, by, id, None).await?;
    Ok(v1::DeleteBroadcastDraftResponse { deleted: outcome.deleted })
}

fn to_proto(saved: &SavedText, email: &str) -> v1::BroadcastDraft {
    let settings = v1::BroadcastContent::decode(&saved.data[..]).unwrap_or_default();
    v1::BroadcastDraft {
        name: saved.name.clone(),
        content: Some(v1::BroadcastContent { email: email.to_owned(), ..settings }),
        revision: saved.revision,
        actor: saved.actor.clone(),
        saved_at: saved.at,
    }
}
