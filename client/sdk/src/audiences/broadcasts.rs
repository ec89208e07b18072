//! The part of the `Audiences` service that enrols an audience in a journey, and sends broadcasts.

use crate::client::{Client, DEADLINE_MAX};
use crate::executions::batches::{MAX_OUTAGE, POLL_INTERVAL};
use sojourn_journey::feature::Feature;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;
use std::time::Instant;

impl Client {
    /// Starts a batch that enrols an audience's members in a journey. Without `at_most`, it only
    /// counts them, which can take up to a minute. Repeating the request's ID returns the same
    /// batch. Its workspace is replaced by the client's.
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] with the cause `too_many` if there are more members than
    /// `at_most`, or `computing` until the audience is ready.
    pub async fn enrol_audience(
        &self,
        mut request: v1::EnrolAudienceRequest,
    ) -> Result<v1::EnrolAudienceResponse, Error> {
        request.workspace = self.workspace.to_string();
        let client = match request.at_most {
            Some(_) => self.clone(),
            None => self.with_deadline(DEADLINE_MAX),
        };
        client.call_patiently(rpc::audiences::EnrolAudience, request).await
    }

    /// Validates a broadcast and counts its recipients, which can take up to a minute. Nothing is
    /// stored.
    ///
    /// # Errors
    /// [`crate::Code::Invalid`] if the audience, template or topic does not exist, the workspace has
    /// topics and neither `topic` nor `no_topic` is set, or the time has passed;
    /// [`crate::Code::Conflict`] with the cause `computing` until the audience is ready.
    pub async fn preview_broadcast(
        &self,
        content: v1::BroadcastContent,
    ) -> Result<v1::PreviewBroadcastResponse, Error> {
        let request = v1::PreviewBroadcastRequest { content: Some(content), ..Default::default() };
        self.preview_broadcast_with(request).await
    }

    /// Like [`Client::preview_broadcast`], with options such as a quick estimate. The request's
    /// workspace is replaced by the client's.
    ///
    /// # Errors
    /// As for [`Client::preview_broadcast`].
    pub async fn preview_broadcast_with(
        &self,
        mut request: v1::PreviewBroadcastRequest,
    ) -> Result<v1::PreviewBroadcastResponse, Error> {
        request.workspace = self.workspace.to_string();
        let client = self.with_deadline(DEADLINE_MAX);
        client.call_patiently(rpc::audiences::PreviewBroadcast, request).await
    }

    /// Sends or schedules one email to each member of an audience. The broadcast's name acts as an
    /// idempotency key, so repeating the request is safe. The request's workspace is replaced by
    /// the client's.
    ///
    /// # Errors
    /// As for [`Client::preview_broadcast`], or [`crate::Code::Conflict`] if there are more members
    /// than `at_most`, the name belongs to a different broadcast, or the preview has a `refusal`, such
    /// as that nobody would be reached.
    pub async fn send_broadcast(
        &self,
        mut request: v1::SendBroadcastRequest,
    ) -> Result<v1::SendBroadcastResponse, Error> {
        request.workspace = self.workspace.to_string();
        self.call_patiently(rpc::audiences::SendBroadcast, request).await
    }

    /// Changes the time of a broadcast. The request's workspace is replaced by the client's.
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] if it has started, or [`crate::Code::Invalid`] if the time has
    /// passed.
    pub async fn reschedule_broadcast(
        &self,
        mut request: v1::RescheduleBroadcastRequest,
    ) -> Result<v1::Broadcast, Error> {
        request.workspace = self.workspace.to_string();
        self.call_patiently(rpc::audiences::RescheduleBroadcast, request).await
    }

    /// Replaces a broadcast's own email, for the recipients who have not been sent it.
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] if the broadcast has ended or sends a template.
    pub async fn edit_broadcast(
        &self,
        name: &str,
        email: &str,
        actor: &str,
    ) -> Result<v1::Broadcast, Error> {
        let request = v1::EditBroadcastRequest {
            name: name.to_owned(),
            actor: actor.to_owned(),
            email: email.to_owned(),
            ..Default::default()
        };
        self.correct_broadcast(request).await
    }

    /// Replaces a broadcast's own email, its subjects or both. The client's workspace is used.
    ///
    /// # Errors
    /// As [`Client::edit_broadcast`], and if subjects are changed after the broadcast has started.
    pub async fn correct_broadcast(
        &self,
        request: v1::EditBroadcastRequest,
    ) -> Result<v1::Broadcast, Error> {
        if !request.subjects.is_empty() {
            self.require_feature(Feature::EditedSubjects).await?;
        }
        let request = v1::EditBroadcastRequest { workspace: self.workspace.to_string(), ..request };
        self.call_patiently(rpc::audiences::EditBroadcast, request).await
    }

    /// Takes a broadcast's web version down or, if `online`, puts it back.
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] if the broadcast has no web version.
    pub async fn set_broadcast_web_version(
        &self,
        name: &str,
        online: bool,
        actor: &str,
    ) -> Result<v1::Broadcast, Error> {
        let request = v1::SetBroadcastWebVersionRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            actor: actor.to_owned(),
            online,
        };
        self.call_patiently(rpc::audiences::SetBroadcastWebVersion, request).await
    }

    /// Changes a broadcast's title, even after it has ended. An empty title removes it.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if it does not exist.
    pub async fn rename_broadcast(
        &self,
        name: &str,
        title: &str,
        actor: &str,
    ) -> Result<v1::Broadcast, Error> {
        let request = v1::RenameBroadcastRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            actor: actor.to_owned(),
            title: title.to_owned(),
        };
        self.call_patiently(rpc::audiences::RenameBroadcast, request).await
    }

    /// Ends a broadcast's subject test, and sends the rest the subject at this position, counted
    /// from 0.
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] if it has no test in progress, or another subject has been picked.
    pub async fn pick_broadcast_subject(
        &self,
        name: &str,
        subject: u32,
        actor: &str,
    ) -> Result<v1::Broadcast, Error> {
        let request = v1::PickBroadcastSubjectRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            actor: actor.to_owned(),
            subject: Some(subject),
        };
        self.call_patiently(rpc::audiences::PickBroadcastSubject, request).await
    }

    /// Returns a broadcast and its counts.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if it does not exist.
    pub async fn broadcast(&self, name: &str) -> Result<v1::Broadcast, Error> {
        let request = v1::GetBroadcastRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            sent_emails: false,
        };
        self.call_patiently(rpc::audiences::GetBroadcast, request).await
    }

    /// Returns the copies that a broadcast has kept of its email, oldest first.
    ///
    /// # Errors
    /// As for [`Client::broadcast`].
    pub async fn broadcast_emails(&self, name: &str) -> Result<Vec<v1::BroadcastEmailCopy>, Error> {
        let request = v1::GetBroadcastRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            sent_emails: true,
        };
        Ok(self.call_patiently(rpc::audiences::GetBroadcast, request).await?.sent_emails)
    }

    /// Saves the draft of a broadcast, unless its revision differs from `expected_revision`, which
    /// is 0 for a new draft.
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] if a broadcast has this name.
    pub async fn put_broadcast_draft(
        &self,
        name: &str,
        content: v1::BroadcastContent,
        expected_revision: Option<u64>,
        actor: &str,
    ) -> Result<v1::PutBroadcastDraftResponse, Error> {
        let request = v1::PutBroadcastDraftRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            content: Some(content),
            expected_revision,
            actor: actor.to_owned(),
        };
        self.call_patiently(rpc::audiences::PutBroadcastDraft, request).await
    }

    /// Returns the draft of a broadcast, with its email.
    ///
    /// # Errors
    /// No node responded.
    pub async fn broadcast_draft(&self, name: &str) -> Result<Option<v1::BroadcastDraft>, Error> {
        Ok(self.list_broadcast_drafts(name).await?.into_iter().find(|draft| draft.name == name))
    }

    /// Lists the drafts of broadcasts without their emails, the most recently saved first.
    ///
    /// # Errors
    /// No node responded.
    pub async fn broadcast_drafts(&self) -> Result<Vec<v1::BroadcastDraft>, Error> {
        self.list_broadcast_drafts("").await
    }

    async fn list_broadcast_drafts(&self, name: &str) -> Result<Vec<v1::BroadcastDraft>, Error> {
        let workspace = self.workspace.to_string();
        let request = v1::ListBroadcastDraftsRequest { workspace, name: name.to_owned() };
        Ok(self.call_patiently(rpc::audiences::ListBroadcastDrafts, request).await?.drafts)
    }

    /// Deletes the draft of a broadcast, and returns whether there was one.
    ///
    /// # Errors
    /// No node responded.
    pub async fn delete_broadcast_draft(&self, name: &str, actor: &str) -> Result<bool, Error> {
        let request = self.broadcast_change_request(name, actor);
        Ok(self.call_patiently(rpc::audiences::DeleteBroadcastDraft, request).await?.deleted)
    }

    /// Lists the workspace's broadcasts, newest first.
    ///
    /// # Errors
    /// No node responded.
    pub async fn broadcasts(&self) -> Result<Vec<v1::Broadcast>, Error> {
        let workspace = self.workspace.to_string();
        let request = v1::ListBroadcastsRequest { workspace };
        let listed = self.call_patiently(rpc::audiences::ListBroadcasts, request);
        Ok(listed.await?.broadcasts)
    }

    /// Waits until a broadcast has ended or is paused, and passes it to `progress` several times a
    /// second meanwhile.
    ///
    /// # Errors
    /// As for [`Client::broadcast`], or no node has responded for two minutes. The broadcast itself
    /// is unaffected.
    pub async fn follow_broadcast(
        &self,
        name: &str,
        mut progress: impl FnMut(&v1::Broadcast),
    ) -> Result<v1::Broadcast, Error> {
        let mut responded = Instant::now();
        loop {
            match self.broadcast(name).await {
                Ok(found)
                    if found.ended_at.is_some() || found.state() == v1::BroadcastState::Paused =>
                {
                    return Ok(found);
                }
                Ok(found) => {
                    responded = Instant::now();
                    progress(&found);
                }
                Err(error) if error.is_retryable() && responded.elapsed() < MAX_OUTAGE => {}
                Err(error) => return Err(error),
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Pauses a broadcast. No more recipients are enrolled, and the unsent emails of those already
    /// enrolled are held.
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] if it has ended.
    pub async fn pause_broadcast(&self, name: &str, actor: &str) -> Result<v1::Broadcast, Error> {
        let request = self.broadcast_change_request(name, actor);
        self.call_patiently(rpc::audiences::PauseBroadcast, request).await
    }

    /// Resumes a paused broadcast. `at_most` sets a new recipient limit, if the recipients have not
    /// been selected yet.
    ///
    /// # Errors
    /// As for [`Client::pause_broadcast`].
    pub async fn resume_broadcast(
        &self,
        name: &str,
        at_most: Option<u64>,
        actor: &str,
    ) -> Result<v1::Broadcast, Error> {
        let request = v1::ResumeBroadcastRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            actor: actor.to_owned(),
            at_most,
        };
        self.call_patiently(rpc::audiences::ResumeBroadcast, request).await
    }

    /// Stops a broadcast for good, and withdraws its waiting emails.
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] if it has been sent or dropped.
    pub async fn cancel_broadcast(&self, name: &str, actor: &str) -> Result<v1::Broadcast, Error> {
        let request = self.broadcast_change_request(name, actor);
        self.call_patiently(rpc::audiences::CancelBroadcast, request).await
    }

    fn broadcast_change_request(&self, name: &str, actor: &str) -> v1::ChangeBroadcastRequest {
        v1::ChangeBroadcastRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            actor: actor.to_owned(),
        }
    }
}
