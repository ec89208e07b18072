//! Reports what is still paused after a restore, so that nothing is forgotten.

use super::problems::Kind;
use sojourn_engine::catalog::view::journey_state_from_proto;
use sojourn_engine::catalog::{CatalogState, batches};
use sojourn_journey::customers::plan::JourneyState;
use sojourn_proto::v1::{
    BatchState, BroadcastState, ChangeSinceBackup, ChangedDefinition, HealthProblem,
};

pub(super) fn paused_notices(state: &CatalogState) -> Vec<HealthProblem> {
    let Some(restored) = &state.restored_consent else {
        return Vec::new();
    };

    let mut found = Vec::new();
    let mut add = |noun: &str, name: &str, workspace: &str, note: &str, verb: &str| {
        if state.workspaces.get(workspace).is_none_or(|w| w.deleted_at.is_none()) {
            let colon = if note.is_empty() { "" } else { ": " };
            let text = format!("{noun} {name} in workspace {workspace} is not active{colon}{note}");
            let command = format!("`sojourn {noun} {verb} {name} --workspace {workspace}`");
            let advice =
                format!("to continue, repeat any edits made after the backup, then run {command}");
            found.push(Kind::PausedAfterRestore.notice(text, advice));
        }
    };

    for one in state.broadcasts.all() {
        if one.state() == BroadcastState::Paused && one.created_at.max(one.resumed_at) < restored.at
        {
            add("broadcast", &one.name, &one.workspace, &one.note, "resume");
        }
    }

    for one in state.batches.in_state(BatchState::Paused) {
        if one.created_at < restored.at
            && batches::enrolment(one).is_none_or(|e| e.broadcast.is_empty())
        {
            add("batch", &one.number.to_string(), &one.workspace, &one.note, "resume");
        }
    }

    let is_resending = state.cluster.is_suspended() || state.is_held_after_restore();
    for one in state.journeys.values().filter(|journey| !journey.deleted) {
        if one.entries_wait && (is_resending || one.state_position <= restored.catalog_start) {
            add("journey", &one.journey, &one.workspace, "", "activate");
        } else if is_resending && journey_state_from_proto(one.state) != JourneyState::Active {
            let note = "it refuses entries, including resent ones";
            add("journey", &one.journey, &one.workspace, note, "activate");
        }
    }

    for one in state.event_streams.all() {
        if one.paused && one.revision <= restored.catalog_start {
            add("stream", &one.name, &one.workspace, "", "resume");
        }
    }

    if state.cluster.overdue_hold().is_some() {
        found.push(Kind::PausedAfterRestore.notice(
            "the messages that fell due before the restored cluster began are held",
            "have your applications resend their signals, then run `sojourn cluster release`",
        ));
    }
    found.extend(
        state.cluster.definitions_awaiting_restore_decision().map(changed_since_backup_notice),
    );
    found
}

fn changed_since_backup_notice(definition: &ChangedDefinition) -> HealthProblem {
    let ChangedDefinition { kind, workspace, name, .. } = definition;
    let (what, remedy) = match definition.change() {
        ChangeSinceBackup::Deleted => ("deleted", "delete"),
        _ => ("changed", "put"),
    };

    let text = format!(
        "{kind} {name} in workspace {workspace} waits for a decision, because it was {what} after \
         the backup"
    );
    let advice = format!(
        "repeat the change with `sojourn {kind} {remedy}`, or use the backup's version with \
         `sojourn cluster accept-restored --{kind} {name} --workspace {workspace}`"
    );
    Kind::PausedAfterRestore.notice(text, advice)
}
