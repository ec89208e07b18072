//! The resources that node identity uses: connections, the `peers` file and the catalog.
//! Simulations replace them.

use super::introductions::{Introductions, NodeProcess};
use super::peers_file;
use crate::folder::{Folder, FolderLevel};
use crate::node_error::NodeError;
use futures::future::BoxFuture;
use sojourn_cluster::NodeId;
use sojourn_cluster::transport::admission::Admission;
use sojourn_cluster::transport::peers::{PeerConfig, PeerTransport};
use sojourn_engine::catalog::Catalog;
use sojourn_engine::catalog::cluster::state_of;
use sojourn_proto::cluster::identity_client::IdentityClient;
use sojourn_proto::cluster::{Introduction, PeersFile};
use sojourn_proto::v1;
use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use tokio::net::TcpListener;
use tonic::transport::Channel;
use tonic::{Response, Status};

/// A connection to whichever process listens at an address.
pub trait Connection: Send + Sync {
    /// Exchanges introductions.
    fn introduce(&self, own: Introduction) -> BoxFuture<'_, Result<Introduction, Status>>;
}

/// The network and the disk of a process.
pub trait Env: Send + Sync {
    /// Returns `None` if the address is invalid.
    fn connect(&self, address: &str) -> Option<Arc<dyn Connection>>;
    /// Replaces the file `peers` durably.
    fn write(&self, file: PeersFile) -> BoxFuture<'_, io::Result<()>>;
    /// Where Raft's frames to each node go.
    fn addresses(&self) -> BTreeMap<NodeId, String>;
    /// Sets or removes a node's address.
    fn set_address(&self, node: NodeId, address: Option<String>);
    /// Lets frames pass to and from this process of a node, and no other.
    fn admit(&self, node: NodeId, start: u64, address: String);
    /// The feature level that other processes must support.
    fn required_level(&self) -> u32;
    /// The feature level that the cluster is known to have reached.
    fn reached_level(&self) -> u32;
}

/// The cluster's membership, according to the catalog.
pub trait Roster: Send + Sync {
    /// Each node's peer address, or `None` if it was removed.
    fn nodes(&self) -> BTreeMap<NodeId, Option<String>>;
    /// Whether nothing was ever published.
    fn is_unused(&self) -> bool;
}

/// Records this start in the data folder, and creates a transport that has admitted no peers yet.
///
/// # Errors
/// The folder was refused before, or cannot be written; certificates cannot be used.
pub fn open(
    folder: &Folder,
    address: &str,
    config: PeerConfig,
    listener: TcpListener,
) -> Result<(Arc<Introductions>, Arc<PeerTransport>), NodeError> {
    let mut file = peers_file::read(&folder.dir);
    if !file.refusal.is_empty() {
        return Err(NodeError::from_refusal(file.refusal, NodeError::Refused));
    }
    peers_file::check_identity(&file, folder)?;
    file.node = folder.node;
    file.cluster.clone_from(&folder.cluster);

    // Real processes get random IDs. Simulations number theirs.
    #[allow(clippy::disallowed_methods)]
    let start = rand::random::<u64>().max(1);
    let admission = Arc::new(Admission::new(start));
    let config = PeerConfig {
        node: folder.node,
        cluster: folder.cluster.clone(),
        admission: admission.clone(),
        ..config
    };
    let transport = PeerTransport::from_listener(config, listener).map_err(NodeError::Open)?;
    peers_file::record_process_start(&mut file.starts, start, address.to_owned());
    peers_file::write(&folder.dir, &file).map_err(|e| folder.write_error(&e))?;
    let env = Arc::new(RealEnv {
        transport: transport.clone(),
        dir: folder.dir.clone(),
        level: folder.level.clone(),
    });
    let process = NodeProcess {
        cluster: folder.cluster.clone(),
        node: folder.node,
        dir: folder.dir.clone(),
        start,
        admission,
    };
    Ok((Introductions::new(process, file, env), transport))
}

struct RealEnv {
    transport: Arc<PeerTransport>,
    dir: PathBuf,
    level: Arc<FolderLevel>,
}

impl Env for RealEnv {
    fn connect(&self, address: &str) -> Option<Arc<dyn Connection>> {
        Some(Arc::new(self.transport.channel_to(address).ok()?))
    }

    fn write(&self, file: PeersFile) -> BoxFuture<'_, io::Result<()>> {
        let dir = self.dir.clone();
        Box::pin(async {
            tokio::task::spawn_blocking(move || peers_file::write(&dir, &file)).await?
        })
    }

    fn addresses(&self) -> BTreeMap<NodeId, String> {
        self.transport.addresses()
    }

    fn set_address(&self, node: NodeId, address: Option<String>) {
        self.transport.set_address(node, address);
    }

    fn admit(&self, node: NodeId, start: u64, address: String) {
        self.transport.admit(node, start, address);
    }

    fn required_level(&self) -> u32 {
        self.level.required_level()
    }

    fn reached_level(&self) -> u32 {
        self.level.reached_level()
    }
}

impl Connection for Channel {
    fn introduce(&self, own: Introduction) -> BoxFuture<'_, Result<Introduction, Status>> {
        let mut client = IdentityClient::new(self.clone());
        Box::pin(async move { client.introduce(own).await.map(Response::into_inner) })
    }
}

impl Roster for Catalog {
    fn nodes(&self) -> BTreeMap<NodeId, Option<String>> {
        let cluster = self.watch_cluster().borrow().clone();
        cluster
            .nodes
            .values()
            .map(|node| {
                (node.id, (state_of(node) != v1::NodeState::Removed).then(|| node.peer.clone()))
            })
            .collect()
    }

    fn is_unused(&self) -> bool {
        self.newest_view().workspaces.is_empty()
    }
}
