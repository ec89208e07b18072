//! Finds rules and transitions that an earlier one always pre-empts.

use crate::data::time::Span;
use crate::data::value::Value;
use crate::language::compiled::{CompiledJourney, Stage, Trigger};
use crate::language::definition::{self, Location, Problems};
use crate::language::expr::Expression;

pub(super) fn lint(
    definition: &definition::Journey,
    compiled: &CompiledJourney,
    problems: &mut Problems,
) {
    check_entry_order(definition, compiled, problems);
    for (written, stage) in definition.stages.iter().zip(&compiled.stages) {
        let places: Vec<&Location> =
            written.transitions.iter().flatten().map(|way| &way.place).collect();
        for (number, place) in places.iter().enumerate() {
            if let Some(why) = preemption_reason(compiled, stage, number) {
                problems.warning(
                    place,
                    format!("this transition can never fire: {why}"),
                    "change the order, or remove it",
                );
            }
        }
        check_deadline_order(written, stage, problems);
    }
}

/// A rule's `where` and `when`.
#[derive(Clone, Copy)]
struct RuleConditions<'a>(Option<&'a Expression>, Option<&'a Expression>);

impl RuleConditions<'_> {
    /// Whether every signal that passes `later` also passes these tests.
    fn are_implied_by(self, later: RuleConditions<'_>) -> bool {
        let one = |mine: Option<&Expression>, other: Option<&Expression>| match mine {
            None => true,
            Some(mine) if mine.constant() == Some(&Value::Bool(true)) => true,
            Some(mine) => other.is_some_and(|other| other.source == mine.source),
        };
        one(self.0, later.0) && one(self.1, later.1)
    }
}

fn check_entry_order(
    definition: &definition::Journey,
    compiled: &CompiledJourney,
    problems: &mut Problems,
) {
    for (number, (written, rule)) in
        definition.entry.iter().flatten().zip(&compiled.entry).enumerate()
    {
        let tests = RuleConditions(rule.where_.as_ref(), rule.when.as_ref());
        let taken = |kind: &String| {
            compiled.entry[..number].iter().any(|earlier| {
                earlier.on.contains(kind)
                    && !earlier.can_close()
                    && (earlier.admits_history || !rule.admits_history)
                    && RuleConditions(earlier.where_.as_ref(), earlier.when.as_ref())
                        .are_implied_by(tests)
            })
        };
        if !rule.on.is_empty() && rule.on.iter().all(taken) {
            problems.warning(
                &written.place,
                "this entry rule can never apply: earlier rules match all its signals",
                "change the order, or remove it",
            );
        }
    }
}

fn preemption_reason(compiled: &CompiledJourney, stage: &Stage, number: usize) -> Option<String> {
    let way = &stage.transitions[number];
    if way
        .when
        .as_ref()
        .or(way.where_.as_ref())
        .is_some_and(|test| test.constant() == Some(&Value::Bool(false)))
    {
        return Some("its condition is never true".to_owned());
    }

    let tests = RuleConditions(way.where_.as_ref(), way.when.as_ref());
    let before = &stage.transitions[..number];
    match &way.trigger {
        Trigger::Any(kinds) if !kinds.is_empty() => {
            let exits = |kind: &String| {
                compiled.exit.iter().any(|exit| {
                    exit.on.contains(kind)
                        && RuleConditions(exit.where_.as_ref(), exit.when.as_ref())
                            .are_implied_by(tests)
                })
            };
            let taken = |kind: &String| {
                before.iter().any(|earlier| {
                    matches!(&earlier.trigger, Trigger::Any(kinds) if kinds.contains(kind))
                        && RuleConditions(earlier.where_.as_ref(), earlier.when.as_ref())
                            .are_implied_by(tests)
                })
            };
            if kinds.iter().all(exits) {
                Some("an exit rule matches its signals first".to_owned())
            } else {
                kinds
                    .iter()
                    .all(|kind| exits(kind) || taken(kind))
                    .then(|| "earlier transitions match all its signals".to_owned())
            }
        }
        Trigger::Condition if !way.otherwise => before
            .iter()
            .any(|earlier| {
                matches!(earlier.trigger, Trigger::Condition)
                    && !earlier.otherwise
                    && earlier.to.is_some()
                    && RuleConditions(None, earlier.when.as_ref()).are_implied_by(tests)
            })
            .then(|| "an earlier transition is true whenever this one is".to_owned()),
        Trigger::After(wait) => {
            let span = wait.fixed_duration()?;
            let sooner = stage.transitions.iter().enumerate().any(|(other, earlier)| {
                let Trigger::After(first) = &earlier.trigger else {
                    return false;
                };
                let certain = RuleConditions(None, earlier.when.as_ref())
                    .are_implied_by(RuleConditions(None, None));
                certain
                    && earlier.to.is_some()
                    && first
                        .fixed_duration()
                        .is_some_and(|first| first < span || first == span && other < number)
            });
            if sooner {
                return Some("another transition fires sooner".to_owned());
            }
            has_moving_deadline_before(stage, span)
                .then(|| "a deadline leaves the stage sooner".to_owned())
        }
        _ => None,
    }
}

fn has_moving_deadline_before(stage: &Stage, before: Span) -> bool {
    stage
        .deadlines
        .iter()
        .any(|d| d.to.is_some() && d.after.fixed_duration().is_some_and(|after| after < before))
}

fn check_deadline_order(written: &definition::Stage, stage: &Stage, problems: &mut Problems) {
    let places = definition::items(written.deadline.as_ref());
    for (written, deadline) in places.iter().zip(&stage.deadlines) {
        if deadline
            .after
            .fixed_duration()
            .is_some_and(|after| has_moving_deadline_before(stage, after))
        {
            problems.warning(
                &written.place,
                "this deadline can never be reached: an earlier one leaves the stage",
                "remove it, or make it the earlier one",
            );
        }
    }
}
