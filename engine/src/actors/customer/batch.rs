//! Applies a batch's operation to one execution, unless the customer's record shows that this has been done.

use super::draft::Draft;
use super::{AwakeCustomer, Fault};
use crate::batch::mark::Subject;
use crate::batch::selection::{self, Operation, Selection};
use crate::bugs::{self, Bug};
use crate::convert::value::identifier_to;
use crate::linking::Answer;
use crate::request::{ExecutionKey, Input, Reply, Request, Responder};
use crate::shard::customer::CustomerState;
use crate::shard::decision::DecisionPart;
use crate::shard::read::ReadError;
use sojourn_journey::activity::Activity;
use sojourn_journey::decide::{ByHand, Command, Moment};
use sojourn_journey::event::EventKind;
use sojourn_journey::execution::Execution;
use sojourn_journey::identifier::ExecutionId;
use sojourn_journey::plan::PlanPart;
use sojourn_proto::stored::{self, CatalogBatch};
use sojourn_proto::v1::{self, BatchOutcome, BatchState};
use std::sync::Arc;

/// The answer of a record that does not have the execution any more, or has a mark for it.
fn known_answer(record: &CustomerState, batch: u64, id: ExecutionId) -> Option<Answer> {
    if record.linking.is_frozen() {
        return Some(Answer::Busy);
    }
    // The marks of an ended execution go with its customer.
    if let Some(to) = record.linking.moved_to(id).or(record.pointer()) {
        return Some(Answer::Pointer(to.clone()));
    }
    if bugs::has(Bug::IgnoredBatchMarks) {
        return None;
    }
    let earlier = || "the reason was lost when the command had to be repeated".to_owned();
    match Subject::execution(batch, id).outcome(&record.customer) {
        Some(BatchOutcome::Done) => Some(Answer::Done),
        Some(BatchOutcome::Refused) => Some(Answer::Refused(earlier())),
        Some(_) => Some(Answer::Skipped(earlier())),
        None => Subject::customer(batch)
            .outcome(&record.customer)
            .map(|_| Answer::Skipped("its customer has already received the signal".to_owned())),
    }
}

/// Why an execution would not receive a signal, although the signal as a whole would be accepted.
fn refusal_in(draft: &Draft, execution: &Execution) -> Option<String> {
    let of_journey = || {
        draft
            .parts
            .iter()
            .filter(|part| part.journey == execution.journey)
    };
    let is_own =
        |part: &DecisionPart| part.run == execution.run && part.instance == execution.instance;
    // Without a part of its own, the refusal is that of the whole journey.
    let has_own = of_journey().any(is_own);
    let mut parts = of_journey().filter(|part| is_own(part) || !has_own && part.run == 0);
    parts.find_map(|part| {
        let fate = part.fate.as_ref().and_then(|fate| fate.fate.as_ref());
        if let Some(v1::fate::Fate::Refused(refused)) = fate {
            return Some(refused.reason.clone());
        }
        part.events.iter().find_map(|event| match &event.what {
            EventKind::Refused { reason, .. } => Some(reason.clone()),
            _ => None,
        })
    })
}

/// Whether a signal that is meant only for `targets` keeps this part of its plan.
pub(super) fn reaches(targets: &[Arc<Execution>], part: &PlanPart) -> bool {
    let PlanPart::Existing {
        journey,
        instance,
        run,
        ..
    } = part
    else {
        return true;
    };
    let mut targets = targets.iter();
    targets.any(|e| e.journey == *journey && e.instance == *instance && e.run == *run)
}

pub(super) fn add_marks(draft: &mut Draft, batches: Vec<u64>) {
    let marks = Activity {
        batches,
        ..Activity::default()
    };
    draft.change.activity.merge(&marks);
    Arc::make_mut(&mut draft.customer).activity.merge(&marks);
}

impl AwakeCustomer {
    /// Handles one item of a batch. `record` is the committed state.
    pub(super) async fn batch_item(
        &mut self,
        mut request: Request,
        record: &CustomerState,
        item: &stored::BatchItem,
    ) -> Result<(), Fault> {
        let view = self.context.view();
        let (Some(batch), Some(selection), Ok(id)) = (
            view.batches.get(item.batch),
            view.selections.get(&item.batch),
            item.execution.parse::<ExecutionId>(),
        ) else {
            request.reply(Reply::Link(Answer::Busy));
            return Ok(());
        };
        if let Operation::Enrol(enrol) = &selection.operation {
            return Box::pin(self.enrol(request, record, (&view, batch, enrol), id)).await;
        }
        if let Some(answer) = known_answer(record, batch.number, id) {
            self.answer(request, Reply::Link(answer));
            return Ok(());
        }
        let execution = record.execution_by_id(id);
        let input = match self.batch_input(batch, &selection.operation, id, execution) {
            Ok(input) => Arc::new(input),
            Err(why) => {
                self.answer(request, Reply::Link(Answer::Refused(why)));
                return Ok(());
            }
        };
        // A record keeps a limited number of marks, and none after an unlink, so its receipts are checked too.
        let original = std::mem::replace(&mut request.input, input.clone());
        let Some(mut request) = self.unless_repeated(request)? else {
            return Ok(());
        };
        request.input = original;
        let answer = match (batch.state(), execution) {
            (BatchState::Cancelling, _) => Answer::No,
            (BatchState::Running, None) => Answer::Skipped("it has ended".to_owned()),
            (BatchState::Running, Some(execution)) => {
                let now = self.now();
                let holds = matches!(selection.operation, Operation::Command(ByHand::Hold));
                let answer = match selection.excludes(
                    &self.context.view(),
                    &record.customer,
                    execution,
                    now,
                ) {
                    Some(why) => Answer::Skipped(why.to_owned()),
                    // The usual message quotes the reason for the hold, which an erasure could not remove from the results.
                    None if holds && execution.hold.is_some() => {
                        Answer::Refused("it is already held".to_owned())
                    }
                    None => {
                        let Some(targets) = self.targets(selection, record, execution).await?
                        else {
                            request.reply(Reply::Link(Answer::Busy));
                            return Ok(());
                        };
                        match self.draft_item(&input, execution, &targets).await? {
                            Ok(mut draft) => {
                                let mut marks = vec![
                                    Subject::execution(batch.number, id).mark(BatchOutcome::Done),
                                ];
                                if let Operation::Signal(_) = selection.operation {
                                    marks.push(
                                        Subject::customer(batch.number).mark(BatchOutcome::Done),
                                    );
                                    let others = targets[1..]
                                        .iter()
                                        .filter(|other| refusal_in(&draft, other).is_none());
                                    marks.extend(others.map(|other| {
                                        Subject::execution(
                                            batch.number,
                                            other.id(&self.me.workspace),
                                        )
                                        .reached()
                                    }));
                                }
                                add_marks(&mut draft, marks);
                                return self.propose(request, draft);
                            }
                            Err(answer) => answer,
                        }
                    }
                };
                if execution.origin.is_some() {
                    self.record_refusal(&request, batch, id, &answer)?;
                }
                answer
            }
            _ => Answer::Busy,
        };
        self.answer(request, Reply::Link(answer));
        Ok(())
    }

    /// The executions that an item changes, starting with the listed one. A customer gets a signal only once, so it also goes
    /// to their other selected executions. `None` if that depends on a shard that is unavailable.
    async fn targets(
        &self,
        selection: &Arc<Selection>,
        record: &CustomerState,
        listed: &Arc<Execution>,
    ) -> Result<Option<Vec<Arc<Execution>>>, Fault> {
        let mut targets = vec![listed.clone()];
        if !matches!(selection.operation, Operation::Signal(_)) {
            return Ok(Some(targets));
        }
        let now = self.now();
        let mut others = record.executions.to_vec();
        others.retain(|e| {
            !Arc::ptr_eq(e, listed)
                && selection
                    .excludes(&self.context.view(), &record.customer, e, now)
                    .is_none()
        });
        if others.is_empty() || !selection.asks_about_past() {
            targets.extend(others);
            return Ok(Some(targets));
        }
        let (context, selection) = (self.context.clone(), selection.clone());
        let (hash, customer) = (self.me.hash, record.customer.clone());
        let read = self.context.env.executor.blocking(move || {
            for other in others {
                if selection.matches_past(&context, (hash, &customer), &other)? {
                    targets.push(other);
                }
            }
            Ok::<_, ReadError>(targets)
        });
        match read.await? {
            Err(ReadError::Elsewhere) => Ok(None),
            targets => Ok(Some(targets?)),
        }
    }

    /// The ordinary signal or command that carries out a batch's operation.
    fn batch_input(
        &self,
        batch: &CatalogBatch,
        operation: &Operation,
        id: ExecutionId,
        execution: Option<&Arc<Execution>>,
    ) -> Result<Input, String> {
        match operation {
            Operation::Signal(signal) => {
                let signal = selection::signal(batch.number, signal, identifier_to(&self.me.key));
                let checked = Input::signal(&self.me.workspace, signal);
                let (_, input) = checked.map_err(|_| "the signal is not valid")?;
                Ok(input)
            }
            Operation::Enrol(_) => Err("an enrolment is not a command".to_owned()),
            Operation::Command(what) => Ok(Input::Command {
                // Without an execution, the command only serves to look up its receipt.
                execution: ExecutionKey {
                    journey: execution.map(|e| e.journey.clone()).unwrap_or_default(),
                    instance: execution.and_then(|e| e.instance.clone()),
                    run: execution.map_or(0, |e| e.run),
                },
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

    /// Drafts the decision on an input, or returns the answer that explains why there is none.
    async fn draft_item(
        &mut self,
        input: &Arc<Input>,
        execution: &Execution,
        targets: &[Arc<Execution>],
    ) -> Result<Result<Draft, Answer>, Fault> {
        if self.has_replay_timers() {
            Box::pin(self.catch_up(input)).await?;
        }
        let now = Moment::now(self.now());
        let drafted = match &**input {
            Input::Signal { .. } => self.signal(input, Some(targets), now.at).await,
            _ => self.draft(input, now).await,
        };
        let answer = match drafted {
            Ok(draft) => match refusal_in(&draft, execution) {
                Some(why) => Answer::Refused(why),
                None => return Ok(Ok(draft)),
            },
            Err(Reply::Internal(why)) => return Err(why.into()),
            Err(Reply::Refused(why)) => Answer::Refused(why),
            Err(Reply::Error(error)) if error.retry_after_ms > 0 => Answer::Busy,
            Err(Reply::Error(error)) => Answer::Refused(error.message),
            Err(Reply::NotFound(_)) => Answer::Skipped("it has ended".to_owned()),
            Err(Reply::Receipt(_)) => Answer::Skipped("there was nothing to change".to_owned()),
            Err(_) => Answer::Busy,
        };
        self.let_executions_go();
        Ok(Err(answer))
    }

    /// Marks an adopted execution as skipped or refused. Its commands cross the network, so a delayed copy could otherwise
    /// change it after this result has been committed.
    fn record_refusal(
        &mut self,
        request: &Request,
        batch: &CatalogBatch,
        id: ExecutionId,
        answer: &Answer,
    ) -> Result<(), Fault> {
        let (outcome, kind) = match answer {
            Answer::Skipped(_) => (BatchOutcome::Skipped, "batch_skipped"),
            Answer::Refused(_) => (BatchOutcome::Refused, "batch_refused"),
            _ => return Ok(()),
        };
        let Some(known) = &self.known else {
            return Ok(());
        };
        let mut draft = Draft {
            cause: stored::cause::Cause::Command(stored::CommandCause {
                id: format!("batch/{}/{id}/result", batch.number),
                kind: kind.to_owned(),
                by: Some(v1::By {
                    actor: batch.actor.clone(),
                    reason: batch.reason.clone(),
                }),
                execution: id.to_string(),
                ..Default::default()
            }),
            moment: Moment::now(self.now()),
            customer: known.customer.clone(),
            change: Default::default(),
            parts: Vec::new(),
            afters: Vec::new(),
            content: 0,
            time_ahead: false,
            notes: Vec::new(),
            engagement: None,
            catalog: self.context.view().position,
        };
        let mark = Subject::execution(batch.number, id).mark(outcome);
        add_marks(&mut draft, vec![mark]);
        // The caller's own request is answered with the reason, once this decision has been applied.
        let unanswered = Request {
            customer: self.me.clone(),
            input: request.input.clone(),
            responder: Responder::none(),
            permit: None,
            decided: false,
        };
        self.propose(unanswered, draft)
    }
}
