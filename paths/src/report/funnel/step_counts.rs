//! Counts the step at which each attempt at a funnel stopped.

use super::matcher::{Attempt, AttemptState};
use crate::report::merge::merge_fields;
use crate::report::statistics::share;
use crate::report::types::{AxisEntry, FunnelGroup};

#[derive(Clone, Default)]
pub(super) struct FurthestStepCounts {
    /// For each step, the cases that got no further. The other two lists are parts of this one.
    pub stopped: Vec<u64>,
    pub in_progress: Vec<u64>,
    pub finished: Vec<u64>,
}
merge_fields!(FurthestStepCounts { stopped, in_progress, finished });

impl FurthestStepCounts {
    pub fn new(steps: usize) -> FurthestStepCounts {
        FurthestStepCounts {
            stopped: vec![0; steps],
            in_progress: vec![0; steps],
            finished: vec![0; steps],
        }
    }

    /// Counts an attempt that took at least the first step.
    pub fn add(&mut self, attempt: Attempt<'_>) {
        let step = attempt.steps.len() - 1;
        self.stopped[step] += 1;
        match attempt.state {
            AttemptState::InProgress => self.in_progress[step] += 1,
            AttemptState::Finished => self.finished[step] += 1,
            AttemptState::Over => {}
        }
    }

    pub fn reached_per_step(&self) -> Vec<u64> {
        let mut reached = self.stopped.clone();
        for step in (1..reached.len()).rev() {
            reached[step - 1] += reached[step];
        }
        reached
    }

    /// Combines the counts with the entry of their group or period.
    pub fn to_funnel_group(&self, entry: &AxisEntry, with_progress: bool) -> FunnelGroup {
        let reached = self.reached_per_step();
        let ends = reached.last().zip(reached.first());
        FunnelGroup {
            entry: entry.clone(),
            conversion: ends.and_then(|(last, first)| share(*last, *first)),
            reached,
            in_progress: with_progress.then(|| self.in_progress.clone()),
            finished: self.finished.iter().any(|count| *count > 0).then(|| self.finished.clone()),
            periods: None,
        }
    }
}
