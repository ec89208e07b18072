//! **Timers are neither lost nor early.** A timer fires once, and not before it is due by the
//! owner's clock or in true time. Unless its visit ends, it must fire even if the owner changes. A
//! hold defers it until the resume.

use crate::simulation::shards::books::{
    Customer, FinalHistories, ObservedEvent, TimeBounds, TimerId,
};
use crate::simulation::shards::replica::EPOCH;
use std::collections::{BTreeMap, BTreeSet};

/// How late a timer may be after the end of the faults, in microseconds, before it counts as lost.
const MAX_LATENESS_MICROS: i64 = 12_000_000;

/// The timers that fired early, twice, or without having been armed.
pub fn check(finals: &FinalHistories, bounds: &TimeBounds) -> Vec<String> {
    let mut broken = Vec::new();
    for (group, customers) in finals {
        for (who, customer) in customers {
            let mut armed: BTreeMap<&TimerId, i64> = BTreeMap::new();
            for line in &customer.lines {
                for event in &line.events {
                    let timer = match &event.what {
                        ObservedEvent::Armed(timer, due) => {
                            armed.insert(timer, *due);
                            continue;
                        }
                        ObservedEvent::Fired(timer) => timer,
                        _ => continue,
                    };

                    let what = format!("timers: {timer:?} of customer {who} of {group}");
                    let Some(due) = armed.remove(timer) else {
                        broken.push(format!(
                            "{what} fired at entry {} and was not armed",
                            line.index
                        ));
                        continue;
                    };
                    let true_time = EPOCH + i64::try_from(line.applied).unwrap_or(i64::MAX / 2);
                    if line.at < due || true_time + bounds.skew < due {
                        broken.push(format!(
                            "{what} was due at {due}, and fired at {} by the owner's clock, {true_time} by the right one",
                            line.at
                        ));
                    }
                }
            }
        }
    }
    broken
}

/// Reports the timers that are overdue by more than `ago` microseconds.
pub fn overdue_timers(finals: &FinalHistories, bounds: &TimeBounds, ago: i64) -> Vec<String> {
    let mut left = Vec::new();
    for (group, customers) in finals {
        for (who, customer) in customers {
            for (timer, due) in armed_timers(customer) {
                if due + ago + bounds.skew < bounds.end.1 {
                    let late = (bounds.end.1 - due) / 1_000;
                    left.push(format!(
                        "timers: {timer:?} of customer {who} of {group} was due {late} ms ago"
                    ));
                }
            }
        }
    }
    left
}

/// Reports the timers that are still overdue long after the faults.
pub fn lost_timers(finals: &FinalHistories, bounds: &TimeBounds) -> Vec<String> {
    let calm = i64::try_from(bounds.end.0.saturating_sub(bounds.calm)).unwrap_or(0);
    if calm < MAX_LATENESS_MICROS {
        return Vec::new();
    }
    overdue_timers(finals, bounds, MAX_LATENESS_MICROS)
}

/// The timers that are still armed at the end, except in held executions. A new visit cancels the
/// previous visit's timers, and the end of an execution cancels all. A timer that expires during a
/// hold is due at the resume.
fn armed_timers(customer: &Customer) -> BTreeMap<TimerId, i64> {
    let mut standing: BTreeMap<TimerId, i64> = BTreeMap::new();
    let mut held = BTreeSet::new();
    let events = customer
        .lines
        .iter()
        .flat_map(|line| line.events.iter().map(move |event| (line.at, event)));
    for (at, event) in events {
        match &event.what {
            ObservedEvent::Held => drop(held.insert(event.run)),
            ObservedEvent::Resumed => {
                held.remove(&event.run);
                for ((run, ..), due) in &mut standing {
                    if *run == event.run {
                        *due = at.max(*due);
                    }
                }
            }
            ObservedEvent::Armed(timer, due) => drop(standing.insert(timer.clone(), *due)),
            ObservedEvent::Fired(timer) => drop(standing.remove(timer)),
            ObservedEvent::Moved { run, visit, .. } => {
                standing.retain(|(of, at, ..), _| of != run || *at == 0 || at == visit);
            }
            ObservedEvent::Ended { run } => standing.retain(|(of, ..), _| of != run),
            ObservedEvent::Owed(_)
            | ObservedEvent::Settled(..)
            | ObservedEvent::Started { .. }
            | ObservedEvent::Waits
            | ObservedEvent::Taken
            | ObservedEvent::Heard
            | ObservedEvent::Other => {}
        }
    }

    standing.retain(|(run, ..), _| !held.contains(run));
    standing
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariants::simulation::testing::{event, finals, line};
    use crate::simulation::shards::books::ObservedDecision;

    fn timer(visit: u32) -> TimerId {
        (1, visit, "stage/open/transition/1".to_owned(), 1)
    }

    /// An event that is decided and applied `after` microseconds into the simulation.
    fn decision_at(after: u64, number: u64, what: ObservedEvent) -> ObservedDecision {
        let previous = (number > 1).then(|| (number - 1).to_string());
        let mut line = line(number, &number.to_string(), previous.as_deref());
        line.at = EPOCH + after.cast_signed();
        line.applied = after;
        line.events = vec![event(1, number, what)];
        line
    }

    fn moved(run: u32) -> ObservedEvent {
        ObservedEvent::Moved { run, visit: 2, by_hand: false }
    }

    fn bounds(end: u64) -> TimeBounds {
        TimeBounds { end: (end, EPOCH + end.cast_signed()), calm: 0, skew: 0 }
    }

    #[test]
    fn detects_early_repeated_and_unarmed_timers() {
        let armed = || decision_at(0, 1, ObservedEvent::Armed(timer(1), EPOCH + 100));
        for (what, lines, broken) in [
            ("in time", vec![armed(), decision_at(100, 2, ObservedEvent::Fired(timer(1)))], 0),
            ("early", vec![armed(), decision_at(99, 2, ObservedEvent::Fired(timer(1)))], 1),
            (
                "twice",
                vec![
                    armed(),
                    decision_at(100, 2, ObservedEvent::Fired(timer(1))),
                    decision_at(101, 3, ObservedEvent::Fired(timer(1))),
                ],
                1,
            ),
            ("another", vec![armed(), decision_at(100, 2, ObservedEvent::Fired(timer(2)))], 1),
        ] {
            let found = check(&finals(lines), &bounds(200));
            assert_eq!(found.len(), broken, "{what}: {found:?}");
        }
    }

    #[test]
    fn detects_lost_timers() {
        let armed = || decision_at(0, 1, ObservedEvent::Armed(timer(1), EPOCH + 100));
        for (what, then, broken) in [
            ("not fired", ObservedEvent::Other, 1),
            ("fired", ObservedEvent::Fired(timer(1)), 0),
            ("another visit", moved(1), 0),
            ("another run", moved(2), 1),
            ("held", ObservedEvent::Held, 0),
            ("ended", ObservedEvent::Ended { run: 1 }, 0),
        ] {
            let there = finals([armed(), decision_at(150, 2, then)]);
            assert_eq!(lost_timers(&there, &bounds(20_000_000)).len(), broken, "{what}");
            assert!(lost_timers(&there, &bounds(1_000)).is_empty(), "{what}, too soon");
        }
        // After a hold, lateness counts from the resume.
        let there = finals([
            armed(),
            decision_at(50, 2, ObservedEvent::Held),
            decision_at(19_000_000, 3, ObservedEvent::Resumed),
        ]);
        for (end, broken) in [(20_000_000, 0), (40_000_000, 1)] {
            assert_eq!(lost_timers(&there, &bounds(end)).len(), broken, "{end}");
        }
    }
}
