//! `Executions.Migrate`, and the checks that it shares with batches and with the [`plan`].

pub(crate) mod plan;
mod summary;

use crate::audiences::usage;
use crate::executions::ExecutionsService;
use crate::executions::commands::ValidatedCommand;
use crate::journeys::{find_published, reject_generated_journey};
use sojourn_engine::catalog::JourneyView;
use sojourn_engine::convert::migration::migration_from_proto;
use sojourn_journey::executions::decide::CommandKind;
use sojourn_journey::executions::migration::{Migration, MigrationVersions};
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{self, with_reason};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::{rpc, v1};
use std::sync::Arc;
use tonic::{Code, Status};

/// A valid migration, with both of its versions.
pub(crate) struct CheckedMigration {
    pub migration: Migration,
    old: Arc<CompiledJourney>,
    new: Arc<CompiledJourney>,
}

impl CheckedMigration {
    fn new(
        journey: &JourneyView,
        migration: &v1::Migration,
        new: Arc<CompiledJourney>,
    ) -> Result<CheckedMigration, Status> {
        if migration.share > 100 {
            let why = "expected a percentage from 1 to 100, or 0 for all executions";
            return Err(errors::invalid_field("migration.share", why));
        }
        let checked = CheckedMigration {
            migration: migration_from_proto(migration),
            old: compiled_version(journey, migration.from_version)?,
            new,
        };
        checked
            .versions()
            .check()
            .map_err(|refusal| errors::invalid_field("migration", refusal.text))?;
        Ok(checked)
    }

    fn versions(&self) -> MigrationVersions<'_> {
        MigrationVersions { migration: &self.migration, old: &self.old, new: &self.new }
    }
}

/// Checks a migration between two published versions of a journey.
///
/// # Errors
/// The journey, a version or an audience of the new version does not exist, or the stage map or
/// share is invalid.
pub(crate) fn validate(
    api: &ApiContext,
    workspace: &str,
    journey: &str,
    migration: &v1::Migration,
) -> Result<CheckedMigration, Status> {
    reject_generated_journey(journey)?;
    let journey = find_published(api, workspace, journey)?;
    let new = compiled_version(&journey, migration.to_version)?;
    let complete = usage::require_existing(&api.catalog.state(), workspace, &new);
    complete.map_err(|why| with_reason(Code::FailedPrecondition, "no_audience", why))?;
    CheckedMigration::new(&journey, migration, new)
}

fn compiled_version(journey: &JourneyView, number: u32) -> Result<Arc<CompiledJourney>, Status> {
    let name = &journey.name;
    let Some(version) = journey.versions.get(&number).filter(|v| !v.deleted) else {
        let text = format!("{name} has no version {number}");
        return Err(with_reason(Code::NotFound, "not_found", text));
    };
    version.compiled.clone().map_err(|why| {
        let text = format!("version {number} of {name} cannot be compiled by this server: {why}");
        with_reason(Code::FailedPrecondition, "unreadable_journey", text)
    })
}

fn require_migration(migration: Option<&v1::Migration>) -> Result<&v1::Migration, Status> {
    migration.ok_or_else(|| errors::invalid_field("migration", "it is missing"))
}

impl ExecutionsService {
    pub(crate) async fn migrate(
        &self,
        call: CallContext,
        request: v1::MigrateRequest,
    ) -> Result<v1::CommandResponse, Status> {
        let migration = require_migration(request.migration.as_ref())?;
        let what = CommandKind::Migrate(Box::new(migration_from_proto(migration)));
        let order = ValidatedCommand::from_request(request.command.clone(), what)?;
        if !call.forwarded {
            let execution = request.command.as_ref().and_then(|c| c.execution.clone());
            let workspace = execution.as_ref().map(|e| e.workspace.clone());
            let get = v1::GetExecutionRequest { execution, options: None };
            let found = self.get(call, get).await?.execution.unwrap_or_default();
            let workspace = workspace.unwrap_or_default();
            let workspace = sojourn_node_runtime::fields::validate_workspace(&workspace)?;
            validate(&self.api, workspace, &found.journey, migration)?;
        }
        self.run_command(&call, &order, &request, rpc::executions::Migrate).await
    }
}
