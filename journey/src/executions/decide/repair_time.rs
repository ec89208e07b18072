//! Repairs an execution that was processed while the clock was set ahead. Waits that began in the
//! future restart now, and waits for a date keep that date. Nothing moves and no action is created,
//! so held executions can be repaired too.

use super::{DecisionBuilder, Moment};
use crate::customers::customer::Customer;
use crate::data::time::Time;
use crate::executions::event::{Event, EventKind};
use crate::executions::execution::{Execution, RecentSignal, Timer, TimerKind};
use crate::executions::migration::pins;
use crate::language::compiled::{CompiledJourney, Deadline, Trigger};
use crate::language::place::pinned_due_time_key;
use crate::language::wait::Wait;
use std::collections::BTreeMap;

/// Returns the events that bring an execution back to the time of `moment`, and the resulting
/// state; `None` if it needs no repair.
pub fn repair_time(
    compiled: &CompiledJourney,
    state: &Execution,
    customer: &Customer,
    moment: Moment,
) -> Option<(Vec<Event>, Execution)> {
    let now = moment.at;
    let mut deciding = DecisionBuilder::new(compiled, customer, state.clone(), moment);

    let mut patterns = rewound_patterns(state, now);
    let mut moved = Vec::new();
    for timer in state.timers.iter().filter(|t| t.replay_at.is_none()) {
        let due = deciding
            .repaired_due_time(timer, &mut patterns)
            .map_or(timer.due, |due| due.min(timer.due));
        // Also re-arm a timer that was queued during a hold only because the wrong clock made it
        // look due.
        if due != timer.due || (timer.waits && due > now) {
            moved.push((timer, due));
        }
    }

    if !state.is_ended() {
        deciding.pin_fired_deadlines(&mut patterns);
    }
    deciding.emit(EventKind::TimeRepaired { patterns });
    for (timer, due) in moved {
        deciding.arm(timer.visit, timer.kind, &timer.place, due, timer.round);
    }
    if !state.is_ended() {
        // Re-arm the reminders and dates that were skipped because the wrong clock made them look
        // past.
        deciding.reschedule_changed_timers();
    }

    let unchanged = Execution { next: deciding.state.next, ..state.clone() };
    (deciding.state != unchanged).then_some((deciding.events, deciding.state))
}

type PatternSignalsByPlace = BTreeMap<String, Vec<RecentSignal>>;

fn rewound_patterns(state: &Execution, now: Time) -> PatternSignalsByPlace {
    let mut patterns = state.patterns.clone();
    // Skip the entries that `pins` stores here. They are due times, which can legitimately be in
    // the future.
    let progress = patterns.iter_mut().filter(|(key, _)| !pins::is_pin_key(key));
    for seen in progress.flat_map(|(_, seen)| seen) {
        seen.at = seen.at.min(now);
    }
    patterns
}

impl<'a> DecisionBuilder<'a> {
    /// Stops deadlines that are computed from data, and that the wrong clock fired early, from
    /// firing again unless their dates change.
    fn pin_fired_deadlines(&self, patterns: &mut PatternSignalsByPlace) {
        let state = &self.state;
        let began = self.state.visit.began.at;
        let of_stage = self
            .stage()
            .into_iter()
            .flat_map(|stage| &stage.deadlines)
            .map(|deadline| (deadline, true));
        let of_journey = self.compiled.deadlines.iter().map(|d| (d, false));

        for (deadline, is_of_stage) in of_stage.chain(of_journey) {
            let place = &deadline.place;
            let after = &deadline.after;
            if after.expression().is_none() || state.timers.iter().any(|t| t.place == *place) {
                continue;
            }
            let Ok(due) = after.due(began, &self.compiled.base, &self.scope(None)) else {
                continue;
            };

            // Nothing records that a journey deadline has fired. It would have ended the execution
            // or moved it, so infer it from a visit that began after the due time.
            let has_fired = if is_of_stage {
                state.patterns.contains_key(place)
            } else {
                deadline.to.is_some() && began >= due
            };
            if has_fired && due > self.at && !pins::blocks_rescheduling(state, place, due) {
                patterns.insert(pinned_due_time_key(place), pins::encode_pin(due, None));
            }
        }
    }

    /// A timer's corrected due time, with a wait that began in the future counted from now instead.
    /// Also updates any due time that a migration preserved for it (see [`pins`]).
    fn repaired_due_time(
        &self,
        timer: &Timer,
        patterns: &mut PatternSignalsByPlace,
    ) -> Option<Time> {
        let (wait, start) = self.timer_wait_and_start(timer)?;
        let now = self.at;
        let pin = patterns.get_mut(&pinned_due_time_key(&timer.place));
        if timer.kind == TimerKind::Repeat {
            if let Some(pin) = pin {
                *pin = pins::encode_pin(start.min(now), None);
            }
            let base = &self.compiled.base;
            let scope = self.scope(None);
            return wait.next_round_due(start.min(now), (now, now), base, &scope).ok();
        }
        if start <= now {
            return None;
        }
        let due_from = |start| wait.due(start, &self.compiled.base, &self.scope(None)).ok();
        let wrong = due_from(start)?;
        let right = due_from(now)?;
        // A migration may have kept a due time that differs from the definition's. Preserve that
        // offset.
        let due = right.plus(timer.due.since(wrong));
        if let Some(pin) = pin.filter(|_| wrong != right) {
            *pin = pins::encode_pin(right, Some(due));
        }
        Some(due)
    }

    /// A timer's definition, and the time from which it is counted; `None` if it only depends on a
    /// date.
    pub(super) fn timer_wait_and_start(&self, timer: &Timer) -> Option<(&'a Wait, Time)> {
        let compiled = self.compiled;
        let stage = self.stage()?;
        let place = &timer.place;
        let began = self.state.visit.began.at;
        let deadline = |all: &'a [Deadline]| all.iter().find(|d| d.place == *place);

        Some(match timer.kind {
            TimerKind::Absent | TimerKind::Delay => {
                let transition = stage.transitions.iter().find(|t| t.place == *place)?;
                match &transition.trigger {
                    Trigger::After(wait) => (wait, began),
                    Trigger::Absent { after, within, .. } if after.is_none() => (within, began),
                    Trigger::Absent { within, .. } => {
                        (within, self.state.patterns.get(place)?.last()?.at)
                    }
                    Trigger::Idle { period, .. } => {
                        (period, crate::executions::idle::period_start(&self.state, place))
                    }
                    _ => return None,
                }
            }
            TimerKind::Repeat => {
                let repeat = stage.repeats.iter().find(|r| r.place == *place)?;
                (&repeat.every, pins::repeat_start(&self.state, place))
            }
            TimerKind::Stalled => (stage.stalled_after.as_ref()?, began),
            TimerKind::StageDeadline => (&deadline(&stage.deadlines)?.after, began),
            TimerKind::JourneyDeadline => {
                (&deadline(&compiled.deadlines)?.after, self.state.started.at)
            }
            TimerKind::Reminder => return None,
        })
    }
}
