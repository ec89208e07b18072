//! Applies a batch's operation to one execution, unless the customer's record shows that this has
//! been done.

use super::AwakeCustomer;
use super::draft::{DecisionDraft, Response};
use super::turn::to_turn_input;
use crate::batch::mark::MarkSubject;
use crate::batch::selection::{self, Operation, Selection};
use crate::bugs::{self, Bug};
use crate::convert::value::identifier_to_proto;
use crate::request::linking::Answer;
use crate::request::{CustomerInput, ExecutionKey, Reply};
use crate::shard::queries::read::ReadError;
use crate::shard::replica::customer::CustomerState;
use sojourn_journey::customers::activity::Activity;
use sojourn_journey::customers::turn::{self, DecisionPart};
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_journey::executions::decide::{Command, CommandKind};
use sojourn_journey::executions::event::EventKind;
use sojourn_journey::executions::execution::Execution;
use sojourn_proto::stored::{self, CatalogBatch};
use sojourn_proto::v1::{self, BatchOutcome, BatchState};
use std::sync::Arc;

/// The answer to a batch item if the record is frozen, no longer has the execution, or has already
/// processed the item.
fn answer_from_record(record: &CustomerState, batch: u64, id: ExecutionId) -> Option<Answer> {
    if record.linking.is_frozen() {
        return Some(Answer::Busy);
    }
    // Redirect to the surviving customer even if the execution has ended, because after a merge
    // only that customer records which batch items are done.
    if let Some(to) = record.linking.moved_to(id).or(record.pointer()) {
        return Some(Answer::Pointer(to.clone()));
    }
    if bugs::has(Bug::IgnoredBatchMarks) {
        return None;
    }

    let earlier = || "the reason was lost when the command had to be repeated".to_owned();
    match MarkSubject::execution(batch, id).outcome(&record.customer) {
        Some(BatchOutcome::Done) => Some(Answer::Done),
        Some(BatchOutcome::Refused) => Some(Answer::Refused(earlier())),
        Some(_) => Some(Answer::Skipped(earlier().into())),
        None => MarkSubject::customer(batch)
            .outcome(&record.customer)
            .map(|_| Answer::Skipped("its customer has already received the signal".into())),
    }
}

/// Why an execution would not receive a signal, although the signal as a whole would be accepted.
fn execution_refusal_reason(draft: &DecisionDraft, execution: &Execution) -> Option<String> {
    let of_journey = draft.changes.parts.iter().filter(|part| part.journey == execution.journey);
    let is_own =
        |part: &DecisionPart| part.run == execution.run && part.instance == execution.instance;
    // If the execution has no part in the decision, look for a refusal by the whole journey (run
    // 0).
    let has_own = of_journey.clone().any(is_own);
    of_journey.filter(|part| is_own(part) || !has_own && part.run == 0).find_map(|part| {
        if let Some(reason) = part.refusal() {
            return Some(reason.to_owned());
        }
        part.events.iter().find_map(|event| match &event.what {
            EventKind::Refused { reason, .. } => Some(reason.to_string()),
            _ => None,
        })
    })
}

pub(super) fn with_batch_marks(mut draft: DecisionDraft, batches: Vec<u64>) -> DecisionDraft {
    draft.changes.add_activity(&Activity { batches, ..Activity::default() });
    draft
}

impl AwakeCustomer {
    /// Handles one item of a batch. `record` is the committed state.
    pub(super) async fn decide_batch_item(
        &mut self,
        sent: &Arc<CustomerInput>,
        record: &CustomerState,
        item: &stored::BatchItem,
    ) -> Result<Response, Reply> {
        let view = self.state.context.view();
        let (Some(batch), Some(selection), Ok(id)) = (
            view.batches.get(item.batch),
            view.selections.get(&item.batch),
            item.execution.parse::<ExecutionId>(),
        ) else {
            return Ok(Answer::Busy.into());
        };

        if let Operation::Enrol(enrol) = &selection.operation {
            return self.enrol(sent, record, (&view, batch, enrol), id).await;
        }
        if let Some(answer) = answer_from_record(record, batch.number, id) {
            return Ok(answer.into());
        }

        let execution = record.execution_by_id(id);
        let input = match self.batch_input(batch, &selection.operation, id, execution) {
            Ok(input) => Arc::new(input),
            Err(why) => return Ok(Answer::Refused(why).into()),
        };
        if let Some(answer) = self.answer_if_applied_or_stopped(batch, &input)? {
            return Ok(answer.into());
        }
        let Some(execution) = execution else {
            return Ok(Answer::Skipped("it has ended".into()).into());
        };

        let holds = matches!(selection.operation, Operation::Command(CommandKind::Hold));
        let exclusion = selection.exclusion_reason(
            &view,
            &record.customer,
            execution,
            self.state.next_decision_time(),
        );
        let response = match exclusion {
            Some(why) => Answer::Skipped(why.into()).into(),
            // Avoid the usual message, which quotes the reason for the hold: an erasure could
            // not remove that from the batch's results.
            None if holds && execution.hold.is_some() => {
                Answer::Refused("it is already held".to_owned()).into()
            }
            None => match self.target_executions(selection, record, execution).await? {
                Some(targets) => self.apply_item(batch.number, &input, &targets).await?,
                None => Answer::Busy.into(),
            },
        };

        if let Response::Reply(Reply::Link(answer)) = &response
            && execution.origin.is_some()
            && let Some(draft) = self.draft_refusal(batch, id, answer)
        {
            // The caller gets the reason once this decision has been applied.
            self.propose_internal(sent.clone(), draft)?;
        }
        Ok(response)
    }

    /// The answer for an item that has already been applied, or whose batch is not running. Looks
    /// up the item's receipt, because a record remembers only a limited number of batch outcomes
    /// and loses them in an unlink.
    pub(super) fn answer_if_applied_or_stopped(
        &self,
        batch: &CatalogBatch,
        input: &CustomerInput,
    ) -> Result<Option<Answer>, Reply> {
        let receipt = self
            .state
            .deduplication_key(input)
            .map(|id| self.state.original_receipt(id, 0))
            .transpose()
            .map_err(Reply::internal)?
            .flatten();
        Ok(match batch.state() {
            _ if receipt.is_some() => Some(Answer::Done),
            BatchState::Running => None,
            BatchState::Cancelling => Some(Answer::No),
            _ => Some(Answer::Busy),
        })
    }

    /// Applies an item to its [targets](Self::target_executions), and notes in the record that they
    /// are done.
    async fn apply_item(
        &mut self,
        batch: u64,
        sent: &Arc<CustomerInput>,
        targets: &[Arc<Execution>],
    ) -> Result<Response, Reply> {
        let mut input = to_turn_input(sent)?;
        if let turn::TurnInput::Signal(delivery) = &mut input {
            delivery.only = Some(targets);
        }

        let draft = match self.run_turn_for_batch_item(sent, input).await? {
            Response::Decision(draft) => draft,
            answer => return Ok(answer),
        };
        if let Some(why) = execution_refusal_reason(&draft, &targets[0]) {
            self.release_actors();
            return Ok(Answer::Refused(why).into());
        }

        let subject =
            |e: &Execution| MarkSubject::execution(batch, e.id(&self.state.customer_key.workspace));
        let mut marks = vec![subject(&targets[0]).mark(BatchOutcome::Done)];
        if input.signal().is_some() {
            marks.push(MarkSubject::customer(batch).mark(BatchOutcome::Done));
            let reached = targets[1..]
                .iter()
                .filter(|other| execution_refusal_reason(&draft, other).is_none());
            marks.extend(reached.map(|other| subject(other).indirectly_affected_mark()));
        }
        Ok(Response::Decision(with_batch_marks(draft, marks)))
    }

    /// The executions that an item changes, starting with the listed one. A customer gets a signal
    /// only once, so it also goes to their other selected executions. `None` if that depends on a
    /// shard that is unavailable.
    async fn target_executions(
        &self,
        selection: &Arc<Selection>,
        record: &CustomerState,
        listed: &Arc<Execution>,
    ) -> Result<Option<Vec<Arc<Execution>>>, Reply> {
        let mut targets = vec![listed.clone()];
        if !matches!(selection.operation, Operation::Signal(_)) {
            return Ok(Some(targets));
        }

        let view = self.state.context.view();
        let now = self.state.next_decision_time();
        let excludes = |e: &Execution| selection.exclusion_reason(&view, &record.customer, e, now);
        let mut others = record.executions.to_vec();
        others.retain(|e| !Arc::ptr_eq(e, listed) && excludes(e).is_none());
        if others.is_empty() || !selection.has_history_filters() {
            targets.extend(others);
            return Ok(Some(targets));
        }

        let selection = selection.clone();
        let customer = record.customer.clone();
        let read = self.state.read_blocking(move |shard, hash| {
            for other in others {
                match selection.matches_history_filters(shard, (hash, &customer), &other) {
                    Err(ReadError::Elsewhere) => return Ok(None),
                    matches => targets.extend(matches?.then_some(other)),
                }
            }
            Ok(Some(targets))
        });
        read.await
    }

    /// The ordinary signal or command that carries out a batch's operation.
    fn batch_input(
        &self,
        batch: &CatalogBatch,
        operation: &Operation,
        id: ExecutionId,
        execution: Option<&Arc<Execution>>,
    ) -> Result<CustomerInput, String> {
        match operation {
            Operation::Signal(signal) => {
                let signal = selection::signal(
                    batch.number,
                    signal,
                    identifier_to_proto(&self.state.customer_key.key),
                );
                let (_, input) = CustomerInput::signal(&self.state.customer_key.workspace, signal)
                    .map_err(|_| "the signal is not valid")?;
                Ok(input)
            }
            Operation::Enrol(_) => Err("an enrolment is not a command".to_owned()),
            Operation::Command(what) => Ok(CustomerInput::Command {
                // Without an execution, the command only serves to look up its receipt.
                execution: execution.map(|e| ExecutionKey::from_execution(e)).unwrap_or_default(),
                command: Box::new(Command {
                    id: format!("batch/{}/{id}", batch.number),
                    actor: batch.actor.clone(),
                    reason: batch.reason.clone(),
                    expected_visit: None,
                    what: what.clone(),
                }),
                content: batch.content,
            }),
        }
    }

    /// Decides a batch item's input. If that produces no decision, converts the reply into the
    /// item's [`Answer`].
    pub(super) async fn run_turn_for_batch_item(
        &mut self,
        sent: &Arc<CustomerInput>,
        input: turn::TurnInput<'_>,
    ) -> Result<Response, Reply> {
        let reply = match Box::pin(self.take_turn(sent, input)).await {
            Ok(Response::Reply(reply)) | Err(reply) => reply,
            decision => return decision,
        };
        self.release_actors();

        Ok(Response::from(match reply {
            Reply::Internal(_) => return Err(reply),
            Reply::Link(answer) => answer,
            Reply::Refused(why) => Answer::Refused(why),
            Reply::Error(error) if error.retry_after_ms == 0 => Answer::Refused(error.message),
            Reply::NotFound(_) => Answer::Skipped("it has ended".into()),
            Reply::Receipt(_) => Answer::Skipped("there was nothing to change".into()),
            _ => Answer::Busy,
        }))
    }

    /// Drafts a decision that records an item as skipped or refused, for an execution that a merge
    /// moved here. Such items arrive over the network, so a delayed duplicate could otherwise
    /// change the execution after the batch has reported it as unchanged.
    fn draft_refusal(
        &self,
        batch: &CatalogBatch,
        id: ExecutionId,
        answer: &Answer,
    ) -> Option<DecisionDraft> {
        let (outcome, kind) = match answer {
            Answer::Skipped(_) => (BatchOutcome::Skipped, "batch_skipped"),
            Answer::Refused(_) => (BatchOutcome::Refused, "batch_refused"),
            _ => return None,
        };

        let cause = stored::cause::Cause::Command(stored::CommandCause {
            id: format!("batch/{}/{id}/result", batch.number),
            kind: kind.to_owned(),
            by: Some(v1::By { actor: batch.actor.clone(), reason: batch.reason.clone() }),
            execution: id.to_string(),
            ..Default::default()
        });
        let draft = self.state.empty_draft(cause, self.state.record.as_ref()?.customer.clone());
        let mark = MarkSubject::execution(batch.number, id).mark(outcome);
        Some(with_batch_marks(draft, vec![mark]))
    }
}
