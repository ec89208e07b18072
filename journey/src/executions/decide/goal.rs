//! Records when an execution reaches its journey's goal, and credits the experiments that it takes
//! part in.

use super::DecisionBuilder;
use crate::customers::adoption::Milestone;
use crate::data::signal::Signal;
use crate::data::time::Time;
use crate::executions::event::EventKind;
use crate::executions::split::{ExperimentTarget, measurement_start};
use crate::language::compiled::CompiledJourney;

impl DecisionBuilder<'_> {
    /// Records the goals reached by arriving in the current stage. Like all reporting, this uses
    /// event time.
    pub(super) fn reach_goals(&mut self, signal: Option<&Signal>) {
        let Some(here) = self.stage() else { return };
        let compiled = self.compiled;
        if let Some(goal) = &compiled.goal
            && compiled.stages[goal.stage].name == here.name
            && self.state.goal.is_none()
        {
            let within = goal.within.as_ref().is_none_or(|wait| {
                let from = self.state.started.occurred;
                let due = wait.due(from, &compiled.base, &self.scope(signal));
                // If the end of the window cannot be computed, the goal counts as reached in time,
                // as it does in experiments.
                due.map_or(true, |due| self.occurred <= due)
            });
            self.emit(EventKind::GoalReached { within, stage: Some(here.name.clone()) });
        }
        self.credit_goal_reached(Some(&here.name));
    }

    /// Counts a success in each experiment whose goal is `stage`, or a conversion if `stage` is
    /// `None`.
    pub(super) fn credit_goal_reached(&mut self, stage: Option<&str>) {
        let occurred = self.occurred;
        self.credit_experiments(|target| {
            target.is_met_by(stage, occurred) && occurred >= measurement_start(target.from)
        });
    }

    /// After a merge, counts a success in each experiment whose goal another of the customer's runs
    /// has reached since the split.
    pub(super) fn credit_milestones(&mut self, milestones: &[Milestone]) {
        self.credit_experiments(|target| {
            milestones
                .iter()
                .filter(|m| m.occurred >= target.from)
                .any(|m| target.is_met_by(m.stage.as_deref(), m.occurred))
        });
    }

    fn credit_experiments(&mut self, is_met: impl Fn(&ExperimentTarget) -> bool) {
        let met = self
            .state
            .experiments
            .iter()
            .filter(|assigned| assigned.unreached_target().is_some_and(&is_met));
        for event in met.map(|assigned| assigned.credit_event()).collect::<Vec<_>>() {
            self.emit(event);
        }
    }

    /// What counts as a success in an experiment under `version`: the goal's stage, and its time
    /// window starting at `from`.
    pub(super) fn experiment_target(
        &self,
        version: &CompiledJourney,
        from: Time,
        signal: Option<&Signal>,
    ) -> ExperimentTarget {
        let goal = version.goal.as_ref();
        let due = goal
            .and_then(|goal| goal.within.as_ref())
            .map(|wait| wait.due(from, &version.base, &self.scope(signal)));
        ExperimentTarget {
            stage: goal.map(|goal| version.stages[goal.stage].name.clone()),
            from,
            // If the end of the window cannot be computed, leave it open rather than miss a
            // success.
            until: due.and_then(Result::ok),
        }
    }
}
