//! Converts migrations, their events, and the origin of actions that were carried over.

use super::event::{
    action_from_proto, action_to_proto, author_from_proto, author_to_proto, timer_from_proto,
    timer_to_proto,
};
use super::value::{value_from_proto, value_to_proto};
use super::{Unreadable, require_field};
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::execution::RecentSignal;
use sojourn_journey::executions::migration::{ActionOrigin, Migration, MigrationEvent, MovedNote};
use sojourn_proto::v1::event::migrated as wire;
use sojourn_proto::{stored, v1};

pub fn migration_from_proto(migration: &v1::Migration) -> Migration {
    Migration {
        from: migration.from_version,
        to: migration.to_version,
        stages: migration.stages.clone(),
        recompute: migration.recompute_timers,
        share: migration.share,
    }
}

pub(super) fn pattern_to_proto((place, seen): (&String, &Vec<RecentSignal>)) -> wire::Pattern {
    wire::Pattern {
        place: place.clone(),
        steps: seen.iter().map(|signal| signal.step).collect(),
        times: seen.iter().map(|signal| signal.at.0).collect(),
    }
}

pub(super) fn pattern_from_proto(pattern: wire::Pattern) -> (String, Vec<RecentSignal>) {
    let seen = pattern
        .steps
        .into_iter()
        .zip(pattern.times)
        .map(|(step, at)| RecentSignal { step, at: Time(at) });
    (pattern.place, seen.collect())
}

pub(super) fn migrated_to_proto(event: &MigrationEvent) -> v1::event::Migrated {
    let action = |(number, action): (&u64, _)| wire::Redefined {
        number: *number,
        action: Some(action_to_proto(action)),
    };
    let note = |note: &MovedNote| wire::Note {
        from: note.from.clone(),
        to: note.to.clone(),
        value: Some(value_to_proto(&note.value)),
    };
    v1::event::Migrated {
        from_version: event.from_version,
        version: event.version,
        from_stage: event.from_stage.clone(),
        stage: event.stage.clone(),
        by: Some(author_to_proto(&event.by)),
        timers: event.timers.iter().map(timer_to_proto).collect(),
        patterns: event.patterns.iter().map(pattern_to_proto).collect(),
        stages: event.stages.clone(),
        repeats: event.repeats.clone(),
        actions: event.actions.iter().map(action).collect(),
        notes: event.notes.iter().map(note).collect(),
        overdue: event.overdue,
        stalled: event.stalled,
    }
}

pub(super) fn migrated_from_proto(
    event: v1::event::Migrated,
) -> Result<MigrationEvent, Unreadable> {
    let action = |changed: wire::Redefined| -> Result<_, Unreadable> {
        Ok((
            changed.number,
            action_from_proto(require_field(changed.action, "a redefined action")?)?,
        ))
    };
    let note = |note: wire::Note| -> Result<MovedNote, Unreadable> {
        Ok(MovedNote {
            from: note.from,
            to: note.to,
            value: value_from_proto(require_field(note.value, "the value of a note")?)?,
        })
    };

    Ok(MigrationEvent {
        from_version: event.from_version,
        version: event.version,
        from_stage: event.from_stage,
        stage: event.stage,
        by: author_from_proto(require_field(event.by, "the author of a migration")?),
        timers: event.timers.into_iter().map(timer_from_proto).collect::<Result<_, _>>()?,
        patterns: event.patterns.into_iter().map(pattern_from_proto).collect(),
        stages: event.stages,
        repeats: event.repeats,
        actions: event.actions.into_iter().map(action).collect::<Result<_, _>>()?,
        notes: event.notes.into_iter().map(note).collect::<Result<_, _>>()?,
        overdue: event.overdue,
        stalled: event.stalled,
    })
}

pub(super) fn action_origin_to_proto(carried: &ActionOrigin) -> stored::Carried {
    stored::Carried {
        version: carried.version,
        visit: carried.visit,
        stage: carried.stage.clone(),
        reminder: carried.reminder.clone(),
        stages: carried.stages.clone(),
    }
}

pub(super) fn action_origin_from_proto(carried: stored::Carried) -> Box<ActionOrigin> {
    Box::new(ActionOrigin {
        version: carried.version,
        visit: carried.visit,
        stage: carried.stage,
        reminder: carried.reminder,
        stages: carried.stages,
    })
}
