//! Decides the steps of merges and unlinks.
//!
//! Every step is safe to repeat. Steps are decided and answered on committed state only.

mod unlink;

use super::draft::{DecisionDraft, Response};
use super::past::read_error_reply;
use super::results::ResultCounter;
use super::state::PendingState;
use crate::convert::linking::{
    cause_from_proto, conflicts_from_proto, link_to_proto, merge_from_proto,
};
use crate::convert::value::identifier_from_proto;
use crate::convert::{Unreadable, require_field};
use crate::past::PastSignalScan;
use crate::request::linking::Answer;
use crate::request::{MergeStep, Reply};
use crate::shard::replica::customer::{CustomerState, pack_for_merge, unpack_merged};
use crate::shard::replica::link_record::{self, RecordState};
use crate::shard::replica::mentions::ErasedRecords;
use crate::{batch, limits};
use prost::Message;
use sojourn_journey::customers::adoption::{self, MergeParameters, RunPosition};
use sojourn_journey::customers::audience::ChangeCause;
use sojourn_journey::customers::broadcast;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::plan::Catalog;
use sojourn_journey::customers::turn::future_consent::backdate_merged_consent_if_future;
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::execution::{Execution, Status};
use sojourn_journey::linking::{Link, exceeds_limits};
use sojourn_journey::reports::tally::Tally;
use sojourn_proto::stored::{self, link_step};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

/// Decides one change to a record's links.
pub(super) struct Linker<'a> {
    state: &'a mut PendingState,
    /// The record that the step starts from.
    record: CustomerState,
}

impl<'a> Linker<'a> {
    pub(super) fn new(state: &'a mut PendingState, record: CustomerState) -> Self {
        Linker { state, record }
    }

    /// Decides a step of the merge protocol.
    pub(super) async fn decide_step(mut self, step: &MergeStep) -> Result<Response, Reply> {
        let response = match step {
            MergeStep::Read(_) => {
                let here = || Answer::Customer(self.state.routing_snapshot());
                self.state.answer_if_frozen_or_merged().unwrap_or_else(here).into()
            }
            MergeStep::Freeze(freeze) => self.freeze(freeze).map_err(Reply::internal)?,
            MergeStep::Offer(offer) => {
                Box::pin(self.adopt_or_decline_merge_offer(offer.clone())).await?
            }
            MergeStep::Finish(finish) => self.finish_merge(finish).map_err(Reply::internal)?,
            MergeStep::Unlink(unlink) => Box::pin(self.unlink(unlink)).await?,
            MergeStep::Detach(detach) => Box::pin(self.detach(detach)).await?,
            MergeStep::Detached(merge) => self.confirm_detach(merge).map_err(Reply::internal)?,
            MergeStep::Conflicts(found) => self.record_conflicts(found).map_err(Reply::internal)?,
        };
        Ok(self.finalize_step_response(response))
    }

    /// Drops the record's identity conflicts that mention an erased customer.
    pub(super) fn forget_conflicts(
        self,
        request: &stored::ForgetConflicts,
    ) -> Result<Response, Reply> {
        if let Some(answer) = self.state.answer_if_frozen_or_merged() {
            return Ok(answer.into());
        }

        let mentions = ErasedRecords::from(request);
        let conflicts = &self.record.customer.links.conflicts;
        if !conflicts.iter().any(|conflict| {
            mentions.is_party_to_conflict(&self.state.customer_key.workspace, conflict)
        }) {
            return Ok(Answer::Yes.into());
        }

        let step = link_step::Step::ForgetConflicts(request.clone());
        let response = self.draft_step(step, "").map_err(Reply::internal)?;
        Ok(self.finalize_step_response(response))
    }

    /// Updates the audiences in a step's decision, or withholds it while merges are paused.
    fn finalize_step_response(&self, mut response: Response) -> Response {
        match &mut response {
            Response::Decision(_) if self.state.context.merges.is_paused() => {
                return Answer::Busy.into();
            }
            Response::Decision(draft) => self.reevaluate_audiences(draft),
            Response::Reply(_) => {}
        }
        response
    }

    /// Adopts or declines an offer. Asks for a retry if the catalog changes while history is read.
    async fn adopt_or_decline_merge_offer(
        &mut self,
        mut offer: stored::Offer,
    ) -> Result<Response, Reply> {
        let view = self.state.context.view();
        self.prepare_merge(&mut offer).await?;
        if self.state.context.view().position != view.position {
            return Ok(Answer::Busy.into());
        }
        let mut response = self.adopt(&offer).map_err(Reply::internal)?;
        if let Response::Decision(draft) = &mut response {
            let results =
                ResultCounter::new(self.state, view.workspace_or_empty(&self.record.workspace));
            results.recount_after_merge(&self.record.customer, &offer, draft).await?;
        }
        Ok(response)
    }

    fn freeze(&self, freeze: &stored::Freeze) -> Result<Response, Unreadable> {
        let (into, _) = merge_from_proto(freeze.into.clone())?;
        let is_current = self.record.linking.revision == freeze.revision;
        if !is_current
            || self.state.answer_if_frozen_or_merged().is_some()
            || into == self.state.customer_key.key
        {
            return Ok(Answer::No.into());
        }
        if freeze.claim {
            // A claim (the shortcut for linking a new identifier) requires that no record exists.
            // Evicted records and tombstones count too.
            if self.state.record.is_some() {
                return Ok(Answer::No.into());
            }
        } else if let Some(reason) = merge_refusal_reason(&self.record) {
            return Ok(Answer::Refused(reason).into());
        }

        let mut response = self.draft_step(link_step::Step::Freeze(freeze.clone()), "")?;
        if let Response::Decision(draft) = &mut response {
            draft.changes.moment.level = self.state.context.level();
            draft.changes.keep_values_before_merge();
        }
        Ok(response)
    }

    fn adopt(&self, offer: &stored::Offer) -> Result<Response, Unreadable> {
        let merge = merge_from_proto(offer.merge.clone())?;
        let freeze = require_field(offer.freeze.as_ref(), "the terms of an offer")?;
        let (_, expected) = merge_from_proto(freeze.into.clone())?;

        if self.record.linking.adopted.contains(&merge) {
            return Ok(Answer::Yes.into());
        }
        if self.record.linking.revision > expected {
            return Ok(Answer::No.into());
        }
        // A record's revision is lower than expected only after a restore from an inconsistent
        // backup. Declining the offer would change the revision, which a frozen record must keep,
        // so ask for a retry.
        if self.record.linking.revision < expected && self.record.linking.is_frozen() {
            return Ok(Answer::Busy.into());
        }

        let theirs = if freeze.claim && offer.packed.is_empty() {
            CustomerState::new(String::new(), Customer::new(merge.0.clone()), 0)
        } else {
            unpack_merged(&offer.packed)?
        };

        let view = self.state.context.view();
        let audiences = view.workspace(&self.state.customer_key.workspace).map(|w| &w.audiences);
        // Have the offer retried if either shard's catalog has changed since its record's audiences
        // were updated.
        if theirs.customer.audiences.record().position > view.position
            || (self.state.is_live_customer()
                && audiences.is_some_and(|a| !a.is_current(&self.record.customer)))
        {
            return Ok(Answer::Busy.into());
        }

        let fits = self.record.linking.revision == expected
            && self.record.linking.state == RecordState::Customer
            && exceeds_limits(&self.record.customer, &theirs.customer).is_none();
        if fits {
            self.state.session.advance_clock_to(theirs.last_at);
            let merged = || self.merge(&theirs, merge, freeze, offer);
            // If merging fails or panics, decline the offer, so that the other record is unfrozen.
            match catch_unwind(AssertUnwindSafe(merged)) {
                Ok(Ok(Some(response))) => return Ok(response),
                Ok(Ok(None)) => {
                    tracing::warn!("declined a merge that is too large or needs an unknown version")
                }
                Ok(Err(error)) => return Err(error),
                Err(_) => tracing::error!("declined a merge because deciding it panicked"),
            }
        }

        self.draft_step(link_step::Step::Decline(expected), "")
    }

    /// Updates the activity summaries of both records in a merge, and the audiences of the
    /// offered record.
    async fn prepare_merge(&mut self, offer: &mut stored::Offer) -> Result<(), Reply> {
        let into = offer.freeze.as_ref().and_then(|freeze| freeze.into.as_ref());
        // Read no history for an offer that will be refused. Two records offered to each other
        // would otherwise deadlock, each waiting for the other's signals.
        if into.is_none_or(|into| into.revision != self.record.linking.revision)
            || self.state.answer_if_frozen_or_merged().is_some()
        {
            return Ok(());
        }

        let context = &*self.state.context;
        let view = self.state.context.view();
        let workspace = view.workspace_or_empty(&self.state.customer_key.workspace);
        let watchers = &workspace.watchers;
        let audiences = &workspace.audiences;

        if !watchers.is_current(&self.record.customer.activity) {
            let found = self.state.past_signal_reader().read_activity(watchers).await?;
            Arc::make_mut(&mut self.record.customer).activity.merge(&found);
        }

        if offer.packed.is_empty() {
            return Ok(());
        }
        let mut theirs = unpack_merged(&offer.packed).map_err(Reply::internal)?;
        let before = theirs.customer.clone();
        if before.activity.signals.is_empty() || before.audiences.record().position > view.position
        {
            return Ok(());
        }

        if !watchers.is_current(&before.activity) {
            let mut reading = PastSignalScan::for_activity(watchers, &before);
            reading.include_remote_record(before.key.clone());
            reading
                .read_other_records(context, &self.state.customer_key.workspace)
                .await
                .map_err(read_error_reply)?;
            Arc::make_mut(&mut theirs.customer).activity.merge(&reading.collector.activity);
        }

        if !audiences.is_empty() && !audiences.is_current(&before) {
            let mut reading = PastSignalScan::for_audiences(context, audiences, &theirs);
            reading.include_remote_record(before.key.clone());
            reading
                .read_other_records(context, &self.state.customer_key.workspace)
                .await
                .map_err(read_error_reply)?;
            let fill = reading.into_backfill(context, &theirs);
            audiences.catch_up(
                Arc::make_mut(&mut theirs.customer),
                fill,
                self.state.next_decision_time(),
            );
        }

        if !Arc::ptr_eq(&before, &theirs.customer) {
            offer.packed = pack_for_merge(theirs.customer, theirs.executions, theirs.last_at);
        }
        Ok(())
    }

    /// Drafts the decision that merges `theirs` into this record. Returns `None` if it would be too
    /// large, or needs a journey version that this node does not have.
    fn merge(
        &self,
        theirs: &CustomerState,
        (identifier, revision): (Identifier, u64),
        freeze: &stored::Freeze,
        offer: &stored::Offer,
    ) -> Result<Option<Response>, Unreadable> {
        let view = self.state.context.view();
        let catalog = view.workspace_or_empty(&self.state.customer_key.workspace);
        let at = self.state.next_decision_time();

        let link = Link {
            identifier,
            into: self.state.customer_key.key.clone(),
            revision,
            at,
            cause: cause_from_proto(freeze.cause.clone()),
            inherits_forgotten_runs: true,
        };
        let stored_link = link_to_proto(&link);

        let both = self.record.executions.iter().chain(&theirs.executions);
        // Treat a broadcast email that is being handed to the relay as already sent.
        let is_being_sent = |execution: &Execution| {
            let id = execution.id(&self.state.customer_key.workspace).to_string();
            broadcast::broadcast_of_journey(&execution.journey).is_some()
                && offer.in_flight.iter().any(|a| a.execution == id)
        };
        let positions: Vec<RunPosition> = both
            .clone()
            .filter(|e| !is_being_sent(e))
            .map(|e| RunPosition::from_execution(&self.state.customer_key.workspace, e))
            .collect();

        let target = freeze.target.clone().map(identifier_from_proto);
        let merge = MergeParameters {
            workspace: &self.state.customer_key.workspace,
            link,
            level: self.state.context.level(),
            history: freeze.history.map(|time| Time(time).min(at)),
            target: target.as_ref(),
            positions: &positions,
        };

        let mut customer = (*self.record.customer).clone();
        let mut adopted = adoption::merge_customer_runs(
            catalog,
            &mut customer,
            &theirs.customer,
            &theirs.executions,
            &merge,
        );
        backdate_merged_consent_if_future(&mut customer, &self.state.context.env.clock);
        let is_quiet = merge.is_quiet(freeze.occurred.map(Time));
        catalog.audiences.merge(&mut customer, &theirs.customer, is_quiet, at);

        // When both customers are in the same journey, one execution ends and the other inherits
        // its state. That needs their journey versions, which this node may not have yet.
        let mut contested = both
            .clone()
            .filter(|e| !e.is_ended() && adopted.superseded.iter().any(|s| s.journey == e.journey));
        if contested.any(|e| Catalog::version(catalog, &e.journey, e.version).is_none()) {
            return Ok(None);
        }

        let held: Vec<_> = both
            .filter(|e| e.status == Status::Held)
            .map(|e| e.id(&self.state.customer_key.workspace))
            .collect();
        for ending in adopted.superseded.iter().filter(|s| held.contains(&s.ends)) {
            if let Some(survivor) = ending.continues.filter(|id| !held.contains(id)) {
                batch::mark::copy_marks(&mut customer, ending.ends, survivor);
            }
        }
        adopted.in_flight = delay_in_flight_actions(
            &self.state.customer_key.workspace,
            &mut adopted.executions,
            offer,
            at,
        );

        let step = stored::Adopt {
            link: Some(stored_link),
            packed: pack_for_merge(Arc::new(customer), std::mem::take(&mut adopted.executions), at),
            left_out: std::mem::take(&mut adopted.left_out),
            sent: offer.sent.clone(),
            in_flight: offer.in_flight.clone(),
        };
        let mut bytes =
            step.encoded_len() + self.state.reloaded_bytes.as_ref().map_or(0, |r| r.len());
        let mut response = self.draft_step(link_step::Step::Adopt(step), "")?;

        if let Response::Decision(DecisionDraft { changes, record: Some(after), .. }) =
            &mut response
        {
            changes.moment = merge.moment();
            changes.keep_replaced_values(&self.record.customer);

            let executions: Vec<_> = after.unquarantined_executions().cloned().collect();
            let changed = adoption::decide_merge_events(
                catalog,
                &after.customer,
                &executions,
                &adopted,
                changes.moment,
            );
            for (execution, events) in changed {
                let stored = events.iter().map(crate::convert::event::event_to_stored);
                bytes += stored.map(|event| event.encoded_len()).sum::<usize>();
                changes.add_events(execution, events);
            }
        }

        // Leave an eighth of the limit for the decision's framing.
        Ok((bytes <= limits::MAX_DECISION_BYTES / 8 * 7).then_some(response))
    }

    fn finish_merge(&self, finish: &stored::Finish) -> Result<Response, Unreadable> {
        let command_id = match &self.record.linking.state {
            RecordState::Frozen(freeze) if self.record.linking.revision == finish.revision => {
                if finish.adopted {
                    freeze.command_id.clone()
                } else {
                    Default::default()
                }
            }
            _ => return Ok(Answer::No.into()),
        };
        let step = link_step::Step::Finish(*finish);
        self.draft_step(step, &command_id)
    }

    fn record_conflicts(&self, found: &stored::LinkConflicts) -> Result<Response, Unreadable> {
        if let Some(answer) = self.state.answer_if_frozen_or_merged() {
            return Ok(answer.into());
        }

        let found = conflicts_from_proto(found.conflicts.clone())?;
        let mut response = self.draft_step(link_step::Step::Conflicts(true), "")?;
        if let Response::Decision(DecisionDraft { changes, .. }) = &mut response {
            changes.moment.level = self.state.context.level();
            changes.add_conflicts(&found);
            if changes.change.conflicts.is_empty() {
                return Ok(Answer::Yes.into());
            }
        }
        Ok(response)
    }

    /// Re-evaluates the audiences of a record that a merge or unlink step has created or changed.
    /// The `Adopt` step is not handled here, because it merges the memberships itself.
    fn reevaluate_audiences(&self, draft: &mut DecisionDraft) {
        let stored::cause::Cause::Link(stored::LinkStep { step: Some(step), .. }) = &draft.cause
        else {
            return;
        };

        let view = self.state.context.view();
        let audiences = &view.workspace_or_empty(&self.state.customer_key.workspace).audiences;
        let after = draft.record.as_ref().filter(|_| !audiences.is_empty());
        let Some(after) = after.filter(|after| after.linking.state == RecordState::Customer) else {
            return;
        };

        // Initialise a new record's memberships here. It has no history to read, and the audience
        // sweep may already be past its hash.
        let is_blank = after.recent.is_empty()
            && after.expired.is_none()
            && after.customer.audiences.is_empty()
            && after.customer.attributes.is_empty()
            && after.customer.links.linked.is_empty();
        let customer = Arc::make_mut(&mut draft.changes.customer);
        if is_blank {
            audiences.initialize_record(customer);
        } else if !matches!(step, link_step::Step::Unlink(_) | link_step::Step::Detach(_))
            || !audiences.is_current(customer)
        {
            return;
        }
        audiences.reevaluate(customer, ChangeCause::Merge, draft.changes.moment.at);
    }

    /// Drafts the decision for a step that causes no events.
    fn draft_step(&self, step: link_step::Step, command_id: &str) -> Result<Response, Unreadable> {
        let step = stored::LinkStep { command_id: command_id.to_owned(), step: Some(step) };
        let mut record = self.record.clone();
        link_record::apply(&mut record, &step, &mut Tally::default())?;

        let mut draft =
            self.state.empty_draft(stored::cause::Cause::Link(step), record.customer.clone());
        draft.record = Some(Box::new(record));
        Ok(Response::Decision(draft))
    }
}

/// Why this record cannot be merged into another, if it cannot.
fn merge_refusal_reason(record: &CustomerState) -> Option<String> {
    let key = &record.customer.key;
    if !record.quarantined.is_empty() {
        return Some(format!("{key} has a quarantined execution"));
    }

    let packed = pack_for_merge(record.customer.clone(), record.executions.clone(), Time(0));
    let limit = limits::MAX_DECISION_BYTES / 2;
    (packed.len() > limit).then(|| {
        format!(
            "the state of {key} has {} bytes, and a merge can move at most {limit}",
            packed.len()
        )
    })
}

/// Postpones the adopted actions that have an attempt in flight, so that its result can arrive
/// before the action is retried. Returns their executions.
fn delay_in_flight_actions(
    workspace: &str,
    adopted: &mut [Arc<Execution>],
    offer: &stored::Offer,
    now: Time,
) -> Vec<ExecutionId> {
    let mut delayed = Vec::new();
    for execution in adopted {
        let id = execution.id(workspace).to_string();
        for attempt in offer.in_flight.iter().filter(|attempt| attempt.execution == id) {
            delayed.push(execution.id(workspace));
            let actions = &mut Arc::make_mut(execution).owed;
            for action in actions.iter_mut().filter(|action| action.number == attempt.action) {
                action.next = Some(now.plus(limits::ADOPTED_ATTEMPT_WAIT));
            }
        }
    }
    delayed
}
