//! Assigns IDs to new nodes, and updates the addresses of existing ones.

use crate::errors;
use crate::node_error::NodeError;
use sojourn_cluster::NodeId;
use sojourn_cluster::transport::peers::PeerTransport;
use sojourn_engine::catalog::ClusterState;
use sojourn_engine::catalog::cluster::state_of;
use sojourn_proto::cluster as wire;
use sojourn_proto::cluster::nodes_client::NodesClient;
use sojourn_proto::legacy::REMOVED;
use sojourn_proto::stored::catalog_change::Change;
use sojourn_proto::{stored, v1};
use std::time::Duration;

use tonic::transport::Channel;

/// The timeout of one attempt, which includes a catalog commit.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);
/// The pause between rounds of attempts.
const RETRY_DELAY: Duration = Duration::from_millis(500);

/// Why no node has accepted this one yet.
pub struct JoinFailure {
    /// Each node's response.
    pub why: String,
    /// Whether one of them is itself waiting for a cluster.
    pub awaits_cluster: bool,
}

/// Asks each seed in turn for a node ID. If none assigns one, returns their responses.
///
/// # Errors
/// One says why it never will.
pub async fn join(
    seeds: &[(String, Channel)],
    request: &wire::JoinRequest,
) -> Result<Result<wire::JoinResponse, JoinFailure>, NodeError> {
    let mut answers = Vec::new();
    let mut awaits_cluster = false;

    for (address, channel) in seeds {
        let mut client = NodesClient::new(channel.clone());
        let why = match tokio::time::timeout(ATTEMPT_TIMEOUT, client.join(request.clone())).await {
            Ok(Ok(response)) => return Ok(Ok(response.into_inner())),
            Ok(Err(status)) => match status.code() {
                tonic::Code::Unimplemented => {
                    return Err(NodeError::Other(format!(
                        "{address} is not a peer port, because it does not accept join requests; --join needs a node's \
                         peer address (default port 7412)"
                    )));
                }
                tonic::Code::FailedPrecondition | tonic::Code::InvalidArgument => {
                    let why = format!("{address} refused: {}", status.message());
                    return Err(NodeError::from_refusal(why, NodeError::Other));
                }
                _ if errors::reason(&status).as_deref() == Some("waiting") => {
                    awaits_cluster = true;
                    "has no cluster".to_owned()
                }
                _ => status.message().to_owned(),
            },
            Err(_) => format!("no response within {} s", ATTEMPT_TIMEOUT.as_secs()),
        };
        answers.push(format!("{address}: {why}"));
    }

    Ok(Err(JoinFailure { why: answers.join("; "), awaits_cluster }))
}

/// Announces this node's addresses to the reachable nodes, until one accepts them.
pub async fn announce(
    transport: &PeerTransport,
    seeds: &[(String, Channel)],
    request: wire::AnnounceRequest,
) -> Result<(), NodeError> {
    let mut reported = false;
    loop {
        let known = transport.addresses();
        let members = known
            .into_iter()
            .filter(|(node, _)| *node != request.node)
            .filter_map(|(node, address)| Some((address, transport.channel(node).ok()?)));

        let mut last = String::from("no other node is known");
        for (address, channel) in members.chain(seeds.iter().cloned()) {
            let mut client = NodesClient::new(channel);
            let asked = client.announce(request.clone());
            match tokio::time::timeout(ATTEMPT_TIMEOUT, asked).await {
                Ok(Ok(_)) => return Ok(()),
                Ok(Err(status)) if status.code() == tonic::Code::FailedPrecondition => {
                    let why = status.message().to_owned();
                    return Err(NodeError::from_refusal(why, NodeError::Other));
                }
                Ok(Err(status)) => last = format!("{address}: {}", status.message()),
                Err(_) => {
                    last = format!("{address}: no response within {} s", ATTEMPT_TIMEOUT.as_secs())
                }
            }
        }

        if !reported {
            reported = true;
            tracing::warn!(last, "no node has recorded this node's address yet; retrying");
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

/// The answer to a node that the cluster has removed.
pub(crate) fn removal_message(node: NodeId) -> String {
    format!(
        "node {node} {REMOVED}, start it with --join and either --rejoin or an empty data directory"
    )
}

/// The update that a node's announcement requires; `None` if its record is current.
pub fn change_for_announcement(
    cluster: &ClusterState,
    request: &wire::AnnounceRequest,
) -> Result<Option<Change>, String> {
    let update = stored::CatalogNode {
        id: request.node,
        name: request.name.clone(),
        peer: request.peer.clone(),
        grpc: request.grpc.clone(),
        http: request.http.clone(),
        zone: request.zone.clone(),
        state: v1::NodeState::Active as u32,
        joined_at: 0,
        token: bytes::Bytes::new(),
    };

    let Some(known) = cluster.nodes.get(&request.node) else {
        if cluster.last_node == 0 {
            return Ok(Some(Change::UpdateNode(update)));
        }
        return Err(format!("there is no node {}", request.node));
    };
    if state_of(known) == v1::NodeState::Removed {
        return Err(removal_message(request.node));
    }

    let same = stored::CatalogNode {
        state: match state_of(known) {
            v1::NodeState::Joining => update.state,
            _ => known.state,
        },
        joined_at: known.joined_at,
        token: known.token.clone(),
        ..update.clone()
    };
    Ok((same != *known).then_some(Change::UpdateNode(update)))
}
