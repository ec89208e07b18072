//! Compares the state hashes of a shard's replicas at the same log position.

use super::topology::Owner;
use super::{ClusterContext, executor, own_groups};
use futures::StreamExt;
use sojourn_cluster::NodeId;
use sojourn_proto::cluster as wire;
use sojourn_proto::cluster::nodes_client::NodesClient;
use sojourn_proto::v1;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tonic::transport::Channel;

/// The maximum number of shards to hash at once. Hashing a large shard delays applying its entries.
const MAX_CONCURRENT_SHARDS: usize = 4;
/// The pause before a shard without an owner is asked again.
const RETRY_DELAY: Duration = Duration::from_millis(50);

pub async fn verify(
    membership: &Arc<ClusterContext>,
    shards: &[u16],
    within: Duration,
) -> Vec<v1::ShardVerdict> {
    let until = Instant::now() + within;
    let verdicts = futures::stream::iter(shards.iter().copied())
        .map(|shard| verify_shard(membership, shard, until))
        .buffered(MAX_CONCURRENT_SHARDS);
    verdicts.collect().await
}

fn client(membership: &ClusterContext, node: NodeId) -> Result<NodesClient<Channel>, String> {
    let channel = membership.transport.channel(node);
    channel.map(NodesClient::new).map_err(|e| e.to_string())
}

/// A verification that a shard's owner has begun.
struct Verification {
    /// The position of the entry at which the replicas hash their state.
    index: u64,
    members: BTreeSet<NodeId>,
    /// How the shard's sums of results differ from its records; empty if they match.
    sums_problem: String,
}

/// Has the owner check its sums, and propose a verification entry.
async fn propose_verification(
    membership: &ClusterContext,
    shard: u16,
) -> Result<Verification, String> {
    let owner = match membership.topology.owner(shard) {
        Owner::Here(_) => membership.me,
        Owner::There(node) => node,
        Owner::Unknown => return Err("it has no known owner at the moment".into()),
    };

    let answer = if owner == membership.me {
        own_groups::propose_verify(membership, shard.into()).await
    } else {
        let request = wire::ProposeVerifyRequest { shard: shard.into() };
        client(membership, owner)?
            .propose_verify(request)
            .await
            .map_err(|e| e.message().to_owned())?
            .into_inner()
    };
    if answer.not_owner {
        return Err(format!("{} no longer owns it", membership.node_label(owner)));
    }
    if !answer.why.is_empty() {
        return Err(answer.why);
    }

    let id = own_groups::shard_group_id(shard).0;
    let groups = executor::fetch_group_statuses(membership, owner).await?;
    let group = groups
        .into_iter()
        .find(|g| g.group == id)
        .ok_or_else(|| format!("{} no longer has a replica of it", membership.node_label(owner)))?;
    let members = group.voters.into_iter().chain(group.learners).collect();
    Ok(Verification { index: answer.index, members, sums_problem: answer.sums_problem })
}

async fn verify_shard(
    membership: &Arc<ClusterContext>,
    shard: u16,
    until: Instant,
) -> v1::ShardVerdict {
    let begun = loop {
        match propose_verification(membership, shard).await {
            Ok(begun) => break Ok(begun),
            Err(why) if Instant::now() >= until => break Err(why),
            Err(_) => tokio::time::sleep(RETRY_DELAY).await,
        }
    };
    let Verification { index, members, sums_problem } = match begun {
        Ok(begun) => begun,
        Err(why) => {
            return v1::ShardVerdict {
                shard: shard.into(),
                at: None,
                replicas: vec![v1::ReplicaHash { node: 0, hash: String::new(), why }],
                equal: false,
                sums_problem: String::new(),
            };
        }
    };

    let asking =
        members.into_iter().map(|node| replica_hash(membership, node, shard, index, until));
    let replicas: Vec<v1::ReplicaHash> = futures::future::join_all(asking).await;
    record_comparison(membership, shard, index, &replicas);

    let first = replicas.first().map(|r| r.hash.clone()).unwrap_or_default();
    let replicas_agree = !first.is_empty() && replicas.iter().all(|r| r.hash == first);
    v1::ShardVerdict {
        shard: shard.into(),
        at: Some(v1::Position { shard: shard.into(), index }),
        equal: replicas_agree && sums_problem.is_empty(),
        replicas,
        sums_problem,
    }
}

/// Records a comparison, so that every node reports differing replicas until a later one finds them
/// equal.
pub fn record_comparison(
    membership: &ClusterContext,
    shard: u16,
    index: u64,
    replicas: &[v1::ReplicaHash],
) {
    let topology = &membership.topology;
    if topology.divergence.record(shard.into(), index, replicas) {
        topology.notify_own_change();
    }
}

/// The state hash that a node's replica computed at a verification entry.
pub async fn replica_hash(
    membership: &ClusterContext,
    node: NodeId,
    shard: u16,
    index: u64,
    until: Instant,
) -> v1::ReplicaHash {
    if node == membership.me {
        let wire::HashAtResponse { hash, why } =
            own_groups::hash_at(membership, shard.into(), index, until).await;
        return v1::ReplicaHash { node, hash, why };
    }

    let left = until.saturating_duration_since(Instant::now());
    let request = wire::HashAtRequest {
        shard: shard.into(),
        index,
        within_ms: u32::try_from(left.as_millis()).unwrap_or(u32::MAX),
    };
    let asked = async {
        let mut client = client(membership, node)?;
        let answer = client.hash_at(request).await;
        Ok::<_, String>(answer.map_err(|e| e.message().to_owned())?.into_inner())
    };

    let (hash, why) = match tokio::time::timeout_at(until + RETRY_DELAY, asked).await {
        Ok(Ok(answer)) => (answer.hash, answer.why),
        Ok(Err(why)) => (String::new(), why),
        Err(_) => (String::new(), "it did not respond in time".to_owned()),
    };
    v1::ReplicaHash { node, hash, why }
}
