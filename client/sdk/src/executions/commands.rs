//! Manual operations of the `Executions` service.

use super::ExecutionRef;
use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

/// The details of a manual operation. Repeating an operation with the same ID has no effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Command {
    /// The idempotency key. Reuse it for retries.
    pub id: String,
    /// The name to record in the timeline.
    pub actor: String,
    /// The reason to record in the timeline.
    pub reason: String,
    /// If set, the operation fails unless the execution is still in this visit.
    pub expected_visit: Option<u32>,
}

impl Command {
    /// Creates a command with a new ID.
    pub fn new(actor: impl Into<String>, reason: impl Into<String>) -> Command {
        Command {
            id: uuid::Uuid::now_v7().to_string(),
            actor: actor.into(),
            reason: reason.into(),
            expected_visit: None,
        }
    }

    fn to_proto(&self, workspace: &str, execution: &ExecutionRef) -> v1::CommandRequest {
        v1::CommandRequest {
            execution: Some(execution.to_proto(workspace)),
            id: self.id.clone(),
            actor: self.actor.clone(),
            reason: self.reason.clone(),
            expected_visit: self.expected_visit,
        }
    }
}

impl Client {
    /// Moves an execution to a stage manually. With `run_actions`, it also runs the actions of the
    /// transition to that stage, if there is one.
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] if the execution has ended or is in another visit, or
    /// [`crate::Code::Invalid`] if the stage does not exist.
    pub async fn override_(
        &self,
        execution: &ExecutionRef,
        to: &str,
        run_actions: bool,
        command: &Command,
    ) -> Result<v1::CommandResponse, Error> {
        let command = Some(command.to_proto(&self.workspace, execution));
        let request = v1::OverrideRequest { command, to: to.to_owned(), run_actions };
        self.call_at(rpc::executions::Override, self.placement_hash_of(execution), request).await
    }

    /// Moves one execution to another version of its journey. To migrate many, use
    /// [`crate::BatchSpec::migration`].
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] if the execution has ended, is on another version, or cannot
    /// continue on the new one.
    pub async fn migrate(
        &self,
        execution: &ExecutionRef,
        migration: &v1::Migration,
        command: &Command,
    ) -> Result<v1::CommandResponse, Error> {
        let request = v1::MigrateRequest {
            command: Some(command.to_proto(&self.workspace, execution)),
            migration: Some(migration.clone()),
        };
        self.call_at(rpc::executions::Migrate, self.placement_hash_of(execution), request).await
    }

    /// Pauses an execution and queues its signals.
    ///
    /// # Errors
    /// The same as [`Client::override_`].
    pub async fn hold(
        &self,
        execution: &ExecutionRef,
        command: &Command,
    ) -> Result<v1::CommandResponse, Error> {
        let request = command.to_proto(&self.workspace, execution);
        self.call_at(rpc::executions::Hold, self.placement_hash_of(execution), request).await
    }

    /// Clears any incident and skips failed actions, even after the execution has ended.
    ///
    /// # Errors
    /// The same as [`Client::override_`].
    pub async fn clear_incident(
        &self,
        execution: &ExecutionRef,
        command: &Command,
    ) -> Result<v1::CommandResponse, Error> {
        let request = command.to_proto(&self.workspace, execution);
        self.call_at(rpc::executions::ClearIncident, self.placement_hash_of(execution), request)
            .await
    }

    /// Resumes a held execution and processes its queued inputs in order.
    ///
    /// # Errors
    /// The same as [`Client::override_`].
    pub async fn resume(
        &self,
        execution: &ExecutionRef,
        command: &Command,
    ) -> Result<v1::CommandResponse, Error> {
        let request = command.to_proto(&self.workspace, execution);
        self.call_at(rpc::executions::Resume, self.placement_hash_of(execution), request).await
    }

    /// Ends an execution manually.
    ///
    /// # Errors
    /// The same as [`Client::override_`].
    pub async fn stop(
        &self,
        execution: &ExecutionRef,
        outcome: Option<&str>,
        command: &Command,
    ) -> Result<v1::CommandResponse, Error> {
        let command = Some(command.to_proto(&self.workspace, execution));
        let request = v1::StopRequest { command, outcome: outcome.map(str::to_owned) };
        self.call_at(rpc::executions::Stop, self.placement_hash_of(execution), request).await
    }

    /// Retries a failed action, even after its execution has ended. `action` is its number in
    /// [`v1::Execution::failed`]. Set `new_key` to use a new idempotency key, in case the receiver
    /// has recorded the old one as processed.
    ///
    /// # Errors
    /// The same as [`Client::override_`], and [`crate::Code::Conflict`] if the action has not
    /// failed.
    pub async fn retry_action(
        &self,
        execution: &ExecutionRef,
        action: u64,
        new_key: bool,
        command: &Command,
    ) -> Result<v1::CommandResponse, Error> {
        let command = Some(command.to_proto(&self.workspace, execution));
        let request = v1::RetryActionRequest { command, action, new_key };
        self.call_at(rpc::executions::RetryAction, self.placement_hash_of(execution), request).await
    }

    /// Abandons a failed action.
    ///
    /// # Errors
    /// The same as [`Client::retry_action`].
    pub async fn skip_action(
        &self,
        execution: &ExecutionRef,
        action: u64,
        command: &Command,
    ) -> Result<v1::CommandResponse, Error> {
        let command = Some(command.to_proto(&self.workspace, execution));
        let request = v1::SkipActionRequest { command, action };
        self.call_at(rpc::executions::SkipAction, self.placement_hash_of(execution), request).await
    }
}
