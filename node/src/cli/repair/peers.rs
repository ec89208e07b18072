//! Asks a damaged node's peers whether they can replace its data.

use super::findings::Identity;
use futures::future::join_all;
use serde::Serialize;
use sojourn_cluster::transport::dial::{Dialer, describe_error_chain};
use sojourn_cluster::{GroupId, ShardId};
use sojourn_journey::feature::NEWEST_LEVEL;
use sojourn_node_runtime::bootstrap::peer_config;
use sojourn_node_runtime::config::Config;
use sojourn_node_runtime::health::format_numbered_list;
use sojourn_node_runtime::node_error::NodeError;
use sojourn_proto::cluster::identity_client::IdentityClient;
use sojourn_proto::cluster::nodes_client::NodesClient;
use sojourn_proto::cluster::{GroupStatus, Introduction, StatusRequest, StatusResponse};
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::Instant;

/// How long a peer has to answer.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(3);
/// How long the peers have to elect new owners, in case the damaged node has only just stopped.
const OWNER_ELECTION_WAIT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// What the other nodes hold. This is part of the `--json` output.
#[derive(Debug, Serialize)]
pub(super) struct PeerCopies {
    /// Without the damaged node, the catalog and every shard have an owner whose data is intact.
    pub healthy: bool,
    /// The peer addresses that answered.
    pub answered: Vec<String>,
    /// Why the copy is not healthy.
    pub problems: Vec<String>,
}

pub(super) async fn fetch_peer_replica_health(
    config: &Config,
    addresses: &BTreeSet<String>,
    damaged: &Identity,
) -> Result<PeerCopies, NodeError> {
    // TLS needs a provider, which otherwise only a starting node installs.
    #[allow(deprecated, reason = "deny.toml explains why we stay with ring")]
    let _ = rustls::crypto::ring::default_provider().install_default();
    let dialer = Dialer::new(&peer_config(config)).map_err(NodeError::Open)?;

    // One address is enough to find the nodes that the directory has forgotten, or that have moved.
    let known =
        addresses.iter().map(|address| fetch_known_peer_addresses(&dialer, address, damaged));
    let mut addresses = addresses.clone();
    addresses.extend(join_all(known).await.into_iter().flatten().flatten());

    let deadline = Instant::now() + OWNER_ELECTION_WAIT;
    loop {
        let calls = addresses.iter().map(async |address| {
            (address.clone(), fetch_status(&dialer, address, &damaged.cluster).await)
        });
        let copies = assess_peer_copies(join_all(calls).await, damaged.node);
        if copies.healthy || copies.answered.is_empty() || Instant::now() >= deadline {
            return Ok(copies);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// The peer addresses of the other nodes that the node at `address` has met.
async fn fetch_known_peer_addresses(
    dialer: &Dialer,
    address: &str,
    damaged: &Identity,
) -> Option<Vec<String>> {
    let mut client = IdentityClient::new(dialer.channel_to(address).ok()?);
    let peer = tokio::time::timeout(RESPONSE_TIMEOUT, client.introduce(Introduction::default()))
        .await
        .ok()?
        .ok()?
        .into_inner();
    if peer.cluster != damaged.cluster {
        return None;
    }

    let others = peer.known.into_iter().filter(|known| known.node != damaged.node);
    Some(others.filter_map(|known| Some(known.start?.peer)).collect())
}

async fn fetch_status(
    dialer: &Dialer,
    address: &str,
    cluster: &str,
) -> Result<StatusResponse, String> {
    let channel = dialer.channel_to(address).map_err(|error| error.to_string())?;
    let request = StatusRequest {
        cluster: cluster.to_owned(),
        level: NEWEST_LEVEL,
        ..StatusRequest::default()
    };

    match tokio::time::timeout(RESPONSE_TIMEOUT, NodesClient::new(channel).status(request)).await {
        Ok(Ok(response)) => Ok(response.into_inner()),
        Ok(Err(status)) => Err(std::error::Error::source(&status)
            .map_or_else(|| status.message().to_owned(), describe_error_chain)),
        Err(_) => Err(format!("no response within {} s", RESPONSE_TIMEOUT.as_secs())),
    }
}

/// An owner has every acknowledged entry. With a majority, it can bring a new node up to date.
fn assess_peer_copies(
    answers: Vec<(String, Result<StatusResponse, String>)>,
    damaged_node: u64,
) -> PeerCopies {
    let mut answered = Vec::new();
    let mut peers = Vec::new();
    let mut problems = Vec::new();
    for (address, answer) in answers {
        match answer {
            Ok(status) if status.node == damaged_node => {}
            Ok(status) => {
                answered.push(address);
                peers.push(status);
            }
            Err(why) => problems.push(format!("{address} cannot be asked: {why}")),
        }
    }

    // An owner keeps its role for a moment after it has lost its majority, so count the voters too.
    let has_majority = |group: &GroupStatus| {
        let has_answered = |voter: &&u64| peers.iter().any(|peer| peer.node == **voter);
        group.voters.iter().filter(has_answered).count() * 2 > group.voters.len()
    };
    let is_whole_owner =
        |group: &&GroupStatus| group.role == "owner" && group.history_whole && has_majority(group);
    let owned: BTreeSet<GroupId> = peers
        .iter()
        .filter(|peer| peer.history_damage.is_empty())
        .flat_map(|peer| peer.groups.iter().filter(is_whole_owner))
        .map(|group| GroupId(group.group))
        .collect();
    let shard_count =
        peers.iter().filter_map(|peer| u16::try_from(peer.shards).ok()).max().unwrap_or(0);
    let unowned: Vec<u16> = (0..shard_count)
        .filter(|shard| !owned.contains(&GroupId::of_shard(ShardId(*shard))))
        .collect();

    let owns_catalog = owned.contains(&GroupId::CATALOG);
    if owns_catalog && unowned.is_empty() {
        return PeerCopies { healthy: true, answered, problems: Vec::new() };
    }
    if !owns_catalog && !peers.is_empty() {
        problems.push("the catalog lacks a majority, or an owner with intact data".to_owned());
    }
    if !unowned.is_empty() {
        problems.push(format!(
            "a majority, or an owner with intact data, is lacking for {}",
            format_numbered_list("shard", &unowned)
        ));
    }
    PeerCopies { healthy: false, answered, problems }
}
