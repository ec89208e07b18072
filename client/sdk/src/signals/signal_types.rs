//! The `SignalCatalogue` service, which describes the signals that a workspace receives.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Lists the signal types and fields that have been received. With a `kind`, returns only that
    /// type and includes an example of its data.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn signal_types(
        &self,
        kind: Option<&str>,
    ) -> Result<v1::ListSignalTypesResponse, Error> {
        let request = v1::ListSignalTypesRequest {
            workspace: self.workspace.to_string(),
            r#type: kind.unwrap_or_default().to_owned(),
        };
        self.call(rpc::signalcatalogue::ListTypes, request).await
    }

    /// Returns the latest signals with their receipts. To follow new ones, call it again with the
    /// response's cursor. The request's workspace is replaced by the client's.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the limit is above 200.
    pub async fn recent_signals(
        &self,
        mut request: v1::ListRecentSignalsRequest,
    ) -> Result<v1::ListRecentSignalsResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call(rpc::signalcatalogue::ListRecent, request).await
    }
}
