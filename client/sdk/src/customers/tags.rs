//! Changes and counts customers' tags.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Adds and removes tags for up to 1,000 customers, or for a page of an audience's members. It
    /// is safe to repeat. The request's workspace is replaced by the client's.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if a tag is blank or too long. A customer who cannot be tagged is
    /// listed in the response instead.
    pub async fn change_tags(
        &self,
        mut request: v1::ChangeTagsRequest,
    ) -> Result<v1::ChangeTagsResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call_patiently(rpc::customers::ChangeTags, request).await
    }

    /// Counts the items of a list attribute, such as `tags`, in one page of customers.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the token belongs to another list.
    pub async fn tag_counts(
        &self,
        attribute: &str,
        page_token: String,
    ) -> Result<v1::ListTagsResponse, Error> {
        let workspace = self.workspace.to_string();
        let request =
            v1::ListTagsRequest { workspace, attribute: attribute.to_owned(), page_token };
        self.call_patiently(rpc::customers::ListTags, request).await
    }
}
