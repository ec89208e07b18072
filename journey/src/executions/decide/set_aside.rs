//! Sets aside an execution whose rules keep panicking. It is put on hold like any other, so its
//! signals, timers and messages wait until a person resumes it. Nothing here evaluates an
//! expression.

use super::{DecisionBuilder, ExecutionInput, JourneyGate, Moment};
use crate::customers::customer::Customer;
use crate::customers::plan::SIGNAL_DROPPED_REASON;
use crate::executions::event::{ActionOutcome, Event, EventKind};
use crate::executions::execution::{Execution, Status};
use crate::language::compiled::CompiledJourney;
use crate::language::place::Part;

/// Explains an incident, a hold or a refusal that a panic caused. The panic's own message could
/// contain personal data.
pub const PANIC_MESSAGE: &str = "an input could not be processed because of a bug in Sojourn; please report it with the server's log";

/// Records an incident, and holds the execution unless it has ended. Returns the events and the new
/// state.
///
/// `undecided` is an input that causes a panic even while the execution is held. It is queued or
/// recorded without evaluating the journey's rules.
pub fn hold_after_panic(
    compiled: &CompiledJourney,
    state: &Execution,
    customer: &Customer,
    undecided: Option<ExecutionInput<'_>>,
    moment: Moment,
) -> (Vec<Event>, Execution) {
    let mut deciding = DecisionBuilder::new(compiled, customer, state.clone(), moment);
    deciding.raise_incident(Part::Whole.place_in(&*state.visit.stage), PANIC_MESSAGE.to_owned());
    if state.status == Status::Active {
        deciding.emit(EventKind::Held {
            actor: "sojourn".to_owned(),
            reason: PANIC_MESSAGE.to_owned(),
        });
    }
    if let Some(input) = undecided {
        deciding.preserve_unprocessed_input(&input);
    }
    (deciding.events, deciding.state)
}

impl DecisionBuilder<'_> {
    fn preserve_unprocessed_input(&mut self, input: &ExecutionInput<'_>) {
        match *input {
            ExecutionInput::Signal(signal) if !self.state.is_ended() => {
                if self.gate == JourneyGate::Dropped {
                    self.emit(EventKind::Refused {
                        kind: signal.kind.clone(),
                        reason: SIGNAL_DROPPED_REASON.into(),
                    });
                } else if !self.refuse_if_before_start(signal) {
                    self.enqueue(signal);
                }
            }
            ExecutionInput::Timer { visit, place, round } => self.handle_timer(visit, place, round),
            // Fail the action, or it would stay pending and be sent again and again.
            ExecutionInput::ActionResult { action, attempt, .. }
                if self.state.owed.iter().any(|owed| owed.number == action) =>
            {
                let error = format!("the action may have succeeded, but {PANIC_MESSAGE}");
                let outcome = ActionOutcome::Failed { error };
                self.emit(EventKind::Settled { action, attempt, outcome });
            }
            // Other inputs need no record: resuming evaluates the conditions again and releases
            // whatever is queued.
            _ => {}
        }
    }
}
