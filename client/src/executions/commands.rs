//! Commands of the `Executions` service: what an operator does to an execution by hand.

use super::ExecutionRef;
use crate::client::Client;
use crate::error::Error;
use sojourn_proto::v1::{self, executions_client::ExecutionsClient};

/// Who commands, why, and under which id: the same id again is the same command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Command {
    /// Chosen once by the sender.
    pub id: String,
    /// Who.
    pub actor: String,
    /// Why.
    pub reason: String,
    /// Refused when the execution is in another visit.
    pub expected_visit: Option<u32>,
}

impl Command {
    /// A command with a fresh id.
    pub fn new(actor: impl Into<String>, reason: impl Into<String>) -> Command {
        Command {
            id: uuid::Uuid::now_v7().to_string(),
            actor: actor.into(),
            reason: reason.into(),
            expected_visit: None,
        }
    }

    fn wire(&self, workspace: &str, execution: &ExecutionRef) -> v1::CommandRequest {
        v1::CommandRequest {
            execution: Some(execution.wire(workspace)),
            id: self.id.clone(),
            actor: self.actor.clone(),
            reason: self.reason.clone(),
            expected_visit: self.expected_visit,
        }
    }
}

impl Client {
    /// Moves an execution to a stage by hand. `run_actions`: the transition's actions too, where one leads there.
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] when it has ended or is in another visit, [`crate::Code::Invalid`] for a stage that
    /// does not exist.
    pub async fn override_(
        &self,
        execution: &ExecutionRef,
        to: &str,
        run_actions: bool,
        command: &Command,
    ) -> Result<v1::CommandResponse, Error> {
        let command = Some(command.wire(&self.workspace, execution));
        let request = v1::OverrideRequest {
            command,
            to: to.to_owned(),
            run_actions,
        };
        self.call_at(
            self.place_of(execution),
            request,
            async |channel, request| ExecutionsClient::new(channel).r#override(request).await,
        )
        .await
    }

    /// Holds an execution: nothing moves, signals wait.
    ///
    /// # Errors
    /// As [`Client::override_`].
    pub async fn hold(
        &self,
        execution: &ExecutionRef,
        command: &Command,
    ) -> Result<v1::CommandResponse, Error> {
        let request = command.wire(&self.workspace, execution);
        self.call_at(
            self.place_of(execution),
            request,
            async |channel, request| ExecutionsClient::new(channel).hold(request).await,
        )
        .await
    }

    /// Ends the incident of an execution, whatever it is of; failed actions are skipped. Also after the execution has ended.
    ///
    /// # Errors
    /// As [`Client::override_`].
    pub async fn clear_incident(
        &self,
        execution: &ExecutionRef,
        command: &Command,
    ) -> Result<v1::CommandResponse, Error> {
        let request = command.wire(&self.workspace, execution);
        self.call_at(
            self.place_of(execution),
            request,
            async |channel, request| ExecutionsClient::new(channel).clear_incident(request).await,
        )
        .await
    }

    /// Lets a held execution go on; what waited is decided in order.
    ///
    /// # Errors
    /// As [`Client::override_`].
    pub async fn resume(
        &self,
        execution: &ExecutionRef,
        command: &Command,
    ) -> Result<v1::CommandResponse, Error> {
        let request = command.wire(&self.workspace, execution);
        self.call_at(
            self.place_of(execution),
            request,
            async |channel, request| ExecutionsClient::new(channel).resume(request).await,
        )
        .await
    }

    /// Ends an execution by hand.
    ///
    /// # Errors
    /// As [`Client::override_`].
    pub async fn stop(
        &self,
        execution: &ExecutionRef,
        outcome: Option<&str>,
        command: &Command,
    ) -> Result<v1::CommandResponse, Error> {
        let command = Some(command.wire(&self.workspace, execution));
        let request = v1::StopRequest {
            command,
            outcome: outcome.map(str::to_owned),
        };
        self.call_at(
            self.place_of(execution),
            request,
            async |channel, request| ExecutionsClient::new(channel).stop(request).await,
        )
        .await
    }

    /// Has a failed action tried again, also after its execution has ended. `action`: its number, from
    /// [`v1::Execution::failed`]. `new_key`: under a new idempotency key, for a receiver that remembers the old one as
    /// done.
    ///
    /// # Errors
    /// As [`Client::override_`]; [`crate::Code::Conflict`] also when the action has not failed.
    pub async fn retry_action(
        &self,
        execution: &ExecutionRef,
        action: u64,
        new_key: bool,
        command: &Command,
    ) -> Result<v1::CommandResponse, Error> {
        let command = Some(command.wire(&self.workspace, execution));
        let request = v1::RetryActionRequest {
            command,
            action,
            new_key,
        };
        self.call_at(
            self.place_of(execution),
            request,
            async |channel, request| ExecutionsClient::new(channel).retry_action(request).await,
        )
        .await
    }

    /// Settles a failed action that is not wanted any more.
    ///
    /// # Errors
    /// As [`Client::retry_action`].
    pub async fn skip_action(
        &self,
        execution: &ExecutionRef,
        action: u64,
        command: &Command,
    ) -> Result<v1::CommandResponse, Error> {
        let command = Some(command.wire(&self.workspace, execution));
        let request = v1::SkipActionRequest { command, action };
        self.call_at(
            self.place_of(execution),
            request,
            async |channel, request| ExecutionsClient::new(channel).skip_action(request).await,
        )
        .await
    }
}
