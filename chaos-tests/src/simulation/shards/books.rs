//! The checkers' input when simulating shards: the clients' calls, the final history and the
//! endpoint's requests. Times are simulated microseconds, unless they come from an owner's clock.

use parking_lot::Mutex;
use sojourn_cluster::{GroupId, NodeId};
use std::collections::BTreeMap;
use xxhash_rust::xxh3::xxh3_64_with_seed;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Request {
    /// Sends a signal or a command.
    Input { id: u64 },
    /// Reads the customer's current state.
    Read,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The signal, or command, was decided.
    Receipt {
        decision: String,
        /// The decision's log index.
        index: u64,
        /// Whether the receipt is marked as a duplicate.
        again: bool,
    },
    /// The input matched no customer.
    NoCustomer,
    /// The customer's last decision, or `None` if the customer is unknown.
    Seen(Option<String>),
    /// The request may have been applied.
    Unknown,
    /// The request was definitely not applied.
    Refused,
}

#[derive(Clone, Debug)]
pub struct Call {
    pub group: GroupId,
    /// The node that was called.
    pub node: NodeId,
    pub customer: u64,
    pub request: Request,
    /// Whether the input is an operator command.
    pub by_hand: bool,
    /// When the call started.
    pub begun: u64,
    /// The response and its time, or `None` if the call never returned.
    pub answer: Option<(u64, Answer)>,
}

/// Identifies a timer by run number, visit number, path in the journey definition and repetition.
pub type TimerId = (u32, u32, String, u32);
/// An action's run, and the number of the event that created it.
pub type ActionId = (u32, u64);

/// An execution's event, reduced to the details that the checkers need.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ObservedEvent {
    /// A timer was armed, due at this time of the owner's clock.
    Armed(TimerId, i64),
    /// A timer fired.
    Fired(TimerId),
    /// The execution started on this version of the journey.
    Started {
        version: u32,
    },
    /// A new visit started, which cancels the previous visit's timers.
    Moved {
        run: u32,
        visit: u32,
        /// Whether an operator's override caused it.
        by_hand: bool,
    },
    /// An operator put the execution on hold.
    Held,
    /// An operator ended the hold.
    Resumed,
    /// A signal was queued until the end of the hold.
    Waits,
    /// The first queued signal was processed.
    Taken,
    /// A signal was processed: it recorded a fact, or matched no transition.
    Heard,
    /// The execution ended, which cancels all its timers.
    Ended {
        run: u32,
    },
    /// An action became pending.
    Owed(ActionId),
    /// An action was settled. The flag says whether it succeeded.
    Settled(ActionId, bool),
    Other,
}

#[derive(Clone, Debug)]
pub struct Event {
    pub run: u32,
    /// The event's sequence number within its execution.
    pub number: u64,
    pub what: ObservedEvent,
}

/// A decision in a customer's history.
#[derive(Clone, Debug)]
pub struct ObservedDecision {
    /// The index of the log entry that contains the decision.
    pub index: u64,
    /// The decision's ID.
    pub decision: String,
    /// The ID of the decision that the owner expected this one to follow.
    pub previous: Option<String>,
    /// The ID of the signal or command that caused it, if any.
    pub input: Option<u64>,
    /// The journey's live version, according to the catalog that the owner used for this decision.
    pub catalog: u64,
    /// When the decision was made, by the owner's clock.
    pub at: i64,
    /// When a replica first applied the decision.
    pub applied: u64,
    pub events: Vec<Event>,
}

/// A customer's final history.
#[derive(Clone, Debug, Default)]
pub struct Customer {
    /// The customer's decisions, in log order.
    pub lines: Vec<ObservedDecision>,
}

/// The final histories, by group and customer.
pub type FinalHistories = BTreeMap<GroupId, BTreeMap<u64, Customer>>;

/// A request to the endpoint.
#[derive(Clone, Debug)]
pub struct EndpointRequest {
    pub group: GroupId,
    pub customer: u64,
    pub action: ActionId,
    pub at: u64,
    /// Whether the endpoint accepted it, even if the response was lost.
    pub taken: bool,
    /// A hash of the body.
    pub body: u64,
}

/// The times and clock tolerance that the checkers need.
#[derive(Clone, Copy, Debug)]
pub struct TimeBounds {
    /// The end of the simulation, in simulated time and on a correct wall clock.
    pub end: (u64, i64),
    /// When the faults ended.
    pub calm: u64,
    /// The maximum clock error, in microseconds.
    pub skew: i64,
}

/// An operator command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    Hold,
    Resume,
    Stop,
    /// Moves the execution to this stage.
    Override(&'static str),
}

/// A signal or command that clients can resend.
#[derive(Clone, Copy, Debug)]
pub struct ClientInput {
    pub id: u64,
    pub group: GroupId,
    pub customer: u64,
    /// `None` for a signal.
    pub operation: Option<Operation>,
}

#[derive(Default)]
struct Inner {
    calls: Vec<Call>,
    sent: Vec<EndpointRequest>,
    /// When an entry was first applied by any replica.
    applied: BTreeMap<(GroupId, u64), u64>,
    inputs: Vec<ClientInput>,
}

/// The observations of one simulation of shards.
#[derive(Default)]
pub struct ShardObservations {
    inner: Mutex<Inner>,
}

impl ShardObservations {
    /// Records the start of a call, and returns its number.
    pub fn begin(&self, call: Call) -> usize {
        let mut inner = self.inner.lock();
        inner.calls.push(call);
        inner.calls.len() - 1
    }

    /// Records a call's response.
    pub fn end(&self, call: usize, now: u64, answer: Answer) {
        if let Some(call) = self.inner.lock().calls.get_mut(call) {
            call.answer = Some((now, answer));
        }
    }

    /// Whether a call has returned.
    pub fn has_returned(&self, call: usize) -> bool {
        let inner = self.inner.lock();
        inner.calls.get(call).is_none_or(|call| call.answer.is_some())
    }

    /// Registers a signal or command with a new ID.
    pub fn new_input(
        &self,
        group: GroupId,
        customer: u64,
        operation: Option<Operation>,
    ) -> ClientInput {
        let mut inner = self.inner.lock();
        let known = ClientInput { id: inner.inputs.len() as u64, group, customer, operation };
        inner.inputs.push(known);
        known
    }

    /// The number of signals and commands so far.
    pub fn inputs(&self) -> u64 {
        self.inner.lock().inputs.len() as u64
    }

    /// A signal or command that was sent before.
    pub fn input(&self, id: u64) -> Option<ClientInput> {
        let inner = self.inner.lock();
        inner.inputs.get(usize::try_from(id).ok()?).copied()
    }

    /// Records when an entry is first applied by any replica.
    pub fn record_applied(&self, group: GroupId, index: u64, now: u64) {
        let mut inner = self.inner.lock();
        inner.applied.entry((group, index)).or_insert(now);
    }

    /// When a replica first applied an entry.
    pub fn applied_at(&self, group: GroupId, index: u64) -> u64 {
        let inner = self.inner.lock();
        inner.applied.get(&(group, index)).copied().unwrap_or(0)
    }

    /// Records a request to the endpoint.
    pub fn record_request(&self, sent: EndpointRequest) {
        self.inner.lock().sent.push(sent);
    }

    pub fn calls(&self) -> Vec<Call> {
        self.inner.lock().calls.clone()
    }

    /// All requests to the endpoint.
    pub fn endpoint_requests(&self) -> Vec<EndpointRequest> {
        self.inner.lock().sent.clone()
    }

    /// A hash of the observations, seeded with `from`.
    pub fn digest(&self, from: u64) -> u64 {
        let inner = self.inner.lock();
        let mut hash = from;
        let mut add = |n: u64| hash = xxh3_64_with_seed(&n.to_le_bytes(), hash);
        for call in &inner.calls {
            [call.begun, call.group.0, call.node, call.customer].into_iter().for_each(&mut add);
            if let Some((at, answer)) = &call.answer {
                add(*at);
                match answer {
                    Answer::Receipt { index, again, .. } => {
                        add(2 + u64::from(*again));
                        add(*index);
                    }
                    Answer::NoCustomer => add(4),
                    Answer::Seen(last) => add(5 + u64::from(last.is_some())),
                    Answer::Unknown => add(7),
                    Answer::Refused => add(8),
                }
            }
        }

        for sent in &inner.sent {
            [sent.at, sent.customer, sent.action.1, sent.body].into_iter().for_each(&mut add);
        }
        for ((group, index), at) in &inner.applied {
            [group.0, *index, *at].into_iter().for_each(&mut add);
        }
        hash
    }
}
