//! The `Audit` service, which reads the audit trail.

use crate::client::Client;
use futures_util::{Stream, StreamExt as _};
use sojourn_proto::v1::audit_client::AuditClient;
use sojourn_proto::{rpc, v1};
use sojourn_types::{Code, Error};
use tonic::{Response, Status, Streaming};

impl Client {
    /// Returns a page of the audit trail. An empty `workspace` means the client's, and `*` selects
    /// all rows. To get the next page, repeat the request with the response's `next_page_token`,
    /// until that is empty.
    ///
    /// # Errors
    /// [`Code::Denied`] without the permission `audit.read`.
    pub async fn audit(
        &self,
        mut request: v1::ListAuditRequest,
    ) -> Result<v1::ListAuditResponse, Error> {
        self.default_workspace(&mut request.workspace);
        self.call_patiently(rpc::audit::List, request).await
    }

    /// Streams new rows of the audit trail. If the stream breaks, pass its last `resume_token` to
    /// continue without a gap.
    ///
    /// # Errors
    /// Fails if the watch cannot be started.
    pub async fn watch_audit(
        &self,
        mut request: v1::WatchAuditRequest,
    ) -> Result<impl Stream<Item = Result<v1::WatchAuditResponse, Error>> + Send + use<>, Error>
    {
        self.default_workspace(&mut request.workspace);
        let (node, channel) = self.pick_node(None);
        let mut client = AuditClient::new(channel);
        self.audit_stream(&node, client.watch(request)).await
    }

    /// Streams the text of a JSON Lines export of the audit trail.
    ///
    /// # Errors
    /// Fails if the export cannot be started.
    pub async fn export_audit(
        &self,
        mut request: v1::ExportAuditRequest,
    ) -> Result<impl Stream<Item = Result<v1::ExportAuditResponse, Error>> + Send + use<>, Error>
    {
        self.default_workspace(&mut request.workspace);
        let (node, channel) = self.pick_node(None);
        let mut client = AuditClient::new(channel);
        self.audit_stream(&node, client.export(request)).await
    }

    fn default_workspace(&self, workspace: &mut String) {
        if workspace.is_empty() {
            self.workspace().clone_into(workspace);
        }
    }

    async fn audit_stream<T, F: Future<Output = Result<Response<Streaming<T>>, Status>>>(
        &self,
        node: &crate::connection::nodes::Address,
        start: F,
    ) -> Result<futures_util::stream::BoxStream<'static, Result<T, Error>>, Error>
    where
        T: Send + 'static,
    {
        let responses = tokio::time::timeout(self.deadline, start)
            .await
            .map_err(|_| Error::new(Code::Deadline, "the server did not respond in time"))?
            .map_err(|status| self.record_failure(node, &status))?
            .into_inner();
        Ok(responses.map(|next| next.map_err(|status| Error::of_status(&status))).boxed())
    }
}
