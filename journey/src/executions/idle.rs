//! The state of `idle` triggers. Each has one timer, and a [note](crate::executions::notes) of the
//! last activity, from which that timer counts.

use crate::data::time::Time;
use crate::executions::execution::Execution;
use crate::language::compiled::{CompiledJourney, Transition, Trigger};
use crate::language::wait::Wait;

impl Transition {
    /// The signal types and period of the transition's `idle` trigger, if it has one.
    pub(crate) fn idle(&self) -> Option<(&[String], &Wait)> {
        match &self.trigger {
            Trigger::Idle { kinds, period } => Some((kinds, period)),
            _ => None,
        }
    }

    /// Whether the transition has an `idle` trigger that names this signal type.
    pub(crate) fn is_restarted_by(&self, kind: &str) -> bool {
        self.idle().is_some_and(|(kinds, _)| kinds.iter().any(|named| named == kind))
    }
}

impl CompiledJourney {
    /// Whether an `idle` trigger in any stage names this signal type.
    pub(crate) fn counts_as_activity(&self, kind: &str) -> bool {
        self.stages
            .iter()
            .flat_map(|stage| &stage.transitions)
            .any(|transition| transition.is_restarted_by(kind))
    }
}

/// When the current period of the `idle` trigger at `place` began: at the last activity, or else
/// the start of the visit.
pub(crate) fn period_start(state: &Execution, place: &str) -> Time {
    state.last_activity(place).unwrap_or(state.visit.began.at)
}

/// The due time of a trigger's timer, if imported history left the timer overdue and it has yet to
/// be replayed.
pub(crate) fn overdue_since(state: &Execution, way: &Transition) -> Option<Time> {
    let timer = state.timers.iter().find(|timer| timer.place == way.place)?;
    timer.replay_at.and(Some(timer.due))
}
