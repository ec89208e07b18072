//! The production transport: gRPC, with one long-lived stream per node pair and direction.
//!
//! It knows the cluster's ID and an address book that can change at any time.

use super::admission::{Admission, GreetingError};
use super::detour;
use super::dial::{AddressError, Dialer, describe_status};
use super::incoming::IncomingConnections;
use super::link::{self, AddressBook, Link};
use super::server::Server;
use super::tls::PeerTls;
use super::{
    FrameBody, SNAPSHOT_CHANNEL_CAPACITY, Serve, SnapshotOut, Transport, TransportError,
    TransportFigures,
};
use crate::error::OpenError;
use crate::id::{GroupId, NodeId};
use futures::StreamExt;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use sojourn_proto::cluster::{Hello, SnapshotPart as PartMessage};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, watch};
use tokio_stream::wrappers::ReceiverStream;
use tonic::service::Routes;
use tonic::transport::Channel;

/// The version of the peer protocol.
pub const PROTOCOL: u32 = 1;
/// An allowance for the encoding overhead around a message's frames.
const MESSAGE_OVERHEAD_BYTES: usize = 64 << 10;

/// Settings of the transport. Sizes in bytes.
#[derive(Debug, Clone)]
pub struct PeerConfig {
    /// This node.
    pub node: NodeId,
    /// The cluster's id. Nodes of another cluster are refused.
    pub cluster: String,
    /// The address to listen on. Port 0 selects a free port.
    pub listen: SocketAddr,
    /// The maximum number of frames queued for one node.
    pub queue_frames: usize,
    /// The maximum number of bytes queued for one node. A single frame may exceed it.
    pub queue_bytes: usize,
    /// Queued frames are batched into messages of up to about this size.
    pub send_bytes: usize,
    /// The maximum size of a frame. It must fit the host's largest entry plus overhead.
    pub message_bytes: usize,
    /// The maximum number of concurrent requests per incoming stream. Reading pauses at the limit.
    pub serving_frames: usize,
    /// The maximum number of incoming connections.
    pub connections: usize,
    /// The maximum number of concurrent streams and calls per connection. Further calls wait on the
    /// client.
    pub streams: u32,
    /// The timeout for connecting and exchanging greetings.
    pub connect_within: Duration,
    /// The minimum reconnection backoff.
    pub retry_min: Duration,
    /// The maximum backoff. It must be short, so that a restarted node hears from its leader before
    /// it stands for election.
    pub retry_max: Duration,
    /// Enables mutual TLS on every connection.
    pub tls: Option<PeerTls>,
    /// With `tls`, also accepts connections without it, and falls back to them. This lets nodes
    /// switch one at a time.
    pub allows_plain: bool,
    /// The interval and timeout of keep-alive pings.
    pub keep_alive: Duration,
    /// Connects through a third node while the direct link to a peer is down. Off by default.
    pub detours: bool,
    /// The processes that may act as peers. By default, all may.
    pub admission: Arc<Admission>,
}

impl Default for PeerConfig {
    fn default() -> Self {
        PeerConfig {
            node: 1,
            cluster: String::new(),
            listen: SocketAddr::from(([127, 0, 0, 1], 7412)),
            queue_frames: 4096,
            queue_bytes: 32 << 20,
            send_bytes: 1 << 20,
            message_bytes: 33 << 20,
            serving_frames: 1024,
            connections: 256,
            streams: 1024,
            connect_within: Duration::from_secs(1),
            retry_min: Duration::from_millis(20),
            retry_max: Duration::from_millis(250),
            tls: None,
            allows_plain: false,
            keep_alive: Duration::from_secs(2),
            detours: false,
            admission: Arc::default(),
        }
    }
}

impl PeerConfig {
    /// The maximum size of an encoded message.
    pub(super) fn max_encoded_message_bytes(&self) -> usize {
        self.message_bytes.saturating_add(self.send_bytes).saturating_add(MESSAGE_OVERHEAD_BYTES)
    }

    pub(super) fn greeting(&self, to: NodeId) -> Hello {
        Hello {
            protocol: PROTOCOL,
            cluster: self.cluster.clone(),
            from: self.node,
            to,
            start: self.admission.own_process_id(),
        }
    }

    fn validate(&self) -> Result<(), OpenError> {
        let named = [
            ("queue_frames", self.queue_frames),
            ("queue_bytes", self.queue_bytes),
            ("send_bytes", self.send_bytes),
            ("message_bytes", self.message_bytes),
            ("serving_frames", self.serving_frames),
            ("connections", self.connections),
            ("streams", self.streams as usize),
        ];
        for (name, value) in named {
            if value == 0 {
                return Err(OpenError::Config {
                    name: name.to_owned(),
                    why: "found 0, expected at least 1".to_owned(),
                });
            }
        }
        Ok(())
    }
}

/// Validates the first message of a stream.
pub(super) struct Greeting;

impl Greeting {
    /// Checks that the sender is an admitted peer, and is node `expected` if that is given. Returns
    /// its ID.
    pub(super) fn check(
        hello: Option<&Hello>,
        cfg: &PeerConfig,
        expected: Option<NodeId>,
    ) -> Result<NodeId, GreetingError> {
        let from = Greeting::identify(hello, cfg, expected).map_err(GreetingError::Stranger)?;
        let is_admitted = hello.is_some_and(|hello| cfg.admission.admits(from, hello.start));
        is_admitted.then_some(from).ok_or(GreetingError::NotAdmitted)
    }

    fn identify(
        hello: Option<&Hello>,
        cfg: &PeerConfig,
        expected: Option<NodeId>,
    ) -> Result<NodeId, String> {
        let Some(hello) = hello else {
            return Err("the first message does not identify its sender".to_owned());
        };
        if hello.protocol != PROTOCOL {
            return Err(format!(
                "it uses protocol {}, but this version supports only {PROTOCOL}",
                hello.protocol
            ));
        }
        if hello.cluster != cfg.cluster {
            let found: String = hello.cluster.chars().take(64).collect();
            return Err(format!(
                "found cluster {found:?}, expected {:?}; it belongs to another cluster",
                cfg.cluster
            ));
        }
        if hello.to != cfg.node {
            return Err(format!(
                "the connection is meant for node {}, but this is node {}; an address is out of date",
                hello.to, cfg.node
            ));
        }

        match expected {
            Some(expected) if hello.from != expected => Err(format!(
                "found node {}, expected node {expected}; an address is out of date",
                hello.from
            )),
            None if hello.from == cfg.node => Err(format!(
                "node {} is this node itself; two nodes have the same id, or an address is wrong",
                hello.from
            )),
            _ => Ok(hello.from),
        }
    }
}

/// State shared between the transport and its tasks.
pub(super) struct TransportShared {
    pub(super) cfg: Arc<PeerConfig>,
    pub(super) dialer: Dialer,
    pub(super) links: Mutex<BTreeMap<NodeId, Arc<Link>>>,
    pub(super) counts: Mutex<TransportCounters>,
    pub(super) ended: watch::Sender<bool>,
    pub(super) book: watch::Sender<AddressBook>,
    /// Cached channels to each peer's non-Raft services, with the address that each was opened for.
    pub(super) channels: Mutex<BTreeMap<NodeId, (String, Channel)>>,
}

#[derive(Default)]
pub(super) struct TransportCounters {
    pub(super) incoming: usize,
    pub(super) strangers: u64,
    pub(super) plain_connections: u64,
    pub(super) answered: u64,
}

/// The transport between real nodes.
pub struct PeerTransport {
    shared: Arc<TransportShared>,
    /// The runtime for the transport's tasks, regardless of the caller's runtime.
    runtime: Handle,
    address: SocketAddr,
    listener: Mutex<Option<TcpListener>>,
    /// Additional services on the peer port.
    routes: Mutex<Routes>,
}

impl std::fmt::Debug for PeerTransport {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PeerTransport")
            .field("node", &self.shared.cfg.node)
            .field("address", &self.address)
            .finish_non_exhaustive()
    }
}

impl Drop for PeerTransport {
    fn drop(&mut self) {
        self.stop();
    }
}

impl PeerTransport {
    /// Binds the peer port. Requests are served only once a host is opened with it. Must be called
    /// within a tokio runtime.
    ///
    /// # Errors
    /// The settings are invalid, the certificates are unusable, or the address cannot be bound.
    pub async fn bind(cfg: PeerConfig) -> Result<Arc<PeerTransport>, OpenError> {
        cfg.validate()?;
        let listener = TcpListener::bind(cfg.listen)
            .await
            .map_err(|e| listen_error(cfg.listen.to_string(), e))?;
        PeerTransport::from_listener(cfg, listener)
    }

    /// Uses an existing listener instead of `cfg.listen`, for a node that must announce its port
    /// before it has an ID.
    ///
    /// # Errors
    /// If the settings are invalid, or the certificates or socket are unusable.
    pub fn from_listener(
        cfg: PeerConfig,
        listener: TcpListener,
    ) -> Result<Arc<PeerTransport>, OpenError> {
        cfg.validate()?;
        let address = listener.local_addr().map_err(|e| listen_error("a socket".to_owned(), e))?;
        let dialer = Dialer::new(&cfg)?;
        Ok(Arc::new(PeerTransport {
            shared: Arc::new(TransportShared {
                cfg: Arc::new(cfg),
                dialer,
                links: Mutex::default(),
                channels: Mutex::default(),
                counts: Mutex::default(),
                ended: watch::Sender::new(false),
                book: watch::Sender::new(AddressBook::new()),
            }),
            runtime: Handle::current(),
            address,
            listener: Mutex::new(Some(listener)),
            routes: Mutex::default(),
        }))
    }

    /// Adds `routes` to the peer port, replacing any added earlier. Call this before opening the
    /// host. These services require no greeting, and set their own message size limits.
    pub fn serve_also(&self, routes: Routes) {
        if self.listener.lock().is_none() {
            tracing::error!("ignoring services that were added after the transport started");
            return;
        }
        *self.routes.lock() = routes;
    }

    /// Returns the shared channel to a node's additional services. It connects lazily, reconnects
    /// automatically, and is replaced when the node's address changes. Its flow control is
    /// independent of Raft traffic.
    ///
    /// # Errors
    /// `Unreachable`, if the node's address is unknown or invalid.
    pub fn channel(&self, node: NodeId) -> Result<Channel, TransportError> {
        let listed = self.shared.book.borrow().get(&node).cloned();
        let address = listed.ok_or_else(|| unreachable_error(node, "its address is unknown"))?;
        let mut channels = self.shared_channels();
        if let Some((to, channel)) = channels.get(&node)
            && *to == address
        {
            return Ok(channel.clone());
        }
        let channel =
            self.channel_to(&address).map_err(|e| unreachable_error(node, &e.to_string()))?;
        channels.insert(node, (address, channel.clone()));
        Ok(channel)
    }

    /// Locks the cached channels, after dropping those to nodes that no longer have an address.
    fn shared_channels(&self) -> parking_lot::MutexGuard<'_, BTreeMap<NodeId, (String, Channel)>> {
        let mut channels = self.shared.channels.lock();
        let book = self.shared.book.borrow();
        channels.retain(|node, _| book.contains_key(node));
        channels
    }

    /// Returns a new channel to `address` (host:port), which connects lazily.
    pub fn channel_to(&self, address: &str) -> Result<Channel, AddressError> {
        let _runtime = self.runtime.enter();
        self.shared.dialer.channel_to(address)
    }

    pub fn local_addr(&self) -> SocketAddr {
        self.address
    }

    /// Sets or clears a node's address (host:port), closing any stream to the old one. Connects
    /// immediately, so that a restarted node hears from its leaders sooner.
    pub fn set_address(&self, node: NodeId, address: Option<String>) {
        let known = address.is_some();
        self.shared.book.send_if_modified(|book| match address {
            Some(address) if book.get(&node) == Some(&address) => false,
            Some(address) => {
                book.insert(node, address);
                true
            }
            None => book.remove(&node).is_some(),
        });
        if known && node != self.shared.cfg.node {
            self.link(node);
        }
    }

    /// Accepts only the process with ID `start` as `node` from now on, and sets its address.
    pub fn admit(&self, node: NodeId, start: u64, address: String) {
        self.shared.cfg.admission.admit(node, start);
        self.set_address(node, Some(address));
        self.link(node).nudge();
    }

    /// Serves only `routes`, for a node that has not joined a cluster yet.
    pub fn serve_only(&self, routes: Routes) {
        if let Some(listener) = self.listener.lock().take() {
            let incoming = IncomingConnections::new(listener, self.shared.clone());
            let mut ended = self.shared.ended.subscribe();
            let server = tonic::transport::Server::builder().add_routes(routes);
            let ended = async move { link::wait_for_shutdown(&mut ended).await };
            self.runtime.spawn(server.serve_with_incoming_shutdown(incoming, ended));
        }
    }

    pub fn addresses(&self) -> BTreeMap<NodeId, String> {
        self.shared.book.borrow().clone()
    }

    /// Returns the link to a node, starting it if necessary.
    fn link(&self, to: NodeId) -> Arc<Link> {
        let mut links = self.shared.links.lock();
        links
            .entry(to)
            .or_insert_with(|| {
                let link = Link::new(to, &self.shared.cfg);
                self.runtime.spawn(link::maintain_link(
                    link.clone(),
                    self.shared.cfg.clone(),
                    self.shared.dialer.clone(),
                    self.shared.book.subscribe(),
                    self.shared.ended.subscribe(),
                ));
                if self.shared.cfg.detours {
                    self.runtime.spawn(detour::watch_link(self.shared.clone(), to, link.clone()));
                }
                link
            })
            .clone()
    }
}

impl Transport for PeerTransport {
    fn serve(&self, node: Weak<dyn Serve>) {
        let Some(listener) = self.listener.lock().take() else {
            tracing::error!("a transport serves only one host; ignoring the second");
            return;
        };
        let incoming = IncomingConnections::new(listener, self.shared.clone());
        let server = Server::new(self.shared.clone(), node);
        let routes = std::mem::take(&mut *self.routes.lock());
        self.runtime.spawn(server.run(incoming, routes));
    }

    fn ask(
        &self,
        to: NodeId,
        group: GroupId,
        body: FrameBody,
        within: Duration,
    ) -> BoxFuture<'static, Result<FrameBody, TransportError>> {
        Box::pin(self.link(to).send_request(group, body, within))
    }

    fn open_snapshot(&self, to: NodeId) -> BoxFuture<'static, Result<SnapshotOut, TransportError>> {
        let cfg = self.shared.cfg.clone();
        let dialer = self.shared.dialer.clone();
        let address = self.shared.book.borrow().get(&to).cloned();
        let ended = self.shared.ended.subscribe();
        Box::pin(async move {
            let unreachable = |why: String| TransportError::Unreachable { node: to, why };
            let address =
                address.ok_or_else(|| unreachable("its address is unknown".to_owned()))?;

            // Use a separate connection, so that a snapshot does not share flow control with Raft
            // traffic.
            let connecting = link::connect(&cfg, &dialer, &address);
            let mut client = match tokio::time::timeout(cfg.connect_within, connecting).await {
                Ok(connected) => connected.map_err(unreachable)?,
                Err(_) => {
                    let within = cfg.connect_within;
                    return Err(TransportError::Late { node: to, within });
                }
            };

            let (parts, given) = mpsc::channel(SNAPSHOT_CHANNEL_CAPACITY);
            let (tell, answers) = mpsc::channel(SNAPSHOT_CHANNEL_CAPACITY);
            let mut hello = Some(cfg.greeting(to));
            // The stream must end when `parts` is dropped, so that the receiver stops waiting.
            let given = ReceiverStream::new(given)
                .map(move |part| PartMessage { hello: hello.take(), part: Some(part) });

            let mut ended = ended;
            tokio::spawn(async move {
                let listen = async {
                    let broken = |e: tonic::Status| unreachable_error(to, &describe_status(&e));
                    let mut stream = match client.give_snapshot(given).await {
                        Ok(stream) => stream.into_inner(),
                        Err(e) => return drop(tell.send(Err(broken(e))).await),
                    };

                    let mut greeted = false;
                    loop {
                        let answer = match stream.message().await {
                            Ok(Some(message)) if greeted => Ok(message.answer),
                            Ok(Some(message)) => {
                                greeted = true;
                                Greeting::check(message.hello.as_ref(), &cfg, Some(to))
                                    .map(|_| message.answer)
                                    .map_err(|why| unreachable_error(to, &why.to_string()))
                            }
                            Ok(None) => return,
                            Err(e) => Err(broken(e)),
                        };

                        let ends = answer.is_err();
                        let sent = match answer.transpose() {
                            Some(answer) => tell.send(answer).await,
                            None => Ok(()),
                        };
                        if ends || sent.is_err() {
                            return;
                        }
                    }
                };

                tokio::select! {
                    () = link::wait_for_shutdown(&mut ended) => {}
                    // The sender has finished or given up, so close the connection.
                    () = tell.closed() => {}
                    () = listen => {}
                }
            });

            Ok(SnapshotOut { parts, answers })
        })
    }

    fn frame_bytes(&self) -> usize {
        self.shared.cfg.message_bytes
    }

    fn figures(&self) -> TransportFigures {
        let peers = self.shared.links.lock().values().map(|l| l.metrics()).collect();
        let counts = self.shared.counts.lock();
        TransportFigures {
            peers,
            incoming: counts.incoming,
            strangers: counts.strangers,
            plain_connections: counts.plain_connections,
            answered: counts.answered,
            tls: self.shared.dialer.keys().map(|keys| keys.metrics()),
        }
    }

    fn detours(&self) -> Vec<NodeId> {
        let mut routed = self.addresses();
        routed.retain(|_, address| self.shared.dialer.has_route(address));
        routed.into_keys().collect()
    }

    fn stop(&self) {
        self.shared.ended.send_replace(true);
        drop(self.listener.lock().take());
    }
}

fn listen_error(what: String, why: std::io::Error) -> OpenError {
    OpenError::io("listening for other nodes", what, why)
}

fn unreachable_error(node: NodeId, why: &str) -> TransportError {
    TransportError::Unreachable { node, why: why.to_owned() }
}
