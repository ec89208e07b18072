//! Finds what the new version changes about an execution's pending and failed actions.

use crate::customers::contact::message::action_at;
use crate::data::value::Value;
use crate::executions::decide::DecisionBuilder;
use crate::executions::decide::render::render_body;
use crate::executions::event::Action;
use crate::executions::execution::Execution;
use crate::executions::migration::{MigrationVersions, counterparts};
use crate::executions::task::{OUTCOMES_KEY, Task};
use crate::language::changes::actions_text;
use crate::language::compiled::{self, Body};
use crate::language::place::Place;
use std::collections::BTreeMap;

/// Maps old places to new ones for the repeats in each stage where a repeat has a pending action.
pub(super) fn map_repeat_places(
    versions: MigrationVersions<'_>,
    before: &Execution,
) -> BTreeMap<String, String> {
    let is_pending = |place: &str| before.owed.iter().any(|o| o.is_round_of(place));
    let mut places = BTreeMap::new();
    for old in &versions.old.stages {
        let new = versions.counterpart(&old.name);
        let Some(new) = new.filter(|_| old.repeats.iter().any(|r| is_pending(&r.place))) else {
            continue;
        };
        for (old, new) in counterparts::pair_repeats(&old.repeats, &new.repeats) {
            places.extend(old.map(|old| (old.place.clone(), new.place.clone())));
        }
    }
    places
}

fn stage_of(place: &str) -> Option<&str> {
    Place::parse(place).stage
}

impl DecisionBuilder<'_> {
    /// The pending and failed actions that the migration rewrites, by action number.
    pub(super) fn redefined_actions(
        &self,
        versions: MigrationVersions<'_>,
    ) -> BTreeMap<u64, Action> {
        let tasks =
            self.state.owed.iter().map(|o| (o.number, self.with_new_outcomes(versions, &o.action)));
        let failed = self.state.failed.iter().map(|failed| {
            let action = match (&failed.unrendered, &failed.carried) {
                (None, _) => self.with_new_outcomes(versions, &failed.action),
                (Some(_), None) => relocate_action(versions, &failed.action),
                (Some(_), Some(_)) => None,
            };
            (failed.number, action)
        });
        tasks.chain(failed).filter_map(|(number, action)| Some((number, action?))).collect()
    }

    /// Updates an open task to the outcomes of the new version's task with the same `await` name.
    /// Returns `None` if nothing changes.
    fn with_new_outcomes(
        &self,
        versions: MigrationVersions<'_>,
        action: &Action,
    ) -> Option<Action> {
        let name = Task::from_action(action).and(action.awaited.as_ref())?;
        let stage = stage_of(&action.place).map(|stage| versions.migration.rename(stage));
        let all = versions.new.actions();
        let defined = all
            .filter(|a| a.kind == action.kind && a.awaited.as_ref() == Some(name))
            .min_by_key(|a| stage_of(&a.place) != stage)?;
        let Body::Map(keys) = &defined.body else { return None };
        let Ok(Value::Map(mut body)) = Value::from_json(&action.body) else { return None };
        let outcomes = keys
            .get(OUTCOMES_KEY)
            .map(|list| {
                render_body(list, &versions.new.base, &self.scope(None), &Default::default())
            })
            .transpose()
            .ok()?;
        if body.remove(OUTCOMES_KEY) == outcomes {
            return None;
        }
        body.extend(outcomes.map(|outcomes| (OUTCOMES_KEY.to_owned(), outcomes)));
        Some(Action { body: Value::Map(body).to_json().into_bytes(), ..action.clone() })
    }
}

/// Points an action that could not be rendered at its definition in the new version: an equal
/// action in the same stage or, if the stage has as many actions as before, the one at the same
/// position. The versions of a tested email share one position.
fn relocate_action(versions: MigrationVersions<'_>, action: &Action) -> Option<Action> {
    let old = action_at(versions.old, &action.place)?;
    let from = stage_of(&old.place);
    let to = from.map(|stage| versions.migration.rename(stage));
    let text = |action: &compiled::Action| actions_text(std::slice::from_ref(action));
    let [before, after] = [(versions.old, from), (versions.new, to)].map(|(version, stage)| {
        Vec::from_iter(version.actions().filter(|a| stage_of(&a.place) == stage))
    });
    let [old_steps, new_steps] =
        [&before, &after].map(|all| Vec::from_iter(all.iter().filter(|a| !a.is_alternative())));
    let position = old_steps.iter().position(|a| a.is_same_step(old))?;
    let has_as_many = old_steps.len() == new_steps.len();
    let in_position =
        new_steps.get(position).copied().filter(|a| has_as_many && a.kind == old.kind);
    let mut equal = in_position.into_iter().chain(&after).filter(|a| text(a) == text(old));
    let new = equal.next().or(in_position)?;
    Some(Action { place: new.place.clone(), awaited: new.awaited.clone(), ..action.clone() })
}
