//! Finds uses of `happened` that do not do what they seem to.

use crate::language::compiled::{CompiledJourney, Trigger};
use crate::language::definition::{self, Location, Problems};
use crate::language::expr::Expression;

pub(super) fn lint(
    definition: &definition::Journey,
    compiled: &CompiledJourney,
    problems: &mut Problems,
) {
    if compiled.happened.is_empty() {
        return;
    }

    for (written, rule) in definition.entry.iter().flatten().zip(&compiled.entry) {
        let tests = [&rule.where_, &rule.when];
        check_own_trigger(&rule.on, tests, &written.place, problems);
    }
    for (written, rule) in definition.exit.iter().flatten().zip(&compiled.exit) {
        let tests = [&rule.where_, &rule.when];
        check_own_trigger(&rule.on, tests, &written.place, problems);
        if rule.on.is_empty() {
            check_expiring_condition(rule.when.as_ref(), &written.place, problems);
        }
    }
    for (written, stage) in definition.stages.iter().zip(&compiled.stages) {
        for (written, way) in written.transitions.iter().flatten().zip(&stage.transitions) {
            match &way.trigger {
                Trigger::Any(on) => {
                    check_own_trigger(on, [&way.where_, &way.when], &written.place, problems);
                }
                Trigger::Condition => {
                    check_expiring_condition(way.when.as_ref(), &written.place, problems)
                }
                _ => {}
            }
        }
    }

    for kind in compiled.happened.difference(&compiled.listens) {
        let mut named = compiled.listens.iter();
        if let Some(named) = named.find(|named| named.eq_ignore_ascii_case(kind)) {
            problems.warning(
                &definition.place,
                format!("`happened({kind})` differs only in case from the signal type `{named}`"),
                "signal types are case-sensitive",
            );
        }
    }
}

/// Warns if a rule calls `happened` on the very signal type that triggers it.
fn check_own_trigger(
    on: &[String],
    tests: [&Option<Expression>; 2],
    place: &Location,
    problems: &mut Problems,
) {
    let mut tests = tests.into_iter().flatten();
    if let [kind] = on
        && tests.any(|test| test.calls_happened_on(kind))
    {
        problems.warning(
            place,
            format!("`happened({kind})` includes the signal that triggers this rule, so it cannot tell whether there was an earlier one"),
            format!("use `earlier({kind})`, which leaves that signal out"),
        );
    }
}

/// Warns about a condition without a trigger that waits for a period to run out. No timer evaluates
/// it at that moment.
fn check_expiring_condition(when: Option<&Expression>, place: &Location, problems: &mut Problems) {
    if when.is_some_and(Expression::turns_true_with_time) {
        problems.warning(
            place,
            "this condition is not evaluated again when the period of `happened` runs out, only when new information arrives",
            "to wait until a signal has stayed away, use a transition with `idle` and `for`",
        );
    }
}
