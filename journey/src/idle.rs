//! The state of `idle` triggers: when a customer was last active in the current visit.
//!
//! Each trigger has one timer and one note, and activity replaces both, so the state does not grow.

use crate::compiled::{Compiled, Transition, Trigger};
use crate::event::EventKind;
use crate::execution::{Execution, VARIABLE_SINCE};
use crate::time::Time;
use crate::value::Value;
use crate::wait::Wait;
use std::collections::BTreeMap;

impl Transition {
    /// The signal types and the period of its trigger, if that is `idle`.
    pub(crate) fn idle(&self) -> Option<(&[String], &Wait)> {
        match &self.trigger {
            Trigger::Idle { kinds, period } => Some((kinds, period)),
            _ => None,
        }
    }

    /// Whether it has an `idle` trigger that names this signal type.
    pub(crate) fn is_restarted_by(&self, kind: &str) -> bool {
        self.idle()
            .is_some_and(|(kinds, _)| kinds.iter().any(|named| named == kind))
    }
}

impl Compiled {
    /// Whether an `idle` trigger in any stage names this signal type.
    pub(crate) fn counts_as_activity(&self, kind: &str) -> bool {
        let mut transitions = self.stages.iter().flat_map(|stage| &stage.transitions);
        transitions.any(|transition| transition.is_restarted_by(kind))
    }
}

/// The path of the note of the trigger at `place`.
pub(crate) fn note_path(place: &str) -> String {
    format!("{VARIABLE_SINCE}{place}")
}

/// The event that records activity at `time`. It counts as a change, so the signal's receipt is `recorded`.
pub(crate) fn note(place: &str, visit: u32, time: Time) -> EventKind {
    let fields = [
        ("visit".to_owned(), Value::Int(visit.into())),
        ("active_at".to_owned(), Value::Timestamp(time)),
    ];
    EventKind::Fact {
        path: note_path(place),
        value: Value::Map(BTreeMap::from(fields)),
        changed: true,
        occurred: Some(time),
    }
}

/// The time in a note, unless the note is from another visit.
pub(crate) fn noted(note: &Value, visit: u32) -> Option<Time> {
    let Value::Map(fields) = note else {
        return None;
    };
    match (fields.get("visit")?, fields.get("active_at")?) {
        (Value::Int(noted), Value::Timestamp(time)) if *noted == i64::from(visit) => Some(*time),
        _ => None,
    }
}

/// The time of the latest signal that restarted the trigger at `place` during this visit.
pub(crate) fn last_activity(state: &Execution, place: &str) -> Option<Time> {
    let note = state.facts.get(&note_path(place))?;
    // `repair-time` moves a fact's own time back, but not the times in its value.
    noted(&note.value, state.visit.number).map(|time| time.min(note.occurred))
}

/// The time from which the trigger at `place` counts.
pub(crate) fn since(state: &Execution, place: &str) -> Time {
    last_activity(state, place).unwrap_or(state.visit.began.at)
}
