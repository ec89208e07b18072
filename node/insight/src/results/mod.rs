//! The Results service: revenue from the sums that the shards keep, and the orders behind it.
//! [`sojourn_journey::customers::results`] decides which orders count, and which email earns each.

mod order;
mod orders;
mod page;
mod register;
mod revenue;
mod scan;
mod scope;
mod shard;
mod subscribers;
mod sums;

pub(crate) use order::currency_of;
pub(crate) use page::{NewestFirst, row_key};
pub(crate) use register::register;
pub(crate) use revenue::add_revenue;
pub(crate) use scan::{RowCollector, is_in_period, run_scan, scan_shard};
pub(crate) use scope::Scope;
pub(crate) use sums::read_sums;

use crate::paths::PathsService;
use sojourn_engine::catalog::WorkspaceView;
use sojourn_engine::clock;
use sojourn_journey::feature::Feature;
use sojourn_journey::reports::tally::hourly::{HOUR, KEPT_HOURS};
use sojourn_node_journeys::broadcasts::is_broadcast_untracked;
use sojourn_node_journeys::journeys::days::current_and_previous_period;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{invalid_field, still_preparing_status};
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::service;
use sojourn_proto::v1;
use std::collections::BTreeMap;
use tonic::Status;

/// The most periods in one request.
const MAX_PERIODS: usize = 400;

service!(ResultsService {
    /// Lets a long scan continue in a retry.
    paths: PathsService,
});

impl ResultsService {
    pub(super) async fn get(
        &self,
        call: CallContext,
        mut request: v1::GetResultsRequest,
    ) -> Result<v1::GetResultsResponse, Status> {
        let api = &*self.api;
        if call.shard.is_some() {
            return read_sums(api, &call, &request).await;
        }

        check_period_count(&request.periods)?;
        let space = validate_workspace(&request.workspace)?.to_owned();
        let has_days = request.days > 0;
        if has_days {
            // Every shard must use the same days.
            let days = current_and_previous_period(api, &space, request.days, &request.time_zone)?;
            request.periods.extend(days);
        }

        let mut response = read_sums(api, &call, &request).await?;
        if response.progress.is_some() {
            return Ok(response);
        }
        if has_days {
            response.previous = response.periods.pop();
            response.current = response.periods.pop();
        }

        let is_untracked = !request.broadcast.is_empty()
            && is_broadcast_untracked(api, &call, &space, &request.broadcast).await?;
        let is_whole_workspace = request.journey.is_empty() && request.broadcast.is_empty();
        let compared = response.current.iter_mut().chain(&mut response.previous);
        for period in compared.chain(&mut response.periods) {
            if is_whole_workspace {
                period.journeys.retain(|_, results| has_figures(results));
            }
            for results in period.broadcasts.values_mut() {
                results.untracked = is_untracked;
            }
        }
        response.complete_since = hourly_sums_start();
        Ok(response)
    }
}

fn has_figures(results: &v1::JourneyResults) -> bool {
    !results.revenue.is_empty()
        || results.goal.is_some_and(|goal| goal.executions + goal.reached_in_period > 0)
}

/// The time before which the sums by hour have expired.
pub(crate) fn hourly_sums_start() -> i64 {
    (clock::wall().0.div_euclid(HOUR) - KEPT_HOURS + 1) * HOUR
}

pub(crate) fn check_period_count(periods: &[v1::GoalSpan]) -> Result<(), Status> {
    if periods.len() > MAX_PERIODS {
        return Err(invalid_field("periods", format!("expected at most {MAX_PERIODS}")));
    }
    Ok(())
}

/// Whether some signal type counts as a purchase in a workspace that is known to sell.
pub(crate) fn counts_purchases(workspace: &WorkspaceView) -> bool {
    !workspace.purchase_rules.is_empty() && !workspace.purchase_rules.is_provisional()
}

/// Says how far the counting of a workspace's results has come, unless it has ended. With a
/// `journey`, its goal must have been counted too.
pub(crate) async fn counting_progress(
    api: &ApiContext,
    workspace: &str,
    journey: &str,
) -> Result<Option<v1::ResultsProgress>, Status> {
    let request = v1::GetResultsRequest {
        workspace: workspace.to_owned(),
        journey: journey.to_owned(),
        ..Default::default()
    };
    // The caller may list orders without being allowed to read reports.
    Ok(read_sums(api, &CallContext::internal(), &request).await?.progress)
}

/// The error for a caller who needs figures while they are being counted.
pub(crate) fn counting_error(api: &ApiContext, progress: v1::ResultsProgress) -> Status {
    if let Err(unfinished_upgrade) = api.require_feature(Feature::PurchaseLedger) {
        return unfinished_upgrade;
    }
    let percent = ((progress.share * 100.0) as u64).min(99);
    let text = format!("customers' results are being counted ({percent}% done); try again shortly");
    still_preparing_status(
        &text,
        &[("step", "reading".to_owned()), ("percent", percent.to_string())],
    )
}

/// The number of a workspace's paid orders in each currency, or `None` unless all have been counted.
pub(crate) async fn orders_by_currency(
    api: &ApiContext,
    call: &CallContext,
    workspace: &str,
) -> Result<Option<BTreeMap<String, u64>>, Status> {
    let request = v1::GetResultsRequest { workspace: workspace.to_owned(), ..Default::default() };
    let sums = read_sums(api, call, &request).await?;
    let all_time = sums.current.filter(|_| sums.missing_shards.is_empty());
    Ok(all_time.map(|period| {
        let named = period.revenue.into_iter().filter(|one| !one.currency.is_empty());
        named.map(|one| (one.currency, one.total.unwrap_or_default().orders)).collect()
    }))
}
