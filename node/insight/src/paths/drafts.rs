//! Drafts of path definitions, which are stored and saved in the same way as journey drafts.

use sojourn_engine::catalog::TextKind;
use sojourn_node_journeys::journeys::drafts::{self, Saving};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::{actor, workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::{CatalogDraft, DraftChange};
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
    let space = workspace(&request.workspace)?;
    let by = actor(&request.actor)?;
    let draft = CatalogDraft {
        workspace: space.to_owned(),
        journey: request.name.clone(),
        text: request.text.clone(),
        actor: by.to_owned(),
        ..Default::default()
    };
    drafts::validate(&draft, "name")?;
    let mut saved = true;
    let changed = api.catalog.change_texts(TextKind::PathsDraft, by, call.left(), |all| {
        let expected = request.expected_revision;
        if !request.text.is_empty() {
            let save = drafts::saving(all, draft, expected)?;
            saved = !matches!(save, Saving::Conflict);
            return Ok(save.change());
        }
        let now = all.get(space, &request.name).map(|now| now.revision);
        saved = now.is_none_or(|now| now == expected);
        Ok(now.filter(|_| saved).map(|_| DraftChange {
            workspace: space.to_owned(),
            journey: request.name.clone(),
            expected,
            save: None,
        }))
    });
    let all = changed.await.map_err(errors::not_changed)?;
    Ok(v1::PutDefinitionDraftResponse {
        saved,
        draft: all.get(space, &request.name).map(|draft| to_proto(draft)),
    })
}

/// The drafts of a workspace, without their texts, or the one that is asked for.
pub(crate) fn list(
    api: &ApiContext,
    request: &v1::ListDefinitionDraftsRequest,
) -> Result<v1::ListDefinitionDraftsResponse, Status> {
    let space = workspace(&request.workspace)?;
    let all = api.catalog.texts(TextKind::PathsDraft);
    let drafts = if request.name.is_empty() {
        all.of(space)
            .map(|draft| v1::DefinitionDraft { text: String::new(), ..to_proto(draft) })
            .collect()
    } else {
        let one = all.get(space, &request.name);
        one.map(|draft| to_proto(draft)).into_iter().collect()
    };
    Ok(v1::ListDefinitionDraftsResponse { drafts })
}

fn to_proto(draft: &CatalogDraft) -> v1::DefinitionDraft {
    v1::DefinitionDraft {
        name: draft.journey.clone(),
        text: draft.text.clone(),
        revision: draft.revision,
        actor: draft.actor.clone(),
        saved_at: draft.at,
    }
}
