//! The sender's queue of waiting and in-flight signals. It does no I/O and takes the time as an
//! argument.
//!
//! Each customer has at most one signal in flight, across all nodes. This preserves their order
//! when a signal is rejected for overload, resent after a broken connection, or redirected because
//! its shard has moved.

use super::lanes::Lanes;
use super::routes::{LinkId, Routes};
use crate::client::MIN_TIME_FOR_RETRY;
use crate::connection::topology;
use prost::Message as _;
use sojourn_proto::v1;
use sojourn_types::{Code, Error, Outcome, Receipt};
use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap, HashMap};
use std::hash::{BuildHasher as _, RandomState};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::{OwnedSemaphorePermit, oneshot};

/// The maximum number of signals in flight per link.
pub(crate) const MAX_IN_FLIGHT_SIGNALS: usize = 1_024;
/// The maximum bytes in flight per link. A single signal may exceed it.
pub(crate) const MAX_IN_FLIGHT_BYTES: usize = 4 << 20;
/// The maximum number of pending signals. Beyond it, callers wait.
pub(crate) const MAX_QUEUED_SIGNALS: usize = 16_384;
/// The maximum total size of pending signals.
pub(crate) const MAX_QUEUED_BYTES: usize = 64 << 20;
/// How long to keep retrying a signal after reporting its outcome as unknown.
pub(crate) const UNKNOWN_OUTCOME_RETRY_PERIOD: Duration = Duration::from_secs(60);
/// The first pause before a signal is sent again; it doubles up to [`MAX_BACKOFF`].
const INITIAL_BACKOFF: Duration = Duration::from_millis(20);
const MAX_BACKOFF: Duration = Duration::from_secs(2);
/// How long to wait for a response before trying another link, if there is one. It doubles each
/// time.
pub(crate) const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(2);
/// How often to check for unresponsive links. It is also the timeout on a link that the signal's
/// shard has moved away from.
const TIMEOUT_CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// The sender's latest error, shared with its clients. A response clears it.
#[derive(Clone, Default)]
pub(crate) struct LinkError(Arc<Mutex<Option<Error>>>);

impl LinkError {
    pub fn set(&self, error: Option<Error>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = error;
    }

    pub fn get(&self) -> Option<Error> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

pub(crate) type SendResult = Result<Outcome, Error>;

/// A signal as a caller submits it.
pub(crate) struct Submission {
    pub workspace: Arc<str>,
    pub signal: v1::Signal,
    /// The signal's ordering keys (see [`Lanes`]). If empty, it is ordered by its first identifier.
    pub lanes: Vec<u64>,
    pub deadline: Instant,
    pub reply: oneshot::Sender<SendResult>,
    /// The signal's share of the queue's byte budget, released with its final result.
    pub room: Option<OwnedSemaphorePermit>,
}

struct QueuedSignal {
    workspace: Arc<str>,
    signal: v1::Signal,
    bytes: usize,
    /// The hash of its first identifier, which selects a shard.
    customer: u64,
    lanes: Vec<u64>,
    deadline: Instant,
    /// `None` once the caller has been told that the outcome is unknown, while retries continue.
    reply: Option<oneshot::Sender<SendResult>>,
    state: SendState,
    attempts: u32,
    /// The number of attempts that timed out.
    timeouts: u32,
    /// The link that failed to process it, which the next attempt avoids if possible.
    avoid: Option<LinkId>,
    /// Whether a server may have processed it without confirming that.
    may_be_processed: bool,
    last_error: Option<Error>,
    _room: Option<OwnedSemaphorePermit>,
}

impl QueuedSignal {
    fn lanes(&self) -> &[u64] {
        match self.lanes.as_slice() {
            [] => std::slice::from_ref(&self.customer),
            lanes => lanes,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SendState {
    /// Behind an earlier signal of the same customer.
    Queued,
    /// In `ready` under this link, or in `unrouted` while no link is open.
    Ready(Option<LinkId>),
    /// The link that it was sent on, and when.
    Sent(LinkId, Instant),
    /// In `delayed`, backing off until this time.
    Pausing(Instant),
}

/// The signals in flight on a link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct LinkLoad {
    signals: usize,
    bytes: usize,
}

/// All signals that have no final answer yet.
#[derive(Default)]
pub(crate) struct SignalQueue {
    entries: HashMap<u64, QueuedSignal>,
    customers: Lanes,
    routes: Routes,
    /// The signals that each link can send. The oldest goes first, which suits callers that await
    /// results in order.
    ready: HashMap<LinkId, BinaryHeap<Reverse<u64>>>,
    /// Signals that are ready while no link is open. Like `ready`, this may have stale entries.
    unrouted: Vec<u64>,
    delayed: BinaryHeap<Reverse<(Instant, u64)>>,
    deadlines: BinaryHeap<Reverse<(Instant, u64)>>,
    next_number: u64,
    sent: HashMap<LinkId, LinkLoad>,
    next_timeout_check: Option<Instant>,
    /// The reason that signals are waiting, such as overload or a lost connection.
    pub link_error: LinkError,
}

impl SignalQueue {
    /// Creates an empty queue that publishes its latest error to `trouble`.
    pub fn new(trouble: LinkError) -> SignalQueue {
        SignalQueue { link_error: trouble, ..SignalQueue::default() }
    }

    /// How many more signals may be taken from callers.
    pub fn free_capacity(&self) -> usize {
        MAX_QUEUED_SIGNALS.saturating_sub(self.entries.len())
    }

    /// Whether no caller is waiting for a result. Takes linear time.
    pub fn is_idle(&self) -> bool {
        self.entries.values().all(|e| e.reply.as_ref().is_none_or(oneshot::Sender::is_closed))
    }

    /// Whether any signal still lacks a final result, so that a connection is needed.
    pub fn wants_connection(&self) -> bool {
        !self.entries.is_empty()
    }

    /// Whether a link has no signals in flight.
    pub fn is_link_idle(&self, link: LinkId) -> bool {
        self.sent.get(&link).is_none_or(|load| load.signals == 0)
    }

    /// Reassigns the ready signals to their new links. Signals that are backing off because a node
    /// could not process them are retried at once if another node is available.
    pub fn set_routes(&mut self, routes: Routes) {
        if routes == self.routes {
            return;
        }

        let before = std::mem::replace(&mut self.routes, routes);
        let moved: Vec<u64> = self
            .entries
            .iter()
            .filter(|(_, e)| {
                matches!(e.state, SendState::Pausing(_))
                    && e.avoid.is_some()
                    && before.link(e.customer, None) != self.routes.link(e.customer, None)
            })
            .map(|(number, _)| *number)
            .collect();
        for number in moved {
            self.make_ready(number);
        }

        let mut numbers: Vec<u64> = std::mem::take(&mut self.ready)
            .into_values()
            .flatten()
            .map(|Reverse(number)| number)
            .collect();
        numbers.append(&mut self.unrouted);
        for number in numbers {
            if matches!(self.entries.get(&number), Some(e) if matches!(e.state, SendState::Ready(_)))
            {
                self.make_ready(number);
            }
        }
    }

    /// Queues a signal on its customer's link, to be sent when the window has room.
    fn make_ready(&mut self, number: u64) {
        let Some(entry) = self.entries.get_mut(&number) else {
            return;
        };
        let link = self.routes.link(entry.customer, entry.avoid);
        entry.state = SendState::Ready(link);
        match link {
            Some(link) => self.ready.entry(link).or_default().push(Reverse(number)),
            None => self.unrouted.push(number),
        }
    }

    /// Removes a signal from its link's in-flight totals.
    fn remove_from_flight(&mut self, number: u64) {
        if let Some(entry) = self.entries.get(&number)
            && let SendState::Sent(link, _) = entry.state
            && let Some(load) = self.sent.get_mut(&link)
        {
            load.signals -= 1;
            load.bytes -= entry.bytes;
        }
    }

    pub fn add(&mut self, mut submit: Submission) {
        let number = self.next_number;
        self.next_number += 1;

        let customer = customer_hash(&submit.workspace, &submit.signal);
        let bytes = prost::Message::encoded_len(&submit.signal);
        submit.lanes.sort_unstable();
        submit.lanes.dedup();
        self.deadlines.push(Reverse((submit.deadline, number)));
        let entry = QueuedSignal {
            workspace: submit.workspace,
            signal: submit.signal,
            bytes,
            customer,
            lanes: submit.lanes,
            deadline: submit.deadline,
            reply: Some(submit.reply),
            state: SendState::Queued,
            attempts: 0,
            timeouts: 0,
            avoid: None,
            may_be_processed: false,
            last_error: None,
            _room: submit.room,
        };

        self.customers.join(entry.lanes(), number);
        let first = self.customers.is_first(entry.lanes(), number);
        self.entries.insert(number, entry);
        if first {
            self.make_ready(number);
        }
    }

    /// The next signal to send on a link, if one waits for it and its window has room.
    pub fn next(&mut self, link: LinkId, now: Instant) -> Option<v1::StreamRequest> {
        let ready = self.ready.get_mut(&link)?;
        let load = self.sent.entry(link).or_default();

        loop {
            let Reverse(number) = *ready.peek()?;
            let Some(entry) =
                self.entries.get_mut(&number).filter(|e| e.state == SendState::Ready(Some(link)))
            else {
                ready.pop();
                continue;
            };

            if load.signals >= MAX_IN_FLIGHT_SIGNALS
                || (load.signals > 0 && load.bytes + entry.bytes > MAX_IN_FLIGHT_BYTES)
            {
                return None;
            }

            ready.pop();
            entry.state = SendState::Sent(link, now);
            load.signals += 1;
            load.bytes += entry.bytes;
            // Schedule the timeout check even if this is the only link, since another may open
            // before the response arrives.
            self.next_timeout_check.get_or_insert(now + TIMEOUT_CHECK_INTERVAL);
            return Some(v1::StreamRequest {
                number,
                workspace: entry.workspace.to_string(),
                signal: entry.signal.encode_to_vec().into(),
            });
        }
    }

    /// Handles the response to signal `number` that arrived on `link`.
    pub fn handle_response(
        &mut self,
        link: LinkId,
        number: u64,
        result: Option<v1::item_result::Result>,
        now: Instant,
    ) {
        // Ignore a late response for an abandoned signal.
        let Some(entry) = self.entries.get_mut(&number) else {
            return;
        };
        let expected = matches!(entry.state, SendState::Sent(to, _) if to == link);
        if !expected && !entry.may_be_processed {
            return;
        }

        let error = match result {
            Some(v1::item_result::Result::Receipt(receipt)) => {
                // A receipt from any link is final, even from one that had timed out.
                self.remove_from_flight(number);
                self.link_error.set(None);
                self.finish(number, Ok(Outcome::Done(Receipt::of_wire(receipt))));
                return;
            }
            // Any other late response belongs to a superseded attempt.
            _ if !expected => return,
            Some(v1::item_result::Result::Error(item)) => Error::of_item(&item),
            None => Error::new(
                Code::Internal,
                "the server sent a response without a result; is it newer than this client?",
            )
            .unknown(),
        };

        entry.may_be_processed |= error.is_unknown();
        let maybe = entry.may_be_processed;
        if error.is_retryable() {
            let pause = backoff_delay(entry.attempts, error.retry_after());
            entry.attempts += 1;
            // A node that knows no owner may be out of date, so try another. Retry an overloaded
            // node.
            entry.avoid = (error.code() == Code::Unreachable).then_some(link);
            self.link_error.set(Some(error.clone()));
            entry.last_error = Some(error);

            // A retry with too little time left could time out, and the caller would get an unknown
            // outcome instead of this definite refusal. Such a signal waits for its deadline.
            let retry_at = now + pause;
            let is_too_late = !maybe && retry_at + pause.min(MIN_TIME_FOR_RETRY) >= entry.deadline;
            let until = if is_too_late { retry_at.max(entry.deadline) } else { retry_at };
            self.remove_from_flight(number);
            self.delay(number, until);
        } else {
            self.remove_from_flight(number);
            // An earlier attempt may have succeeded even though this one failed.
            let outcome =
                if maybe { Outcome::Unknown(error.unknown()) } else { Outcome::Refused(error) };
            self.finish(number, Ok(outcome));
        }
    }

    fn delay(&mut self, number: u64, until: Instant) {
        if let Some(entry) = self.entries.get_mut(&number) {
            entry.state = SendState::Pausing(until);
            self.delayed.push(Reverse((until, number)));
        }
    }

    /// Resends a broken link's signals in their original order. They may already have been
    /// processed.
    pub fn handle_broken_link(&mut self, link: LinkId) {
        self.sent.remove(&link);
        let lost: Vec<u64> = self
            .entries
            .iter_mut()
            .filter(|(_, e)| matches!(e.state, SendState::Sent(to, _) if to == link))
            .map(|(number, entry)| {
                entry.may_be_processed = true;
                *number
            })
            .collect();
        for number in lost {
            self.make_ready(number);
        }
    }

    /// Resends timed-out signals on another link, if there is one, since their node may be hung or
    /// partitioned.
    fn reroute_timed_out(&mut self, now: Instant) {
        let mut mute = Vec::new();
        for (number, entry) in &mut self.entries {
            let SendState::Sent(link, since) = entry.state else {
                continue;
            };
            let moved = self.routes.link(entry.customer, entry.avoid) != Some(link);
            let patience = if moved {
                TIMEOUT_CHECK_INTERVAL
            } else {
                ATTEMPT_TIMEOUT.saturating_mul(1 << entry.timeouts.min(5))
            };
            if now >= since + patience {
                entry.may_be_processed = true;
                entry.timeouts += 1;
                entry.avoid = Some(link);
                mute.push(*number);
            }
        }
        for number in mute {
            self.remove_from_flight(number);
            self.make_ready(number);
        }
    }

    /// Fails every signal after a permanent connection error.
    pub fn fail_all(&mut self, error: &Error) {
        let mut numbers: Vec<u64> = self.entries.keys().copied().collect();
        numbers.sort_unstable();
        for number in numbers {
            let maybe = self
                .entries
                .get(&number)
                .is_some_and(|e| e.may_be_processed || matches!(e.state, SendState::Sent(..)));
            self.remove_from_flight(number);
            let answer = if maybe {
                Ok(Outcome::Unknown(error.clone().unknown()))
            } else {
                Err(error.clone())
            };
            self.remove_and_answer(number, answer);
        }
    }

    /// Handles expired backoffs and deadlines.
    pub fn tick(&mut self, now: Instant) {
        while let Some(Reverse((due, number))) = self.delayed.peek().copied() {
            let pausing =
                self.entries.get(&number).is_some_and(|e| e.state == SendState::Pausing(due));
            if pausing && due > now {
                break;
            }
            self.delayed.pop();
            if pausing {
                self.make_ready(number);
            }
        }

        if self.next_timeout_check.is_some_and(|at| at <= now) {
            self.next_timeout_check = None;
            if self.routes.has_several_links() {
                self.reroute_timed_out(now);
            }
            let under_way = self.sent.values().any(|load| load.signals > 0);
            self.next_timeout_check = under_way.then(|| now + TIMEOUT_CHECK_INTERVAL);
        }

        while let Some(Reverse((due, number))) = self.deadlines.peek().copied() {
            let live = self.entries.get(&number).is_some_and(|e| e.deadline == due);
            if live && due > now {
                break;
            }
            self.deadlines.pop();
            if live {
                self.expire(number);
            }
        }
    }

    /// When [`SignalQueue::tick`] has something to do next.
    pub fn next_tick_at(&self) -> Option<Instant> {
        let first =
            |heap: &BinaryHeap<Reverse<(Instant, u64)>>| heap.peek().map(|Reverse((due, _))| *due);
        let heaps = [first(&self.delayed), first(&self.deadlines), self.next_timeout_check];
        heaps.into_iter().flatten().min()
    }

    /// Handles an expired deadline. A signal that a server may have processed is reported as
    /// unknown, and retried for [`UNKNOWN_OUTCOME_RETRY_PERIOD`] longer. Any other signal fails.
    fn expire(&mut self, number: u64) {
        let Some(entry) = self.entries.get_mut(&number) else {
            return;
        };

        let sent = matches!(entry.state, SendState::Sent(..));
        if entry.reply.is_none() || !(entry.may_be_processed || sent) {
            // Either the retries after an unknown outcome have run out, or no server has seen the
            // signal.
            self.remove_from_flight(number);
            let error = self.not_sent_error(number);
            self.finish(number, Err(error));
            return;
        }

        let error = entry.last_error.take().or_else(|| self.link_error.get()).map_or_else(
            || Error::new(Code::Deadline, "no response arrived in time"),
            |last| {
                Error::new(
                    Code::Deadline,
                    format!("no response arrived in time; last error: {last}"),
                )
            },
        );

        entry.may_be_processed = true;
        entry.deadline += UNKNOWN_OUTCOME_RETRY_PERIOD;
        self.deadlines.push(Reverse((entry.deadline, number)));
        if let Some(reply) = entry.reply.take() {
            // The caller may have stopped waiting.
            let _ = reply.send(Ok(Outcome::Unknown(error.unknown())));
        }
    }

    /// The error for an abandoned signal that no server has processed.
    fn not_sent_error(&self, number: u64) -> Error {
        let entry = self.entries.get(&number);
        if let Some(last) = entry.and_then(|e| e.last_error.clone()) {
            return last;
        }
        if let Some(trouble) = self.link_error.get() {
            return trouble;
        }
        let behind = entry.is_some_and(|e| e.state == SendState::Queued);
        let why = if behind {
            "it was not sent in time: an earlier signal for the same customer is still waiting for a response"
        } else {
            "it was not sent in time: too many signals are in flight; send fewer at once or allow a longer deadline"
        };
        Error::new(Code::Overloaded, why)
    }

    /// Delivers a signal's final result. `Ok` unblocks the customer's next signal. `Err` also fails
    /// the signals queued behind this one, so that they cannot overtake it.
    fn finish(&mut self, number: u64, answer: SendResult) {
        if answer.is_err() {
            let mut behind = BTreeSet::new();
            let mut unvisited = vec![number];
            while let Some(ahead) = unvisited.pop() {
                let lanes = self.entries.get(&ahead).map_or(&[][..], |e| e.lanes());
                let next = self.customers.behind(lanes, ahead);
                unvisited.extend(next.filter(|follower| behind.insert(*follower)));
            }
            for follower in behind {
                let error = Error::new(
                    Code::Overloaded,
                    "it was not sent: an earlier signal for the same customer was not accepted",
                );
                self.remove_and_answer(follower, Err(error));
            }
        }
        self.remove_and_answer(number, answer);
    }

    fn remove_and_answer(&mut self, number: u64, answer: SendResult) {
        if let Some(reply) = self.remove(number) {
            // The caller may have stopped waiting.
            let _ = reply.send(answer);
        }
    }

    fn remove(&mut self, number: u64) -> Option<oneshot::Sender<SendResult>> {
        let entry = self.entries.remove(&number)?;
        self.customers.leave(entry.lanes(), number);
        for lane in entry.lanes() {
            if let Some(next) = self.customers.front(*lane)
                && let Some(waiting) = self.entries.get(&next)
                && waiting.state == SendState::Queued
                && self.customers.is_first(waiting.lanes(), next)
            {
                self.make_ready(next);
            }
        }
        entry.reply
    }
}

/// Exponential backoff with jitter, never shorter than the server requested.
pub(crate) fn backoff_delay(attempts: u32, asked: Option<Duration>) -> Duration {
    let full = INITIAL_BACKOFF.saturating_mul(1 << attempts.min(10)).min(MAX_BACKOFF);
    // A hasher's random keys are good enough for jitter.
    let chance = RandomState::new().hash_one(attempts) as f64 / u64::MAX as f64;
    let jitter = full.mul_f64(0.5 + chance / 2.0);
    asked.unwrap_or_default() + jitter
}

/// Hashes a signal's customer. A collision only makes two customers wait for each other.
fn customer_hash(workspace: &str, signal: &v1::Signal) -> u64 {
    use std::hash::{Hash, Hasher};
    let key = signal.identifiers.first();
    if let Some(place) = key.and_then(|k| topology::place(workspace, &k.name, &k.value)) {
        return place;
    }
    // Any node will refuse the signal, but it still needs a place in the queue.
    let mut hasher = std::hash::DefaultHasher::new();
    key.map(|k| (&k.name, &k.value)).hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests;
