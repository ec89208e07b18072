//! Queries all shards concurrently, tolerating shards that have no owner.

use crate::context::ApiContext;
use crate::errors;
use crate::forward::context::CallContext;
use sojourn_engine::owner::Shard;
use sojourn_proto::rpc::{Rpc, Unary};
use std::future::Future;
use std::sync::Arc;
use tokio::sync::Semaphore;
use tokio::time::Instant;
use tonic::Status;

/// Shards of this node that one call looks through at the same time: the others' signals need a processor too.
const AT_ONCE: usize = 2;

/// Has the owner of each shard that a call concerns answer a request: `here` with this node's replica and until when it may
/// look, or by calling `method` on it. Names the shards without an owner; a call of a single shard fails then.
///
/// # Errors
/// The first error of a shard that has an owner.
pub(crate) async fn every_shard<R: Rpc<Shape = Unary>, H>(
    api: &ApiContext,
    call: &CallContext,
    request: &R::Request,
    here: impl Fn(Arc<Shard>, std::time::Instant) -> H,
    method: R,
) -> Result<(Vec<R::Response>, Vec<u32>), Status>
where
    H: Future<Output = Result<R::Response, Status>>,
{
    let now = Instant::now();
    // the node that was asked leaves time to answer without those that are missing
    let until = match call.shard {
        Some(_) => call.until,
        None => now + call.until.saturating_duration_since(now) * 3 / 4,
    };
    let look_until = now + until.saturating_duration_since(now) * 3 / 4;
    let turns = Semaphore::new(AT_ONCE);
    let (here, turns) = (&here, &turns);
    let looked = |shard: Arc<Shard>| async move {
        // never closed
        let _turn = turns.acquire().await;
        here(shard, look_until.into_std()).await
    };
    let looked = &looked;
    let asked = call.shards(0, api.shards.count()).map(|number| async move {
        let call = CallContext {
            until,
            ..call.of_shard(number)
        };
        let answer = api.owners.read(
            &call,
            number,
            request,
            None,
            |shard, _| looked(shard),
            method,
        );
        (number, answer.await)
    });
    let (mut parts, mut missing) = (Vec::new(), Vec::new());
    for (number, answer) in futures::future::join_all(asked).await {
        match answer {
            Ok(part) => parts.push(part),
            Err(status) if call.shard.is_none() && errors::is_not_owner(&status) => {
                missing.push(number.into());
            }
            Err(status) => return Err(status),
        }
    }
    Ok((parts, missing))
}
