//! Delivers the signals that journeys send, to whichever node owns the recipient.

use super::queue::ForwardQueue;
use crate::router::signals::SignalRouter;
use crate::traces;
use futures::FutureExt;
use futures::future::BoxFuture;
use sojourn_engine::actions::signal::SignalSender;
use sojourn_engine::catalog::Catalog;
use sojourn_engine::request::linking::Records;
use sojourn_engine::request::{CustomerInput, CustomerKey, RejectedRequest, Reply, Responder};
use sojourn_engine::spans::Tracer;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::Instant;

/// How long a signal may wait for its shard to have an owner.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(10);

pub struct InternalSignalSender {
    /// Weak to avoid a cycle: the queue holds the shards, which hold this.
    queue: Weak<ForwardQueue>,
    router: Arc<SignalRouter>,
    catalog: Arc<Catalog>,
    tracer: Tracer,
}

impl InternalSignalSender {
    pub fn new(
        queue: &Arc<ForwardQueue>,
        router: &Arc<SignalRouter>,
        catalog: Arc<Catalog>,
        tracer: Tracer,
    ) -> InternalSignalSender {
        InternalSignalSender {
            queue: Arc::downgrade(queue),
            router: router.clone(),
            catalog,
            tracer,
        }
    }
}

impl SignalSender for InternalSignalSender {
    fn send(&self, customer: CustomerKey, mut input: CustomerInput) -> BoxFuture<'_, Reply> {
        async move {
            let Some(queue) = self.queue.upgrade() else {
                return Reply::NotOwner;
            };
            let (tx, answer) = oneshot::channel();
            let mut responder = Responder::oneshot(tx);
            traces::signals::start_received_span(
                &self.tracer,
                &self.catalog,
                &customer,
                &mut input,
                &mut responder,
            );

            let until = Instant::now() + DELIVERY_TIMEOUT;
            let signal = (customer, Arc::new(input));
            let sent = self.router.submit(&queue, signal, responder, until);
            if let Err(RejectedRequest { responder, reply, .. }) = sent {
                responder.send(reply.clone());
                return reply;
            }
            match tokio::time::timeout_at(until + DELIVERY_TIMEOUT, answer).await {
                Ok(Ok(reply)) => reply,
                Ok(Err(_)) | Err(_) => Reply::Unknown("no answer".into()),
            }
        }
        .boxed()
    }

    fn records(&self) -> Arc<dyn Records> {
        self.router.clone()
    }

    fn has_listener_for(&self, workspace: &str, kind: &str) -> bool {
        let view = self.catalog.newest_view();
        view.workspace(workspace).is_some_and(|space| {
            space.mentions_signal_type(kind)
                || space.is_touchpoint(kind)
                || space.audiences.uses_signal_type(kind)
        })
    }
}
