//! Arms and fires the timers of reminders, and runs one round of a repeat or reminder.

use super::DecisionBuilder;
use crate::data::reason::IncidentMessage;
use crate::data::time::Time;
use crate::executions::event::EventKind;
use crate::executions::execution::{Timer, TimerKind};
use crate::executions::notes::Progress;
use crate::executions::reminder::{Reminder, Schedule};
use crate::language::compiled::Action;
use crate::language::expr::{EvalFailure, Expression};

impl DecisionBuilder<'_> {
    /// Schedules the next round of every reminder in the current stage.
    pub(super) fn arm_reminders(&mut self) {
        for reminder in self.stage().map_or(&[][..], |stage| &stage.reminders) {
            let schedule = self.schedule(reminder);
            let replacement = schedule.as_ref().and_then(|s| self.replacement_round(reminder, s));
            self.arm_reminder(reminder, schedule.as_ref(), replacement);
        }
    }

    /// When a change of date withdraws a pending reminder, the round to send in its place: the
    /// latest that is already due for the new date.
    fn replacement_round(&self, reminder: &Reminder, schedule: &Schedule) -> Option<(Time, u32)> {
        let is_withdrawn = self.replay.is_none()
            && self.at < schedule.expires
            && reminder.has_unsent_message(&self.state)
            && reminder.sent_rounds(&self.state, schedule.date).is_empty();
        let due = schedule.rounds.iter().rfind(|(due, _)| *due <= self.at);
        due.copied().filter(|_| is_withdrawn)
    }

    /// Schedules the latest overdue round to fire at once, unless it has been sent or the date has
    /// passed.
    pub(super) fn arm_overdue_round(&mut self, reminder: &Reminder, schedule: &Schedule) {
        let sent = reminder.sent_rounds(&self.state, schedule.date);
        let due = schedule.rounds.iter().rfind(|(due, _)| *due <= self.at);
        let unsent = due.filter(|(_, round)| !sent.contains(round) && self.at < schedule.expires);
        if unsent.is_some() && self.replay.is_none() {
            self.arm_reminder(reminder, Some(schedule), unsent.copied());
        }
    }

    /// Sends the round that is due. After an outage or a hold, only the latest of the missed rounds
    /// is sent, and none once the date has passed.
    pub(super) fn send_due_reminder(&mut self, timer: &Timer) {
        let reminders = self.stage().map_or(&[][..], |stage| &stage.reminders);
        let Some(reminder) = reminders.iter().find(|r| r.place == timer.place) else {
            return;
        };
        let schedule = self.schedule(reminder);
        if let Some(schedule) = &schedule
            && schedule.has_round_at(timer.due)
            && self.at < schedule.expires
            && let Some(&(_, round)) = schedule.rounds.iter().rfind(|(due, _)| *due <= self.at)
        {
            let mut sent = reminder.sent_rounds(&self.state, schedule.date);
            if !sent.contains(&round)
                && self.round_condition_holds(&reminder.place, reminder.when.as_ref(), round)
            {
                sent.push(round);
                // Record the round as sent before creating its actions. `reminder::outdated_reason`
                // withdraws messages that precede this event, taking them for an earlier round's.
                self.emit(Progress::Reminded(schedule.date, sent).to_event(&reminder.place));
                self.create_round_actions(&reminder.actions, round);
            }
        }
        self.arm_reminder(reminder, schedule.as_ref(), None);
    }

    /// Whether the condition of a repeat or reminder is true in this round.
    pub(super) fn round_condition_holds(
        &mut self,
        place: &str,
        when: Option<&Expression>,
        round: u32,
    ) -> bool {
        self.state.set_round(Some(round));
        let holds = self.conditions_hold(place, None, [None, when]);
        self.state.set_round(None);
        matches!(holds, Ok(true))
    }

    /// Creates actions whose expressions can read `round`.
    pub(super) fn create_round_actions(&mut self, actions: &[Action], round: u32) {
        self.state.set_round(Some(round));
        let first = self.state.next;
        self.create_actions(actions, None);
        self.state.set_round(None);
        for action in actions {
            let mut created = self.state.owed.iter().filter(|o| o.number >= first);
            if created.any(|o| o.action.place == action.place) {
                self.skip_unrendered_rounds(&action.place);
            }
        }
    }

    pub(super) fn schedule(&mut self, reminder: &Reminder) -> Option<Schedule> {
        let source = &reminder.before.source;
        match reminder.schedule(&self.compiled.base, &self.scope(None)) {
            Err(EvalFailure::Error(error)) => {
                self.raise_incident(&reminder.place, IncidentMessage::uncomputable(source, &error));
                None
            }
            schedule => {
                self.clear_expression_incident(&reminder.place, source);
                schedule.ok()
            }
        }
    }

    fn arm_reminder(
        &mut self,
        reminder: &Reminder,
        schedule: Option<&Schedule>,
        replacement: Option<(Time, u32)>,
    ) {
        let visit = self.state.visit.number;
        let place = &reminder.place;
        // Use the real time even while importing history, because only rounds that are still in the
        // future can be sent.
        let now = self.replay.map_or(self.at, |replay| replay.now);

        let armed = self
            .state
            .timers
            .iter()
            .find(|t| t.visit == visit && t.place == *place)
            .map(|timer| (timer.due, timer.round));
        let next = schedule.and_then(|schedule| {
            let sent = reminder.sent_rounds(&self.state, schedule.date);
            let ahead = |(due, round): &(_, u32)| *due > now && !sent.contains(round);
            // Keep a timer that is due but has not fired yet, unless the date has moved.
            let is_pending =
                |a: &(Time, u32)| a.0 <= now && schedule.rounds.contains(a) && !sent.contains(&a.1);
            let pending = armed.filter(is_pending).or(replacement);
            pending.or_else(|| schedule.rounds.iter().copied().find(ahead))
        });

        match (armed, next) {
            (_, Some((due, round))) if armed != next => {
                self.arm(visit, TimerKind::Reminder, place, due, round);
            }
            (Some((_, round)), None) => {
                self.emit(EventKind::TimerCancelled { visit, place: place.clone(), round })
            }
            _ => {}
        }
    }
}
