//! Finds likely mistakes in a compiled journey.
//!
//! Most findings are warnings, because they may be intentional. Anything that can never work is an
//! error, such as a loop that never waits, a condition that can never be true or an action that can
//! never run.

mod action;
mod audience;
mod branches;
pub(crate) mod conversion;
pub(crate) mod dates;
pub(crate) mod discarded;
pub(crate) mod email;
mod emails_at_once;
mod engagement;
pub(crate) mod flow;
mod habits;
mod happened;
mod instances;
mod invitations;
mod names;
mod order;
mod overwritten;
pub(crate) mod purchases;
pub(crate) mod seen;
mod signal;
mod split;
mod stranded;
mod task;

use crate::language::compiled::{Action, Body, CompiledJourney};
use crate::language::definition::{self, Problems};
use crate::language::seen::SeenNames;
use crate::language::template::Template;

pub(crate) fn lint(
    definition: &definition::Journey,
    compiled: &CompiledJourney,
    seen: Option<&SeenNames>,
    problems: &mut Problems,
) {
    if compiled.entry.is_empty() {
        problems.warning(&definition.place, "nothing starts an execution", "add a rule to `entry`");
    }
    flow::lint(definition, compiled, problems);
    branches::lint(definition, compiled, problems);
    split::lint(definition, compiled, problems);
    order::lint(definition, compiled, problems);
    names::lint(definition, compiled, seen, problems);
    instances::lint(definition, compiled, seen, problems);
    happened::lint(definition, compiled, problems);
    engagement::lint(definition, compiled, problems);
    emails_at_once::lint(definition, compiled, problems);
    audience::lint(definition, compiled, problems);
    stranded::lint(definition, compiled, problems);
    signal::lint(definition, compiled, problems);
    action::lint(definition, compiled, problems);
    invitations::lint(definition, compiled, problems);
    task::lint(definition, compiled, problems);
    if let Some(seen) = seen {
        overwritten::lint(definition, compiled, seen, problems);
    }
}

/// All actions, as written and as compiled.
fn actions<'a>(
    definition: &'a definition::Journey,
    compiled: &'a CompiledJourney,
) -> impl Iterator<Item = (&'a definition::Action, &'a Action)> {
    let mut all: Vec<(&[definition::Action], &[Action])> = Vec::new();
    let list =
        |written: &'a Option<Vec<definition::Action>>| written.as_deref().unwrap_or_default();

    let deadlines = definition::items(definition.deadline.as_ref());
    for (written, deadline) in deadlines.iter().zip(&compiled.deadlines) {
        all.push((list(&written.escalate), &deadline.escalate));
    }
    all.push((list(&definition.on_move), &compiled.on_move));
    for (written, stage) in definition.stages.iter().zip(&compiled.stages) {
        all.push((list(&written.enter), &stage.enter));
        all.push((list(&written.leave), &stage.leave));
        let deadlines = definition::items(written.deadline.as_ref());
        for (written, deadline) in deadlines.iter().zip(&stage.deadlines) {
            all.push((list(&written.escalate), &deadline.escalate));
        }
        let repeats = definition::items(written.repeat.as_ref());
        for (written, repeat) in repeats.iter().zip(&stage.repeats) {
            all.push((&written.actions, &repeat.actions));
        }
        let reminders = written.remind.iter().flat_map(|several| &several.0);
        for (written, reminder) in reminders.zip(&stage.reminders) {
            all.push((&written.actions, &reminder.actions));
        }
        for (written, way) in written.transitions.iter().flatten().zip(&stage.transitions) {
            all.push((list(&written.actions), &way.actions));
        }
    }
    all.into_iter().flat_map(|(written, compiled)| written.iter().zip(compiled))
}

/// All templates in an action's recipient and body.
pub(crate) fn templates(action: &Action) -> Vec<&Template> {
    fn collect_templates<'a>(body: &'a Body, into: &mut Vec<&'a Template>) {
        match body {
            Body::Plain(_) => {}
            Body::Text(template) | Body::Html(template) => into.push(template),
            Body::List(list) => list.iter().for_each(|body| collect_templates(body, into)),
            Body::Map(map) => map.values().for_each(|body| collect_templates(body, into)),
        }
    }
    let mut all: Vec<&Template> = action.to.iter().collect();
    collect_templates(&action.body, &mut all);
    all
}

#[cfg(test)]
mod tests;
