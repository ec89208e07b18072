//! The step that gives the result of an awaited action.

use super::form::{ActionEnd, Step};
use super::{TEST_RESULT_DETAIL, TestRun};
use crate::data::value::Value;
use crate::executions::decide::{AttemptResult, Command, CommandKind, ExecutionInput};
use crate::executions::event::Action;
use crate::executions::execution::PendingAction;
use crate::executions::task::Task;
use crate::problem::shorten;
use crate::testing::simulate::Key;

/// The action's number, if `input` is a failure that the test itself supplied.
pub(super) fn action_failed_by_test(input: &ExecutionInput<'_>) -> Option<u64> {
    let ExecutionInput::ActionResult { action, result, .. } = input else {
        return None;
    };
    matches!(result, AttemptResult::Failed { error } if error == TEST_RESULT_DETAIL)
        .then_some(*action)
}

impl TestRun<'_> {
    /// Applies a `result` step to its pending action. Returns the reason if a task rejects the
    /// result.
    pub(super) fn apply_result(
        &mut self,
        step: &Step,
        end: &ActionEnd,
    ) -> Result<Option<String>, String> {
        let text = || TEST_RESULT_DETAIL.to_owned();
        let result = match end.is.as_str() {
            "done" => match &end.gives {
                Some(given) => AttemptResult::Completed {
                    detail: text(),
                    result: given.value(self.text).map_err(|wrong| format!("`gives`: {wrong}"))?,
                },
                None => AttemptResult::Done { detail: text() },
            },
            "failed" => AttemptResult::Failed { error: text() },
            "skipped" => AttemptResult::Skipped { reason: text().into() },
            other => {
                return Err(format!(
                    "`is` is {:?}: expected done, failed or skipped",
                    shorten(other)
                ));
            }
        };

        let key = Key::from_execution(
            self.execution(step, &[])?
                .ok_or("no execution has started, so no action can have a result")?,
        );
        if let Some(command) = self.task_completion(&key, end, &result) {
            return Ok(self.simulation.command(&key, &command).err().map(|r| r.text));
        }
        if let Some(number) = self.pending_action(&key, end).map(|owed| owed.number) {
            self.simulation.supply_result_by_number(&key, number, result);
            return Ok(None);
        }

        let state = self.simulation.execution(&key);
        let owed: Vec<&str> =
            state.into_iter().flat_map(|s| &s.owed).map(|o| o.action.place.as_str()).collect();
        Err(format!(
            "no action {:?}{} is waiting for a result: {}",
            shorten(&end.action),
            end.nth.map_or_else(String::new, |nth| format!(" with `nth: {nth}`")),
            if owed.is_empty() {
                "none is".to_owned()
            } else {
                format!("these are: {}", owed.join(", "))
            }
        ))
    }

    /// The action that a result is for.
    fn pending_action(&self, key: &Key, end: &ActionEnd) -> Option<&PendingAction> {
        let is_it = |a: &Action| a.awaited.as_ref() == Some(&end.action) || a.place == end.action;
        let owed = self.simulation.execution(key)?.owed.iter();
        (owed.filter(|owed| is_it(&owed.action))).nth(end.nth.map_or(0, |nth| nth.get() - 1))
    }

    /// Builds the command with which a person would complete the task, so that the result is
    /// validated against the task's `outcomes`. Returns `None` if no command is needed.
    fn task_completion(
        &self,
        key: &Key,
        end: &ActionEnd,
        result: &AttemptResult,
    ) -> Option<Command> {
        let owed = self.pending_action(key, end)?;
        let task = Task::from_action(&owed.action)?;
        let result = match result {
            AttemptResult::Completed { result, .. } => result.clone(),
            AttemptResult::Done { .. } if end.notes.is_some() || !task.outcomes().is_empty() => {
                Value::Null
            }
            _ => return None,
        };
        Some(Command {
            id: "result".to_owned(),
            actor: TEST_RESULT_DETAIL.to_owned(),
            reason: String::new(),
            expected_visit: None,
            what: CommandKind::CompleteTask {
                action: owed.number,
                result: Ok(result),
                notes: end.notes.clone().unwrap_or_default(),
            },
        })
    }
}
