//! The `People` service: logins, personal settings, the members of a workspace and login providers.

use crate::client::Client;
use sojourn_proto::rpc::people;
use sojourn_proto::v1;
use sojourn_types::Error;

/// Logging in, and the logged-in person's own account.
impl Client {
    /// Returns the login providers and the console's URL.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn login_options(&self) -> Result<v1::GetLoginOptionsResponse, Error> {
        self.call(people::GetLoginOptions, v1::GetLoginOptionsRequest {}).await
    }

    /// Starts a session and returns its token, for [`crate::Builder::token`].
    ///
    /// # Errors
    /// The credentials are wrong, there were too many failed attempts, or the connection is not
    /// private.
    pub async fn login(&self, request: v1::LoginRequest) -> Result<v1::LoginResponse, Error> {
        self.require_private_connection()?;
        self.call_once(people::Login, request).await
    }

    /// Describes the invitation or password reset that a code belongs to.
    ///
    /// # Errors
    /// The code is unknown, used or expired, or the connection is not private.
    pub async fn invitation(&self, code: &str) -> Result<v1::GetInvitationResponse, Error> {
        self.require_private_connection()?;
        let request = v1::GetInvitationRequest { code: code.to_owned() };
        self.call(people::GetInvitation, request).await
    }

    /// Sets the password of an invited person and starts their first session.
    ///
    /// # Errors
    /// As for [`Client::invitation`], or the password is too weak.
    pub async fn accept_invitation(
        &self,
        request: v1::AcceptInvitationRequest,
    ) -> Result<v1::LoginResponse, Error> {
        self.require_private_connection()?;
        self.call_once(people::AcceptInvitation, request).await
    }

    /// Ends this client's session.
    ///
    /// # Errors
    /// The client's token does not belong to a session.
    pub async fn logout(&self) -> Result<(), Error> {
        self.call_once(people::Logout, v1::LogoutRequest {}).await.map(drop)
    }

    /// Returns the logged-in person.
    ///
    /// # Errors
    /// The caller is not a person.
    pub async fn current_person(&self) -> Result<v1::Person, Error> {
        self.call(people::GetSelf, v1::GetSelfRequest {}).await
    }

    /// Replaces the logged-in person's settings.
    ///
    /// # Errors
    /// A setting is invalid, or the caller is not a person.
    pub async fn update_personal_settings(
        &self,
        settings: v1::PersonalSettings,
    ) -> Result<v1::Person, Error> {
        let request = v1::UpdateSelfRequest { settings: Some(settings) };
        self.call_patiently(people::UpdateSelf, request).await
    }

    /// Changes the logged-in person's password and ends their other sessions.
    ///
    /// # Errors
    /// The current password is wrong, or the new one is too weak.
    pub async fn change_password(&self, current: &str, new: &str) -> Result<(), Error> {
        self.require_private_connection()?;
        let request = v1::ChangePasswordRequest {
            current_password: current.to_owned(),
            new_password: new.to_owned(),
        };
        self.call_once(people::ChangePassword, request).await.map(drop)
    }

    /// Lists the logged-in person's sessions, newest first.
    ///
    /// # Errors
    /// The caller is not a person.
    pub async fn sessions(&self) -> Result<Vec<v1::LoginSession>, Error> {
        let response = self.call(people::ListSessions, v1::ListSessionsRequest {});
        Ok(response.await?.sessions)
    }

    /// Ends one of the logged-in person's sessions or, if `id` is `None`, all except the current
    /// one. Returns how many were ended.
    ///
    /// # Errors
    /// The caller is not a person.
    pub async fn end_session(&self, id: Option<&str>) -> Result<u32, Error> {
        let request =
            v1::EndSessionRequest { id: id.unwrap_or_default().to_owned(), others: id.is_none() };
        Ok(self.call_once(people::EndSession, request).await?.ended)
    }
}

/// Administration. `workspace` is a name, or `*` for every workspace, and `person` is an email
/// address or ID.
impl Client {
    /// Lists the people who have access to a workspace.
    ///
    /// # Errors
    /// The caller lacks `members.read`.
    pub async fn people(&self, workspace: &str) -> Result<Vec<v1::Person>, Error> {
        let request = v1::ListPeopleRequest { workspace: workspace.to_owned() };
        Ok(self.call(people::List, request).await?.people)
    }

    /// Returns one person.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if they have no access to the workspace.
    pub async fn person(&self, workspace: &str, person: &str) -> Result<v1::Person, Error> {
        let request =
            v1::GetPersonRequest { workspace: workspace.to_owned(), person: person.to_owned() };
        self.call(people::Get, request).await
    }

    /// Invites an email address to a workspace.
    ///
    /// # Errors
    /// The caller lacks `members.write` or one of the profile's permissions.
    pub async fn invite(&self, request: v1::InviteRequest) -> Result<v1::InviteResponse, Error> {
        self.call_once(people::Invite, request).await
    }

    /// Changes a person's profile in a workspace.
    ///
    /// # Errors
    /// As for [`Client::invite`], or the person is the last super administrator.
    pub async fn grant_person(
        &self,
        workspace: &str,
        person: &str,
        profile: &str,
    ) -> Result<v1::InviteResponse, Error> {
        let request = v1::GrantPersonRequest {
            workspace: workspace.to_owned(),
            person: person.to_owned(),
            profile: profile.to_owned(),
        };
        self.call_once(people::Grant, request).await
    }

    /// Removes a person from a workspace, or from all workspaces if `delete_account` is true.
    ///
    /// # Errors
    /// The person has permissions that the caller lacks, or is the last super administrator.
    pub async fn remove_person(
        &self,
        workspace: &str,
        person: &str,
        delete_account: bool,
    ) -> Result<v1::RemovePersonResponse, Error> {
        let request = v1::RemovePersonRequest {
            workspace: workspace.to_owned(),
            person: person.to_owned(),
            delete_account,
            revoke_tokens: false,
        };
        self.call_once(people::Remove, request).await
    }

    /// Clears a person's password, ends their sessions and issues a link for choosing a new one.
    ///
    /// # Errors
    /// The person has permissions that the caller lacks, in any workspace.
    pub async fn reset_password(
        &self,
        workspace: &str,
        person: &str,
        link_only: bool,
    ) -> Result<v1::InviteResponse, Error> {
        let request = v1::ResetPasswordRequest {
            workspace: workspace.to_owned(),
            person: person.to_owned(),
            link_only,
        };
        self.call_once(people::ResetPassword, request).await
    }

    /// Creates or replaces an OpenID Connect provider.
    ///
    /// # Errors
    /// The provider is invalid or unreachable, or the caller lacks `cluster.access`.
    pub async fn put_login_provider(
        &self,
        provider: v1::LoginProvider,
    ) -> Result<v1::LoginProvider, Error> {
        let request = v1::PutProviderRequest { provider: Some(provider) };
        self.call_patiently(people::PutProvider, request).await
    }

    /// Lists the OpenID Connect providers.
    ///
    /// # Errors
    /// The caller lacks `cluster.read`.
    pub async fn login_providers(&self) -> Result<Vec<v1::LoginProvider>, Error> {
        let response = self.call(people::ListProviders, v1::ListProvidersRequest {});
        Ok(response.await?.providers)
    }

    /// Deletes a login provider and ends the sessions of the people who use it. Returns false if it
    /// did not exist.
    ///
    /// # Errors
    /// The caller lacks `cluster.access`, or no super administrator could log in afterwards.
    pub async fn delete_login_provider(&self, name: &str) -> Result<bool, Error> {
        let request = v1::DeleteProviderRequest { name: name.to_owned() };
        Ok(self.call_once(people::DeleteProvider, request).await?.deleted)
    }
}
