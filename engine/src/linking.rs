//! Merges customers across shards, so that one person with several identifiers is one customer.
//!
//! The [`record`] at an identifier's hash is a customer, frozen, or a pointer to another record.
//! Merging A into B takes three decisions: A freezes, B adopts A's state, and A finishes by
//! becoming a pointer. The customer decides these steps. A's scheduler drives the last two
//! ([`owed`]), so any owner of A completes a merge. The node that receives a signal follows
//! pointers and starts merges ([`route`]), with a shortcut for identifiers that have no record
//! ([`claim`]). `docs/decisions/0012-linking.md` explains the design.
//!
//! [`record`]: crate::shard::replica::link_record

pub mod audit;
pub mod claim;
pub mod forwarding;
pub mod owed;
pub mod route;

use crate::request::linking::{Answer, Records};
use crate::request::{CustomerInput, CustomerKey, Reply};
use sojourn_cluster::runtime::Rng;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// A request to one specific record, such as a step of a merge, as it travels between nodes.
pub use sojourn_proto::stored::record_request::Step;

/// The reply to a signal that cannot be decided until a merge has finished. Nothing was recorded.
pub const MERGE_IN_PROGRESS: Reply =
    Reply::Overloaded { cause: "merging", retry_after: Duration::from_millis(100) };

/// Exponential backoff with jitter, so that competing merges stop colliding.
pub struct JitteredBackoff {
    next: Duration,
    max_delay: Duration,
}

impl JitteredBackoff {
    /// Creates a backoff that starts at one millisecond and doubles up to `longest`.
    pub fn up_to(longest: Duration) -> JitteredBackoff {
        let next = Duration::from_millis(1);
        JitteredBackoff { next, max_delay: longest }
    }

    /// Sleeps for the current delay, and doubles it.
    pub async fn wait(&mut self) {
        let percent = 50 + (Rng.draw() % 100) as u32;
        tokio::time::sleep(self.next * percent / 100).await;
        self.next = self.max_delay.min(self.next * 2);
    }
}

/// Sends a step once. Steps are safe to repeat, so every failure counts as [`Answer::Busy`].
async fn send_step(
    records: &dyn Records,
    record: CustomerKey,
    step: &Arc<CustomerInput>,
    until: Instant,
) -> Answer {
    match records.ask(record, step.clone(), until).await {
        Reply::Link(answer) => answer,
        Reply::Receipt(_) => Answer::Done,
        reply => {
            tracing::debug!(?reply, "a record did not answer");
            Answer::Busy
        }
    }
}

fn step_to_input(step: Step) -> Arc<CustomerInput> {
    Arc::new(CustomerInput::from(step))
}
