//! Restarts `idle` triggers when the customer is active.

use super::Deciding;
use crate::adoption::Side;
use crate::compiled::{Compiled, Transition};
use crate::execution::{Execution, Timer, TimerKind};
use crate::idle;
use crate::migration::counterparts::is_same_trigger;
use crate::migration::stage_named;
use crate::signal::Signal;
use crate::time::Time;
use std::collections::BTreeSet;
use std::sync::Arc;

/// A run that loses to another in a merge.
pub(super) struct Rival<'a> {
    pub state: &'a Execution,
    /// Its version, if the survivor inherits its activity.
    pub version: Option<Arc<Compiled>>,
}

impl Rival<'_> {
    /// When its visit began, if its stage has the same trigger as `way`.
    fn watches_since(&self, way: &Transition) -> Option<Time> {
        let stage = stage_named(self.version.as_ref()?, &self.state.visit.stage)?;
        let mut transitions = stage.transitions.iter();
        transitions
            .any(|theirs| is_same_trigger(theirs, way) && !self.state.has_acted(&theirs.place))
            .then_some(self.state.visit.began.at)
    }
}

impl<'a> Deciding<'a> {
    /// The current stage's `idle` transitions that can still be taken in this visit.
    fn idle_transitions(&self) -> Vec<&'a Transition> {
        let all = self.stage().into_iter().flat_map(|s| &s.transitions);
        all.filter(|way| way.idle().is_some() && !self.state.has_acted(&way.place))
            .collect()
    }

    /// Restarts every trigger that the signal matches.
    pub(super) fn restart_idle(&mut self, signal: &Signal) {
        for way in self.idle_transitions() {
            let before = idle::since(&self.state, &way.place);
            self.observe_activity(way, signal);
            // A row that a hold releases was counted when it arrived.
            let is_new_row = self.replay.is_some_and(|replay| !replay.releasing);
            if is_new_row && idle::since(&self.state, &way.place) > before {
                self.count_activity_after_row(way);
            }
        }
    }

    /// Counts the recorded signals that fall within a period that imported history has just started. They arrived before
    /// the row did, so this visit may never have seen them. Their data is not kept, so no `where` or instance excludes them.
    pub(super) fn count_activity_after_row(&mut self, way: &Transition) {
        let (Some((kinds, _)), Some(_)) = (way.idle(), self.replay) else {
            return;
        };
        let recorded = &self.customer.activity.signals;
        let times = kinds.iter().filter_map(|kind| recorded.get(kind));
        for time in BTreeSet::from_iter(times.flat_map(|times| [times.first, times.last])) {
            let mut timers = self.state.timers.iter();
            if timers.any(|timer| timer.place == way.place && time < timer.due) {
                self.restart_if_later(way, Some(time));
            }
        }
    }

    /// Restarts one trigger from the signal's event time, if the signal matches it.
    pub(super) fn observe_activity(&mut self, way: &Transition, signal: &Signal) {
        if !way.is_restarted_by(&signal.kind) {
            return;
        }
        let time = signal.time.unwrap_or(self.occurred).min(self.at);
        if time < idle::since(&self.state, &way.place) {
            return;
        }
        // A `where` that fails raises an incident. The signal counts, because the customer may well have been active.
        let tests = [way.where_.as_ref(), None];
        if self.holds(&way.place, Some(signal), tests).unwrap_or(true) {
            self.restart(way, time);
        }
    }

    fn restart(&mut self, way: &Transition, time: Time) {
        let Some((_, period)) = way.idle() else {
            return;
        };
        let (place, visit) = (&way.place, self.state.visit.number);
        self.emit(idle::note(place, visit, time));
        let running = self.state.timers.iter().find(|t| t.place == *place);
        let round = running.map_or(1, |timer| timer.round).saturating_add(1);
        if let Ok(Some(due)) = self.due(place, period, time) {
            self.arm(visit, TimerKind::Absent, place, due, round);
        }
    }

    fn restart_if_later(&mut self, way: &Transition, time: Option<Time>) {
        if let Some(time) = time.filter(|time| *time > idle::since(&self.state, &way.place)) {
            self.restart(way, time);
        }
    }

    /// Counts the activity that the same trigger has seen in a run that a merge ends. In the same stage, the start of
    /// that run's visit counts too.
    pub(super) fn inherit_activity(&mut self, other: &Execution, version: &Compiled) {
        let Some(stage) = stage_named(version, &other.visit.stage) else {
            return;
        };
        let began = (stage.name == self.state.visit.stage).then_some(other.visit.began.at);
        for ours in self.idle_transitions() {
            let same = stage.transitions.iter();
            let same = same.filter(|theirs| is_same_trigger(theirs, ours));
            let times =
                same.filter_map(|theirs| idle::last_activity(other, &theirs.place).or(began));
            self.restart_if_later(ours, times.max());
        }
    }

    /// Counts the signals in the customer's record. They may not have reached this execution, because they came to a
    /// customer who has been merged since. The record has only their types and times, so triggers with a `where` or
    /// an instance key rely on [`Self::count_unseen_activity`] instead.
    pub(super) fn count_recorded_activity(&mut self) {
        if self.compiled.instance_key.is_some() {
            return;
        }
        let recorded = &self.customer.activity.signals;
        for way in self.idle_transitions() {
            if let (Some((kinds, _)), None) = (way.idle(), &way.where_) {
                let times = kinds.iter().filter_map(|kind| recorded.get(kind));
                self.restart_if_later(way, times.map(|times| times.last).max());
            }
        }
    }

    /// Counts the signals of the other customer in a merge. Nothing shows whether they would have passed `where` or
    /// belonged to this instance, so they count unless that customer's run of it has judged them. A late message does
    /// less harm than one that tells an active customer that they have gone quiet.
    pub(super) fn count_unseen_activity(&mut self, other: &Side, rivals: &[Rival<'_>]) {
        for way in self.idle_transitions() {
            let judged_from = rivals
                .iter()
                .filter_map(|rival| rival.watches_since(way))
                .min();
            let kinds = way.idle().into_iter().flat_map(|(kinds, _)| kinds);
            let times = kinds
                .filter_map(|kind| other.signals.get(kind))
                .filter_map(|times| match judged_from {
                    // Only the first and last times are kept, so any signal between them may be as late as `from`.
                    Some(from) => (times.first <= from).then(|| times.last.min(from)),
                    None => Some(times.last),
                });
            self.restart_if_later(way, times.max());
        }
    }

    /// Checks the customer's record before a timer fires, and returns whether that has restarted it.
    pub(super) fn has_missed_activity(&mut self, timer: &Timer) -> bool {
        if timer.kind != TimerKind::Absent {
            return false;
        }
        self.count_recorded_activity();
        !self.state.timers.contains(timer)
    }

    /// Whether a timer belongs to an `idle` trigger that a waiting signal may restart.
    pub(super) fn may_be_restarted(&self, timer: &Timer) -> bool {
        let mut ways = self.stage().into_iter().flat_map(|s| &s.transitions);
        ways.find(|way| way.place == timer.place)
            .is_some_and(|way| {
                let mut waiting = self.state.waiting.iter();
                waiting.any(|signal| way.is_restarted_by(&signal.kind))
            })
    }
}
