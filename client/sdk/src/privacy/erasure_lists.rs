//! The `ErasureLists` service, which erases the customers in a file.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Reads the identifiers in a file. The client's workspace replaces the request's.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the file cannot be read, or it is unclear which column to use.
    pub async fn read_erasure_list(
        &self,
        mut request: v1::ReadErasureListRequest,
    ) -> Result<v1::ErasureList, Error> {
        request.workspace = self.workspace.to_string();
        self.call(rpc::erasurelists::Read, request).await
    }

    /// Erases the customer in one row of an erasure list, or reports why they were not erased.
    /// Repeating this with the same identifier and reason erases nothing more. The client's
    /// workspace replaces the request's.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the reason is missing or names the customer.
    pub async fn erase_row(
        &self,
        mut request: v1::EraseRowRequest,
    ) -> Result<v1::EraseRowResponse, Error> {
        request.workspace = self.workspace.to_string();
        loop {
            let page = self.call_patiently(rpc::erasurelists::Erase, request.clone()).await?;
            if page.next_page_token.is_empty() {
                return Ok(page);
            }
            request.page_token = page.next_page_token;
        }
    }
}
