//! The ready journeys, such as an abandoned checkout, which the server turns into drafts.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;
use std::collections::BTreeMap;

impl Client {
    /// Lists the ready journeys, with what each needs from the workspace.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn ready_journeys(&self) -> Result<Vec<v1::ReadyJourney>, Error> {
        let request = v1::ListReadyJourneysRequest { workspace: self.workspace.to_string() };
        Ok(self.call_patiently(rpc::readyjourneys::List, request).await?.journeys)
    }

    /// Returns a ready journey and its files as these answers would make them, and saves nothing.
    /// `journey` is the new journey's name, or empty for the default.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if an answer is invalid.
    pub async fn ready_journey(
        &self,
        name: &str,
        answers: BTreeMap<String, String>,
        journey: &str,
    ) -> Result<v1::GetReadyJourneyResponse, Error> {
        let request = v1::GetReadyJourneyRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            answers,
            journey: journey.to_owned(),
        };
        self.call_patiently(rpc::readyjourneys::Get, request).await
    }

    /// Lists the live copies of ready journeys that lack a correction. With a `journey`, the result
    /// has only that one, and includes its corrected definition unless it has been edited.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn ready_corrections(
        &self,
        journey: &str,
    ) -> Result<Vec<v1::ReadyCorrection>, Error> {
        let request = v1::ListReadyCorrectionsRequest {
            workspace: self.workspace.to_string(),
            journey: journey.to_owned(),
        };
        Ok(self.call_patiently(rpc::readyjourneys::ListCorrections, request).await?.corrections)
    }

    /// Saves a ready journey as a draft, with its tests, emails and audience. `journey` is the
    /// draft's name, or empty for the default. It gets a number if it is taken.
    ///
    /// # Errors
    /// Fails if an answer is invalid or missing, or the workspace lacks a signal that it needs.
    pub async fn create_ready_journey(
        &self,
        name: &str,
        answers: BTreeMap<String, String>,
        journey: &str,
        actor: &str,
    ) -> Result<v1::CreateReadyJourneyResponse, Error> {
        let request = v1::CreateReadyJourneyRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            answers,
            journey: journey.to_owned(),
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::readyjourneys::Create, request).await
    }
}
