//! Daily counts of entries, exits and emails.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Counts entries, exits, conversions and emails by calendar day. The request's workspace is
    /// ignored in favour of the client's.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the time zone is unknown or there are too many days.
    pub async fn daily_counts(
        &self,
        mut request: v1::GetDailyCountsRequest,
    ) -> Result<v1::GetDailyCountsResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call(rpc::journeys::GetDailyCounts, request).await
    }
}
