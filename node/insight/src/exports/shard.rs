//! An export's requests to the owners of shards. Each function also handles the request when
//! another node forwards it.

use futures::{StreamExt as _, TryStreamExt as _};
use sojourn_engine::export;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::read::ReadError;
use sojourn_node_journeys::executions::read_error_status;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::forward::context::{CallContext, SHARD_HEADER};
use sojourn_proto::rpc::{self, Rpc, Unary};
use sojourn_proto::v1;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tonic::Status;

/// Shards whose index is requested at the same time.
const MAX_CONCURRENT_SHARD_REQUESTS: usize = 64;
/// How long rows are collected before a page is returned as it is.
const PAGE_TIME_BUDGET: Duration = Duration::from_secs(1);

/// When the collection of a page must stop.
pub(super) fn page_deadline(call: &CallContext) -> Instant {
    Instant::now() + PAGE_TIME_BUDGET.min(call.time_left() / 4)
}

/// Runs `read` on the owner of the call's shard, once that has applied everything committed so far.
pub(crate) async fn read_on_owner<R: Rpc<Shape = Unary>>(
    api: &ApiContext,
    call: CallContext,
    method: R,
    request: R::Request,
    read: impl FnOnce(&Shard, &R::Request) -> Result<R::Response, ReadError>
    + Copy
    + Send
    + Sync
    + 'static,
) -> Result<R::Response, Status> {
    let number = call
        .shard
        .filter(|number| *number < api.shards.count())
        .ok_or_else(|| errors::invalid_field(SHARD_HEADER, "expected a shard number"))?;
    let shared = Arc::new(request);
    let copy = shared.clone();
    let here = move |shard: Arc<Shard>, _| {
        let request = copy.clone();
        async move {
            tokio::task::spawn_blocking(move || read(&shard, &request))
                .await
                .map_err(|error| Status::internal(error.to_string()))?
                .map_err(|error| read_error_status(&error))
        }
    };
    api.owners.read(&call, number, &*shared, None, here, method).await
}

pub(crate) async fn last_log_index(
    api: &ApiContext,
    call: CallContext,
    request: v1::GetShardIndexRequest,
) -> Result<v1::GetShardIndexResponse, Status> {
    read_on_owner(api, call, rpc::exports::GetShardIndex, request, |shard, _| {
        let index = shard.context.state.lock().applied;
        Ok(v1::GetShardIndexResponse { index })
    })
    .await
}

/// The last log index of every shard.
pub(super) async fn last_log_indexes(
    api: &ApiContext,
    call: &CallContext,
    workspace: &str,
) -> Result<Vec<u64>, Status> {
    let asked = futures::stream::iter(0..api.shards.count()).map(|number| async move {
        let workspace = workspace.to_owned();
        let request = v1::GetShardIndexRequest { workspace };
        let response = last_log_index(api, call.for_shard(number), request).await;
        response.map(|response| response.index)
    });
    asked.buffered(MAX_CONCURRENT_SHARD_REQUESTS).try_collect().await
}

pub(crate) async fn list_rows(
    api: &ApiContext,
    call: CallContext,
    request: v1::ListShardRowsRequest,
) -> Result<v1::ListShardRowsResponse, Status> {
    let method = rpc::exports::ListShardRows;
    let until = page_deadline(&call);
    read_on_owner(api, call, method, request, move |shard, request| {
        export::shard_rows(&shard.context, request, || Instant::now() >= until)
    })
    .await
}

pub(crate) async fn list_adoptions(
    api: &ApiContext,
    call: CallContext,
    request: v1::ListAdoptionsRequest,
) -> Result<v1::ListAdoptionsResponse, Status> {
    let method = rpc::exports::ListAdoptions;
    read_on_owner(api, call, method, request, |shard, request| {
        let adoptions = request
            .handovers
            .iter()
            .map(|h| export::find_adoption(shard, &request.workspace, h, request.up_to))
            .collect::<Result<_, _>>()?;
        Ok(v1::ListAdoptionsResponse { adoptions })
    })
    .await
}
