//! Applies `exit: leaves`, without running any actions, when a customer has [left an audience
//! without a notice](crate::customers::audience::Departure).

use super::DecisionBuilder;
use crate::customers::audience::{Departure, DepartureKind};
use crate::executions::event::EventKind;
use crate::executions::execution::{Execution, Status};
use crate::executions::split::CONVERTED_OUTCOME;

/// A snapshot of the decision at the point where the execution must exit. Evaluation continues, but
/// is rolled back to here at the end.
pub(super) struct QuietExit {
    state: Execution,
    events: usize,
    outcome: Option<String>,
    is_redefined: bool,
}

impl DecisionBuilder<'_> {
    /// Takes a [`QuietExit`] snapshot if the execution is about to move or act, but its customer
    /// has left the audience.
    pub(super) fn check_departures(&mut self, next: &EventKind) {
        let acts = matches!(
            next,
            EventKind::Moved { .. }
                | EventKind::Acted { .. }
                | EventKind::Action(_)
                | EventKind::Unrendered { .. }
        );
        if acts && self.quiet_exit.is_none() {
            self.quiet_exit = self.find_exit(|departure| match departure.kind {
                DepartureKind::Settling => false,
                // A signal that was queued during a hold, before the customer left, still takes
                // effect.
                DepartureKind::Settled => {
                    self.occurred > departure.at
                        || !self.events.iter().any(|e| e.what == EventKind::SignalTaken)
                }
                DepartureKind::Redefined => true,
            });
        }
    }

    /// Rolls back to the [`QuietExit`] snapshot and ends the execution. Without a snapshot, ends it
    /// only if a departure's `settle` period has passed.
    pub(super) fn exit_if_departed(&mut self) {
        let marked = self.quiet_exit.take();
        let is_due = |d: &Departure| d.kind == DepartureKind::Settled && !self.must_queue_input();
        let Some(exit) = marked.or_else(|| self.find_exit(is_due)) else {
            return;
        };
        self.events.truncate(exit.events);
        // If an edit to the audience removed the customer, the run counts as timed out, and never
        // as a conversion.
        self.state = exit.state;
        self.by_timer = exit.is_redefined;
        let outcome =
            exit.outcome.filter(|outcome| !exit.is_redefined || outcome != CONVERTED_OUTCOME);
        self.cancel_tasks();
        self.end(Status::Exited, outcome, None);
    }

    fn find_exit(&self, is_due: impl Fn(&Departure) -> bool) -> Option<Box<QuietExit>> {
        self.customer
            .audiences
            .record()
            .departures
            .iter()
            .filter(|d| self.replay.is_none() && !self.ignores_departures && is_due(d))
            .find_map(|departure| {
                let exit =
                    departure.exit_rule(self.compiled, self.customer, &self.state, self.at)?;
                Some(Box::new(QuietExit {
                    state: self.state.clone(),
                    events: self.events.len(),
                    outcome: exit.outcome.clone(),
                    is_redefined: departure.kind == DepartureKind::Redefined,
                }))
            })
    }
}
