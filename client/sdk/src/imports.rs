//! The `Imports` service, which imports uploaded files in the background.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;
use std::time::Duration;

impl Client {
    /// Creates an import without files. Its options decide what kind of rows it takes.
    ///
    /// # Errors
    /// The workspace has too many unfinished imports.
    pub async fn create_import(
        &self,
        options: v1::ImportOptions,
        actor: &str,
    ) -> Result<v1::ImportJob, Error> {
        let request = v1::CreateImportRequest {
            workspace: self.workspace.to_string(),
            options: Some(options),
            actor: actor.to_owned(),
        };
        self.call_once(rpc::imports::Create, request).await
    }

    /// Adds up to 4 MiB to one of an import's files. The client sets the request's workspace.
    ///
    /// # Errors
    /// The file exceeds a limit, or the node's disk has no room for it.
    pub async fn upload_import(
        &self,
        mut request: v1::UploadImportRequest,
    ) -> Result<v1::ImportJob, Error> {
        request.workspace = self.workspace.to_string();
        self.call_patiently(rpc::imports::Upload, request).await
    }

    /// Saves an import's options, and returns in `reading` how its files are read with them.
    ///
    /// # Errors
    /// The cause `preparing` means that the server is still reading, so repeat the call.
    pub async fn preview_import(
        &self,
        id: &str,
        options: v1::ImportOptions,
    ) -> Result<v1::ImportJob, Error> {
        let request = v1::PreviewImportRequest {
            workspace: self.workspace.to_string(),
            id: id.to_owned(),
            options: Some(options),
        };
        self.call_patiently(rpc::imports::Preview, request).await
    }

    /// Starts checking every row with the saved options. It changes nothing.
    ///
    /// # Errors
    /// The import has already started.
    pub async fn review_import(&self, id: &str) -> Result<v1::ImportJob, Error> {
        let workspace = self.workspace.to_string();
        let request = v1::ReviewImportRequest { workspace, id: id.to_owned(), options: None };
        self.call_patiently(rpc::imports::Review, request).await
    }

    /// Starts importing, with these options or else the saved ones.
    ///
    /// # Errors
    /// A file is incomplete, or the import has been cancelled.
    pub async fn start_import(
        &self,
        id: &str,
        options: Option<v1::ImportOptions>,
        actor: &str,
    ) -> Result<v1::ImportJob, Error> {
        let request = v1::StartImportRequest {
            workspace: self.workspace.to_string(),
            id: id.to_owned(),
            options,
            revision: 0,
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::imports::Start, request).await
    }

    /// Returns an import, after waiting up to `wait` for its review or run to end.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if there is no such import.
    pub async fn import(&self, id: &str, wait: Duration) -> Result<v1::ImportJob, Error> {
        let request = v1::GetImportRequest {
            workspace: self.workspace.to_string(),
            id: id.to_owned(),
            wait_ms: u32::try_from(wait.as_millis()).unwrap_or(u32::MAX),
        };
        self.call_patiently(rpc::imports::Get, request).await
    }

    /// Lists imports, newest first.
    ///
    /// # Errors
    /// No server responds.
    pub async fn imports(&self) -> Result<v1::ListImportsResponse, Error> {
        let request = v1::ListImportsRequest { workspace: self.workspace.to_string() };
        self.call_patiently(rpc::imports::List, request).await
    }

    /// Stops an import after its current page of rows, without undoing anything.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if there is no such import.
    pub async fn cancel_import(&self, id: &str, actor: &str) -> Result<v1::ImportJob, Error> {
        let request = v1::CancelImportRequest {
            workspace: self.workspace.to_string(),
            id: id.to_owned(),
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::imports::Cancel, request).await
    }

    /// Returns a page of the rows that an import rejected, or warned about. The client sets the
    /// request's workspace.
    ///
    /// # Errors
    /// The rows have been deleted, or the caller may not see them.
    pub async fn rejected_rows(
        &self,
        mut request: v1::ListRejectedRowsRequest,
    ) -> Result<v1::ListRejectedRowsResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call_patiently(rpc::imports::ListRejectedRows, request).await
    }

    /// Returns part of a CSV file with the rejected rows of one of an import's files. The client
    /// sets the request's workspace.
    ///
    /// # Errors
    /// As for [`Client::rejected_rows`].
    pub async fn rejected_file(
        &self,
        mut request: v1::GetRejectedFileRequest,
    ) -> Result<v1::GetRejectedFileResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call_patiently(rpc::imports::GetRejectedFile, request).await
    }
}
