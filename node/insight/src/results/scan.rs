//! Scans the customers' records for the rows of a list.

use crate::limits::MAX_REQUEST_DEADLINE;
use crate::paths::{PathsService, run_resumable};
use futures::future::BoxFuture;
use sojourn_engine::owner::Shard;
use sojourn_engine::results::visit_customers;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::results::CustomerResults;
use sojourn_journey::data::time::Time;
use sojourn_journey::reports::tally::hourly::HOUR;
use sojourn_node_journeys::executions::{read_error_status, run_blocking_read};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1;
use std::sync::Arc;
use tonic::Status;

/// How many buckets are read before a scan notices that it has been cancelled.
const BUCKETS_PER_STEP: usize = 4_096;

/// Collects rows from customers' results.
pub(crate) trait RowCollector: Send + 'static {
    fn add_customer(&mut self, customer: &Customer, results: &CustomerResults);
}

/// Gives a collector each of a workspace's customers in one shard.
pub(crate) async fn scan_shard<C: RowCollector>(
    shard: Arc<Shard>,
    workspace: &str,
    mut collector: C,
) -> Result<C, Status> {
    let mut next = Some(0);
    while let Some(from) = next {
        let shard = shard.clone();
        let workspace = workspace.to_owned();
        (collector, next) = run_blocking_read(move || {
            let mut add = |customer: &Customer, results: &CustomerResults| {
                collector.add_customer(customer, results);
            };
            let next =
                visit_customers(&shard.context, &workspace, from, BUCKETS_PER_STEP, &mut add);
            Ok((collector, next.map_err(|error| read_error_status(&error))?))
        })
        .await?;
    }
    Ok(collector)
}

/// Runs a scan of all shards. If it outlasts the call, a retry with the same request ID continues
/// it. `request` is the encoded request.
pub(crate) async fn run_scan<T: Send + 'static>(
    paths: &PathsService,
    call: CallContext,
    workspace: &str,
    request: Vec<u8>,
    scan: impl FnOnce(PathsService, CallContext) -> BoxFuture<'static, Result<T, Status>>,
) -> Result<T, Status> {
    if call.shard.is_some() {
        return scan(paths.clone(), call).await;
    }
    let patient = match call.request_id {
        Some(_) => call.with_timeout(MAX_REQUEST_DEADLINE),
        None => call,
    };
    run_resumable(paths, &call, workspace, request, |paths| scan(paths, patient)).await
}

/// Whether a period covers a time as the sums do, which is by its hour. `None` is all time.
pub(crate) fn is_in_period(time: Time, period: Option<v1::GoalSpan>) -> bool {
    let hour_start = time.0 - time.0.rem_euclid(HOUR);
    period.is_none_or(|period| (period.from..period.to).contains(&hour_start))
}
