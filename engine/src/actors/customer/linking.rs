//! Decides the steps of merges and unlinks.
//!
//! Every step is safe to repeat. Steps are decided and answered on committed state only.

mod unlink;

use super::AwakeCustomer;
use super::draft::{Draft, Response};
use super::turn::turn_input;
use crate::batch;
use crate::convert::linking::{
    cause_from, conflicts_from, link_to, merge_from, packed_from, packed_to, result_from,
};
use crate::convert::value::identifier_from;
use crate::convert::{Unreadable, need};
use crate::limits;
use crate::linking::record::{self, RecordState};
use crate::linking::route::Resolved;
use crate::linking::{Answer, Step};
use crate::request::{ExecutionKey, Input, Reply};
use crate::shard::customer::CustomerState;
use crate::shard::state::Lookup;
use prost::Message;
use sojourn_journey::customers::adoption::{self, Merge, Position};
use sojourn_journey::customers::broadcast;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::plan::Catalog;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::execution::{Execution, Status};
use sojourn_journey::feature::Feature;
use sojourn_journey::linking::{Link, exceeds_limits};
use sojourn_journey::reports::tally::Tally;
use sojourn_proto::stored::{self, link_step};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

impl AwakeCustomer {
    /// Handles a request that targets this specific record, even if it has been merged: a merge
    /// step, an erasure or a batch item.
    pub(super) async fn record_step(
        &mut self,
        sent: &Arc<Input>,
        step: &Step,
    ) -> Result<Response, Reply> {
        self.await_decision(self.last()).await;
        if !self.is_applied().map_err(Reply::internal)? {
            if self.is_vacant {
                // A tombstone can be replaced without going through this awake customer, so reload
                // it for the next request.
                self.unread = super::Unread::Evicted;
            }
            return Ok(Answer::Busy.into());
        }
        let mut record = match step {
            // These steps transfer history to another customer, so bring the audiences up to date
            // first.
            Step::Freeze(_) | Step::Offer(_) | Step::Unlink(_) => self.caught_up(true).await?,
            Step::Batch(_) => self.caught_up(false).await?,
            _ => self.record(),
        };
        let response = match step {
            Step::Result(result) => return Box::pin(self.forwarded(&record, result)).await,
            Step::Batch(item) => return Box::pin(self.batch_item(sent, &record, item)).await,
            Step::Erase(step) => return Ok(self.erase(step)),
            Step::Read(_) => {
                let here = || Answer::Customer(self.resolved());
                Ok(self.elsewhere().unwrap_or_else(here).into())
            }
            Step::Freeze(freeze) => self.freeze(record, freeze),
            Step::Offer(offer) => {
                let mut offer = offer.clone();
                let position = self.context.view().position;
                Box::pin(self.prepare_merge(&mut record, &mut offer)).await?;
                if self.context.view().position == position {
                    self.adopt(record, &offer)
                } else {
                    Ok(Answer::Busy.into())
                }
            }
            Step::Past(request) => Ok(Box::pin(self.past(request.clone())).await?.into()),
            Step::FirstCopy(wanted) => Ok(Box::pin(self.first_copy(wanted)).await?.into()),
            Step::Finish(finish) => self.finish(record, finish),
            Step::Unlink(unlink) => Ok(Box::pin(self.unlink(record, unlink)).await?),
            Step::Detach(detach) => Ok(Box::pin(self.detach(record, detach)).await?),
            Step::Detached(merge) => self.detached(record, merge),
            Step::Conflicts(found) => self.record_conflicts(record, found),
            Step::ForgetConflicts(step) => match self.elsewhere() {
                Some(answer) => Ok(answer.into()),
                None if !self.has_conflicts_with(step) => Ok(Answer::Yes.into()),
                None => self.take(record, link_step::Step::ForgetConflicts(step.clone()), ""),
            },
        };
        let mut response = response.map_err(Reply::internal)?;
        match &mut response {
            Response::Decision(_) if self.context.merges.is_paused() => {
                return Ok(Answer::Busy.into());
            }
            Response::Decision(draft) => self.after_link_step(draft),
            Response::Reply(_) => {}
        }
        Ok(response)
    }

    pub(super) fn resolved(&self) -> Resolved {
        let Some(record) = &self.known else {
            return Resolved {
                customer: Arc::new(Customer::new(self.me.key.clone())),
                revision: 0,
                last_at: Time(0),
            };
        };
        let has_expired = self.returning.is_some() && record.recent.is_empty();
        Resolved {
            customer: record.customer.clone(),
            revision: record.linking.revision,
            last_at: if has_expired { Time(0) } else { record.last_at },
        }
    }

    /// Whether all of this customer's decisions have been applied by now.
    pub(super) fn is_applied(&self) -> Result<bool, Unreadable> {
        let Some(last) = self.last() else {
            return Ok(true);
        };
        let look = self.context.state.lock().look(self.me.hash)?;
        Ok(match look {
            Lookup::Nobody => false,
            Lookup::Here(bucket) => bucket.iter().any(|record| record.last == Some(last)),
            // An evicted record is current only if this customer has loaded it from disk. Otherwise
            // the next request loads it.
            Lookup::Evicted { .. } => self.returning.is_some(),
        })
    }

    /// Drafts the decision for a step that causes no events.
    fn take(
        &self,
        mut record: CustomerState,
        step: link_step::Step,
        command_id: &str,
    ) -> Result<Response, Unreadable> {
        let step = stored::LinkStep { command_id: command_id.to_owned(), step: Some(step) };
        record::apply(&mut record, &step, &mut Tally::default())?;
        let mut draft = self.draft(stored::cause::Cause::Link(step), record.customer.clone());
        draft.record = Some(Box::new(record));
        Ok(Response::Decision(draft))
    }

    fn freeze(
        &self,
        record: CustomerState,
        freeze: &stored::Freeze,
    ) -> Result<Response, Unreadable> {
        let (into, _) = merge_from(freeze.into.clone())?;
        let is_current = record.linking.revision == freeze.revision;
        if !is_current || self.elsewhere().is_some() || into == self.me.key {
            return Ok(Answer::No.into());
        }
        if freeze.claim {
            // A claim (the shortcut for linking a new identifier) requires that no record exists.
            // `known` is also set for evicted records and tombstones.
            if self.known.is_some() || !self.context.has(Feature::Claims) {
                return Ok(Answer::No.into());
            }
        } else if let Some(reason) = unmergeable(&record) {
            return Ok(Answer::Refused(reason).into());
        }
        let mut freeze = freeze.clone();
        // A replica of an earlier release would drop these fields, and so differ from the others.
        freeze.target.take_if(|_| !self.context.has(Feature::CurrentAddress));
        freeze.occurred.take_if(|_| !self.context.has(Feature::Audiences));
        let step = link_step::Step::Freeze(freeze);
        self.take(record, step, "")
    }

    fn adopt(&self, record: CustomerState, offer: &stored::Offer) -> Result<Response, Unreadable> {
        let merge = merge_from(offer.merge.clone())?;
        let freeze = need(offer.freeze.as_ref(), "the terms of an offer")?;
        let (_, expected) = merge_from(freeze.into.clone())?;
        if record.linking.adopted.contains(&merge) {
            return Ok(Answer::Yes.into());
        }
        if record.linking.revision > expected {
            return Ok(Answer::No.into());
        }
        // A record's revision is lower than expected only after a restore from an inconsistent
        // backup. Declining the offer would change the revision, which a frozen record must keep,
        // so ask for a retry.
        if record.linking.revision < expected && record.linking.is_frozen() {
            return Ok(Answer::Busy.into());
        }
        let theirs = if freeze.claim && offer.packed.is_empty() {
            CustomerState::new(String::new(), Customer::new(merge.0.clone()), 0)
        } else {
            packed_from(&offer.packed)?
        };
        let view = self.context.view();
        let audiences = view.workspace(&self.me.workspace).map(|w| &w.audiences);
        // Have the offer retried if either shard's catalog has changed since its record's audiences
        // were updated.
        if theirs.customer.audiences.record().position > view.position
            || (self.is_customer() && audiences.is_some_and(|a| !a.is_current(&record.customer)))
        {
            return Ok(Answer::Busy.into());
        }
        let fits = record.linking.revision == expected
            && record.linking.state == RecordState::Customer
            && exceeds_limits(&record.customer, &theirs.customer).is_none();
        if fits {
            self.session.not_before(theirs.last_at);
            let merged = || self.merge(record.clone(), &theirs, merge, freeze, offer);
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
        self.take(record, link_step::Step::Decline(expected), "")
    }

    /// Drafts the decision that merges `theirs` into this record. Returns `None` if it would be too
    /// large, or needs a journey version that this node does not have.
    fn merge(
        &self,
        record: CustomerState,
        theirs: &CustomerState,
        (identifier, revision): (Identifier, u64),
        freeze: &stored::Freeze,
        offer: &stored::Offer,
    ) -> Result<Option<Response>, Unreadable> {
        let view = self.context.view();
        let catalog = view.workspace_or_empty(&self.me.workspace);
        let at = self.now();
        let link = Link {
            identifier,
            into: self.me.key.clone(),
            revision,
            at,
            cause: cause_from(freeze.cause.clone()),
        };
        let stored_link = link_to(&link);
        let mut customer = (*record.customer).clone();
        let both = record.executions.iter().chain(&theirs.executions);
        // Treat a broadcast email that is being handed to the relay as already sent.
        let is_being_sent = |execution: &Execution| {
            let id = execution.id(&self.me.workspace).to_string();
            broadcast::of_journey(&execution.journey).is_some()
                && offer.in_flight.iter().any(|a| a.execution == id)
        };
        let positions: Vec<Position> = both
            .clone()
            .filter(|e| !is_being_sent(e))
            .map(|e| Position::of(&self.me.workspace, e))
            .collect();
        let target = freeze.target.clone().map(identifier_from);
        let merge = Merge {
            workspace: &self.me.workspace,
            link,
            level: self.context.level(),
            history: freeze.history.map(|time| Time(time).min(at)),
            target: target.as_ref(),
            positions: &positions,
        };
        let mut adopted =
            adoption::adopt(catalog, &mut customer, &theirs.customer, &theirs.executions, &merge);
        self.backdate_merged_consent(&mut customer);
        let is_quiet = merge.is_quiet(freeze.occurred.map(Time));
        (catalog.audiences).merge(&mut customer, &theirs.customer, is_quiet, at);
        // When both customers are in the same journey, one execution ends and the other inherits
        // its state. That needs their journey versions, which this node may not have yet.
        let mut contested = both
            .clone()
            .filter(|e| !e.is_ended() && adopted.superseded.iter().any(|s| s.journey == e.journey));
        if contested.any(|e| Catalog::version(catalog, &e.journey, e.version).is_none()) {
            return Ok(None);
        }
        let held: Vec<_> =
            both.filter(|e| e.status == Status::Held).map(|e| e.id(&self.me.workspace)).collect();
        for ending in adopted.superseded.iter().filter(|s| held.contains(&s.ends)) {
            if let Some(survivor) = ending.continues.filter(|id| !held.contains(id)) {
                batch::mark::pass_on(&mut customer, ending.ends, survivor);
            }
        }
        for execution in &mut adopted.executions {
            let id = execution.id(&self.me.workspace).to_string();
            let in_flight = offer.in_flight.iter().filter(|a| a.execution == id);
            for attempt in in_flight {
                let owed = Arc::make_mut(execution).owed.iter_mut();
                for owed in owed.filter(|owed| owed.number == attempt.action) {
                    owed.next = Some(at.plus(limits::ADOPTED_ATTEMPT_WAIT));
                }
            }
        }
        let step = stored::Adopt {
            link: Some(stored_link),
            packed: packed_to(Arc::new(customer), std::mem::take(&mut adopted.executions), at),
            left_out: std::mem::take(&mut adopted.left_out),
            sent: offer.sent.clone(),
            in_flight: offer.in_flight.clone(),
        };
        let mut bytes = step.encoded_len() + self.returning.as_ref().map_or(0, |r| r.len());
        let mut response = self.take(record, link_step::Step::Adopt(step), "")?;
        if let Response::Decision(Draft { changes, record: Some(after), .. }) = &mut response {
            changes.moment = merge.moment();
            let executions: Vec<_> = after.decidable().cloned().collect();
            let changed =
                adoption::settle(catalog, &after.customer, &executions, &adopted, changes.moment);
            for (execution, events) in changed {
                let stored = events.iter().map(crate::convert::event::event_to_stored);
                bytes += stored.map(|event| event.encoded_len()).sum::<usize>();
                changes.add_events(execution, events);
            }
        }
        // Leave an eighth of the limit for the decision's framing.
        Ok((bytes <= limits::DECISION_BYTES / 8 * 7).then_some(response))
    }

    fn finish(
        &self,
        record: CustomerState,
        finish: &stored::Finish,
    ) -> Result<Response, Unreadable> {
        let command_id = match &record.linking.state {
            RecordState::Frozen(freeze) if record.linking.revision == finish.revision => {
                Some(&freeze.command_id).filter(|_| finish.adopted).cloned().unwrap_or_default()
            }
            _ => return Ok(Answer::No.into()),
        };
        let step = link_step::Step::Finish(*finish);
        self.take(record, step, &command_id)
    }

    fn record_conflicts(
        &self,
        record: CustomerState,
        found: &stored::LinkConflicts,
    ) -> Result<Response, Unreadable> {
        if let Some(answer) = self.elsewhere() {
            return Ok(answer.into());
        }
        let found = conflicts_from(found.conflicts.clone())?;
        let mut response = self.take(record, link_step::Step::Conflicts(true), "")?;
        if let Response::Decision(Draft { changes, .. }) = &mut response {
            changes.add_conflicts(&found);
            if changes.change.conflicts.is_empty() {
                return Ok(Answer::Yes.into());
            }
        }
        Ok(response)
    }

    /// Records the result of an action attempt that started before a merge moved its execution
    /// here. If the execution has moved again, replies with its new record.
    async fn forwarded(
        &mut self,
        record: &CustomerState,
        result: &stored::ForwardedResult,
    ) -> Result<Response, Reply> {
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

/// Why this record cannot be merged into another, if it cannot.
fn unmergeable(record: &CustomerState) -> Option<String> {
    let key = &record.customer.key;
    if !record.quarantined.is_empty() {
        return Some(format!("{key} has a quarantined execution"));
    }
    let packed = packed_to(record.customer.clone(), record.executions.clone(), Time(0));
    let limit = limits::DECISION_BYTES / 2;
    (packed.len() > limit).then(|| {
        format!(
            "the state of {key} has {} bytes, and a merge can move at most {limit}",
            packed.len()
        )
    })
}
