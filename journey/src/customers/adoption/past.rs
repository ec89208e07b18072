//! What a customer's record remembers about the endings and goals of their runs, for a later merge.

use crate::customers::customer::Run;
use crate::data::time::Time;
use crate::executions::event::{Event, EventKind};
use crate::executions::execution::Status;
use crate::executions::split::CONVERTED_OUTCOME;
use crate::language::compiled::{CompiledJourney, Stage};
use crate::limits;
use crate::linking::MERGED_OUTCOME;

/// A summary of a run and the earlier runs of the same journey and instance. It is empty in
/// records written before level 9.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RunHistory {
    /// Whether a timer ended this run before it converted or reached its goal; `None` while that is
    /// not known.
    pub lapsed: Option<bool>,
    /// When this run or an earlier one last ended (processing time), not counting runs that timed
    /// out or were ended by a merge.
    pub settled: Option<Time>,
    /// The latest goals and conversions, oldest first; at most
    /// [`limits::MAX_MILESTONES_PER_INSTANCE`].
    pub milestones: Vec<Milestone>,
    /// The event time of the signal that ended this run, if older signals must not start another.
    /// From feature level 10.
    pub ended_by: Option<Time>,
}

/// A goal that a run reached, or a conversion.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Milestone {
    /// The event time.
    pub occurred: Time,
    /// The goal's stage; `None` for a conversion.
    pub stage: Option<String>,
}

impl RunHistory {
    /// The combined history of these runs, which the next run inherits.
    pub(crate) fn inherited_from<'a>(runs: impl Iterator<Item = &'a Run>) -> RunHistory {
        let mut past = RunHistory::default();
        for run in runs {
            past.settled = past.settled.max(run.past.settled);
            past.ended_by = past.ended_by.max(run.past.ended_by);
            past.add_milestones(run.past.milestones.iter().cloned());
        }
        past
    }

    /// Updates the history for one of the run's events.
    pub(crate) fn record_event(&mut self, event: &Event) {
        let occurred = event.occurred;
        match &event.what {
            EventKind::GoalReached { stage, .. } if stage.is_some() => {
                let stage = stage.clone();
                self.add_milestones([Milestone { occurred, stage }]);
            }
            EventKind::Migrated(migrated) => {
                for stage in self.milestones.iter_mut().flat_map(|m| &mut m.stage) {
                    migrated.rename(stage);
                }
            }
            EventKind::Ended { outcome, lapsed: Some(lapsed), .. } => {
                self.lapsed = Some(*lapsed);
                if !lapsed && outcome.as_deref() != Some(MERGED_OUTCOME) {
                    self.settled = self.settled.max(Some(event.at));
                }
                if outcome.as_deref() == Some(CONVERTED_OUTCOME) {
                    let stage = None;
                    self.add_milestones([Milestone { occurred, stage }]);
                }
            }
            _ => {}
        }
    }

    fn add_milestones(&mut self, milestones: impl IntoIterator<Item = Milestone>) {
        let all = &mut self.milestones;
        all.extend(milestones);
        all.sort();
        all.dedup();
        all.drain(..all.len().saturating_sub(limits::MAX_MILESTONES_PER_INSTANCE));
    }
}

impl Run {
    /// When this run or an earlier one last ended, other than by timing out or a merge. `version`
    /// is the run's journey version.
    pub(super) fn finished_at(&self, version: Option<&CompiledJourney>) -> Option<Time> {
        let is_unrecorded =
            self.past.lapsed.is_none() && self.outcome.as_deref() != Some(MERGED_OUTCOME);
        let own = self.ended.filter(|_| is_unrecorded && !self.infer_ended_by_timer(version));
        self.past.settled.max(own)
    }

    /// Infers from the run's status and the journey's definition that a timer ended the run. Used
    /// in place of [`RunHistory::lapsed`], which records written before level 9 lack.
    fn infer_ended_by_timer(&self, version: Option<&CompiledJourney>) -> bool {
        if self.status != Status::Completed {
            return self.status == Status::Expired;
        }
        let Some(version) = version else { return false };

        let is_the_end = |to: usize| version.stages[to].end == self.outcome;
        let is_led_to_by_signal = |stage: &Stage| {
            stage
                .transitions
                .iter()
                .filter(|way| way.to.is_some_and(is_the_end))
                .any(|way| !way.trigger.is_timed())
        };
        self.outcome.as_deref() != Some(CONVERTED_OUTCOME)
            && !version.goal.as_ref().is_some_and(|goal| is_the_end(goal.stage))
            && !version.stages.iter().any(is_led_to_by_signal)
    }
}
