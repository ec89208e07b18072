//! Names the definitions that a restore sets back, and marks those that must wait for a decision.

use super::fingerprints::{self, FingerprintsByKind};
use crate::catalog::CatalogState;
use crate::catalog::undecided::is_same_definition;
use sojourn_proto::definition_kinds::DefinitionKind;
use sojourn_proto::v1::{ChangeSinceBackup, ChangedDefinition, RestoreInfo};

/// How many definitions are named, apart from those that wait. Every status response carries them.
const MAX_LISTED_DEFINITIONS: usize = 200;

/// Adds the definitions in which the restored catalog differs from the original's to `info`.
pub(super) fn record_changed_definitions(
    restored: &CatalogState,
    later: &FingerprintsByKind,
    info: &mut RestoreInfo,
) {
    let mut changed =
        fingerprints::changed_definitions(&fingerprints::from_catalog(restored), later);
    for entry in &mut changed {
        entry.waiting = needs_operator_decision(entry);
    }

    let (waiting, mut others): (Vec<_>, Vec<_>) = changed.into_iter().partition(|e| e.waiting);
    if let more @ 1.. = others.len().saturating_sub(MAX_LISTED_DEFINITIONS) {
        others.truncate(MAX_LISTED_DEFINITIONS);
        info.lost.push(format!("the later changes to {more} more definitions"));
    }
    info.changed = [waiting, others].concat();
}

/// Whether the backup's definition could take in or send out data that the later one would not.
fn needs_operator_decision(entry: &ChangedDefinition) -> bool {
    let Some(kind) = DefinitionKind::from_restore_name(&entry.kind) else {
        return false;
    };
    match kind {
        DefinitionKind::Endpoint => {
            matches!(entry.change(), ChangeSinceBackup::Changed | ChangeSinceBackup::Deleted)
        }
        // A deleted hook comes back with a URL that nobody has.
        DefinitionKind::Hook => entry.change() == ChangeSinceBackup::Changed,
        DefinitionKind::Workspace
        | DefinitionKind::Identity
        | DefinitionKind::Integration
        | DefinitionKind::ContactPolicy
        | DefinitionKind::Picture
        | DefinitionKind::Template
        | DefinitionKind::Audience
        | DefinitionKind::Paths
        | DefinitionKind::Journey
        | DefinitionKind::EventStream
        | DefinitionKind::Titles
        | DefinitionKind::Meanings
        | DefinitionKind::Dashboard
        | DefinitionKind::View
        | DefinitionKind::Alerts
        | DefinitionKind::JourneyDraft
        | DefinitionKind::PathsDraft
        | DefinitionKind::BroadcastDraft
        | DefinitionKind::DashboardSchedule
        | DefinitionKind::PrivacySetting
        | DefinitionKind::Secret
        | DefinitionKind::EmailSettings
        | DefinitionKind::NamedRelay
        | DefinitionKind::LoginPolicy
        | DefinitionKind::LoginProvider
        | DefinitionKind::Profile => false,
    }
}

/// Keeps the definitions waiting that were still undecided in the source, which had itself been
/// restored.
pub fn carry_over_undecided_definitions(earlier: &RestoreInfo, info: &mut RestoreInfo) {
    for entry in earlier.changed.iter().filter(|entry| entry.waiting) {
        if !info.changed.iter().any(|known| is_same_definition(known, entry)) {
            info.changed.push(entry.clone());
        }
    }
}
