//! The `Views` service, which manages saved console views.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Saves a console address, such as `/paths#view=flow`, under a name. If the view's current
    /// revision is not `expected_revision` (0 for a new view), nothing is saved and the response's
    /// `saved` is false.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the address is not that of a console page.
    pub async fn put_view(
        &self,
        name: &str,
        address: &str,
        expected_revision: u64,
        actor: &str,
    ) -> Result<v1::PutViewResponse, Error> {
        let request = v1::PutViewRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            address: address.to_owned(),
            expected_revision,
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::views::Put, request).await
    }

    /// Lists saved views, sorted by name.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn views(&self) -> Result<Vec<v1::View>, Error> {
        let request = v1::ListViewsRequest { workspace: self.workspace.to_string() };
        let answer = self.call(rpc::views::List, request);
        Ok(answer.await?.views)
    }

    /// Deletes a saved view. Returns false if it did not exist.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn delete_view(&self, name: &str, actor: &str) -> Result<bool, Error> {
        let request = v1::DeleteViewRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            actor: actor.to_owned(),
        };
        let answer = self.call_patiently(rpc::views::Delete, request);
        Ok(answer.await?.deleted)
    }
}
