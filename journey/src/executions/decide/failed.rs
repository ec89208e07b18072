//! Manually retries or skips an action that has failed or is waiting for an automatic retry. Both
//! also work on an ended execution, where they cause no move.

use super::render::status_path;
use super::{DecisionBuilder, Refusal};
use crate::data::value::Value;
use crate::executions::event::{ActionOutcome, Attribution, EventKind};
use crate::executions::execution::{FailedAction, PendingAction};
use crate::limits;

/// The actor recorded for automatic retries and skips.
pub(super) const SYSTEM_ACTOR: &str = "sojourn";

impl DecisionBuilder<'_> {
    /// Makes a failed action pending again, with a new series of attempts.
    pub(super) fn retry_action(
        &mut self,
        number: u64,
        new_key: bool,
        by: Attribution,
    ) -> Result<(), Refusal> {
        self.stop_retrying(number, &by, false);
        let failed = self.failed_action(number)?;
        if failed.unrendered.is_some() {
            return self.render_again(&failed, by);
        }
        let is_outdated = self.state.is_action_superseded(number);
        if let Some(full) = self.pending_limit_error(failed.action.body.len()) {
            return Err(Refusal::new(format_args!(
                "{full}: retry it when some of them are settled"
            )));
        }
        self.emit(EventKind::Retried { action: number, new_key, by });
        if !is_outdated {
            self.set_action_status(&failed, "pending");
        }
        Ok(())
    }

    /// Abandons a failed action.
    pub(super) fn skip_action(&mut self, number: u64, by: Attribution) -> Result<(), Refusal> {
        self.stop_retrying(number, &by, true);
        let failed = self.failed_action(number)?;
        let is_outdated = self.state.is_action_superseded(number);
        self.emit(EventKind::Skipped { action: number, by });
        if !is_outdated {
            self.set_action_status(&failed, "skipped");
        }
        Ok(())
    }

    /// Retries or skips each failed action, oldest first. One that still cannot be rendered does
    /// not hold up the others.
    pub(super) fn retry_or_skip_failed_actions(
        &mut self,
        settle: impl Fn(&mut Self, u64) -> Result<(), Refusal>,
    ) -> Result<(), Refusal> {
        let failed: Vec<(u64, bool)> =
            self.state.failures().map(|f| (f.number, f.unrendered.is_some())).collect();
        let mut refusal = Refusal::new("this execution has no failed actions");
        for (number, is_unrendered) in failed {
            match settle(self, number) {
                Err(why) if is_unrendered => refusal = why,
                settled => settled?,
            }
        }
        if self.events.is_empty() {
            return Err(refusal);
        }
        Ok(())
    }

    /// Skips the oldest failed actions until the rest fit the limits, starting with messages that
    /// await an address. The latest is always kept.
    pub(super) fn trim_failed_actions(&mut self) {
        loop {
            let failed = &self.state.failed;
            let bytes: usize = failed.iter().map(FailedAction::size).sum();
            let full = failed.len() > limits::MAX_FAILED_ACTIONS
                || bytes > limits::MAX_FAILED_ACTION_BYTES;
            let earlier = &failed[..failed.len().saturating_sub(1)];
            let first = earlier.iter().find(|f| f.awaits_address()).or(earlier.first());
            let Some(first) = first.filter(|_| full) else {
                return;
            };
            let action = first.number;
            let reason = format!(
                "at most {} failed actions or {} bytes of them are kept",
                limits::MAX_FAILED_ACTIONS,
                limits::MAX_FAILED_ACTION_BYTES
            );
            self.emit(EventKind::Skipped {
                action,
                by: Attribution { actor: SYSTEM_ACTOR.to_owned(), reason },
            });
        }
    }

    /// Marks an action that is waiting for a retry as failed, so that it can be retried or skipped
    /// manually. With `untried`, this includes one that has not been attempted yet, for example
    /// because its endpoint is down.
    fn stop_retrying(&mut self, number: u64, by: &Attribution, untried: bool) {
        let waits = |o: &&PendingAction| o.number == number && (untried || o.next.is_some());
        if let Some(attempt) = self.state.owed.iter().find(waits).map(|o| o.attempts) {
            self.emit(EventKind::Settled {
                action: number,
                attempt,
                outcome: ActionOutcome::Failed {
                    error: format!("its attempts were ended by {}", by.actor),
                },
            });
        }
    }

    /// Looks up a failed action. The refusal lists the valid numbers.
    fn failed_action(&self, number: u64) -> Result<FailedAction, Refusal> {
        if let Some(found) = self.state.failures().find(|f| f.number == number) {
            return Ok(found.clone());
        }
        if let Some(owed) = self.state.owed.iter().find(|o| o.number == number) {
            let attempts = owed.attempts;
            return Err(Refusal::new(format_args!(
                "action {number} has not failed: it is still pending after {attempts} attempts, and will be retried automatically"
            )));
        }
        let numbers: Vec<String> = self.state.failures().map(|f| f.number.to_string()).collect();
        let mut text = if numbers.is_empty() {
            format!("action {number} has not failed: this execution has no failed actions")
        } else {
            format!("action {number} has not failed: expected one of {}", numbers.join(", "))
        };

        let retrying = self.state.owed.iter().filter(|owed| owed.next.is_some());
        text.extend(retrying.map(|owed| {
            format!(
                "; action {} ({}) is waiting for its next attempt",
                owed.number,
                owed.action.kind.word()
            )
        }));
        Err(Refusal::new(text))
    }

    /// Updates `action.<name>.status` for an action with an `await` name, and re-evaluates the
    /// conditions.
    fn set_action_status(&mut self, failed: &FailedAction, status: &str) {
        let Some(name) = failed.action.awaited.as_ref().filter(|_| !self.state.is_ended()) else {
            return;
        };
        self.set_fact(status_path(name), Value::String(status.to_owned()));
        if self.needs_reevaluation {
            self.reevaluate();
        }
    }
}
