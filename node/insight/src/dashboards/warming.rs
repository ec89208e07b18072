//! Computes the saved dashboards once after a node starts, so that their first reader does not wait
//! for history to be read.

use super::service::DashboardsService;
use crate::limits;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::workspaces;
use sojourn_proto::v1;
use std::time::Duration;
use tonic::{Code, Status};

/// Leaves the node time to catch up first. It is also the pause before another attempt.
const WARM_UP_DELAY: Duration = Duration::from_secs(30);
/// An erasure or a change of owner can interrupt an attempt.
const MAX_ATTEMPTS: u32 = 3;

pub(super) async fn warm_saved_dashboards(api: DashboardsService) {
    tokio::time::sleep(WARM_UP_DELAY).await;
    let saved: Vec<(String, String)> = {
        let state = api.catalog.state();
        let all = state.dashboards.all();
        all.map(|one| (one.workspace.clone(), one.name.clone())).collect()
    };
    for (workspace, dashboard) in &saved {
        for attempt in 1..=MAX_ATTEMPTS {
            match Box::pin(warm_dashboard(&api, workspace, dashboard)).await {
                Ok(()) => tracing::debug!(workspace, dashboard, "warmed a dashboard"),
                Err(status) if status.code() == Code::Unavailable && attempt < MAX_ATTEMPTS => {
                    tokio::time::sleep(WARM_UP_DELAY).await;
                    continue;
                }
                Err(status) => {
                    let error = status.message();
                    tracing::debug!(workspace, dashboard, error, "cannot warm a dashboard");
                }
            }
            break;
        }
    }
}

async fn warm_dashboard(
    api: &DashboardsService,
    workspace: &str,
    name: &str,
) -> Result<(), Status> {
    workspaces::require_open(api, workspace)?;
    let request = v1::RunDashboardRequest {
        workspace: workspace.to_owned(),
        text: super::saved_text(api, workspace, name)?,
        ..Default::default()
    };
    let call = CallContext::internal().with_timeout(limits::MAX_REQUEST_DEADLINE);
    let paths = api.paths.without_deadline(workspace);
    api.compute_and_keep_result(&paths, &call, request).await.map(drop)
}
