//! Connections for forwarding requests to other nodes, over the peer port and its TLS.
//!
//! Older nodes do not serve forwarded requests on that port, so their public port is used until
//! they are upgraded.

use crate::membership::topology::Topology;
use parking_lot::Mutex;
use sojourn_cluster::NodeId;
use sojourn_cluster::transport::peers::PeerTransport;
use sojourn_engine::catalog::cluster::state_of;
use sojourn_proto::v1;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tonic::transport::{Channel, Endpoint};

/// The connection timeout.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// Both the idle time before a keep-alive ping and the ping's timeout.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(1);

pub struct Connections {
    topology: Arc<Topology>,
    transport: Arc<PeerTransport>,
    /// Public ports of nodes of an earlier version.
    public: Mutex<HashMap<NodeId, Connection>>,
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
        Connections { topology, transport, public: Mutex::default() }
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
        let Some(address) = self.address(node) else {
            self.public.lock().remove(&node);
            return Err(format!("the address of node {node} is unknown"));
        };
        if self.topology.accepts_forwarded_calls(node) {
            self.public.lock().remove(&node);
            let channel = self.transport.channel(node).map_err(|e| e.to_string())?;
            return Ok(Connection { address, channel });
        }

        let mut public = self.public.lock();
        if let Some(known) = public.get(&node)
            && known.address == address
        {
            return Ok(known.clone());
        }

        let endpoint = Endpoint::from_shared(format!("http://{address}"))
            .map_err(|e| format!("the address {address:?} of node {node} cannot be used: {e}"))?;
        let channel = endpoint
            .connect_timeout(CONNECT_TIMEOUT)
            .tcp_nodelay(true)
            .http2_keep_alive_interval(KEEP_ALIVE_INTERVAL)
            .keep_alive_timeout(KEEP_ALIVE_INTERVAL)
            .keep_alive_while_idle(true)
            .initial_stream_window_size(4 << 20)
            .initial_connection_window_size(16 << 20)
            .connect_lazy();
        let connection = Connection { address, channel };
        public.insert(node, connection.clone());
        Ok(connection)
    }
}
