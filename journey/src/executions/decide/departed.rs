//! Takes the `leaves` exit of a customer who has [left an audience quietly](crate::audience::Departure), without any actions.

use super::DecisionBuilder;
use crate::audience::{Departure, DepartureKind};
use crate::event::EventKind;
use crate::execution::{Execution, Status};
use crate::split::CONVERTED;

/// The point in a decision at which the execution exits. The rules run on, but their later events are dropped.
pub(super) struct QuietExit {
    state: Execution,
    events: usize,
    outcome: Option<String>,
    is_redefined: bool,
}

impl DecisionBuilder<'_> {
    /// Marks the exit if the next event would be a move or an action.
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
                // A signal that was already waiting for a hold to end comes first.
                DepartureKind::Settled => {
                    self.occurred > departure.at
                        || !self.events.iter().any(|e| e.what == EventKind::SignalTaken)
                }
                DepartureKind::Redefined => true,
            });
        }
    }

    /// Ends the execution at the marked point, or now if a departure has settled.
    pub(super) fn exit_if_departed(&mut self) {
        let marked = self.quiet_exit.take();
        let is_due = |d: &Departure| d.kind == DepartureKind::Settled && !self.must_wait();
        let Some(exit) = marked.or_else(|| self.find_exit(is_due)) else {
            return;
        };
        self.events.truncate(exit.events);
        // An edit of the audience is not the customer's doing, so the run lapses and does not convert.
        (self.state, self.by_timer) = (exit.state, exit.is_redefined);
        let outcome = exit
            .outcome
            .filter(|outcome| !exit.is_redefined || outcome != CONVERTED);
        self.cancel_tasks();
        self.end(Status::Exited, outcome, None);
    }

    fn find_exit(&self, is_due: impl Fn(&Departure) -> bool) -> Option<Box<QuietExit>> {
        let all = self.customer.audiences.record().departures.iter();
        let mut due =
            all.filter(|d| self.replay.is_none() && !self.ignores_departures && is_due(d));
        due.find_map(|departure| {
            let exit = departure.exit(self.compiled, self.customer, &self.state, self.at)?;
            Some(Box::new(QuietExit {
                state: self.state.clone(),
                events: self.events.len(),
                outcome: exit.outcome.clone(),
                is_redefined: departure.kind == DepartureKind::Redefined,
            }))
        })
    }
}
