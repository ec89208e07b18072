//! Finds the customers of many identifiers, with one leadership check for each shard.

use super::{MAX_CONCURRENT_CUSTOMERS, customer_or_empty};
use crate::executions::read_error_status;
use futures::{StreamExt, TryStreamExt, stream};
use sojourn_engine::convert::value::identifier_to_proto;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::read_links::is_own_key;
use sojourn_journey::data::identifier::customer_hash;
use sojourn_journey::data::signal::Identifier;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::{rpc, v1};
use std::collections::BTreeMap;
use std::sync::Arc;
use tonic::Status;

/// The key of each identifier's customer, in the same order. An unknown identifier is its own key.
pub(super) async fn keys(
    api: &ApiContext,
    call: &CallContext,
    workspace: &str,
    identifiers: Vec<Identifier>,
) -> Result<Vec<v1::Identifier>, Status> {
    let mut keys = vec![v1::Identifier::default(); identifiers.len()];
    let mut by_shard: BTreeMap<u16, (Vec<usize>, Vec<Identifier>)> = BTreeMap::new();
    for (place, identifier) in identifiers.into_iter().enumerate() {
        let shard = api.shards.shard_of(customer_hash(workspace, &identifier));
        let (places, group) = by_shard.entry(shard).or_default();
        places.push(place);
        group.push(identifier);
    }
    let reads = stream::iter(by_shard).map(|(shard, (places, group))| async move {
        let found = keys_in_shard(api, call, workspace, shard, &group).await;
        found.map(|found| (places, found))
    });
    let found: Vec<_> = reads.buffer_unordered(MAX_CONCURRENT_CUSTOMERS).try_collect().await?;
    for (places, found) in found {
        for (place, key) in places.into_iter().zip(found) {
            keys[place] = key;
        }
    }
    Ok(keys)
}

async fn keys_in_shard(
    api: &ApiContext,
    call: &CallContext,
    workspace: &str,
    shard: u16,
    identifiers: &[Identifier],
) -> Result<Vec<v1::Identifier>, Status> {
    let request = v1::ResolveRequest {
        workspace: workspace.to_owned(),
        identifiers: identifiers.iter().map(identifier_to_proto).collect(),
    };

    let here = |shard: Arc<Shard>, _| async move {
        let shard = &*shard;
        let keys = stream::iter(0..identifiers.len()).map(|place| async move {
            let identifier = &identifiers[place];
            if is_own_key(shard, workspace, identifier).map_err(|e| read_error_status(&e))? {
                return Ok(identifier_to_proto(identifier));
            }
            let customer = Box::pin(customer_or_empty(api, call, workspace, identifier)).await;
            customer.map(|customer| identifier_to_proto(&customer.key))
        });
        let keys = keys.buffered(MAX_CONCURRENT_CUSTOMERS).try_collect().await?;
        Ok(v1::ResolveResponse { keys })
    };

    let method = rpc::linking::Resolve;
    let response = api.owners.read(call, shard, &request, None, here, method);
    Ok(response.await?.keys)
}
