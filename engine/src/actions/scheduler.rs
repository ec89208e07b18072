//! One shard's scheduler, on its owner only: what is due when, worked off in order of due time, paced.
//!
//! [`attempts`]: actions that are done from here. [`work`]: those that somebody else does.
//!
//! Holds nothing that the states could not give again: a new owner makes it from ten bytes of each bucket.

mod attempts;
mod catalog;
mod linking;
mod order;
mod quota;
pub mod turns;
mod work;

use super::attempt::{ActionRunner, Attempt};
use super::attempt_queue::AttemptQueues;
use super::due_queue::DueQueue;
use super::work_board::{WorkBoard, WorkItem};
use crate::actors::active_customers::ActiveCustomers;
use crate::bugs;
use crate::hashing::{HashMap, HashSet};
use crate::quota::Daily;
use crate::request::{CustomerKey, ExecutionKey, Input, Reply, Responder, Undelivered};
use crate::shard::context::ShardContext;
use crate::shard::customer::{CustomerState, customer_of};
use crate::shard::state::{AppliedDecision, Look};
use linking::Errand;
use sojourn_journey::contact::{message::Standing, screen};
use sojourn_journey::decide::AttemptResult;
use sojourn_journey::execution::Execution;
use sojourn_journey::owed;
use sojourn_journey::plan::{Catalog, JourneyState};
use sojourn_journey::time::{Span, Time};
use sojourn_proto::stored::ForwardedResult;
use std::collections::VecDeque;
use std::ops::Bound;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use turns::Turns;

/// Inputs of the scheduler under way at once: after a long downtime timers fire late, and not all together.
const PACE: usize = 256;
/// Entries of things left alone before the old ones are thrown out.
const LEFT_ALONE: usize = 4_096;
/// Buckets looked at under one lock when the schedule is made.
const SCAN: usize = 4_096;
/// How long something that could not be done is left alone.
const LATER: Span = Span::from_seconds(5);
/// How long something is left alone that may be done in a moment, or is perhaps done already, unless its execution changes
/// before: then it is looked at again at once.
const SOON: Span = Span(500_000);
/// How often a paused message is looked at, in case its journey is dropped or deleted during the hold.
const WHILE_PAUSED: Span = Span::from_seconds(60);
/// The longest sleep: the wall clock may be set meanwhile.
const SLEEP_MAX: Duration = Duration::from_secs(5);

/// An input of one execution that is under way.
struct Sent {
    customer: CustomerKey,
    key: ExecutionKey,
    /// The number of the execution's next event when it was sent.
    next: u64,
    /// The action whose result it is; `None`: a timer or a release.
    result_of: Option<u64>,
    /// The result of an attempt, in case its execution turns out to have moved.
    forward: Option<ForwardedResult>,
    /// Nothing may have been to be done: then it is not tried again.
    once: bool,
    /// The number of the turn in which it was sent; 0: in none.
    turn: u64,
}

/// An execution with something that could not be done.
#[derive(Clone, Copy)]
struct LeftAlone {
    until: Time,
    /// The number of the execution's next event: once that is another, it is looked at again.
    unless_not: Option<u64>,
}

/// What a change of the catalog lets go on.
pub enum LetGo {
    /// A journey that was held lets its executions move again.
    Journey {
        /// The workspace.
        workspace: String,
        /// The journey.
        journey: String,
    },
    /// An endpoint was put: what waits for its next attempt there is tried now.
    Endpoint {
        /// The workspace.
        workspace: String,
        /// The endpoint.
        name: String,
    },
}

fn key_of(execution: &Execution) -> ExecutionKey {
    ExecutionKey {
        journey: execution.journey.clone(),
        instance: execution.instance.clone(),
        run: execution.run,
    }
}

struct Scheduler {
    context: Arc<ShardContext>,
    customers: Arc<ActiveCustomers>,
    runner: Arc<dyn ActionRunner>,
    board: Arc<WorkBoard>,
    due: DueQueue,
    sent: HashMap<u64, Sent>,
    busy: HashSet<(CustomerKey, ExecutionKey)>,
    left_alone: HashMap<(CustomerKey, ExecutionKey), LeftAlone>,
    attempting: HashSet<(CustomerKey, ExecutionKey, u64)>,
    /// Actions whose pause before the next attempt counts no more.
    hurried: HashSet<(CustomerKey, ExecutionKey, u64)>,
    /// Customers with a message that waits for a later attempt. Each of their decisions may withdraw it, and the timeline
    /// should say so at once. A new owner starts without this, and withdraws such a message when it is due.
    postponed: HashSet<u64>,
    attempts: JoinSet<(Attempt, AttemptResult)>,
    /// Requests to other records, and which of them are running.
    errands: JoinSet<(CustomerKey, Errand)>,
    running: HashSet<(CustomerKey, Errand)>,
    queues: AttemptQueues,
    replies: mpsc::UnboundedSender<(u64, Reply)>,
    counter: u64,
    /// Executions of journeys that were let go again: each is given one release, for what it decided while held may
    /// have left a condition untried.
    releases: VecDeque<(CustomerKey, ExecutionKey)>,
    turns: Turns,
    // Only in memory: a restart in between loses those of executions that have nothing else to wait for. Their untried condition
    // is tried with the next signal.
    parked: quota::Parked,
}

/// Does what is due until the leadership ends.
pub async fn run(
    context: Arc<ShardContext>,
    customers: Arc<ActiveCustomers>,
    (runner, board): (Arc<dyn ActionRunner>, Arc<WorkBoard>),
    mut applied: mpsc::UnboundedReceiver<Vec<AppliedDecision>>,
    mut let_go: mpsc::UnboundedReceiver<LetGo>,
) {
    let mut catalog = context.decides_with();
    while context.view().suspended {
        // the context holds the sender
        let _ = catalog.changed().await;
    }
    let (replies, mut answered) = mpsc::unbounded_channel();
    let turns = Turns::new(runner.turns());
    let mut scheduler = Scheduler {
        context,
        customers,
        runner,
        board,
        due: DueQueue::default(),
        sent: HashMap::default(),
        busy: HashSet::default(),
        left_alone: HashMap::default(),
        attempting: HashSet::default(),
        hurried: HashSet::default(),
        postponed: HashSet::default(),
        attempts: JoinSet::new(),
        errands: JoinSet::new(),
        running: HashSet::default(),
        queues: AttemptQueues::default(),
        replies,
        counter: 0,
        releases: VecDeque::new(),
        turns,
        parked: quota::Parked::new(),
    };
    // what an earlier leadership left there
    scheduler.board.clear();
    if !bugs::has(bugs::Bug::ForgottenTimers) {
        scheduler.scan();
    }
    let mut batch = Vec::new();
    loop {
        scheduler.work();
        let sleep = scheduler.until_next();
        let turn = turns::next(scheduler.wanted_turn());
        tokio::select! {
            permit = turn => scheduler.turns.begin(permit),
            n = applied.recv_many(&mut batch, 16) => {
                if n == 0 {
                    return;
                }
                for decision in batch.drain(..).flatten() {
                    scheduler.changed(decision.hash, decision.due);
                }
            }
            Some(let_go) = let_go.recv() => match let_go {
                LetGo::Journey { workspace, journey } => scheduler.reopen(&workspace, &journey),
                LetGo::Endpoint { workspace, name } => scheduler.hurry(&workspace, &name),
            },
            Some((token, reply)) = answered.recv() => scheduler.answered(token, &reply),
            Some(done) = scheduler.attempts.join_next(), if !scheduler.attempts.is_empty() => {
                match done {
                    Ok((attempt, result)) => scheduler.attempted(attempt, result),
                    // a panic is caught inside; it was cancelled, and its shard is closing
                    Err(error) => tracing::error!(%error, "an action's attempt failed with an internal error"),
                }
            }
            Some(done) = scheduler.errands.join_next(), if !scheduler.errands.is_empty() => match done {
                Ok(errand) => scheduler.errand_done(errand),
                // Ending the leadership starts the errands again.
                Err(error) => return tracing::error!(%error, "a request of a merge failed"),
            },
            Ok(()) = catalog.changed(), if !scheduler.parked.is_empty() => {}
            () = tokio::time::sleep(sleep) => {}
        }
    }
}

impl Scheduler {
    /// Makes the schedule from the states.
    fn scan(&mut self) {
        let mut from = Bound::Unbounded;
        loop {
            let found: Vec<(u64, Option<Time>)> = {
                let state = self.context.state.lock();
                let range = state.buckets.iter_from(from).take(SCAN);
                range.map(|(hash, slot)| (*hash, slot.next_due())).collect()
            };
            let Some((last, _)) = found.last() else {
                return;
            };
            from = Bound::Excluded(*last);
            for (hash, due) in found {
                self.note(hash, due);
            }
        }
    }

    fn note(&mut self, hash: u64, due: Option<Time>) {
        self.due.note(hash, due);
    }

    /// Looks up again when something of a bucket is due.
    fn look(&mut self, hash: u64) {
        let due = self.context.state.lock().next_due(hash);
        self.changed(hash, due);
    }

    /// Notes that a bucket has changed, and when something of it is due now.
    fn changed(&mut self, hash: u64, due: Option<Time>) {
        // work that was settled or is owed no more leaves the board
        let due = match self.board.has(hash) || self.postponed.contains(&hash) {
            true => Some(self.context.env.clock.now()),
            false => due,
        };
        self.note(hash, due);
    }

    fn until_next(&mut self) -> Duration {
        let first = self.due.first().map(|(due, _)| due);
        let first = [first, self.board.next_expiry()];
        let recheck = (!self.parked.is_empty()).then(|| self.context.env.clock.now().plus(SOON));
        let Some(due) = first.into_iter().chain([recheck]).flatten().min() else {
            return SLEEP_MAX;
        };
        let micros = due
            .since(self.context.env.clock.now())
            .0
            .clamp(0, SLEEP_MAX.as_micros() as i64);
        // what is due and waits for room is woken by an answer, not by the clock
        if micros == 0 && self.sent.len() >= PACE {
            return SLEEP_MAX;
        }
        if micros == 0 && self.turns.all.is_some() {
            return self.turns.left().unwrap_or(SLEEP_MAX);
        }
        Duration::from_micros(micros as u64)
    }

    /// Does what is due, as far as there is room.
    fn work(&mut self) {
        let now = self.context.env.clock.now();
        self.unpark(now);
        self.take_back(now);
        self.fill(now);
        // half of the room at most: timers go on meanwhile
        while self.sent.len() < PACE / 2 {
            let Some((who, key)) = self.releases.pop_front() else {
                break;
            };
            let ours = (who, key);
            if let Some(next) = self.next_of(&ours).filter(|_| !self.busy.contains(&ours)) {
                let input = Input::Release {
                    execution: ours.1.clone(),
                };
                self.start(ours.0, ours.1, next, input, true);
            }
        }
        while self.sent.len() < PACE {
            let due = self.due.first().filter(|(due, _)| *due <= now);
            let Some((_, hash)) = due else {
                break;
            };
            if !self.turns.has_room() {
                break;
            }
            self.note(hash, None);
            let next = self.examine(hash, now);
            self.note(hash, next);
        }
        self.turns.rest();
    }

    /// Looks again at customers who found no room in a queue that has some now.
    fn fill(&mut self, now: Time) {
        for key in self.queues.crowded() {
            while let Some(hash) = self.queues.next(&key) {
                self.note(hash, None);
                let next = self.examine(hash, now);
                self.note(hash, next);
            }
        }
    }

    /// Starts what is due in a bucket; answers when to look again (what is under way is looked at when it ends).
    fn examine(&mut self, hash: u64, now: Time) -> Option<Time> {
        let bucket = match self.context.state.lock().open(hash) {
            Ok(Look::Here(bucket)) => bucket,
            Ok(Look::Nobody | Look::Evicted { .. }) => Arc::default(),
            Err(error) => {
                tracing::error!(shard = self.context.shard, %error, "a customer cannot be read");
                return None;
            }
        };
        let mut next: Option<Time> = None;
        let mut work = Vec::new();
        self.postponed.remove(&hash);
        for customer in bucket.iter() {
            if customer.linking.owes() {
                self.examine_links(hash, customer, now, &mut work);
            }
            let is_frozen = customer.linking.is_frozen();
            let waiting = order::waiting(&self.context.view(), customer);
            for (n, execution) in customer
                .executions
                .iter()
                .enumerate()
                .filter(|_| !is_frozen)
            {
                let waits = |number| waiting.contains(&(n, number));
                let due = self.examine_execution(hash, customer, execution, waits, now, &mut work);
                next = [next, due].into_iter().flatten().min();
            }
        }
        if self.board.sync(hash, work) {
            self.runner.offered();
        }
        next
    }

    fn examine_execution(
        &mut self,
        hash: u64,
        customer: &CustomerState,
        execution: &Execution,
        waits: impl Fn(u64) -> bool,
        now: Time,
        work: &mut Vec<WorkItem>,
    ) -> Option<Time> {
        let who = CustomerKey {
            hash,
            workspace: customer.workspace.as_str().into(),
            key: customer.customer.key.clone(),
        };
        let key = key_of(execution);
        let mut next: Option<Time> = None;
        let mut later = |t: Time| next = Some(next.map_or(t, |n| n.min(t)));
        let ours = (who, key);
        if let Some(left) = self.left_alone.get(&ours).copied() {
            if left.until > now && left.unless_not.is_none_or(|next| next == execution.next) {
                return Some(left.until);
            }
            self.left_alone.remove(&ours);
        }
        let view = self.context.view();
        let allowance = quota::allowance(&view, &customer.workspace);
        if allowance.is_some_and(|allowance| allowance.closed) {
            self.park(None, &ours.0, execution);
            return None;
        }
        let is_exhausted = |quota| allowance.is_some_and(|a| a.is_exhausted(quota, now));
        for owed in owed::ready(execution) {
            let (who, key) = ours.clone();
            let action = (who, key, owed.number);
            if self.attempting.contains(&action) {
                // The result that postpones it may be applied but not answered yet.
                if owed.action.kind.can_be_message() {
                    self.postponed.insert(hash);
                }
                continue;
            }
            let item = || WorkItem::new(ours.0.clone(), execution, owed);
            let is_captured =
                owed.action.kind.is_outgoing() && view.is_sandbox(&customer.workspace);
            let is_work = owed.action.kind.is_work() && !is_captured;
            let who = (&*customer.customer, execution);
            let standing = self.runner.screen(&view, &customer.workspace, who, owed);
            let postponed = owed
                .next
                .filter(|at| *at > now && !self.hurried.contains(&action));
            match (standing, postponed) {
                (Standing::Wanted, Some(at)) => {
                    if owed.action.kind.can_be_message() {
                        self.postponed.insert(hash);
                    }
                    later(at);
                }
                // The customer is examined again when the earlier change to the same record is settled.
                (Standing::Wanted, None) if waits(owed.number) => {}
                (Standing::Wanted, None) => {
                    let counted = allowance
                        .filter(|allowance| allowance.has_daily_quota() && quota::is_counted(owed))
                        .filter(|_| !is_work || !self.board.contains(&item()));
                    if counted.is_some()
                        && is_exhausted(Daily::Actions)
                        && !quota::is_congested(execution)
                    {
                        self.park(Some(Daily::Actions), &ours.0, execution);
                        continue;
                    }
                    if is_work {
                        work.push(item());
                    } else if !self.attempt(&ours.0, execution, owed) {
                        continue;
                    }
                    if let Some(allowance) = counted {
                        allowance.count(Daily::Actions, 1, now);
                    }
                }
                // A worker is sending it already, so its result tells the truth.
                _ if is_work && self.board.is_leased(&item()) => work.push(item()),
                // The customer is examined again when the earlier message has a result, or is given up on.
                (Standing::Queued, _) => {
                    let ends = execution.owed.iter().filter_map(screen::patience_ends);
                    ends.filter(|end| *end > now).for_each(&mut later);
                }
                (Standing::Paused(_), _) => later(now.plus(WHILE_PAUSED)),
                (Standing::Withdrawn(reason), _) => self.withdraw(&ours, owed, reason),
            }
        }
        if self.busy.contains(&ours) {
            // its answer looks again
            return next;
        }
        let (who, key) = ours;
        if owed::owes_release(execution) && is_exhausted(Daily::Moves) {
            self.park(Some(Daily::Moves), &who, execution);
        } else if owed::owes_release(execution) {
            if self.gate_open(&who, &key) {
                let input = Input::Release {
                    execution: key.clone(),
                };
                self.start(who, key, execution.next, input, false);
                return next;
            }
            // what is due meanwhile takes its place in the queue of what waits
            later(now.plus(LATER));
        }
        if let Some(timer) = owed::next_timer(execution) {
            if timer.due > now {
                later(timer.due);
            } else {
                let input = Input::Timer {
                    execution: key.clone(),
                    visit: timer.visit,
                    place: timer.place.clone(),
                    round: timer.round,
                };
                self.start(who, key, execution.next, input, false);
            }
        }
        next
    }

    fn start(
        &mut self,
        customer: CustomerKey,
        key: ExecutionKey,
        next: u64,
        input: Input,
        once: bool,
    ) {
        self.busy.insert((customer.clone(), key.clone()));
        let sent = Sent {
            customer,
            key,
            next,
            result_of: None,
            forward: None,
            once,
            turn: self.turns.fired(),
        };
        self.send(sent, input);
    }

    fn gate_open(&self, who: &CustomerKey, key: &ExecutionKey) -> bool {
        let view = self.context.view();
        let state = view
            .workspace(&who.workspace)
            .map_or(JourneyState::Active, |w| w.state(&key.journey));
        matches!(state, JourneyState::Active | JourneyState::Draining)
    }

    fn send(&mut self, sent: Sent, input: Input) {
        self.counter += 1;
        let token = self.counter;
        let customer = sent.customer.clone();
        self.sent.insert(token, sent);
        let responder = Responder::stream(token, self.replies.clone(), None);
        if let Err(Undelivered {
            responder, reply, ..
        }) = self
            .customers
            .submit_inner(customer, Arc::new(input), responder)
        {
            responder.give(reply);
        }
    }

    fn answered(&mut self, token: u64, reply: &Reply) {
        let Some(sent) = self.sent.remove(&token) else {
            return;
        };
        self.turns.decided(sent.turn);
        let hash = sent.customer.hash;
        let ours = (sent.customer, sent.key);
        if let (Some(result), Reply::Link(_) | Reply::NotFound(_)) = (sent.forward, reply) {
            return self.forward(ours, result);
        }
        let changed = self.next_of(&ours).is_none_or(|next| next != sent.next);
        match sent.result_of {
            Some(number) => {
                self.attempting
                    .remove(&(ours.0.clone(), ours.1.clone(), number));
            }
            None => {
                self.busy.remove(&ours);
            }
        }
        if !changed && !sent.once {
            // it could not be done now (a version that this build cannot compile, a shard that is closing)
            let word = match reply {
                Reply::Receipt(_) => "nothing to decide",
                Reply::Refused(why) | Reply::NotFound(why) => why,
                Reply::Unknown(why) | Reply::Internal(why) => why,
                Reply::Error(error) => &error.message,
                Reply::Link(_) => "the customer is being merged",
                Reply::NotOwner | Reply::Overloaded { .. } => "the shard is busy or closing",
            };
            tracing::debug!(
                shard = self.context.shard,
                journey = ours.1.journey,
                word,
                "left for later"
            );
            let now = self.context.env.clock.now();
            if self.left_alone.len() >= LEFT_ALONE {
                self.left_alone.retain(|_, left| left.until > now);
            }
            // an entry that is late may still be applied, and what follows need not wait then
            let passes = matches!(
                reply,
                Reply::Unknown(_) | Reply::NotOwner | Reply::Overloaded { .. } | Reply::Link(_)
            );
            let left = LeftAlone {
                until: now.plus(if passes { SOON } else { LATER }),
                unless_not: passes.then_some(sent.next),
            };
            self.left_alone.insert(ours, left);
        }
        self.look(hash);
    }

    /// The number of the next event of an execution, as committed.
    fn next_of(&self, (who, key): &(CustomerKey, ExecutionKey)) -> Option<u64> {
        let state = self.context.state.lock();
        let bucket = state.here(who.hash).ok()??;
        let customer = customer_of(&bucket, &who.workspace, &who.key)?;
        let execution = customer.execution(&key.journey, key.instance.as_deref(), key.run)?;
        Some(execution.next)
    }
}
