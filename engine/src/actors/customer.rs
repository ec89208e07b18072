//! An awake customer on the owner. It detects duplicates, collects each execution's part, and passes the parts to the
//! proposer as one decision. It decides the next input on the pending state, without waiting for apply.

mod audiences;
mod batch;
mod claim;
mod draft;
mod enrol;
mod erasing;
mod future_consent;
mod history;
mod linking;
mod migration;
mod part;
mod planning;
mod quota;
mod routed;
mod time;
mod time_unit;

use self::draft::Draft;
use super::execution::Decide;
use super::session::Session;
use crate::bugs;
use crate::convert::Unreadable;
use crate::convert::event::by_to;
use crate::erasure::{RecordId, tombstone};
use crate::history::{command_hash, id_hash};
use crate::linking::Step;
use crate::request::{CustomerKey, ExecutionKey, Input, Reply, Request};
use crate::shard::context::ShardContext;
use crate::shard::customer::{CustomerState, DecisionId, Recent};
use crate::shard::decision::{Counted, Decision, DecisionPart, Outcome};
use crate::shard::proposer::Proposal;
use crate::shard::read;
use crate::shard::receipt;
use crate::shard::send_log;
use crate::shard::state::Look;
use bytes::Bytes;
use ractor::ActorRef;
use sojourn_journey::audience::Memberships;
use sojourn_journey::customer::Customer;
use sojourn_journey::decide::Moment;
use sojourn_journey::enter::Start as StartExecution;
use sojourn_journey::execution::Execution;
use sojourn_journey::feature::Feature;
use sojourn_journey::notice::is_internal;
use sojourn_journey::time::Time;
use sojourn_proto::{stored, v1};
use std::sync::Arc;

/// An error after which the pending state must be discarded.
type Fault = Box<dyn std::error::Error + Send + Sync>;

/// The pending state of a customer and of its executions.
pub(super) struct AwakeCustomer {
    me: CustomerKey,
    context: Arc<ShardContext>,
    session: Arc<Session>,
    /// What it will be once everything decided is applied; `None`: no customer is known under this key.
    known: Option<CustomerState>,
    /// `known` only stands in for a tombstone.
    is_vacant: bool,
    /// The packed customers of this hash while they are away: the next decision brings them back.
    returning: Option<Bytes>,
    /// What is known is not what is committed, and has to be read.
    unread: Unread,
    /// The signals in the customer's trace that `happened` asks about, once they have been read.
    recalled: Option<planning::Recalled>,
    /// The latest event time that the readable trace may lack because of a pending decision.
    untraced_until: Option<Time>,
    /// The memberships as of the last decision. Those of `known` may have caught up since.
    decided_memberships: Memberships,
    /// The execution whose queue last rejected a signal.
    backlogged: Option<ExecutionKey>,
    executions: Vec<(ExecutionKey, ActorRef<Decide>)>,
}

impl Drop for AwakeCustomer {
    fn drop(&mut self) {
        self.let_executions_go();
    }
}

/// Whether the committed state has to be read before the next decision.
enum Unread {
    No,
    /// The customer has just woken.
    Woken,
    /// They are away.
    Evicted,
    /// By this decision they leave memory: what is pending lacks what only apply knows.
    Left(DecisionId),
    /// Until the fate of this decision is known, nothing is: it was made on a pending state that has been discarded.
    Until(DecisionId),
}

impl AwakeCustomer {
    /// A customer that reads its state with its first request.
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
            untraced_until: None,
            decided_memberships: Memberships::default(),
            backlogged: None,
            executions: Vec::new(),
        })
    }

    pub(super) fn key(&self) -> &CustomerKey {
        &self.me
    }

    /// Reads the committed state, if it is in memory and no earlier decision can still change it.
    fn wake(&mut self) -> Result<(), Unreadable> {
        // Asked first, so that the state has every decision that is no longer pending.
        let before = self.context.pending.last_of(self.me.hash);
        // With this wait, two decisions would hardly ever have the same sequence number.
        if let Some(before) = before.filter(|_| !bugs::has(bugs::Bug::SequenceNumber)) {
            self.unread = Unread::Until(before);
            return Ok(());
        }
        let look = self.context.state.lock().open(self.me.hash)?;
        self.unread = match look {
            Look::Nobody => Unread::No,
            Look::Here(bucket) => {
                (self.known, self.is_vacant) =
                    tombstone::for_actor(&bucket, &self.me.workspace, &self.me.key);
                self.decided_memberships = self.memberships();
                Unread::No
            }
            Look::Evicted { .. } => Unread::Evicted,
        };
        Ok(())
    }

    /// Answers a request, or proposes the decision that will.
    pub(super) async fn handle(&mut self, mut request: Request) -> Result<(), Fault> {
        if matches!(self.unread, Unread::Woken)
            && let Err(error) = self.wake()
        {
            tracing::error!(shard = self.context.shard, %error, "cannot load a customer");
            request.reply(Reply::Internal(error.to_string()));
            return Ok(());
        }
        let read = match self.unread {
            Unread::No | Unread::Woken => false,
            Unread::Until(before) => {
                if let Some(known) = self.context.pending.fate_of(before) {
                    // the sender is dropped once it is known
                    let _ = known.await;
                }
                true
            }
            Unread::Evicted => true,
            // while they are still about to leave, a decision finds no customer there and is made again
            Unread::Left(by) => !self.context.pending.waits(by),
        };
        if read && let Err(error) = Box::pin(self.read()).await {
            request.reply(Reply::Internal(error.to_string()));
            return Err(error);
        }
        self.undo_catching_up();
        if let Some(offer) = self.offer_with(&request.input) {
            Box::pin(self.take_offer(offer)).await?;
        }
        if self.may_be_erased(&request.input) {
            match Box::pin(self.unless_erased(request)).await? {
                Some(kept) => request = kept,
                None => return Ok(()),
            }
        }
        match self.unless_diverted(request)? {
            Some(kept) => request = kept,
            None => return Ok(()),
        }
        // A timer that was armed by a time that stands still would fire early.
        if self.context.env.clock.has_lapsed() {
            Box::pin(time::until_confirmed(&self.context.env.clock)).await;
        }
        if let Input::Audiences = *request.input {
            return Box::pin(self.refresh_audiences(request)).await;
        }
        if let Some(audiences) = self.behind_before(&request.input)
            && let Err(reply) = Box::pin(self.catch_up_with(&audiences)).await
        {
            request.reply(reply);
            return Ok(());
        }
        if let Input::Link(step) = &*request.input {
            let step = step.clone();
            return Box::pin(self.link_step(request, &step)).await;
        }
        let history = match &*request.input {
            Input::Signal { sent, .. } => sent.history(),
            _ => v1::History::Unspecified,
        };
        // A turn's future is as large as its largest branch and is copied several times, so the rarer ones are boxed.
        match history {
            v1::History::Unspecified | v1::History::More => self.decide(request).await.map(drop),
            v1::History::Last => Box::pin(self.last_of_history(request)).await,
            v1::History::End => Box::pin(self.end_history(request)).await,
            v1::History::Wake => Box::pin(self.wake_after_history(request)).await,
        }
    }

    /// Decides a request and proposes the decision, or answers it if nothing changes. Returns whether it was accepted.
    async fn decide(&mut self, request: Request) -> Result<bool, Fault> {
        let Some(request) = self.unless_repeated(request)? else {
            return Ok(true);
        };
        let input = request.input.clone();
        if self.has_replay_timers() {
            Box::pin(self.catch_up(&input)).await?;
        }
        let now = Moment::now(self.now());
        let drafted = match self.is_plain_signal(&input, now) {
            true => self.signal(&input, None, now.at).await,
            false => Box::pin(self.draft(&input, now)).await,
        };
        match drafted {
            Ok(draft) => self.propose(request, draft).map(|()| true),
            Err(Reply::Internal(why)) => {
                // some executions may have gone ahead of what was decided: begin again from what is committed
                request.reply(Reply::Internal(why.clone()));
                Err(why.into())
            }
            Err(reply) => {
                let accepted = matches!(reply, Reply::Receipt(_));
                if matches!(reply, Reply::NotOwner | Reply::Refused(_)) {
                    self.let_executions_go();
                }
                // it depends on what is pending: not answered before that is committed
                let last = self.known.as_ref().and_then(|k| k.last);
                let confirm = &self.session.confirm;
                let pending = &self.context.pending;
                pending.answer_after(last, request, reply, confirm);
                Ok(accepted)
            }
        }
    }

    /// Whether an input is a signal that is decided as it was sent.
    fn is_plain_signal(&self, input: &Input, moment: Moment) -> bool {
        matches!(input, Input::Signal { signal, sent, .. } if self.reading(signal, sent, moment.at).is_none())
    }

    /// Drafts the decision on any input.
    async fn draft(&mut self, input: &Arc<Input>, moment: Moment) -> Result<Draft, Reply> {
        match &**input {
            Input::Signal { signal, sent, .. } => match self.reading(signal, sent, moment.at) {
                None => Box::pin(self.signal(input, None, moment.at)).await,
                Some(reading) => Box::pin(self.signal_read_as(input, reading, moment.at)).await,
            },
            Input::Command {
                execution,
                command,
                content,
            } => {
                let kind = command.what.word();
                let by = sojourn_journey::event::By {
                    actor: command.actor.clone(),
                    reason: command.reason.clone(),
                };
                let cause = |execution: String| {
                    stored::cause::Cause::Command(stored::CommandCause {
                        id: command.id.clone(),
                        kind: kind.into(),
                        by: Some(by_to(&by)),
                        execution,
                        content: *content,
                        left: None,
                    })
                };
                self.one(input, execution, cause, *content, moment).await
            }
            Input::Timer {
                execution,
                visit,
                place,
                round,
            } => {
                let timer = v1::event::TimerRef {
                    visit: *visit,
                    place: place.clone(),
                    round: *round,
                };
                let cause = |execution| {
                    stored::cause::Cause::Timer(stored::TimerCause {
                        execution,
                        timer: Some(timer.clone()),
                    })
                };
                self.one(input, execution, cause, 0, moment).await
            }
            Input::ActionResult {
                execution,
                action,
                attempt,
                ..
            } => {
                let cause = |execution| {
                    stored::cause::Cause::Action(stored::ActionCause {
                        execution,
                        action: *action,
                        attempt: *attempt,
                    })
                };
                self.one(input, execution, cause, 0, moment).await
            }
            Input::Release { execution } => {
                let cause =
                    |execution| stored::cause::Cause::Release(stored::ReleaseCause { execution });
                self.one(input, execution, cause, 0, moment).await
            }
            Input::Evict => self.leave(moment),
            Input::RepairTime => self.repair_time(),
            Input::BackdateConsent => self.backdate_consent(moment),
            Input::Link(_) | Input::Audiences => {
                Err(Reply::Internal("the input has no draft".into()))
            }
        }
    }

    /// Releases the actors, with any part that they decided but was not proposed. The next input wakes the executions
    /// from the pending state.
    pub(super) fn let_executions_go(&mut self) {
        for (_, actor) in self.executions.drain(..) {
            self.session.executions.release(actor);
        }
    }

    /// Begins from what is committed.
    async fn read(&mut self) -> Result<(), Fault> {
        let (context, hash) = (self.context.clone(), self.me.hash);
        let executor = self.context.env.executor.clone();
        let read = executor.blocking(move || read::bucket(&*context, hash));
        let (bucket, returning) = read.await??;
        (self.known, self.is_vacant) =
            tombstone::for_actor(&bucket, &self.me.workspace, &self.me.key);
        self.decided_memberships = self.memberships();
        self.returning = returning;
        self.recalled = None;
        self.unread = Unread::No;
        Ok(())
    }

    /// Answers a repetition with the first answer; gives anything else back.
    fn unless_repeated(&mut self, request: Request) -> Result<Option<Request>, Fault> {
        let hash = match &*request.input {
            Input::Signal { sent, .. } => id_hash(self.me.hash, &sent.source, &sent.id),
            Input::Command { command, .. } => command_hash(self.me.hash, &command.id),
            Input::Link(step) => match &**step {
                Step::Read(command) if !command.is_empty() => command_hash(self.me.hash, command),
                _ => return Ok(Some(request)),
            },
            Input::Timer { .. }
            | Input::ActionResult { .. }
            | Input::Release { .. }
            | Input::RepairTime
            | Input::Audiences
            | Input::BackdateConsent
            | Input::Evict => {
                return Ok(Some(request));
            }
        };
        let Err(request) = self.context.pending.follow(hash, request) else {
            return Ok(None);
        };
        let Some(known) = &self.known else {
            return Ok(Some(request));
        };
        let recent = known.recent.iter().any(|r| r.hash == hash);
        if !recent && !known.recent_overflowed {
            return Ok(Some(request));
        }
        let first = match recent || !matches!(read::receipt(&*self.context, hash), Ok(None)) {
            true => read::first_answer(&*self.context, self.me.hash, hash),
            false => Ok(None),
        };
        let first = match first {
            Ok(first) => first,
            Err(error) => {
                request.reply(Reply::Internal(error.to_string()));
                return Err(error.into());
            }
        };
        match first {
            Some(first) => {
                let differs = first.content != request.content();
                let shown = receipt::of(&first.decision, self.context.shard, first.index);
                request.reply(Reply::Receipt(receipt::duplicate(shown, differs)));
                Ok(None)
            }
            None => Ok(Some(request)),
        }
    }

    fn propose(&mut self, request: Request, mut draft: Draft) -> Result<(), Fault> {
        self.name_origins(&mut draft);
        let id = self.session.next_id();
        let previous = self.known.as_ref().and_then(|k| k.last);
        bugs::decided(id, previous);
        if draft.customer.audiences != self.decided_memberships {
            draft.change.audiences = Some(draft.customer.audiences.clone());
        }
        let outcome = Outcome {
            customer: noted(draft.customer, &draft.parts),
            executions: draft.afters,
        };
        let is_signal = matches!(&draft.cause, stored::cause::Cause::Signal(sent) if !is_internal(&sent.r#type));
        if self.returning.is_some() {
            // The whole trace is out of reach until this decision has brought the customer back.
            self.untraced_until = self.untraced_until.max(Some(draft.moment.at));
        } else if is_signal {
            self.untraced_until = self.untraced_until.max(Some(draft.moment.occurred));
        }
        let mut decision = Decision {
            id,
            previous,
            workspace: self.me.workspace.to_string(),
            customer: self.me.key.clone(),
            hash: self.me.hash,
            at: draft.moment.at,
            occurred: draft.moment.occurred,
            id_hash: crate::shard::decision::id_hash_of(self.me.hash, &draft.cause),
            cause: draft.cause,
            change: draft.change,
            parts: draft.parts,
            catalog: draft.catalog,
            content: draft.content,
            time_ahead: draft.time_ahead,
            notes: draft.notes,
            returned: self.returning.take(),
            traced: is_signal && self.context.keeps_traces(),
            counted: self.context.has(Feature::MessageCounts).then_some(Counted {
                engagement: draft.engagement,
                hourly: self.context.has(Feature::DailyCounts),
                sends: None,
                streamed: false,
            }),
            outcome: Some(outcome),
        };
        if self.context.has(Feature::SendLog) {
            let sends = send_log::sends_of(&self.context, self.known.as_ref(), &decision);
            if let Some(counted) = &mut decision.counted {
                counted.sends = Some(sends);
            }
        }
        let view = self.context.view();
        if view.workspace_or_empty(&decision.workspace).has_streams
            && crate::event_stream::is_relevant(&decision)
            && let Some(counted) = &mut decision.counted
        {
            counted.streamed = true;
        }
        if decision.erasure().is_some() {
            decision.customer = RecordId::of(&decision.workspace, &decision.customer).key();
        }
        let bytes = decision.encode();
        if bytes.len() > crate::limits::DECISION_BYTES {
            let why = format!(
                "its result would be {} bytes, but the limit is {}; it affects {} executions",
                bytes.len(),
                crate::limits::DECISION_BYTES,
                decision.parts.len()
            );
            let (pending, refused) = (&self.context.pending, Reply::Refused(why.clone()));
            pending.answer_after(previous, request, refused, &self.session.confirm);
            // the executions have gone ahead of what was decided: begin again from what is committed
            return Err(why.into());
        }
        self.take_over(&decision);
        let leaves = decision.evicts(decision.returned.is_some());
        self.unread = if leaves { Unread::Left(id) } else { Unread::No };
        let operation = request.responder.operation.as_deref();
        let audit =
            operation.and_then(|o| crate::audit::shard::row(o, &decision, &self.context.history));
        self.context.pending.wait(id, decision.id_hash, request);
        let proposal = Proposal {
            audit,
            decision: Arc::new(decision),
            bytes,
        };
        if self.session.proposals.send(proposal).is_err() {
            self.context.pending.not_owner(&[id]);
        }
        Ok(())
    }

    /// The pending state becomes what it will be once the decision is applied.
    fn take_over(&mut self, decision: &Decision) {
        let Some(outcome) = &decision.outcome else {
            return;
        };
        let known = self.known.get_or_insert_with(|| {
            let fresh = Customer::new(self.me.key.clone());
            CustomerState::new(self.me.workspace.to_string(), fresh, 0)
        });
        known.customer = outcome.customer.clone();
        self.is_vacant = false;
        known.last = Some(decision.id);
        if !decision.is_passive() {
            known.last_at = decision.at;
            known.active_at = decision.active_at();
        }
        self.decided_memberships = outcome.customer.audiences.clone();
        if let Some(hash) = decision.id_hash {
            known.remember(Recent { hash, index: 0 });
        }
        for after in &outcome.executions {
            let same = |e: &Arc<Execution>| {
                e.run == after.run && e.journey == after.journey && e.instance == after.instance
            };
            let place = known.executions.iter().position(same);
            match (place, crate::convert::state::stays(after)) {
                (Some(i), true) => known.executions[i] = after.clone(),
                (Some(i), false) => {
                    known.executions.remove(i);
                }
                (None, true) => known.executions.push(after.clone()),
                (None, false) => {}
            }
        }
    }
}

/// The record with what the events of a decision change in its runs.
fn noted(mut customer: Arc<Customer>, parts: &[DecisionPart]) -> Arc<Customer> {
    for part in parts {
        for event in part.events.iter().filter(|e| Customer::heeds(e)) {
            let record = Arc::make_mut(&mut customer);
            record.note(&part.journey, part.instance.as_deref(), part.run, event);
        }
    }
    customer
}
