//! The `HookEvents` service, which manages the events that a hook could not deliver.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

/// The maximum number of distinct reasons in the result of a replay.
const MAX_REPLAY_REASONS: usize = 5;

impl Client {
    /// Counts a hook's dropped and waiting events, and returns the latest of each.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if the hook does not exist.
    pub async fn hook_events(&self, name: &str) -> Result<v1::GetHookEventsResponse, Error> {
        let request = v1::GetHookEventsRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
        };
        self.call(rpc::hookevents::Get, request).await
    }

    /// Replays all of a hook's dropped events through its current mapping, and returns the totals.
    /// A dry run only counts them.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if the hook does not exist. After any other error, it is safe to
    /// call this again.
    pub async fn replay_hook(
        &self,
        name: &str,
        dry_run: bool,
        actor: &str,
    ) -> Result<v1::ReplayHookEventsResponse, Error> {
        let mut total = v1::ReplayHookEventsResponse::default();
        let mut next = Some(0);

        while let Some(after) = next {
            let request = v1::ReplayHookEventsRequest {
                workspace: self.workspace.to_string(),
                name: name.to_owned(),
                dry_run,
                after,
                actor: actor.to_owned(),
            };
            let page = self.call_patiently(rpc::hookevents::Replay, request).await?;

            total.delivered += page.delivered;
            total.skipped += page.skipped;
            total.failed += page.failed;
            total.oldest_at = total.oldest_at.into_iter().chain(page.oldest_at).min();
            total.newest_at = total.newest_at.max(page.newest_at);
            for (journey, customers) in page.starts {
                *total.starts.entry(journey).or_default() += customers;
            }
            for reason in page.reasons {
                if total.reasons.len() < MAX_REPLAY_REASONS && !total.reasons.contains(&reason) {
                    total.reasons.push(reason);
                }
            }

            next = page.next;
        }

        Ok(total)
    }

    /// Deletes a hook's dropped events, and returns how many there were.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if the hook does not exist.
    pub async fn discard_hook_events(&self, name: &str, actor: &str) -> Result<u64, Error> {
        let request = v1::DiscardHookEventsRequest {
            workspace: self.workspace.to_string(),
            name: name.to_owned(),
            actor: actor.to_owned(),
        };
        let response = self.call_patiently(rpc::hookevents::Discard, request);
        Ok(response.await?.discarded)
    }
}
