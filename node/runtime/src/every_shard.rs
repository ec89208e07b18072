//! Queries all shards concurrently, tolerating shards that have no owner.

use crate::context::ApiContext;
use crate::errors;
use crate::forward::context::CallContext;
use crate::forward::erased::{HandlerFuture, OutgoingRequest, Response, erase_handler_type};
use futures::future::BoxFuture;
use sojourn_engine::owner::Shard;
use sojourn_proto::rpc::{Rpc, Unary};
use std::sync::Arc;
use tokio::sync::Semaphore;
use tokio::time::Instant;
use tonic::Status;

/// How many of this node's shards one call scans at once. The other shards' signals need a
/// processor too.
const MAX_CONCURRENT_SCANS: usize = 2;

/// Runs a request on the owner of each shard that a call concerns. On this node, `here` gets the
/// replica and the time at which its scan must stop. Returns the responses, and the shards that
/// have no owner.
///
/// # Errors
/// The first error of a shard that has an owner. A call for a single shard also fails if that shard
/// has none.
pub async fn every_shard<R: Rpc<Shape = Unary>, H>(
    api: &ApiContext,
    call: &CallContext,
    request: &R::Request,
    here: impl Fn(Arc<Shard>, std::time::Instant) -> H + Sync,
    _: R,
) -> Result<(Vec<R::Response>, Vec<u32>), Status>
where
    H: Future<Output = Result<R::Response, Status>> + Send,
{
    let path = R::PATH;
    let encode = &|| R::encode_request(request);
    let here = |shard, until| erase_handler_type(here(shard, until));
    let (parts, missing) = query(api, call, OutgoingRequest { path, encode }, &here).await?;
    let parts = parts.into_iter().map(Response::into_typed::<R>);
    Ok((parts.collect::<Result<_, _>>()?, missing))
}

/// The responses, and the shards without an owner.
type ShardResponses = (Vec<Response>, Vec<u32>);

fn query<'a, 'h: 'a>(
    api: &'a ApiContext,
    call: &'a CallContext,
    request: OutgoingRequest<'a>,
    here: &'a (dyn Fn(Arc<Shard>, std::time::Instant) -> HandlerFuture<'h> + Sync),
) -> BoxFuture<'a, Result<ShardResponses, Status>> {
    Box::pin(async move {
        let now = Instant::now();
        // The receiving node keeps enough time to respond without the missing shards.
        let until = match call.shard {
            Some(_) => call.until,
            None => now + call.until.saturating_duration_since(now) * 3 / 4,
        };
        let scan_until = now + until.saturating_duration_since(now) * 3 / 4;

        let turns = &Semaphore::new(MAX_CONCURRENT_SCANS);
        let scan = &|shard, _| -> HandlerFuture<'_> {
            Box::pin(async move {
                // The semaphore is never closed.
                let _turn = turns.acquire().await;
                here(shard, scan_until.into_std()).await
            })
        };
        let reads = call.shards(0, api.shards.count()).map(|number| async move {
            let call = CallContext { until, ..call.for_shard(number) };
            let response = api.owners.run_read(&call, number, request, None, scan);
            (number, response.await)
        });

        let mut parts = Vec::new();
        let mut missing = Vec::new();
        for (number, response) in futures::future::join_all(reads).await {
            match response {
                Ok(part) => parts.push(part),
                Err(status) if call.shard.is_none() && errors::is_not_owner(&status) => {
                    missing.push(number.into());
                }
                Err(status) => return Err(status),
            }
        }
        Ok((parts, missing))
    })
}
