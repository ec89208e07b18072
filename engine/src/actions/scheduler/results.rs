//! Records the results of attempts. An outgoing attempt keeps its place in its queue until then, so
//! a shard that cannot commit soon stops sending. The replica keeps the result in memory and
//! resubmits it until it is applied, so the attempt is not repeated.

use super::linking::LinkJob;
use super::{InputInFlight, RETRY_DELAY, Scheduler, TRANSIENT_RETRY_DELAY};
use crate::convert::linking::result_to_proto;
use crate::request::{CustomerInput, CustomerKey, ExecutionKey, Reply};
use crate::shard::leader::outlet::ActionId;
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_journey::executions::decide::AttemptResult;
use std::time::Duration;

impl Scheduler {
    /// Sends the result of an attempt to its execution. With the execution's `id`, the result
    /// follows it across a merge.
    pub(super) fn submit_attempt_result(
        &mut self,
        ours: (CustomerKey, ExecutionKey),
        id: Option<ExecutionId>,
        number: u64,
        attempt: u32,
        result: AttemptResult,
    ) {
        let forward = id.map(|id| result_to_proto(id, number, attempt, &result));
        let Some(next) = self.next_event_number(&ours) else {
            if let Some(result) = forward {
                return self.forward_result_after_merge(ours, result);
            }
            // The execution no longer exists, so the result is not needed.
            let (who, key) = ours;
            let hash = who.hash;
            self.finish_action_attempt(&(who, key, number));
            self.reschedule(hash);
            return;
        };

        let input = CustomerInput::ActionResult {
            execution: ours.1.clone(),
            action: number,
            attempt,
            result,
        };
        let sent = InputInFlight {
            customer: ours.0,
            key: ours.1,
            next,
            // The action counts as running until its result is applied.
            result_of: Some(number),
            forward,
            once: false,
        };
        self.send_input(sent, input, None);
    }

    /// Submits an action's saved result again. This is safe, because an execution ignores a result
    /// that it already has.
    pub(super) fn resubmit(&mut self, action: ActionId) {
        let Some(known) = self.context.outlet.result(&action) else {
            self.finish_action_attempt(&action);
            return self.reschedule(action.0.hash);
        };
        self.attempting.insert(action.clone());
        let (who, key, number) = action;
        self.submit_attempt_result(
            (who, key),
            Some(known.execution),
            number,
            known.attempt,
            known.result,
        );
    }

    /// Schedules a saved result to be submitted again, unless it has been applied. Returns whether
    /// it was scheduled.
    pub(super) fn resubmit_later(&mut self, action: &ActionId, reply: &Reply) -> bool {
        let is_transient =
            matches!(reply, Reply::Unknown(_) | Reply::NotOwner | Reply::Overloaded { .. });
        let Some(known) = self.context.outlet.result(action) else {
            return false;
        };
        if !is_transient {
            // Free the queue slot, so that an execution that keeps rejecting its result does not
            // block other customers' attempts.
            self.free_slot(action);
            if !self.awaits_result(action, known.attempt) {
                return false;
            }
        }
        let pause = if is_transient { TRANSIENT_RETRY_DELAY } else { RETRY_DELAY };
        let (who, key, number) = action.clone();
        self.link_jobs.spawn(async move {
            tokio::time::sleep(Duration::from_micros(pause.0.unsigned_abs())).await;
            (who, LinkJob::Resubmit(key, number))
        });
        true
    }

    /// Whether the committed state still lacks the result of an attempt.
    fn awaits_result(&self, (who, key, number): &ActionId, attempt: u32) -> bool {
        let state = self.context.state.lock();
        let Ok(Some(customer)) = state.customer(who.hash, &who.workspace, &who.key) else {
            return false;
        };
        let execution = customer.execution(&key.journey, key.instance.as_deref(), key.run);
        execution
            .is_some_and(|e| e.owed.iter().any(|o| o.number == *number && o.attempts < attempt))
    }
}
