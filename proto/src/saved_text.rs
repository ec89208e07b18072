//! Named texts with revisions, such as drafts, templates, dashboards and settings.
//!
//! Every kind is stored as a [`CatalogDraft`], whose name is in a field called `journey`. Only the
//! code that reads or writes the stored form should need to know that.

use crate::stored::{CatalogDraft, DraftChange, TemplatePin};
use crate::v1::JourneyEmail;
use bytes::Bytes;
use std::sync::Arc;

/// A text in the catalog. It converts to and from [`CatalogDraft`] without loss.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SavedText {
    pub workspace: String,
    pub name: String,
    /// For a picture, this is the token in its URL.
    pub text: String,
    /// The test file of a journey's draft.
    pub tests: String,
    /// The published version that a draft is based on.
    pub base_version: u32,
    /// The log index of the entry that saved the text.
    pub revision: u64,
    pub at: i64,
    pub actor: String,
    /// Whether a template is parsed as Liquid, and may be an HTML document.
    pub liquid: bool,
    /// A template's earlier revisions, newest first.
    pub earlier: Vec<Arc<SavedText>>,
    /// How many earlier revisions to keep when this one is saved.
    pub keep_earlier: u32,
    /// The signal types that a dashboard needs recorded for every customer.
    pub signal_types: Vec<String>,
    /// A picture's bytes, or the encoded settings of a broadcast's draft.
    pub data: Bytes,
    /// Whether a template is compiled as MJML.
    pub mjml: bool,
    /// The journey versions that send one of a template's earlier revisions.
    pub pins: Vec<TemplatePin>,
    /// The edits to templates that belong to a journey's draft.
    pub edited_emails: Vec<JourneyEmail>,
}

impl SavedText {
    /// A version's own pin. If that is withdrawn, a second one may follow for the text that the
    /// rollback gave it.
    pub fn pin(&self, journey: &str, version: u32) -> Option<&TemplatePin> {
        self.pins.iter().find(|pin| pin.version == version && pin.journey == journey)
    }

    /// The earlier revision of this template that belongs to a version of a journey.
    pub fn pinned_revision(&self, journey: &str, version: u32) -> Option<&Arc<SavedText>> {
        self.revision_of(self.pin(journey, version)?)
    }

    /// The earlier revision that a version sends instead of this template.
    pub fn sent_revision(&self, journey: &str, version: u32) -> Option<&Arc<SavedText>> {
        let mut sent = self.pins.iter().filter(|pin| !pin.withdrawn);
        self.revision_of(sent.find(|pin| pin.version == version && pin.journey == journey)?)
    }

    fn revision_of(&self, pin: &TemplatePin) -> Option<&Arc<SavedText>> {
        self.earlier.iter().find(|earlier| earlier.revision == pin.revision)
    }

    /// Each pin of a template, with the earlier revision that it keeps.
    pub fn pinned_revisions(&self) -> impl Iterator<Item = (&TemplatePin, &Arc<SavedText>)> {
        self.pins.iter().filter_map(|pin| Some((pin, self.revision_of(pin)?)))
    }

    /// The bytes of what its author wrote, without earlier revisions.
    pub fn written_bytes(&self) -> usize {
        let emails = self.edited_emails.iter().map(|email| email.template.len() + email.text.len());
        self.text.len() + self.tests.len() + emails.sum::<usize>()
    }
}

impl From<CatalogDraft> for SavedText {
    fn from(record: CatalogDraft) -> SavedText {
        let CatalogDraft {
            workspace,
            journey,
            text,
            tests,
            base_version,
            revision,
            at,
            actor,
            liquid,
            earlier,
            keep_earlier,
            signal_types,
            data,
            mjml,
            pins,
            edited_emails,
        } = record;
        SavedText {
            workspace,
            name: journey,
            text,
            tests,
            base_version,
            revision,
            at,
            actor,
            liquid,
            earlier: earlier.into_iter().map(SavedText::from).map(Arc::new).collect(),
            pins,
            edited_emails,
            keep_earlier,
            signal_types,
            data,
            mjml,
        }
    }
}

impl From<SavedText> for CatalogDraft {
    fn from(saved: SavedText) -> CatalogDraft {
        let SavedText {
            workspace,
            name,
            text,
            tests,
            base_version,
            revision,
            at,
            actor,
            liquid,
            earlier,
            keep_earlier,
            signal_types,
            data,
            mjml,
            pins,
            edited_emails,
        } = saved;
        CatalogDraft {
            workspace,
            journey: name,
            text,
            tests,
            base_version,
            revision,
            at,
            actor,
            liquid,
            earlier: earlier
                .into_iter()
                .map(Arc::unwrap_or_clone)
                .map(CatalogDraft::from)
                .collect(),
            pins,
            edited_emails,
            keep_earlier,
            signal_types,
            data,
            mjml,
        }
    }
}

impl CatalogDraft {
    /// The name of the stored text, whatever its kind.
    pub fn name(&self) -> &str {
        &self.journey
    }
}

impl DraftChange {
    /// Saves a text, or deletes it if `save` is `None`, provided that it has the revision
    /// `expected`.
    pub fn new(workspace: &str, name: &str, expected: u64, save: Option<SavedText>) -> DraftChange {
        DraftChange {
            workspace: workspace.to_owned(),
            journey: name.to_owned(),
            expected,
            save: save.map(CatalogDraft::from),
        }
    }

    /// The name of the text that is saved or deleted.
    pub fn name(&self) -> &str {
        &self.journey
    }
}
