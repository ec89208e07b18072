//! A stream's requests to the owners of shards. Each function also handles the request when another
//! node forwards it.

use crate::exports::shard::read_on_owner;
use futures::{StreamExt as _, TryStreamExt as _};
use sojourn_engine::event_stream;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::rpc::eventstreams::{GetShardPosition, ListShardEvents, ListShardMerges};
use sojourn_proto::v1;
use tonic::Status;

/// How many shards are asked at the same time.
pub(super) const MAX_CONCURRENT_SHARD_REQUESTS: usize = 32;

pub(super) async fn read_position(
    api: &ApiContext,
    call: CallContext,
    request: v1::GetStreamPositionRequest,
) -> Result<v1::GetStreamPositionResponse, Status> {
    read_on_owner(api, call, GetShardPosition, request, |shard, request| {
        event_stream::find_stream_position(&shard.context, request)
    })
    .await
}

pub(super) async fn list_events(
    api: &ApiContext,
    call: CallContext,
    request: v1::ListShardEventsRequest,
) -> Result<v1::ListShardEventsResponse, Status> {
    read_on_owner(api, call, ListShardEvents, request, |shard, request| {
        event_stream::list_changes(&shard.context, request)
    })
    .await
}

pub(super) async fn list_merges(
    api: &ApiContext,
    call: CallContext,
    request: v1::ListShardMergesRequest,
) -> Result<v1::ListShardMergesResponse, Status> {
    read_on_owner(api, call, ListShardMerges, request, |shard, request| {
        event_stream::locate_merges(&shard.context, request)
    })
    .await
}

/// Every shard's position just before a time, or at its end, and the time since which no event has
/// expired.
pub(super) async fn read_all_positions(
    api: &ApiContext,
    call: &CallContext,
    workspace: &str,
    before: Option<i64>,
) -> Result<(Vec<v1::StreamPosition>, i64), Status> {
    // A request that was forwarded to the catalog's owner could not be forwarded again.
    let call = CallContext::internal().with_timeout(call.time_left());
    let asked = futures::stream::iter(0..api.shards.count()).map(|number| {
        let workspace = workspace.to_owned();
        let request = v1::GetStreamPositionRequest { workspace, before };
        Box::pin(read_position(api, call.for_shard(number), request))
    });
    let found: Vec<v1::GetStreamPositionResponse> =
        asked.buffered(MAX_CONCURRENT_SHARD_REQUESTS).try_collect().await?;
    let complete_since = found.iter().map(|one| one.complete_since).max();
    let positions = found.iter().map(|one| one.position.unwrap_or_default());
    Ok((positions.collect(), complete_since.unwrap_or_default()))
}
