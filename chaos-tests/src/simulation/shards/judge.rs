//! Runs the checkers in [`crate::invariants::simulation`] that apply to shards.

use super::books::{FinalHistories, ObservedEvent, ShardObservations, TimeBounds};
use crate::invariants::simulation as promises;

/// Returns the violations. `complete` says that the shards finished all their pending work.
pub fn find_violations(
    books: &ShardObservations,
    finals: &FinalHistories,
    bounds: &TimeBounds,
    complete: bool,
) -> Vec<String> {
    let calls = books.calls();
    let sent = books.endpoint_requests();
    let mut broken = Vec::new();
    broken.extend(promises::one_chain::check(finals));
    broken.extend(promises::decided_once::check(finals));
    broken.extend(promises::true_receipts::check(&calls, finals));
    broken.extend(promises::customers_seen::check(&calls, finals));
    broken.extend(promises::one_catalog::check(finals));
    broken.extend(promises::holds::check(finals));
    broken.extend(promises::timers::check(finals, bounds));
    broken.extend(promises::effects::check(&sent, finals));
    if !complete {
        broken.extend(promises::timers::lost_timers(finals, bounds));
        broken.extend(promises::holds::lost_signals(finals, bounds));
        broken.extend(promises::effects::lost_actions(finals, bounds));
    }
    broken
}

/// How many timers fired, and how many actions were settled.
pub fn count_fired_and_settled(finals: &FinalHistories) -> (u64, u64) {
    let mut fired = 0;
    let mut settled = 0;
    let customers = finals.values().flat_map(|all| all.values());
    for event in customers.flat_map(|c| c.lines.iter().flat_map(|line| &line.events)) {
        fired += u64::from(matches!(event.what, ObservedEvent::Fired(_)));
        settled += u64::from(matches!(event.what, ObservedEvent::Settled(..)));
    }
    (fired, settled)
}

/// Lists the timers, queued signals and actions that are overdue.
pub fn overdue_work(finals: &FinalHistories, bounds: &TimeBounds) -> Vec<String> {
    let mut left = promises::timers::overdue_timers(finals, bounds, 1_500_000);
    left.extend(promises::holds::still_queued_signals(finals, bounds, 1_500_000));
    left.extend(promises::effects::unsettled_actions(finals, bounds, 3_000_000));
    left
}
