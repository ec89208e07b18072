//! Works out when a timer would have fired if every signal had arrived as it occurred. The timer
//! itself still counts from arrival, but the visit that it starts catches up from this time.

use super::precision::latest_possible_event_time;
use crate::customers::customer::Customer;
use crate::data::time::{Span, Time};
use crate::executions::execution::{Execution, Timer, TimerKind};
use crate::executions::migration::stage_named;
use crate::language::compiled::{CompiledJourney, Trigger};
use crate::language::expr::Scope;
use crate::language::wait::Wait;

/// A timer's event time; `None` for a kind of timer that starts no visit.
pub(crate) fn timer_event_time(
    compiled: &CompiledJourney,
    state: &Execution,
    customer: &Customer,
    timer: &Timer,
) -> Option<Time> {
    if matches!(timer.kind, TimerKind::Repeat | TimerKind::Reminder | TimerKind::Stalled) {
        return None;
    }

    let run_start = latest_possible_event_time(compiled, state.started);
    let visit_start = latest_possible_event_time(compiled, state.visit.began).max(run_start);
    let (start, armed) = if timer.kind == TimerKind::JourneyDeadline {
        (run_start, state.started.at)
    } else {
        (visit_start, state.visit.began.at)
    };

    let scope = Scope { signal: None, customer, execution: Some(state), now: start };
    let due = wait_counted_from_start(compiled, state, timer).map_or(timer.due, |wait| {
        // A wait that read the visit's first signal cannot be computed again.
        let shifted = timer.due.plus(Span(-armed.since(start).0));
        let is_reproducible = wait.due(armed, &compiled.base, &scope) == Ok(timer.due);
        wait.due(start, &compiled.base, &scope).ok().filter(|_| is_reproducible).unwrap_or(shifted)
    });
    Some(due.min(timer.due).max(visit_start))
}

/// The timer's wait, if it counts from the start of the visit or the execution.
fn wait_counted_from_start<'a>(
    compiled: &'a CompiledJourney,
    state: &Execution,
    timer: &Timer,
) -> Option<&'a Wait> {
    let stage = stage_named(compiled, &state.visit.stage)?;
    let mut deadlines = compiled.deadlines.iter().chain(&stage.deadlines);
    if let Some(deadline) = deadlines.find(|deadline| deadline.place == timer.place) {
        return Some(&deadline.after);
    }

    match &stage.transitions.iter().find(|way| way.place == timer.place)?.trigger {
        Trigger::After(wait) | Trigger::Absent { after: None, within: wait, .. } => Some(wait),
        Trigger::Idle { period, .. } if state.last_activity(&timer.place).is_none() => Some(period),
        _ => None,
    }
}
