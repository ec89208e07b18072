//! Crashes between the parts of a claim, which are too close together for random faults to separate often.

use super::exchange::Exchange;
use futures::future::BoxFuture;
use sojourn_cluster::{GroupId, NodeId};
use sojourn_engine::linking::{Records, Step};
use sojourn_engine::request::{CustomerKey, Input, Reply};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// One in this many parts is followed by a crash.
const CRASH_ONCE_IN: u64 = 8;
/// The router waits this long for the crash, so that it happens before the next part.
const CRASH_DELAY: Duration = Duration::from_millis(20);

/// The node to crash.
#[derive(Clone, Copy)]
pub enum Victim {
    /// The node that routes the signal.
    Router(NodeId),
    /// The owner of the record that has just answered.
    Owner(GroupId),
}

/// The exchange as the router on one node sees it.
pub struct Crashing {
    pub exchange: Arc<Exchange>,
    /// The router's node.
    pub node: NodeId,
}

/// Names the crash that would follow this request, if it succeeded as part of a claim.
fn crash_after(input: &Input, reply: &Reply) -> Option<&'static str> {
    match (input, reply) {
        (Input::Link(step), Reply::Receipt(_)) => {
            matches!(&**step, Step::Freeze(freeze) if freeze.claim).then_some("crash after a claim")
        }
        (Input::Signal { routing, .. }, Reply::Receipt(_)) => {
            let claim = routing.as_ref()?.claim.as_ref();
            claim.map(|_| "crash before a claim's finish")
        }
        _ => None,
    }
}

impl Records for Crashing {
    fn ask(&self, record: CustomerKey, input: Arc<Input>, until: Instant) -> BoxFuture<'_, Reply> {
        Box::pin(async move {
            let exchange = &self.exchange;
            let group = exchange.group_of(&record);
            let reply = exchange.ask(record, input.clone(), until).await;
            if let Some(kind) = crash_after(&input, &reply)
                && exchange.is_unlucky(CRASH_ONCE_IN)
            {
                let victim = match exchange.is_unlucky(2) {
                    true => Victim::Router(self.node),
                    false => Victim::Owner(group),
                };
                exchange.request_crash(victim, kind);
                tokio::time::sleep(CRASH_DELAY).await;
            }
            reply
        })
    }
}
