//! Fetches what the rules need for a migration: the new version, and the values that it takes from earlier signals.

use super::AwakeCustomer;
use super::part::PartContext;
use crate::actors::execution::MigrationTarget;
use crate::catalog::WorkspaceView;
use crate::convert::value::identifier_to;
use crate::request::{Input, Reply};
use crate::shard::read::ReadError;
use crate::shard::read_backfill;
use sojourn_journey::compiled::Compiled;
use sojourn_journey::customer::{Customer, CustomerChange};
use sojourn_journey::decide::ByHand;
use sojourn_journey::execution::Execution;
use sojourn_journey::migration::{Backfill, Filled, Migration};
use sojourn_proto::v1;
use std::sync::Arc;
use std::time::Duration;

/// The reply when the migration may succeed later.
const fn try_again(cause: &'static str) -> Reply {
    Reply::Overloaded {
        cause,
        retry_after: Duration::from_millis(200),
    }
}

/// The migration that an input asks for, if any.
pub(super) fn asked_by(input: &Input) -> Option<&Migration> {
    match input {
        Input::Command { command, .. } => match &command.what {
            ByHand::Migrate(migration) => Some(migration),
            _ => None,
        },
        _ => None,
    }
}

impl AwakeCustomer {
    /// Adds the earlier signals that `happened` asks about to the customer, because the new version may be the first to ask.
    pub(super) async fn recall_for_migration(
        &mut self,
        workspace: &WorkspaceView,
        position: u64,
        customer: &mut Arc<Customer>,
    ) -> Result<CustomerChange, Reply> {
        let mut change = CustomerChange::default();
        if workspace.remembers_any() {
            change.activity = self.recall(workspace, position, customer).await?;
            Arc::make_mut(customer).activity.merge(&change.activity);
        }
        Ok(change)
    }

    /// Prepares the migration of an execution that is on the version `old`.
    pub(super) async fn migration_target(
        &self,
        context: PartContext<'_>,
        migration: &Migration,
        old: &Arc<Compiled>,
        execution: &Execution,
    ) -> Result<MigrationTarget, Reply> {
        let Migration { from, to, .. } = *migration;
        if !migration.selects(&self.me.workspace, execution) {
            return Err(Reply::Refused(if execution.version == from {
                format!("the customer is not in the {}% share", migration.share)
            } else {
                let on = execution.version;
                format!("the execution is on version {on}, not on version {from}")
            }));
        }
        let journey = context.workspace.journeys.get(&execution.journey);
        // The version was checked when the command was accepted, so this shard has not received it yet.
        let version = journey.and_then(|journey| journey.versions.get(&to));
        let version = version.ok_or(try_again("catalog"))?;
        let compiled = match &version.compiled {
            Ok(compiled) if !version.deleted => compiled.clone(),
            Ok(_) => return Err(Reply::Refused(format!("version {to} has been deleted"))),
            Err(_) => {
                let why = format!("version {to} cannot be compiled by this build of Sojourn");
                return Err(Reply::Refused(why));
            }
        };
        let filled = match Backfill::new(migration, (old, &compiled), execution, context.customer) {
            Some(backfill) => self.fill(backfill, context.customer, execution).await?,
            None => Filled::default(),
        };
        Ok(MigrationTarget { compiled, filled })
    }

    async fn fill(
        &self,
        mut backfill: Backfill,
        customer: &Customer,
        execution: &Execution,
    ) -> Result<Filled, Reply> {
        let Some(known) = self.known.clone() else {
            return Err(Reply::Internal("an execution has no customer".into()));
        };
        self.fill_from_merged(&mut backfill, customer, execution)
            .await?;
        // Only applied decisions are in the history.
        let pending = &self.context.pending;
        if let Some(applied) = known.last.and_then(|last| pending.fate_of(last)) {
            // The sender is dropped once the decision's fate is known.
            let _ = applied.await;
        }
        let (context, hash) = (self.context.clone(), self.me.hash);
        let id = execution.id(&self.me.workspace);
        let executor = self.context.env.executor.clone();
        let read = executor.blocking(move || -> Result<Backfill, ReadError> {
            read_backfill::from_history(&*context, (hash, &known), id, &mut backfill)?;
            Ok(backfill)
        });
        let read = read.await.map_err(|e| Reply::Internal(e.to_string()))?;
        let backfill = read.map_err(|error| match error {
            ReadError::Behind { .. } => Reply::Internal(error.to_string()),
            // Retrying would not help, and would hold up the rest of a batch.
            _ => Reply::Refused(format!("its history cannot be read: {error}")),
        })?;
        backfill.finish().map_err(|why| Reply::Refused(why.text))
    }

    /// Reads the part of an adopted execution's timeline that stayed at the records through which it has passed.
    async fn fill_from_merged(
        &self,
        backfill: &mut Backfill,
        customer: &Customer,
        execution: &Execution,
    ) -> Result<(), Reply> {
        let (Some(origin), Some(records)) = (&execution.origin, self.context.remote.records())
        else {
            return Ok(());
        };
        let mut keys = vec![origin.key.clone()];
        for key in customer.owned().chain(&customer.links.separated) {
            if !keys.contains(key) {
                keys.push(key.clone());
            }
        }
        keys.retain(|key| *key != self.me.key);
        for key in keys {
            let mut request = v1::TimelineRequest {
                execution: Some(v1::ExecutionRef {
                    workspace: self.me.workspace.to_string(),
                    id: execution.id(&self.me.workspace).to_string(),
                    ..Default::default()
                }),
                record: Some(identifier_to(&key)),
                ..Default::default()
            };
            loop {
                let page = records.timeline(request.clone()).await;
                let page = page.ok_or(try_again("history"))?;
                for entry in page.entries {
                    read_backfill::from_entry(entry, backfill)
                        .map_err(|e| Reply::Refused(e.to_string()))?;
                }
                if page.next_page_token.is_empty() {
                    break;
                }
                request.page_token = page.next_page_token;
            }
        }
        Ok(())
    }
}
