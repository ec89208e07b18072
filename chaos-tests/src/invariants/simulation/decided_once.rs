//! **A signal is decided once.** At most one decision has its ID, however often and wherever it is
//! sent, across restarts and replica moves.

use crate::simulation::shards::books::FinalHistories;
use std::collections::BTreeMap;

pub fn check(finals: &FinalHistories) -> Vec<String> {
    let mut broken = Vec::new();
    for (group, customers) in finals {
        for (who, customer) in customers {
            let mut seen: BTreeMap<u64, u64> = BTreeMap::new();
            for line in &customer.lines {
                let Some(signal) = line.input else { continue };
                if let Some(first) = seen.insert(signal, line.index) {
                    broken.push(format!(
                        "decided once: input {signal} of customer {who} of {group} was decided at entry {first} and again at \
                         entry {}",
                        line.index
                    ));
                }
            }
        }
    }
    broken
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariants::simulation::testing::{caused_by_signal, finals, line};

    #[test]
    fn detects_a_signal_that_was_decided_twice() {
        let lines = [
            caused_by_signal(line(1, "a", None), 7),
            line(2, "b", Some("a")),
            caused_by_signal(line(3, "c", Some("b")), 8),
        ];
        assert!(check(&finals(lines.clone())).is_empty());
        let again = caused_by_signal(line(4, "d", Some("c")), 7);
        let found = check(&finals(lines.into_iter().chain([again])));
        assert_eq!(found.len(), 1, "{found:?}");
    }
}
