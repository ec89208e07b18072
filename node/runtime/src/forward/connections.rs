//! Connections for forwarding requests to other nodes, over the peer port and its TLS.

use crate::membership::topology::Topology;
use sojourn_cluster::NodeId;
use sojourn_cluster::transport::peers::PeerTransport;
use sojourn_engine::catalog::cluster::state_of;
use sojourn_proto::v1;
use std::sync::Arc;
use tonic::transport::Channel;

pub struct Connections {
    topology: Arc<Topology>,
    transport: Arc<PeerTransport>,
}

#[derive(Clone)]
pub struct Connection {
    /// Where clients reach the node, host:port.
    pub address: String,
    /// Reconnects automatically.
    pub channel: Channel,
}

impl Connections {
    pub fn new(topology: Arc<Topology>, transport: Arc<PeerTransport>) -> Connections {
        Connections { topology, transport }
    }

    /// Where clients reach a node, if it is a member.
    pub fn address(&self, node: NodeId) -> Option<String> {
        let cluster = self.topology.cluster();
        let found = cluster.nodes.get(&node)?;
        let member = state_of(found) != v1::NodeState::Removed && !found.grpc.is_empty();
        member.then(|| found.grpc.clone())
    }

    /// The connection to a node.
    ///
    /// # Errors
    /// If the node's address is unknown or invalid.
    pub fn connect_to(&self, node: NodeId) -> Result<Connection, String> {
        let address =
            self.address(node).ok_or_else(|| format!("the address of node {node} is unknown"))?;
        let channel = self.transport.channel(node).map_err(|e| e.to_string())?;
        Ok(Connection { address, channel })
    }
}
