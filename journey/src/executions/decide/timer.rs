//! Fires timers. A timer is ignored if it belongs to an earlier visit, has been re-armed or is not
//! due yet.

use super::moves::MoveContext;
use super::{DecisionBuilder, EvaluationFailed};
use crate::customers::waiting::is_answered;
use crate::data::time::Time;
use crate::executions::event::{Cause, EventKind};
use crate::executions::execution::{Status, Timer, TimerKind};
use crate::executions::migration::pins;
use crate::executions::notes;
use crate::executions::satisfied::STAYED_AWAY;
use crate::feature::Feature;
use crate::language::compiled::{Repeat, Stage, Trigger};
use crate::language::expr::Miss;
use crate::language::wait::Wait;
use crate::limits;

impl DecisionBuilder<'_> {
    pub(super) fn timer(&mut self, visit: u32, place: &str, round: u32) {
        if self.state.is_ended() {
            return;
        }

        let same = |t: &&Timer| t.visit == visit && t.round == round && t.place == place;
        let Some(timer) = self.state.timers.iter().find(same).cloned() else {
            return;
        };
        let stale = visit != 0 && visit != self.state.visit.number;
        // Timers that a history import left overdue (`replay_at`) fire only during a replay, and
        // ordinary timers only outside one.
        let foreign = timer.replay_at.is_some() != self.replay.is_some();
        if stale || foreign || timer.waits || self.at < timer.due {
            return;
        }

        if self.must_wait() {
            self.emit(EventKind::TimerWaits { visit, place: timer.place, round });
            return;
        }
        match self.replay {
            Some(replay) => self.replay_timer(&timer, replay),
            None => {
                let first = self.state.next;
                self.fire(&timer);
                if self.state.owed.iter().any(|owed| owed.number >= first)
                    && is_answered(self.compiled, self.customer, &self.state)
                {
                    self.emit(notes::answered(first));
                }
            }
        }
    }

    pub(super) fn fire(&mut self, timer: &Timer) {
        let Timer { visit, place, round, .. } = timer;
        if self.replay.is_none() && self.state.awaits_wake() {
            // An import has changed the customer. Evaluate the conditions first, because the new
            // values may end the visit or move this timer.
            self.try_conditions();
            if !self.state.timers.contains(timer) {
                return;
            }
        }

        let mut ways = self.stage().into_iter().flat_map(|s| &s.transitions);
        if ways.any(|way| way.place == *place && self.wait_from_activity(way)) {
            return;
        }

        self.changed = false;
        self.by_timer = true;
        self.trace = None;
        self.emit(EventKind::TimerFired { visit: *visit, place: place.clone(), round: *round });
        match timer.kind {
            TimerKind::Absent | TimerKind::Delay => self.open_by_time(timer),
            TimerKind::Repeat => self.repeat(timer),
            TimerKind::Reminder => self.remind(timer),
            TimerKind::Stalled => self.emit(EventKind::Stalled),
            TimerKind::StageDeadline => self.stage_deadline(place),
            TimerKind::JourneyDeadline => self.journey_deadline(place),
        }

        let may_fall_through = self.compiled.features.contains(&Feature::Otherwise);
        if (self.unsettled || may_fall_through || self.is_left_behind()) && !self.state.is_ended() {
            self.settle(None);
        }
        self.by_timer = false;
    }

    /// Fires a timed transition. If its condition is false, it is taken as soon as the condition
    /// becomes true in this visit.
    fn open_by_time(&mut self, timer: &Timer) {
        let Some(stage) = self.stage() else { return };
        let Some(transition) = stage.transitions.iter().find(|t| t.place == timer.place) else {
            return;
        };
        match self.holds(&timer.place, None, [None, transition.when.as_ref()]) {
            Ok(true) => {
                let cause = Cause::Timer { place: timer.place.clone() };
                self.take(transition, cause, None);
            }
            Ok(false) | Err(EvaluationFailed) => match &transition.trigger {
                Trigger::At(_) => self.mark(&timer.place, 0),
                Trigger::After(wait) => self.mark_field(&timer.place, wait, 0),
                Trigger::Absent { after: None, within, .. } => {
                    self.mark_field(&timer.place, within, STAYED_AWAY)
                }
                _ => {}
            },
        }
    }

    /// Records that a wait computed from data has fired, so that it is not armed again for the same
    /// past time.
    fn mark_field(&mut self, place: &str, wait: &Wait, step: u32) {
        if wait.expression().is_some() {
            self.mark(place, step);
        }
    }

    fn mark(&mut self, place: &str, step: u32) {
        if !self.state.patterns.contains_key(place) {
            self.emit(EventKind::Seen { place: place.to_owned(), step });
        }
    }

    fn repeat(&mut self, timer: &Timer) {
        let Some(stage) = self.stage() else { return };
        let Some(repeat) = stage.repeats.iter().find(|r| r.place == timer.place) else {
            return;
        };
        if self.wants(&repeat.place, repeat.when.as_ref(), timer.round) {
            self.owe_round(&repeat.actions, timer.round);
        }
        // A history import skips all actions, so count the rounds up to `until` without firing each
        // one.
        let until = self.replay.map_or(self.at, |replay| replay.until.max(self.at));
        let mut round = timer.round;
        let mut last = timer.due;
        while repeat.at_most.is_none_or(|most| round < most) {
            let counts = repeat.at_most.is_some() && round - timer.round < limits::HISTORY_ROUNDS;
            let from = if counts { self.at } else { until };
            let Some(due) = self.next_round(repeat, last, from) else {
                return;
            };
            round = round.saturating_add(1);
            if self.replay.is_none() || due > until {
                self.arm(timer.visit, TimerKind::Repeat, &timer.place, due, round);
                return;
            }
            last = due;
        }
    }

    /// The first scheduled round after `from`. A repeat that missed several rounds fires once and
    /// keeps its schedule.
    fn next_round(&mut self, repeat: &Repeat, last: Time, from: Time) -> Option<Time> {
        let every = &repeat.every;
        let begin = pins::rhythm_start(&self.state, &repeat.place);
        let times = (last, from.max(every.rest_after(last)));
        match every.next_in_rhythm(begin, times, &self.compiled.base, &self.scope(None)) {
            Ok(due) => Some(due),
            Err(Miss::Unknown(_)) => None,
            Err(Miss::Error(error)) => {
                let message = format!("`{}`: {error}; the repeat ends", every.source);
                self.incident(&repeat.place, message);
                None
            }
        }
    }

    fn stage_deadline(&mut self, place: &str) {
        let stage: Option<&Stage> = self.stage();
        let Some(deadline) = stage.and_then(|s| s.deadlines.iter().find(|d| d.place == place))
        else {
            return;
        };
        self.emit(EventKind::Overdue { place: place.to_owned() });
        self.owe(&deadline.escalate, None);
        if let Some(to) = deadline.to {
            self.go(
                to,
                Cause::Deadline { place: place.to_owned() },
                MoveContext { transition: None, signal: None },
            );
        } else {
            self.mark_field(place, &deadline.after, 0);
        }
    }

    fn journey_deadline(&mut self, place: &str) {
        let compiled = self.compiled;
        let Some(deadline) = compiled.deadlines.iter().find(|d| d.place == place) else {
            return;
        };
        self.owe(&deadline.escalate, None);
        match deadline.to {
            Some(to) => {
                self.go(
                    to,
                    Cause::Deadline { place: place.to_owned() },
                    MoveContext { transition: None, signal: None },
                );
            }
            None => {
                self.leave(None);
                self.end(Status::Expired, None, None);
            }
        }
    }
}
