//! The `Linking` service, which links a person's identifiers to a single customer.

use crate::client::Client;
use crate::executions::Command;
use sojourn_proto::{rpc, v1};
use sojourn_types::{Error, Identifier};

impl Client {
    /// Turns on identifier linking for the workspace, or changes its settings. A change may append
    /// identifier names, but not remove or reorder them.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the settings are invalid, or [`crate::Code::Conflict`] if names were removed
    /// or reordered.
    pub async fn put_identity(
        &self,
        settings: v1::IdentitySettings,
        actor: &str,
    ) -> Result<v1::PutIdentitySettingsResponse, Error> {
        let request = v1::PutIdentitySettingsRequest {
            workspace: self.workspace.to_string(),
            settings: Some(settings),
            actor: actor.to_owned(),
        };
        let saved = self.call_patiently(rpc::linking::PutSettings, request).await?;
        self.ordering.store(&self.workspace, saved.settings.clone());
        Ok(saved)
    }

    /// Returns the workspace's identity settings. They are absent if linking is off.
    ///
    /// # Errors
    /// No node responded.
    pub async fn identity(&self) -> Result<v1::GetIdentitySettingsResponse, Error> {
        let workspace = self.workspace.to_string();
        let request = v1::GetIdentitySettingsRequest { workspace };
        let found = self.call(rpc::linking::GetSettings, request).await?;
        self.ordering.store(&self.workspace, found.settings.clone());
        Ok(found)
    }

    /// Links identifiers as if one signal had carried all of them. Conflicting identifiers are
    /// reported and left unlinked.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] unless the identifiers use at least two different names from the
    /// workspace's identity settings.
    pub async fn link(
        &self,
        identifiers: &[Identifier],
        command: &Command,
    ) -> Result<v1::LinkResponse, Error> {
        let request = v1::LinkRequest {
            workspace: self.workspace.to_string(),
            identifiers: identifiers.iter().map(Identifier::wire).collect(),
            id: command.id.clone(),
            actor: command.actor.clone(),
            reason: command.reason.clone(),
        };
        self.call_patiently(rpc::linking::Link, request).await
    }

    /// Merges two customers, even if their identifiers conflict. The merged customer keeps the key
    /// of `into`, unless the key of `from` ranks higher in the workspace's identity settings.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if either customer does not exist, or [`crate::Code::Conflict`] if they exceed a
    /// limit together.
    pub async fn merge(
        &self,
        from: &Identifier,
        into: &Identifier,
        command: &Command,
    ) -> Result<v1::MergeResponse, Error> {
        let request = v1::MergeRequest {
            id: command.id.clone(),
            actor: command.actor.clone(),
            reason: command.reason.clone(),
            ..self.merge_request(from, into)
        };
        self.call_patiently(rpc::linking::Merge, request).await
    }

    /// Shows what [`Client::merge`] would do, without changing anything.
    ///
    /// # Errors
    /// The same as [`Client::merge`].
    pub async fn preview_merge(
        &self,
        from: &Identifier,
        into: &Identifier,
    ) -> Result<v1::MergeResponse, Error> {
        let request = v1::MergeRequest { preview: true, ..self.merge_request(from, into) };
        self.call_patiently(rpc::linking::Merge, request).await
    }

    fn merge_request(&self, from: &Identifier, into: &Identifier) -> v1::MergeRequest {
        v1::MergeRequest {
            workspace: self.workspace.to_string(),
            from: Some(from.wire()),
            into: Some(into.wire()),
            ..Default::default()
        }
    }

    /// Makes a linked identifier a separate customer again, together with those that were linked
    /// through it.
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] if the identifier is a customer's key.
    pub async fn unlink(
        &self,
        identifier: &Identifier,
        command: &Command,
    ) -> Result<v1::UnlinkResponse, Error> {
        let request = v1::UnlinkRequest {
            workspace: self.workspace.to_string(),
            identifier: Some(identifier.wire()),
            id: command.id.clone(),
            actor: command.actor.clone(),
            reason: command.reason.clone(),
        };
        self.call_patiently(rpc::linking::Unlink, request).await
    }

    /// Resolves up to 1,000 identifiers to their customers' keys. An unknown identifier resolves to
    /// itself. Do not cache the result: a merge or an unlink changes it.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if an identifier is invalid or there are too many.
    pub async fn resolve(&self, identifiers: &[Identifier]) -> Result<Vec<Identifier>, Error> {
        let request = v1::ResolveRequest {
            workspace: self.workspace.to_string(),
            identifiers: identifiers.iter().map(Identifier::wire).collect(),
        };
        let found = self.call_patiently(rpc::linking::Resolve, request).await?;
        Ok(found.keys.into_iter().map(Identifier::of_wire).collect())
    }

    /// Returns a page of the identifiers that could not be linked. Start with an empty token, and
    /// continue until the response's token is empty.
    ///
    /// # Errors
    /// A shard has no owner.
    pub async fn conflicts(&self, page_token: &str) -> Result<v1::ListConflictsResponse, Error> {
        let request = v1::ListConflictsRequest {
            workspace: self.workspace.to_string(),
            page_token: page_token.to_owned(),
        };
        self.call_patiently(rpc::linking::ListConflicts, request).await
    }

    /// Returns a page of the merges in which a hook joined two accounts, as hooks could in 0.4.0.
    /// Paging works as in [`Client::conflicts`].
    ///
    /// # Errors
    /// A shard has no owner.
    pub async fn joined_accounts(
        &self,
        page_token: &str,
    ) -> Result<v1::ListJoinedAccountsResponse, Error> {
        let request = v1::ListJoinedAccountsRequest {
            workspace: self.workspace.to_string(),
            page_token: page_token.to_owned(),
        };
        self.call_patiently(rpc::linking::ListJoinedAccounts, request).await
    }

    /// Scans one page of the identifiers that signals carried before linking was turned on. Links
    /// them if `apply` is true, and otherwise only counts them. Paging works as in
    /// [`Client::conflicts`].
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] if linking is off.
    pub async fn backfill(
        &self,
        apply: bool,
        page_token: &str,
    ) -> Result<v1::BackfillResponse, Error> {
        let request = v1::BackfillRequest {
            workspace: self.workspace.to_string(),
            apply,
            page_token: page_token.to_owned(),
        };
        self.call_patiently(rpc::linking::Backfill, request).await
    }
}
