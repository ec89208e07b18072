//! The `Workspaces` service. These methods name their workspace, and ignore the client's own.

use crate::client::Client;
use sojourn_journey::feature::Feature;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Lists the workspaces that the caller has access to, sorted by name.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn workspaces(&self, include_deleted: bool) -> Result<Vec<v1::Workspace>, Error> {
        let request = v1::ListWorkspacesRequest { include_deleted };
        Ok(self.call(rpc::workspaces::List, request).await?.workspaces)
    }

    /// Returns a workspace and its use of each quota.
    ///
    /// # Errors
    /// Fails if the workspace does not exist, or the caller has no access to it.
    pub async fn get_workspace(&self, name: &str) -> Result<v1::GetWorkspaceResponse, Error> {
        let request = v1::GetWorkspaceRequest { workspace: name.to_owned() };
        self.call(rpc::workspaces::Get, request).await
    }

    /// Creates a workspace.
    ///
    /// # Errors
    /// Fails if a setting is invalid, or the name is or has ever been in use.
    pub async fn create_workspace(
        &self,
        name: &str,
        settings: v1::WorkspaceSettings,
        actor: &str,
    ) -> Result<v1::Workspace, Error> {
        self.require_features_of_settings(&settings).await?;
        let request = v1::CreateWorkspaceRequest {
            workspace: name.to_owned(),
            settings: Some(settings),
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::workspaces::Create, request).await
    }

    /// Changes the settings that are present, and keeps the others.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if a setting is invalid.
    pub async fn update_workspace(
        &self,
        name: &str,
        settings: v1::WorkspaceSettings,
        actor: &str,
    ) -> Result<v1::Workspace, Error> {
        self.require_features_of_settings(&settings).await?;
        let request = v1::UpdateWorkspaceRequest {
            workspace: name.to_owned(),
            settings: Some(settings),
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::workspaces::Update, request).await
    }

    /// Refuses the settings that an older server would ignore.
    async fn require_features_of_settings(
        &self,
        settings: &v1::WorkspaceSettings,
    ) -> Result<(), Error> {
        if settings.utm_sites.as_ref().is_some_and(|sites| !sites.entries.is_empty()) {
            self.require_feature(Feature::JourneyLinkTags).await?;
        }
        Ok(())
    }

    /// Changes the quotas that are present in the request. A quota of 0 means no limit.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn set_quotas(&self, request: v1::SetQuotasRequest) -> Result<v1::Workspace, Error> {
        self.call_patiently(rpc::workspaces::SetQuotas, request).await
    }

    /// Changes a workspace's allowed senders or destinations, and reports what they block.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if an entry is not valid, or one to remove is not on its list.
    pub async fn restrict_workspace(
        &self,
        request: v1::SetRestrictionsRequest,
    ) -> Result<v1::SetRestrictionsResponse, Error> {
        self.call_once(rpc::restrictions::Set, request).await
    }

    /// Closes a workspace. Its customers are erased after 30 days, or at once with `erase_now`.
    ///
    /// # Errors
    /// Fails if the workspace does not exist, or is `default`.
    pub async fn delete_workspace(
        &self,
        name: &str,
        erase_now: bool,
        actor: &str,
    ) -> Result<v1::Workspace, Error> {
        let request = v1::DeleteWorkspaceRequest {
            workspace: name.to_owned(),
            erase_now,
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::workspaces::Delete, request).await
    }

    /// Runs requests against a private copy of a workspace's definitions, and returns the result of
    /// each. Nothing is saved.
    ///
    /// # Errors
    /// Fails if the request cannot be completed. A step's own error is part of its result.
    pub async fn rehearse(
        &self,
        name: &str,
        steps: Vec<v1::RehearsalStep>,
    ) -> Result<Vec<v1::RehearsalResult>, Error> {
        let request = v1::RehearseRequest { workspace: name.to_owned(), steps };
        let response = self.call_patiently(rpc::workspaces::Rehearse, request);
        Ok(response.await?.results)
    }

    /// Lists what `sojourn apply` last saved in this workspace, and who last changed each
    /// definition.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn applied(&self) -> Result<v1::ListAppliedResponse, Error> {
        let request = v1::ListAppliedRequest { workspace: self.workspace().to_owned() };
        self.call_patiently(rpc::workspaces::ListApplied, request).await
    }

    /// Records the fingerprints of the definitions that `sojourn apply` saved, so that it can
    /// detect later edits made elsewhere. An empty fingerprint removes the record.
    ///
    /// # Errors
    /// As [`Client::applied`].
    pub async fn record_applied(
        &self,
        fingerprints: impl IntoIterator<Item = (String, String)>,
        actor: &str,
    ) -> Result<(), Error> {
        let request = v1::RecordAppliedRequest {
            workspace: self.workspace().to_owned(),
            fingerprints: fingerprints.into_iter().collect(),
            actor: actor.to_owned(),
        };
        self.call(rpc::workspaces::RecordApplied, request).await.map(drop)
    }

    /// Reopens a deleted workspace.
    ///
    /// # Errors
    /// Fails once the erasure of its customers is due.
    pub async fn restore_workspace(&self, name: &str, actor: &str) -> Result<v1::Workspace, Error> {
        let request =
            v1::RestoreWorkspaceRequest { workspace: name.to_owned(), actor: actor.to_owned() };
        self.call_patiently(rpc::workspaces::Restore, request).await
    }
}
