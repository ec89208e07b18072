//! Finds conditions that wait for `in_audience` to change. Joining or leaving an audience does not
//! re-evaluate them.

use crate::language::compiled::{CompiledJourney, Trigger};
use crate::language::definition::{self, Problems};
use crate::language::expr::Expression;

const NOT_REEVALUATED_WARNING: &str =
    "this condition is not evaluated again when the customer joins or leaves the audience";

pub(super) fn lint(
    definition: &definition::Journey,
    compiled: &CompiledJourney,
    problems: &mut Problems,
) {
    let tests_membership =
        |when: &Option<Expression>| when.as_ref().is_some_and(|w| !w.audiences().is_empty());
    for (written, rule) in definition.exit.iter().flatten().zip(&compiled.exit) {
        if rule.on.is_empty() && tests_membership(&rule.when) {
            let help = "to end the execution at that moment, use `joins` or `leaves`";
            problems.warning(&written.place, NOT_REEVALUATED_WARNING, help);
        }
    }
    for (written, stage) in definition.stages.iter().zip(&compiled.stages) {
        // A stage with `otherwise` branches on the current membership, and does not wait for a
        // change.
        if stage.transitions.iter().any(|way| way.otherwise) {
            continue;
        }
        for (written, way) in written.transitions.iter().flatten().zip(&stage.transitions) {
            if matches!(way.trigger, Trigger::Condition) && tests_membership(&way.when) {
                let help = "to wait for the change, use `joins` or `leaves`; to branch at once, add a transition with \
                            `otherwise: true`";
                problems.warning(&written.place, NOT_REEVALUATED_WARNING, help);
            }
        }
    }
}
