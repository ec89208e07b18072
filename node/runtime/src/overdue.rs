//! Counts the messages that a restored cluster would send late, and the timers that can lead to one.

use crate::context::ApiContext;
use crate::forward::context::CallContext;
use sojourn_engine::access::ALL_WORKSPACES;
use sojourn_engine::owner::Shard;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::restore_hold::OverdueHold;
use sojourn_proto::{rpc, v1};
use std::sync::Arc;
use tokio::time::{Instant, timeout_at};

/// Asks the owner of every shard, for up to half of the call's remaining time. A shard that could
/// not count them all gives `None`.
pub async fn count_by_shard(
    api: &ApiContext,
    call: &CallContext,
    due_by: Time,
) -> Vec<Option<u64>> {
    let request = &v1::GetShardSendingRequest {
        scope: ALL_WORKSPACES.to_owned(),
        due_by: Some(due_by.0),
        ..Default::default()
    };
    let call = CallContext::internal().with_timeout(call.time_left() / 2);
    let each = (0..api.shards.count()).map(|number| async move {
        let call = call.for_shard(number);
        let here = |shard: Arc<Shard>, _| async move {
            let overdue = count_in_shard(shard, &call, due_by).await;
            Ok(v1::ShardSending { overdue, ..Default::default() })
        };
        let response = api.owners.read(&call, number, request, None, here, rpc::sending::GetShard);
        timeout_at(call.caller_deadline, response).await.ok()?.ok()?.overdue
    });
    futures::future::join_all(each).await
}

/// Counts them in a shard that this node owns; `None` if the call has too little time.
pub async fn count_in_shard(shard: Arc<Shard>, call: &CallContext, due_by: Time) -> Option<u64> {
    let until = Instant::now() + call.time_left() * 3 / 4;
    let hold = OverdueHold { up_to: due_by };
    tokio::task::spawn_blocking(move || shard.count_overdue(hold, until)).await.ok()?
}
