//! The `Journeys` service: definitions, endpoints and reports. Methods return protobuf messages
//! ([`crate::wire`]).

mod drafts;
mod endpoint_trials;
mod experiments;
mod migrations;
mod ready;
pub(crate) mod secrets;

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::{Code, Error};

/// The effect of deactivating a journey on its active executions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Deactivation {
    /// Executions stop moving, and their signals and timers wait until the journey is activated
    /// again. New entries are refused; to queue them instead, use [`Client::pause_journey`].
    Hold,
    /// The journey is closed to entry, its signals are dropped and its timers wait.
    Drop,
    /// The journey is closed to entry, and active executions run to completion.
    Drain,
}

impl Client {
    /// Checks a journey definition in the same way as publishing does.
    ///
    /// # Errors
    /// Fails only if the check could not be run. Problems in the definition are reported in the
    /// response.
    pub async fn validate(&self, text: &str) -> Result<v1::ValidateResponse, Error> {
        let request = v1::ValidateRequest {
            workspace: self.workspace.to_string(),
            text: text.to_owned(),
            edited: None,
        };
        self.call(rpc::journeys::Validate, request).await
    }

    /// Creates an immutable version and makes it live for new executions. Identical text reuses the
    /// existing version.
    ///
    /// # Errors
    /// [`Code::Invalid`] if the definition has errors, which are listed as violations.
    pub async fn publish(&self, text: &str, actor: &str) -> Result<v1::PublishResponse, Error> {
        let request = v1::PublishRequest {
            workspace: self.workspace.to_string(),
            text: text.to_owned(),
            actor: actor.to_owned(),
            ..Default::default()
        };
        self.call_patiently(rpc::journeys::Publish, request).await
    }

    /// Lists the workspace's journeys.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn journeys(&self) -> Result<Vec<v1::JourneyInfo>, Error> {
        let request = v1::ListJourneysRequest { workspace: self.workspace.to_string() };
        let answer = self.call(rpc::journeys::List, request);
        Ok(answer.await?.journeys)
    }

    /// Returns a journey with the definition of one version, or of the live version if `None`.
    ///
    /// # Errors
    /// [`Code::NotFound`] if the journey does not exist.
    pub async fn journey(
        &self,
        name: &str,
        version: Option<u32>,
    ) -> Result<v1::GetJourneyResponse, Error> {
        let request = v1::GetJourneyRequest {
            workspace: self.workspace.to_string(),
            journey: name.to_owned(),
            version: version.unwrap_or_default(),
            ..Default::default()
        };
        self.call(rpc::journeys::Get, request).await
    }

    /// Reactivates a deactivated journey.
    ///
    /// # Errors
    /// [`Code::NotFound`] if the journey does not exist.
    pub async fn activate(&self, name: &str, actor: &str) -> Result<v1::JourneyInfo, Error> {
        let response = self.resume_journey(name, false, actor).await?;
        response.journey.ok_or_else(|| missing_field_error("a journey"))
    }

    /// Like [`Client::activate`], but reports how many customers were waiting to enter, and can
    /// discard their entries.
    ///
    /// # Errors
    /// [`Code::NotFound`] if the journey does not exist.
    pub async fn resume_journey(
        &self,
        name: &str,
        discard_entries: bool,
        actor: &str,
    ) -> Result<v1::ActivateResponse, Error> {
        let request = v1::ActivateRequest {
            discard_entries,
            admit_stale_entries: false,
            workspace: self.workspace.to_string(),
            journey: name.to_owned(),
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::journeys::Activate, request).await
    }

    /// Counts the customers whose entries into a paused journey are over 24 hours old, and those of
    /// them whom [`Client::activate_with_stale_entries`] would admit.
    ///
    /// # Errors
    /// The journey does not exist.
    pub async fn stale_entries(&self, name: &str) -> Result<v1::GetStaleEntriesResponse, Error> {
        let mut total = v1::GetStaleEntriesResponse::default();
        let mut page_token = String::new();
        loop {
            let request = v1::GetStaleEntriesRequest {
                workspace: self.workspace.to_string(),
                journey: name.to_owned(),
                page_token,
            };
            let page = self.call(rpc::journeys::GetStaleEntries, request).await?;
            total.stale += page.stale;
            total.admissible += page.admissible;
            page_token = page.next_page_token;
            if page_token.is_empty() {
                return Ok(total);
            }
        }
    }

    /// Like [`Client::resume_journey`], but also admits the `joins` and `leaves` entries that are
    /// over 24 hours old, if the change of membership still holds.
    ///
    /// # Errors
    /// The journey does not exist.
    pub async fn activate_with_stale_entries(
        &self,
        name: &str,
        actor: &str,
    ) -> Result<v1::ActivateResponse, Error> {
        let request = v1::ActivateRequest {
            workspace: self.workspace.to_string(),
            journey: name.to_owned(),
            actor: actor.to_owned(),
            discard_entries: false,
            admit_stale_entries: true,
        };
        self.call_patiently(rpc::journeys::Activate, request).await
    }

    /// Pauses a journey. Its signals, timers and entries wait until it is activated again.
    ///
    /// # Errors
    /// [`Code::NotFound`] if the journey does not exist.
    pub async fn pause_journey(&self, name: &str, actor: &str) -> Result<v1::JourneyInfo, Error> {
        let request = v1::DeactivateRequest {
            workspace: self.workspace.to_string(),
            journey: name.to_owned(),
            mode: v1::JourneyState::Held.into(),
            actor: actor.to_owned(),
            entries_wait: true,
        };
        self.call_patiently(rpc::journeys::Deactivate, request)
            .await?
            .journey
            .ok_or_else(|| missing_field_error("a journey"))
    }

    /// Deactivates a journey.
    ///
    /// # Errors
    /// [`Code::NotFound`] if the journey does not exist.
    pub async fn deactivate(
        &self,
        name: &str,
        mode: Deactivation,
        actor: &str,
    ) -> Result<v1::JourneyInfo, Error> {
        let mode = match mode {
            Deactivation::Hold => v1::JourneyState::Held,
            Deactivation::Drop => v1::JourneyState::Dropped,
            Deactivation::Drain => v1::JourneyState::Draining,
        };
        let request = v1::DeactivateRequest {
            workspace: self.workspace.to_string(),
            journey: name.to_owned(),
            mode: mode.into(),
            entries_wait: false,
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::journeys::Deactivate, request)
            .await?
            .journey
            .ok_or_else(|| missing_field_error("a journey"))
    }

    /// Deletes a journey or version that has no active executions. Its timelines stay readable, and
    /// publishing it again restores it.
    ///
    /// # Errors
    /// [`Code::Conflict`] if it has active executions, or [`Code::NotFound`] if it does not exist.
    pub async fn delete_journey(
        &self,
        name: &str,
        version: Option<u32>,
        actor: &str,
    ) -> Result<(), Error> {
        let request = v1::DeleteJourneyRequest {
            workspace: self.workspace.to_string(),
            journey: name.to_owned(),
            actor: actor.to_owned(),
            version: version.unwrap_or_default(),
        };
        self.call_patiently(rpc::journeys::Delete, request).await.map(drop)
    }

    /// Returns a report on one version of a journey, or on all versions if `None`.
    ///
    /// # Errors
    /// [`Code::NotFound`] if the journey does not exist.
    pub async fn report(
        &self,
        name: &str,
        version: Option<u32>,
    ) -> Result<v1::ReportResponse, Error> {
        let request = v1::ReportRequest {
            workspace: self.workspace.to_string(),
            journey: name.to_owned(),
            version: version.unwrap_or_default(),
            ..Default::default()
        };
        self.call(rpc::journeys::Report, request).await
    }

    /// Creates or updates an endpoint.
    ///
    /// # Errors
    /// [`Code::Invalid`] with the invalid fields.
    pub async fn put_endpoint(
        &self,
        endpoint: v1::Endpoint,
        actor: &str,
    ) -> Result<v1::Endpoint, Error> {
        let response = self.put_endpoint_with_warnings(endpoint, actor).await?;
        response.endpoint.ok_or_else(|| missing_field_error("an endpoint"))
    }

    /// As [`Client::put_endpoint`], and also returns warnings, such as about a credential that the
    /// server cannot read.
    ///
    /// # Errors
    /// As [`Client::put_endpoint`].
    pub async fn put_endpoint_with_warnings(
        &self,
        endpoint: v1::Endpoint,
        actor: &str,
    ) -> Result<v1::PutEndpointResponse, Error> {
        let request = v1::PutEndpointRequest {
            workspace: self.workspace.to_string(),
            endpoint: Some(endpoint),
            actor: actor.to_owned(),
            ..Default::default()
        };
        self.call(rpc::journeys::PutEndpoint, request).await
    }

    /// Lists the workspace's endpoints.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn endpoints(&self) -> Result<Vec<v1::Endpoint>, Error> {
        Ok(self.endpoint_states().await?.endpoints)
    }

    /// Lists the workspace's endpoints with their state: the circuit breaker, and the numbers of
    /// running and queued webhooks.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn endpoint_states(&self) -> Result<v1::ListEndpointsResponse, Error> {
        let request = v1::ListEndpointsRequest { workspace: self.workspace.to_string() };
        self.call(rpc::journeys::ListEndpoints, request).await
    }

    /// Deletes an endpoint.
    ///
    /// # Errors
    /// [`Code::NotFound`] if the endpoint does not exist, or [`Code::Conflict`] if a live journey
    /// uses it.
    pub async fn delete_endpoint(&self, name: &str, actor: &str) -> Result<(), Error> {
        let request = v1::DeleteEndpointRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            actor: actor.to_owned(),
        };
        self.call(rpc::journeys::DeleteEndpoint, request).await.map(drop)
    }
}

fn missing_field_error(what: &str) -> Error {
    Error::new(
        Code::Internal,
        format!("the server responded without {what}; is it newer than this client?"),
    )
}
