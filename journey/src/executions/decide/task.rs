//! Claiming, completing and cancelling tasks.

use super::render::{notes_path, status_path};
use super::{AttemptResult, DecisionBuilder, Refusal};
use crate::data::value::Value;
use crate::executions::event::{Attribution, EventKind};
use crate::executions::execution::PendingAction;
use crate::executions::task::{Task, cancellation};
use crate::language::action_kind::Destination;
use crate::language::place::{Part, Place};
use crate::limits;

impl DecisionBuilder<'_> {
    /// Assigns or releases a task.
    pub(super) fn claim_task(
        &mut self,
        number: u64,
        to: &str,
        by: Attribution,
    ) -> Result<(), Refusal> {
        let task = self.find_task(number)?;
        if let Some(has) = task.claimed.filter(|has| !to.is_empty() && has != to) {
            return Err(Refusal::new(format_args!(
                "task {number} is assigned to {has}: release it first"
            )));
        }
        self.emit(EventKind::Claimed { action: number, to: to.to_owned(), by });
        Ok(())
    }

    /// Completes a task, or marks it as failed.
    pub(super) fn complete_task(
        &mut self,
        number: u64,
        result: &Result<Value, String>,
        notes: &str,
        by: &Attribution,
    ) -> Result<(), Refusal> {
        let owed = self.find_task(number)?;
        let notes = notes.trim();
        let result = match result {
            Ok(result) => {
                let bytes = result.to_json().len();
                if bytes > limits::MAX_FACT_BYTES {
                    return Err(Refusal::new(format_args!(
                        "the result has {bytes} bytes: expected at most {}",
                        limits::MAX_FACT_BYTES
                    )));
                }

                let task = Task::from_action(&owed.action);
                let result = task
                    .as_ref()
                    .map(|t| t.normalize_result(self.compiled, result))
                    .transpose()?
                    .unwrap_or_else(|| result.clone());

                // The timeline keeps the outcome and notes even if the journey does not await the
                // task.
                let mut detail = by.actor.clone();
                if task.is_some_and(|task| !task.outcomes().is_empty()) {
                    detail = format!("{detail} chose {}", result.to_text());
                }
                if !notes.is_empty() {
                    detail = format!("{detail}: {notes}");
                }
                AttemptResult::Completed { detail, result }
            }
            Err(why) if notes.is_empty() => {
                AttemptResult::Failed { error: format!("{}: {why}", by.actor) }
            }
            Err(why) => AttemptResult::Failed { error: format!("{}: {why} ({notes})", by.actor) },
        };

        if let Some(name) = &owed.action.awaited
            && !notes.is_empty()
            && !self.state.is_ended()
            && !self.state.is_action_superseded(number)
        {
            self.set_fact(notes_path(name), Value::String(notes.to_owned()));
        }
        self.handle_action_result(number, owed.attempts.saturating_add(1), result);
        Ok(())
    }

    /// Cancels the open tasks that have `cancel_on_leave`. Call this before creating the `leave`
    /// and transition actions, or their tasks would be cancelled too.
    pub(super) fn cancel_tasks(&mut self) {
        let has_migrated_actions = self.state.owed.iter().any(|owed| owed.carried.is_some());
        if !self.compiled.uses.task_options && !has_migrated_actions {
            return;
        }
        let first = self.events.first().map_or(u64::MAX, |event| event.number);
        // Keep a task that a deadline has just opened: if the deadline also moves the customer, the
        // task belongs to the next stage.
        let just_escalated = |o: &PendingAction| {
            o.number >= first && matches!(Place::parse(&o.action.place).part, Part::Deadline(_))
        };
        let open = self.state.owed.iter().filter(|o| !just_escalated(o));
        let stage = &self.state.visit.stage;
        let cancelled: Vec<_> = open
            .filter_map(|o| {
                let awaited = o.action.awaited.clone();
                let deciding = awaited.filter(|_| !self.state.is_action_superseded(o.number));
                Some((cancellation(o, stage)?, deciding))
            })
            .collect();
        for (event, awaited) in cancelled {
            self.emit(event);
            if let Some(name) = awaited {
                self.set_fact(status_path(&name), Value::String("skipped".to_owned()));
            }
        }
    }

    fn find_task(&self, number: u64) -> Result<PendingAction, Refusal> {
        let is_it = |o: &&PendingAction| {
            o.number == number && o.action.kind.has_destination(Destination::Person)
        };
        let open = self.state.owed.iter().find(is_it).cloned();
        open.ok_or_else(|| {
            Refusal::new(format_args!(
                "task {number} is no longer open: it was completed or skipped"
            ))
        })
    }
}
