//! Imported history: fires a customer's replay timers before their next input, and after their last imported signal.
//!
//! Each timer is a decision of its own in the customer's chain, so no later decision is applied without it. The last signal
//! is acknowledged only after all of them: if the owner dies first, the sender repeats it, and the duplicate finishes the job.

use super::{AwakeCustomer, Fault};
use crate::request::{ExecutionKey, Input, Reply, Request, Responder};
use sojourn_journey::decide::Moment;
use sojourn_journey::execution::{Execution, Timer};
use sojourn_journey::owed::earliest_replay;
use sojourn_journey::time::Time;
use sojourn_proto::v1;
use std::sync::Arc;
use tokio::sync::oneshot;

/// How many timers a customer fires before it waits for them to be applied.
const TIMERS_IN_FLIGHT: usize = 64;

impl AwakeCustomer {
    /// Handles a customer's last imported signal, and answers once their remaining overdue timers are applied too.
    pub(super) async fn last_of_history(&mut self, mut request: Request) -> Result<(), Fault> {
        let (signal, receipt) = self.own_request(request.input.clone());
        let (end, finished) = self.own_request(request.input.clone());
        request.decided = true;
        // The turn must not wait: an ignored decision comes back as a later request.
        tokio::spawn(async move {
            let Ok(reply) = receipt.await else { return };
            let is_receipt = matches!(reply, Reply::Receipt(_));
            if is_receipt && !matches!(finished.await, Ok(Reply::Receipt(_))) {
                let why =
                    "the customer's overdue timers may not have fired; send the same id again";
                request.reply(Reply::Unknown(why.into()));
            } else {
                request.reply(reply);
            }
        });
        // A rejected signal may be sent again, so the timers keep waiting for it.
        if self.decide(signal).await? {
            self.end_history(end).await?;
        }
        Ok(())
    }

    /// Fires all of the customer's replay timers, and answers once they are applied.
    pub(super) async fn end_history(&mut self, request: Request) -> Result<(), Fault> {
        self.replay_timers(None, None).await?;
        let last = self.known.as_ref().and_then(|known| known.last);
        let reply = Reply::Receipt(v1::Receipt::default());
        let pending = &self.context.pending;
        pending.answer_after(last, request, reply, &self.session.confirm);
        Ok(())
    }

    /// Ends the customer's history, and has the live executions that it concerns try their conditions.
    pub(super) async fn wake_after_history(&mut self, request: Request) -> Result<(), Fault> {
        self.replay_timers(None, None).await?;
        let executions = self.known.iter().flat_map(|known| &known.executions);
        let waiting = executions.filter(|e| e.awaits_wake() && !e.has_waiting());
        for execution in waiting.map(|e| key_of(e)).collect::<Vec<_>>() {
            let input = Arc::new(Input::Release { execution });
            match self.draft(&input, Moment::now(self.now())).await {
                Ok(draft) => self.propose(self.own_request(input).0, draft)?,
                Err(Reply::Internal(why)) => return Err(why.into()),
                Err(Reply::NotOwner) => {
                    return Err("the leadership ended while waking an execution".into());
                }
                // A held execution tries its conditions when it is resumed.
                Err(_) => {}
            }
        }
        self.end_history(request).await
    }

    /// Fires the replay timers that were due before an input.
    pub(super) async fn catch_up(&mut self, input: &Input) -> Result<(), Fault> {
        match input {
            Input::Signal { signal, .. } => {
                let until = signal.time.filter(|_| signal.history);
                self.replay_timers(until, None).await
            }
            Input::Timer {
                execution,
                visit,
                place,
                ..
            } if self.has_live_timer(execution, *visit, place) => {
                self.replay_timers(None, Some(execution)).await
            }
            _ => Ok(()),
        }
    }

    /// Whether any execution has a replay timer. Almost none does, so this check is all that live traffic pays.
    pub(super) fn has_replay_timers(&self) -> bool {
        let executions = self.known.iter().flat_map(|known| &known.executions);
        let mut timers = executions.flat_map(|execution| &execution.timers);
        timers.any(|timer| timer.replay_at.is_some())
    }

    fn has_live_timer(&self, key: &ExecutionKey, visit: u32, place: &str) -> bool {
        let executions = self.known.iter().flat_map(|known| &known.executions);
        let mut timers = executions.filter(|e| is(e, key)).flat_map(|e| &e.timers);
        timers.any(|t| t.replay_at.is_none() && t.visit == visit && t.place == place)
    }

    /// Fires replay timers in order of due time: those due by `until` (default: all), of one execution (default: all).
    async fn replay_timers(
        &mut self,
        until: Option<Time>,
        only: Option<&ExecutionKey>,
    ) -> Result<(), Fault> {
        // Executions that cannot be decided, such as quarantined ones.
        let mut stuck = Vec::new();
        for fired in 1.. {
            let now = self.now();
            let until = until.map_or(now, |until| until.min(now));
            let wanted = |e: &Execution| {
                only.is_none_or(|key| is(e, key)) && !stuck.iter().any(|key| is(e, key))
            };
            let Some((execution, timer)) = self.next_replay(until, wanted) else {
                break;
            };
            let input = Arc::new(Input::Timer {
                execution: execution.clone(),
                visit: timer.visit,
                place: timer.place,
                round: timer.round,
            });
            match self.draft(&input, Moment::replay(until, now)).await {
                Ok(draft) => self.propose(self.own_request(input).0, draft)?,
                Err(Reply::Internal(why)) => return Err(why.into()),
                Err(Reply::NotOwner) => {
                    return Err("the leadership ended during a history import".into());
                }
                Err(_) => stuck.push(execution),
            }
            if fired % TIMERS_IN_FLIGHT == 0
                && let Some(last) = self.known.as_ref().and_then(|known| known.last)
                && let Some(applied) = self.context.pending.fate_of(last)
            {
                // The sender is dropped once the decision's fate is known.
                let _ = applied.await;
            }
        }
        Ok(())
    }

    /// The earliest replay timer due by `until`.
    fn next_replay(
        &self,
        until: Time,
        wanted: impl Fn(&Execution) -> bool,
    ) -> Option<(ExecutionKey, Timer)> {
        let executions = self.known.iter().flat_map(|known| &known.executions);
        let executions = executions.map(|e| &**e).filter(|e| wanted(e));
        let (execution, timer) = earliest_replay(executions, until)?;
        Some((key_of(execution), timer.clone()))
    }

    /// A request that this customer makes of itself, and its reply.
    pub(super) fn own_request(&self, input: Arc<Input>) -> (Request, oneshot::Receiver<Reply>) {
        let (tx, reply) = oneshot::channel();
        let request = Request {
            customer: self.me.clone(),
            input,
            responder: Responder::once(tx),
            permit: None,
            decided: false,
        };
        (request, reply)
    }
}

fn key_of(execution: &Execution) -> ExecutionKey {
    ExecutionKey {
        journey: execution.journey.clone(),
        instance: execution.instance.clone(),
        run: execution.run,
    }
}

fn is(execution: &Execution, key: &ExecutionKey) -> bool {
    execution.run == key.run
        && execution.journey == key.journey
        && execution.instance == key.instance
}
