//! Moves pending timers when the time zone that they read from data arrives or changes.

use super::DecisionBuilder;
use crate::data::time::Time;
use crate::executions::execution::{Timer, TimerKind};
use crate::executions::migration::pins;

impl DecisionBuilder<'_> {
    pub(super) fn reschedule_for_zone_change(&mut self) {
        if !self.compiled.uses.local_waits {
            return;
        }
        for timer in self.state.timers.clone() {
            if let Some(due) = self.due_in_zone(&timer).filter(|due| *due != timer.due) {
                self.arm(timer.visit, timer.kind, &timer.place, due, timer.round);
            }
        }
    }

    /// A timer's due time in the current time zone, if the old and new due times are both in the
    /// future. A change of zone never fires a timer.
    fn due_in_zone(&self, timer: &Timer) -> Option<Time> {
        let (wait, start) = self.timer_wait_and_start(timer)?;
        // Only a repeat's first round can be moved. Later ones count from the previous round, whose
        // time is no longer known.
        let is_later_round = timer.kind == TimerKind::Repeat && timer.round > 1;
        if !wait.follows_zone()
            || timer.due <= self.at
            || is_later_round
            || pins::has_kept_due_time(&self.state, &timer.place)
        {
            return None;
        }
        let due = wait.due(start, &self.compiled.base, &self.scope(None));
        due.ok().filter(|due| *due > self.at)
    }
}
