//! A customer that is loaded on the shard's owner. It checks each request, decides it (usually in
//! [`turn`]) and passes the decision to the proposer.
//!
//! The next request does not wait for that decision to be applied. It is decided on the *pending
//! state*: the record as it will be once all proposed decisions have been applied.

mod audiences;
mod batch;
mod corrected_time;
mod draft;
mod enrol;
mod erasing;
mod expiry;
mod fetch;
mod future_consent;
mod history;
mod linking;
mod migration;
mod part;
mod past;
mod quota;
mod repeated_rows;
mod routed;
mod state;
mod time;
mod turn;

use self::draft::Response;
use self::state::Unread;
use super::execution::Decide;
use super::session::Session;
use crate::messages::delivery::missed_signal;
use crate::request::{CustomerKey, ExecutionKey, Input, Reply, Request};
use crate::shard::context::ShardContext;
use crate::shard::customer::CustomerState;
use bytes::Bytes;
use ractor::ActorRef;
use sojourn_journey::customers::activity::Activity;
use sojourn_journey::executions::enter::Start as StartExecution;
use sojourn_proto::v1;
use std::sync::Arc;

/// An error after which the pending state must be discarded.
type Fault = Box<dyn std::error::Error + Send + Sync>;

/// The pending state of a customer and of its executions.
pub(super) struct AwakeCustomer {
    me: CustomerKey,
    context: Arc<ShardContext>,
    session: Arc<Session>,
    /// The record as it will be once all decisions are applied; `None` if this key has no record.
    known: Option<CustomerState>,
    /// Whether `known` is an empty placeholder for an erased record.
    is_vacant: bool,
    /// The encoded records with this customer's hash, if they had been evicted to disk. The next
    /// decision includes them, so that every replica can load them without reading the disk.
    returning: Option<Bytes>,
    unread: Unread,
    /// The summary of the customer's earlier signals, and the catalog position that it was read
    /// for.
    recalled: Option<(u64, Activity)>,
    rows: repeated_rows::KnownRows,
    /// The execution whose queue last rejected a signal.
    backlogged: Option<ExecutionKey>,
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
            me,
            context: session.context.clone(),
            session,
            known: None,
            is_vacant: false,
            returning: None,
            unread: Unread::Woken,
            recalled: None,
            rows: Default::default(),
            backlogged: None,
            executions: Vec::new(),
        })
    }

    pub(super) fn key(&self) -> &CustomerKey {
        &self.me
    }

    /// Replies to a request directly, or proposes a decision whose receipt will be the reply.
    ///
    /// A future is as large as its largest branch and is copied several times, so the rarer
    /// branches are boxed throughout.
    pub(super) async fn handle(&mut self, mut request: Request) -> Result<(), Fault> {
        if let Err(error) = self.load().await {
            return self.respond(request, Err(error)).map(drop);
        }
        // If the signal comes with an offer to merge in a new identifier, decide the offer first,
        // so that both decisions usually share a log entry. If the merge fails, the router offers
        // it again.
        if let Some(offer) = self.offer_with(&request.input)
            && let Err(error) = Box::pin(self.decide(self.own_request(offer).0)).await
        {
            return self.respond(request, Err(Reply::internal(error))).map(drop);
        }
        if self.may_be_erased(&request.input)
            && let Some(reply) = Box::pin(self.screen_erased(&mut request.input)).await?
        {
            request.responder.hide_from_observer();
            self.answer(request, reply);
            return Ok(());
        }
        if let Some(reply) = self.diversion(&request.input) {
            return self.divert(request, reply);
        }
        match &*request.input {
            Input::Signal { sent, .. } if sent.history() == v1::History::Last => {
                Box::pin(self.last_of_history(request)).await
            }
            Input::ActionResult { .. } => Box::pin(self.decide_result(request)).await,
            _ => self.decide(request).await.map(drop),
        }
    }

    /// Decides an action's result. If the action sent an email whose `email.sent` signal has not
    /// been recorded yet, decides that signal first.
    async fn decide_result(&mut self, request: Request) -> Result<(), Fault> {
        let missed = self.known.as_ref().and_then(|known| {
            let view = self.context.view();
            missed_signal(view.workspace_or_empty(&self.me.workspace), known, &request.input)
        });
        if let Some(signal) = missed
            && let Err(error) = self.decide(self.own_request(Arc::new(signal)).0).await
        {
            return self.respond(request, Err(Reply::internal(error))).map(drop);
        }
        self.decide(request).await.map(drop)
    }

    /// Decides a request, unless it repeats an earlier one. Returns whether it was accepted.
    async fn decide(&mut self, request: Request) -> Result<bool, Fault> {
        // The node's clock is frozen while it waits to be checked against its peers again. Wait
        // too, because a timer set from the frozen time would fire early.
        if self.context.env.clock.has_lapsed() {
            Box::pin(time::until_confirmed(&self.context.env.clock)).await;
        }
        let Some(request) = self.unless_repeated(request)? else {
            return Ok(true);
        };
        let sent = &request.input;
        if let Some(row) = repeated_rows::row_of(sent)
            && let Some(first) = Box::pin(self.repeated_row(row, sent.content())).await.transpose()
        {
            let response = first.map(|first| Response::Reply(Reply::Receipt(first)));
            return self.respond(request, response);
        }
        let response = match (sent.for_turn(), &**sent) {
            (_, Input::Audiences) => Box::pin(self.refresh_audiences(sent)).await,
            (Some(input), _) => self.take_turn(sent, input).await,
            (None, Input::Link(step)) => Box::pin(self.record_step(sent, step)).await,
            (None, Input::Evict) => Box::pin(self.evict()).await,
            (None, Input::Expire(released)) => Box::pin(self.expire(released.clone())).await,
            (None, Input::RepairTime) => Box::pin(self.repair_time()).await,
            (None, Input::BackdateConsent) => Box::pin(self.backdate_consent()).await,
            (None, _) => Err(Reply::internal("the input has no handler")),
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
        let pending = &self.context.pending;
        pending.answer_after(self.last(), request, reply, &self.session.confirm);
    }

    /// Returns the executions' actors to the pool, discarding any changes that were not proposed.
    /// The next input reloads the executions from the pending state.
    pub(super) fn let_executions_go(&mut self) {
        for (_, actor) in self.executions.drain(..) {
            self.session.executions.release(actor);
        }
    }
}
