//! Pausing, resuming and discarding outgoing messages.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

/// Selects the outgoing messages of one workspace or of the whole cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SendingScope {
    /// The client's workspace.
    Workspace,
    /// Every workspace.
    Cluster,
}

impl Client {
    /// Returns the pauses that affect a scope. With `count`, it also counts the waiting messages.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn sending_status(
        &self,
        scope: SendingScope,
        count: bool,
    ) -> Result<v1::SendingStatus, Error> {
        match scope {
            SendingScope::Workspace => {
                let request =
                    v1::GetSendingRequest { workspace: self.workspace.to_string(), count };
                self.call_patiently(rpc::sending::Get, request).await
            }
            SendingScope::Cluster => {
                let request = v1::GetClusterSendingRequest { count };
                self.call_patiently(rpc::sending::GetCluster, request).await
            }
        }
    }

    /// Pauses outgoing messages. Once this returns, no new delivery attempt starts, except possibly
    /// on the shards in the response's `unconfirmed_shards`.
    ///
    /// # Errors
    /// The workspace does not exist.
    pub async fn pause_sending(
        &self,
        scope: SendingScope,
        reason: &str,
        actor: &str,
    ) -> Result<v1::SendingStatus, Error> {
        let actor = actor.to_owned();
        let reason = reason.to_owned();
        match scope {
            SendingScope::Workspace => {
                let request = v1::PauseSendingRequest {
                    workspace: self.workspace.to_string(),
                    actor,
                    reason,
                };
                self.call_patiently(rpc::sending::Pause, request).await
            }
            SendingScope::Cluster => {
                let request = v1::PauseClusterSendingRequest { actor, reason, hold: false };
                self.call_patiently(rpc::sending::PauseCluster, request).await
            }
        }
    }

    /// Ends a scope's pause, and returns the pauses that still affect it.
    ///
    /// # Errors
    /// Its messages are being discarded.
    pub async fn resume_sending(
        &self,
        scope: SendingScope,
        actor: &str,
    ) -> Result<v1::SendingStatus, Error> {
        let actor = actor.to_owned();
        match scope {
            SendingScope::Workspace => {
                let request =
                    v1::ResumeSendingRequest { workspace: self.workspace.to_string(), actor };
                self.call_patiently(rpc::sending::Resume, request).await
            }
            SendingScope::Cluster => {
                let request = v1::ResumeClusterSendingRequest {
                    actor,
                    only_hold: false,
                    admit_stale_entries: false,
                };
                self.call_patiently(rpc::sending::ResumeCluster, request).await
            }
        }
    }

    /// Holds a restored cluster's timers and messages. Call this before
    /// [`Client::cluster_begin_restored`].
    ///
    /// # Errors
    /// The cluster is not suspended.
    pub async fn cluster_hold(&self, actor: &str) -> Result<(), Error> {
        let request = v1::PauseClusterSendingRequest {
            actor: actor.to_owned(),
            reason: String::new(),
            hold: true,
        };
        self.call_patiently(rpc::sending::PauseCluster, request).await.map(drop)
    }

    /// Ends the hold set by [`Client::cluster_hold`] or [`Client::cluster_begin_restored`], and
    /// returns whether there was one. Pauses that were set separately stay in force.
    ///
    /// # Errors
    /// The waiting messages are being discarded.
    pub async fn cluster_release(&self, actor: &str) -> Result<bool, Error> {
        self.release_hold(actor, false).await
    }

    /// Like [`Client::cluster_release`], but also delivers the audience joins and leaves that the
    /// hold has delayed by over 24 hours.
    ///
    /// # Errors
    /// The waiting messages are being discarded.
    pub async fn cluster_release_with_stale_entries(&self, actor: &str) -> Result<bool, Error> {
        self.release_hold(actor, true).await
    }

    async fn release_hold(&self, actor: &str, admit_stale_entries: bool) -> Result<bool, Error> {
        let status = self.sending_status(SendingScope::Cluster, false).await?;
        let is_held =
            status.held_up_to.is_some() || status.pauses.iter().any(|pause| pause.holds_timers);
        if is_held {
            let request = v1::ResumeClusterSendingRequest {
                actor: actor.to_owned(),
                only_hold: true,
                admit_stale_entries,
            };
            self.call_patiently(rpc::sending::ResumeCluster, request).await?;
        }
        Ok(is_held)
    }

    /// Starts discarding the messages that a pause is holding back, or only those of one journey in
    /// a paused workspace. The pause stays in place, and [`Client::sending_status`] reports when
    /// the discard has finished.
    ///
    /// # Errors
    /// The pause has changed since it was read, or a shard is unavailable.
    pub async fn discard_messages(
        &self,
        pause: &v1::SendingPause,
        journey: Option<&str>,
        actor: &str,
    ) -> Result<v1::SendingStatus, Error> {
        let actor = actor.to_owned();
        let revision = pause.revision;
        if pause.workspace == "*" && journey.is_none() {
            let request = v1::DiscardClusterMessagesRequest { actor, revision };
            return self.call_patiently(rpc::sending::DiscardCluster, request).await;
        }
        let request = v1::DiscardMessagesRequest {
            workspace: pause.workspace.clone(),
            actor,
            revision,
            journey: journey.unwrap_or_default().to_owned(),
        };
        self.call_patiently(rpc::sending::Discard, request).await
    }
}
