//! The simulated network that carries requests from routers to shards. Until the faults end, it
//! drops requests and replies, delivers late duplicates, and misroutes some requests to nodes that
//! may be stale owners.

use super::claims::Victim;
use crate::invariants::simulation::merges::AcknowledgedSignal;
use crate::simulation::CALL_TIMEOUT;
use futures::FutureExt;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use sojourn_cluster::GroupId;
use sojourn_cluster::ring::shard_of;
use sojourn_cluster::runtime::Rng;
use sojourn_engine::owner::Shard;
use sojourn_engine::request::linking::Records;
use sojourn_engine::request::{CustomerInput, CustomerKey, Reply, Responder};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::sync::mpsc::error::TryRecvError;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

/// The maximum delay of a request, in microseconds. `MAX_DUPLICATE_DELAY_MICROS` applies to
/// duplicates.
const MAX_DELAY_MICROS: u64 = 15_000;
const MAX_DUPLICATE_DELAY_MICROS: u64 = 2_500_000;

type Handler = Arc<dyn Fn(Arc<Shard>) -> BoxFuture<'static, ()> + Send + Sync>;

/// Polls for one call's reply, and forwards the reply or its loss to the caller. Returns `true`
/// while the reply is pending.
type ReplyPoller = Box<dyn FnMut() -> bool + Send>;

/// A request on its way to a shard.
pub struct Request {
    pub group: GroupId,
    /// Whether it goes to a random node instead of the owner.
    pub is_stray: bool,
    /// Handles the request on the node that receives it, and replies.
    pub handle: Handler,
    due: u64,
}

/// The results that the merge workload's clients have received.
#[derive(Clone, Default)]
pub struct MergeResults {
    /// The signals that have a receipt.
    pub acknowledged: Vec<AcknowledgedSignal>,
    /// The numbers of successful manual merges, unlinks and backups.
    pub counts: BTreeMap<&'static str, u64>,
}

/// Carries requests to shards, and their replies back.
pub struct Exchange {
    shards: u16,
    calm: Arc<AtomicBool>,
    /// The current simulated time, and the requests in transit.
    transit: Mutex<(u64, Vec<Request>)>,
    /// The pending calls, which are polled in order at each step. A crashing node drops its tasks
    /// in a nondeterministic order, so letting those tasks wake their callers directly would make
    /// runs irreproducible.
    callers: Mutex<Vec<ReplyPoller>>,
    books: Mutex<MergeResults>,
    crashes: Mutex<Vec<(Victim, &'static str)>>,
}

fn is_unlucky(calm: &AtomicBool, once_in: u64) -> bool {
    !calm.load(Ordering::Relaxed) && Rng.draw().is_multiple_of(once_in)
}

impl Exchange {
    /// Creates the network, which stops injecting faults once `calm` is set.
    pub fn new(shards: u64, calm: Arc<AtomicBool>) -> Exchange {
        Exchange {
            shards: u16::try_from(shards).unwrap_or(u16::MAX),
            calm,
            transit: Mutex::default(),
            callers: Mutex::default(),
            books: Mutex::default(),
            crashes: Mutex::default(),
        }
    }

    /// Advances the time, delivers replies, and returns the requests that have arrived.
    pub fn take_due(&self, now: u64) -> Vec<Request> {
        self.callers.lock().retain_mut(|caller| caller());
        let mut transit = self.transit.lock();
        let (due, later) =
            std::mem::take(&mut transit.1).into_iter().partition(|request| request.due <= now);
        *transit = (now, later);
        due
    }

    /// Runs `handle` on a shard at most once. Returns `None` if it fails or does not reply in time.
    pub async fn call_once<T, F>(
        &self,
        group: GroupId,
        handle: impl Fn(Arc<Shard>) -> F + Send + Sync + 'static,
    ) -> Option<T>
    where
        T: Send + 'static,
        F: Future<Output = Option<T>> + Send + 'static,
    {
        self.call(group, false, Instant::now() + CALL_TIMEOUT, handle).await
    }

    /// Like [`Exchange::call_once`], but if `may_repeat` is set, the request may also be lost or
    /// delivered twice.
    pub async fn call<T, F>(
        &self,
        group: GroupId,
        may_repeat: bool,
        until: Instant,
        handle: impl Fn(Arc<Shard>) -> F + Send + Sync + 'static,
    ) -> Option<T>
    where
        T: Send + 'static,
        F: Future<Output = Option<T>> + Send + 'static,
    {
        let (replies, mut arrived) = mpsc::unbounded_channel::<Option<T>>();
        let calm = self.calm.clone();
        let handle: Handler = Arc::new(move |shard| {
            let handled = handle(shard);
            let replies = replies.clone();
            let is_lost = may_repeat && is_unlucky(&calm, 15);
            // The caller may be gone.
            Box::pin(handled.map(move |result| drop(replies.send(result.filter(|_| !is_lost)))))
        });

        let post = |longest: u64| {
            let mut transit = self.transit.lock();
            let request = Request {
                group,
                is_stray: is_unlucky(&self.calm, 12),
                handle: handle.clone(),
                due: transit.0 + Rng.draw() % longest,
            };
            transit.1.push(request);
        };
        if may_repeat && is_unlucky(&self.calm, 10) {
            post(MAX_DUPLICATE_DELAY_MICROS);
        }
        if !(may_repeat && is_unlucky(&self.calm, 25)) {
            post(MAX_DELAY_MICROS);
        }
        drop(handle);

        let (tx, reply) = oneshot::channel::<Option<T>>();
        let mut tx = Some(tx);
        self.callers.lock().push(Box::new(move || {
            let result = match arrived.try_recv() {
                Err(TryRecvError::Empty) => return true,
                other => other.ok().flatten(),
            };
            if let Some(tx) = tx.take() {
                // The caller may have timed out.
                drop(tx.send(result));
            }
            false
        }));
        tokio::time::timeout_at(until, reply).await.ok()?.ok()?
    }

    /// The group of a record's shard.
    pub fn group_of(&self, record: &CustomerKey) -> GroupId {
        GroupId::of_shard(shard_of(record.hash, self.shards))
    }

    /// Returns `true` once in `once_in` calls on average, and never after the faults have ended.
    pub fn is_unlucky(&self, once_in: u64) -> bool {
        is_unlucky(&self.calm, once_in)
    }

    /// Requests a crash at the next simulation step. `kind` is its label in the statistics.
    pub fn request_crash(&self, victim: Victim, kind: &'static str) {
        self.crashes.lock().push((victim, kind));
    }

    pub fn take_crashes(&self) -> Vec<(Victim, &'static str)> {
        std::mem::take(&mut *self.crashes.lock())
    }

    /// Records that a signal was acknowledged.
    pub fn acknowledge(&self, signal: AcknowledgedSignal) {
        self.books.lock().acknowledged.push(signal);
    }

    /// Counts a successful operation for the statistics.
    pub fn count(&self, kind: &'static str) {
        *self.books.lock().counts.entry(kind).or_default() += 1;
    }

    pub fn results(&self) -> MergeResults {
        self.books.lock().clone()
    }
}

impl Records for Exchange {
    fn ask(
        &self,
        record: CustomerKey,
        input: Arc<CustomerInput>,
        until: Instant,
    ) -> BoxFuture<'_, Reply> {
        let group = self.group_of(&record);
        let handle = move |shard: Arc<Shard>| {
            let record = record.clone();
            let input = input.clone();
            async move {
                let (tx, reply) = oneshot::channel();
                let customers = &shard.customers;
                if let Err(undelivered) =
                    customers.submit_internal(record, input, Responder::oneshot(tx))
                {
                    undelivered.responder.send(undelivered.reply);
                }
                reply.await.ok()
            }
        };
        let reply = self.call(group, true, until.min(Instant::now() + CALL_TIMEOUT), handle);
        Box::pin(reply.map(|reply| reply.unwrap_or_else(|| Reply::Unknown("no reply".into()))))
    }
}
