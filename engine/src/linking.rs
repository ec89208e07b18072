//! Merges customers across shards, so that one person with several identifiers is one customer.
//!
//! The [`record`] at an identifier's hash is a customer, frozen, or a pointer to another record.
//! Merging A into B takes three decisions: A freezes, B adopts A's state, and A finishes by
//! becoming a pointer. The customer decides these steps. A's scheduler drives the last two
//! ([`owed`]), so any owner of A completes a merge. The node that receives a signal follows
//! pointers and starts merges ([`route`]), with a shortcut for identifiers that have no record
//! ([`claim`]). `docs/decisions/0012-linking.md` explains the design.

pub mod audit;
pub mod claim;
pub mod owed;
pub mod progress;
pub mod record;
pub mod route;

use crate::request::{CustomerInput, CustomerKey, Reply};
use futures::future::BoxFuture;
use sojourn_cluster::runtime::Rng;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::linking::Conflict;
use sojourn_proto::stored::PastPage;
use sojourn_proto::v1::{Receipt, TimelineRequest, TimelineResponse};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// A request to one specific record, such as a step of a merge, as it travels between nodes.
pub use sojourn_proto::stored::record_request::Step;

/// The reply to a signal that cannot be decided until a merge has finished. Nothing was recorded.
pub const MERGE_IN_PROGRESS: Reply =
    Reply::Overloaded { cause: "merging", retry_after: Duration::from_millis(100) };

/// Delivers signals and steps to records, on whichever node owns them.
pub trait Records: Send + Sync {
    /// Sends an input to exactly this record and waits for the reply, at most until `until`.
    fn ask(
        &self,
        record: CustomerKey,
        input: Arc<CustomerInput>,
        until: Instant,
    ) -> BoxFuture<'_, Reply>;

    /// Reads a page of the timeline of `request.record`, which is empty if that record does not
    /// exist. Returns `None` if it cannot be read now.
    fn timeline(&self, _request: TimelineRequest) -> BoxFuture<'_, Option<TimelineResponse>> {
        Box::pin(async { None })
    }
}

/// The routing node's instructions for a signal in a workspace that links identifiers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Routing {
    /// Only check whether this record has already processed the signal, without deciding it.
    pub receipt_only: bool,
    /// The signal's identifiers that could not be linked. The customer must own all the others.
    pub conflicts: Vec<Conflict>,
    /// A new identifier that the router has just reserved for this customer. The customer merges it
    /// in before deciding the signal.
    pub claim: Option<claim::Claim>,
}

/// A record's answer to a step, or its reason for not deciding a signal. Clients never see these
/// answers.
#[derive(Clone, Debug, PartialEq)]
pub enum Answer {
    /// The record is frozen, or is not ready for another reason. Ask again later.
    Busy,
    /// The step had already been applied, or was unnecessary.
    Yes,
    /// The step is rejected for good or, for a lookup, nothing was found.
    No,
    /// The customer or execution was merged into the record with this key. Ask there instead.
    Pointer(Identifier),
    /// The record is a customer. An identifier without a record is an empty customer at revision 0.
    Customer(route::ResolvedCustomer),
    /// The customer does not own all of the signal's identifiers. If the customer's state is
    /// included, the router may claim the missing identifiers.
    Unlinked(Option<route::ResolvedCustomer>),
    /// The step is not possible, for this reason.
    Refused(String),
    /// A batch does not apply to the execution, for this reason.
    Skipped(String),
    /// The request produced a decision, either now or in an earlier attempt.
    Done,
    /// A page of the record's signals.
    Past(PastPage),
    /// The receipt for a duplicate signal, if this record has the original.
    FirstCopy(Option<Box<Receipt>>),
}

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
