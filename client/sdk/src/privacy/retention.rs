//! The `Retention` service, which erases inactive customers and deletes old history.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Returns the workspace's retention period and the result of its latest run.
    ///
    /// # Errors
    /// No node responded.
    pub async fn retention(&self) -> Result<v1::RetentionPolicy, Error> {
        let workspace = self.workspace.to_string();
        let request = v1::GetRetentionRequest { workspace };
        self.call_patiently(rpc::retention::Get, request).await
    }

    /// Counts the customers that a retention period of `days` would erase now, in the whole
    /// workspace. Nothing is changed.
    ///
    /// # Errors
    /// A shard is unavailable.
    pub async fn preview_retention(
        &self,
        days: u32,
    ) -> Result<v1::PreviewRetentionResponse, Error> {
        let mut request = v1::PreviewRetentionRequest {
            workspace: self.workspace.to_string(),
            days,
            page_token: String::new(),
        };
        let mut examples = Vec::new();
        loop {
            let mut page = self.call_patiently(rpc::retention::Preview, request.clone()).await?;
            examples.append(&mut page.examples);
            if page.next_page_token.is_empty() {
                return Ok(v1::PreviewRetentionResponse { examples, ..page });
            }
            request.page_token = page.next_page_token;
        }
    }

    /// Sets the retention period for inactive customers, or removes it if `days` is 0. To set the
    /// first period, shorten it or resume it after a restore, pass the `confirmation` from
    /// [`Client::preview_retention`].
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] if the confirmation is missing, for another period or more than a
    /// day old.
    pub async fn set_retention(
        &self,
        days: u32,
        confirmation: &str,
        actor: &str,
    ) -> Result<v1::RetentionPolicy, Error> {
        let request = v1::SetRetentionRequest {
            workspace: self.workspace.to_string(),
            days,
            confirmation: confirmation.to_owned(),
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::retention::Set, request).await
    }

    /// Returns the period for which the workspace keeps history.
    ///
    /// # Errors
    /// No node responded.
    pub async fn history_retention(&self) -> Result<v1::RetentionPolicy, Error> {
        let workspace = self.workspace.to_string();
        let request = v1::GetRetentionRequest { workspace };
        self.call_patiently(rpc::retention::GetHistory, request).await
    }

    /// Counts the history that a retention period of `days` would delete now, in the whole
    /// workspace. Nothing is changed.
    ///
    /// # Errors
    /// A shard is unavailable.
    pub async fn preview_history_retention(
        &self,
        days: u32,
    ) -> Result<v1::PreviewRetentionResponse, Error> {
        let mut request = v1::PreviewRetentionRequest {
            workspace: self.workspace.to_string(),
            days,
            page_token: String::new(),
        };
        loop {
            let page = self.call_patiently(rpc::retention::PreviewHistory, request.clone()).await?;
            if page.next_page_token.is_empty() {
                return Ok(page);
            }
            request.page_token = page.next_page_token;
        }
    }

    /// Sets the retention period for history, or removes it if `days` is 0. To set the first
    /// period, shorten it or resume it after a restore, pass the `confirmation` from
    /// [`Client::preview_history_retention`].
    ///
    /// # Errors
    /// As for [`Client::set_retention`].
    pub async fn set_history_retention(
        &self,
        days: u32,
        confirmation: &str,
        actor: &str,
    ) -> Result<v1::RetentionPolicy, Error> {
        let request = v1::SetRetentionRequest {
            workspace: self.workspace.to_string(),
            days,
            confirmation: confirmation.to_owned(),
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::retention::SetHistory, request).await
    }
}
