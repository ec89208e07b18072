//! Counts customers by their consent, and records consent for many at once.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Counts one page of customers by their consent. The request's workspace is replaced by the
    /// client's.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the request names both an audience and a tag.
    pub async fn consent_counts(
        &self,
        mut request: v1::GetConsentCountsRequest,
    ) -> Result<v1::GetConsentCountsResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call_patiently(rpc::customers::GetConsentCounts, request).await
    }

    /// Records consent for the customers in one page who were never asked. It is safe to repeat. The
    /// request's workspace is replaced by the client's.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] unless the request names exactly one of an audience, a tag and
    /// everyone. A customer whose consent cannot be recorded is listed in the response instead.
    pub async fn record_consent(
        &self,
        mut request: v1::RecordConsentRequest,
    ) -> Result<v1::RecordConsentResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call_patiently(rpc::customers::RecordConsent, request).await
    }
}
