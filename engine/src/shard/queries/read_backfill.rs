//! Reads an execution's timeline for a migration, to compute the values that the new version takes
//! from earlier signals.

use crate::convert::Unreadable;
use crate::convert::event::event_from_stored;
use crate::convert::signal::signal_from_stored;
use crate::shard::decision::Decision;
use crate::shard::queries::read::{ReadError, Replica, records_while};
use crate::shard::replica::customer::CustomerState;
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::event::Event;
use sojourn_journey::executions::migration::Backfill;
use sojourn_proto::stored::cause::Cause;
use sojourn_proto::v1;

/// Adds the decisions that are recorded under the customer's own key. This blocks while it reads
/// from disk.
///
/// # Errors
/// A record cannot be read.
pub fn from_history(
    replica: &impl Replica,
    (hash, customer): (u64, &CustomerState),
    execution: ExecutionId,
    backfill: &mut Backfill,
) -> Result<(), ReadError> {
    records_while(replica, hash, customer.first_index, |record| {
        let decision = Decision::decode(&record.bytes)?;
        if decision.workspace != customer.workspace || decision.customer != customer.customer.key {
            return Ok(true);
        }
        let mut parts = decision.parts.iter();
        if let Some(part) = parts.find(|part| decision.execution_id(part) == execution) {
            let signal = match &decision.cause {
                Cause::Signal(sent) => Some(signal_from_stored(sent.clone())?),
                _ => None,
            };
            backfill.record(signal.as_ref(), &part.events);
        }
        Ok(true)
    })
}

/// Adds an entry of the execution's timeline that was read from another record.
///
/// # Errors
/// The entry cannot be read.
pub fn from_entry(entry: v1::TimelineEntry, backfill: &mut Backfill) -> Result<(), Unreadable> {
    let at = Time(entry.at);

    let signal = match entry.cause.and_then(|cause| cause.cause) {
        Some(v1::timeline_entry::cause::Cause::Signal(sent)) => Some(signal_from_stored(sent)?),
        _ => None,
    };
    let events = entry
        .parts
        .into_iter()
        .flat_map(|part| part.events)
        .map(|event| {
            let number = event.number;
            let occurred = Time(event.occurred);
            event_from_stored(event, number, at, occurred)
        })
        .collect::<Result<Vec<Event>, _>>()?;
    backfill.record(signal.as_ref(), &events);
    Ok(())
}
