//! Drafts of path definitions, which are stored and saved in the same way as journey drafts.

use sojourn_engine::catalog::TextKind;
use sojourn_node_journeys::journeys::drafts;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::revised::{CatalogTextId, commit_text_edit, delete_text};
use sojourn_proto::saved_text::SavedText;
use sojourn_proto::v1;
use tonic::Status;

/// Saves or deletes a draft. On a revision conflict, returns the current draft instead.
///
/// # Errors
/// Something is wrong with the request, or there is no room.
pub(crate) async fn put(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::PutDefinitionDraftRequest,
) -> Result<v1::PutDefinitionDraftResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    let by = validate_actor(&request.actor)?;
    let draft = SavedText {
        workspace: space.to_owned(),
        name: request.name.clone(),
        text: request.text.clone(),
        actor: by.to_owned(),
        ..Default::default()
    };
    drafts::validate(&draft, "name")?;
    let id = CatalogTextId { kind: TextKind::PathsDraft, workspace: space, name: &request.name };
    let expected = request.expected_revision;
    let outcome = if request.text.is_empty() {
        delete_text(api, call, by, id, Some(expected)).await?
    } else {
        commit_text_edit(api, call, by, id, |all, _| drafts::prepare_save(all, draft, expected))
            .await?
    };

    Ok(v1::PutDefinitionDraftResponse {
        saved: !outcome.conflict,
        draft: outcome.current.as_deref().map(to_proto),
    })
}

/// The drafts of a workspace, without their texts, or the one that is asked for.
pub(crate) fn list(
    api: &ApiContext,
    request: &v1::ListDefinitionDraftsRequest,
) -> Result<v1::ListDefinitionDraftsResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    let all = api.catalog.texts(TextKind::PathsDraft);
    let drafts = if request.name.is_empty() {
        all.in_workspace(space)
            .map(|draft| v1::DefinitionDraft { text: String::new(), ..to_proto(draft) })
            .collect()
    } else {
        let one = all.get(space, &request.name);
        one.map(|draft| to_proto(draft)).into_iter().collect()
    };
    Ok(v1::ListDefinitionDraftsResponse { drafts })
}

fn to_proto(draft: &SavedText) -> v1::DefinitionDraft {
    v1::DefinitionDraft {
        name: draft.name.clone(),
        text: draft.text.clone(),
        revision: draft.revision,
        actor: draft.actor.clone(),
        saved_at: draft.at,
    }
}
