//! **Applied at most once.** No signal or timer occurs twice in a customer's timeline, however
//! often clients resend. Each execution's events are numbered consecutively.

use crate::history::{FinalState, History};
use crate::invariants::once::check_applied_once;

pub fn check(history: &History, finals: &FinalState) -> Vec<String> {
    let each = finals.timelines.iter().filter_map(|(customer, entries)| {
        let found = check_applied_once(&history.name(*customer), entries);
        found.err().map(|error| format!("at most once: {error:#}"))
    });
    each.collect()
}

#[cfg(test)]
mod tests {
    use super::super::made::*;
    use super::*;

    #[test]
    fn detects_repeated_signals_and_missing_events() {
        let history = history(Vec::new());
        assert_eq!(check(&history, &finals(&["a", "b"])), Vec::<String>::new());
        assert_eq!(check(&history, &finals(&["a", "b", "a"])).len(), 1);
        let mut gap = finals(&["a", "b", "c"]);
        gap.timelines.values_mut().for_each(|t| {
            t.remove(1);
        });
        assert_eq!(check(&history, &gap).len(), 1);
    }
}
