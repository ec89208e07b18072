//! Compiles the trigger `idle`.

use super::JourneyCompiler;
use crate::language::compiled::{CompiledJourney, Trigger};
use crate::language::definition::{self, Several, SignalType};
use crate::language::wait::WaitKind;
use crate::problem::Code;

impl JourneyCompiler<'_> {
    pub(super) fn compile_idle_trigger(
        &mut self,
        way: &definition::Transition,
        types: &Several<SignalType>,
    ) -> Option<Trigger> {
        let kinds = self.listen_to_types(&types.0);
        self.check_distinct(&types.0, "idle");
        if kinds.is_empty() {
            let message = "`idle` needs at least one signal type";
            self.problems.with_code(Code::NeedsSignal).error(&way.place, message);
            return None;
        }

        let Some(written) = &way.period else {
            // A `for` that could not be read has been reported already.
            if !self.problems.has_problem_under(&way.place.path) {
                self.problems.with_code(Code::MissingKey("for")).error_with_help(
                    &way.place,
                    "`idle` needs `for`: how long the customer must be inactive",
                    "add a duration, such as `for: 14d`",
                );
            }
            return None;
        };
        let period = self.compile_wait(written)?;

        let is_duration = match &period.kind {
            WaitKind::Exact(span) | WaitKind::Business { span, .. } => span.0 > 0,
            WaitKind::Calendar { span, .. } => !span.is_zero(),
            WaitKind::Point(_) | WaitKind::Date { .. } | WaitKind::Field { .. } => false,
        };
        if !is_duration {
            self.problems.error_with_help(
                written.place(),
                "`for` must be a duration longer than zero, because each signal restarts it",
                "to wait until a date, use `absent` with `within`",
            );
            return None;
        }

        Some(Trigger::Idle { kinds, period })
    }
}

/// Makes customer records track the times of the signal types in `idle` triggers. A signal then
/// counts as activity even if it never reaches the execution, for example because its queue is
/// full.
pub(super) fn track_idle_signal_types(compiled: &mut CompiledJourney) {
    let ways = compiled.stages.iter().flat_map(|stage| &stage.transitions);
    for (kinds, _) in ways.filter_map(|way| way.idle()) {
        compiled.happened.extend(kinds.iter().cloned());
    }
}
