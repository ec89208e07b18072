//! Drafts, tests, plans and replays, which prepare a journey for publishing. Methods return
//! protobuf messages ([`crate::wire`]).

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Publishes a journey with all options: the expected live version, a note and tests. The
    /// client's workspace is used.
    ///
    /// # Errors
    /// The same as [`Client::publish`], and [`Code::Conflict`](crate::Code::Conflict) if a
    /// different version is live.
    pub async fn publish_version(
        &self,
        request: v1::PublishRequest,
    ) -> Result<v1::PublishResponse, Error> {
        let request = v1::PublishRequest { workspace: self.workspace.to_string(), ..request };
        self.call_patiently(rpc::journeys::Publish, request).await
    }

    /// Runs a test file against a definition, published or not, and returns the result of each
    /// step.
    ///
    /// # Errors
    /// Fails only if the tests could not be run. Problems in either file are reported in the
    /// response.
    pub async fn try_journey(&self, text: &str, tests: &str) -> Result<v1::TryResponse, Error> {
        let request = v1::TryRequest {
            workspace: self.workspace.to_string(),
            text: text.to_owned(),
            tests: tests.to_owned(),
            ..Default::default()
        };
        self.call_patiently(rpc::journeys::Try, request).await
    }

    /// Previews what publishing a definition would change, and counts the active executions.
    ///
    /// # Errors
    /// Fails only if the plan could not be made. Problems in the definition are reported in the
    /// response.
    pub async fn plan_publish(&self, text: &str) -> Result<v1::PlanPublishResponse, Error> {
        self.plan_version(v1::PlanPublishRequest { text: text.to_owned(), ..Default::default() })
            .await
    }

    /// Like [`Client::plan_publish`], with all options. The client's workspace is used.
    ///
    /// # Errors
    /// The same as [`Client::plan_publish`].
    pub async fn plan_version(
        &self,
        request: v1::PlanPublishRequest,
    ) -> Result<v1::PlanPublishResponse, Error> {
        let request = v1::PlanPublishRequest { workspace: self.workspace.to_string(), ..request };
        self.call_patiently(rpc::journeys::PlanPublish, request).await
    }

    /// Replays recorded signals through a journey's live version and a new definition. The client's
    /// workspace is used.
    ///
    /// # Errors
    /// [`Code::NotFound`](crate::Code::NotFound) if the journey does not exist.
    pub async fn replay(&self, request: v1::ReplayRequest) -> Result<v1::ReplayResponse, Error> {
        let request = v1::ReplayRequest { workspace: self.workspace.to_string(), ..request };
        self.call_patiently(rpc::journeys::Replay, request).await
    }

    /// Saves a journey's draft. If its current revision is not `expected_revision`, nothing is
    /// saved and the response's `saved` is false. The client's workspace is used.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn put_draft(
        &self,
        request: v1::PutDraftRequest,
    ) -> Result<v1::PutDraftResponse, Error> {
        let request = v1::PutDraftRequest { workspace: self.workspace.to_string(), ..request };
        self.call(rpc::journeys::PutDraft, request).await
    }

    /// Returns a journey's draft, if there is one.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn draft(&self, journey: &str) -> Result<Option<v1::Draft>, Error> {
        let request = v1::GetDraftRequest {
            workspace: self.workspace.to_string(),
            journey: journey.to_owned(),
        };
        let answer = self.call(rpc::journeys::GetDraft, request);
        Ok(answer.await?.draft)
    }

    /// Lists the workspace's drafts, without their text.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn drafts(&self) -> Result<Vec<v1::Draft>, Error> {
        let request = v1::ListDraftsRequest { workspace: self.workspace.to_string() };
        let answer = self.call(rpc::journeys::ListDrafts, request);
        Ok(answer.await?.drafts)
    }

    /// Deletes a journey's draft, provided that it has the expected revision. `None` accepts any
    /// revision.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn delete_draft(
        &self,
        journey: &str,
        expected_revision: Option<u64>,
        actor: &str,
    ) -> Result<v1::DeleteDraftResponse, Error> {
        let request = v1::DeleteDraftRequest {
            workspace: self.workspace.to_string(),
            journey: journey.to_owned(),
            expected_revision: expected_revision.unwrap_or_default(),
            actor: actor.to_owned(),
        };
        self.call(rpc::journeys::DeleteDraft, request).await
    }
}
