//! A worker that handles `call` actions through the `Workers` service.

use crate::client::Client;
use sojourn_proto::rpc;
use sojourn_proto::v1::{self, call_result::What};
use sojourn_types::{Code, Error};
use std::future::Future;
use std::time::Duration;
use tokio::task::JoinSet;

/// How long each poll waits for the first call.
const POLL_TIMEOUT: Duration = Duration::from_secs(3);
/// The delay before polling again after an error.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// A worker that takes and handles calls.
#[derive(Clone)]
pub struct Worker {
    client: Client,
    names: Vec<String>,
    capacity: usize,
    lease: Duration,
    name: String,
}

impl Client {
    /// Creates a worker for calls with these names (the `to` of a `call` action).
    ///
    /// ```no_run
    /// # async fn example(client: sojourn_sdk::Client) -> Result<(), sojourn_sdk::Error> {
    /// let worker = client.worker(["credit_check"]).capacity(8);
    /// worker.run(async |call| {
    ///     println!("{} asks for {}", call.journey, String::from_utf8_lossy(&call.data));
    ///     Ok(serde_json::json!({ "score": 700 }))
    /// })
    /// .await
    /// # }
    /// ```
    pub fn worker(&self, names: impl IntoIterator<Item = impl Into<String>>) -> Worker {
        Worker {
            client: self.clone(),
            names: names.into_iter().map(Into::into).collect(),
            capacity: 1,
            lease: Duration::from_secs(30),
            name: String::new(),
        }
    }
}

impl Worker {
    /// Sets the maximum number of concurrent calls. The default is 1.
    #[must_use]
    pub fn capacity(mut self, calls: usize) -> Worker {
        self.capacity = calls.max(1);
        self
    }

    /// Sets how long to wait before reassigning a call if this worker dies. The default is 30
    /// seconds. A running worker renews the lease of a call that takes longer.
    #[must_use]
    pub fn lease(mut self, lease: Duration) -> Worker {
        self.lease = lease.max(Duration::from_secs(1));
        self
    }

    /// Sets the name that appears in timelines.
    #[must_use]
    pub fn named(mut self, name: &str) -> Worker {
        name.clone_into(&mut self.name);
        self
    }

    /// Handles calls until the server rejects the worker's request or credentials. `work` returns a
    /// JSON result of at most 4 KiB for the journey, or an error, which retries the call after a
    /// delay. A call can be delivered twice, so use [`v1::Call::key`] to detect repeats.
    ///
    /// # Errors
    /// [`Code::Invalid`] if there are no names or too many, or [`Code::Denied`] if the worker may
    /// not take calls.
    pub async fn run<F, W>(self, work: F) -> Result<(), Error>
    where
        F: Fn(v1::Call) -> W,
        W: Future<Output = Result<serde_json::Value, String>> + Send + 'static,
    {
        let mut running = JoinSet::new();
        loop {
            while running.len() >= self.capacity {
                running.join_next().await;
            }
            while running.try_join_next().is_some() {}

            // Never cancel a poll to ask for more: calls in the dropped response would wait until
            // their leases expire.
            match self.poll_calls(self.capacity - running.len()).await {
                Ok(calls) => {
                    for call in calls {
                        let worker = self.clone();
                        let done = work(call.clone());
                        running.spawn(async move { worker.handle_call(call, done).await });
                    }
                }
                Err(error) if matches!(error.code(), Code::Invalid | Code::Denied) => {
                    return Err(error);
                }
                Err(_) => tokio::time::sleep(RETRY_DELAY).await,
            }
        }
    }

    async fn poll_calls(&self, most: usize) -> Result<Vec<v1::Call>, Error> {
        let request = v1::TakeCallsRequest {
            workspace: self.client.workspace.to_string(),
            names: self.names.clone(),
            most: u32::try_from(most).unwrap_or(u32::MAX),
            lease_ms: u32::try_from(self.lease.as_millis()).unwrap_or(u32::MAX),
            wait_ms: u32::try_from(POLL_TIMEOUT.as_millis()).unwrap_or(u32::MAX),
            look: false,
        };
        let answer = self.client.call_patiently(rpc::workers::Take, request);
        Ok(answer.await?.calls)
    }

    async fn handle_call(
        &self,
        call: v1::Call,
        done: impl Future<Output = Result<serde_json::Value, String>>,
    ) {
        let mut done = std::pin::pin!(done);
        let result = loop {
            tokio::select! {
                result = &mut done => break result,
                () = tokio::time::sleep(self.lease / 2) => {
                    let ms = u32::try_from(self.lease.as_millis()).unwrap_or(u32::MAX);
                    // If the renewal is lost, another worker may repeat the call.
                    let _ = self.settle(&call.id, What::ExtendMs(ms)).await;
                }
            }
        };
        let what = match result {
            Ok(result) => What::Done(result.to_string().into()),
            Err(error) => What::Failed(v1::CallFailure { error, ..Default::default() }),
        };
        // If the result is lost, the lease expires and the call is retried.
        let _ = self.settle(&call.id, what).await;
    }

    async fn settle(&self, id: &str, what: What) -> Result<v1::SettleCallResponse, Error> {
        let request = v1::SettleCallRequest {
            workspace: self.client.workspace.to_string(),
            result: Some(v1::CallResult { id: id.to_owned(), what: Some(what) }),
            worker: self.name.clone(),
        };
        self.client.call_patiently(rpc::workers::Settle, request).await
    }
}
