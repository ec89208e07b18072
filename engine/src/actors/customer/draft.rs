//! Turns a draft into a decision, proposes it, and advances the pending state.

use super::state::Unread;
use super::{AwakeCustomer, Fault};
use crate::catalog::WorkspaceView;
use crate::erasure::RecordId;
use crate::linking::Answer;
use crate::messages::{SENT_SIGNAL, is_about_broadcast};
use crate::request::{Input, Reply, Request, Responder};
use crate::shard::decision::{Counted, Decision, Outcome};
use crate::shard::leader::proposer::Proposal;
use crate::shard::replica::customer::CustomerState;
use crate::shard::replica::send_log;
use crate::{bugs, event_stream};
use sojourn_journey::customers::audience::Memberships;
use sojourn_journey::customers::broadcast::{ENROLLED, of_journey};
use sojourn_journey::customers::notice::is_internal;
use sojourn_journey::customers::turn::{Changes, DecisionPart};
use sojourn_journey::feature::Feature;
use sojourn_proto::stored::{self, cause::Cause};
use sojourn_proto::v1;
use std::sync::Arc;
use tokio::sync::oneshot;

/// The successful result of a request.
pub(super) enum Response {
    /// The reply will be this decision's receipt.
    Decision(Draft),
    /// Nothing is recorded.
    Reply(Reply),
}

impl Response {
    pub(super) fn unchanged() -> Response {
        Response::Reply(Reply::Receipt(v1::Receipt::default()))
    }
}

impl From<Answer> for Response {
    fn from(answer: Answer) -> Response {
        Response::Reply(Reply::Link(answer))
    }
}

/// A decision that has no ID yet.
pub(super) struct Draft {
    pub cause: Cause,
    pub changes: Box<Changes>,
    /// A hash of the input's content.
    pub content: u64,
    /// The position of the catalog that the decision was made with.
    pub catalog: u64,
    /// The record after a merge step, before the decision's events are applied.
    pub record: Option<Box<CustomerState>>,
}

/// The cause of a housekeeping decision, which the owner makes without any input. A `passive`
/// decision does not count as customer activity.
pub(super) fn sweep(why: &str, passive: bool) -> Cause {
    Cause::Sweep(stored::SweepCause { why: why.to_owned(), passive, ..Default::default() })
}

impl AwakeCustomer {
    /// Builds an internal request addressed to this customer, and the receiver for its reply.
    pub(super) fn own_request(&self, input: Arc<Input>) -> (Request, oneshot::Receiver<Reply>) {
        let (tx, reply) = oneshot::channel();
        let request = Request {
            customer: self.state.me.clone(),
            input,
            responder: Responder::once(tx),
            permit: None,
            decided: false,
        };
        (request, reply)
    }

    /// Proposes a decision that no caller waits for.
    pub(super) fn propose_own(&mut self, input: Arc<Input>, draft: Draft) -> Result<(), Reply> {
        let (request, _) = self.own_request(input);
        self.propose(request, draft).map_err(Reply::internal)
    }

    /// Passes a decision to the proposer. The request is answered once it has been applied.
    pub(super) fn propose(&mut self, request: Request, draft: Draft) -> Result<(), Fault> {
        let is_step = matches!(draft.cause, Cause::Link(_));
        if is_step {
            // Release the actors, because the merge step may replace their executions' states.
            self.let_executions_go();
        }

        let decision = self.build_decision(draft);
        let id = decision.id;
        let bytes = decision.encode();
        if bytes.len() > crate::limits::DECISION_BYTES {
            let why = format!(
                "its result would be {} bytes, but the limit is {}; it affects {} executions",
                bytes.len(),
                crate::limits::DECISION_BYTES,
                decision.parts.len()
            );
            self.answer(request, Reply::Refused(why.clone()));
            // The actors hold changes that will not be proposed, so the customer restarts from the
            // committed state.
            return Err(why.into());
        }

        self.state.take_over(&decision);
        self.state.unread = match decision.erasure() {
            Some(_) => Unread::Until(id),
            None if decision.expires_by_age() => Unread::Until(id),
            None if decision.evicts(decision.returned.is_some()) => Unread::Left(id),
            None => Unread::No,
        };

        let audit = request
            .responder
            .operation
            .as_deref()
            .and_then(|o| crate::audit::shard::row(o, &decision, &self.state.context.history));
        self.state.context.pending.wait(id, decision.id_hash, request);
        let proposal = Proposal { audit, decision: Arc::new(decision), bytes };
        if self.state.session.proposals.send(proposal).is_err() {
            self.state.context.pending.not_owner(&[id]);
        }
        if is_step {
            self.state.context.merges.proposed(Some(id));
        }
        Ok(())
    }

    /// Gives a draft its ID, and adds everything else that replicas need to apply it.
    #[inline]
    fn build_decision(&mut self, draft: Draft) -> Decision {
        let mut changes = draft.changes;
        let stored = self.state.known.as_ref().map(|known| &known.customer.audiences);
        if changes.customer.audiences != *stored.unwrap_or(&Memberships::default()) {
            changes.change.audiences = Some(changes.customer.audiences.clone());
        }

        let view = self.state.context.view();
        let workspace = view.workspace_or_empty(&self.state.me.workspace);
        let subscribed = if workspace.streams_consent {
            event_stream::consent_change(
                &draft.cause,
                self.state.known.as_ref().map(|known| &*known.customer),
                &changes.customer,
            )
        } else {
            None
        };

        if let Some(record) = draft.record {
            if self.state.elsewhere().is_some() {
                // The record was frozen or merged, so drop its cached signal summary. An unlinked
                // record starts without activity, and the summary from before the merge would be
                // incomplete.
                self.state.recalled = None;
            }
            self.state.known = Some(*record);
        }
        self.name_origins(&mut changes);

        let id = self.state.session.next_id();
        let previous = self.state.last();
        bugs::decided(id, previous);

        let outcome = Outcome { customer: changes.customer, executions: changes.executions };
        let traced = self.is_traced(&draft.cause, &changes.parts, workspace);
        let manual_skips = matches!(draft.cause, Cause::Command(_))
            && self.state.context.has(Feature::MessageRecords);
        let mut decision = Decision {
            id,
            previous,
            workspace: String::from(&*self.state.me.workspace),
            customer: self.state.me.key.clone(),
            hash: self.state.me.hash,
            at: changes.moment.at,
            occurred: changes.moment.occurred,
            id_hash: crate::shard::decision::id_hash_of(self.state.me.hash, &draft.cause),
            cause: draft.cause,
            change: changes.change,
            parts: changes.parts,
            catalog: draft.catalog,
            content: draft.content,
            time_ahead: changes.time_ahead,
            notes: changes.notes,
            returned: self.state.returning.take(),
            traced,
            counted: self.state.context.has(Feature::MessageCounts).then_some(Counted {
                engagement: changes.engagement,
                hourly: self.state.context.has(Feature::DailyCounts),
                sends: None,
                streamed: false,
                by_event_time: outcome.executions.iter().any(|e| e.is_ended())
                    && self.state.context.has(Feature::Corrections),
                manual_skips,
                subscribed,
            }),
            outcome: Some(outcome),
        };

        if self.state.context.has(Feature::SendLog) {
            let sends =
                send_log::sends_of(&self.state.context, self.state.known.as_ref(), &decision);
            if let Some(counted) = &mut decision.counted {
                counted.sends = Some(sends);
            }
        }
        if workspace.has_streams
            && event_stream::is_relevant(&decision, workspace)
            && let Some(counted) = &mut decision.counted
        {
            counted.streamed = true;
        }
        if decision.erasure().is_some() {
            decision.customer = RecordId::of(&decision.workspace, &decision.customer).key();
        }
        decision
    }

    /// Whether a decision is added to the trace, the list of signals in the customer's record.
    fn is_traced(&self, cause: &Cause, parts: &[DecisionPart], workspace: &WorkspaceView) -> bool {
        let Cause::Signal(sent) = cause else { return false };
        let context = &self.state.context;

        // Enrolments in broadcasts are not customer activity, and every broadcast would lengthen
        // the trace.
        let is_broadcast_entry = sent.r#type == ENROLLED
            && parts.iter().any(|part| of_journey(&part.journey).is_some())
            && context.has(Feature::CompactBroadcasts);
        // Leave out a broadcast's `email.sent` too if only audiences need it, because they read it
        // from history.
        let is_broadcast_send = sent.r#type == SENT_SIGNAL
            && is_about_broadcast(sent)
            && !workspace.reports_on(SENT_SIGNAL)
            && context.has(Feature::MessageRecords);

        !is_internal(&sent.r#type)
            && !is_broadcast_entry
            && !is_broadcast_send
            && context.keeps_traces()
    }

    /// Adds the original key and run number to each part whose execution arrived in a merge. The
    /// execution's ID derives from them, and must be computable from the decision alone.
    fn name_origins(&self, changes: &mut Changes) {
        let Some(known) = self.state.known.as_ref().filter(|k| !k.linking.adopted.is_empty())
        else {
            return;
        };

        let executions = changes
            .executions
            .iter()
            .chain(&known.executions)
            .map(|e| (&e.journey, &e.instance, e.run, &e.origin));
        let runs = known.customer.runs.iter();
        let all = executions.chain(runs.map(|r| (&r.journey, &r.instance, r.run, &r.origin)));

        for part in &mut changes.parts {
            let wanted = (&part.journey, &part.instance, part.run);
            let found =
                all.clone().find(|&(journey, instance, run, _)| (journey, instance, run) == wanted);
            part.origin = found.and_then(|(.., origin)| origin.clone());
        }
    }
}
