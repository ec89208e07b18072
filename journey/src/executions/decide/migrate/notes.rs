//! Carries the [`Progress`] of reminders, and of `all` and `idle` triggers, over to the new
//! version.

use crate::executions::execution::Execution;
use crate::executions::migration::counterparts::keeps_progress;
use crate::executions::migration::{MigrationVersions, MovedNote, counterparts};
use crate::executions::notes::Progress;

/// The progress to keep. Every stage is checked, because the record of sent reminders outlives a
/// visit.
pub(super) fn migrate_notes(versions: MigrationVersions<'_>, before: &Execution) -> Vec<MovedNote> {
    let note = |place: &str| before.progress(place);
    let mut notes: Vec<MovedNote> = Vec::new();
    let mut keep = |from: &str, to: &str, progress: Progress| {
        // Two old stages may map to the same new stage. Keep the first progress found; the current
        // stage is checked first.
        if notes.iter().all(|note| note.to != to) {
            notes.push(progress.to_moved_note(from, to));
        }
    };

    let stages = || versions.old.stages.iter();
    let current = stages().filter(|stage| stage.name == before.visit.stage);
    for old in current.chain(stages().filter(|stage| stage.name != before.visit.stage)) {
        let Some(new) = versions.counterpart(&old.name) else {
            continue;
        };

        if old.reminders.iter().any(|r| note(&r.place).is_some()) {
            for (old, new) in counterparts::pair_reminders(&old.reminders, &new.reminders) {
                if let Some(old) = old
                    && let Some(Progress::Reminded(date, sent)) = note(&old.place)
                {
                    let renumber = |round| counterparts::map_round(old, new, round);
                    let sent = sent.into_iter().filter_map(renumber).collect();
                    keep(&old.place, &new.place, Progress::Reminded(date, sent));
                }
            }
        }

        let has_notes = || old.transitions.iter().any(|t| note(&t.place).is_some());
        if old.name == before.visit.stage && has_notes() {
            for (old, new) in versions.pair_transitions(&old.transitions, &new.transitions) {
                if let Some(old) = old.filter(|old| keeps_progress(old, new))
                    && let Some(progress) = note(&old.place)
                {
                    keep(&old.place, &new.place, progress);
                }
            }
        }
    }

    notes
}
