//! Finds each customer's earliest event of each activity, for the properties `first_time` and
//! `earlier.ACTIVITY`.

use super::named_activity_mask;
use super::totals::CustomerNumbering;
use crate::log::{EXPIRED_HISTORY_PROPERTY, Log};
use crate::property::Property;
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

/// Returns the log with the properties `first_time` and `earlier.ACTIVITY`, if the query uses any.
/// Apply it before any period or filter, which would make later events look like first ones.
pub(crate) fn with_first_time_flags_if_needed(log: &Log, query: &Query) -> Option<Log> {
    let mut flagged: Option<Log> = None;
    for property in query.properties() {
        let flags = match &property {
            Property::FirstTime => compute_first_time_flags(log),
            Property::Earlier(activity) => compute_earlier_event_flags(log, activity),
            _ => continue,
        };
        flagged = Some(flagged.as_ref().unwrap_or(log).with_event_flag(&property.key(), &flags));
    }
    flagged
}

/// For each event, whether its customer had the activity before it. An event with the same time
/// does not count, because a file with only dates does not say which came first.
fn compute_earlier_event_flags(log: &Log, activity: &str) -> Vec<bool> {
    let is_wanted = named_activity_mask(log, &[activity.to_owned()]);
    // A customer's paths can overlap, so all of them are read first. Customers are numbered from 1.
    let mut earliest_by_customer = vec![i64::MAX; log.case_count() + 1];
    let mut customers = CustomerNumbering::default();
    log.for_each_case(|case| {
        let earliest = &mut earliest_by_customer[customers.number(case) as usize];
        for (&activity, &time) in case.activities.iter().zip(case.times) {
            if is_wanted[activity as usize] {
                *earliest = time.min(*earliest);
            }
        }
    });

    let mut flags = Vec::with_capacity(log.event_count() as usize);
    let mut customers = CustomerNumbering::default();
    log.for_each_case(|case| {
        let earliest = earliest_by_customer[customers.number(case) as usize];
        flags.extend(case.times.iter().map(|time| earliest < *time));
    });
    flags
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
