//! The retention period for history. Each shard's owner applies it; see [`sojourn_engine::expiry`].

use super::{DAY_MICROS, change_period, policy, preview::dry_run};
use crate::privacy::service::PrivacyService;
use sojourn_engine::catalog::retention::HISTORY_SETTING;
use sojourn_engine::clock;
use sojourn_journey::data::time::Span;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1;
use tonic::Status;

const RESULTS_STAY_WARNING: &str = "each customer's orders (their IDs, times and amounts) and goal \
    results stay in their record, so revenue does not change; only erasing the customer removes them";

pub(in crate::privacy) async fn get(
    api: &PrivacyService,
    _: &CallContext,
    request: &v1::GetRetentionRequest,
) -> Result<v1::RetentionPolicy, Status> {
    Ok(policy(&api.catalog.state(), validate_workspace(&request.workspace)?, HISTORY_SETTING))
}

pub(in crate::privacy) async fn set(
    api: &PrivacyService,
    call: &CallContext,
    request: &v1::SetRetentionRequest,
) -> Result<v1::RetentionPolicy, Status> {
    change_period(api, call, request, HISTORY_SETTING).await
}

pub(in crate::privacy) async fn preview(
    api: &PrivacyService,
    call: CallContext,
    request: v1::PreviewRetentionRequest,
) -> Result<v1::PreviewRetentionResponse, Status> {
    dry_run(api, call, request, HISTORY_SETTING).await
}

/// Sets a dry run's cutoff and warnings. `period` is how long a shard would keep history, in
/// microseconds.
pub(super) fn set_cutoff_and_warnings(
    api: &PrivacyService,
    space: &str,
    days: u32,
    period: i64,
    response: &mut v1::PreviewRetentionResponse,
) {
    let view = api.catalog.newest_view();
    let asked = Span(i64::from(days) * DAY_MICROS);
    let longer = (period > asked.0).then(|| {
        format!("history is kept for {} instead, because the deduplication window, a frequency cap or an event stream needs it", Span(period))
    });
    let workspace = view.workspace_or_empty(space);
    let audiences = workspace.audiences.all().iter();
    let warnings = audiences.filter_map(|saved| saved.audience.retention_warning(Span(period)));
    let results = (!workspace.results.is_empty()).then(|| RESULTS_STAY_WARNING.to_owned());
    response.warnings = longer.into_iter().chain(warnings).chain(results).collect();
    response.inactive_before = 0;
    response.recorded_before = clock::wall().0 - period;
}
