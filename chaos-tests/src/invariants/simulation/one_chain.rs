//! **A decision is applied to exactly the state on which it was made.** Each of a customer's
//! decisions names its predecessor, and an execution's events are numbered consecutively.

use crate::simulation::shards::books::FinalHistories;
use std::collections::BTreeMap;

/// Reports decisions with the wrong predecessor, and events that are out of sequence.
pub fn check(finals: &FinalHistories) -> Vec<String> {
    let mut broken = Vec::new();
    for (group, customers) in finals {
        for (who, customer) in customers {
            let mut last: Option<&str> = None;
            let mut numbers: BTreeMap<u32, u64> = BTreeMap::new();
            for line in &customer.lines {
                if line.previous.as_deref() != last {
                    broken.push(format!(
                        "one chain: decision {} of customer {who} of {group} at entry {} was made behind {:?} and follows \
                         {last:?}",
                        line.decision, line.index, line.previous
                    ));
                }
                last = Some(&line.decision);
                for event in &line.events {
                    let before = numbers.insert(event.run, event.number);
                    if before.is_some_and(|before| before + 1 != event.number) {
                        broken.push(format!(
                            "one chain: event {} of run {} of customer {who} of {group} at entry {} follows event {before:?}",
                            event.number, event.run, line.index
                        ));
                    }
                }
            }
        }
    }
    broken
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariants::simulation::testing::{event, finals, line};
    use crate::simulation::shards::books::ObservedEvent;

    #[test]
    fn detects_a_wrong_predecessor() {
        let first = line(1, "a", None);
        let second = line(2, "b", Some("a"));
        assert!(check(&finals([first.clone(), second.clone()])).is_empty());
        let other = line(2, "c", Some("a"));
        let found = check(&finals([first, second, other]));
        assert_eq!(found.len(), 1, "{found:?}");
    }

    #[test]
    fn detects_a_gap_in_event_numbers() {
        for (number, broken) in [(3, 0), (2, 1), (4, 1)] {
            let mut first = line(1, "a", None);
            first.events =
                vec![event(1, 1, ObservedEvent::Other), event(1, 2, ObservedEvent::Other)];
            let mut second = line(2, "b", Some("a"));
            second.events = vec![event(1, number, ObservedEvent::Other)];
            let found = check(&finals([first, second]));
            assert_eq!(found.len(), broken, "{number}: {found:?}");
        }
    }
}
