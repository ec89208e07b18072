//! Decides whether a retention period may erase a customer. The dry run, the search and the erasing
//! decision all use this.

use crate::catalog::View;
use crate::record_id::RecordId;
use crate::shard::replica::customer::CustomerState;
use sojourn_journey::customers::audience::Audiences;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::execution::Status;

/// Why a customer is kept, however long they have been inactive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exemption {
    /// An execution is active, held or quarantined, or still has an action to run.
    InJourney,
    /// A date is scheduled to enter the customer into a journey, or journeys have not been told of
    /// a change in their audiences yet.
    Awaiting,
    /// The customer is an account with members, whose activity its own record does not show.
    HasMembers,
}

/// Why a customer is exempt from erasure for inactivity, if they are.
pub fn exemption(record: &CustomerState, view: &View) -> Option<Exemption> {
    let customer = &*record.customer;
    let mut runs = customer.runs.iter();
    if !record.is_idle() || runs.any(|run| matches!(run.status, Status::Active | Status::Held)) {
        return Some(Exemption::InJourney);
    }
    // A record that is its own only member must not keep itself.
    if customer.members.listed().any(|entry| RecordId::from(entry.member) != record.id()) {
        return Some(Exemption::HasMembers);
    }

    let audiences: &Audiences = match view.workspace(&record.workspace) {
        Some(workspace) => &workspace.audiences,
        None => Audiences::none(),
    };
    let has_notice = customer.audiences.entries().iter().any(|e| e.has_pending_notice());
    (has_notice || audiences.has_armed_date(customer)).then_some(Exemption::Awaiting)
}

/// Since when a customer has been inactive; `None` if they are exempt or the record is not a
/// customer.
///
/// A merged record is judged by the customer that it was merged into, whose activity includes the
/// merge and every later signal.
pub fn inactive_since(record: &CustomerState, view: &View) -> Option<Time> {
    let is_customer = !record.is_tombstone() && record.pointer().is_none();
    (is_customer && exemption(record, view).is_none()).then(|| record.last_activity())
}
