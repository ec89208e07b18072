//! Injects crashes between the steps of a claim, in which a router reserves a new identifier for a
//! customer. The steps are so close together that random crashes would rarely fall between them.

use super::exchange::Exchange;
use futures::future::BoxFuture;
use sojourn_cluster::{GroupId, NodeId};
use sojourn_engine::request::linking::Records;
use sojourn_engine::request::{CustomerInput, CustomerKey, MergeStep, Reply};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// One in this many steps of a claim is followed by a crash.
const CRASH_ONCE_IN: u64 = 8;
/// The router waits this long after requesting a crash, so that the crash happens before its next
/// request.
const CRASH_DELAY: Duration = Duration::from_millis(20);

/// The node to crash.
#[derive(Clone, Copy)]
pub enum Victim {
    /// The node that routes the signal.
    Router(NodeId),
    /// The owner of the shard that has just replied.
    Owner(GroupId),
}

/// Wraps the [`Exchange`] for one router, and sometimes crashes a node while that router is
/// claiming an identifier.
pub struct CrashingExchange {
    pub exchange: Arc<Exchange>,
    /// The router's node.
    pub node: NodeId,
}

/// If the request was a successful step of a claim, returns the label under which a crash at this
/// point is counted.
fn crash_after(input: &CustomerInput, reply: &Reply) -> Option<&'static str> {
    match (input, reply) {
        (CustomerInput::Link(step), Reply::Receipt(_)) => {
            matches!(&**step, MergeStep::Freeze(freeze) if freeze.claim)
                .then_some("crash after a claim")
        }
        (CustomerInput::Signal { routing, .. }, Reply::Receipt(_)) => {
            let claim = routing.as_ref()?.claim.as_ref();
            claim.map(|_| "crash before a claim's finish")
        }
        _ => None,
    }
}

impl Records for CrashingExchange {
    fn ask(
        &self,
        record: CustomerKey,
        input: Arc<CustomerInput>,
        until: Instant,
    ) -> BoxFuture<'_, Reply> {
        Box::pin(async move {
            let exchange = &self.exchange;
            let group = exchange.group_of(&record);
            let reply = exchange.ask(record, input.clone(), until).await;
            if let Some(kind) = crash_after(&input, &reply)
                && exchange.is_unlucky(CRASH_ONCE_IN)
            {
                let victim = if exchange.is_unlucky(2) {
                    Victim::Router(self.node)
                } else {
                    Victim::Owner(group)
                };
                exchange.request_crash(victim, kind);
                tokio::time::sleep(CRASH_DELAY).await;
            }
            reply
        })
    }
}
