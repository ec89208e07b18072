//! The `Access` service: service accounts, tokens, profiles, and turning on access control.
//!
//! Accounts, tokens and profiles belong to the client's workspace. For cluster-wide ones, use a
//! client from `with_workspace("*")`.

mod audit;
mod login_tests;
mod logins;
mod members;
mod people;
mod workspaces;

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;
use std::time::Duration;

/// How long a new token is valid.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum TokenLifetime {
    /// 90 days, or for a rotated token the lifetime of its predecessor.
    #[default]
    Default,
    /// This long, and at least a second.
    For(Duration),
    /// Until it is revoked.
    Unlimited,
}

impl TokenLifetime {
    fn seconds(self) -> u64 {
        match self {
            TokenLifetime::For(duration) => duration.as_secs().max(1),
            TokenLifetime::Default | TokenLifetime::Unlimited => 0,
        }
    }
}

impl Client {
    /// Returns the client's identity and permissions.
    ///
    /// # Errors
    /// [`crate::Code::Denied`] if the cluster does not accept the client's credentials.
    pub async fn who_am_i(&self) -> Result<v1::WhoAmIResponse, Error> {
        self.call(rpc::access::WhoAmI, v1::WhoAmIRequest {}).await
    }

    /// Returns the cluster's ID. Unlike [`Client::cluster_status`], this needs no permission.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn cluster_id(&self) -> Result<String, Error> {
        Ok(self.who_am_i().await?.cluster)
    }

    /// Reports whether the cluster requires credentials. If it does not, the report lists the
    /// callers that send none.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn access_state(&self) -> Result<v1::AccessReport, Error> {
        let response = self.call_patiently(rpc::access::GetState, v1::GetAccessStateRequest {});
        Ok(response.await?.report.unwrap_or_default())
    }

    /// Makes the cluster require credentials, which cannot be undone. With `dry_run`, it only
    /// returns the report.
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] if the report lists obstacles.
    pub async fn enable_access(
        &self,
        dry_run: bool,
        actor: &str,
    ) -> Result<v1::EnableAccessResponse, Error> {
        let request = v1::EnableAccessRequest { dry_run, actor: actor.to_owned() };
        self.call_once(rpc::access::Enable, request).await
    }

    /// Lists service accounts, sorted by name.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn accounts(&self) -> Result<Vec<v1::ServiceAccount>, Error> {
        let request = v1::ListAccountsRequest { workspace: self.workspace.to_string() };
        let response = self.call(rpc::access::ListAccounts, request);
        Ok(response.await?.accounts)
    }

    /// Creates a service account.
    ///
    /// # Errors
    /// Fails if the account exists, or would have a permission that the client lacks.
    pub async fn create_account(
        &self,
        account: v1::ServiceAccount,
        actor: &str,
    ) -> Result<v1::PutAccountResponse, Error> {
        let request = v1::PutAccountRequest {
            workspace: self.workspace.to_string(),
            account: Some(account),
            create_only: true,
            actor: actor.to_owned(),
        };
        self.call_once(rpc::access::PutAccount, request).await
    }

    /// Creates or replaces a service account. Its tokens are kept.
    ///
    /// # Errors
    /// [`crate::Code::Denied`] if the account has or would have a permission that the client lacks.
    pub async fn put_account(
        &self,
        account: v1::ServiceAccount,
        actor: &str,
    ) -> Result<v1::PutAccountResponse, Error> {
        let request = v1::PutAccountRequest {
            workspace: self.workspace.to_string(),
            account: Some(account),
            create_only: false,
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::access::PutAccount, request).await
    }

    /// Deletes a service account and revokes its tokens.
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] if it is the last super administrator.
    pub async fn delete_account(
        &self,
        name: &str,
        actor: &str,
    ) -> Result<v1::DeleteAccountResponse, Error> {
        let request = v1::DeleteAccountRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::access::DeleteAccount, request).await
    }

    /// Lists the tokens of one service account, or of all.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if there is no such account.
    pub async fn tokens(&self, account: Option<&str>) -> Result<Vec<v1::ApiToken>, Error> {
        let request = v1::ListTokensRequest {
            workspace: self.workspace.to_string(),
            account: account.unwrap_or_default().to_owned(),
        };
        Ok(self.call(rpc::access::ListTokens, request).await?.tokens)
    }

    /// Creates a token for a service account. The response has the only copy of its secret.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if there is no such account, or [`crate::Code::Invalid`] if `scope` allows more
    /// than the account may do.
    pub async fn create_token(
        &self,
        account: &str,
        name: &str,
        scope: v1::TokenScope,
        lifetime: TokenLifetime,
        actor: &str,
    ) -> Result<v1::CreateTokenResponse, Error> {
        let request = v1::CreateTokenRequest {
            workspace: self.workspace.to_string(),
            account: account.to_owned(),
            name: name.to_owned(),
            scope: Some(scope),
            lifetime_seconds: lifetime.seconds(),
            never_expires: lifetime == TokenLifetime::Unlimited,
            actor: actor.to_owned(),
        };
        self.call_once(rpc::access::CreateToken, request).await
    }

    /// Replaces a token. The old one keeps working for `overlap`, unless it expires sooner.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if there is no such token, or [`crate::Code::Conflict`] if it was already
    /// replaced.
    pub async fn rotate_token(
        &self,
        id: &str,
        overlap: Duration,
        lifetime: TokenLifetime,
        actor: &str,
    ) -> Result<v1::RotateTokenResponse, Error> {
        let request = v1::RotateTokenRequest {
            workspace: self.workspace.to_string(),
            id: id.to_owned(),
            overlap_seconds: Some(overlap.as_secs()),
            lifetime_seconds: lifetime.seconds(),
            never_expires: lifetime == TokenLifetime::Unlimited,
            actor: actor.to_owned(),
        };
        self.call_once(rpc::access::RotateToken, request).await
    }

    /// Revokes a token and ends its streams. The response names the nodes that have not confirmed
    /// the revocation.
    ///
    /// # Errors
    /// Fails if the catalog has no majority.
    pub async fn revoke_token(
        &self,
        id: &str,
        actor: &str,
    ) -> Result<v1::RevokeTokenResponse, Error> {
        let request = v1::RevokeTokenRequest {
            workspace: self.workspace.to_string(),
            id: id.to_owned(),
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::access::RevokeToken, request).await
    }

    /// Lists the profiles that can be granted, and all permissions.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn profiles(&self) -> Result<v1::ListProfilesResponse, Error> {
        let request = v1::ListProfilesRequest { workspace: self.workspace.to_string() };
        self.call(rpc::access::ListProfiles, request).await
    }

    /// Creates or replaces a custom profile.
    ///
    /// # Errors
    /// [`crate::Code::Denied`] if it has a permission that the client lacks.
    pub async fn put_profile(
        &self,
        profile: v1::Profile,
        actor: &str,
    ) -> Result<v1::Profile, Error> {
        let request = v1::PutProfileRequest {
            workspace: self.workspace.to_string(),
            profile: Some(profile),
            actor: actor.to_owned(),
        };
        let response = self.call_patiently(rpc::access::PutProfile, request);
        Ok(response.await?.profile.unwrap_or_default())
    }

    /// Deletes a custom profile. Returns false if it did not exist.
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] if the profile is still granted to someone.
    pub async fn delete_profile(&self, name: &str, actor: &str) -> Result<bool, Error> {
        let request = v1::DeleteProfileRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            actor: actor.to_owned(),
        };
        let response = self.call_patiently(rpc::access::DeleteProfile, request);
        Ok(response.await?.deleted)
    }

    /// Like [`Client::cluster_init`], but the cluster requires credentials from the start.
    ///
    /// # Errors
    /// As for [`Client::cluster_init`].
    pub async fn cluster_init_secure(&self) -> Result<v1::InitResponse, Error> {
        let request = v1::InitRequest { secure: true };
        self.call_once(rpc::setup::Init, request).await
    }
}
