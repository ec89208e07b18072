//! Requests to customers, and their replies.
//!
//! The queues behind a request are unbounded, so callers take a [`Permit`] first.

mod permit;
mod share;

pub use permit::{InFlight, Permit};
pub(crate) use share::Share;
pub use sojourn_journey::turn::ExecutionKey;

use crate::convert::signal::{Checked, Violation, signal_from};
use crate::linking::{Answer, Routing, Step};
use sojourn_journey::decide::{AttemptResult, Command};
use sojourn_journey::identifier::{ExecutionId, Origin};
use sojourn_journey::signal::{Identifier, Signal};
use sojourn_journey::turn::{self, Delivery};
use sojourn_proto::v1;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, mpsc, oneshot};
use tokio::time::Instant;

/// One input for one customer, and where its answer goes.
pub struct Request {
    /// The customer.
    pub customer: CustomerKey,
    /// What is asked.
    pub input: Arc<Input>,
    /// Who is to be answered.
    pub responder: Responder,
    /// Held until the answer is given.
    pub permit: Option<Permit>,
    /// It was decided on, and may be proposed: who drops it from then on does not know what became of it.
    pub decided: bool,
}

impl Drop for Request {
    fn drop(&mut self) {
        // the actor that had it stopped before it decided; one that panicked would do so again
        let nothing_done = !self.decided && !std::thread::panicking();
        if nothing_done && self.responder.to.is_some() && !self.go_back() {
            self.responder.give_once(Reply::NotOwner);
        }
    }
}

/// Which customer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CustomerKey {
    /// See [`sojourn_journey::identifier::customer_hash`].
    pub hash: u64,
    /// The workspace.
    pub workspace: Arc<str>,
    /// The customer key.
    pub key: Identifier,
}

impl std::hash::Hash for CustomerKey {
    fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
        state.write_u64(self.hash);
    }
}

impl CustomerKey {
    /// The key of a customer.
    pub fn new(workspace: &str, key: Identifier) -> CustomerKey {
        CustomerKey {
            hash: sojourn_journey::identifier::customer_hash(workspace, &key),
            workspace: workspace.into(),
            key,
        }
    }

    /// The ID of one of the customer's executions. `origin` is where it began, if it was adopted.
    pub fn execution_id(&self, execution: &ExecutionKey, origin: Option<&Origin>) -> ExecutionId {
        let (key, run) = Origin::or(origin, &self.key, execution.run);
        let instance = execution.instance.as_deref();
        ExecutionId::new(&self.workspace, key, &execution.journey, instance, run)
    }
}

/// A request to a customer, in the form in which it is routed and recorded.
#[derive(Clone, Debug)]
pub enum Input {
    /// A signal: as the rules see it, and as it was sent.
    Signal {
        /// For the rules.
        signal: Box<Signal>,
        /// For the record.
        sent: Box<v1::Signal>,
        /// Hash of its content.
        content: u64,
        /// Set by the receiving node if the workspace links the signal's identifiers.
        routing: Option<Box<Routing>>,
    },
    /// A request of the merge protocol.
    Link(Box<Step>),
    /// A command of an operator.
    Command {
        /// The execution; run 0: the latest of this journey and instance.
        execution: ExecutionKey,
        /// The command.
        command: Box<Command>,
        /// Hash of its content.
        content: u64,
    },
    /// A timer came due.
    Timer {
        /// The execution.
        execution: ExecutionKey,
        /// The timer's visit.
        visit: u32,
        /// Its place.
        place: String,
        /// Its round.
        round: u32,
    },
    /// An attempt at an action ended.
    ActionResult {
        /// The execution.
        execution: ExecutionKey,
        /// The action's number.
        action: u64,
        /// Which attempt.
        attempt: u32,
        /// How it ended.
        result: AttemptResult,
    },
    /// A hold has ended: what waits is taken, one at a time.
    Release {
        /// The execution.
        execution: ExecutionKey,
    },
    /// Nothing of theirs has been active for long: they may leave memory; if they have, their history may expire.
    Evict,
    /// Brings a record that a wrong clock left in the future back to the present.
    RepairTime,
    /// The record's audiences are due, or their definitions have changed.
    Audiences,
    /// Backdates consent that a wrong clock left in the future, and changes no other time.
    BackdateConsent,
    /// Expires old history, including that of these executions, which have ended at another record.
    Expire(Vec<sojourn_journey::identifier::ExecutionId>),
}

impl Input {
    /// A signal, checked, and whose it is.
    ///
    /// # Errors
    /// The fields that are wrong.
    pub fn signal(
        workspace: &str,
        signal: v1::Signal,
    ) -> Result<(CustomerKey, Input), Vec<Violation>> {
        let Checked {
            signal,
            sent,
            content,
        } = signal_from(signal)?;
        let Some(key) = signal.identifiers.first().cloned() else {
            return Err(vec![Violation {
                field: "signal.identifiers".into(),
                description: "expected 1 to 16, the customer key first".into(),
            }]);
        };
        let input = Input::Signal {
            signal: Box::new(signal),
            sent: Box::new(sent),
            content,
            routing: None,
        };
        Ok((CustomerKey::new(workspace, key), input))
    }

    /// The input of the customer's turn; `None` for the merge protocol and the upkeep of records.
    pub fn for_turn(&self) -> Option<turn::Input<'_>> {
        Some(match self {
            Input::Signal {
                signal,
                sent,
                routing,
                ..
            } => match sent.history() {
                v1::History::End => turn::Input::EndHistory,
                v1::History::Wake => turn::Input::Wake,
                _ => turn::Input::Signal(Delivery {
                    conflicts: routing.as_ref().map(|routing| &routing.conflicts[..]),
                    ..Delivery::of(signal)
                }),
            },
            Input::Command {
                execution, command, ..
            } => turn::Input::Command(execution, command),
            Input::Timer {
                execution,
                visit,
                place,
                round,
            } => turn::Input::Timer {
                execution,
                visit: *visit,
                place,
                round: *round,
            },
            Input::ActionResult {
                execution,
                action,
                attempt,
                result,
            } => turn::Input::ActionResult {
                execution,
                action: *action,
                attempt: *attempt,
                result,
            },
            Input::Release { execution } => turn::Input::Release(execution),
            Input::Audiences => turn::Input::Audiences,
            Input::Link(_)
            | Input::Expire(_)
            | Input::Evict
            | Input::RepairTime
            | Input::BackdateConsent => {
                return None;
            }
        })
    }

    /// A caller outside waits for the answer, and takes it as what is true now.
    pub fn is_from_outside(&self) -> bool {
        match self {
            Input::Signal { .. } | Input::Command { .. } => true,
            // The answers to other steps stay true forever.
            Input::Link(step) => matches!(
                **step,
                Step::Read(_)
                    | Step::Result(_)
                    | Step::Batch(_)
                    | Step::Past(_)
                    | Step::FirstCopy(_)
            ),
            Input::Timer { .. }
            | Input::ActionResult { .. }
            | Input::Release { .. }
            | Input::RepairTime
            | Input::Audiences
            | Input::BackdateConsent
            | Input::Expire(_)
            | Input::Evict => false,
        }
    }

    /// Hash of the content, by which a repeated id with other content is recognised.
    pub fn content(&self) -> u64 {
        match self {
            Input::Signal { content, .. } | Input::Command { content, .. } => *content,
            Input::Timer { .. }
            | Input::ActionResult { .. }
            | Input::Release { .. }
            | Input::Link(_)
            | Input::RepairTime
            | Input::Audiences
            | Input::BackdateConsent
            | Input::Expire(_)
            | Input::Evict => 0,
        }
    }
}

/// The answer to a request.
#[derive(Clone, Debug)]
pub enum Reply {
    /// Applied: what became of it.
    Receipt(v1::Receipt),
    /// A command that cannot be done, with the reason.
    Refused(String),
    /// No such execution.
    NotFound(String),
    /// This node does not own the shard; known not to have been proposed.
    NotOwner,
    /// It may or may not be applied.
    Unknown(String),
    /// Too much is under way.
    Overloaded {
        /// A word for programs.
        cause: &'static str,
        /// When to try again.
        retry_after: Duration,
    },
    /// Our bug; says where.
    Internal(String),
    /// The error that another node answered instead of a receipt, unchanged.
    Error(v1::ItemError),
    /// The answer to a step of a merge, or the reason why this record does not decide the input.
    Link(Answer),
}

impl Reply {
    /// Rejects an input that its sender should send again.
    pub(crate) fn unavailable(cause: &str, message: String, retry_after_ms: i64) -> Reply {
        const GRPC_UNAVAILABLE: i32 = 14;
        Reply::Error(v1::ItemError {
            code: GRPC_UNAVAILABLE,
            message,
            cause: cause.to_owned(),
            retry_after_ms,
            violations: Vec::new(),
        })
    }

    pub(crate) fn internal(error: impl std::fmt::Display) -> Reply {
        Reply::Internal(error.to_string())
    }
}

/// A request that was not taken: known not to be proposed.
pub struct Undelivered {
    /// The customer.
    pub customer: CustomerKey,
    /// What was asked.
    pub input: Arc<Input>,
    /// Who is to be answered.
    pub responder: Responder,
    /// Why it was not taken.
    pub reply: Reply,
}

/// Takes requests back that turn out not to be proposed, though they were taken: their shard has another owner now.
pub trait TakeBack: Send + Sync {
    /// The request, and what it was handed over with.
    fn take_back(&self, request: Undelivered, number: u64, until: Instant);
}

/// To whom a request goes back.
#[derive(Clone)]
pub struct Back {
    /// What takes it. Not kept alive by it: what waits in a node that has stopped would keep the node's files open.
    pub to: Weak<dyn TakeBack>,
    /// Its place in the order of arrival at the API.
    pub number: u64,
    /// Until when it can wait for an owner.
    pub until: Instant,
}

/// A signal and its receipt.
#[derive(Clone, Copy)]
pub struct Receipted<'a> {
    /// The signal's workspace.
    pub workspace: &'a Arc<str>,
    /// The parsed signal.
    pub signal: &'a Signal,
    /// The signal as it was sent.
    pub sent: &'a v1::Signal,
    /// Its receipt.
    pub receipt: &'a v1::Receipt,
    /// The encoded decision, if [`crate::shard::receipt::with_signal`] returns `sent` (without `exact_time`) and `receipt` for it.
    pub record: Option<&'a [u8]>,
}

/// Learns of each signal that is about to get its receipt from this node. It runs while entries are applied, so it must
/// be quick.
pub trait ReceiptObserver: Send + Sync {
    /// Takes a signal with its receipt.
    fn observe(&self, receipted: Receipted<'_>);
}

/// Where an answer goes. One that is dropped unanswered (an actor stopped) answers *unknown* by itself.
pub struct Responder {
    to: Option<Recipient>,
    back: Option<Back>,
    observer: Option<Arc<dyn ReceiptObserver>>,
    /// The audited operation that waits for the answer.
    pub(crate) operation: Option<Arc<crate::audit::Operation>>,
    /// Keeps the scheduler's turn open until the request has been decided.
    pub(crate) share: Option<Arc<Share>>,
}

enum Recipient {
    Once(oneshot::Sender<Reply>),
    Callback(Box<dyn FnOnce(Reply) + Send + Sync>),
    /// The place is let go with the answer.
    Stream(
        u64,
        mpsc::UnboundedSender<(u64, Reply)>,
        Option<OwnedSemaphorePermit>,
    ),
}

impl Responder {
    /// To one who waits. The decision is attributed to the audited operation that the current task is handling.
    pub fn once(tx: oneshot::Sender<Reply>) -> Responder {
        let mut responder = Responder::to(Recipient::Once(tx));
        responder.operation = crate::audit::current();
        responder
    }

    /// To a function. It may run while entries are applied or customers are locked, so it must be quick and must not
    /// submit a request itself.
    pub fn callback(take: impl FnOnce(Reply) + Send + Sync + 'static) -> Responder {
        Responder::to(Recipient::Callback(Box::new(take)))
    }

    fn to(to: Recipient) -> Responder {
        Responder {
            to: Some(to),
            back: None,
            observer: None,
            operation: None,
            share: None,
        }
    }

    /// To a stream, under the client's number; `place` is the room that the signal takes in the stream's window.
    pub fn stream(
        number: u64,
        tx: mpsc::UnboundedSender<(u64, Reply)>,
        place: Option<OwnedSemaphorePermit>,
    ) -> Responder {
        Responder::to(Recipient::Stream(number, tx, place))
    }

    /// To no caller.
    pub fn none() -> Responder {
        Responder {
            to: None,
            back: None,
            observer: None,
            operation: None,
            share: None,
        }
    }

    /// The same, for a request that goes back instead of being answered that there is another owner.
    pub fn returning(mut self, back: Option<Back>) -> Responder {
        self.back = back;
        self
    }

    /// Shows the receipt to an observer first, if the request is a signal and gets one.
    pub fn observed_by(mut self, observer: Arc<dyn ReceiptObserver>) -> Responder {
        self.observer = Some(observer);
        self
    }

    /// Keeps the signal out of the live feed and the example values.
    pub(crate) fn hide_from_observer(&mut self) {
        self.observer = None;
    }

    /// Whether it is one of several that wait for their turn rather than be refused.
    pub fn waits_its_turn(&self) -> bool {
        matches!(self.to, Some(Recipient::Stream(..)))
    }

    /// Answers nothing: another responder does.
    pub fn withdraw(mut self) {
        self.to = None;
    }

    /// Gives an answer to a request that was not taken.
    pub fn give(mut self, reply: Reply) {
        self.give_once(reply);
    }

    fn give_once(&mut self, reply: Reply) {
        match self.to.take() {
            // the caller may be gone
            Some(Recipient::Once(tx)) => drop(tx.send(reply)),
            Some(Recipient::Callback(take)) => take(reply),
            Some(Recipient::Stream(number, tx, _place)) => drop(tx.send((number, reply))),
            None => {}
        }
    }
}

impl Drop for Responder {
    fn drop(&mut self) {
        if self.to.is_some() {
            let why = "the actor that was processing it stopped; send the same id again";
            self.give_once(Reply::Unknown(why.into()));
        }
    }
}

impl Request {
    /// Gives the answer and lets the permit go.
    pub fn reply(self, reply: Reply) {
        self.reply_with_record(reply, None);
    }

    /// Like [`Self::reply`], and shows the observer the [record](Receipted::record) of the receipt.
    pub(crate) fn reply_with_record(mut self, reply: Reply, record: Option<&[u8]>) {
        if let (Some(observer), Input::Signal { signal, sent, .. }, Reply::Receipt(receipt)) =
            (&self.responder.observer, &*self.input, &reply)
        {
            observer.observe(Receipted {
                workspace: &self.customer.workspace,
                signal,
                sent,
                receipt,
                record,
            });
        }
        if !matches!(reply, Reply::NotOwner) || !self.go_back() {
            self.responder.give_once(reply);
        }
    }

    /// Goes back to where it can wait for an owner; says whether there is such a place.
    fn go_back(&mut self) -> bool {
        let Some(Back { to, number, until }) = self.responder.back.take() else {
            return false;
        };
        let Some(to) = to.upgrade() else {
            return false;
        };
        // while it is held, nothing of the customer overtakes what was left behind: so not let go before it waits elsewhere
        let permit = self.permit.take();
        let request = Undelivered {
            customer: self.customer.clone(),
            input: self.input.clone(),
            responder: std::mem::replace(&mut self.responder, Responder::none()),
            reply: Reply::NotOwner,
        };
        to.take_back(request, number, until);
        drop(permit);
        true
    }

    /// Hash of the content.
    pub fn content(&self) -> u64 {
        self.input.content()
    }
}
