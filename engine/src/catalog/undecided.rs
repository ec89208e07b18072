//! The hooks and endpoints that wait for an operator's decision, because a restore brought back a
//! definition that had since been replaced or deleted.
//!
//! Such a hook asks its senders to retry, and such an endpoint counts as disabled. Saving, deleting
//! or accepting the definition ends the wait.

use super::ClusterState;
use sojourn_proto::definition_kinds::DefinitionKind;
use sojourn_proto::v1::ChangedDefinition;

/// Whether an entry is about this definition.
pub fn matches_definition(
    entry: &ChangedDefinition,
    kind: DefinitionKind,
    workspace: &str,
    name: &str,
) -> bool {
    entry.kind == kind.restore_name() && entry.workspace == workspace && entry.name == name
}

/// Whether two entries are about the same definition.
pub fn is_same_definition(one: &ChangedDefinition, other: &ChangedDefinition) -> bool {
    one.kind == other.kind && one.workspace == other.workspace && one.name == other.name
}

impl ClusterState {
    /// The definitions that wait for a decision.
    pub fn definitions_awaiting_restore_decision(
        &self,
    ) -> impl Iterator<Item = &ChangedDefinition> {
        self.restored.iter().flat_map(|restore| &restore.changed).filter(|entry| entry.waiting)
    }

    pub fn awaits_restore_decision(
        &self,
        kind: DefinitionKind,
        workspace: &str,
        name: &str,
    ) -> bool {
        self.definitions_awaiting_restore_decision()
            .any(|entry| matches_definition(entry, kind, workspace, name))
    }

    /// Says that an endpoint is disabled, and what to do. Saving an undecided one unchanged could
    /// send data to a receiver that was removed on purpose.
    pub fn explain_disabled_endpoint(&self, workspace: &str, name: &str) -> String {
        if self.awaits_restore_decision(DefinitionKind::Endpoint, workspace, name) {
            return format!(
                "endpoint {name} was changed or deleted after the restored backup, and waits for a \
                 decision; see `sojourn cluster restored`"
            );
        }
        format!("endpoint {name} is disabled; enable it with `sojourn endpoint put {name}`")
    }

    /// Ends the wait of the definitions that the log entry at `index` has decided.
    pub(super) fn mark_restored_definitions_decided(
        &mut self,
        index: u64,
        is_decided: impl Fn(&ChangedDefinition) -> bool,
    ) {
        for entry in self.restored.iter_mut().flat_map(|one| &mut one.changed) {
            if entry.waiting && is_decided(entry) {
                entry.waiting = false;
                self.position = index;
            }
        }
    }
}

#[cfg(test)]
mod tests;
