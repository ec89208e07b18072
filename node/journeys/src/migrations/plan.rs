//! `Journeys.PlanMigration`, which tries a migration on copies of the executions. It changes
//! nothing.

use super::summary::{self, MigrationSummary};
use super::{CheckedMigration, require_migration, validate};
use crate::audiences::{audience_index, membership};
use crate::executions::filter::{Filter, require_audiences};
use crate::executions::list::visit_executions;
use crate::executions::out_of_order::MissedSignalReader;
use crate::executions::{read_error_status, run_blocking_read};
use crate::journeys::{JourneysService, find_published, reject_generated_journey};
use sojourn_engine::owner::Shard;
use sojourn_engine::past::with_backfilled_activity;
use sojourn_engine::shard::queries::read::{self, ReadError};
use sojourn_engine::shard::queries::read_backfill;
use sojourn_engine::shard::replica::customer::{CustomerState, customer_of};
use sojourn_journey::customers::contact::message::{action_at, is_staff_email};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::plan::{Catalog, JourneyState};
use sojourn_journey::executions::decide::{JourneyGate, Moment};
use sojourn_journey::executions::event::Action;
use sojourn_journey::executions::execution::{Execution, Status as ExecutionStatus};
use sojourn_journey::executions::migration::{Backfill, BackfilledValues, preview};
use sojourn_node_runtime::errors;
use sojourn_node_runtime::every_shard::every_shard;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::{rpc, v1};
use std::borrow::Cow;
use std::sync::Arc;
use std::time::Instant;
use tonic::Status;

impl JourneysService {
    pub(crate) async fn plan_migration(
        &self,
        call: CallContext,
        request: v1::PlanMigrationRequest,
    ) -> Result<v1::PlanMigrationResponse, Status> {
        let space = validate_workspace(&request.workspace)?;
        require_audiences(&self.api, space, request.filter.as_ref())?;
        let checked = &Arc::new(self.check_migration(space, &request).await?);

        let mut wanted = request.filter.clone().unwrap_or_default();
        if wanted.statuses.is_empty() {
            wanted.statuses = vec![v1::Status::Active as i32, v1::Status::Held as i32];
        }
        let filter = Filter::from_proto(space, Some(wanted)).await?;
        let filter = &Arc::new(filter.with_linked_identifiers(&self.api, &call).await?);

        // Shards take turns, so each gets only part of the time for trying its executions. Counting
        // them is cheap.
        let shards = call.shards(0, self.api.shards.count()).count();
        let slice = call.time_left() / u32::try_from(shards.max(4)).unwrap_or(u32::MAX) * 3 / 4;
        let here = |shard: Arc<Shard>, until| {
            let checked = checked.clone();
            let filter = filter.clone();
            run_blocking_read(move || {
                plan_shard(&shard, &checked, &filter, Instant::now() + slice, until)
                    .map_err(|e| read_error_status(&e))
            })
        };
        let method = rpc::journeys::PlanMigration;
        let (parts, missing) = every_shard(&self.api, &call, &request, here, method).await?;
        Ok(summary::merge(checked.versions(), parts, missing))
    }

    async fn check_migration(
        &self,
        space: &str,
        request: &v1::PlanMigrationRequest,
    ) -> Result<CheckedMigration, Status> {
        let migration = require_migration(request.migration.as_ref())?;
        if request.text.is_empty() {
            return validate(&self.api, space, &request.journey, migration);
        }
        reject_generated_journey(&request.journey)?;
        let journey = find_published(&self.api, space, &request.journey)?;
        let invalid = |why: String| errors::invalid_field("text", why);
        let new = match self.compile(space, request.text.clone()).await? {
            Ok(checked) => checked.compiled,
            Err(problems) => {
                let first = problems.first().map(ToString::to_string);
                return Err(invalid(first.unwrap_or_default()));
            }
        };
        if new.name != journey.name {
            let why = format!("it defines {}, not {}", new.name, journey.name);
            return Err(invalid(why));
        }
        CheckedMigration::new(&journey, migration, Arc::new(new))
    }
}

/// Counts a shard's executions until `until`, and tries those that it reaches before `try_until`.
fn plan_shard(
    shard: &Arc<Shard>,
    checked: &CheckedMigration,
    filter: &Filter,
    try_until: Instant,
    until: Instant,
) -> Result<v1::PlanMigrationResponse, ReadError> {
    let workspace = filter.workspace.as_str();
    let journey = &checked.old.name;
    let view = shard.view();
    let state = view.workspace(workspace).map(|w| w.state(journey));
    let mut moment = Moment::now(sojourn_engine::clock::wall());
    if matches!(state, Some(JourneyState::Held | JourneyState::Dropped)) {
        moment.gate = JourneyGate::Held;
    }

    let mut summary = MigrationSummary::default();
    let mut result = Ok(());
    let stopped = visit_executions(shard, filter, None, until, |(hash, ..), execution| {
        if execution.journey == *journey && checked.migration.selects(workspace, execution) {
            summary.count_selected(&execution.visit.stage);
            if Instant::now() < try_until {
                let trial = MigrationDryRun { shard, checked, workspace, moment };
                result = trial.run(hash, execution, &mut summary);
            }
        }
        result.is_ok()
    })?;
    result?;
    Ok(summary.finish(stopped.is_some()))
}

struct MigrationDryRun<'a> {
    shard: &'a Shard,
    checked: &'a CheckedMigration,
    workspace: &'a str,
    moment: Moment,
}

impl MigrationDryRun<'_> {
    fn run(
        &self,
        hash: u64,
        execution: &Execution,
        into: &mut MigrationSummary,
    ) -> Result<(), ReadError> {
        let (bucket, _) = read::bucket(self.shard, hash)?;
        let Some(known) = customer_of(&bucket, self.workspace, &execution.customer) else {
            return Ok(());
        };

        let CheckedMigration { old, new, migration, .. } = self.checked;
        let customer = self.refreshed_customer(hash, known)?;
        let id = execution.id(self.workspace);
        let filled = match Backfill::new(migration, (old, new), execution, &customer) {
            None => Ok(BackfilledValues::default()),
            Some(mut backfill) => {
                read_backfill::from_history(self.shard, (hash, known), id, &mut backfill)?;
                // An adopted execution's earlier signals are on another shard, so it counts as not
                // examined.
                if execution.origin.is_some() && !backfill.has_start() {
                    return Ok(());
                }
                backfill.finish()
            }
        };

        let versions = self.checked.versions();
        let reader = MissedSignalReader {
            shard: self.shard,
            hash,
            record: known,
            execution,
            compiled: new,
            now: self.moment.at,
        };
        let period = new.reorder_within.filter(|_| versions.extends_reordering());
        let history = match period.map_or(Ok(None), |period| reader.read_recent_signals(period)) {
            // A merged record is unavailable, so the execution counts as not examined.
            Err(ReadError::Elsewhere) => return Ok(()),
            history => history?,
        };

        match filled.and_then(|f| preview(versions, execution, &customer, &f, history, self.moment))
        {
            Ok(preview) => {
                let reaches_customer = |action: &Action| {
                    let defined = action_at(new, &action.place);
                    action.kind.can_be_message()
                        && !defined.is_some_and(|defined| is_staff_email(defined, &customer))
                };
                let contacts = preview.actions.iter().any(reaches_customer);
                let is_held = execution.status == ExecutionStatus::Held
                    || self.moment.gate == JourneyGate::Held;
                into.add_migratable(preview, contacts, is_held);
            }
            Err(refusal) => into.add_refused_execution(refusal.text, id),
        }
        Ok(())
    }

    /// The customer, with their current memberships and activity.
    fn refreshed_customer(
        &self,
        hash: u64,
        known: &CustomerState,
    ) -> Result<Arc<Customer>, ReadError> {
        let index = audience_index(&self.shard.view(), self.workspace);
        let now = self.moment.at;
        let customer = match membership::refreshed_if_stale(self.shard, &index, hash, known, now)? {
            Cow::Borrowed(_) => known.customer.clone(),
            Cow::Owned(updated) => Arc::new(updated),
        };
        with_backfilled_activity(&self.shard.context, hash, known, customer)
    }
}
