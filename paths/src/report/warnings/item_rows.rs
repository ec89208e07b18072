//! Warns if events that are counted as orders seem to be their items, as after importing a file
//! with a row for each item.

use super::{CheckResult, Warning};
use crate::report::counts::key_by_activity_name;
use crate::report::merge::merge_fields;
use crate::report::{QueryScope, named_activity_mask};

/// Every time zone's midnight is a multiple of this, so such a time may stand for a whole day.
const QUARTER_HOUR_MICROS: i64 = 900_000_000;
/// The percentage of events that must repeat a time. Hardly anyone orders twice in one second, but
/// some do in one day.
const MIN_REPEATED_PERCENT: u64 = 1;
const MIN_REPEATED_PERCENT_OF_DATES: u64 = 10;

/// The events of one activity.
#[derive(Clone, Copy, Default)]
struct RepeatedTimes {
    events: u64,
    /// The events that have the customer and time of an earlier one.
    repeated: u64,
    /// Those among them whose time is more than a date.
    repeated_precisely: u64,
}
merge_fields!(RepeatedTimes { events, repeated, repeated_precisely });

impl RepeatedTimes {
    fn looks_like_items(self) -> bool {
        self.repeated > 1
            && (self.repeated_precisely * 100 >= self.events * MIN_REPEATED_PERCENT
                || self.repeated * 100 >= self.events * MIN_REPEATED_PERCENT_OF_DATES)
    }
}

/// Checks the events in the query's period. `scope` is unfiltered.
pub(super) fn warnings(scope: QueryScope<'_>) -> CheckResult {
    if scope.query.counted_as_orders.is_empty() {
        return Ok(Vec::new());
    }

    let by_activity = scope
        .fold("item rows", || key_by_activity_name(scope.log, count_repeated_times(scope), Some))?;
    let suspects = by_activity.into_iter().filter(|(_, times)| times.looks_like_items());
    let warnings = suspects.map(|(activity, RepeatedTimes { events, repeated, .. })| {
        let message = format!(
            "{repeated} of {events} {activity:?} events have the same customer and time as another, so they may be the \
             items of one order, but each counts as an order here; import the file again under a new signal type, with \
             its rows gathered into orders"
        );
        Warning::new("item_rows", message).with_subject(&activity, false)
    });
    Ok(warnings.collect())
}

fn count_repeated_times(scope: QueryScope<'_>) -> Vec<RepeatedTimes> {
    let QueryScope { log, query, .. } = scope;
    let is_order = named_activity_mask(log, &query.counted_as_orders);
    let credited = query.pivot.as_ref().and_then(|pivot| Some(pivot.after.as_ref()?.at));
    let periods = [query.when, query.during, credited.unwrap_or_default()]
        .map(|span| span.to_micros_range(&query.zone()));

    let mut counts = vec![RepeatedTimes::default(); log.names().len()];
    // The orders of the current case that have the same time as its latest.
    let mut simultaneous: Vec<u32> = Vec::new();
    log.for_each_case(|case| {
        let mut latest = None;
        for (&activity, &time) in case.activities.iter().zip(case.times) {
            if !is_order[activity as usize] || !periods.iter().all(|range| range.contains(&time)) {
                continue;
            }
            if latest.replace(time) != Some(time) {
                simultaneous.clear();
            }

            let counts = &mut counts[activity as usize];
            counts.events += 1;
            if simultaneous.contains(&activity) {
                counts.repeated += 1;
                counts.repeated_precisely += u64::from(time % QUARTER_HOUR_MICROS != 0);
            } else {
                simultaneous.push(activity);
            }
        }
    });
    counts
}
