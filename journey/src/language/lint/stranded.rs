//! Finds inactivity waits that a single signal cancels permanently, leaving the customer stuck in
//! the stage.

use crate::language::compiled::{CompiledJourney, Stage, Transition, Trigger};
use crate::language::definition::{self, Problems};
use crate::language::expr::Expression;

pub(super) fn lint(
    definition: &definition::Journey,
    compiled: &CompiledJourney,
    problems: &mut Problems,
) {
    // A journey deadline moves every execution, or ends it.
    if !compiled.deadlines.is_empty() {
        return;
    }
    for (written, stage) in definition.stages.iter().zip(&compiled.stages) {
        if is_always_left_by_timer(stage) {
            continue;
        }

        let ways = written.transitions.iter().flatten().zip(&stage.transitions);
        for (written, way) in ways.filter(|(_, way)| way.to.is_some()) {
            let is_unhandled = |kind: &&String| !signal_can_leave_stage(compiled, stage, kind);
            let name = &stage.name;
            if let Trigger::Absent { kind, after: None, .. } = &way.trigger
                && is_unhandled(&kind)
            {
                problems.warning(
                    &written.place,
                    format!("one `{kind}` cancels `absent` for the rest of the visit, so the customer may stay in `{name}` for ever"),
                    format!("to restart the wait with every signal, use `idle: {kind}` and `for`; otherwise, add a transition with `on: {kind}`"),
                );
            } else if let Some(kind) = expiring_signal_types(way).find(is_unhandled) {
                problems.warning(
                    &written.place,
                    format!("the condition is not evaluated again when the period of `happened` runs out, so after a recent `{kind}` the customer may stay in `{name}` for ever"),
                    format!("to wait until the signal has stayed away, use `idle: {kind}` and `for`"),
                );
            }
        }
    }
}

/// The signal types that a timed transition tests with a condition such as
/// `!happened(web.login, 30d)`, which becomes true as time passes.
fn expiring_signal_types(way: &Transition) -> impl Iterator<Item = &String> {
    let when = way.when.iter().filter(move |_| way.trigger.is_timed());
    when.filter(|when| when.turns_true_with_time()).flat_map(Expression::happened_signal_types)
}

/// Whether time alone takes every customer out of the stage.
fn is_always_left_by_timer(stage: &Stage) -> bool {
    let is_certain = |way: &Transition| {
        let is_timed =
            matches!(way.trigger, Trigger::After(_) | Trigger::At(_) | Trigger::Idle { .. });
        way.otherwise
            || (way.to.is_some() && is_timed && expiring_signal_types(way).next().is_none())
    };
    stage.deadlines.iter().any(|deadline| deadline.to.is_some())
        || stage.transitions.iter().any(is_certain)
}

/// Whether a signal of this type can take the customer out of the stage.
fn signal_can_leave_stage(compiled: &CompiledJourney, stage: &Stage, kind: &String) -> bool {
    let is_of_its_object = |when: &Expression| {
        let object = kind.rsplit_once('.').map_or("", |(object, _)| object);
        when.mentioned_facts()
            .iter()
            .any(|fact| fact.to_string().starts_with(&format!("{object}.")))
    };
    let reacts = |way: &Transition| match &way.trigger {
        Trigger::Any(kinds) | Trigger::All { kinds, .. } | Trigger::Sequence { kinds, .. } => {
            kinds.contains(kind)
        }
        Trigger::Absent { after, .. } if after.as_ref() == Some(kind) => true,
        _ => way.when.as_ref().is_some_and(|when| {
            is_of_its_object(when)
                || when.reads_purchases()
                || (when.happened_signal_types().contains(kind) && !when.turns_true_with_time())
        }),
    };
    let mut moves = stage.transitions.iter().filter(|way| way.to.is_some());
    moves.any(reacts) || compiled.exit.iter().any(|exit| exit.on.contains(kind))
}
