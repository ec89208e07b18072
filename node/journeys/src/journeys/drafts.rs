//! Journey drafts. They are read from the local catalog replica and changed on the catalog's owner.

use super::emails;
use crate::limits;
use sojourn_engine::access::Permission;
use sojourn_engine::catalog::{SavedTexts, TextKind};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::revised::{CatalogTextId, TextEdit, commit_text_edit, delete_text};
use sojourn_proto::saved_text::SavedText;
use sojourn_proto::v1;
use tonic::Status;

/// The check that runs before a save is forwarded to the catalog's owner.
pub(crate) async fn check_put(
    api: &ApiContext,
    _: &CallContext,
    request: &v1::PutDraftRequest,
) -> Result<(), Status> {
    emails::check_request(api, request.edited.as_ref())
}

/// Saves a draft. On a revision conflict, returns the current draft instead.
///
/// # Errors
/// The request is invalid, there is no room, or the caller may not replace someone else's draft.
pub(crate) async fn put(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::PutDraftRequest,
) -> Result<v1::PutDraftResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    let journey = &request.journey;
    let by = validate_actor(&request.actor)?;
    let mut draft = SavedText {
        workspace: space.to_owned(),
        name: journey.clone(),
        text: request.text.clone(),
        tests: request.tests.clone(),
        base_version: request.base_version,
        actor: by.to_owned(),
        edited_emails: emails::listed(request.edited.as_ref()).to_vec(),
        ..Default::default()
    };
    validate(&draft, "journey")?;
    let id = CatalogTextId { kind: TextKind::JourneyDraft, workspace: space, name: journey };
    let held = call.caller.permissions(&api.catalog.access(), space);
    let save = |all: &SavedTexts, _| match all.get(space, journey) {
        Some(current) if current.actor != by && !held.contains(Permission::JourneysDraft) => {
            Err(format!(
                "someone else last saved the draft of {journey}, so replacing it needs the permission \
             journeys.draft; use another name"
            ))
        }
        current => {
            if let Some(current) = current.filter(|_| request.edited.is_none()) {
                draft.edited_emails.clone_from(&current.edited_emails);
            }
            prepare_save(all, draft, request.expected_revision)
        }
    };
    let outcome = commit_text_edit(api, call, by, id, save).await?;
    Ok(v1::PutDraftResponse {
        saved: !outcome.conflict,
        draft: outcome.current.as_deref().map(draft_to_proto),
    })
}

/// Checks a draft against the stored ones.
///
/// # Errors
/// There is no room.
pub fn prepare_save(
    drafts: &SavedTexts,
    draft: SavedText,
    expected: u64,
) -> Result<TextEdit, String> {
    let now = drafts.get(&draft.workspace, &draft.name);
    if now.is_some_and(|now| has_same_content(now, &draft)) {
        return Ok(TextEdit::Unchanged);
    }
    if now.map_or(0, |now| now.revision) != expected {
        return Ok(TextEdit::Conflict);
    }

    let count = drafts.in_workspace(&draft.workspace).count();
    if now.is_none() && count >= limits::MAX_DRAFTS_PER_WORKSPACE {
        return Err(format!(
            "workspace {} has {count} drafts, at most {} are allowed: delete some",
            draft.workspace,
            limits::MAX_DRAFTS_PER_WORKSPACE
        ));
    }
    let others = drafts.bytes() - now.map_or(0, |now| now.written_bytes());
    if others + draft.written_bytes() > limits::MAX_TOTAL_DRAFT_BYTES {
        return Err(format!(
            "the drafts would exceed {} bytes in total: delete some",
            limits::MAX_TOTAL_DRAFT_BYTES
        ));
    }
    Ok(TextEdit::Save(Box::new(draft)))
}

/// Deletes a draft if it has the expected revision.
///
/// # Errors
/// Something is wrong with the request.
pub(crate) async fn delete(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::DeleteDraftRequest,
) -> Result<v1::DeleteDraftResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    let by = validate_actor(&request.actor)?;
    let id =
        CatalogTextId { kind: TextKind::JourneyDraft, workspace: space, name: &request.journey };
    let expected = Some(request.expected_revision).filter(|revision| *revision > 0);

    let outcome = delete_text(api, call, by, id, expected).await?;
    let remaining = outcome.current.as_deref().filter(|_| !outcome.deleted);
    Ok(v1::DeleteDraftResponse { deleted: outcome.deleted, draft: remaining.map(draft_to_proto) })
}

fn has_same_content(now: &SavedText, new: &SavedText) -> bool {
    now.text == new.text
        && now.tests == new.tests
        && now.data == new.data
        && now.liquid == new.liquid
        && now.signal_types == new.signal_types
        && now.base_version == new.base_version
        && now.actor == new.actor
        && now.pins == new.pins
        && now.edited_emails == new.edited_emails
}

/// Validates the name and size of a draft of a journey or path definition.
///
/// # Errors
/// What is wrong. `field` holds the name.
pub fn validate(draft: &SavedText, field: &'static str) -> Result<(), Status> {
    let name = &draft.name;
    let slug = name.len() <= 32
        && name.starts_with(|c: char| c.is_ascii_lowercase())
        && name.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'_');
    if !slug {
        let expected = "expected a lower-case letter, then letters, digits and _, at most 32 bytes";
        return Err(errors::invalid_field(field, expected));
    }
    let bytes = draft.written_bytes();
    if bytes > limits::MAX_DRAFT_BYTES {
        let most = limits::MAX_DRAFT_BYTES;
        let text = format!("{bytes} bytes including the tests: expected at most {most}");
        return Err(errors::invalid_field("text", text));
    }
    Ok(())
}

pub(crate) fn draft_to_proto(draft: &SavedText) -> v1::Draft {
    let emails = draft.edited_emails.clone();
    v1::Draft {
        text: draft.text.clone(),
        tests: draft.tests.clone(),
        edited: (!emails.is_empty()).then_some(v1::EditedEmails { emails }),
        ..summary_to_proto(draft)
    }
}

/// Like [`draft_to_proto`], without the texts.
pub(crate) fn summary_to_proto(draft: &SavedText) -> v1::Draft {
    v1::Draft {
        journey: draft.name.clone(),
        text: String::new(),
        tests: String::new(),
        base_version: draft.base_version,
        revision: draft.revision,
        actor: draft.actor.clone(),
        saved_at: draft.at,
        edited: None,
    }
}
