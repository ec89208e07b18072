//! Assigns the customer to a group of a split, and moves them to that group's stage or chooses
//! their version of an email.

use super::DecisionBuilder;
use super::moves::MoveContext;
use crate::data::draw::draw;
use crate::data::signal::Signal;
use crate::executions::event::{Cause, EventKind};
use crate::executions::split::{Group, GroupAssignment, Split};
use crate::language::compiled::Action;

impl DecisionBuilder<'_> {
    /// Assigns the customer to a group and moves to that group's stage. Splits cannot form a loop,
    /// so the recursion through `move_to_stage` terminates.
    pub(super) fn assign_group_and_move(&mut self, split: &Split, signal: Option<&Signal>) {
        let Some((group, assigned)) = self.choose_group(split, signal) else { return };
        self.emit(EventKind::Assigned(assigned));

        let cause = Cause::Split { place: group.place.clone() };
        self.move_to_stage(group.to, cause, MoveContext { transition: None, signal });
    }

    /// The actions of a list that run for this customer: of each tested email, only their version.
    pub(super) fn choose_email_versions<'l>(
        &mut self,
        actions: &'l [Action],
        signal: Option<&Signal>,
    ) -> Vec<&'l Action> {
        let compiled = self.compiled;
        let mut chosen = Vec::with_capacity(actions.len());
        for versions in actions.chunk_by(Action::is_same_step) {
            let version = versions[0].options.version.as_ref();
            let split = version.and_then(|version| compiled.split(&version.test));
            let Some((group, assigned)) = split.and_then(|split| self.choose_group(split, signal))
            else {
                chosen.push(&versions[0]);
                continue;
            };

            // The later rounds of a repeat or reminder have nothing new to record.
            if assigned.counted || self.known_group(&assigned.split) != Some(&assigned.group) {
                self.emit(EventKind::Assigned(assigned));
            }
            chosen.extend(versions.iter().find(|email| email.place == group.place));
        }
        chosen
    }

    /// The group that the customer was last given, in this decision or an earlier one.
    fn known_group(&self, split: &str) -> Option<&String> {
        let just_now = self.events.iter().rev().find_map(|event| match &event.what {
            EventKind::Assigned(assigned) if assigned.split == split => Some(&assigned.group),
            _ => None,
        });
        let stored = self.customer.assignment(&self.compiled.name, split);
        just_now.or(stored.map(|stored| &stored.group))
    }

    fn choose_group<'s>(
        &self,
        split: &'s Split,
        signal: Option<&Signal>,
    ) -> Option<(&'s Group, GroupAssignment)> {
        let compiled = self.compiled;
        let customer = self.customer;
        let stored = customer.assignment(&compiled.name, &split.name);

        let known = self.known_group(&split.name);
        let kept = split.open_groups().find(|group| Some(&group.name) == known);
        let drawn = || {
            split.group_for(draw(&compiled.workspace, &compiled.name, &split.name, &customer.key))
        };
        let group = kept.or_else(drawn)?;

        let was_counted = stored.is_some_and(|stored| stored.counted)
            || self.state.experiments.iter().any(|e| e.split == split.name);
        // Imported history runs no actions, so it does not count in the experiment.
        let counted = !was_counted && self.replay.is_none();
        let has_target = counted && compiled.signal_goal.is_none();
        let target = has_target.then(|| self.experiment_target(compiled, self.occurred, signal));
        let assigned = GroupAssignment {
            split: split.name.clone(),
            group: group.name.clone(),
            version: self.state.version,
            counted,
            target,
            credited: false,
        };
        Some((group, assigned))
    }
}
