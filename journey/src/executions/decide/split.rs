//! Assigns the customer to a group of a split, and moves them to that group's stage.

use super::DecisionBuilder;
use super::moves::MoveContext;
use crate::data::draw::draw;
use crate::data::signal::Signal;
use crate::executions::event::{Cause, EventKind};
use crate::executions::split::{GroupAssignment, Split};

impl DecisionBuilder<'_> {
    /// Assigns the customer to a group and moves to that group's stage. Splits cannot form a loop,
    /// so the recursion through `move_to_stage` terminates.
    pub(super) fn assign_group_and_move(&mut self, split: &Split, signal: Option<&Signal>) {
        let compiled = self.compiled;
        let customer = self.customer;
        let stored = customer.assignment(&compiled.name, &split.name);

        let just_now = self.events.iter().rev().find_map(|event| match &event.what {
            EventKind::Assigned(assigned) if assigned.split == split.name => Some(&assigned.group),
            _ => None,
        });
        let known = just_now.or(stored.map(|stored| &stored.group));
        let kept = split.open_groups().find(|group| Some(&group.name) == known);
        let drawn = || {
            split.group_for(draw(&compiled.workspace, &compiled.name, &split.name, &customer.key))
        };
        let Some(group) = kept.or_else(drawn) else {
            return;
        };

        let was_counted = stored.is_some_and(|stored| stored.counted)
            || self.state.experiments.iter().any(|e| e.split == split.name);
        // Imported history runs no actions, so it does not count in the experiment.
        let counted = !was_counted && self.replay.is_none();
        let has_target = counted && compiled.signal_goal.is_none();
        let target = has_target.then(|| self.experiment_target(compiled, self.occurred, signal));
        self.emit(EventKind::Assigned(GroupAssignment {
            split: split.name.clone(),
            group: group.name.clone(),
            version: self.state.version,
            counted,
            target,
            credited: false,
        }));

        let cause = Cause::Split { place: group.place.clone() };
        self.move_to_stage(group.to, cause, MoveContext { transition: None, signal });
    }
}
