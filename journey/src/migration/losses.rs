//! Names what a migration cannot carry over, for the plan.

use super::Versions;
use super::backfill::rebuilt;
use crate::compiled::{Compiled, Trigger};
use std::collections::BTreeSet;

/// Describes what the executions in a stage of the old version may lose.
pub fn losses(versions: Versions<'_>, stage: &str) -> Vec<String> {
    let Versions { old, new, .. } = versions;
    let mut found = Vec::new();
    for way in rebuilt(versions, stage) {
        let kinds: Vec<&String> = match &way.trigger {
            Trigger::All { kinds, .. }
            | Trigger::Sequence { kinds, .. }
            | Trigger::Idle { kinds, .. } => kinds.iter().collect(),
            Trigger::Absent { kind, after, .. } => after.iter().chain([kind]).collect(),
            _ => Vec::new(),
        };
        let added = kinds.into_iter().filter(|kind| !old.names(kind));
        found.extend(added.map(|kind| {
            format!(
                "version {} did not use `{kind}`, so an earlier one counts only if it is in the execution's timeline for this \
                 visit to `{stage}`",
                versions.migration.from
            )
        }));
    }
    found.extend(tested(old).difference(&tested(new)).map(|name| {
        format!(
            "version {} does not test the result of `{name}`, so completing such an action moves nobody",
            versions.migration.to
        )
    }));
    found.sort();
    found.dedup();
    found
}

/// The `await` names whose status or result a version's conditions test.
fn tested(version: &Compiled) -> BTreeSet<&str> {
    let ways = version.stages.iter().flat_map(|stage| &stage.transitions);
    let exits = version.exit.iter().flat_map(|exit| &exit.when);
    let conditions = ways.flat_map(|way| &way.when).chain(exits);
    let paths = conditions.flat_map(|when| when.builtins());
    let names = paths.filter_map(|path| match path.0.as_slice() {
        [root, name, ..] if root == "action" => Some(name.as_str()),
        _ => None,
    });
    names.collect()
}
