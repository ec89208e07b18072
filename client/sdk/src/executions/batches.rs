//! The `Batches` service, which applies one operation to all executions that match a filter.

use crate::client::Client;
use crate::executions::Command;
use sojourn_proto::rpc;
use sojourn_proto::v1::{self, batch_operation::Operation};
use sojourn_types::Error;
use std::time::{Duration, Instant};

/// The polling interval while following a batch or broadcast.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How long to keep polling while the cluster is unavailable.
pub(crate) const MAX_OUTAGE: Duration = Duration::from_secs(120);

/// What a batch does, and to which executions.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct BatchSpec {
    /// The operation.
    pub operation: Operation,
    /// The executions to apply it to.
    pub filter: v1::ExecutionFilter,
    /// If not empty, only the executions with these IDs; at most 1,000.
    pub executions: Vec<String>,
    /// Executions per second for the whole cluster; 0 means 1,000.
    pub rate: u32,
}

impl BatchSpec {
    /// A batch with the default rate.
    pub fn new(operation: Operation, filter: v1::ExecutionFilter) -> BatchSpec {
        BatchSpec { operation, filter, executions: Vec::new(), rate: 0 }
    }

    /// Sets the number of executions per second.
    #[must_use]
    pub fn with_rate(self, rate: u32) -> BatchSpec {
        BatchSpec { rate, ..self }
    }

    fn operation(&self) -> Option<v1::BatchOperation> {
        let operation = Some(self.operation.clone());
        Some(v1::BatchOperation { operation })
    }
}

impl Client {
    /// Counts the executions that a batch would select, without starting it.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the operation or the filter is invalid.
    pub async fn preview_batch(&self, spec: &BatchSpec) -> Result<v1::PreviewBatchResponse, Error> {
        let request = v1::PreviewBatchRequest {
            workspace: self.workspace.to_string(),
            operation: spec.operation(),
            filter: Some(spec.filter.clone()),
            executions: spec.executions.clone(),
        };
        self.call_patiently(rpc::batches::Preview, request).await
    }

    /// Starts a batch, which continues in the background. Repeating the command's ID returns the
    /// same batch.
    ///
    /// ```no_run
    /// # async fn example(client: sojourn_sdk::Client) -> Result<(), sojourn_sdk::Error> {
    /// use sojourn_sdk::wire::{ExecutionFilter, batch_operation::Operation};
    /// use sojourn_sdk::{BatchSpec, Command};
    /// let trials = ExecutionFilter { journeys: vec!["trial".into()], ..Default::default() };
    /// let hold = BatchSpec::new(Operation::Hold(Default::default()), trials);
    /// let started = client.start_batch(&hold, &Command::new("ada", "payment outage")).await?;
    /// let batch = client.wait_for_batch(started.batch.unwrap_or_default().number).await?;
    /// println!("{:?}", batch.counts);
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As for [`Client::preview_batch`], or [`crate::Code::Conflict`] if the workspace has too many
    /// unfinished batches.
    pub async fn start_batch(
        &self,
        spec: &BatchSpec,
        command: &Command,
    ) -> Result<v1::StartBatchResponse, Error> {
        let request = v1::StartBatchRequest {
            workspace: self.workspace.to_string(),
            id: command.id.clone(),
            actor: command.actor.clone(),
            reason: command.reason.clone(),
            operation: spec.operation(),
            filter: Some(spec.filter.clone()),
            executions: spec.executions.clone(),
            rate: spec.rate,
        };
        self.call_patiently(rpc::batches::Start, request).await
    }

    /// Returns a batch and its progress.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if the workspace has no such batch.
    pub async fn batch(&self, number: u64) -> Result<v1::Batch, Error> {
        let workspace = self.workspace.to_string();
        let request = v1::GetBatchRequest { workspace, number };
        self.call(rpc::batches::Get, request).await
    }

    /// Waits until a batch has ended, even if it is paused meanwhile.
    ///
    /// # Errors
    /// As for [`Client::batch`], or no node has responded for two minutes. The batch itself is
    /// unaffected.
    pub async fn wait_for_batch(&self, number: u64) -> Result<v1::Batch, Error> {
        self.follow_batch(number, |_| {}).await
    }

    /// Like [`Client::wait_for_batch`], but passes the batch to `progress` several times a second.
    ///
    /// # Errors
    /// As for [`Client::wait_for_batch`].
    pub async fn follow_batch(
        &self,
        number: u64,
        mut progress: impl FnMut(&v1::Batch),
    ) -> Result<v1::Batch, Error> {
        let mut responded = Instant::now();
        loop {
            match self.batch(number).await {
                Ok(batch) if batch.ended_at.is_some() => return Ok(batch),
                Ok(batch) => {
                    responded = Instant::now();
                    progress(&batch);
                }
                Err(error) if error.is_retryable() && responded.elapsed() < MAX_OUTAGE => {}
                Err(error) => return Err(error),
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Lists the workspace's unfinished batches and its latest finished ones, newest first.
    ///
    /// # Errors
    /// No node responded.
    pub async fn batches(&self) -> Result<Vec<v1::Batch>, Error> {
        let workspace = self.workspace.to_string();
        let listed = self.call(rpc::batches::List, v1::ListBatchesRequest { workspace });
        Ok(listed.await?.batches)
    }

    /// Pauses a batch.
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] if it has ended or been cancelled.
    pub async fn pause_batch(&self, number: u64, actor: &str) -> Result<v1::Batch, Error> {
        let request = self.batch_change_request(number, actor);
        self.call_patiently(rpc::batches::Pause, request).await
    }

    /// Continues a paused batch, or changes the rate of a running one. A `rate` of 0 keeps the
    /// rate.
    ///
    /// # Errors
    /// As for [`Client::pause_batch`].
    pub async fn resume_batch(
        &self,
        number: u64,
        rate: u32,
        actor: &str,
    ) -> Result<v1::Batch, Error> {
        let request = v1::ResumeBatchRequest {
            workspace: self.workspace.to_string(),
            number,
            actor: actor.to_owned(),
            rate,
        };
        self.call_patiently(rpc::batches::Resume, request).await
    }

    /// Stops a batch for good, without undoing anything.
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] if it has completed or failed.
    pub async fn cancel_batch(&self, number: u64, actor: &str) -> Result<v1::Batch, Error> {
        let request = self.batch_change_request(number, actor);
        self.call_patiently(rpc::batches::Cancel, request).await
    }

    /// Returns up to 1,000 of a batch's results, optionally only those with one outcome. Start with
    /// an empty `page_token`.
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] if the batch has not selected its executions yet, or its results
    /// are no longer kept.
    pub async fn batch_results(
        &self,
        number: u64,
        outcome: Option<v1::BatchOutcome>,
        page_token: &str,
    ) -> Result<v1::ListBatchResultsResponse, Error> {
        let request = v1::ListBatchResultsRequest {
            workspace: self.workspace.to_string(),
            number,
            outcome: outcome.unwrap_or_default().into(),
            page_size: 1_000,
            page_token: page_token.to_owned(),
        };
        self.call(rpc::batches::ListResults, request).await
    }

    fn batch_change_request(&self, number: u64, actor: &str) -> v1::ChangeBatchRequest {
        v1::ChangeBatchRequest {
            workspace: self.workspace.to_string(),
            number,
            actor: actor.to_owned(),
        }
    }
}
