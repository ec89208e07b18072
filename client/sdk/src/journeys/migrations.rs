//! Migrations of running executions to another version of their journey.

use crate::client::Client;
use crate::executions::batches::BatchSpec;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl BatchSpec {
    /// A batch that migrates the running executions of a journey. Use `filter` to migrate only some
    /// of them.
    ///
    /// ```no_run
    /// # async fn example(client: sojourn_sdk::Client) -> Result<(), sojourn_sdk::Error> {
    /// use sojourn_sdk::wire::Migration;
    /// use sojourn_sdk::{BatchSpec, Command};
    /// let migration = Migration {
    ///     from_version: 1,
    ///     to_version: 2,
    ///     stages: [("waiting".into(), "reminded".into())].into(),
    ///     ..Default::default()
    /// };
    /// let plan = client.plan_migration("trial", &migration, Default::default()).await?;
    /// if plan.refused == 0 && plan.contacted_at_once == 0 {
    ///     let batch = BatchSpec::migration("trial", migration, Default::default());
    ///     client.start_batch(&batch, &Command::new("ada", "new offer")).await?;
    /// }
    /// # Ok(())
    /// # }
    /// ```
    pub fn migration(
        journey: &str,
        migration: v1::Migration,
        filter: v1::ExecutionFilter,
    ) -> BatchSpec {
        let filter = v1::ExecutionFilter { journeys: vec![journey.to_owned()], ..filter };
        BatchSpec::new(v1::batch_operation::Operation::Migrate(migration), filter)
    }
}

impl Client {
    /// Previews a migration of the running executions that match `filter`, and changes nothing. A
    /// longer deadline lets the server examine more of them.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if the journey or a version does not exist, or
    /// [`crate::Code::Invalid`] if the stage map names an unknown stage. A stage that has
    /// executions but no counterpart in the new version is reported in the response.
    pub async fn plan_migration(
        &self,
        journey: &str,
        migration: &v1::Migration,
        filter: v1::ExecutionFilter,
    ) -> Result<v1::PlanMigrationResponse, Error> {
        let request = v1::PlanMigrationRequest {
            workspace: self.workspace.to_string(),
            journey: journey.to_owned(),
            migration: Some(migration.clone()),
            filter: Some(filter),
            text: String::new(),
        };
        self.call_patiently(rpc::journeys::PlanMigration, request).await
    }
}
