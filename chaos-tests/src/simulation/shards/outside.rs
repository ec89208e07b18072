//! A simulated endpoint, which accepts a request, rejects it, or accepts it and loses the response.

use super::audiences::places::EntryReservations;
use super::books::{EndpointRequest, ShardObservations};
use super::journey::WORKSPACE;
use super::merges::exchange::Exchange;
use super::replica::customer_of;
use futures::future::BoxFuture;
use sojourn_cluster::GroupId;
use sojourn_cluster::runtime::Rng;
use sojourn_engine::actions::attempt::{ActionRunner, Attempt};
use sojourn_engine::actions::endpoint_limiter::{EndpointLimiter, QueueTicket};
use sojourn_engine::clock::Clock;
use sojourn_engine::request::linking::Records;
use sojourn_engine::shard::leader::context::ClusterServices;
use sojourn_journey::data::time::Span;
use sojourn_journey::executions::decide::AttemptResult;
use sojourn_proto::stored::EntryReservation;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::Semaphore;
use xxhash_rust::xxh3::xxh3_64;

/// One replica's connection to the endpoint.
pub struct Endpoint {
    pub group: GroupId,
    pub books: Arc<ShardObservations>,
    /// Set once the faults have ended.
    pub calm: Arc<AtomicBool>,
    /// Carries requests between shards during merges.
    pub exchange: Arc<Exchange>,
    /// Enforces limits on journey entries, such as `per_day`.
    pub places: Arc<EntryReservations>,
    /// Limits how many of the node's shards fire timers at once.
    pub turns: Arc<Semaphore>,
    /// The node's clock.
    pub clock: Clock,
    /// Reads the simulated time.
    pub now: Arc<dyn Fn() -> u64 + Send + Sync>,
}

impl ClusterServices for Endpoint {
    fn reserve_entry(&self, wanted: EntryReservation) -> BoxFuture<'_, Result<bool, String>> {
        let is_calm = self.calm.load(Ordering::Relaxed);
        Box::pin(self.places.reserve(wanted, is_calm))
    }

    fn records(&self) -> Option<Arc<dyn Records>> {
        Some(self.exchange.clone())
    }
}

impl ActionRunner for Endpoint {
    fn limiter(&self, _workspace: &str, _name: &str) -> Option<Arc<EndpointLimiter>> {
        None
    }

    fn timer_turn_semaphore(&self) -> Option<Arc<Semaphore>> {
        Some(self.turns.clone())
    }

    fn make_attempt<'a>(
        &'a self,
        attempt: &'a Attempt,
        _place: Option<QueueTicket>,
    ) -> BoxFuture<'a, AttemptResult> {
        Box::pin(async move {
            let calm = self.calm.load(Ordering::Relaxed);
            let draw = Rng.draw();
            let kind = draw % 8;
            let there = draw >> 8 & 0xff;
            let back = draw >> 16 & 0xff;
            let micros = |n: u64| Duration::from_micros(n * if calm { 20 } else { 400 });

            tokio::time::sleep(micros(there)).await;
            let taken = calm || kind > 1;
            if *attempt.customer.workspace == *WORKSPACE {
                self.books.record_request(EndpointRequest {
                    group: self.group,
                    customer: customer_of(&attempt.customer.key.value),
                    action: (attempt.key.run, attempt.number),
                    at: (self.now)(),
                    taken,
                    body: xxh3_64(&attempt.action.body),
                });
            }

            tokio::time::sleep(micros(back)).await;
            if taken && (calm || kind > 2) {
                return AttemptResult::Done { detail: "200".to_owned() };
            }
            let later = Span(i64::try_from(draw >> 24 & 0xf_ffff).unwrap_or(0));
            AttemptResult::Retry {
                error: "not answered".to_owned(),
                next: self.clock.now().plus(later),
            }
        })
    }
}
