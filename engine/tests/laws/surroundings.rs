//! Stands in for the rest of a node: routes requests between records, counts capped entries, and
//! leaves actions pending.

use futures::future::BoxFuture;
use parking_lot::Mutex;
use sojourn_engine::actions::attempt::{ActionRunner, Attempt};
use sojourn_engine::actions::endpoint_limiter::{EndpointLimiter, QueueTicket};
use sojourn_engine::catalog::View;
use sojourn_engine::catalog::entry_caps::EntryCaps;
use sojourn_engine::convert::event::event_to_proto;
use sojourn_engine::convert::value::identifier_from_proto;
use sojourn_engine::owner::Shard;
use sojourn_engine::request::linking::Records;
use sojourn_engine::request::{CustomerInput, CustomerKey, Reply, Responder};
use sojourn_engine::shard::decision::Decision;
use sojourn_engine::shard::leader::context::ClusterServices;
use sojourn_engine::shard::queries::read;
use sojourn_journey::customers::contact::message::SendStatus;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::decide::AttemptResult;
use sojourn_journey::executions::execution::{Execution, PendingAction};
use sojourn_proto::stored::{EntryReservation, cause::Cause};
use sojourn_proto::v1;
use std::sync::{Arc, OnceLock, Weak};
use tokio::sync::oneshot;
use tokio::time::Instant;

/// Routes every request to the test's only shard.
#[derive(Default)]
pub struct Loopback(pub OnceLock<Weak<Shard>>);

impl Loopback {
    fn shard(&self) -> Arc<Shard> {
        self.0.get().and_then(Weak::upgrade).expect("the shard runs")
    }

    /// A record's decisions, decoded from history.
    pub fn decisions(&self, hash: u64) -> Vec<Decision> {
        let records = read::records(&*self.shard(), hash, 0).expect("readable history");
        records
            .iter()
            .map(|record| Decision::decode(&record.bytes))
            .collect::<Result<_, _>>()
            .expect("valid decisions")
    }
}

impl Records for Loopback {
    fn ask(
        &self,
        record: CustomerKey,
        input: Arc<CustomerInput>,
        _: Instant,
    ) -> BoxFuture<'_, Reply> {
        let (sender, reply) = oneshot::channel();
        let taken = self.shard().customers.submit(record, input, Responder::oneshot(sender));
        if let Err(undelivered) = taken {
            undelivered.responder.send(undelivered.reply);
        }
        Box::pin(async { reply.await.expect("every request is answered") })
    }

    fn timeline(
        &self,
        request: v1::TimelineRequest,
    ) -> BoxFuture<'_, Option<v1::TimelineResponse>> {
        Box::pin(async move {
            let execution = request.execution?;
            let record =
                CustomerKey::new(&execution.workspace, identifier_from_proto(request.record?));
            let entry = |decision: Decision| {
                let mut parts = decision.parts.iter();
                let own = parts.find(|p| decision.execution_id(p).to_string() == execution.id)?;
                let mut entry = v1::TimelineEntry {
                    at: decision.at.0,
                    occurred: decision.occurred.0,
                    parts: vec![Default::default()],
                    ..Default::default()
                };
                entry.parts[0].events = own.events.iter().map(event_to_proto).collect();
                if let Cause::Signal(signal) = decision.cause {
                    let cause = v1::timeline_entry::cause::Cause::Signal(signal);
                    entry.cause.get_or_insert_default().cause = Some(cause);
                }
                Some(entry)
            };
            let entries = self.decisions(record.hash).into_iter().filter_map(entry);
            Some(v1::TimelineResponse { entries: entries.collect(), ..Default::default() })
        })
    }
}

#[derive(Default)]
pub struct FakeCluster {
    pub records: Arc<Loopback>,
    caps: Mutex<EntryCaps>,
}

impl ClusterServices for FakeCluster {
    fn reserve_entry(&self, wanted: EntryReservation) -> BoxFuture<'_, Result<bool, String>> {
        Box::pin(std::future::ready(Ok(self.caps.lock().reserve(wanted))))
    }

    fn records(&self) -> Option<Arc<dyn Records>> {
        Some(self.records.clone())
    }
}

/// An action's result would race with other inputs, so actions wait until the test submits one.
impl ActionRunner for FakeCluster {
    fn limiter(&self, _: &str, _: &str) -> Option<Arc<EndpointLimiter>> {
        None
    }

    fn screen(
        &self,
        _: &View,
        _: &str,
        _: (&Customer, &Execution),
        _: &PendingAction,
        _: Time,
    ) -> SendStatus {
        SendStatus::Queued
    }

    fn make_attempt<'a>(
        &'a self,
        _: &'a Attempt,
        _: Option<QueueTicket>,
    ) -> BoxFuture<'a, AttemptResult> {
        Box::pin(std::future::pending())
    }
}
