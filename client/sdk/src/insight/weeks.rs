//! Weekly counts of executions.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Counts entries, exits, conversions and deadlines by calendar week. The request's workspace
    /// is ignored in favour of the client's.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the time zone is unknown or there are too many weeks.
    pub async fn count_by_week(
        &self,
        mut request: v1::CountByWeekRequest,
    ) -> Result<v1::CountByWeekResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call_patiently(rpc::executions::CountByWeek, request).await
    }
}
