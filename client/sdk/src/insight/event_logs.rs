//! The `EventLogs` service, which reads uploaded event logs.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Parses an event log on the server, and returns its columns, a mapping and a summary of its
    /// signals. Nothing is imported. The request's workspace is replaced by the client's.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the file is larger than 15 MiB. A file that cannot be read is
    /// reported in the preview's `problem`.
    pub async fn preview_event_log(
        &self,
        mut request: v1::EventLogRequest,
    ) -> Result<v1::EventLogPreview, Error> {
        request.workspace = self.workspace.to_string();
        self.call_patiently(rpc::eventlogs::Preview, request).await
    }
}
