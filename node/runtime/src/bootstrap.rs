//! Determines a node's identity, addresses, cluster and catalog before it starts.

use crate::config::Config;
use crate::folder::{Folder, removed};
use crate::listeners::{Ports, rules};
use crate::membership::replica_manager::report_rebuild;
use crate::membership::{ClusterContext, join};
use crate::node_error::NodeError;
use sojourn_cluster::transport::dial::Dialer;
use sojourn_cluster::transport::peers::PeerConfig;
use sojourn_cluster::transport::tls::PeerTls;
use sojourn_cluster::{GroupId, Host, NodeId, OpenError, Role, damage_advice};
use sojourn_engine::catalog::{Catalog, CatalogMachine};
use sojourn_engine::history::Store;
use sojourn_journey::feature::NEWEST_LEVEL;
use sojourn_proto::cluster as wire;
use sojourn_proto::{stored, v1};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::sync::watch::{self, error::RecvError};
use tonic::transport::Channel;

/// The newest format that this version writes.
const FORMAT_VERSION: u32 = 1;
/// How long a starting node waits for the catalog.
const CATALOG_TIMEOUT: Duration = Duration::from_secs(60);

/// This node's name and advertised addresses.
#[derive(Clone, Debug)]
pub struct NodeInfo {
    pub(crate) name: String,
    zone: String,
    grpc: String,
    http: String,
    public: Option<String>,
    /// The address at which other nodes reach it.
    pub peer: String,
    /// What would keep it from starting in a guarded cluster.
    obstacles: Vec<String>,
    /// Whether it would not start in a cluster that requires no credentials.
    refuses_open_cluster: bool,
}

fn format_url(address: &str, tls: bool) -> String {
    format!("{}://{address}", if tls { "https" } else { "http" })
}

impl NodeInfo {
    /// Returns the base of hook URLs and email links, without a trailing slash.
    pub fn public_url(&self, config: &Config) -> String {
        let listen = &config.listen;
        match (&listen.public_url, &self.public) {
            (Some(url), _) => url.trim_end_matches('/').to_owned(),
            (None, Some(address)) => format_url(address, listen.public_has_tls()),
            (None, None) => format_url(&self.http, listen.tls.is_some()),
        }
    }

    /// Returns the URL of the console, without a trailing slash.
    pub fn console_url(&self, config: &Config) -> String {
        match (&config.listen.console_url, &self.public) {
            (Some(url), _) => url.trim_end_matches('/').to_owned(),
            (None, Some(_)) => format_url(&self.http, config.listen.tls.is_some()),
            (None, None) => self.public_url(config),
        }
    }

    /// Derives them from the configuration and the bound ports.
    ///
    /// # Errors
    /// A listener that has no address.
    pub(crate) fn from_config(config: &Config, ports: &Ports) -> Result<NodeInfo, NodeError> {
        let host = rustix::system::uname().nodename().to_string_lossy().into_owned();
        let address = |local: SocketAddr| match &config.listen.advertise {
            Some(host) if host.contains(':') => format!("[{host}]:{}", local.port()),
            Some(host) => format!("{host}:{}", local.port()),
            None if local.ip().is_unspecified() => format!("{host}:{}", local.port()),
            None => local.to_string(),
        };
        let peer = ports
            .peer
            .local_addr()
            .map_err(|e| NodeError::Other(format!("a listener has no address: {e}")))?;
        Ok(NodeInfo {
            name: config.cluster.name.clone().unwrap_or(host.clone()),
            zone: config.cluster.zone.clone(),
            grpc: address(ports.grpc.address()),
            http: address(ports.http.address()),
            public: ports.public.as_ref().map(|port| address(port.address())),
            peer: address(peer),
            obstacles: rules::security_problems(config),
            refuses_open_cluster: config.refuses_open_cluster(),
        })
    }

    /// The node's record for the catalog.
    pub fn to_stored(&self, id: u64) -> stored::CatalogNode {
        stored::CatalogNode {
            id,
            name: self.name.clone(),
            peer: self.peer.clone(),
            grpc: self.grpc.clone(),
            http: self.http.clone(),
            zone: self.zone.clone(),
            state: v1::NodeState::Active as u32,
            joined_at: 0,
            token: bytes::Bytes::new(),
        }
    }

    /// The node's request to join a cluster.
    pub fn join_request(&self, token: Vec<u8>) -> wire::JoinRequest {
        wire::JoinRequest {
            name: self.name.clone(),
            peer: self.peer.clone(),
            grpc: self.grpc.clone(),
            http: self.http.clone(),
            zone: self.zone.clone(),
            format: FORMAT_VERSION,
            hops: 0,
            token: token.into(),
            level: NEWEST_LEVEL,
            obstacles: self.obstacles.clone(),
            refuses_open_cluster: self.refuses_open_cluster,
        }
    }
}

/// The configured settings of the peer transport.
pub fn peer_config(config: &Config) -> PeerConfig {
    PeerConfig {
        tls: config.listen.peer_tls.as_ref().map(|tls| PeerTls {
            cert: tls.cert.clone(),
            key: tls.key.clone(),
            ca: tls.ca.clone(),
        }),
        allows_plain: config.listen.peer_plain,
        detours: true,
        ..PeerConfig::default()
    }
}

/// Connections to the nodes that the configuration names.
pub type SeedChannels = Vec<(String, Channel)>;

/// Connections to the nodes that the configuration names, and to those from which `repair` has this
/// node rebuilt.
///
/// # Errors
/// One of them is no address.
pub fn seed_channels(config: &Config) -> Result<SeedChannels, NodeError> {
    let dialer = Dialer::new(&peer_config(config)).map_err(NodeError::Open)?;
    let connection = |address: &String| {
        let channel = dialer
            .channel_to(address)
            .map_err(|e| NodeError::Usage(format!("cluster.join: {e}")))?;
        Ok((address.clone(), channel))
    };
    let mut former_peers = removed::peers_to_rejoin(&config.data.dir);
    former_peers.retain(|address| !config.cluster.join.contains(address));
    config.cluster.join.iter().chain(&former_peers).map(connection).collect()
}

/// Opens the catalog, and waits until it is recent enough to serve requests from.
///
/// # Errors
/// It cannot be opened, or no other node sends it in time.
pub async fn open_catalog(
    host: &Host,
    folder: &Folder,
    config: &Config,
    history: Arc<Store>,
    me: &NodeInfo,
    joined: Option<&wire::JoinResponse>,
) -> Result<Arc<Catalog>, NodeError> {
    let known = history.has_catalog()?;
    let machine = Arc::new(CatalogMachine::new(history));

    // Node 1 creates the catalog's group, once. Every other node is added to it.
    let begins = folder.node == 1 && joined.is_none();
    let group = if begins && !folder.had_log() {
        let voters = vec![folder.node];
        host.open_group(GroupId::CATALOG, machine.clone(), voters).await
    } else {
        let rank = usize::try_from(folder.node.saturating_sub(1)).unwrap_or(0) % 5;
        // Rank by node ID, because the layout is stored in the catalog itself. After many
        // replacements, several replicas may share a rank, and so an election window.
        host.join_group(GroupId::CATALOG, machine.clone(), rank).await
    };
    let group = group.map_err(NodeError::Open)?;
    report_rebuild(&group, known);
    let catalog = Catalog::new(machine.clone(), group.clone(), &me.console_url(config));

    // Others may have joined since node 1 created the group, so wait for the log to tell who the
    // voters are.
    let members = if begins {
        match tokio::time::timeout(CATALOG_TIMEOUT, group.known_members()).await {
            Ok(members) => members,
            Err(_) => {
                return Err(NodeError::Other(format!(
                    "the catalog did not report its members within {} s; see the log above",
                    CATALOG_TIMEOUT.as_secs()
                )));
            }
        }
    } else {
        group.members()
    };

    // A log that has lost its end may no longer list the other voters.
    let is_only_voter = members.voters.iter().eq([&folder.node])
        && group.confirmed_voters().await == members.voters;
    if is_only_voter {
        open_as_only_voter(&catalog, folder, config, me).await?;
    }

    // A node that has no peers has applied its whole log by now.
    let was_guarded = !is_only_voter && rules::has_seen_access_control_enabled(config);
    // A large catalog can take longer to load or replay, so the wait is repeated while it makes
    // progress.
    let progress = || {
        let chunks = machine.loaded_chunks.load(Ordering::Relaxed);
        (chunks, group.figures().applied_index)
    };
    let waited = loop {
        let before = progress();
        let replayed = wait_for_catalog_replay(&catalog, folder.node, was_guarded);
        let waited = tokio::time::timeout(CATALOG_TIMEOUT, replayed).await;
        if waited.is_ok() || progress() == before {
            break waited;
        }
    };

    match waited {
        Ok(Ok(())) => Ok(catalog),
        _ => Err(NodeError::Other(format!(
            "no node sent the catalog within {} s; check that the other nodes are running and can reach this one",
            CATALOG_TIMEOUT.as_secs()
        ))),
    }
}

/// Waits until this node owns the catalog, then records the new cluster or the node's addresses.
async fn open_as_only_voter(
    catalog: &Arc<Catalog>,
    folder: &Folder,
    config: &Config,
    me: &NodeInfo,
) -> Result<(), NodeError> {
    let mut role = catalog.group().role();
    let owner = role.wait_for(|r| matches!(r, Role::Owner { .. } | Role::Closed { .. }));
    match owner.await {
        Ok(role) => {
            if let Role::Closed { reason } = &*role {
                return Err(NodeError::Other(format!("the catalog cannot open: {reason}")));
            }
        }
        Err(e) => return Err(NodeError::other(&e)),
    }

    if catalog.bootstrap_record().is_none() {
        // Wait on the state, because `follow`, which builds the view, is not running yet.
        catalog
            .bootstrap(stored::Bootstrap {
                cluster: folder.cluster.clone(),
                shards: config.cluster.shards.into(),
                format: FORMAT_VERSION,
                node: Some(me.to_stored(folder.node)),
                continuous_backup: true,
            })
            .await
            .map_err(|e| NodeError::other(&e))?;
    } else {
        // Record the node's current addresses, or the node itself if its data directory
        // predates node records.
        let announcement = me.announcement(folder);
        let noted =
            catalog.change_cluster("", crate::limits::DEFAULT_REQUEST_DEADLINE, |cluster| {
                join::change_for_announcement(cluster, &announcement)
            });
        noted.await.map_err(|e| NodeError::other(&e))?;
    }
    Ok(())
}

/// Waits until the catalog includes this node, and has access control if the node has seen it
/// enabled before.
///
/// A node replays the catalog when it joins, and after a crash. If it served requests meanwhile, it
/// would check them against the past, when the cluster was still open or a revoked token was still
/// valid.
async fn wait_for_catalog_replay(
    catalog: &Catalog,
    me: NodeId,
    was_guarded: bool,
) -> Result<(), RecvError> {
    let mut cluster = catalog.watch_cluster();
    let mut access = catalog.watch_access();
    cluster.wait_for(|cluster| cluster.layout.is_some() && cluster.last_node >= me).await?;
    access.wait_for(|access| access.guarded || !was_guarded).await?;
    Ok(())
}

/// How many shards the cluster has.
///
/// # Errors
/// The data folder is of another cluster.
pub fn shard_count(catalog: &Catalog, folder: &Folder, config: &Config) -> Result<u16, NodeError> {
    let Some(facts) = catalog.bootstrap_record() else {
        return Err(NodeError::Other("the catalog was not bootstrapped".into()));
    };
    if facts.cluster != folder.cluster {
        return Err(NodeError::Open(OpenError::Damaged {
            what: format!(
                "the catalog belongs to cluster {}, but the file cluster-id names {}",
                facts.cluster, folder.cluster
            ),
            where_: folder.dir.display().to_string(),
            consequence: "files from two data directories have been mixed".into(),
            todo: damage_advice("put the file back from a copy, or restore the data directory"),
        }));
    }
    let shards = u16::try_from(facts.shards).unwrap_or(1);
    if ![shards, Config::default().cluster.shards].contains(&config.cluster.shards) {
        tracing::error!(
            shards,
            configured = config.cluster.shards,
            "the number of shards cannot be changed: correct cluster.shards"
        );
    }
    Ok(shards)
}

impl NodeInfo {
    fn announcement(&self, folder: &Folder) -> wire::AnnounceRequest {
        wire::AnnounceRequest {
            cluster: folder.cluster.clone(),
            node: folder.node,
            name: self.name.clone(),
            peer: self.peer.clone(),
            grpc: self.grpc.clone(),
            http: self.http.clone(),
            zone: self.zone.clone(),
            hops: 0,
            start: 0,
        }
    }
}

/// Announces this node's addresses until the cluster has them, and reports if the cluster refuses
/// the node.
pub async fn announce_addresses(
    membership: Arc<ClusterContext>,
    request: wire::AnnounceRequest,
    seeds: SeedChannels,
    unwanted: watch::Sender<Option<String>>,
) {
    if let Ok(None) = join::change_for_announcement(&membership.topology.cluster(), &request) {
        return;
    }
    let request = wire::AnnounceRequest { start: membership.search.introductions.start, ..request };
    if let Err(error) = join::announce(&membership.transport, &seeds, request).await {
        unwanted.send_replace(Some(error.to_string()));
    }
}

pub fn announcement(me: &NodeInfo, folder: &Folder) -> wire::AnnounceRequest {
    me.announcement(folder)
}
