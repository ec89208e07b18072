//! The invariants of a chaos run. Each checker is a pure function that compares the clients'
//! [`crate::history`] with the final state.

pub mod at_most_once;
pub mod effects;
pub mod linearizable;
pub mod never_lost;
pub mod one_owner;
pub mod receipts;
pub mod timers;
pub mod unknown_is_not_failed;
pub mod works_again;

#[cfg(test)]
mod made;

use crate::history::{FinalState, History};

/// The result of checking one invariant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvariantResult {
    /// The invariant's short name.
    pub invariant: &'static str,
    /// A summary of the data that was checked.
    pub coverage: String,
    /// The violations.
    pub broken: Vec<String>,
}

/// Checks all safety invariants of the clients' history.
pub fn check_all(history: &History, finals: &FinalState) -> Vec<InvariantResult> {
    let executions =
        || -> usize { finals.timelines.keys().map(|c| finals.executions(*c).len()).sum() };
    let records: usize = finals.timelines.values().map(Vec::len).sum();
    let acknowledged = history.attempts.iter().filter(|a| a.answer.stored_receipt().is_some());
    let answered = acknowledged.count();
    let looks = history.reads.iter().filter(|l| l.saw.is_ok()).count();

    vec![
        InvariantResult {
            invariant: "acknowledged is never lost, and stays in order",
            coverage: format!("{answered} receipts, {records} records"),
            broken: never_lost::check(history, finals),
        },
        InvariantResult {
            invariant: "applied at most once",
            coverage: format!("{records} records"),
            broken: at_most_once::check(history, finals),
        },
        InvariantResult {
            invariant: "unknown is never called failed",
            coverage: format!("{} answers, {records} records", history.attempts.len()),
            broken: unknown_is_not_failed::check(history, finals),
        },
        InvariantResult {
            invariant: "reads are linearizable",
            coverage: format!("{looks} reads, {answered} receipts"),
            broken: linearizable::check(history, finals),
        },
        InvariantResult {
            invariant: "receipts tell the truth",
            coverage: format!("{answered} receipts"),
            broken: receipts::check(history, finals),
        },
        InvariantResult {
            invariant: "effects owed are effects settled",
            coverage: format!("{} executions, {} webhooks", executions(), finals.got.len()),
            broken: effects::check(history, finals),
        },
        InvariantResult {
            invariant: "timers are neither lost nor early",
            coverage: format!(
                "{} executions, {} timers",
                executions(),
                timers::count_fired(finals)
            ),
            broken: timers::check(history, finals),
        },
    ]
}
