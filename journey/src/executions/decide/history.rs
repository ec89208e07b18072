//! Processes imported history. The clock is set back to the signal's event time, and every action
//! is skipped.
//!
//! A timer that history arms with a due time in the past is a *replay timer*
//! ([`Timer::replay_at`]). The scheduler leaves it alone. The caller fires it with
//! [`super::Moment::replay`], before the customer's next signal or after their last one.

use super::render::status_path;
use super::{AttemptResult, DecisionBuilder};
use crate::data::reason::SkipReason;
use crate::data::signal::Signal;
use crate::data::time::Time;
use crate::data::value::Value;
use crate::executions::event::{ActionOutcome, EventKind};
use crate::executions::execution::Timer;
use crate::executions::notes;
use crate::language::compiled::Transition;
use crate::language::place::Part;
use crate::limits;

/// The state of a decision that processes imported history.
#[derive(Clone, Copy)]
pub(super) struct Replay {
    /// The real current time. New timers that are due by then become replay timers.
    pub now: Time,
    /// How far the import has got: no more signals will arrive from before this time.
    pub until: Time,
    /// Whether the imported input is being released after a hold. The import may have ended by now
    /// and would never fire new overdue timers, so they join the hold's queue instead.
    pub releasing: bool,
}

impl DecisionBuilder<'_> {
    /// Sets the decision's clock to `time`, but no earlier than the start of the current visit.
    pub(super) fn rewind_clock(&mut self, time: Time, replay: Replay) {
        self.replay = Some(replay);
        self.occurred = time;
        self.at = time.max(self.state.visit.began.at);
    }

    /// Turns a new timer into a replay timer if history arms it and it is already overdue.
    pub(super) fn mark_overdue(&self, timer: Timer) -> Timer {
        match self.replay {
            Some(replay) if timer.due <= replay.now => {
                Timer { replay_at: Some(timer.due.max(self.at)), waits: replay.releasing, ..timer }
            }
            _ => timer,
        }
    }

    /// Fires a timer that imported history left overdue, with the clock set back to its due time.
    pub(super) fn replay_timer(&mut self, timer: &Timer, replay: Replay) {
        let began = self.state.visit.began.at;
        if self.state.visit.number < limits::MAX_IMPORTED_VISITS {
            self.rewind_clock(timer.replay_at.unwrap_or(timer.due).max(began), replay);
            self.fire(timer);
            self.restart_after_replayed_timer(timer, replay.until);
            return;
        }

        // Reaching the visit limit suggests a loop of timed transitions. Skip ahead to
        // `replay.until`, as after a long outage.
        self.rewind_clock(replay.until.max(began), replay);
        let message = format!(
            "the history import reached {} visits, so it skipped the rest of the overdue timers; check the stage",
            limits::MAX_IMPORTED_VISITS
        );
        self.raise_incident(Part::History.place_in(None), message);

        if timer.due > began {
            self.fire(timer);
        } else {
            // The timer has no delay, so firing it could loop forever. Remove it without taking its
            // transition.
            self.emit(EventKind::TimerFired {
                visit: timer.visit,
                place: timer.place.clone(),
                round: timer.round,
            });
        }
    }

    /// Whether the input is an imported signal that happened before this execution started.
    pub(super) fn is_before_start(&self) -> bool {
        self.replay.is_some() && self.occurred < self.state.started.occurred
    }

    /// Records that imported history has changed the customer. A later row may change them again,
    /// so conditions are not evaluated until the import sends `TurnInput::Wake` or a live
    /// input arrives.
    pub(super) fn set_wake_marker(&mut self) {
        let is_concerned =
            self.compiled.wakes_on_customer || self.changed || self.state.awaits_wake();
        if is_concerned {
            self.emit(notes::wake_event(true));
        }
    }

    /// Clears the marker set by `set_wake_marker`, if the input is live. Returns whether it was
    /// set; the caller must then evaluate the conditions.
    pub(super) fn take_wake_marker(&mut self) -> bool {
        let wakes = self.replay.is_none() && self.state.awaits_wake();
        if wakes {
            self.emit(notes::wake_event(false));
        }
        wakes
    }

    /// Refuses an imported signal that happened before this execution started. Returns whether it
    /// did.
    pub(super) fn refuse_if_before_start(&mut self, signal: &Signal) -> bool {
        let started = self.state.started.occurred;
        if !self.is_before_start() {
            return false;
        }
        self.emit(EventKind::Refused {
            kind: signal.kind.clone(),
            reason: format!(
                "history import: the signal is older than this run, which started at {started}"
            )
            .into(),
        });
        true
    }

    /// Settles every action of this decision as skipped, and follows the transitions that wait for
    /// those results.
    pub(super) fn skip_actions(&mut self) {
        let first = self.events.first().map_or(u64::MAX, |event| event.number);
        let mut results = 0;
        while let Some(owed) = self.state.owed.iter().find(|o| o.number >= first) {
            let action = owed.number;
            let reason = SkipReason::history_import();
            // Stop reacting to results at the limit, or a journey that repeats an action until it
            // succeeds would loop forever.
            if owed.action.awaited.is_none() || results >= limits::MAX_CONSECUTIVE_MOVES {
                self.emit(EventKind::Settled {
                    action,
                    attempt: 1,
                    outcome: ActionOutcome::Skipped { reason },
                });
                continue;
            }
            results += 1;
            self.handle_action_result(action, 1, AttemptResult::Skipped { reason });
            // Move now, even if signals are queued. Otherwise a queued live signal would trigger
            // the move, and its actions would really be sent.
            if self.needs_reevaluation && !self.state.is_ended() {
                self.take_automatic_transitions(None);
            }
        }
    }

    /// Raises an incident if the current stage waits for the result of a skipped action. Leaving
    /// the stage clears it.
    pub(super) fn report_missing_result(&mut self) {
        if self.state.is_ended() || self.state.incident.is_some() {
            return;
        }
        let transitions = self.stage().map_or(&[][..], |stage| &stage.transitions);
        for transition in transitions {
            if let Some(name) = self.missing_result(transition) {
                let message = format!(
                    "waits for the result of action `{name}`, which the history import skipped; move the execution \
                     with `sojourn execution override`, or clear this incident"
                );
                self.raise_incident(&transition.place, message);
                return;
            }
        }
    }

    /// The name of an action whose result the transition needs and will never get.
    fn missing_result<'t>(&self, transition: &'t Transition) -> Option<&'t str> {
        let mut names =
            transition.when.iter().flat_map(|when| when.builtins()).filter_map(|path| {
                match path.0.as_slice() {
                    [root, name, ..] if root == "action" => Some(name.as_str()),
                    _ => None,
                }
            });
        names.find(|name| {
            let status = self.state.facts.get(&status_path(name)).map(|f| &f.value);
            let mut owed = self.state.owed.iter();
            matches!(status, Some(Value::String(s)) if s == "skipped" || s == "pending")
                && !owed.any(|o| o.action.awaited.as_deref() == Some(*name))
        })
    }
}
