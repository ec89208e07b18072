//! The routing instructions that a signal carries in a workspace that links identifiers, a record's
//! answers to the steps of a merge, and the trait that delivers both.

use super::{CustomerInput, CustomerKey, Reply};
use futures::future::BoxFuture;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::reason::SkipReason;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::linking::Conflict;
use sojourn_proto::stored::PastPage;
use sojourn_proto::v1::{Receipt, TimelineRequest, TimelineResponse};
use std::sync::Arc;
use tokio::time::Instant;

/// The routing node's instructions for a signal in a workspace that links identifiers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Routing {
    /// Only check whether this record has already processed the signal, without deciding it.
    pub receipt_only: bool,
    /// The signal's identifiers that could not be linked. The customer must own all the others.
    pub conflicts: Vec<Conflict>,
    /// A new identifier that the router has just reserved for this customer. The customer merges it
    /// in before deciding the signal.
    pub claim: Option<Claim>,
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
    Customer(ResolvedCustomer),
    /// The customer does not own all of the signal's identifiers. If the customer's state is
    /// included, the router may claim the missing identifiers.
    Unlinked(Option<ResolvedCustomer>),
    /// The step is not possible, for this reason.
    Refused(String),
    /// A batch does not apply to the execution, for this reason.
    Skipped(SkipReason),
    /// The request produced a decision, either now or in an earlier attempt.
    Done,
    /// A page of the record's signals.
    Past(PastPage),
    /// The receipt for a duplicate signal, if this record has the original.
    FirstCopy(Option<Box<Receipt>>),
}

/// A new identifier that is reserved for merging into a signal's customer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claim {
    /// The key of the claimed record.
    pub identifier: Identifier,
    /// The customer's revision, as the router saw it.
    pub expected: u64,
}

/// The customer that an identifier belongs to, after following all merges.
#[derive(Clone, Debug, PartialEq)]
pub struct ResolvedCustomer {
    /// The customer, which is empty if the identifier has no record.
    pub customer: Arc<Customer>,
    /// The record's revision.
    pub revision: u64,
    /// The time of the record's last decision, or 0 if it has been evicted and has no signals in
    /// its history.
    pub last_at: Time,
}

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
