//! Finds each customer's earliest event of each activity, for the property `first_time`.

use super::totals::CustomerNumbering;
use crate::log::{EXPIRED_HISTORY_PROPERTY, Log};
use crate::property::FIRST_TIME_KEY;
use crate::query::Query;

/// The earliest event of an activity among the paths of one customer that have been seen.
#[derive(Clone, Copy, Default)]
struct EarliestEvent {
    /// Customers are numbered from 1.
    customer: u32,
    time: i64,
    /// Its position among all events of the log.
    position: usize,
}

/// Returns the log with the property `first_time`, if the query uses it. Apply it before any
/// period or filter, which would make later events look like first ones.
pub(crate) fn with_first_time_flags_if_needed(log: &Log, query: &Query) -> Option<Log> {
    query
        .uses_first_times()
        .then(|| log.with_event_flag(FIRST_TIME_KEY, &compute_first_time_flags(log)))
}

/// For each event, whether it is a first time. Of events with the same time, the one that comes
/// first in the log is.
fn compute_first_time_flags(log: &Log) -> Vec<bool> {
    let mut is_first = Vec::with_capacity(log.event_count() as usize);
    let mut earliest_by_activity = vec![EarliestEvent::default(); log.names().len()];
    let mut customers = CustomerNumbering::default();
    log.for_each_case(|case| {
        let customer = customers.number(case);
        for (&activity, &time) in case.activities.iter().zip(case.times) {
            let earliest = &mut earliest_by_activity[activity as usize];
            let is_known = earliest.customer == customer;
            // Executions can overlap, so a later one may reach a stage sooner.
            let is_earliest = !is_known || time < earliest.time;
            if is_earliest {
                if is_known {
                    is_first[earliest.position] = false;
                }
                *earliest = EarliestEvent { customer, time, position: is_first.len() };
            }
            is_first.push(is_earliest);
        }
    });
    is_first
}

/// Counts the customers whose real first times may have expired.
pub(super) fn count_customers_with_expired_history(log: &Log) -> u64 {
    let Some(column) = log.property_column(EXPIRED_HISTORY_PROPERTY) else {
        return 0;
    };
    let mut customers = CustomerNumbering::default();
    let mut count = 0;
    log.for_each_case(|case| {
        if case.id.values[column] != 0 {
            count = customers.number(case);
        }
    });
    count.into()
}
