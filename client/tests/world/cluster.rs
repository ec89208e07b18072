//! A mock cluster: shard ownership, and how a node handles requests for shards that it does not
//! own. All nodes share one [`MockCluster`], as if replication were instant.

use super::{Fault, MockCluster, MockState, Server};
use sojourn_client::wire::{self as v1, cluster_server};
use std::collections::BTreeMap;
use std::pin::Pin;
use tokio_stream::Stream;
use tonic::{Code, Request, Response, Status};

/// The cluster layout and routing counters, shared by all nodes.
#[derive(Default)]
pub struct Topology {
    /// The cluster's id.
    pub name: String,
    /// The ID of each shard's owner. Empty for a standalone server.
    pub owners: Vec<u64>,
    /// The advertised addresses, by node ID.
    pub addresses: BTreeMap<u64, String>,
    /// Whether nodes forward requests for other nodes' shards, instead of redirecting the client.
    pub forwards: bool,
    /// The number of requests that each node received for its own shards (`straight`) and for other
    /// shards (`astray`).
    pub direct_requests: BTreeMap<u64, u64>,
    pub misrouted_requests: BTreeMap<u64, u64>,
    /// The nodes that accept requests but never respond.
    pub mute: Vec<u64>,
}

impl Topology {
    fn owner(&self, workspace: &str, name: &str, value: &str) -> u64 {
        use sojourn_journey::data::{identifier::customer_hash, signal::Identifier};
        let key = Identifier::new(name, value).expect("tests send valid customers");
        let hash = customer_hash(workspace, &key);
        let shard = (u128::from(hash) * self.owners.len() as u128) >> 64;
        self.owners[usize::try_from(shard).expect("it is small")]
    }

    fn to_proto(&self, node: u64) -> v1::Topology {
        let nodes = self.addresses.iter().map(|(id, address)| v1::NodeInfo {
            id: *id,
            grpc: address.clone(),
            ..Default::default()
        });
        v1::Topology {
            cluster: self.name.clone(),
            shards: u32::try_from(self.owners.len()).expect("it is small"),
            node,
            nodes: nodes.collect(),
            owners: self.owners.clone(),
            layout: 1,
            tls: false,
        }
    }
}

impl MockState {
    /// Counts a request for this customer, and decides whether `node` handles, ignores or redirects
    /// it.
    pub fn route_request(
        &mut self,
        node: u64,
        workspace: &str,
        customer: &v1::Identifier,
    ) -> RoutingDecision {
        let topology = &mut self.topology;
        if topology.owners.is_empty() {
            return RoutingDecision::Handle;
        }
        let owner = topology.owner(workspace, &customer.name, &customer.value);
        let count = if owner == node {
            &mut topology.direct_requests
        } else {
            &mut topology.misrouted_requests
        };
        *count.entry(node).or_default() += 1;
        if topology.mute.contains(&node) {
            RoutingDecision::Ignore
        } else if owner == node || owner != 0 && topology.forwards {
            RoutingDecision::Handle
        } else {
            RoutingDecision::Moved(owner, topology.addresses.get(&owner).cloned())
        }
    }
}

/// Whether a node handles a request, ignores it, or redirects it to the owner.
pub enum RoutingDecision {
    Handle,
    Ignore,
    Moved(u64, Option<String>),
}

impl RoutingDecision {
    /// For a redirect, returns the `not_owner` error that a real node would send.
    pub fn status(&self) -> Option<Status> {
        use tonic_types::{ErrorDetails, StatusExt as _};
        let RoutingDecision::Moved(owner, address) = self else {
            return None;
        };
        let mut about = std::collections::HashMap::new();
        if *owner != 0 {
            about.insert("owner".to_owned(), owner.to_string());
        }
        if let Some(address) = address {
            about.insert("address".to_owned(), address.clone());
        }
        let mut details = ErrorDetails::with_error_info("not_owner", "sojourn", about);
        details.set_retry_info(Some(std::time::Duration::from_millis(5)));
        let text = "the shard is owned by another node (injected)";
        Some(Status::with_error_details(Code::Unavailable, text, details))
    }

    /// Like [`RoutingDecision::status`], but as the error for one signal in a batch or stream.
    pub fn to_item_error(&self) -> Option<v1::ItemError> {
        self.status().map(|status| v1::ItemError {
            code: status.code() as i32,
            message: status.message().to_owned(),
            cause: "not_owner".into(),
            retry_after_ms: 5,
            violations: Vec::new(),
        })
    }
}

impl MockCluster {
    /// Sets the owner of each shard, and notifies the clients.
    pub fn set_owners(&self, owners: &[u64]) {
        self.state().topology.owners = owners.to_vec();
        self.notify_watchers();
    }

    /// Starts cluster node `id` and advertises its address.
    pub fn join(&self, id: u64) -> Server {
        let server = Server::start_as_node(self, id, Server::fresh_address());
        self.advertise(id, &server.address.to_string());
        server
    }

    /// Sets a node's advertised address, and notifies the clients.
    pub fn advertise(&self, id: u64, address: &str) {
        let addresses = &mut self.state().topology.addresses;
        addresses.insert(id, address.to_owned());
        self.notify_watchers();
    }

    /// Notifies the clients that are watching the topology.
    pub fn notify_watchers(&self) {
        self.1.send_modify(|version| *version += 1);
    }

    /// The total number of requests that the nodes have received.
    pub fn request_count(&self) -> u64 {
        let topology = &self.state().topology;
        topology.direct_requests.values().chain(topology.misrouted_requests.values()).sum()
    }

    /// Returns and resets the counts of requests that did and did not go directly to their shard's
    /// owner.
    pub fn take_routing_counts(&self) -> (u64, u64) {
        let topology = &mut self.state().topology;
        let straight = std::mem::take(&mut topology.direct_requests);
        let astray = std::mem::take(&mut topology.misrouted_requests);
        (straight.values().sum(), astray.values().sum())
    }
}

/// One node of the mock cluster.
#[derive(Clone)]
pub struct Node {
    pub world: MockCluster,
    /// The node's ID, or 0 for a standalone server.
    pub id: u64,
}

impl Node {
    /// Handles a signal at this node, and returns the injected fault and the response, if any.
    pub fn receive_signal(
        &self,
        workspace: &str,
        signal: &v1::Signal,
    ) -> (Fault, Option<v1::item_result::Result>) {
        let customer = signal.identifiers.first().cloned().unwrap_or_default();
        let asked = self.world.state().route_request(self.id, workspace, &customer);
        match (&asked, asked.to_item_error()) {
            (_, Some(item)) => (Fault::Overload, Some(v1::item_result::Result::Error(item))),
            (RoutingDecision::Ignore, _) => (Fault::Silent, None),
            _ => self.world.receive_signal(signal),
        }
    }
}

#[tonic::async_trait]
impl cluster_server::Cluster for Node {
    type WatchTopologyStream = Pin<Box<dyn Stream<Item = Result<v1::Topology, Status>> + Send>>;

    async fn watch_topology(
        &self,
        _: Request<v1::WatchTopologyRequest>,
    ) -> Result<Response<Self::WatchTopologyStream>, Status> {
        use tokio_stream::StreamExt as _;
        if self.id == 0 {
            return Err(Status::unimplemented("this world has no cluster"));
        }
        let world = self.world.clone();
        let id = self.id;
        let versions = tokio_stream::wrappers::WatchStream::new(self.world.1.subscribe());
        let topologies = versions.map(move |_| Ok(world.state().topology.to_proto(id)));
        Ok(Response::new(Box::pin(topologies)))
    }

    async fn get_status(
        &self,
        _: Request<v1::GetClusterStatusRequest>,
    ) -> Result<Response<v1::ClusterStatus>, Status> {
        Ok(Response::new(self.world.get_status()))
    }

    async fn plan(
        &self,
        request: Request<v1::PlanRequest>,
    ) -> Result<Response<v1::PlanResponse>, Status> {
        Ok(Response::new(self.world.get_plan(request)))
    }

    async fn apply(
        &self,
        request: Request<v1::ApplyRequest>,
    ) -> Result<Response<v1::ApplyResponse>, Status> {
        self.world.apply_change(request)
    }

    async fn control(
        &self,
        request: Request<v1::ControlRequest>,
    ) -> Result<Response<v1::ControlResponse>, Status> {
        self.world.control_change(request)
    }

    async fn transfer(
        &self,
        request: Request<v1::TransferRequest>,
    ) -> Result<Response<v1::TransferResponse>, Status> {
        self.world.transfer_shard(request)
    }

    async fn finish_upgrade(
        &self,
        _: Request<v1::FinishUpgradeRequest>,
    ) -> Result<Response<v1::FinishUpgradeResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn repair_time(
        &self,
        _: Request<v1::RepairTimeRequest>,
    ) -> Result<Response<v1::RepairTimeResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn verify(
        &self,
        request: Request<v1::VerifyRequest>,
    ) -> Result<Response<v1::VerifyResponse>, Status> {
        Ok(Response::new(self.world.verify_shards(request)))
    }
}
