//! Stores a workspace's privacy settings, each as a short text in the catalog.

use sojourn_engine::catalog::CatalogState;
use sojourn_proto::saved_text::SavedText;
use sojourn_proto::stored::DraftChange;
use sojourn_proto::stored::catalog_change::Change;

/// The change that gives a setting this text, or removes it; `None` if it is that way already.
pub(super) fn change_if_different(
    state: &CatalogState,
    workspace: &str,
    name: &str,
    text: Option<String>,
) -> Option<Change> {
    let old = state.privacy_settings.get(workspace, name);
    (old.map(|old| &old.text) != text.as_ref())
        .then(|| unconditional_change(state, workspace, name, text))
}

/// Like [`change_if_different`], but makes a new revision even if the text is the same.
pub(super) fn unconditional_change(
    state: &CatalogState,
    workspace: &str,
    name: &str,
    text: Option<String>,
) -> Change {
    let old = state.privacy_settings.get(workspace, name);
    Change::PrivacySetting(DraftChange::new(
        workspace,
        name,
        old.map_or(0, |old| old.revision),
        text.map(|text| SavedText { text, ..SavedText::default() }),
    ))
}
