//! Combines the progress of two executions that a merge finds in the same stage.

use crate::executions::decide::DecisionBuilder;
use crate::executions::execution::{Execution, RecentSignal};
use crate::executions::migration::counterparts::{self, is_same_trigger};
use crate::executions::migration::{Migration, MigrationVersions, stage_named};
use crate::executions::notes::Progress;
use crate::language::compiled::{Action, CompiledJourney, Stage, Transition, Trigger};
use crate::language::place::stay_fired_key;
use crate::language::wait::Wait;
use std::collections::BTreeMap;

impl DecisionBuilder<'_> {
    /// Marks the reminders that `other` has sent as sent here too. Returns the combined progress of
    /// each trigger that `other` advances.
    pub(super) fn inherit_progress(
        &mut self,
        other: &Execution,
        version: &CompiledJourney,
    ) -> BTreeMap<String, Vec<RecentSignal>> {
        let mut patterns = BTreeMap::new();
        let Some(ours) = self.stage() else { return patterns };
        let Some(theirs) = stage_named(version, &other.visit.stage) else { return patterns };
        if ours.name != theirs.name {
            return patterns;
        }

        let versions = MigrationVersions {
            migration: &Migration::default(),
            old: version,
            new: self.compiled,
        };
        for (theirs, ours) in versions.pair_transitions(&theirs.transitions, &ours.transitions) {
            let Some(theirs) =
                theirs.filter(|_| !self.state.has_stay_transition_fired(&ours.place))
            else {
                continue;
            };
            if let Some(mark) = other.patterns.get(&stay_fired_key(&theirs.place)) {
                // The merge withdraws the other run's pending messages. If it has any, don't mark
                // the transition as done, so that this run can still send them.
                if !has_unsent_optional_message(other, theirs) {
                    patterns.insert(stay_fired_key(&ours.place), mark.clone());
                }
            } else if let Some(seen) = other.patterns.get(&theirs.place)
                && is_same_trigger(theirs, ours)
                && let Some(combined) = self.combine_progress(ours, seen)
            {
                patterns.insert(ours.place.clone(), combined);
            }
        }

        self.inherit_reminders(other, theirs, ours);
        patterns
    }

    /// Combines this run's progress on a trigger with the other run's. Returns `None` if `theirs`
    /// adds nothing.
    fn combine_progress(
        &mut self,
        way: &Transition,
        theirs: &[RecentSignal],
    ) -> Option<Vec<RecentSignal>> {
        let mut ours = self.state.patterns.get(&way.place).cloned().unwrap_or_default();
        let before = ours.len();
        match &way.trigger {
            Trigger::All { within, .. } => {
                let mut added = self.signals_in_window(within.as_ref(), theirs);
                added.retain(|seen| ours.iter().all(|own| own.step != seen.step));
                self.drop_matches_of_earlier_visits(&way.place, before, !added.is_empty());
                ours.extend(added);
            }
            Trigger::Sequence { within, .. } => {
                ours = self.signals_in_window(within.as_ref(), theirs)
            }
            // Step 0 records that the signal arrived, which cancels the `absent` trigger. Inherit
            // it even if this run's timer has already fired.
            Trigger::Absent { after: None, .. } => {
                let cancels = |seen: &&RecentSignal| seen.step == 0;
                let cancelled = theirs.iter().find(cancels)?;
                return (ours.iter().find(cancels).is_none()).then(|| vec![*cancelled]);
            }
            // With `after`, step 0 is the signal that starts the `absent` period, and step 1 is the
            // signal that cancels it.
            Trigger::Absent { .. } => {
                let started = *ours.last().filter(|_| self.is_armed(&way.place))?;
                let cancels = |seen: &&RecentSignal| seen.step == 1 && seen.at >= started.at;
                ours.extend(theirs.iter().find(cancels));
            }
            _ => {}
        }
        (ours.len() > before).then_some(ours)
    }

    /// The signals in `seen` that arrived before the trigger's `within` window closed for this
    /// visit.
    fn signals_in_window(&self, within: Option<&Wait>, seen: &[RecentSignal]) -> Vec<RecentSignal> {
        let began = self.state.visit.began.at;
        let base = &self.compiled.base;
        let end = within.map(|wait| wait.due(began, base, &self.scope(None)).ok());
        let is_in_time = |s: &&RecentSignal| end.is_none_or(|end| Some(s.at) <= end);
        seen.iter().take_while(is_in_time).copied().collect()
    }

    /// Truncates an `all` trigger's [`Progress::Matched`] list to the `own` signals of this visit.
    /// Any further items are left over from an earlier visit, and would be taken to describe the
    /// inherited signals.
    fn drop_matches_of_earlier_visits(&mut self, place: &str, own: usize, inherits: bool) {
        if let Some(Progress::Matched(noted)) = self.state.progress(place)
            && inherits
            && noted.len() > own
        {
            self.emit(Progress::Matched(noted[..own].to_vec()).to_event(place));
        }
    }

    /// Marks a reminder round as sent if `other` has sent it for the same date, unless this run has
    /// sent that round or a later one.
    fn inherit_reminders(&mut self, other: &Execution, theirs: &Stage, ours: &Stage) {
        for (theirs, ours) in counterparts::pair_reminders(&theirs.reminders, &ours.reminders) {
            let (Some(theirs), Some(schedule)) = (theirs, self.schedule(ours)) else {
                continue;
            };
            if is_round_fully_withdrawn(other, &theirs.actions) {
                self.arm_overdue_round(ours, &schedule);
                continue;
            }
            let mut sent = ours.sent_rounds(&self.state, schedule.date);
            let by_other: Vec<u32> = theirs
                .sent_rounds(other, schedule.date)
                .into_iter()
                .filter_map(|round| counterparts::map_round(theirs, ours, round))
                .collect();
            let mut rounds = schedule.rounds.iter().map(|(_, round)| *round);
            let latest = rounds.rfind(|round| sent.contains(round) || by_other.contains(round));
            if let Some(latest) = latest.filter(|round| !sent.contains(round)) {
                sent.push(latest);
                self.emit(Progress::Reminded(schedule.date, sent).to_event(&ours.place));
            }
        }
    }
}

fn has_unsent_optional_message(state: &Execution, way: &Transition) -> bool {
    way.actions
        .iter()
        .filter(|a| a.kind.can_be_message() && !a.options.required)
        .any(|message| state.owed.iter().any(|o| o.action.place == message.place))
}

/// Whether all of a reminder round's messages are still pending and will be withdrawn by the merge.
/// The surviving run can then send the round without duplicates.
fn is_round_fully_withdrawn(state: &Execution, round: &[Action]) -> bool {
    let is_withdrawn = |message: &Action| {
        (!message.options.required || message.options.only_in_stage == Some(true))
            && state.owed.iter().any(|o| o.action.place == message.place)
    };
    let steps = round.chunk_by(Action::is_same_step);
    let mut messages = steps.filter(|versions| versions[0].kind.can_be_message());
    messages.clone().next().is_some() && messages.all(|versions| versions.iter().any(is_withdrawn))
}
