//! The `Endpoints` service, which previews and sends test requests to an endpoint without running a
//! journey.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    fn trial_request(
        &self,
        endpoint: &str,
        operation: &str,
        inputs: &serde_json::Value,
    ) -> v1::TryEndpointRequest {
        v1::TryEndpointRequest {
            workspace: self.workspace.to_string(),
            endpoint: endpoint.to_owned(),
            operation: operation.to_owned(),
            inputs: inputs.to_string(),
        }
    }

    /// Returns the request that an operation would make, without sending it. For an endpoint
    /// without operations, leave `operation` empty and give the body as `inputs`.
    ///
    /// # Errors
    /// Fails if the endpoint or operation does not exist, or an input is not valid.
    pub async fn preview_endpoint(
        &self,
        endpoint: &str,
        operation: &str,
        inputs: &serde_json::Value,
    ) -> Result<v1::TryEndpointResponse, Error> {
        let request = self.trial_request(endpoint, operation, inputs);
        self.call(rpc::endpoints::Preview, request).await
    }

    /// Makes one real request to an endpoint, and returns it with its response. The endpoint has
    /// until the client's deadline to respond.
    ///
    /// # Errors
    /// As [`Client::preview_endpoint`], or the request may not be sent. The endpoint's own failure
    /// is part of the response.
    pub async fn try_endpoint(
        &self,
        endpoint: &str,
        operation: &str,
        inputs: &serde_json::Value,
    ) -> Result<v1::TryEndpointResponse, Error> {
        let request = self.trial_request(endpoint, operation, inputs);
        self.call_once(rpc::endpoints::Try, request).await
    }
}
