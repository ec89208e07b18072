//! Finds converting exits that cannot fire after the last message, because the execution ends as it
//! is sent. Such a journey seems to convert only customers who never got that message.

use super::emails_at_once::stage_branches;
use super::flow::reachable_stages;
use crate::customers::contact::addressed::is_written_to_customer;
use crate::executions::split::CONVERTED_OUTCOME;
use crate::language::compile::CompileContext;
use crate::language::compiled::{Action, CompiledJourney, Stage};
use crate::language::definition::{self, Problems};
use crate::problem::Code;
use crate::reports::goal::is_customer_message;

pub(crate) fn lint(
    definition: &definition::Journey,
    compiled: &CompiledJourney,
    known: &CompileContext,
    problems: &mut Problems,
) {
    let mut exits = definition.exit.iter().flatten().zip(&compiled.exit);
    let converting = exits.find(|(_, exit)| exit.outcome.as_deref() == Some(CONVERTED_OUTCOME));
    let Some((written, _)) = converting.filter(|_| compiled.signal_goal.is_none()) else {
        return;
    };

    let is_channel = |name: &str| {
        known.contact.as_ref().is_some_and(|policy| policy.names_channel(name))
            || known.definitions.get(name).is_some_and(|endpoint| endpoint.has_messages())
    };
    let reached = reachable_stages(compiled, messaged_arrivals(compiled, &is_channel), immediate);
    let ends_at_once = compiled.stages.iter().zip(reached).any(|(stage, is_reached)| {
        is_reached && stage.end.as_deref().is_some_and(|outcome| outcome != CONVERTED_OUTCOME)
    });
    if !ends_at_once {
        return;
    }

    let help = match definition::items(written.on.as_ref()).first() {
        Some(kind) => format!(
            "add `goal: {{ on: {}, within: 7d }}`, which also counts after the end, or wait after that message",
            kind.text
        ),
        None => "wait after that message, or give the journey a signal as its `goal`".to_owned(),
    };
    problems.with_code(Code::ExitMissesLastMessage).warning(
        &written.place,
        "nobody can convert after the last message, because the journey ends as soon as it is sent",
        help,
    );
}

/// The stages that a customer can enter at the moment of getting a message.
fn messaged_arrivals(compiled: &CompiledJourney, is_channel: &dyn Fn(&str) -> bool) -> Vec<usize> {
    let is_message =
        |action: &Action| is_customer_message(action, is_channel) || is_written_to_customer(action);
    let has_message = |actions: &[Action]| actions.iter().any(is_message);
    let mut arrivals = Vec::new();
    for (number, stage) in compiled.stages.iter().enumerate() {
        if has_message(&stage.enter) {
            arrivals.push(number);
        }
        let messaging = stage_branches(stage)
            .filter(|branch| has_message(&stage.leave) || has_message(branch.actions));
        arrivals.extend(messaging.filter_map(|branch| branch.to));
    }
    arrivals
}

/// The stages that a stage can lead to without waiting.
fn immediate(stage: &Stage) -> Vec<usize> {
    let branches = stage_branches(stage).filter(|branch| branch.is_immediate);
    branches.filter_map(|branch| branch.to).collect()
}
