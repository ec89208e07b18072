//! Passes each request for this specific record to the type that decides it. Unlike a signal, such
//! a request is not redirected if the record has been merged.

use super::draft::Response;
use super::erasing::Erasure;
use super::eviction::Eviction;
use super::linking::Linker;
use super::state::Unread;
use super::time_repair::TimeRepair;
use super::turn::turn_input;
use super::{AwakeCustomer, repeated_rows};
use crate::convert::linking::result_from;
use crate::linking::Answer;
use crate::request::{ExecutionKey, Input, MergeStep, Reply};
use sojourn_proto::stored;
use std::sync::Arc;

impl AwakeCustomer {
    /// Decides a record step or a housekeeping input.
    pub(super) async fn decide_record_request(
        &mut self,
        sent: &Arc<Input>,
    ) -> Result<Response, Reply> {
        // Steps are decided and answered on committed state only.
        if sent.is_record_step() && !self.await_commit().await? {
            return Ok(Answer::Busy.into());
        }

        match &**sent {
            Input::Link(step) => self.link(step).await,
            Input::ForwardedResult(result) => Box::pin(self.forwarded(result)).await,
            Input::BatchItem(item) => {
                let record = self.caught_up(false).await?;
                Box::pin(self.batch_item(sent, &record, item)).await
            }

            Input::Erase(request) => Ok(match Erasure::plan(&self.state, request) {
                Ok(erasure) => Response::Decision(erasure.into_draft(&mut self.state)),
                Err(answer) => answer.into(),
            }),
            Input::ForgetConflicts(request) => {
                let record = self.state.record();
                Linker::new(&mut self.state, record).forget_conflicts(request)
            }

            Input::ReadPast(request) => {
                let request = stored::PastRequest::clone(request);
                Box::pin(self.state.past().read_page(request)).await.map(Response::from)
            }
            Input::FindFirstCopy(request) => {
                Box::pin(repeated_rows::first_copy(&self.state, request)).await.map(Response::from)
            }

            Input::Evict => self.evict(Eviction::plan_if_idle(&self.state)).await,
            Input::Expire(released) => {
                let eviction =
                    Box::pin(Eviction::plan_by_age(&self.state, released.clone())).await?;
                self.evict(eviction).await
            }

            Input::RepairTime => self.repair_time().await,
            Input::BackdateConsent => {
                let record = self.caught_up(true).await?;
                TimeRepair::new(&self.state, record).backdate_consent()
            }

            Input::Signal { .. }
            | Input::Command { .. }
            | Input::Timer { .. }
            | Input::ActionResult { .. }
            | Input::Release { .. }
            | Input::Audiences => Err(Reply::internal("the input has no handler")),
        }
    }

    /// Waits for the customer's pending decisions, and returns whether they were all applied.
    async fn await_commit(&mut self) -> Result<bool, Reply> {
        let state = &mut self.state;
        state.await_decision(state.last()).await;

        let is_applied = state.is_applied().map_err(Reply::internal)?;
        if !is_applied && state.is_vacant {
            // A tombstone can be replaced without going through this awake customer, so reload it
            // for the next request.
            state.unread = Unread::Evicted;
        }
        Ok(is_applied)
    }

    async fn link(&mut self, step: &MergeStep) -> Result<Response, Reply> {
        let record = match step {
            // These steps transfer history to another customer, so bring the audiences up to date
            // first.
            MergeStep::Freeze(_) | MergeStep::Offer(_) | MergeStep::Unlink(_) => {
                self.caught_up(true).await?
            }
            _ => self.state.record(),
        };
        Linker::new(&mut self.state, record).decide_step(step).await
    }

    async fn evict(&mut self, eviction: Option<Eviction>) -> Result<Response, Reply> {
        let Some(eviction) = eviction else {
            return Ok(Response::unchanged());
        };

        // Update the audiences while the history still exists. Their signal counts stay in the
        // record, so an expiry changes no membership.
        let record = if eviction.deletes_history() {
            self.caught_up(true).await?
        } else {
            self.state.record()
        };
        Ok(Response::Decision(eviction.into_draft(&mut self.state, record)))
    }

    async fn repair_time(&mut self) -> Result<Response, Reply> {
        let record = self.caught_up(true).await?;
        let response = TimeRepair::new(&self.state, record).rewind()?;
        if matches!(response, Response::Decision(_)) {
            // Release the executions' actors, which would otherwise keep the unrepaired times.
            self.let_executions_go();
        }
        Ok(response)
    }

    /// Records the result of an action attempt that started before a merge moved its execution
    /// here. If the execution has moved again, replies with its new record.
    async fn forwarded(&mut self, result: &stored::ForwardedResult) -> Result<Response, Reply> {
        let record = self.state.record();
        let id = result.execution.parse().ok();
        let here = id.and_then(|id| record.execution_by_id(id));
        let Some(execution) = here.filter(|_| !record.linking.is_frozen()) else {
            let answer = match id.and_then(|id| record.linking.moved_to(id)) {
                Some(to) => Answer::Pointer(to.clone()),
                None if here.is_some() => Answer::Busy,
                None => Answer::No,
            };
            return Ok(answer.into());
        };

        let sent = Arc::new(Input::ActionResult {
            execution: ExecutionKey::of(execution),
            action: result.action,
            attempt: result.attempt,
            result: result_from(result),
        });
        self.take_turn(&sent, turn_input(&sent)?).await
    }
}
