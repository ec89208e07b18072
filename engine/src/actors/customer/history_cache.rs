//! Keeps what an awake customer has read of their history, so that it is not read again for each
//! imported row or late signal.
//!
//! Each part is complete from some time on, and takes in the customer's own decisions as they are
//! proposed. A decision that changes earlier history, such as a merge, empties the cache.

use super::backfill::EventIndex;
use crate::past::recent_decisions::RecentDecisions;
use crate::request::CustomerInput;
use crate::shard::decision::Decision;
use bytes::Bytes;
use sojourn_journey::customers::results::ResultFact;
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::executions::event::{ActionOutcome, EventKind};
use sojourn_proto::stored::cause::Cause;

#[derive(Default)]
pub(super) struct HistoryCache {
    /// For recognising the orders of an export.
    pub events: Option<Box<EventIndex>>,
    /// For crediting imported orders.
    pub emails: Option<Box<EmailFacts>>,
    /// For catching up.
    pub decisions: Option<Box<RecentDecisions>>,
}

/// The customer's emails, opens and clicks.
pub(super) struct EmailFacts {
    pub since: Time,
    /// The position of the catalog that gave the emails their classes.
    pub catalog: u64,
    pub facts: Vec<ResultFact>,
}

impl HistoryCache {
    /// Takes in a decision on `input`, which is encoded as `bytes`.
    pub(super) fn add(&mut self, input: &CustomerInput, decision: &Decision, bytes: &Bytes) {
        if matches!(decision.cause, Cause::Link(_) | Cause::Leave(_))
            || decision.change.rewind_to.is_some()
        {
            *self = HistoryCache::default();
        }
        self.events.take_if(|events| !events.add_decision(input, decision));
        self.emails.take_if(|_| may_concern_emails(decision));
        self.decisions.take_if(|decisions| !decisions.add_proposed(bytes));
    }
}

fn may_concern_emails(decision: &Decision) -> bool {
    let mut events = decision.parts.iter().flat_map(|part| &part.events);
    matches!(&decision.cause, Cause::Signal(sent) if sent.r#type.starts_with("email."))
        || events.any(|event| {
            matches!(event.what, EventKind::Settled { outcome: ActionOutcome::Done { .. }, .. })
        })
}

/// Where to start reading if the cache began after `since`. Going back twice as far keeps the reads
/// few when inputs arrive newest first.
pub(super) fn further_back(since: Time, now: Time) -> Time {
    since.plus(Span(-now.since(since).0.max(0)))
}
