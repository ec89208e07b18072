//! **A held execution does not move,** except by an operator's override. Its timers do not fire,
//! and its signals are queued until it is resumed. Holds and resumes alternate. Queued signals must
//! be processed after a resume, but their order is not checked.

use crate::simulation::shards::books::{Customer, FinalHistories, ObservedEvent, TimeBounds};
use std::collections::BTreeMap;

/// How long a signal may stay queued after the faults before it counts as lost, in microseconds.
const MAX_QUEUED_MICROS: i64 = 12_000_000;

/// The hold state of one execution.
#[derive(Default)]
struct HoldState {
    held: bool,
    waiting: u64,
    /// When the execution was last resumed, by the owner's clock.
    resumed: i64,
}

fn replay_holds(customer: &Customer) -> (BTreeMap<u32, HoldState>, Vec<String>) {
    let mut runs: BTreeMap<u32, HoldState> = BTreeMap::new();
    let mut wrong = Vec::new();
    for line in &customer.lines {
        for event in &line.events {
            let run = runs.entry(event.run).or_default();
            let bad = match &event.what {
                ObservedEvent::Held => {
                    std::mem::replace(&mut run.held, true).then_some("held again")
                }
                ObservedEvent::Resumed => {
                    run.resumed = line.at;
                    let held = std::mem::replace(&mut run.held, false);
                    (!held).then_some("resumed, not being held")
                }
                ObservedEvent::Waits => {
                    run.waiting += 1;
                    None
                }
                ObservedEvent::Taken if run.held => Some("given a signal that waits"),
                ObservedEvent::Taken if run.waiting == 0 => {
                    Some("given a signal that does not wait")
                }
                ObservedEvent::Taken => {
                    run.waiting -= 1;
                    None
                }
                ObservedEvent::Moved { by_hand: false, .. } if run.held => Some("moved"),
                ObservedEvent::Heard if run.held => Some("given a signal"),
                ObservedEvent::Fired(_) if run.held => Some("moved on by a timer"),
                ObservedEvent::Ended { .. } => {
                    *run = HoldState::default();
                    None
                }
                _ => None,
            };

            if let Some(bad) = bad {
                wrong.push(format!(
                    "run {} was {bad} at entry {}{}",
                    event.run,
                    line.index,
                    if run.held { ", while it was held" } else { "" }
                ));
            }
        }
    }
    (runs, wrong)
}

pub fn check(finals: &FinalHistories) -> Vec<String> {
    let mut broken = Vec::new();
    for (group, customers) in finals {
        for (who, customer) in customers {
            for wrong in replay_holds(customer).1 {
                broken.push(format!("holds: customer {who} of {group}: {wrong}"));
            }
        }
    }
    broken
}

/// Reports signals that are still queued over `ago` microseconds after a resume.
pub fn still_queued_signals(finals: &FinalHistories, bounds: &TimeBounds, ago: i64) -> Vec<String> {
    let mut left = Vec::new();
    for (group, customers) in finals {
        for (who, customer) in customers {
            for (number, run) in replay_holds(customer).0 {
                let late = run.resumed + ago + bounds.skew < bounds.end.1;
                if !run.held && run.waiting > 0 && late {
                    left.push(format!(
                        "holds: {} signals wait in run {number} of customer {who} of {group}, resumed at {}",
                        run.waiting, run.resumed
                    ));
                }
            }
        }
    }
    left
}

/// Reports signals that are still queued long after the faults, although their execution is not
/// held.
pub fn lost_signals(finals: &FinalHistories, bounds: &TimeBounds) -> Vec<String> {
    let calm = i64::try_from(bounds.end.0.saturating_sub(bounds.calm)).unwrap_or(0);
    if calm < MAX_QUEUED_MICROS {
        return Vec::new();
    }
    still_queued_signals(finals, bounds, MAX_QUEUED_MICROS)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariants::simulation::testing::{event, finals, line};

    fn history_with(events: &[ObservedEvent]) -> FinalHistories {
        let mut line = line(1, "a", None);
        line.events =
            (1..).zip(events).map(|(number, what)| event(1, number, what.clone())).collect();
        finals([line])
    }

    fn moved(by_hand: bool) -> ObservedEvent {
        ObservedEvent::Moved { run: 1, visit: 2, by_hand }
    }

    #[test]
    fn detects_progress_during_a_hold() {
        use ObservedEvent::{Heard, Held, Resumed, Taken, Waits};
        let fired = || ObservedEvent::Fired((1, 1, "stage/open/transition/2".to_owned(), 1));
        for (what, events, broken) in [
            ("in order", vec![Held, Waits, Resumed, Taken], 0),
            ("an override", vec![Held, moved(true), Resumed], 0),
            ("a move", vec![Held, moved(false), Resumed], 1),
            ("a move, later", vec![Held, Resumed, moved(false)], 0),
            ("a timer", vec![Held, fired()], 1),
            ("a signal", vec![Heard, Held, Heard], 1),
            ("taken too early", vec![Held, Waits, Taken], 1),
            ("taken twice", vec![Held, Waits, Resumed, Taken, Taken], 1),
            ("held twice", vec![Held, Held], 1),
            ("let go of, not held", vec![Resumed], 1),
            ("ended while it was held", vec![Held, Waits, ObservedEvent::Ended { run: 1 }], 0),
        ] {
            let found = check(&history_with(&events));
            assert_eq!(found.len(), broken, "{what}: {found:?}");
        }
    }

    #[test]
    fn detects_signals_that_stay_queued_after_a_resume() {
        use ObservedEvent::{Held, Resumed, Taken, Waits};
        let bounds = TimeBounds { end: (20_000_000, 20_000_000), calm: 0, skew: 0 };
        for (events, found) in [
            (vec![Held, Waits], 0),
            (vec![Held, Waits, Resumed], 1),
            (vec![Held, Waits, Resumed, Taken], 0),
        ] {
            assert_eq!(lost_signals(&history_with(&events), &bounds).len(), found, "{events:?}");
        }
    }
}
