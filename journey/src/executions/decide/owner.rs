//! Runs `on_move` actions, and assigns tasks to the person whom the journey names as `owner`.

use super::DecisionBuilder;
use super::unrendered::system_attribution;
use crate::data::signal::Signal;
use crate::executions::event::EventKind;
use crate::executions::notes;
use crate::language::action_kind::Destination;
use crate::language::compiled::{Action, Body};
use crate::language::lint::templates;
use crate::language::outline::to_login_name;

/// Whether an `on_move` action may describe the latest move, because it reads `execution` or uses a
/// stored template.
pub(super) fn describes_move(action: &Action) -> bool {
    let has_template = action.kind.has_destination(Destination::Relay)
        && matches!(&action.body, Body::Map(keys) if keys.contains_key("template"));
    let mut expressions = templates(action).into_iter().flat_map(|t| t.expressions());
    action.runs_on_every_move()
        && (has_template || expressions.any(|e| e.reads_builtin("execution")))
}

impl DecisionBuilder<'_> {
    /// Records the previous stage and runs the `on_move` actions. Call this right after emitting
    /// `Moved`.
    pub(super) fn announce_move(&mut self, from: &str, signal: Option<&Signal>) {
        let compiled = self.compiled;
        if compiled.uses.ownership {
            self.emit(notes::previous_stage_event(self.state.visit.number, from));
            self.create_actions(&compiled.on_move, signal);
        }
    }

    /// Assigns a newly created task to the journey's `owner`, if it is addressed to them.
    pub(super) fn assign_to_owner(&mut self, action: &Action, number: u64) {
        if self.replay.is_none()
            && action.kind.has_destination(Destination::Person)
            && self.compiled.is_for_owner(action)
            && let Some(task) = self.state.owed.iter().find(|owed| owed.number == number)
        {
            self.emit(EventKind::Claimed {
                action: number,
                to: to_login_name(&task.action.to),
                by: system_attribution("the task is for the owner"),
            });
        }
    }
}
