//! Publishes versions and migrates executions in a simulation.

use super::{Key, Simulation};
use crate::customers::customer::Customer;
use crate::customers::turn::MigrationTarget;
use crate::data::signal::Signal;
use crate::executions::decide::{Command, CommandKind, Refusal};
use crate::executions::event::Event;
use crate::executions::execution::Execution;
use crate::executions::migration::{Backfill, BackfilledValues, Migration};
use crate::language::compiled::CompiledJourney;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The events of each decision and the signal that caused it, by the execution's original key (from
/// before any merge).
pub(super) type Timelines = BTreeMap<Key, Vec<(Option<Signal>, Vec<Event>)>>;

impl Simulation<'_> {
    /// Keeps every decision and signal from now on. They are needed to migrate to a version that
    /// uses earlier signals, to fill an audience that is saved later, and to count activity for
    /// `idle` in history that is imported later.
    pub fn keep_timelines(&mut self) {
        self.timelines.get_or_insert_default();
    }

    /// Makes a new version of a journey live, and returns its number.
    pub fn publish(&mut self, compiled: Arc<CompiledJourney>) -> u32 {
        let version = self.journeys.publish(compiled, self.now());
        self.sweep();
        version
    }

    /// Migrates one execution.
    ///
    /// # Errors
    /// A server would refuse it, or the execution or a version does not exist.
    pub fn migrate(&mut self, key: &Key, migration: &Migration) -> Result<(), Refusal> {
        let command = Command {
            id: "migrate".to_owned(),
            actor: "simulation".to_owned(),
            reason: String::new(),
            expected_visit: None,
            what: CommandKind::Migrate(Box::new(migration.clone())),
        };
        self.command(key, &command)?;
        self.advance(self.now());
        Ok(())
    }

    /// Looks up a migration's target version, and backfills the values that it needs from the
    /// execution's timeline.
    pub(super) fn prepare_migration_target(
        &self,
        migration: &Migration,
        old: &Arc<CompiledJourney>,
        state: &Execution,
        customer: &Arc<Customer>,
    ) -> Result<MigrationTarget, Refusal> {
        let compiled = self
            .version(&state.journey, migration.to)
            .ok_or_else(|| Refusal::new("there is no such version"))?;
        let mut filled = BackfilledValues::default();
        if let Some(mut backfill) = Backfill::new(migration, (old, &compiled), state, customer) {
            let timeline =
                self.timelines.as_ref().and_then(|all| all.get(&Key::before_merges(state)));
            for (cause, events) in timeline.into_iter().flatten() {
                backfill.record(cause.as_ref(), events);
            }
            filled = backfill.finish()?;
        }
        Ok(MigrationTarget { compiled, filled })
    }
}
