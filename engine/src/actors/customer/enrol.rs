//! Enrols one member of an audience for a batch, unless their record shows that this has been done.

use super::batch::add_marks;
use super::draft::Draft;
use super::part::PartContext;
use super::{AwakeCustomer, Fault, StartExecution};
use crate::batch::mark::Subject;
use crate::batch::members;
use crate::batch::selection::SOURCE;
use crate::catalog::broadcasts::{is_late, schedule};
use crate::catalog::{View, WorkspaceView};
use crate::convert::value::identifier_to;
use crate::linking::Answer;
use crate::request::{ExecutionKey, Input, Reply, Request};
use crate::shard::customer::CustomerState;
use sojourn_journey::audience::Key;
use sojourn_journey::broadcast::{ENROLLED, TOO_LATE};
use sojourn_journey::customer::{Customer, CustomerChange};
use sojourn_journey::decide::Moment;
use sojourn_journey::identifier::ExecutionId;
use sojourn_journey::plan::{Enrolment, Obstacle, PlanPart};
use sojourn_journey::time::Time;
use sojourn_proto::stored::{self, CatalogBatch};
use sojourn_proto::v1::batch_operation::Enrol;
use sojourn_proto::v1::{self, BatchOutcome, BatchState};
use std::sync::Arc;

fn skipped(why: &str) -> Reply {
    Reply::Link(Answer::Skipped(why.to_owned()))
}

/// The answer of a record that is not a customer, or has a mark of the batch. `entry` is the ID in the batch's list.
fn known_answer(record: &CustomerState, batch: u64, entry: ExecutionId) -> Option<Reply> {
    let is_marked = |subject: Subject| subject.outcome(&record.customer).is_some();
    if record.linking.is_frozen() {
        Some(Reply::Link(Answer::Busy))
    } else if let Some(to) = record.pointer() {
        Some(Reply::Link(Answer::Pointer(to.clone())))
    } else if is_marked(Subject::execution(batch, entry)) {
        Some(Reply::Link(Answer::Done))
    } else if is_marked(Subject::customer(batch)) {
        Some(skipped("merged with a member who had already entered"))
    } else {
        None
    }
}

/// Why a listed member is left out now, regardless of the journey.
fn exclusion(
    space: &WorkspaceView,
    enrol: &Enrol,
    customer: &Customer,
    now: Time,
) -> Option<&'static str> {
    if !customer.audiences.is_member(Key::of(&enrol.audience), now) {
        return Some("no longer in the audience");
    }
    let broadcast = space.broadcasts.get(&enrol.broadcast)?;
    let schedule = schedule(broadcast);
    match schedule.exclusion(customer, now) {
        Some(why) => Some(why.reason()),
        None => is_late(broadcast, schedule.due(customer), now).then_some(TOO_LATE),
    }
}

impl AwakeCustomer {
    /// Handles one entry of a batch's list. `record` is the committed state.
    pub(super) async fn enrol(
        &mut self,
        mut request: Request,
        record: &CustomerState,
        (view, batch, enrol): (&View, &CatalogBatch, &Enrol),
        entry: ExecutionId,
    ) -> Result<(), Fault> {
        if let Some(reply) = known_answer(record, batch.number, entry) {
            self.answer(request, reply);
            return Ok(());
        }
        let space = view.workspace_or_empty(&self.me.workspace);
        let input = self.entry_signal(space, batch.number, enrol, &record.customer)?;
        // A record keeps a limited number of marks, so its receipts are checked too.
        let original = std::mem::replace(&mut request.input, input.clone());
        let Some(mut request) = self.unless_repeated(request)? else {
            return Ok(());
        };
        request.input = original;
        let now = self.now();
        let drafted = match batch.state() {
            BatchState::Cancelling => Err(Reply::Link(Answer::No)),
            BatchState::Running
                if members::is_ready(&self.context, &batch.workspace, &enrol.audience) =>
            {
                match exclusion(space, enrol, &record.customer, now) {
                    Some(why) => Err(skipped(why)),
                    None => {
                        self.draft_entry((space, view.position), enrol, &input, record, now)
                            .await
                    }
                }
            }
            _ => Err(Reply::Link(Answer::Busy)),
        };
        match drafted {
            Ok(mut draft) => {
                let subjects = [
                    Subject::execution(batch.number, entry),
                    Subject::customer(batch.number),
                ];
                let mut marks = Vec::from(subjects.map(|subject| subject.mark(BatchOutcome::Done)));
                // This lets filters select the execution by its batch. A broadcast's are selected by their journey.
                let started = draft.afters.iter().filter(|_| enrol.broadcast.is_empty());
                marks.extend(
                    started.map(|e| {
                        Subject::execution(batch.number, e.id(&batch.workspace)).reached()
                    }),
                );
                add_marks(&mut draft, marks);
                self.propose(request, draft)
            }
            Err(Reply::Internal(why)) => {
                request.reply(Reply::Internal(why.clone()));
                Err(why.into())
            }
            Err(reply) => {
                self.let_executions_go();
                self.answer(request, reply);
                Ok(())
            }
        }
    }

    /// The signal that the timeline shows as the cause of the entry. No other execution receives it.
    fn entry_signal(
        &self,
        space: &WorkspaceView,
        batch: u64,
        enrol: &Enrol,
        customer: &Customer,
    ) -> Result<Arc<Input>, Fault> {
        let mut data = serde_json::json!({ "audience": enrol.audience });
        if let Some(broadcast) = space.broadcasts.get(&enrol.broadcast) {
            data["send_at"] = schedule(broadcast).due(customer).to_string().into();
        }
        let signal = v1::Signal {
            id: format!("batch/{batch}"),
            source: SOURCE.to_owned(),
            r#type: ENROLLED.to_owned(),
            identifiers: vec![identifier_to(&self.me.key)],
            data: data.to_string().into(),
            ..v1::Signal::default()
        };
        let checked = Input::signal(&self.me.workspace, signal);
        let (_, input) = checked.map_err(|_| "the signal of an enrolment is not valid")?;
        Ok(Arc::new(input))
    }

    /// Drafts the entry with the catalog at `position`, or returns the reply that explains why there is none.
    async fn draft_entry(
        &mut self,
        (space, position): (&WorkspaceView, u64),
        enrol: &Enrol,
        input: &Arc<Input>,
        record: &CustomerState,
        now: Time,
    ) -> Result<Draft, Reply> {
        let Input::Signal { sent, content, .. } = &**input else {
            return Err(Reply::Internal("the input is not a signal".into()));
        };
        let (mut customer, mut change) = (record.customer.clone(), CustomerChange::default());
        if space.remembers_any() {
            change.activity = self.recall(space, position, &customer).await?;
            Arc::make_mut(&mut customer)
                .activity
                .merge(&change.activity);
        }
        let (key, start) = self.plan_entry(space, enrol, &customer, now).await?;
        let moment = Moment::now(now);
        let context = PartContext {
            input,
            customer: &customer,
            workspace: space,
            moment,
            touched: false,
        };
        let (part, after) = self.part(context, key, Some(start)).await?;
        if part.events.is_empty() {
            let why = "the execution could not be started".to_owned();
            return Err(Reply::Link(Answer::Refused(why)));
        }
        Ok(Draft {
            cause: stored::cause::Cause::Signal(v1::Signal::clone(sent)),
            moment,
            customer,
            change,
            parts: vec![part],
            afters: after.into_iter().collect(),
            content: *content,
            time_ahead: false,
            notes: Vec::new(),
            engagement: None,
            catalog: position,
        })
    }

    /// Plans the entry, and reserves its place if its rule has `at_most`.
    async fn plan_entry(
        &self,
        space: &WorkspaceView,
        enrol: &Enrol,
        customer: &Customer,
        now: Time,
    ) -> Result<(ExecutionKey, StartExecution), Reply> {
        let enrolment = Enrolment {
            audience: &enrol.audience,
            journey: &enrol.journey,
            again: enrol.again,
        };
        let mut full: Vec<String> = Vec::new();
        loop {
            let planned =
                enrolment.plan(space, customer, now, &|_, cap| full.contains(&cap.counter));
            let part = planned.map_err(|obstacle| match obstacle {
                Obstacle::Closed | Obstacle::TooManyExecutions => {
                    Reply::Link(Answer::Refused(obstacle.reason().to_owned()))
                }
                _ => skipped(obstacle.reason()),
            })?;
            if let Some(reservation) = self.reservations(&part, now).pop() {
                let counter = reservation.counter.clone();
                let granted = self.context.remote.reserve_entry(reservation).await;
                if !granted.map_err(|_| Reply::Link(Answer::Busy))? {
                    full.push(counter);
                    continue;
                }
            }
            let PlanPart::Enter {
                journey,
                version,
                instance,
                run,
                stage,
                ..
            } = part
            else {
                return Err(Reply::Internal("an enrolment did not plan an entry".into()));
            };
            let start = StartExecution {
                version,
                instance: instance.clone(),
                run,
                stage,
            };
            return Ok((
                ExecutionKey {
                    journey,
                    instance,
                    run,
                },
                start,
            ));
        }
    }
}
