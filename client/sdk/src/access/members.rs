//! The `Members` service: offboarding, and invitations to people who already have an account.

use crate::client::Client;
use sojourn_proto::rpc::{members, people};
use sojourn_proto::v1;
use sojourn_types::Error;

fn person_request(workspace: &str, person: &str) -> v1::GetPersonRequest {
    v1::GetPersonRequest { workspace: workspace.to_owned(), person: person.to_owned() }
}

/// `workspace` is a name, or `*` for every workspace, and `person` is an email address or ID.
impl Client {
    /// Removes a person like [`Client::remove_person`], with the option of revoking the tokens that
    /// they created.
    ///
    /// # Errors
    /// The person or a token has permissions that the caller lacks, or they are the last super
    /// administrator.
    pub async fn offboard_person(
        &self,
        request: v1::RemovePersonRequest,
    ) -> Result<v1::RemovePersonResponse, Error> {
        self.call_once(people::Remove, request).await
    }

    /// Reports what [`Client::offboard_person`] would do.
    ///
    /// # Errors
    /// The removal would fail.
    pub async fn preview_removal(
        &self,
        request: v1::RemovePersonRequest,
    ) -> Result<v1::RemovePersonResponse, Error> {
        self.call(members::PreviewRemoval, request).await
    }

    /// Blocks a person in every workspace, and ends their sessions.
    ///
    /// # Errors
    /// The person has access that the caller does not manage.
    pub async fn disable_person(
        &self,
        workspace: &str,
        person: &str,
        revoke_tokens: bool,
    ) -> Result<v1::DisablePersonResponse, Error> {
        let request = v1::DisablePersonRequest {
            workspace: workspace.to_owned(),
            person: person.to_owned(),
            revoke_tokens,
        };
        self.call_once(members::Disable, request).await
    }

    /// Lets a disabled person log in again.
    ///
    /// # Errors
    /// The person has access that the caller does not manage.
    pub async fn enable_person(&self, workspace: &str, person: &str) -> Result<v1::Person, Error> {
        self.call_patiently(members::Enable, person_request(workspace, person)).await
    }

    /// Lists a person's sessions, newest first.
    ///
    /// # Errors
    /// The person has access that the caller does not manage.
    pub async fn sessions_of(
        &self,
        workspace: &str,
        person: &str,
    ) -> Result<Vec<v1::LoginSession>, Error> {
        let response = self.call(members::ListSessions, person_request(workspace, person));
        Ok(response.await?.sessions)
    }

    /// Ends one of a person's sessions, or all of them if `id` is `None`.
    ///
    /// # Errors
    /// The person has access that the caller does not manage.
    pub async fn end_sessions_of(
        &self,
        workspace: &str,
        person: &str,
        id: Option<&str>,
    ) -> Result<v1::EndPersonSessionsResponse, Error> {
        let request = v1::EndPersonSessionsRequest {
            workspace: workspace.to_owned(),
            person: person.to_owned(),
            id: id.unwrap_or_default().to_owned(),
        };
        self.call_once(members::EndSessions, request).await
    }

    /// Turns off a person's one-time codes, and ends their sessions.
    ///
    /// # Errors
    /// The person has access that the caller does not manage.
    pub async fn reset_one_time_codes(
        &self,
        workspace: &str,
        person: &str,
    ) -> Result<v1::Person, Error> {
        self.call_once(members::ResetCodes, person_request(workspace, person)).await
    }

    /// Lists the workspaces that the logged-in person has been invited to join.
    ///
    /// # Errors
    /// The caller is not a person.
    pub async fn workspace_invitations(&self) -> Result<Vec<v1::WorkspaceInvitation>, Error> {
        let request = v1::ListWorkspaceInvitationsRequest {};
        let response = self.call(members::ListInvitations, request);
        Ok(response.await?.invitations)
    }

    /// Accepts or declines the logged-in person's invitation to a workspace.
    ///
    /// # Errors
    /// They have no such invitation.
    pub async fn answer_workspace_invitation(
        &self,
        workspace: &str,
        accept: bool,
    ) -> Result<v1::Person, Error> {
        let request = v1::AnswerWorkspaceInvitationRequest { name: workspace.to_owned(), accept };
        self.call_once(members::AnswerInvitation, request).await
    }
}
