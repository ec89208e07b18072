//! Tasks for people: their outcomes, whether they are still relevant, and where completing one
//! leads.

use crate::customers::customer::Customer;
use crate::data::reason::{SkipCode, SkipReason};
use crate::data::time::Time;
use crate::data::value::Value;
use crate::executions::decide::{
    Command, CommandKind, ExecutionInput, Moment, Refusal, decide_events,
};
use crate::executions::event::{Action, ActionOutcome, EventKind};
use crate::executions::evolve::evolve;
use crate::executions::execution::{Execution, PendingAction, Status};
use crate::language::action_kind::Destination;
use crate::language::compile::MAX_LIST_ITEMS;
use crate::language::compiled::CompiledJourney;
use crate::language::place::{Part, Place};
use crate::problem::shorten;
use std::collections::BTreeMap;

/// The key that lists a task's outcomes.
pub(crate) const OUTCOMES_KEY: &str = "outcomes";
/// The key that cancels a task when the customer leaves the stage.
pub(crate) const CANCEL_ON_LEAVE: &str = "cancel_on_leave";

/// The event that cancels `owed` when the customer leaves `stage`, if it is a task with
/// `cancel_on_leave`.
pub(crate) fn cancellation(owed: &PendingAction, stage: &str) -> Option<EventKind> {
    let task = Task::from_action(&owed.action)?;
    (task.keys.get(CANCEL_ON_LEAVE) == Some(&Value::Bool(true)))
        .then(|| cancellation_event(owed, &format!("left the stage `{stage}`")))
}

/// The event that cancels `owed` when a merge ends its execution, if it is a task that is awaited
/// or tied to the stage.
pub(crate) fn cancellation_by_merge(owed: &PendingAction, stage: &str) -> Option<EventKind> {
    let is_awaited =
        owed.action.kind.has_destination(Destination::Person) && owed.action.awaited.is_some();
    cancellation(owed, stage).or_else(|| is_awaited.then(|| cancellation_event(owed, "was merged")))
}

fn cancellation_event(owed: &PendingAction, why: &str) -> EventKind {
    EventKind::Settled {
        action: owed.number,
        attempt: owed.attempts.saturating_add(1),
        outcome: ActionOutcome::Skipped { reason: SkipReason::cancelled(why) },
    }
}

/// Whether an outcome means that the journey cancelled a task itself, rather than a person or
/// receiver reporting a result.
pub fn is_cancellation(outcome: &ActionOutcome) -> bool {
    matches!(outcome, ActionOutcome::Skipped { reason } if reason.is(SkipCode::Cancelled))
}

/// Normalises an outcome so that comparisons ignore case and surrounding spaces.
pub(crate) fn normalize_outcome(text: &str) -> String {
    text.trim().to_lowercase()
}

/// A task's fields, as they were rendered when it was opened.
#[derive(Debug)]
pub struct Task<'a> {
    action: &'a Action,
    keys: BTreeMap<String, Value>,
}

impl<'a> Task<'a> {
    /// Reads an action; `None` if it is not a task.
    pub fn from_action(action: &'a Action) -> Option<Task<'a>> {
        action
            .kind
            .has_destination(Destination::Person)
            .then(|| Task { action, keys: action.fields() })
    }

    /// The results that the task accepts; empty if it accepts any.
    pub fn outcomes(&self) -> &[Value] {
        outcomes_of(self.keys.get(OUTCOMES_KEY))
    }

    /// Normalises the result that a person entered. Letter case and surrounding spaces are
    /// corrected to those of the task's outcomes or, if it has none, of the text that the journey
    /// compares the result with.
    pub(crate) fn normalize_result(
        &self,
        compiled: &CompiledJourney,
        given: &Value,
    ) -> Result<Value, Refusal> {
        let outcomes = self.outcomes();
        if outcomes.is_empty() {
            let mut tested = self
                .action
                .awaited
                .as_deref()
                .map_or(Vec::new(), |name| tested_results(compiled, name));
            tested.retain(|value| matches!((value, given), (Value::String(_), Value::String(_))));
            return Ok(find_choice(&tested, given).unwrap_or(given).clone());
        }
        find_choice(outcomes, given).cloned().ok_or_else(|| {
            let names: Vec<String> = outcomes.iter().map(|o| shorten(&o.to_text())).collect();
            let problem = match given.to_text().trim() {
                "" => "this task needs an outcome".to_owned(),
                text => format!("`{}` is not an outcome of this task", shorten(text)),
            };
            Refusal::new(format_args!("{problem}: expected one of {}", names.join(", ")))
        })
    }

    /// Why the open task may no longer be needed: the customer has moved on since it was opened.
    pub fn stale_reason(&self, execution: &Execution) -> Option<String> {
        let opened = Time::parse(&self.keys.get("opened")?.to_text()).ok()?;
        let execution = execution.view_for_action(self.action);
        let Place { stage, part, .. } = Place::parse(&self.action.place);
        // A journey often opens a task and continues in the same instant. That makes the task stale
        // only if the journey was meant to wait for its result.
        let of_another_stage = matches!(part, Part::Enter | Part::Repeat(_) | Part::Remind(_))
            && stage != Some(&execution.visit.stage);
        let was_passed_over = of_another_stage && self.action.awaited.is_some();
        let left = was_passed_over || opened < execution.visit.began.at;
        let Some(ended) = execution.ended else {
            return left.then(|| "customer left the stage".to_owned());
        };
        // A task opened as the execution ended, for example by a `leave` action, is meant to be
        // done afterwards, so the ending does not make it stale.
        let cut_short = execution.status != Status::Completed && opened < ended.at;
        (left || cut_short).then(|| match &execution.outcome {
            Some(outcome) => format!("journey ended as {}", outcome.replace('_', " ")),
            None => "journey ended".to_owned(),
        })
    }
}

/// The value of the key `outcomes` as a list of choices; empty if it is anything else.
fn outcomes_of(value: Option<&Value>) -> &[Value] {
    let is_plain = |v: &Value| !matches!(v, Value::Null | Value::List(_) | Value::Map(_));
    match value {
        Some(Value::List(list)) if list.len() <= MAX_LIST_ITEMS && list.iter().all(is_plain) => {
            list
        }
        _ => &[],
    }
}

fn find_choice<'v>(choices: &'v [Value], given: &Value) -> Option<&'v Value> {
    let text = normalize_outcome(&given.to_text());
    let exact = choices.iter().find(|choice| choice.same(given));
    exact.or_else(|| choices.iter().find(|c| normalize_outcome(&c.to_text()) == text))
}

/// The constants that the journey's conditions compare `action.NAME.result` with.
fn tested_results(compiled: &CompiledJourney, name: &str) -> Vec<Value> {
    let path = format!("action.{name}.result");
    let in_stages = compiled.stages.iter().flat_map(|stage| {
        stage
            .transitions
            .iter()
            .map(|t| &t.when)
            .chain(stage.repeats.iter().map(|r| &r.when))
            .chain(stage.reminders.iter().map(|r| &r.when))
    });
    in_stages
        .chain(compiled.exit.iter().map(|exit| &exit.when))
        .flatten()
        .flat_map(|when| when.constants_compared_with(&path))
        .collect()
}

/// The execution as it would be after completing a task now. Nothing is changed.
///
/// # Errors
/// The task is not open, or does not accept the result.
pub fn preview_completion(
    compiled: &CompiledJourney,
    execution: &Execution,
    customer: &Customer,
    completion: CommandKind,
    moment: Moment,
) -> Result<Execution, Refusal> {
    let command = Command {
        id: String::new(),
        actor: String::new(),
        reason: String::new(),
        expected_visit: None,
        what: completion,
    };
    let events =
        decide_events(compiled, execution, customer, ExecutionInput::Command(&command), moment)?;
    let mut after = execution.clone();
    for event in &events {
        evolve(&mut after, event);
    }
    Ok(after)
}
