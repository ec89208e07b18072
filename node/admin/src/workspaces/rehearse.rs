//! `Workspaces.Rehearse`, with which `sojourn apply` checks a directory before it changes anything.

use sojourn_node_runtime::dispatch::DryRunDispatcher;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::service;
use sojourn_proto::definition_kinds::AppliedKind;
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
pub(super) fn rehearsable_methods() -> Vec<&'static str> {
    AppliedKind::ALL.iter().copied().flat_map(methods_of_kind).copied().collect()
}

/// The RPCs with which `apply` saves, deletes and checks the definitions of a kind.
fn methods_of_kind(kind: AppliedKind) -> &'static [&'static str] {
    match kind {
        AppliedKind::Workspace => &[rpc::workspaces::Update::PATH],
        AppliedKind::Identity => &[rpc::linking::PutSettings::PATH],
        AppliedKind::Endpoint => {
            &[rpc::journeys::PutEndpoint::PATH, rpc::journeys::DeleteEndpoint::PATH]
        }
        AppliedKind::Integration => {
            &[rpc::integrations::Put::PATH, rpc::integrations::Delete::PATH]
        }
        AppliedKind::ContactPolicy => &[rpc::templates::PutContactPolicy::PATH],
        AppliedKind::Picture => &[rpc::pictures::Put::PATH],
        AppliedKind::Template => {
            &[rpc::templates::Put::PATH, rpc::templates::Delete::PATH, rpc::templates::List::PATH]
        }
        AppliedKind::Audience => &[rpc::audiences::Put::PATH, rpc::audiences::Delete::PATH],
        AppliedKind::Paths => {
            &[rpc::paths::PublishDefinition::PATH, rpc::paths::ChangeDefinition::PATH]
        }
        AppliedKind::Journey => &[
            rpc::journeys::Publish::PATH,
            rpc::journeys::Delete::PATH,
            rpc::journeys::Validate::PATH,
            rpc::journeys::Try::PATH,
        ],
        AppliedKind::Hook => &[rpc::hooks::Put::PATH, rpc::hooks::Delete::PATH],
        AppliedKind::EventStream => {
            &[rpc::eventstreams::Put::PATH, rpc::eventstreams::Delete::PATH]
        }
        AppliedKind::Titles => &[rpc::signals::PutTitles::PATH],
        AppliedKind::Meanings => &[rpc::meanings::Put::PATH],
        AppliedKind::Dashboard => &[rpc::dashboards::Put::PATH, rpc::dashboards::Delete::PATH],
        AppliedKind::View => &[rpc::views::Put::PATH, rpc::views::Delete::PATH],
        AppliedKind::Alerts => &[rpc::alerts::PutSettings::PATH],
    }
}

service!(RehearsalService {
    /// Runs the handlers of [`rehearsable_methods`].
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
