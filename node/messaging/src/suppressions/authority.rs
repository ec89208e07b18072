//! Gives the check before sending its up-to-date view of the cluster.

use super::broadcast_limit::BroadcastCounter;
use futures::future::BoxFuture;
use sojourn_engine::actions::gate::AuthoritativeState;
use sojourn_engine::catalog::topics::Subscriber;
use sojourn_journey::data::time::Time;
use sojourn_node_journeys::journeys::entry_caps;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::EntryReservation;
use sojourn_proto::v1::{self, Suppression};
use std::sync::{Arc, OnceLock, Weak};
use tonic::Status;

/// The actor of the changes that Sojourn makes itself.
pub(super) const SYSTEM_ACTOR: &str = "sojourn";

/// Answers through the node's services. Those are built later than the shards, which hold this, and
/// are not kept alive by it.
#[derive(Default)]
pub struct ClusterAuthority {
    api: OnceLock<Weak<ApiContext>>,
    reservations: entry_caps::Reservations,
    broadcast_emails: BroadcastCounter,
}

impl ClusterAuthority {
    /// Starts answering.
    pub fn connect(&self, api: &Arc<ApiContext>) {
        self.api.get_or_init(|| Arc::downgrade(api));
    }

    async fn add_entries(&self, request: v1::AddSuppressionsRequest) -> Result<(), String> {
        let (api, call) = self.internal_call()?;
        let mut added = super::add(&api, &call, &request).await.map_err(status_message)?;
        added.rejected.pop().map_or(Ok(()), |rejected| Err(rejected.error))
    }

    fn internal_call(&self) -> Result<(Arc<ApiContext>, CallContext), String> {
        let api =
            self.api.get().and_then(Weak::upgrade).ok_or("the node is starting or stopping")?;
        Ok((api, CallContext::internal()))
    }
}

fn status_message(status: Status) -> String {
    status.message().to_owned()
}

impl AuthoritativeState for ClusterAuthority {
    fn confirm_ownership(&self, shard: u16) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async move {
            let (api, call) = self.internal_call()?;
            let replica = api.shards.local(shard).ok_or("the shard has moved to another node")?;
            let confirmed = replica.group.read_index(call.until).await;
            confirmed.map(drop).map_err(|error| error.to_string())
        })
    }

    fn consent_listing<'a>(
        &'a self,
        workspace: &'a str,
        who: Subscriber,
        with_topics: bool,
    ) -> BoxFuture<'a, Result<v1::ConsentListing, String>> {
        Box::pin(async move {
            let (api, call) = self.internal_call()?;
            super::listing::fetch(&api, &call, workspace, &who, with_topics)
                .await
                .map_err(status_message)
        })
    }

    fn reserve_entry(&self, wanted: EntryReservation) -> BoxFuture<'_, Result<bool, String>> {
        Box::pin(async move {
            let (api, _) = self.internal_call()?;
            self.reservations.reserve(&api, wanted).await
        })
    }

    fn count_broadcast_email<'a>(
        &'a self,
        relay: &'a str,
    ) -> BoxFuture<'a, Result<Option<Time>, String>> {
        Box::pin(async move {
            let (api, _) = self.internal_call()?;
            self.broadcast_emails.change(api, relay, None).await
        })
    }

    fn uncount_broadcast_email<'a>(&'a self, relay: &'a str, at: Time) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            // A failure only leaves some of the limit unused.
            if let Ok((api, _)) = self.internal_call() {
                drop(self.broadcast_emails.change(api, relay, Some(at)).await);
            }
        })
    }

    fn suppress<'a>(
        &'a self,
        workspace: &'a str,
        entry: Suppression,
    ) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(self.add_entries(v1::AddSuppressionsRequest {
            workspace: workspace.to_owned(),
            suppressions: vec![entry],
            actor: SYSTEM_ACTOR.to_owned(),
        }))
    }

    fn add_topic_choices(
        &self,
        request: v1::AddSuppressionsRequest,
    ) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(self.add_entries(request))
    }

    fn lift_suppression<'a>(
        &'a self,
        workspace: &'a str,
        entry: Suppression,
    ) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(async move {
            let (api, call) = self.internal_call()?;
            let request = v1::RemoveSuppressionRequest {
                workspace: workspace.to_owned(),
                address: entry.address,
                reason: entry.reason,
                actor: SYSTEM_ACTOR.to_owned(),
                not_after: Some(entry.at),
                topic: entry.topic,
            };
            super::remove(&api, &call, &request).await.map(drop).map_err(status_message)
        })
    }
}

/// An address's entries that apply to every topic.
pub(crate) async fn all_topic_entries_for_address(
    api: &ApiContext,
    call: &CallContext,
    workspace: &str,
    address: &str,
) -> Result<Vec<Suppression>, Status> {
    let request = v1::ListSuppressionsRequest {
        workspace: workspace.to_owned(),
        address: address.to_owned(),
        topic: Some(String::new()),
        ..Default::default()
    };
    Ok(super::list(api, call, &request).await?.suppressions)
}
