//! Long-polls the other nodes for their status. The responses tell this node who owns each shard,
//! which nodes are down and since when, whether its own clock is reliable, and whether it is still
//! a member.

use super::topology::Topology;
use crate::identity::introductions::Introductions;
use sojourn_cluster::NodeId;
use sojourn_cluster::transport::peers::PeerTransport;
use sojourn_engine::clock;
use sojourn_journey::feature::NEWEST_LEVEL;
use sojourn_proto::cluster as wire;
use sojourn_proto::cluster::nodes_client::NodesClient;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

/// How long a poll waits for a change.
const LONG_POLL_TIMEOUT: Duration = Duration::from_millis(1_000);
/// The extra time allowed for another node's response to arrive.
const RESPONSE_GRACE: Duration = Duration::from_millis(1_500);
/// The retry delay after a failed poll.
const RETRY_DELAY: Duration = Duration::from_millis(200);

/// Polls every node in the catalog and updates the transport's addresses, until this node stops.
pub async fn poll_peers(
    topology: Arc<Topology>,
    introductions: Arc<Introductions>,
    transport: Arc<PeerTransport>,
    cluster_id: String,
    mut cluster: watch::Receiver<Arc<sojourn_engine::catalog::ClusterState>>,
    unwanted: watch::Sender<Option<String>>,
    stop: CancellationToken,
) {
    let mut asking: HashMap<NodeId, CancellationToken> = HashMap::new();
    let mut polls = JoinSet::new();
    loop {
        let now = cluster.borrow_and_update().clone();
        let present: HashMap<NodeId, String> =
            now.members().filter(|n| n.id != topology.me).map(|n| (n.id, n.peer.clone())).collect();

        asking.retain(|node, stop| {
            let stays = present.contains_key(node);
            if !stays {
                stop.cancel();
                transport.set_address(*node, None);
                topology.forget(*node);
            }
            stays
        });

        for (node, address) in present {
            introductions.set_catalog_address(node, address);
            asking.entry(node).or_insert_with(|| {
                let stop = stop.child_token();
                let topology = topology.clone();
                let introductions = introductions.clone();
                let id = cluster_id.clone();
                let ended = stop.clone();
                let unwanted = unwanted.clone();
                let transport = transport.clone();
                polls.spawn(async move {
                    tokio::select! {
                        () = poll_peer(node, topology, introductions, transport, id, unwanted) => {}
                        () = ended.cancelled() => {}
                    }
                });
                stop
            });
        }
        topology.notify_changed();

        tokio::select! {
            changed = cluster.changed() => if changed.is_err() { return },
            // Without its poll, a peer's status would never change again.
            Some(ended) = polls.join_next() => {
                if let Err(Ok(panic)) = ended.map_err(|error| error.try_into_panic()) {
                    std::panic::resume_unwind(panic);
                }
            }
            () = stop.cancelled() => return,
        }
    }
}

async fn poll_peer(
    node: NodeId,
    topology: Arc<Topology>,
    introductions: Arc<Introductions>,
    transport: Arc<PeerTransport>,
    cluster: String,
    unwanted: watch::Sender<Option<String>>,
) {
    let mut seen = 0;
    loop {
        let why = match transport.channel(node) {
            Ok(channel) => {
                let request = wire::StatusRequest {
                    cluster: cluster.clone(),
                    from: topology.me,
                    seen,
                    within_ms: LONG_POLL_TIMEOUT.as_millis() as u32,
                    level: NEWEST_LEVEL,
                };

                let mut client = NodesClient::new(channel);
                match tokio::time::timeout(
                    LONG_POLL_TIMEOUT + RESPONSE_GRACE,
                    client.status(request),
                )
                .await
                {
                    Ok(Ok(answer)) => {
                        let status = answer.into_inner();
                        if status.node == node {
                            seen = status.version;
                            let offset = status.clock - clock::wall().0;
                            topology.record_status(node, status, offset);
                            continue;
                        }
                        // it lost its disk and joined again, or another one got its address
                        format!("node {} responded at its address", status.node)
                    }
                    Ok(Err(status)) => {
                        if status.code() == tonic::Code::FailedPrecondition {
                            unwanted.send_replace(Some(status.message().to_owned()));
                        }
                        status.message().to_owned()
                    }
                    Err(_) => format!(
                        "no response within {} ms",
                        (LONG_POLL_TIMEOUT + RESPONSE_GRACE).as_millis()
                    ),
                }
            }
            Err(error) => error.to_string(),
        };

        seen = 0;
        topology.mark_unreachable(node, why);
        introductions.mark_unreachable(node);
        tokio::time::sleep(RETRY_DELAY).await;
    }
}
