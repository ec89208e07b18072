//! The part of the `Audiences` service that enrols lists of people in journeys.

mod broadcasts;
mod definitions;

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Parses a CSV file of people on the server, and returns one page of its rows. If the request
    /// has no `columns`, the server suggests a role for each column. The request's workspace is
    /// replaced by the client's.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the file cannot be read or is too large.
    pub async fn read_audience(
        &self,
        mut request: v1::ReadAudienceRequest,
    ) -> Result<v1::ReadAudienceResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call_patiently(rpc::audiences::Read, request).await
    }

    /// Returns the identifier and attribute names that the workspace already uses, for mapping the
    /// columns of a contact list.
    ///
    /// # Errors
    /// The caller may not read executions.
    pub async fn column_hints(&self) -> Result<v1::GetColumnHintsResponse, Error> {
        let request = v1::GetColumnHintsRequest { workspace: self.workspace.to_string() };
        self.call(rpc::audiences::GetColumnHints, request).await
    }

    /// Enrols up to 1,000 people in a journey, or with `dry_run` reports what that would do. People
    /// who are or have been in the journey are skipped, so repeating a request is safe. The
    /// request's workspace is replaced by the client's.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if the journey does not exist; [`crate::Code::Invalid`] if the
    /// type is not one of its entry signals.
    pub async fn enrol(&self, mut request: v1::EnrolRequest) -> Result<v1::EnrolResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call_patiently(rpc::audiences::Enrol, request).await
    }
}
