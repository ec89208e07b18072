//! Computes the saved dashboards once after a node starts, so that their first reader does not wait
//! for history to be read.

use super::RunOverrides;
use crate::limits;
use crate::paths::PathsService;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::workspaces;
use std::time::Duration;
use tonic::{Code, Status};

/// Leaves the node time to catch up first. It is also the pause before another attempt.
const WARM_UP_DELAY: Duration = Duration::from_secs(30);
/// A large workspace can take longer to read than one request may last.
const MAX_ATTEMPTS: u32 = 3;

pub(super) async fn run(api: PathsService) {
    tokio::time::sleep(WARM_UP_DELAY).await;
    let saved: Vec<(String, String)> = {
        let state = api.catalog.state();
        let all = state.dashboards.all();
        all.map(|one| (one.workspace.clone(), one.journey.clone())).collect()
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

async fn warm_dashboard(api: &PathsService, workspace: &str, name: &str) -> Result<(), Status> {
    workspaces::require_open(api, workspace)?;
    let dashboard = super::parse(super::saved_text(api, workspace, name)?).await?;
    let call = CallContext::internal().with_timeout(limits::MAX_REQUEST_DEADLINE);
    let overrides = RunOverrides::default();
    let now = super::now();
    let result = super::run(api, &call, workspace, dashboard, overrides, now).await;
    result.map(drop)
}
