//! After a hold ends, the signals and timers that waited are taken one at a time, in the order in
//! which they arrived.

use super::history::Replay;
use super::{DecisionBuilder, Moment};
use crate::customers::customer::Customer;
use crate::data::time::Time;
use crate::executions::event::EventKind;
use crate::executions::execution::{Execution, Timer, TimerKind};
use crate::executions::notes;
use crate::executions::owed::{first_overdue_timer, needs_queue_release, next_replay_timer};
use crate::language::compiled::CompiledJourney;

/// The state that an execution would reach if all its queued signals and timers were processed at
/// `now`.
pub fn state_after_backlog(
    compiled: &CompiledJourney,
    state: &Execution,
    customer: &Customer,
    now: Time,
) -> Execution {
    let mut deciding = DecisionBuilder::new(compiled, customer, state.clone(), Moment::now(now));
    for _ in 0..state.waiting.len() + state.timers.len() + usize::from(state.awaits_catch_up()) {
        if !needs_queue_release(&deciding.state) {
            break;
        }
        // Each release is a decision of its own, with its own event time.
        deciding.events.clear();
        deciding.occurred =
            first_overdue_timer(&deciding.state).map_or(now, |timer| timer.due.min(now));
        deciding.release_next_queued_input();
    }
    deciding.state
}

impl DecisionBuilder<'_> {
    /// Processes the first queued signal or timer. Once the queue is empty, re-evaluates the
    /// conditions.
    pub(super) fn release_next_queued_input(&mut self) {
        if self.is_ended_or_held() {
            return;
        }

        // The missed signals go first. `catch_up::decide_and_catch_up` offers them after this.
        if self.state.awaits_catch_up() {
            self.emit(notes::catch_up_event(false));
            match self.state.untested_result_origin() {
                Some(origin) => self.follow_untested_results(origin.occurred),
                None => self.reevaluate(),
            }
            return;
        }

        let now = self.at;
        let signal = self.state.waiting.first().cloned();
        let imported_at = signal
            .as_ref()
            .filter(|signal| signal.history)
            .map(|signal| Moment::for_signal(signal, now).occurred);
        let timer = self.first_waiting_timer(imported_at);
        let until = imported_at.filter(|_| timer.is_none()).unwrap_or(now);
        let replay = Replay { now, until, releasing: true };

        // Fire the timers that a history import left overdue only if inputs are queued. Otherwise
        // the import is still running, and will fire them itself.
        let overdue = next_replay_timer(&self.state, until, |_| self.state.has_queued_inputs());
        if let Some(overdue) = overdue.cloned() {
            self.replay_timer(&overdue, replay);
        } else if let Some(timer) = timer {
            self.fire(&timer);
        } else if let Some(signal) = signal {
            // The signal is processed now, but keeps its event time.
            self.occurred = Moment::for_signal(&signal, now).occurred;
            if signal.history {
                self.rewind_clock(self.occurred, replay);
            }
            self.emit(EventKind::SignalTaken);
            self.apply_signal(&signal, true);
        }

        if !self.state.is_ended() {
            self.reevaluate();
        }
    }

    /// The earliest timer that was queued during a hold and must fire before the first queued
    /// signal. If that signal was imported, the timer must also have been due by its event time,
    /// `imported_at`.
    fn first_waiting_timer(&self, imported_at: Option<Time>) -> Option<Timer> {
        let none = self.state.waiting.is_empty();
        let waiting = self.state.timers.iter();
        waiting
            .filter(|t| t.waits && t.replay_at.is_none() && (none || t.behind == 0))
            // A reminder lets every waiting signal go first, because one of them may move its date
            // or end the visit.
            .filter(|t| none || t.kind != TimerKind::Reminder)
            .filter(|t| !self.may_be_restarted(t))
            .filter(|t| imported_at.is_none_or(|at| t.due <= at))
            .min_by_key(|t| t.due)
            .cloned()
    }
}
