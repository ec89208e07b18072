//! A customer that is loaded on the shard's owner. It checks each request, decides it (usually in
//! [`turn`]) and passes the decision to the proposer.
//!
//! The next request does not wait for that decision to be applied. It is decided on the *pending
//! state*: the record as it will be once all proposed decisions have been applied.
//!
//! A signal goes through [`AwakeCustomer::handle`], [`turn`], [`part`] (once for each execution)
//! and [`draft`]. Merges, erasures and housekeeping branch off in [`record_requests`].

mod audiences;
mod batch;
mod clock;
mod corrected_time;
mod draft;
mod enrol;
mod erasing;
mod eviction;
mod fetch;
mod history;
mod linking;
mod migration;
mod part;
mod past;
mod quota;
mod record_requests;
mod repeated_rows;
mod routed;
mod state;
mod time_repair;
mod turn;

use self::draft::Response;
use self::erasing::ErasureGuard;
use self::state::PendingState;
use super::execution::Decide;
use super::session::Session;
use crate::linking::Answer;
use crate::messages::delivery::missed_signal;
use crate::request::{CustomerKey, ExecutionKey, Input, Reply, Request};
use ractor::ActorRef;
use sojourn_proto::v1;
use std::sync::Arc;

/// An error after which the pending state must be discarded.
type Fault = Box<dyn std::error::Error + Send + Sync>;

/// The pending state of a customer and of its executions.
pub(super) struct AwakeCustomer {
    state: PendingState,
    rows: repeated_rows::KnownRows,
    backlog: quota::BacklogGuard,
    executions: Vec<(ExecutionKey, ActorRef<Decide>)>,
}

impl Drop for AwakeCustomer {
    fn drop(&mut self) {
        self.let_executions_go();
    }
}

impl AwakeCustomer {
    /// Creates a customer, whose state is loaded when it handles its first request.
    pub(super) fn new(me: CustomerKey, session: Arc<Session>) -> Box<AwakeCustomer> {
        Box::new(AwakeCustomer {
            state: PendingState::new(me, session),
            rows: Default::default(),
            backlog: Default::default(),
            executions: Vec::new(),
        })
    }

    pub(super) fn key(&self) -> &CustomerKey {
        &self.state.me
    }

    /// Replies to a request directly, or proposes a decision whose receipt will be the reply.
    ///
    /// A future is as large as its largest branch and is copied several times, so the rarer
    /// branches are boxed throughout.
    pub(super) async fn handle(&mut self, mut request: Request) -> Result<(), Fault> {
        match self.state.load().await {
            Ok(true) => self.rows = Default::default(),
            Ok(false) => {}
            Err(error) => return self.respond(request, Err(error)).map(drop),
        }

        // If the signal comes with an offer to merge in a new identifier, decide the offer first,
        // so that both decisions usually share a log entry. If the merge fails, the router offers
        // it again.
        if let Some(offer) = routed::offer_with(&self.state, &request.input)
            && let Err(error) = Box::pin(self.decide_request(self.own_request(offer).0)).await
        {
            return self.respond(request, Err(Reply::internal(error))).map(drop);
        }

        let erasure_guard = ErasureGuard::new(&self.state);
        if erasure_guard.applies_to(&request.input)
            && let Some(reply) = Box::pin(erasure_guard.screen(&mut request.input)).await?
        {
            request.responder.hide_from_observer();
            self.answer(request, reply);
            return Ok(());
        }

        if let Some(reply) = routed::diversion(&self.state, &request.input) {
            return self.divert(request, reply);
        }

        match &*request.input {
            Input::Signal { sent, .. } if sent.history() == v1::History::Last => {
                Box::pin(self.last_of_history(request)).await
            }
            Input::ActionResult { .. } => Box::pin(self.decide_result(request)).await,
            _ => self.decide_request(request).await.map(drop),
        }
    }

    /// Decides an action's result. If the action sent an email whose `email.sent` signal has not
    /// been recorded yet, decides that signal first.
    async fn decide_result(&mut self, request: Request) -> Result<(), Fault> {
        let missed = self.state.known.as_ref().and_then(|known| {
            let view = self.state.context.view();
            missed_signal(view.workspace_or_empty(&self.state.me.workspace), known, &request.input)
        });
        if let Some(signal) = missed
            && let Err(error) = self.decide_request(self.own_request(Arc::new(signal)).0).await
        {
            return self.respond(request, Err(Reply::internal(error))).map(drop);
        }
        self.decide_request(request).await.map(drop)
    }

    /// Decides a request, unless it repeats an earlier one. Returns whether it was accepted.
    async fn decide_request(&mut self, request: Request) -> Result<bool, Fault> {
        // The node's clock is frozen while it waits to be checked against its peers again. Wait
        // too, because a timer set from the frozen time would fire early.
        if self.state.context.env.clock.has_lapsed() {
            Box::pin(clock::until_confirmed(&self.state.context.env.clock)).await;
        }

        let Some(request) = self.unless_repeated(request)? else {
            return Ok(true);
        };
        let sent = &request.input;
        if let Some(row) = repeated_rows::row_of(sent)
            && let Some(first) = Box::pin(self.rows.find_original(&self.state, row, sent.content()))
                .await
                .transpose()
        {
            let response = first.map(|first| Response::Reply(Reply::Receipt(first)));
            return self.respond(request, response);
        }

        let response = match sent.for_turn() {
            _ if matches!(**sent, Input::Audiences) => Box::pin(self.refresh_audiences(sent)).await,
            Some(input) => self.take_turn(sent, input).await,
            None => Box::pin(self.decide_record_request(sent)).await,
        };
        self.respond(request, response)
    }

    /// Proposes a decision or sends a reply. Returns whether the request was accepted.
    fn respond(
        &mut self,
        request: Request,
        response: Result<Response, Reply>,
    ) -> Result<bool, Fault> {
        let is_accepted = response.is_ok();
        match response {
            Ok(Response::Decision(draft)) => self.propose(request, draft)?,
            Ok(Response::Reply(reply)) => self.answer(request, reply),
            Err(Reply::Internal(why)) => {
                request.reply(Reply::Internal(why.clone()));
                return Err(why.into());
            }
            Err(error) => {
                // Release the actors, which may hold changes from the decision that failed.
                self.let_executions_go();
                self.answer(request, error);
            }
        }
        Ok(is_accepted)
    }

    /// Sends a reply once the decisions that it may depend on have been applied.
    fn answer(&self, request: Request, reply: Reply) {
        let pending = &self.state.context.pending;
        pending.answer_after(self.state.last(), request, reply, &self.state.session.confirm);
    }

    /// Returns the executions' actors to the pool, discarding any changes that were not proposed.
    /// The next input reloads the executions from the pending state.
    pub(super) fn let_executions_go(&mut self) {
        for (_, actor) in self.executions.drain(..) {
            self.state.session.executions.release(actor);
        }
    }

    /// Replies to a duplicate request with its original receipt. Returns the request if it is not a
    /// duplicate.
    fn unless_repeated(&mut self, request: Request) -> Result<Option<Request>, Fault> {
        let Some(id) = self.state.id_of(&request.input) else {
            return Ok(Some(request));
        };
        let Err(request) = self.state.context.pending.follow(id, request) else {
            return Ok(None);
        };

        match self.state.first_receipt(id, request.content()) {
            Ok(None) => return Ok(Some(request)),
            Ok(Some(receipt)) => request.reply(Reply::Receipt(receipt)),
            Err(error) => _ = self.respond(request, Err(Reply::internal(error)))?,
        }
        Ok(None)
    }

    /// Sends the reply from [`routed::diversion`], unless the request is a duplicate and gets its
    /// original receipt.
    fn divert(&mut self, request: Request, reply: Reply) -> Result<(), Fault> {
        match (self.unless_repeated(request)?, &reply) {
            // Skip the leadership check. Even if a newer owner has created the record, a stale
            // reply is harmless: that owner validates the merge offer and the signal that follow.
            (Some(request), Reply::Link(Answer::Unlinked(_))) if self.state.known.is_none() => {
                request.reply(reply);
            }
            (Some(request), _) => self.answer(request, reply),
            (None, _) => {}
        }
        Ok(())
    }
}
