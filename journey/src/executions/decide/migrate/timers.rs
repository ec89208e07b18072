//! Transfers an execution's timers and the progress of its patterns to their counterparts in the
//! new version.

use super::progress::add_inherited_steps;
use crate::data::reason::IncidentMessage;
use crate::data::time::Time;
use crate::executions::decide::stall_timer_place;
use crate::executions::execution::{Execution, RecentSignal, Timer, TimerKind};
use crate::executions::migration::{BackfilledValues, MigrationVersions, counterparts, pins};
use crate::executions::reminder::Reminder;
use crate::executions::satisfied::ABSENCE_TIMED_OUT_STEP;
use crate::language::compiled::{Deadline, Repeat, Stage, Transition, Trigger};
use crate::language::expr::{EvalFailure, EvalSettings, Expression, Scope};
use crate::language::place::{pinned_due_time_key, stay_fired_key};
use crate::language::wait::Wait;
use std::collections::BTreeMap;

/// The timers and patterns of an execution on the new version.
#[derive(Default)]
pub(super) struct TimerTransfer {
    pub timers: Vec<Timer>,
    pub patterns: BTreeMap<String, Vec<RecentSignal>>,
    /// Whether the execution stays overdue, because a stage deadline that has passed also exists in
    /// the new version.
    pub overdue: bool,
    /// The new place of each timer that continues, by its old place.
    pub places: BTreeMap<String, String>,
    /// The places of new timers that need a value which has not arrived.
    pub unscheduled: Vec<String>,
    /// The places of new timers whose time cannot be computed, with the messages of their
    /// incidents.
    pub errors: Vec<(String, IncidentMessage)>,
}

/// A transition, deadline, repeat or `stalled_after`, reduced to what is needed to compute its
/// timer.
#[derive(Clone, Copy)]
struct TimedRule<'a> {
    place: &'a str,
    kind: TimerKind,
    timing: Timing<'a>,
}

#[derive(Clone, Copy)]
enum Timing<'a> {
    Wait(&'a Wait),
    At(&'a Transition, &'a Expression),
}

/// Whether a timer had been armed, or had already fired, before the migration.
#[derive(Clone, Copy)]
enum TimerState<'a> {
    NotStarted,
    Pending(&'a Timer),
    Over,
}

impl<'a> TimedRule<'a> {
    fn from_wait(place: &'a str, kind: TimerKind, wait: &'a Wait) -> TimedRule<'a> {
        let timing = Timing::Wait(wait);
        TimedRule { place, kind, timing }
    }

    fn from_transition(transition: &'a Transition) -> Option<TimedRule<'a>> {
        let (kind, timing) = match &transition.trigger {
            Trigger::After(wait) => (TimerKind::Delay, Timing::Wait(wait)),
            Trigger::At(time) => (TimerKind::Delay, Timing::At(transition, time)),
            Trigger::Absent { within, .. } => (TimerKind::Absent, Timing::Wait(within)),
            Trigger::Idle { period, .. } => (TimerKind::Absent, Timing::Wait(period)),
            _ => return None,
        };
        Some(TimedRule { place: &transition.place, kind, timing })
    }

    fn due_time_depends_on_data(&self) -> bool {
        match self.timing {
            Timing::Wait(wait) => wait.expression().is_some(),
            Timing::At(..) => true,
        }
    }

    fn follows_zone(&self) -> bool {
        matches!(self.timing, Timing::Wait(wait) if wait.follows_zone())
    }

    fn source(&self) -> &str {
        match self.timing {
            Timing::Wait(wait) => &wait.source,
            Timing::At(_, time) => &time.source,
        }
    }

    fn due(&self, from: Time, base: &EvalSettings, scope: &Scope<'_>) -> Result<Time, EvalFailure> {
        match self.timing {
            Timing::Wait(wait) => wait.due(from, base, scope),
            Timing::At(way, time) => way.evaluate_date(time, base, scope),
        }
    }
}

impl TimerTransfer {
    /// Computes the execution's timers and patterns on the new version. `scope` has the values that
    /// were filled in for the new version.
    pub(super) fn compute(
        versions: MigrationVersions<'_>,
        before: &Execution,
        scope: Scope<'_>,
        (old, new): (&Stage, &Stage),
        filled: &BackfilledValues,
    ) -> TimerTransfer {
        let mut mover =
            TimerMigrator { versions, before, scope, filled, result: TimerTransfer::default() };

        mover.migrate_deadlines(
            TimerKind::JourneyDeadline,
            &versions.old.deadlines,
            &versions.new.deadlines,
        );

        let begun = old
            .transitions
            .iter()
            .filter_map(|way| Some((way, before.patterns.get(&way.place)?.as_slice())));
        for (old, new) in versions.pair_transitions(&old.transitions, &new.transitions) {
            // Signals inherited in a merge are not in the replayed timeline. Look for them in the
            // progress of all the old stage's triggers, not only in this trigger's counterpart.
            let replayed = filled.progress.get(&new.place).map(|replayed| {
                let add = |progress: Vec<_>, other| add_inherited_steps(&progress, new, other);
                begun.clone().fold(replayed.clone(), add)
            });
            mover.migrate_transition(old, new, replayed.as_ref());
        }

        for (old, new) in counterparts::pair_repeats(&old.repeats, &new.repeats) {
            mover.migrate_repeat(old, new);
        }
        for (old, new) in counterparts::pair_reminders(&old.reminders, &new.reminders) {
            mover.migrate_reminder(old, new);
        }

        if let Some(wait) = &new.stalled_after {
            let old_place = stall_timer_place(&old.name);
            let new_place = stall_timer_place(&new.name);
            let old = old
                .stalled_after
                .as_ref()
                .map(|wait| TimedRule::from_wait(&old_place, TimerKind::Stalled, wait));
            let new = TimedRule::from_wait(&new_place, TimerKind::Stalled, wait);
            mover.migrate_wait(new, mover.timer_state(old), before.visit.began.at);
        }

        mover.migrate_deadlines(TimerKind::StageDeadline, &old.deadlines, &new.deadlines);

        // Restore the original order, because timers with the same due time fire in the order in
        // which they were armed.
        let mut result = mover.result;
        result.timers.sort_by_key(|new| {
            before
                .timers
                .iter()
                .position(|old| result.places.get(&old.place) == Some(&new.place))
                .unwrap_or(usize::MAX)
        });
        result
    }
}

struct TimerMigrator<'a> {
    versions: MigrationVersions<'a>,
    before: &'a Execution,
    scope: Scope<'a>,
    filled: &'a BackfilledValues,
    result: TimerTransfer,
}

impl<'a> TimerMigrator<'a> {
    fn old_timer(&self, place: &str) -> Option<&'a Timer> {
        self.before.timers.iter().find(|timer| timer.place == place)
    }

    fn timer_state(&self, old: Option<TimedRule<'_>>) -> TimerState<'a> {
        let Some(old) = old else {
            return TimerState::NotStarted;
        };
        if let Some(timer) = self.old_timer(old.place) {
            return TimerState::Pending(timer);
        }
        let before = self.before;
        let is_over = match old.kind {
            TimerKind::Stalled => before.stalled,
            _ if !old.due_time_depends_on_data() => true,
            TimerKind::JourneyDeadline => {
                let scope = Scope { execution: Some(before), ..self.scope };
                let due = old.due(before.started.at, &self.versions.old.base, &scope);
                due.is_ok_and(|due| {
                    due <= scope.now || pins::blocks_rescheduling(before, old.place, due)
                })
            }
            _ => before.patterns.contains_key(old.place),
        };
        if is_over { TimerState::Over } else { TimerState::NotStarted }
    }

    /// Transfers a transition's timer and progress. `replayed` is the rebuilt progress of a trigger
    /// that has changed.
    fn migrate_transition(
        &mut self,
        old: Option<&Transition>,
        new: &Transition,
        replayed: Option<&Vec<RecentSignal>>,
    ) {
        let before = self.before;
        let acted = old.and_then(|old| before.patterns.get(&stay_fired_key(&old.place)));
        if let Some(mark) = acted {
            self.result.patterns.insert(stay_fired_key(&new.place), mark.clone());
            return;
        }

        if new.idle().is_some() {
            return self.migrate_idle(old.filter(|_| replayed.is_none()), new);
        }

        let kept = old.and_then(|old| before.patterns.get(&old.place));
        let seen = replayed.or(kept).cloned().unwrap_or_default();
        let was_cancelled = kept.is_some_and(|kept| kept.iter().any(|signal| signal.step == 0));
        let progress = match self.timer_state(old.and_then(TimedRule::from_transition)) {
            // The trigger has changed, so the signal that cancelled the old `absent` wait may no
            // longer match. Start again.
            TimerState::Over if replayed.is_some() && was_cancelled => TimerState::NotStarted,
            progress => progress,
        };

        let keeps_pattern = match (&new.trigger, TimedRule::from_transition(new)) {
            // With `after`, the `absent` period starts at a signal. It needs a timer only if it had
            // one before, or if replaying the timeline found that signal.
            (Trigger::Absent { after: Some(_), .. }, Some(timed)) => {
                let start = seen.last().filter(|signal| signal.step == 0);
                match (progress, start) {
                    (TimerState::Pending(_), Some(start)) => {
                        self.migrate_wait(timed, progress, start.at)
                    }
                    (_, Some(start)) if replayed.is_some() => {
                        self.migrate_wait(timed, TimerState::NotStarted, start.at);
                    }
                    _ => {}
                }
                true
            }
            // The awaited signal has arrived, so this `absent` trigger needs no timer.
            (Trigger::Absent { .. }, _) if seen.iter().any(|signal| signal.step == 0) => true,
            (_, Some(timed)) => {
                self.migrate_wait(timed, progress, before.visit.began.at);
                let was_due = |timer: &Timer| matches!(progress, TimerState::Pending(t) if t.due == timer.due);
                let is_skipped =
                    |t: &Timer| t.place == new.place && new.skips_due_time(t.due, self.scope.now);
                self.result.timers.retain(|timer| !is_skipped(timer) || was_due(timer));
                false
            }
            (Trigger::Any(kinds), None) => {
                matches!(old.map(|old| &old.trigger), Some(Trigger::Any(old)) if old == kinds)
            }
            (_, None) => true,
        };

        if keeps_pattern && !seen.is_empty() {
            self.result.patterns.insert(new.place.clone(), seen);
        }
    }

    /// Transfers an `idle` timer. The latest activity comes from `old`, the same trigger in the old
    /// version, or else from the backfill.
    fn migrate_idle(&mut self, old: Option<&Transition>, new: &Transition) {
        let visit = &self.before.visit;
        let active = match old {
            Some(old) => self.before.last_activity(&old.place),
            None => {
                let note = self.filled.notes.get(&new.place);
                note.and_then(|note| note.last_activity_in_visit(visit.number))
            }
        };
        if let Some(timed) = TimedRule::from_transition(new) {
            let progress = self.timer_state(old.and_then(TimedRule::from_transition));
            self.migrate_wait(timed, progress, active.unwrap_or(visit.began.at));
        }
    }

    fn migrate_deadlines(&mut self, kind: TimerKind, old: &[Deadline], new: &[Deadline]) {
        let of_stage = kind == TimerKind::StageDeadline;
        let start = if of_stage { self.before.visit.began.at } else { self.before.started.at };
        for (old, new) in self.versions.pair_deadlines(old, new) {
            let progress =
                self.timer_state(old.map(|old| TimedRule::from_wait(&old.place, kind, &old.after)));
            self.result.overdue |= of_stage && matches!(progress, TimerState::Over);
            self.migrate_wait(TimedRule::from_wait(&new.place, kind, &new.after), progress, start);
        }
    }

    /// Carries one timer over to the new version. `start` is when its wait would have begun had the
    /// execution always been on that version.
    fn migrate_wait(&mut self, new: TimedRule<'_>, progress: TimerState<'_>, start: Time) {
        let base = &self.versions.new.base;
        let now = self.scope.now;
        let recompute = self.versions.migration.recompute;
        let computed = new.due(start, base, &self.scope);

        // These timers are recomputed from the definition later on, which would overwrite a due
        // time kept from the old version. A pin prevents that (see `pins`).
        let needs_pin = new.due_time_depends_on_data()
            || new.follows_zone()
            || matches!(new.kind, TimerKind::Delay | TimerKind::Absent);

        match progress {
            TimerState::NotStarted if recompute => self.start_timer(new, computed),
            TimerState::NotStarted => {
                let due = new.due(now, base, &self.scope);
                if let Ok(computed) = &computed
                    && let Ok(due) = &due
                    && new.follows_zone()
                    && computed != due
                {
                    self.pin_due_time(new.place, *computed, Some(*due));
                }
                self.start_timer(new, due);
            }
            TimerState::Pending(timer) => {
                let computed = computed.ok();
                let due = computed
                    .filter(|_| recompute && timer.replay_at.is_none())
                    .unwrap_or(timer.due);
                self.keep_timer(timer, new.place, due, timer.round);
                if let Some(computed) = computed.filter(|time| needs_pin && *time != due) {
                    self.pin_due_time(new.place, computed, Some(due));
                }
            }
            TimerState::Over => {
                if let Some(computed) = computed.ok().filter(|time| needs_pin && *time > now) {
                    self.pin_due_time(new.place, computed, None);
                }

                let step = match new.kind {
                    TimerKind::Absent => ABSENCE_TIMED_OUT_STEP,
                    TimerKind::Delay | TimerKind::StageDeadline => 0,
                    _ => return,
                };
                if new.due_time_depends_on_data() {
                    let mark = vec![RecentSignal { step, at: now }];
                    self.result.patterns.insert(new.place.to_owned(), mark);
                }
            }
        }
    }

    fn migrate_repeat(&mut self, old: Option<&Repeat>, new: &Repeat) {
        let base = &self.versions.new.base;
        let now = self.scope.now;
        let began = self.before.visit.began.at;
        let recompute = self.versions.migration.recompute;
        let timed = TimedRule::from_wait(&new.place, TimerKind::Repeat, &new.every);

        let Some(old) = old else {
            let start = if recompute { began } else { now };
            self.start_timer(timed, timed.due(start, base, &self.scope));
            self.count_rounds_from(new, start);
            return;
        };

        // A repeat without a pending timer has no rounds left.
        let timer = self.old_timer(&old.place);
        let Some(timer) = timer.filter(|t| new.at_most.is_none_or(|most| t.round <= most)) else {
            return;
        };

        let recomputed = match timer.round {
            _ if !recompute || timer.replay_at.is_some() => None,
            1 => timed.due(began, base, &self.scope).ok(),
            _ if timer.due <= now => Some(timer.due),
            _ => new.every.next_round_due(began, (began, now), base, &self.scope).ok(),
        };
        let due = recomputed.unwrap_or(timer.due);
        self.keep_timer(timer, &new.place, due, timer.round);

        let start = match recomputed {
            Some(_) => began,
            None if old.every.source == new.every.source => {
                pins::repeat_start(self.before, &old.place)
            }
            None => due,
        };
        self.count_rounds_from(new, start);
    }

    fn count_rounds_from(&mut self, repeat: &Repeat, start: Time) {
        if start != self.before.visit.began.at {
            self.pin_due_time(&repeat.place, start, None);
        }
    }

    fn migrate_reminder(&mut self, old: Option<&Reminder>, new: &Reminder) {
        if let Some(old) = old
            && let Some(timer) = self.old_timer(&old.place)
        {
            let round = counterparts::map_round(old, new, timer.round);
            self.keep_timer(timer, &new.place, timer.due, round.unwrap_or(timer.round));
        }
    }

    fn keep_timer(&mut self, timer: &Timer, place: &str, due: Time, round: u32) {
        // A timer that came due during a hold keeps its position in the queue, unless it is
        // postponed.
        let waits = timer.waits && due <= self.scope.now;
        self.result.timers.push(Timer {
            place: place.to_owned(),
            due,
            round,
            waits,
            behind: if waits { timer.behind } else { 0 },
            ..*timer
        });
        let places = &mut self.result.places;
        places.insert(timer.place.clone(), place.to_owned());
    }

    fn start_timer(&mut self, new: TimedRule<'_>, due: Result<Time, EvalFailure>) {
        let place = new.place.to_owned();
        match due {
            Ok(due) => self.result.timers.push(Timer {
                visit: match new.kind {
                    TimerKind::JourneyDeadline => 0,
                    _ => self.before.visit.number,
                },
                kind: new.kind,
                place,
                due,
                round: 1,
                waits: false,
                behind: 0,
                replay_at: None,
            }),
            Err(EvalFailure::Unknown(_)) => self.result.unscheduled.push(place),
            Err(EvalFailure::Error(error)) => {
                let message = IncidentMessage::uncomputable(new.source(), &error);
                self.result.errors.push((place, message));
            }
        }
    }

    fn pin_due_time(&mut self, place: &str, time: Time, kept: Option<Time>) {
        let patterns = &mut self.result.patterns;
        patterns.insert(pinned_due_time_key(place), pins::encode_pin(time, kept));
    }
}
