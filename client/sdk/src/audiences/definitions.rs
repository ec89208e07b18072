//! The part of the `Audiences` service that manages saved audiences.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::{Error, Identifier};

impl Client {
    /// Saves an audience from its YAML definition, unless the same text is saved already. The
    /// server then computes its members in the background, which starts no journey. If the
    /// definition has errors, nothing is saved and the response has problems but no audience.
    ///
    /// # Errors
    /// Fails if the revision is not `expected_revision` (0 for a new audience), a broadcast to the
    /// audience is unfinished, or the workspace has reached a limit.
    pub async fn put_audience(
        &self,
        text: &str,
        expected_revision: Option<u64>,
        actor: &str,
    ) -> Result<v1::PutAudienceResponse, Error> {
        let request = v1::PutAudienceRequest {
            workspace: self.workspace.to_string(),
            text: text.to_owned(),
            actor: actor.to_owned(),
            expected_revision,
        };
        self.call_patiently(rpc::audiences::Put, request).await
    }

    /// Returns an audience with its state and number of members.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if it does not exist.
    pub async fn audience(&self, name: &str) -> Result<v1::GetAudienceResponse, Error> {
        let request =
            v1::GetAudienceRequest { workspace: self.workspace.to_string(), name: name.to_owned() };
        self.call_patiently(rpc::audiences::Get, request).await
    }

    /// Lists audiences, sorted by name and without their texts.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn audiences(&self) -> Result<v1::ListAudiencesResponse, Error> {
        let workspace = self.workspace.to_string();
        let request = v1::ListAudiencesRequest { workspace };
        self.call_patiently(rpc::audiences::List, request).await
    }

    /// Deletes an audience. Returns false if it did not exist.
    ///
    /// # Errors
    /// Fails if a journey or an unfinished broadcast uses it.
    pub async fn delete_audience(&self, name: &str, actor: &str) -> Result<bool, Error> {
        let request = v1::DeleteAudienceRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            actor: actor.to_owned(),
        };
        let response = self.call_patiently(rpc::audiences::Delete, request);
        Ok(response.await?.deleted)
    }

    /// Counts the members that a definition would have among one page of customers, and returns up
    /// to `samples` of them. Add up the pages until `next_page_token` is empty. Nothing is stored.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the token belongs to another text. Errors in the definition are
    /// in the response.
    pub async fn preview_audience(
        &self,
        text: &str,
        samples: u32,
        page_token: String,
    ) -> Result<v1::PreviewAudienceResponse, Error> {
        let request = v1::PreviewAudienceRequest {
            workspace: self.workspace.to_string(),
            text: text.to_owned(),
            samples,
            page_token,
        };
        self.call_patiently(rpc::audiences::Preview, request).await
    }

    /// Returns a page of an audience's members. A short or empty page may not be the last. The
    /// request's workspace is replaced by the client's.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if the audience does not exist; [`crate::Code::Invalid`] if it has
    /// been edited since the first page.
    pub async fn audience_members(
        &self,
        mut request: v1::ListAudienceMembersRequest,
    ) -> Result<v1::ListAudienceMembersResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call_patiently(rpc::audiences::ListMembers, request).await
    }

    /// Explains why a customer is or is not a member of an audience.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if the audience or the customer does not exist.
    pub async fn why_audience(
        &self,
        name: &str,
        customer: &Identifier,
    ) -> Result<v1::WhyAudienceResponse, Error> {
        let request = v1::WhyAudienceRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            customer: Some(customer.wire()),
        };
        self.call_patiently(rpc::audiences::Why, request).await
    }
}
