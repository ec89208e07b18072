//! Remembers what `sojourn apply` last saved and who last changed each definition, so that it can
//! report drift.
//!
//! A record is named `KIND/NAME`, as in `client/cli/src/apply/fingerprints.rs`. Its text is the
//! fingerprint, which only that command interprets. Only records with a fingerprint outlive their
//! definition.

use super::CatalogState;
use crate::catalog::workspaces::with_defaults;
use sojourn_journey::feature::Feature;
use sojourn_proto::stored::catalog_change::Change;
use sojourn_proto::stored::{self, CatalogDraft, paths_change, workspace_change};
use sojourn_proto::workspace_settings::{Setting, SettingManagementScope};

/// A definition's updated drift record, and whether the definition still exists after the change.
pub(super) struct DefinitionEdit {
    record: CatalogDraft,
    exists: bool,
}

impl CatalogState {
    fn applied_record(&self, workspace: &str, id: String) -> CatalogDraft {
        match self.applied.get(workspace, &id) {
            Some(record) => CatalogDraft::clone(record),
            None => {
                CatalogDraft { workspace: workspace.to_owned(), journey: id, ..Default::default() }
            }
        }
    }

    pub(super) fn record_applied(&mut self, change: stored::AppliedChange) {
        for (id, text) in change.fingerprints {
            let exists = !text.is_empty();
            let record = CatalogDraft { text, ..self.applied_record(&change.workspace, id) };
            self.record_definition_edits([DefinitionEdit { record, exists }]);
        }
    }

    pub(super) fn record_definition_edits(
        &mut self,
        edits: impl IntoIterator<Item = DefinitionEdit>,
    ) {
        for DefinitionEdit { record, exists } in edits {
            if exists || !record.text.is_empty() {
                self.applied.put(record)
            } else {
                self.applied.remove(&(record.workspace, record.journey))
            }
        }
    }

    /// The definitions that a change is about to save or delete.
    pub(super) fn definition_edits_in(&self, entry: &stored::CatalogChange) -> Vec<DefinitionEdit> {
        let is_on = Feature::Drift.is_available_at(self.cluster.level);
        let Some(change) = entry.change.as_ref().filter(|_| is_on) else {
            return Vec::new();
        };

        let edit = |workspace: &str, kind: &str, name: &str, exists: bool| {
            let mut record = self.applied_record(workspace, format!("{kind}/{name}"));
            record.actor = entry.actor.clone();
            record.at = entry.at;
            DefinitionEdit { record, exists }
        };
        let text = |kind: &str, name: &str, c: &stored::DraftChange| {
            edit(&c.workspace, kind, name, c.save.is_some())
        };

        vec![match change {
            Change::Template(c) => text("template", &c.journey.to_lowercase(), c),
            Change::Picture(c) => text("picture", &c.journey, c),
            Change::Audience(c) => text("audience", &c.journey, c),
            Change::Dashboard(c) => text("dashboard", &c.journey, c),
            Change::Integration(c) => text("integration", &c.journey, c),
            Change::ContactPolicy(c) => text("contact", "", c),
            Change::Publish(c) => edit(&c.workspace, "journey", &c.journey, true),
            Change::State(c) if c.deleted && c.version == 0 => {
                edit(&c.workspace, "journey", &c.journey, false)
            }
            Change::PutEndpoint(c) => edit(&c.workspace, "endpoint", &c.name, true),
            Change::DeleteEndpoint(c) => edit(&c.workspace, "endpoint", &c.name, false),
            Change::Hook(c) => edit(&c.workspace, "hook", &c.name, c.save.is_some()),
            Change::EventStream(c) => edit(&c.workspace, "stream", &c.name, c.save.is_some()),
            Change::View(c) => edit(&c.workspace, "views", &c.name, c.save.is_some()),
            Change::Identity(c) => edit(&c.workspace, "identity", "", true),
            Change::Alerts(c) if c.settings.is_some() => edit(&c.workspace, "alerts", "", true),
            Change::Paths(c) => match c.change {
                Some(paths_change::Change::Publish(_)) => {
                    edit(&c.workspace, "paths", &c.name, true)
                }
                Some(paths_change::Change::Delete(_)) => {
                    edit(&c.workspace, "paths", &c.name, false)
                }
                Some(paths_change::Change::Active(_)) | None => return Vec::new(),
            },
            Change::Titles(c) => {
                return c
                    .titles
                    .iter()
                    .map(|t| edit(&t.workspace, "titles", &t.r#type, !t.title.is_empty()))
                    .collect();
            }
            Change::Workspace(c) if c.kind() != workspace_change::Kind::Erased => {
                let new = c.workspace.clone().unwrap_or_default();
                let old = self
                    .workspaces
                    .get(&new.name)
                    .cloned()
                    .unwrap_or_else(|| with_defaults(&new.name));
                return Setting::all_in_workspace_file()
                    .filter(|setting| setting.scope() == SettingManagementScope::FileWithEditor)
                    .filter(|setting| setting.differs(&old, &new))
                    .map(|setting| edit(&new.name, "workspace", setting.key(), true))
                    .collect();
            }
            _ => return Vec::new(),
        }]
    }
}
