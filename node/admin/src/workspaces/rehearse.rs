//! `Workspaces.Rehearse`, with which `sojourn apply` checks a directory before it changes anything.

use sojourn_node_runtime::dispatch::DryRunDispatcher;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::service;
use sojourn_proto::rpc::{self, Rpc as _};
use sojourn_proto::v1;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tonic::Status;

/// The most rehearsals at once. Each may compile all of a workspace's journeys, on the catalog's
/// owner.
pub(super) const MAX_CONCURRENT_REHEARSALS: usize = 2;
/// When a caller that got no turn should try again.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// The RPCs that can be rehearsed. Their handlers must change nothing but the catalog, and only
/// from their own task.
pub(super) const REHEARSABLE_METHODS: &[&str] = &[
    rpc::alerts::PutSettings::PATH,
    rpc::audiences::Delete::PATH,
    rpc::audiences::Put::PATH,
    rpc::dashboards::Delete::PATH,
    rpc::dashboards::Put::PATH,
    rpc::eventstreams::Delete::PATH,
    rpc::eventstreams::Put::PATH,
    rpc::hooks::Delete::PATH,
    rpc::hooks::Put::PATH,
    rpc::integrations::Delete::PATH,
    rpc::integrations::Put::PATH,
    rpc::journeys::Delete::PATH,
    rpc::journeys::DeleteEndpoint::PATH,
    rpc::journeys::Publish::PATH,
    rpc::journeys::PutEndpoint::PATH,
    rpc::journeys::Try::PATH,
    rpc::journeys::Validate::PATH,
    rpc::linking::PutSettings::PATH,
    rpc::paths::ChangeDefinition::PATH,
    rpc::paths::PublishDefinition::PATH,
    rpc::pictures::Put::PATH,
    rpc::signals::PutTitles::PATH,
    rpc::templates::Delete::PATH,
    rpc::templates::List::PATH,
    rpc::templates::Put::PATH,
    rpc::templates::PutContactPolicy::PATH,
    rpc::views::Delete::PATH,
    rpc::views::Put::PATH,
    rpc::workspaces::Update::PATH,
];

service!(RehearsalService {
    /// Runs the handlers of [`REHEARSABLE_METHODS`].
    rehearser: DryRunDispatcher,
    /// Limits the rehearsals that run at once.
    turns: Arc<Semaphore>,
});

impl RehearsalService {
    pub(super) async fn rehearse(
        &self,
        call: &CallContext,
        request: &v1::RehearseRequest,
    ) -> Result<v1::RehearseResponse, Status> {
        let turn = tokio::time::timeout_at(call.until, self.turns.acquire()).await;
        let _turn = turn.map_err(|_| errors::overloaded("overloaded_trials", RETRY_AFTER))?;
        self.rehearser.run(&self.api, call, request).await
    }
}
