//! Names what a migration cannot carry over, for the plan.

use super::Versions;
use super::backfill::rebuilt;
use crate::compiled::Trigger;

/// Describes what the executions in a stage of the old version may lose.
pub fn losses(versions: Versions<'_>, stage: &str) -> Vec<String> {
    let Versions { old, new, .. } = versions;
    let mut found = Vec::new();
    for way in rebuilt(versions, stage) {
        let kinds: Vec<&String> = match &way.trigger {
            Trigger::All { kinds, .. } | Trigger::Sequence { kinds, .. } => kinds.iter().collect(),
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
    found.extend(old.results.difference(&new.results).map(|name| {
        format!(
            "version {} does not test the result of `{name}`, so completing such an action moves nobody",
            versions.migration.to
        )
    }));
    found.sort();
    found.dedup();
    found
}
