//! The `Downloads` service, which authorises and audits downloads of customer lists.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Checks that the caller may download a whole list, and records that in the audit trail.
    /// `name` is the journey, audience or batch, or empty.
    ///
    /// # Errors
    /// The workspace restricts downloads and the caller lacks `customers.download`, or the audit
    /// record cannot be written.
    pub async fn start_download(&self, list: v1::DownloadList, name: &str) -> Result<(), Error> {
        let request = v1::StartDownloadRequest {
            workspace: self.workspace.to_string(),
            list: list.into(),
            name: name.to_owned(),
        };
        self.call_patiently(rpc::downloads::Start, request).await.map(drop)
    }

    /// Like [`Client::start_download`], for the customers of a Path Finder report.
    ///
    /// # Errors
    /// As for [`Client::start_download`].
    pub async fn start_paths_download(&self) -> Result<(), Error> {
        let workspace = self.workspace.to_string();
        let request = v1::StartPathsDownloadRequest { workspace };
        self.call_patiently(rpc::downloads::StartPaths, request).await.map(drop)
    }

    /// Returns whether the workspace restricts downloads.
    ///
    /// # Errors
    /// No node responded.
    pub async fn download_settings(&self) -> Result<v1::DownloadSettings, Error> {
        let workspace = self.workspace.to_string();
        let request = v1::GetDownloadSettingsRequest { workspace };
        self.call_patiently(rpc::downloads::GetSettings, request).await
    }

    /// Restricts downloads to callers with the permission `customers.download`, or lifts that
    /// restriction.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn restrict_downloads(
        &self,
        restricted: bool,
        actor: &str,
    ) -> Result<v1::DownloadSettings, Error> {
        let request = v1::SetDownloadSettingsRequest {
            workspace: self.workspace.to_string(),
            restricted,
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::downloads::SetSettings, request).await
    }
}
