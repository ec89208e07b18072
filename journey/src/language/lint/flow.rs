//! Finds unreachable stages, dead ends, loops that never wait, and deadlines that lead to their own
//! stage.

use crate::data::value::Value;
use crate::language::compiled::{Action, CompiledJourney, Stage, Trigger};
use crate::language::definition::{self, Problems};
use crate::language::place::{Part, Place};
use crate::problem::Code;

pub(super) fn lint(
    definition: &definition::Journey,
    compiled: &CompiledJourney,
    problems: &mut Problems,
) {
    check_unreachable(definition, compiled, problems);
    check_dead_ends(definition, compiled, problems);
    check_self_targeting_deadlines(definition, compiled, problems);
    check_loops(definition, compiled, problems);
}

/// The stages that a stage leads to, by transitions, deadlines and groups.
pub(crate) fn next_stages(stage: &Stage) -> impl Iterator<Item = usize> {
    stage
        .transitions
        .iter()
        .filter_map(|t| t.to)
        .chain(stage.deadlines.iter().filter_map(|d| d.to))
        .chain(stage.groups().iter().map(|group| group.to))
}

/// For each stage, whether every way on leads to `target` without the customer's help, and without
/// passing `avoided`.
pub(crate) fn always_reaches(
    compiled: &CompiledJourney,
    target: usize,
    avoided: usize,
) -> Vec<bool> {
    let mut reaches = vec![false; compiled.stages.len()];
    reaches[target] = true;
    loop {
        let mut stages = compiled.stages.iter().enumerate();
        let found = stages.position(|(index, stage)| {
            let moves_by_itself = stage.split.is_some()
                || stage.transitions.iter().any(|way| {
                    let is_delay = matches!(way.trigger, Trigger::After(_) | Trigger::At(_));
                    way.otherwise || (is_delay && way.to.is_some() && way.when.is_none())
                });
            !reaches[index]
                && index != avoided
                && moves_by_itself
                && next_stages(stage).all(|next| reaches[next])
        });
        match found {
            Some(index) => reaches[index] = true,
            None => return reaches,
        }
    }
}

/// For each stage, whether it is in `open` or can be reached from there by following `step`.
pub(crate) fn reachable_stages(
    compiled: &CompiledJourney,
    mut open: Vec<usize>,
    step: fn(&Stage) -> Vec<usize>,
) -> Vec<bool> {
    let mut reached = vec![false; compiled.stages.len()];
    while let Some(number) = open.pop() {
        if !std::mem::replace(&mut reached[number], true) {
            open.extend(step(&compiled.stages[number]));
        }
    }
    reached
}

/// The signal types on the ways to an action: those of the entry rules, and then those of the
/// transitions. For an action outside the stages, or for none, every way counts.
pub(crate) fn signal_types_before<'j>(
    compiled: &'j CompiledJourney,
    action: Option<&Action>,
) -> [Vec<&'j str>; 2] {
    let place = action.map(|action| Place::parse(&action.place));
    let own = place.and_then(|place| compiled.by_name.get(place.stage?)).copied();
    let leads_there = match own {
        Some(own) => stages_leading_to(compiled, own),
        None => vec![true; compiled.stages.len()],
    };

    let rules = compiled.entry.iter().filter(|rule| leads_there[rule.stage]);
    let entry = rules.flat_map(|rule| &rule.on).map(String::as_str).collect();

    let mut later = Vec::new();
    for (number, stage) in compiled.stages.iter().enumerate().filter(|(n, _)| leads_there[*n]) {
        for (index, way) in stage.transitions.iter().enumerate() {
            let part = place.filter(|_| own == Some(number)).map(|place| place.part);
            let runs_action = part == Some(Part::Leave) || part == Some(Part::Transition(index));
            if runs_action || way.to.is_none_or(|to| leads_there[to]) {
                later.extend(way.trigger.firing_types().iter().map(String::as_str));
            }
        }
    }
    [entry, later]
}

/// For each stage, whether it is `target` or leads there.
fn stages_leading_to(compiled: &CompiledJourney, target: usize) -> Vec<bool> {
    let mut previous = vec![Vec::new(); compiled.stages.len()];
    for (number, stage) in compiled.stages.iter().enumerate() {
        let deadlines = compiled.deadlines.iter().filter(|_| stage.end.is_none());
        for next in next_stages(stage).chain(deadlines.filter_map(|deadline| deadline.to)) {
            previous[next].push(number);
        }
    }

    let mut leads_there = vec![false; previous.len()];
    let mut open = vec![target];
    while let Some(number) = open.pop() {
        if !std::mem::replace(&mut leads_there[number], true) {
            open.extend(&previous[number]);
        }
    }
    leads_there
}

fn check_unreachable(
    definition: &definition::Journey,
    compiled: &CompiledJourney,
    problems: &mut Problems,
) {
    let mut open: Vec<usize> = compiled.deadlines.iter().filter_map(|d| d.to).collect();
    open.extend(compiled.entry.iter().map(|rule| rule.stage));
    if compiled.entry.is_empty() {
        open.push(0);
    }
    let reached = reachable_stages(compiled, open, |stage| next_stages(stage).collect());
    if let Some(written) = &definition.goal
        && let Some(goal) = &compiled.goal
        && !reached[goal.stage]
    {
        problems.warning(
            &written.place,
            "the goal cannot be reached",
            "add a transition to its stage, or choose another stage",
        );
    }
    for (stage, _) in definition.stages.iter().zip(reached).filter(|(_, reached)| !reached) {
        problems.warning(
            &stage.stage.place,
            format!("the stage `{}` cannot be reached", stage.stage.text),
            "add a transition to it or remove it; it can still be entered manually",
        );
    }
}

fn check_dead_ends(
    definition: &definition::Journey,
    compiled: &CompiledJourney,
    problems: &mut Problems,
) {
    for (number, (written, stage)) in definition.stages.iter().zip(&compiled.stages).enumerate() {
        // A journey deadline always ends the visit, unless it is the one that led to this stage.
        let timed = compiled.deadlines.iter().any(|d| d.to != Some(number));
        if stage.end.is_some() || timed || next_stages(stage).next().is_some() {
            continue;
        }
        let message = if compiled.exit.is_empty() {
            format!("the stage `{}` is a dead end: nothing leads out of it", stage.name)
        } else {
            format!(
                "the stage `{}` is a dead end: only an exit rule leads out of it, and that may never apply",
                stage.name
            )
        };
        problems.with_code(Code::DeadEnd).warning(
            &written.stage.place,
            message,
            "give it transitions, or make it an end with `end: OUTCOME`",
        );
    }
}

fn check_self_targeting_deadlines(
    definition: &definition::Journey,
    compiled: &CompiledJourney,
    problems: &mut Problems,
) {
    for (number, (written, stage)) in definition.stages.iter().zip(&compiled.stages).enumerate() {
        let deadlines = definition::items(written.deadline.as_ref());
        for (written, _) in deadlines
            .iter()
            .zip(&stage.deadlines)
            .filter(|(_, deadline)| deadline.to == Some(number))
        {
            problems.warning(
                &written.place,
                format!(
                    "the deadline moves to its own stage `{}`, where it starts again, forever",
                    stage.name
                ),
                "move to another stage, or use `repeat` for recurring actions",
            );
        }
    }
}

/// A move that can happen without waiting.
struct ImmediateMove {
    /// `None` for a group of a split.
    transition: Option<usize>,
    to: usize,
    /// Whether the move happens every time its stage is entered.
    certain: bool,
}

fn immediate_moves(stage: &Stage) -> Vec<ImmediateMove> {
    let mut ways = Vec::new();
    for (transition, way) in stage.transitions.iter().enumerate() {
        let Some(to) = way.to else { continue };
        let holds = way.when.as_ref().and_then(|when| when.constant().cloned());
        if let Trigger::Condition = &way.trigger
            && holds != Some(Value::Bool(false))
        {
            ways.push(ImmediateMove {
                transition: Some(transition),
                to,
                certain: holds == Some(Value::Bool(true)),
            });
        }
    }
    ways.extend(stage.groups().iter().map(|group| ImmediateMove {
        transition: None,
        to: group.to,
        certain: false,
    }));
    ways
}

fn check_loops(
    definition: &definition::Journey,
    compiled: &CompiledJourney,
    problems: &mut Problems,
) {
    let ways: Vec<Vec<ImmediateMove>> = compiled.stages.iter().map(immediate_moves).collect();
    for (number, from) in ways.iter().enumerate() {
        for way in from {
            // Skip a split's groups: the problem is reported on the loop's transitions.
            let Some(transition) = way.transition else {
                continue;
            };
            if !leads_to(&ways, way.to, number, false) {
                continue;
            }

            let place = definition.stages[number]
                .transitions
                .as_ref()
                .map(|list| &list[transition].place)
                .unwrap_or(&definition.stages[number].place);
            let target = &compiled.stages[way.to].name;
            if way.certain && leads_to(&ways, way.to, number, true) {
                problems.error_with_help(
                    place,
                    format!("a loop that never waits: this transition to `{target}` and those that lead back are always true"),
                    "give one of them a trigger",
                );
            } else {
                problems.warning(
                    place,
                    format!("a loop that may never wait: this transition to `{target}` and those that lead back need no signal and no time"),
                    "make sure that they are never true together, or give one of them a trigger",
                );
            }
        }
    }
}

/// Whether `to` can be reached from `from` without waiting, optionally using only `certain` moves.
fn leads_to(ways: &[Vec<ImmediateMove>], from: usize, to: usize, certain: bool) -> bool {
    let mut seen = vec![false; ways.len()];
    let mut open = vec![from];
    while let Some(number) = open.pop() {
        if number == to {
            return true;
        }
        if !std::mem::replace(&mut seen[number], true) {
            open.extend(
                ways[number].iter().filter(|way| way.certain || !certain).map(|way| way.to),
            );
        }
    }
    false
}
