//! Enrols one member of an audience for a batch, unless their record shows that this has been done.

use super::AwakeCustomer;
use super::batch::with_batch_marks;
use super::draft::Response;
use crate::batch::mark::MarkSubject;
use crate::batch::recipients::Recipients;
use crate::batch::{members, once};
use crate::catalog::broadcasts::{is_late, schedule, subject_test};
use crate::catalog::{View, WorkspaceView};
use crate::messages;
use crate::request::linking::Answer;
use crate::request::{CustomerInput, Reply};
use crate::shard::replica::customer::CustomerState;
use sojourn_journey::customers::broadcast::subject_test::SUBJECT_FIELD;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::plan::{Catalog, Enrolment};
use sojourn_journey::customers::turn;
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_journey::data::reason::SkipReason;
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_proto::stored::{CatalogBatch, CatalogBroadcast};
use sojourn_proto::v1::BatchOutcome;
use sojourn_proto::v1::batch_operation::Enrol;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The answer if the record is frozen, merged or already enrolled. `entry` is the member's ID in
/// the batch's list.
fn answer_from_record(record: &CustomerState, batch: u64, entry: ExecutionId) -> Option<Answer> {
    let is_marked =
        |subject: MarkSubject| subject.outcome(&record.customer) == Some(BatchOutcome::Done);
    if record.linking.is_frozen() {
        Some(Answer::Busy)
    } else if let Some(to) = record.pointer() {
        Some(Answer::Pointer(to.clone()))
    } else if is_marked(MarkSubject::execution(batch, entry)) {
        Some(Answer::Done)
    } else if is_marked(MarkSubject::customer(batch)) {
        let why = "merged with a member who had already entered";
        Some(Answer::Skipped(why.into()))
    } else {
        None
    }
}

/// Why a member who was listed for the batch no longer qualifies. The journey's own entry rules are
/// checked later.
fn exclusion_reason(
    space: &WorkspaceView,
    enrol: &Enrol,
    customer: &Customer,
    now: Time,
) -> Option<SkipReason> {
    let recipients = Recipients::for_batch(space, enrol);
    if !recipients.is_member(customer, now) {
        return Some("no longer in the audience".into());
    }
    if let Some(why) = recipients.exclusion(customer, now) {
        return Some(why.skip_reason());
    }

    let broadcast = space.broadcasts.get(&enrol.broadcast)?;
    let schedule = schedule(broadcast);
    match schedule.exclusion(customer, now) {
        Some(why) => Some(why.skip_reason()),
        None => is_late(broadcast, schedule.due(customer), now).then(SkipReason::too_late),
    }
}

/// The fields of a member's entry signal, including the subject that they test.
fn entry_data(
    enrol: &Enrol,
    broadcast: Option<&CatalogBroadcast>,
    customer: &Customer,
) -> BTreeMap<String, Value> {
    let mut data = members::shared_data(enrol);
    let tested = broadcast.and_then(|one| subject_test::tested_subject(one, &customer.key));
    if let Some(position) = tested.and_then(|position| i64::try_from(position).ok()) {
        data.insert(SUBJECT_FIELD.to_owned(), Value::Int(position));
    }
    data
}

impl AwakeCustomer {
    /// Why this customer is skipped, if the broadcast sends only one email per address.
    fn address_exclusion_reason(
        &self,
        space: &WorkspaceView,
        enrol: &Enrol,
        customer: &Customer,
    ) -> Option<&'static str> {
        let broadcast = space.broadcasts.get(&enrol.broadcast);
        let batch = broadcast.filter(|broadcast| once::is_once_per_address(broadcast))?.batch;
        let address = once::address_hash(customer)?;
        let state = self.state.context.state.lock();
        let choices = state.batches.get(batch).map(|list| list.choices.clone());
        once::address_exclusion_reason(
            &choices.unwrap_or_default(),
            self.state.customer_key.hash,
            address,
        )
    }

    /// Records that a broadcast skips this member. The caller gets its answer once that has been
    /// applied.
    fn record_skipped_member(
        &mut self,
        sent: &Arc<CustomerInput>,
        (batch, broadcast): (&CatalogBatch, &CatalogBroadcast),
        listed: MarkSubject,
        why: &str,
    ) -> Result<(), Reply> {
        // If the record was erased after the batch was created, it now belongs to a new customer,
        // so record nothing.
        let member = self.state.unerased_record().filter(|record| {
            record.erased_at.is_none_or(|at| at.0 < batch.created_at)
                && listed.outcome(&record.customer).is_none()
        });
        let Some(customer) = member.map(|record| record.customer.clone()) else {
            return Ok(());
        };

        let cause = messages::exclusion_cause(broadcast, &customer, why);
        let draft = with_batch_marks(
            self.state.empty_draft(cause, customer),
            vec![listed.mark(BatchOutcome::Skipped)],
        );
        self.propose_internal(sent.clone(), draft)
    }

    /// Handles one entry of a batch's list. `record` is the committed state.
    pub(super) async fn enrol(
        &mut self,
        item: &Arc<CustomerInput>,
        record: &CustomerState,
        (view, batch, enrol): (&View, &CatalogBatch, &Enrol),
        entry: ExecutionId,
    ) -> Result<Response, Reply> {
        if let Some(answer) = answer_from_record(record, batch.number, entry) {
            return Ok(answer.into());
        }

        let space = view.workspace_or_empty(&self.state.customer_key.workspace);
        let broadcast = space.broadcasts.get(&enrol.broadcast);
        let due = broadcast.map(|broadcast| schedule(broadcast).due(&record.customer));
        let data = entry_data(enrol, broadcast.map(Arc::as_ref), &record.customer);
        let enrolment = Enrolment {
            audience: &enrol.audience,
            journey: &enrol.journey,
            again: enrol.again,
            data: &data,
        };
        let signal =
            members::entry_signal(batch.number, enrolment, &self.state.customer_key.key, due);
        let sent = CustomerInput::signal(&self.state.customer_key.workspace, signal)
            .ok()
            .map(|(_, input)| Arc::new(input));
        let (Some(sent), Some(CustomerInput::Signal { signal, .. })) = (&sent, sent.as_deref())
        else {
            return Err(Reply::internal("the signal of an enrolment is not valid"));
        };

        if let Some(answer) = self.answer_if_applied_or_stopped(batch, sent)? {
            return Ok(answer.into());
        }
        if space.pause(&enrol.journey).entries_wait
            || members::computed_audience_revision(
                &self.state.context,
                &batch.workspace,
                Recipients::for_batch(space, enrol),
            )
            .is_err()
        {
            return Ok(Answer::Busy.into());
        }

        let subject = |id| MarkSubject::execution(batch.number, id);
        let excluded =
            exclusion_reason(space, enrol, &record.customer, self.state.next_decision_time())
                .or_else(|| {
                    self.address_exclusion_reason(space, enrol, &record.customer)
                        .map(SkipReason::from)
                })
                .or_else(|| {
                    subject(entry)
                        .outcome(&record.customer)
                        .map(|_| "left out in an earlier attempt".into())
                });

        let input = turn::TurnInput::Enrol(enrolment, signal);
        let response = match &excluded {
            Some(why) => Answer::Skipped(why.clone()).into(),
            None => self.run_turn_for_batch_item(sent, input).await?,
        };

        let why = match &response {
            Response::Reply(Reply::Link(Answer::Refused(why))) => Some(why.as_str()),
            _ => excluded.as_ref().map(SkipReason::text),
        };
        if let Some((broadcast, why)) = broadcast.zip(why) {
            self.record_skipped_member(item, (batch, &**broadcast), subject(entry), why)?;
        }
        let Response::Decision(draft) = response else {
            return Ok(response);
        };

        let done = [subject(entry), MarkSubject::customer(batch.number)];
        let mut marks = Vec::from(done.map(|subject| subject.mark(BatchOutcome::Done)));
        let address =
            broadcast.and_then(|broadcast| once::address_mark_subject(broadcast, &record.customer));
        marks.extend(address.map(|address| address.mark(BatchOutcome::Done)));
        // Mark the new executions so that filters can select them by batch. A broadcast's
        // executions are selected by journey instead.
        if enrol.broadcast.is_empty() {
            let started = draft.changes.executions.iter();
            marks.extend(
                started.map(|e| subject(e.id(&batch.workspace)).indirectly_affected_mark()),
            );
        }
        Ok(Response::Decision(with_batch_marks(draft, marks)))
    }
}
