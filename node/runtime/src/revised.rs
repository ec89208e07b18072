//! Saves and deletes the catalog's texts, such as drafts and templates, on the catalog's owner.
//!
//! A handler decides what to do with the committed text. This module commits that decision against
//! the revision that the handler saw.

use crate::context::ApiContext;
use crate::errors;
use crate::forward::context::CallContext;
use sojourn_engine::catalog::{SavedTexts, TextKind};
use sojourn_proto::saved_text::SavedText;
use sojourn_proto::stored::DraftChange;
use std::sync::Arc;
use tonic::Status;

/// Identifies a text in the catalog.
#[derive(Clone, Copy)]
pub struct CatalogTextId<'a> {
    pub kind: TextKind,
    pub workspace: &'a str,
    pub name: &'a str,
}

/// A handler's decision about a text.
pub enum TextEdit {
    /// There is nothing to do, for example because the request is a retry.
    Unchanged,
    /// The text has changed since the revision that the request is based on.
    Conflict,
    Save(Box<SavedText>),
    Delete,
}

/// The result of a [`TextEdit`].
pub struct TextEditOutcome {
    pub conflict: bool,
    pub deleted: bool,
    /// The text as it is stored afterwards.
    pub current: Option<Arc<SavedText>>,
}

/// Commits the edit that `decide` returns. It is given all texts of the kind, and this text's
/// revision, which is 0 if the text does not exist.
///
/// # Errors
/// `decide` refuses, or the catalog cannot be changed now.
pub async fn commit_text_edit(
    api: &ApiContext,
    call: &CallContext,
    actor: &str,
    id: CatalogTextId<'_>,
    decide: impl FnOnce(&SavedTexts, u64) -> Result<TextEdit, String>,
) -> Result<TextEditOutcome, Status> {
    let mut conflict = false;
    let mut deleted = false;
    let prepare = |all: &SavedTexts| {
        let revision = all.get(id.workspace, id.name).map_or(0, |text| text.revision);
        let edit = decide(all, revision)?;
        conflict = matches!(edit, TextEdit::Conflict);
        deleted = matches!(edit, TextEdit::Delete);

        let save = match edit {
            TextEdit::Unchanged | TextEdit::Conflict => return Ok(None),
            TextEdit::Save(text) => Some(*text),
            TextEdit::Delete => None,
        };
        Ok(Some(DraftChange::new(id.workspace, id.name, revision, save)))
    };

    let all = api
        .catalog
        .change_texts(id.kind, actor, call.time_left(), prepare)
        .await
        .map_err(errors::catalog_change_status)?;
    Ok(TextEditOutcome { conflict, deleted, current: all.get(id.workspace, id.name).cloned() })
}

/// Deletes a text if it exists. Any revision other than `expected`, if that is given, is a
/// conflict.
///
/// # Errors
/// The catalog cannot be changed now.
pub async fn delete_text(
    api: &ApiContext,
    call: &CallContext,
    actor: &str,
    id: CatalogTextId<'_>,
    expected: Option<u64>,
) -> Result<TextEditOutcome, Status> {
    let decide = |all: &SavedTexts, revision: u64| {
        Ok(match all.get(id.workspace, id.name) {
            None => TextEdit::Unchanged,
            Some(_) if expected.is_some_and(|expected| expected != revision) => TextEdit::Conflict,
            Some(_) => TextEdit::Delete,
        })
    };
    commit_text_edit(api, call, actor, id, decide).await
}
