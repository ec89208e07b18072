//! Warns, in a migration plan, about what cannot be carried over to the new version.

use super::backfill::transitions_to_rebuild;
use super::{MigrationVersions, stage_named};
use crate::customers::audience::parse_notice_type;
use crate::language::compiled::{CompiledJourney, Stage, Trigger};
use std::collections::BTreeSet;

/// Describes what the executions in a stage of the old version may lose.
pub fn describe_losses(versions: MigrationVersions<'_>, stage: &str) -> Vec<String> {
    let MigrationVersions { old, new, .. } = versions;
    let mut found = Vec::new();

    for way in transitions_to_rebuild(versions, stage) {
        let kinds: Vec<&String> = match &way.trigger {
            Trigger::All { kinds, .. }
            | Trigger::Sequence { kinds, .. }
            | Trigger::Idle { kinds, .. } => kinds.iter().collect(),
            Trigger::Absent { kind, after, .. } => after.iter().chain([kind]).collect(),
            _ => Vec::new(),
        };
        let added = kinds.into_iter().filter(|kind| !old.uses_signal_type(kind));
        found.extend(added.map(|kind| {
            format!(
                "version {} did not use `{kind}`, so an earlier one counts only if it is in the execution's timeline for this \
                 visit to `{stage}`",
                versions.migration.from
            )
        }));
    }

    found.extend(tested_await_names(old).difference(&tested_await_names(new)).map(|name| {
        format!(
            "version {} does not test the result of `{name}`, so completing such an action moves nobody",
            versions.migration.to
        )
    }));

    let awaited_before = awaited_signal_types(old, stage_named(old, stage));
    let awaited_after = awaited_signal_types(new, versions.counterpart(stage));
    found.extend(awaited_after.difference(&awaited_before).filter_map(|kind| {
        let (audience, joins) = parse_notice_type(kind)?;
        let (key, already) = if joins { ("joins", "in") } else { ("leaves", "outside") };
        Some(format!(
            "`{key}: {audience}` is new in version {}, and does not fire for customers who are already {already} the \
             audience; to move them too, add a rule with `in_audience({audience})`",
            versions.migration.to
        ))
    }));

    found.extend(variables_with_changed_types(old, new).map(|name| {
        format!(
            "the variable `{name}` has a different `on` in version {}, but keeps its current value; rename it to \
             compute it again from earlier signals",
            versions.migration.to
        )
    }));

    found.sort();
    found.dedup();
    found
}

/// The signal types that trigger an exit rule, or a transition of a stage, by themselves.
fn awaited_signal_types<'a>(
    version: &'a CompiledJourney,
    stage: Option<&'a Stage>,
) -> BTreeSet<&'a String> {
    let in_stage =
        stage.into_iter().flat_map(|stage| &stage.transitions).flat_map(|way| match &way.trigger {
            Trigger::Any(kinds) => &kinds[..],
            _ => &[],
        });
    let exits = version.exit.iter().flat_map(|exit| &exit.on);
    in_stage.chain(exits).collect()
}

/// The names of the variables that both versions have, but update on different signal types.
fn variables_with_changed_types<'a>(
    old: &'a CompiledJourney,
    new: &'a CompiledJourney,
) -> impl Iterator<Item = &'a str> {
    new.variables.iter().filter_map(|after| {
        let before = old.variables.iter().find(|before| before.name == after.name)?;
        let has_changed = BTreeSet::from_iter(&before.on) != BTreeSet::from_iter(&after.on);
        has_changed.then_some(after.name.as_str())
    })
}

/// The `await` names whose status or result a version's conditions test.
fn tested_await_names(version: &CompiledJourney) -> BTreeSet<&str> {
    let ways = version.stages.iter().flat_map(|stage| &stage.transitions);
    let exits = version.exit.iter().flat_map(|exit| &exit.when);
    let names =
        ways.flat_map(|way| &way.when).chain(exits).flat_map(|when| when.builtins()).filter_map(
            |path| match path.0.as_slice() {
                [root, name, ..] if root == "action" => Some(name.as_str()),
                _ => None,
            },
        );
    names.collect()
}
