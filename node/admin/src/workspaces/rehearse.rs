//! `Workspaces.Rehearse`, with which `sojourn apply` checks a directory before it changes anything.

use sojourn_node_runtime::dispatch::Rehearser;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::service;
use sojourn_proto::rpc::{self, Rpc as _};
use sojourn_proto::v1;
use tonic::Status;

/// The RPCs that can be rehearsed. Their handlers must change nothing but the catalog, and only from their own task.
pub(super) const METHODS: &[&str] = &[
    rpc::alerts::PutSettings::PATH,
    rpc::audiences::Delete::PATH,
    rpc::audiences::Put::PATH,
    rpc::dashboards::Delete::PATH,
    rpc::dashboards::Put::PATH,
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
    rpc::signals::PutTitles::PATH,
    rpc::templates::Delete::PATH,
    rpc::templates::Put::PATH,
    rpc::templates::PutContactPolicy::PATH,
    rpc::views::Delete::PATH,
    rpc::views::Put::PATH,
    rpc::workspaces::Update::PATH,
];

service!(RehearsalService {
    /// Runs the handlers of [`METHODS`].
    rehearser: Rehearser,
});

impl RehearsalService {
    pub(super) async fn rehearse(
        &self,
        call: &CallContext,
        request: &v1::RehearseRequest,
    ) -> Result<v1::RehearseResponse, Status> {
        self.rehearser.run(&self.api, call, request).await
    }
}
