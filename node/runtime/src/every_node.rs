//! Asks the other nodes at the same time, and collects the responses that arrive.

use crate::context::ApiContext;
use crate::forward::context::CallContext;
use crate::membership::topology::Topology;
use futures::future::join_all;
use sojourn_cluster::NodeId;
use sojourn_proto::rpc::{Rpc, Unary};
use std::time::Duration;

/// Which of the other nodes to ask.
#[derive(Clone, Copy, Debug)]
pub enum PeerSelection {
    /// Every member, even one that seems to be down.
    Members,
    /// The members that responded to the last status check.
    Reachable,
    /// The nodes that responded to the last status check, even one that has since been removed.
    Responding,
}

impl PeerSelection {
    fn select(self, api: &ApiContext) -> Vec<NodeId> {
        match self {
            PeerSelection::Members => other_members(&api.topology),
            PeerSelection::Reachable => api.owners.reachable_peers(),
            PeerSelection::Responding => api
                .topology
                .peer_statuses()
                .into_iter()
                .filter(|(_, status)| status.unreachable_reason.is_none())
                .map(|(node, _)| node)
                .collect(),
        }
    }
}

/// The cluster's members, apart from this node.
pub(crate) fn other_members(topology: &Topology) -> Vec<NodeId> {
    let cluster = topology.cluster();
    cluster.members().map(|node| node.id).filter(|node| *node != topology.me).collect()
}

/// Runs `request` for all the nodes at once. A node that exceeds the timeout has no response.
pub(crate) async fn request_concurrently<T, F: Future<Output = Option<T>>>(
    nodes: &[NodeId],
    timeout: Option<Duration>,
    request: impl Fn(NodeId) -> F,
) -> Vec<(NodeId, Option<T>)> {
    let mut responses = Vec::new();
    for &node in nodes {
        let response = request(node);
        responses.push(async move {
            match timeout {
                Some(timeout) => {
                    (node, tokio::time::timeout(timeout, response).await.ok().flatten())
                }
                None => (node, response.await),
            }
        });
    }
    join_all(responses).await
}

/// Forwards a request, and returns the successful responses in the order of the nodes' IDs. Without
/// a timeout, only the call's deadline applies.
pub async fn forward<R: Rpc<Shape = Unary>>(
    api: &ApiContext,
    call: &CallContext,
    request: &R::Request,
    method: R,
    peers: PeerSelection,
    timeout: Option<Duration>,
) -> Vec<R::Response> {
    let send = |node| async move { api.owners.forward(node, call, request, method).await.ok() };
    let responses = request_concurrently(&peers.select(api), timeout, send).await;
    responses.into_iter().filter_map(|(_, response)| response).collect()
}

/// Like [`forward`] to the reachable members, for a caller that must know who did not respond.
/// Returns an entry for every other member.
pub async fn forward_to_members_noting_failures<R: Rpc<Shape = Unary>>(
    api: &ApiContext,
    call: &CallContext,
    request: &R::Request,
    method: R,
    timeout: Duration,
) -> Vec<(NodeId, Option<R::Response>)> {
    let members = PeerSelection::Members.select(api);
    let reachable = &PeerSelection::Reachable.select(api);
    let send = |node: NodeId| async move {
        if !reachable.contains(&node) {
            return None;
        }
        api.owners.forward(node, call, request, method).await.ok()
    };
    request_concurrently(&members, Some(timeout), send).await
}
