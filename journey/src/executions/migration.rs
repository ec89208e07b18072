//! Moves a running execution to another version of its journey.
//! [`crate::executions::decide::migrate`] makes the decision, and docs/reference/version-rules.md
//! describes the rules.

pub(crate) mod backfill;
mod carried;
pub(crate) mod counterparts;
mod losses;
pub(crate) mod pins;
mod preview;

pub use backfill::{Backfill, BackfilledValues};
pub use carried::ActionOrigin;
pub(crate) use carried::apply_migration_event;
pub use losses::describe_losses;
pub use preview::{Preview, TimerChange, TimerFate, describe_timer, preview};

use crate::data::draw::is_in_share;
use crate::data::identifier::Origin;
use crate::data::value::Value;
use crate::executions::decide::Refusal;
use crate::executions::event::{Action, Attribution};
use crate::executions::execution::{Execution, RecentSignal, Timer};
use crate::language::compiled::{CompiledJourney, Stage};
use crate::problem::{closest_name, shorten};
use std::collections::BTreeMap;

/// A request to move executions from one version to another.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Migration {
    /// The version that the executions are on.
    pub from: u32,
    /// The version to move to.
    pub to: u32,
    /// The new names of stages. Any other stage maps to the stage of the same name.
    pub stages: BTreeMap<String, String>,
    /// Whether to reschedule timers as if the execution had always been on the new version.
    /// Otherwise pending timers keep their due times, and new ones count from now.
    pub recompute: bool,
    /// The percentage of customers to migrate; 0 for all.
    pub share: u32,
}

/// A migration, with both of its versions.
#[derive(Clone, Copy, Debug)]
pub struct MigrationVersions<'a> {
    pub migration: &'a Migration,
    /// The version that the execution is on.
    pub old: &'a CompiledJourney,
    /// The version to move to.
    pub new: &'a CompiledJourney,
}

/// The event that records a migration. It replaces every part of the state that refers to a
/// position in the journey's definition.
#[derive(Clone, Debug, PartialEq)]
pub struct MigrationEvent {
    /// The previous version.
    pub from_version: u32,
    /// The new version.
    pub version: u32,
    /// The stage in the previous version.
    pub from_stage: String,
    /// The stage in the new version. The visit continues.
    pub stage: String,
    /// Who requested the migration, and why.
    pub by: Attribution,
    /// Replaces [`Execution::timers`].
    pub timers: Vec<Timer>,
    /// Replaces [`Execution::patterns`].
    pub patterns: BTreeMap<String, Vec<RecentSignal>>,
    /// The progress that is kept for reminders and for `all` and `idle` triggers. The rest is
    /// removed.
    pub notes: Vec<MovedNote>,
    /// Replaces [`Execution::overdue`].
    pub overdue: bool,
    /// Replaces [`Execution::stalled`].
    pub stalled: bool,
    /// The new names of the stages that were renamed. Empty below feature level 9, like `repeats`
    /// and `actions`.
    pub stages: BTreeMap<String, String>,
    /// The new place of each repeat that has a pending action, by its previous place.
    pub repeats: BTreeMap<String, String>,
    /// Replacements for open tasks and for actions that could not be rendered, by number.
    pub actions: BTreeMap<u64, Action>,
}

impl MigrationEvent {
    /// Changes the name of a stage to the one that it has in the new version.
    pub(crate) fn rename(&self, stage: &mut String) {
        if let Some(new) = self.stages.get(stage) {
            stage.clone_from(new);
        }
    }
}

/// The [progress](crate::executions::notes::Progress) of a reminder or trigger, carried over to its
/// place in the new version.
#[derive(Clone, Debug, PartialEq)]
pub struct MovedNote {
    /// The place in the previous version.
    pub from: String,
    /// The place in the new version.
    pub to: String,
    /// The encoded progress, with any reminder rounds renumbered for the new version.
    pub value: Value,
}

impl Migration {
    /// Whether the migration applies to an execution: it is running on the old version, and its
    /// customer falls within the `share` percentage.
    pub fn selects(&self, workspace: &str, execution: &Execution) -> bool {
        // Use the key that the execution started with, so that a merge cannot move it into or out
        // of the share.
        let origin = execution.origin.as_deref();
        let (key, _) = Origin::key_and_run(origin, &execution.customer, execution.run);
        !execution.is_ended()
            && execution.version == self.from
            && (self.share == 0
                || is_in_share(workspace, &execution.journey, self.to, key, self.share))
    }

    /// The name that a stage of the old version has in the new one, whether or not that stage
    /// exists.
    pub fn rename<'a>(&'a self, stage: &'a str) -> &'a str {
        self.stages.get(stage).map_or(stage, String::as_str)
    }
}

impl<'a> MigrationVersions<'a> {
    /// Checks the parts of a migration that do not depend on an execution.
    ///
    /// # Errors
    /// The stage map names a stage that does not exist, or the versions key a signal type that the
    /// old one uses differently.
    pub fn check(&self) -> Result<(), Refusal> {
        let Migration { from, to, .. } = *self.migration;
        if from == to {
            return Err(Refusal::new(format_args!(
                "cannot migrate from version {from} to itself: choose two different versions"
            )));
        }

        let keeps_keys = match (&self.old.instance_key, &self.new.instance_key) {
            (Some(old), Some(new)) => {
                old.is_same_for_types(new, &|kind| self.old.uses_signal_type(kind))
            }
            (old, new) => old.is_none() && new.is_none(),
        };
        if !keeps_keys {
            return Err(Refusal::new(format_args!(
                "versions {from} and {to} differ in their `instance_key`, so signals might not reach the migrated \
                 executions: let them finish on version {from}"
            )));
        }

        for (before, after) in &self.migration.stages {
            for (version, compiled, name) in [(from, self.old, before), (to, self.new, after)] {
                if !compiled.by_name.contains_key(name) {
                    let near = closest_name(name, compiled.by_name.keys().map(String::as_str));
                    let hint = near.map_or(String::new(), |n| format!("; did you mean `{n}`?"));
                    return Err(Refusal::new(format_args!(
                        "the stage map names `{}`, which is not a stage of version {version}{hint}",
                        shorten(name)
                    )));
                }
            }
        }

        Ok(())
    }

    /// The stage of the new version that corresponds to a stage of the old one.
    pub fn counterpart(&self, stage: &str) -> Option<&'a Stage> {
        stage_named(self.new, self.migration.rename(stage))
    }

    /// The stage in which the executions of `stage` continue.
    ///
    /// # Errors
    /// The new version has no such stage, or it is an end or a split.
    pub fn target(&self, stage: &str) -> Result<&'a Stage, Refusal> {
        let to = self.migration.to;
        match self.counterpart(stage) {
            Some(target) if is_valid_target_stage(target) => Ok(target),
            Some(target) => Err(Refusal::new(format_args!(
                "stage `{stage}` maps to `{}`, which is {} in version {to}: map it to a stage in which customers wait",
                target.name,
                if target.end.is_some() { "an end" } else { "a split" }
            ))),
            None => Err(Refusal::new(format_args!(
                "stage `{stage}` has no counterpart in version {to}: map it to one of that version's stages"
            ))),
        }
    }
}

/// Whether executions can be migrated into a stage.
pub fn is_valid_target_stage(stage: &Stage) -> bool {
    stage.end.is_none() && stage.split.is_none()
}

pub(crate) fn stage_named<'a>(compiled: &'a CompiledJourney, name: &str) -> Option<&'a Stage> {
    compiled.stages.get(*compiled.by_name.get(name)?)
}
