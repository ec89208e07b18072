//! Finds uses of `signal` where there is none: in anything caused by a timer, a condition or a
//! manual operation. A use that can never work is an error, because it would never fire or would
//! raise an incident in every execution.

use super::templates;
use crate::language::compiled::{Action, CompiledJourney, FactPath, Stage, Transition, Trigger};
use crate::language::definition::{self, Location, Problems};
use crate::language::expr::Expression;
use std::collections::BTreeSet;

pub(super) fn lint(
    definition: &definition::Journey,
    compiled: &CompiledJourney,
    problems: &mut Problems,
) {
    let mut lint = SignalUseLinter { problems };
    for (written, rule) in definition.exit.iter().flatten().zip(&compiled.exit) {
        if rule.tests_every_signal() {
            lint.problems.warning(
                &written.place,
                "this exit rule has no `on`, so a signal of any type can end the execution",
                "name the signal types with `on`",
            );
        }
    }

    for (written, action) in definition.on_move.iter().flatten().zip(&compiled.on_move) {
        let mut expressions = templates(action).into_iter().flat_map(|t| t.expressions());
        if expressions.any(|e| e.never_known_without("signal")) {
            lint.problems.warning(
                &written.place,
                "the action uses `signal`, but a move by a timer or a person has none",
                "keep what is needed in a variable, and use `vars.…`",
            );
        }
    }

    for number in stages_entered_without_signal(compiled) {
        lint.check_entry_without_signal(&definition.stages[number], &compiled.stages[number]);
    }

    lint.check_escalations(definition.deadline.as_ref(), &compiled.deadlines);
    for (written, stage) in definition.stages.iter().zip(&compiled.stages) {
        lint.check_escalations(written.deadline.as_ref(), &stage.deadlines);
        let repeats = written.repeat.iter().flat_map(|several| &several.0);
        for (written, repeat) in repeats.zip(&stage.repeats) {
            lint.check_actions(&written.actions, &repeat.actions, "a repeat has no signal");
            lint.check_round_condition(written.when.as_ref(), repeat.when.as_ref(), "a repeat");
        }
        let reminders = written.remind.iter().flat_map(|several| &several.0);
        for (written, reminder) in reminders.zip(&stage.reminders) {
            lint.check_actions(&written.actions, &reminder.actions, "a reminder has no signal");
            lint.check_round_condition(written.when.as_ref(), reminder.when.as_ref(), "a reminder");
        }
        for (written, way) in written.transitions.iter().flatten().zip(&stage.transitions) {
            lint.check_transition(written, way);
            lint.check_early_arrival(written, way, stage);
        }
    }
}

/// The stages to which a timed or conditional transition leads.
fn stages_entered_without_signal(compiled: &CompiledJourney) -> BTreeSet<usize> {
    let transitions = compiled.stages.iter().flat_map(|stage| &stage.transitions);
    transitions
        .filter(|way| way.trigger.is_timed() || matches!(way.trigger, Trigger::Condition))
        .filter_map(|way| way.to)
        .collect()
}

struct SignalUseLinter<'p> {
    problems: &'p mut Problems,
}

impl SignalUseLinter<'_> {
    fn check_entry_without_signal(&mut self, written: &definition::Stage, stage: &Stage) {
        for (written, action) in written.enter.iter().flatten().zip(&stage.enter) {
            for expression in templates(action).iter().flat_map(|t| t.expressions()) {
                let warning = "the action uses `signal`, but there is none when a wait or a condition leads to this stage";
                self.report_signal_use(expression, &written.place, false, "", warning);
            }
        }
    }

    fn check_escalations(
        &mut self,
        written: Option<&definition::Several<definition::Deadline>>,
        deadlines: &[crate::language::compiled::Deadline],
    ) {
        let written = written.iter().flat_map(|several| &several.0);
        for (written, deadline) in written.zip(deadlines) {
            let actions = written.escalate.as_deref().unwrap_or_default();
            self.check_actions(actions, &deadline.escalate, "a deadline has no signal");
        }
    }

    /// Checks the `when` of a repeat or reminder.
    fn check_round_condition(
        &mut self,
        written: Option<&definition::Condition>,
        when: Option<&Expression>,
        what: &str,
    ) {
        if let Some(written) = written
            && let Some(when) = when
        {
            self.report_signal_use(
                when,
                &written.place,
                when.never_holds_without("signal"),
                &format!("{what} has no signal, so the condition is never true"),
                &format!("{what} has no signal, but the condition uses it"),
            );
        }
    }

    fn check_transition(&mut self, written: &definition::Transition, way: &Transition) {
        let why = match way.trigger {
            Trigger::Any(_) => return,
            Trigger::All { .. } | Trigger::Sequence { .. } => {
                return self.check_pattern(written, way);
            }
            Trigger::After(_) | Trigger::At(_) | Trigger::Absent { .. } | Trigger::Idle { .. } => {
                "this transition is triggered by time, so there is no `signal`"
            }
            Trigger::Condition => "no signal triggers this transition, so there is no `signal`",
            Trigger::ByHand => "this transition is manual only, so there is no `signal`",
        };

        if let Some(when) = &way.when {
            let place = written.when.as_ref().map_or(&written.place, |w| &w.place);
            self.report_signal_use(
                when,
                place,
                when.never_holds_without("signal"),
                &format!("{why} and the condition is never true"),
                &format!("{why}, but the condition uses it"),
            );
        }

        let kept = written.keep.iter().flat_map(|pairs| &pairs.0);
        for ((name, written), (_, value)) in kept.zip(&way.keep) {
            self.report_signal_use(
                value,
                &written.place,
                false,
                "",
                &format!("{why}, and `{}` may never be kept", name.text),
            );
        }
        let actions = written.actions.as_deref().unwrap_or_default();
        self.check_actions(actions, &way.actions, why);
    }

    /// Warns about a signal that may arrive before its `when` is true. With `on`, the condition is
    /// tested only when the signal arrives. If it reads a fact or result that arrives later, the
    /// signal is lost unless another transition takes it. Catching up repairs a fact that is
    /// delivered late, but not one that really occurs after the signal.
    fn check_early_arrival(
        &mut self,
        written: &definition::Transition,
        way: &Transition,
        stage: &Stage,
    ) {
        let Trigger::Any(kinds) = &way.trigger else { return };
        let Some(when) = &way.when else { return };
        if way.to.is_none() {
            return;
        }
        let takes_all = |other: &Transition| {
            let free = other.when.is_none() && other.where_.is_none();
            free && matches!(&other.trigger, Trigger::Any(all) if kinds.iter().all(|k| all.contains(k)))
        };
        // A fact that the triggering signal can set itself does not count as arriving later.
        let brings = |kind: &String, path: &FactPath| {
            let mut object: Vec<&str> = kind.split('.').collect();
            object.pop();
            let same = |(a, b): (&&str, &String)| a.eq_ignore_ascii_case(b);
            path.0.len() > object.len() && object.iter().zip(&path.0).all(same)
        };
        let elsewhere = |path: &FactPath| !kinds.iter().all(|kind| brings(kind, path));
        let may_come_later =
            when.facts_from_signals().any(elsewhere) || when.reads_builtin("action");
        if when.reads_builtin("signal")
            || !may_come_later
            || stage.transitions.iter().any(takes_all)
        {
            return;
        }
        let place = written.when.as_ref().map_or(&written.place, |w| &w.place);
        self.problems.warning(
            place,
            "this condition is evaluated only when the signal arrives, so a signal that occurs before it is true has no effect",
            "if the signal may come first, write `all` instead of `on`, because it remembers its signals",
        );
    }

    /// Checks an `all` or `sequence` transition, whose `when` may become true after its last
    /// signal, with no signal in scope.
    fn check_pattern(&mut self, written: &definition::Transition, way: &Transition) {
        let Some(when) = &way.when else { return };
        let place = written.when.as_ref().map_or(&written.place, |w| &w.place);
        if when.reads_builtin("signal") {
            self.problems.warning(
                place,
                "this condition uses `signal`, so it can be true only at the moment when one of the pattern's signals arrives",
                "test the signals with `where`, or keep what is needed in a variable and test `vars.…`",
            );
            return;
        }
        if when.reads_builtin("now") {
            self.problems.warning(
                place,
                "`now` is used in a pattern's condition, but nothing re-evaluates it as time passes",
                "use `after`, `at` or a deadline",
            );
        }

        const LATE_CONDITION_WARNING: &str = "the condition may become true after the pattern's last signal; `signal` is then the one that \
                           made it true, if any";
        let kept = written.keep.iter().flat_map(|pairs| &pairs.0);
        for ((_, written), (_, value)) in kept.zip(&way.keep) {
            self.report_signal_use(value, &written.place, false, "", LATE_CONDITION_WARNING);
        }
        let actions = written.actions.iter().flatten();
        for (written, action) in actions.zip(&way.actions) {
            for expression in templates(action).iter().flat_map(|t| t.expressions()) {
                self.report_signal_use(
                    expression,
                    &written.place,
                    false,
                    "",
                    LATE_CONDITION_WARNING,
                );
            }
        }
    }

    fn check_actions(&mut self, written: &[definition::Action], actions: &[Action], why: &str) {
        for (written, action) in written.iter().zip(actions) {
            for expression in templates(action).iter().flat_map(|t| t.expressions()) {
                self.report_signal_use(
                    expression,
                    &written.place,
                    expression.never_known_without("signal"),
                    &format!("{why}, so the action can never run"),
                    &format!("{why}, but the action uses it"),
                );
            }
        }
    }

    /// Reports a use of `signal` where none may be available: the error `never` if the expression
    /// `surely` fails without it, and otherwise the warning `perhaps`.
    fn report_signal_use(
        &mut self,
        expression: &Expression,
        place: &Location,
        surely: bool,
        never: &str,
        perhaps: &str,
    ) {
        const USE_VARIABLE_ADVICE: &str = "keep what is needed in a variable, and use `vars.…`";
        if surely {
            self.problems.error_with_help(place, never, USE_VARIABLE_ADVICE);
        } else if expression.reads_builtin("signal") {
            self.problems.warning(place, perhaps, USE_VARIABLE_ADVICE);
        }
    }
}
