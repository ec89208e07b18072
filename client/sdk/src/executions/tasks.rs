//! The `Tasks` service, which manages the tasks that journeys assign to people.

use crate::client::Client;
use crate::executions::Command;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Lists open tasks, earliest due first. A `limit` of 0 means 100. `queue` and `claimed_by`
    /// filter the list unless they are empty.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn tasks(
        &self,
        queue: &str,
        claimed_by: &str,
        limit: u32,
    ) -> Result<v1::ListTasksResponse, Error> {
        let request = v1::ListTasksRequest {
            workspace: self.workspace.to_string(),
            queue: queue.to_owned(),
            claimed_by: claimed_by.to_owned(),
            limit,
        };
        self.call(rpc::tasks::List, request).await
    }

    /// Assigns a task to `to`, or releases it if `to` is empty.
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] if someone else has claimed the task or it is no longer open.
    pub async fn claim_task(
        &self,
        id: &str,
        to: &str,
        command: &Command,
    ) -> Result<v1::CommandResponse, Error> {
        let request = v1::ClaimTaskRequest {
            workspace: self.workspace.to_string(),
            id: id.to_owned(),
            to: to.to_owned(),
            request_id: command.id.clone(),
            actor: command.actor.clone(),
            reason: command.reason.clone(),
        };
        self.call_patiently(rpc::tasks::Claim, request).await
    }

    /// Completes a task with a result, or marks it as failed with a reason. If the task is awaited,
    /// the journey receives the result as `action.NAME.result`, and the command's reason as
    /// `action.NAME.notes`.
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] if the task is no longer open, or the result is not one of its
    /// outcomes.
    pub async fn complete_task(
        &self,
        id: &str,
        result: Result<&serde_json::Value, &str>,
        command: &Command,
    ) -> Result<v1::CommandResponse, Error> {
        let request = v1::CompleteTaskRequest {
            workspace: self.workspace.to_string(),
            id: id.to_owned(),
            result: result.map_or_else(|_| Vec::new(), |r| r.to_string().into_bytes()).into(),
            failed: result.err().unwrap_or_default().to_owned(),
            request_id: command.id.clone(),
            actor: command.actor.clone(),
            reason: command.reason.clone(),
        };
        self.call_patiently(rpc::tasks::Complete, request).await
    }

    /// Previews the effect of [`Client::complete_task`] on the customer's journey, without changing
    /// anything.
    ///
    /// # Errors
    /// As [`Client::complete_task`].
    pub async fn preview_task(
        &self,
        id: &str,
        result: Result<&serde_json::Value, &str>,
        notes: &str,
    ) -> Result<v1::PreviewTaskResponse, Error> {
        let request = v1::PreviewTaskRequest {
            workspace: self.workspace.to_string(),
            id: id.to_owned(),
            result: result.map_or_else(|_| Vec::new(), |r| r.to_string().into_bytes()).into(),
            failed: result.err().unwrap_or_default().to_owned(),
            reason: notes.to_owned(),
        };
        self.call(rpc::tasks::Preview, request).await
    }
}
