//! Derives an execution's pending timers and actions from its state alone, without a definition or
//! clock.

use crate::data::time::Time;
use crate::executions::demand::ANSWER_WAIT_PLACE;
use crate::executions::execution::{Execution, FailedAction, PendingAction, Status, Timer};
use crate::executions::unaddressed::ADDRESS_WAIT_PLACE;
use crate::executions::withdrawal::MessageWithdrawalReason;
use crate::language::action_kind::Destination;
use crate::language::place::Place;
use std::cell::LazyCell;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect<'a> {
    /// A timer to fire when it is due.
    Timer(&'a Timer),
    /// A pending action. [`ready_actions`] lists those that can run now.
    Action(&'a PendingAction),
    /// Inputs are queued from a hold that has ended. Unless the journey itself is held, pass
    /// [`crate::executions::decide::ExecutionInput::Release`] until this effect disappears.
    Release,
}

/// All pending effects: timers by due time and then arming order, actions in order, and finally the
/// release. Failed actions are not included, because they wait for a manual retry or skip.
pub fn pending_effects(state: &Execution) -> Vec<Effect<'_>> {
    let mut timers: Vec<&Timer> = scheduled_timers(state).collect();
    timers.sort_by_key(|t| t.due);
    let mut effects: Vec<Effect<'_>> = timers.into_iter().map(Effect::Timer).collect();
    effects.extend(state.owed.iter().map(Effect::Action));
    if needs_queue_release(state) {
        effects.push(Effect::Release);
    }
    effects
}

/// Whether inputs are still queued from a hold that has ended.
pub fn needs_queue_release(state: &Execution) -> bool {
    state.status == Status::Active && state.has_queued_inputs()
}

/// The timers that the scheduler fires: those that wait neither for a hold to end nor for a history
/// import.
pub(crate) fn scheduled_timers(state: &Execution) -> impl Iterator<Item = &Timer> {
    state.timers.iter().filter(|t| !t.waits && t.replay_at.is_none())
}

/// The timer that the scheduler fires next. Ties go to the one that was armed first.
pub fn next_timer(state: &Execution) -> Option<&Timer> {
    scheduled_timers(state).min_by_key(|t| t.due)
}

/// The earliest of the timers that came due during a hold.
pub(crate) fn first_overdue_timer(state: &Execution) -> Option<&Timer> {
    state.timers.iter().filter(|t| t.waits).min_by_key(|t| t.due)
}

/// The first `wanted` timer that imported history left overdue and that was due by `until`. Fire it
/// with [`crate::executions::decide::Moment::replay`].
pub fn next_replay_timer(
    state: &Execution,
    until: Time,
    wanted: impl Fn(&Timer) -> bool,
) -> Option<&Timer> {
    state
        .timers
        .iter()
        .filter(|t| t.replay_at.is_some() && t.due <= until && wanted(t))
        .min_by_key(|t| t.due)
}

/// Among a customer's executions, the earliest timer that imported history left overdue and that
/// was due by `until`. Skips timers that are queued by a hold, which fire when it ends.
pub fn earliest_replay_timer<'a>(
    executions: impl Iterator<Item = &'a Execution>,
    until: Time,
) -> Option<(&'a Execution, &'a Timer)> {
    executions
        .filter_map(|e| Some((e, next_replay_timer(e, until, |timer| !timer.waits)?)))
        .min_by_key(|(_, timer)| timer.due)
}

/// When the scheduler's next timer is due.
pub fn next_due(state: &Execution) -> Option<Time> {
    next_timer(state).map(|t| t.due)
}

/// A timer input that the scheduler owes an execution.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WakeUp<'a> {
    pub due: Time,
    pub visit: u32,
    pub place: &'a str,
    pub round: u32,
}

/// The next timer or, if that comes first, the end of a wait for an address or for the answer to a
/// demand. Those waits also apply to an execution that has ended.
pub fn next_wake_up(state: &Execution) -> Option<WakeUp<'_>> {
    let timer = next_timer(state).map(|timer| WakeUp {
        due: timer.due,
        visit: timer.visit,
        place: &timer.place,
        round: timer.round,
    });
    let deadline = state.failed.iter().filter_map(FailedAction::address_deadline).min();
    let end_of_wait = |due, place| WakeUp { due, visit: 0, place, round: 0 };
    let address = deadline.map(|due| end_of_wait(due, ADDRESS_WAIT_PLACE));
    let answer = state.answer_deadline().map(|due| end_of_wait(due, ANSWER_WAIT_PLACE));
    timer.into_iter().chain(address).chain(answer).min_by_key(|wake_up| wake_up.due)
}

/// When [`next_wake_up`] is due.
pub fn next_wake_up_time(state: &Execution) -> Option<Time> {
    next_wake_up(state).map(|wake_up| wake_up.due)
}

/// The pending actions that can run now. Actions created together from one list, such as a stage's
/// `enter`, run in sequence. Different lists, rounds and visits are independent, so a failing
/// delivery blocks only the actions that the author put after it.
pub fn ready_actions(state: &Execution) -> impl Iterator<Item = &PendingAction> {
    state.owed.iter().filter(|owed| predecessors(state, owed).next().is_none())
}

/// The pending actions that must finish before `owed` starts.
pub(crate) fn predecessors<'a>(
    state: &'a Execution,
    owed: &'a PendingAction,
) -> impl Iterator<Item = &'a PendingAction> {
    let place = LazyCell::new(|| Place::parse(&owed.action.place));
    state.owed.iter().take_while(|o| o.number < owed.number).filter(move |before| {
        follows_in_action_list(before, owed, *place)
            || owed.action.undoes_tags_of(&before.action)
            || follows_passed_stage(state, before, owed)
    })
}

/// Whether `before` has yet to tell the same endpoint about a stage that catching up has passed.
/// Both were created at once, so they would otherwise race. A failed attempt holds up nothing.
fn follows_passed_stage(state: &Execution, before: &PendingAction, owed: &PendingAction) -> bool {
    before.action.kind.has_endpoint()
        && before.action.to == owed.action.to
        && before.next.is_none()
        && [MessageWithdrawalReason::Passed, MessageWithdrawalReason::Overtaken]
            .into_iter()
            .any(|mark| state.has_withdrawal_mark(before.number, mark))
}

/// Whether `owed`, at `place`, comes after `before` in the same action list and decision. A list's
/// actions have consecutive event numbers, but one that could not be rendered takes no number. The
/// gap between numbers is therefore at most the gap between list positions.
fn follows_in_action_list(before: &PendingAction, owed: &PendingAction, place: Place<'_>) -> bool {
    // Later actions do not wait for a person to complete a task.
    if before.action.kind.has_destination(Destination::Person) {
        return false;
    }
    // Don't wait for a postponed message, which may take days. `SendScreen` still keeps the
    // messages on its channel in order.
    if before.postponed.is_some() && before.action.kind.can_be_message() {
        return false;
    }
    let distance = owed.number.saturating_sub(before.number) as usize;
    // Compare event numbers first: that rules out most actions, which come from other decisions,
    // without parsing their places.
    let latest = place.action().and_then(|own| own.checked_sub(distance));
    latest.is_some_and(|latest| {
        let other = Place::parse(&before.action.place);
        other.with_item(None) == place.with_item(None)
            && other.action().is_some_and(|n| n <= latest)
    })
}
