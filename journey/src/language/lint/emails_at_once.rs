//! Finds ordinary emails that reach one recipient at the same moment, because nothing waits between
//! them. Required emails and emails to staff don't count.

use super::actions;
use super::branches::branches_on_arrival;
use crate::data::value::Value;
use crate::language::action_kind::Destination;
use crate::language::compiled::{Action, CompiledJourney, Stage, Transition, Trigger};
use crate::language::definition::{self, Problems};
use crate::language::expr::Expression;
use crate::language::wait::WaitKind;
use std::collections::BTreeSet;

/// The check traverses the whole journey once per recipient.
const MAX_CHECKED_RECIPIENTS: usize = 16;

pub(super) fn lint(
    definition: &definition::Journey,
    compiled: &CompiledJourney,
    problems: &mut Problems,
) {
    let recipients: BTreeSet<String> =
        compiled.actions().filter_map(ordinary_email_recipient).collect();
    let mut places = BTreeSet::new();
    for recipient in recipients.into_iter().take(MAX_CHECKED_RECIPIENTS) {
        let search =
            SimultaneousEmailSearch { journey: compiled, recipient, extra_places: BTreeSet::new() };
        places.extend(search.find_simultaneous_emails());
    }

    for (written, action) in actions(definition, compiled) {
        if places.contains(action.place.as_str()) {
            problems.warning(
                &written.place,
                "the customer gets this email at the same moment as another email",
                "put a wait between the emails, or mark a transactional one with `required: true`",
            );
        }
    }
}

/// The address of an ordinary email as it is written, without spaces or a display name.
fn ordinary_email_recipient(action: &Action) -> Option<String> {
    let to = action.to.as_ref()?;
    let is_internal = action.options.internal.unwrap_or(to.is_plain());
    if !action.kind.has_destination(Destination::Relay) || action.options.required || is_internal {
        return None;
    }
    let address = to.source.trim_end_matches('>').rsplit('<').next()?;
    Some(address.split_whitespace().collect())
}

/// A transition, a deadline or a split's group.
pub(super) struct StageBranch<'a> {
    pub actions: &'a [Action],
    pub to: Option<usize>,
    /// Whether it happens as the customer enters the stage.
    pub is_immediate: bool,
}

pub(super) fn stage_branches(stage: &Stage) -> impl Iterator<Item = StageBranch<'_>> {
    let transitions = stage.transitions.iter().map(move |way| StageBranch {
        actions: &way.actions,
        to: way.to,
        is_immediate: fires_on_arrival(stage, way),
    });
    let deadlines = stage.deadlines.iter().map(|deadline| StageBranch {
        actions: &deadline.escalate,
        to: deadline.to,
        is_immediate: false,
    });
    let groups = stage.groups().iter().map(|group| StageBranch {
        actions: &[],
        to: Some(group.to),
        is_immediate: true,
    });
    transitions.chain(deadlines).chain(groups)
}

fn fires_on_arrival(stage: &Stage, way: &Transition) -> bool {
    match &way.trigger {
        Trigger::Condition => {
            let constant = way.when.as_ref().and_then(Expression::constant);
            branches_on_arrival(stage) || matches!(constant, Some(Value::Bool(true)))
        }
        Trigger::After(wait) => matches!(&wait.kind, WaitKind::Exact(span) if span.0 == 0),
        _ => false,
    }
}

/// Follows the emails to one recipient through a journey.
struct SimultaneousEmailSearch<'a> {
    journey: &'a CompiledJourney,
    recipient: String,
    /// The places of the emails that are not the first of their moment.
    extra_places: BTreeSet<&'a str>,
}

impl<'a> SimultaneousEmailSearch<'a> {
    fn find_simultaneous_emails(mut self) -> BTreeSet<&'a str> {
        let journey = self.journey;

        // The stages that a customer can enter just after getting an email.
        let mut emailed_arrivals = Vec::new();
        for deadline in &journey.deadlines {
            if self.check_actions(&deadline.escalate, false) {
                emailed_arrivals.extend(deadline.to);
            }
        }
        for stage in &journey.stages {
            emailed_arrivals.extend(self.check_stage(stage, false));
        }

        let mut checked = BTreeSet::new();
        while let Some(number) = emailed_arrivals.pop() {
            if checked.insert(number) {
                emailed_arrivals.extend(self.check_stage(&journey.stages[number], true));
            }
        }
        self.extra_places
    }

    /// Returns the stages to which the customer can move in the same moment as an email.
    fn check_stage(&mut self, stage: &'a Stage, arrives_emailed: bool) -> Vec<usize> {
        for repeat in &stage.repeats {
            self.check_actions(&repeat.actions, false);
        }
        for reminder in &stage.reminders {
            self.check_actions(&reminder.actions, false);
        }

        let journey = self.journey;
        let is_emailed_on_entry = self.check_actions(&stage.enter, arrives_emailed);
        let mut next_stages = Vec::new();
        for reaction in stage_branches(stage) {
            let is_emailed = is_emailed_on_entry && reaction.is_immediate;
            let Some(to) = reaction.to else {
                self.check_actions(reaction.actions, is_emailed);
                continue;
            };
            let on_the_way = stage.leave.iter().chain(reaction.actions).chain(&journey.on_move);
            if self.check_actions(on_the_way, is_emailed) {
                next_stages.push(to);
            }
        }
        next_stages
    }

    /// Notes the extra emails among actions that run together. Returns whether the recipient has
    /// been emailed by the end of them.
    fn check_actions(
        &mut self,
        together: impl IntoIterator<Item = &'a Action>,
        mut is_emailed: bool,
    ) -> bool {
        for action in together {
            let is_to_recipient =
                ordinary_email_recipient(action).as_ref() == Some(&self.recipient);
            if !is_to_recipient || action.is_alternative() {
                continue;
            }
            if is_emailed {
                self.extra_places.insert(action.place.as_str());
            }
            is_emailed = true;
        }
        is_emailed
    }
}
