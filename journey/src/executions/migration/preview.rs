//! Predicts the effect of a migration on one execution.

use super::{BackfilledValues, MigrationVersions};
use crate::customers::contact::message::action_at;
use crate::customers::customer::Customer;
use crate::executions::catch_up::RecalledHistory;
use crate::executions::decide::{Moment, Refusal, simulate_migration};
use crate::executions::event::{Action, Event, EventKind};
use crate::executions::execution::Execution;
use crate::language::action_kind::Destination;
use crate::language::compiled::{CompiledJourney, Deadline};
use crate::language::place::{Part, Place};

/// What a migration does to a timer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TimerFate {
    /// The timer keeps its due time.
    Kept,
    Rescheduled,
    Added,
    /// The timer is new, but cannot be armed until a missing value arrives.
    Unscheduled,
    Dropped,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TimerChange {
    /// The timer's place in the new version or, if it is dropped, in the old one.
    pub place: String,
    pub fate: TimerFate,
}

/// The effect of a migration, including that of catching up and of the timers that would be due
/// immediately.
#[derive(Clone, Debug, PartialEq)]
pub struct Preview {
    /// The pending and new timers.
    pub timers: Vec<TimerChange>,
    /// Whether the execution would change stage or end.
    pub moves: bool,
    /// The actions that would run.
    pub actions: Vec<Action>,
    /// Whether the execution would use signals that it has missed, at once or after its hold.
    pub catches_up: bool,
}

impl Preview {
    /// Summarises the predicted events, which lead to the state `after`.
    pub(crate) fn new(
        compiled: &CompiledJourney,
        timers: Vec<TimerChange>,
        catches_up: bool,
        events: Vec<Event>,
        after: &Execution,
    ) -> Preview {
        let mut preview = Preview { timers, moves: false, actions: Vec::new(), catches_up };
        for event in events {
            match event.what {
                EventKind::Moved { .. } | EventKind::Ended { .. } => preview.moves = true,
                EventKind::Action(action)
                    if !is_withdrawn(compiled, after, event.number, &action) =>
                {
                    preview.actions.push(action);
                }
                _ => {}
            }
        }
        preview
    }
}

/// Whether an action is certain to be withdrawn. For a webhook, a call or an email to a fixed
/// address, that depends on the recipient, so the plan assumes that they run.
fn is_withdrawn(
    compiled: &CompiledJourney,
    state: &Execution,
    number: u64,
    action: &Action,
) -> bool {
    action_at(compiled, &action.place).is_some_and(|defined| {
        let options = &defined.options;
        let has_fixed_address = defined.to.as_ref().is_some_and(|to| to.is_plain());
        defined.kind.has_destination(Destination::Relay)
            && !options.internal.unwrap_or(has_fixed_address)
            && state.message_withdrawal_reason(number, options).is_some()
    })
}

/// Predicts a migration without changing anything. `history` is needed only if the migration
/// [extends reordering](MigrationVersions::extends_reordering).
///
/// # Errors
/// The execution cannot be migrated.
pub fn preview(
    versions: MigrationVersions<'_>,
    state: &Execution,
    customer: &Customer,
    filled: &BackfilledValues,
    history: Option<RecalledHistory>,
    moment: Moment,
) -> Result<Preview, Refusal> {
    simulate_migration(versions, state, customer, filled, history, moment)
}

/// Describes the timer at a place, such as ``after 14d, to `lost` ``.
pub fn describe_timer(compiled: &CompiledJourney, place: &str) -> Option<String> {
    let target = |to: Option<usize>| match to.and_then(|to| compiled.stages.get(to)) {
        Some(stage) => format!(", to `{}`", stage.name),
        None => String::new(),
    };
    let deadline = |name: &str, found: &Deadline| {
        format!("{name} after {}{}", found.after.source, target(found.to))
    };
    let place = Place::parse(place);
    let stage = || super::stage_named(compiled, place.stage?);
    Some(match place.part {
        Part::Deadline(n) if place.stage.is_none() => {
            deadline("journey deadline", compiled.deadlines.get(n)?)
        }
        Part::Deadline(n) => deadline("deadline", stage()?.deadlines.get(n)?),
        Part::Transition(n) => {
            let found = stage()?.transitions.get(n)?;
            crate::language::graph::describe_trigger(found) + &target(found.to)
        }
        Part::Repeat(n) => format!("repeat every {}", stage()?.repeats.get(n)?.every.source),
        Part::Remind(n) => format!("reminder {}", stage()?.reminders.get(n)?.describe()),
        Part::StalledAfter => format!("stalled after {}", stage()?.stalled_after.as_ref()?.source),
        _ => return None,
    })
}
