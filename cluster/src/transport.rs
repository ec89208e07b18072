//! The transport between nodes: requests and responses, and separate streams for snapshots.
//!
//! [`Transport`] is gRPC in production ([`peers`]) and a simulated network in simulations. The
//! frames and snapshot parts that it carries are opaque to it.

pub mod admission;
mod detour;
pub mod dial;
mod incoming;
mod link;
pub mod peers;
pub mod pem;
mod probe;
mod server;
pub mod tls;
mod tunnel;
mod wire;

use crate::id::{GroupId, NodeId};
use futures::future::BoxFuture;
use std::sync::Weak;
use std::time::Duration;
use tokio::sync::mpsc;

pub use sojourn_proto::cluster::frame::Body as FrameBody;
pub use sojourn_proto::cluster::snapshot_answer::Answer as SnapshotAnswer;
pub use sojourn_proto::cluster::snapshot_part::Part as SnapshotPart;

/// The capacity of a snapshot channel, in parts of about 256 KiB.
pub(crate) const SNAPSHOT_CHANNEL_CAPACITY: usize = 4;

/// The reason why a request got no response. The peer may or may not have acted on the request.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TransportError {
    /// There is no connection to the node. The transport reconnects automatically.
    #[error("node {node} cannot be reached: {why}")]
    Unreachable {
        node: NodeId,
        /// The error from the last connection attempt.
        why: String,
    },
    /// The send queue is full.
    #[error("{waiting} {what} are queued for node {node}, which reaches the limit of {limit}")]
    Full {
        node: NodeId,
        /// The unit of `waiting`: `frames` or `bytes`.
        what: &'static str,
        waiting: usize,
        /// The limit's name.
        limit: &'static str,
    },
    /// The request timed out.
    #[error("node {node} did not respond within {} ms", within.as_millis())]
    Late { node: NodeId, within: Duration },
    #[error("a frame for node {node} has {bytes} bytes, the limit message_bytes is {limit}")]
    TooLarge { node: NodeId, bytes: usize, limit: usize },
}

/// Handles requests from other nodes.
pub trait Serve: Send + Sync + 'static {
    /// Handles a request from node `from`. Errors are returned as a `Refused` frame.
    fn answer(
        &self,
        from: NodeId,
        group: GroupId,
        body: FrameBody,
    ) -> BoxFuture<'static, FrameBody>;

    /// Receives a snapshot from node `from`, and reports progress on `answers`. `parts` ends early
    /// if the connection breaks.
    fn take_snapshot(&self, from: NodeId, stream: SnapshotIn) -> BoxFuture<'static, ()>;
}

/// The receiving end of a snapshot stream.
#[derive(Debug)]
pub struct SnapshotIn {
    /// Parts from the leader.
    pub parts: mpsc::Receiver<SnapshotPart>,
    /// Responses to the leader.
    pub answers: mpsc::Sender<SnapshotAnswer>,
}

/// The sending end of a snapshot stream.
#[derive(Debug)]
pub struct SnapshotOut {
    /// Closed if the connection breaks.
    pub parts: mpsc::Sender<SnapshotPart>,
    /// Ends with an error if the connection breaks.
    pub answers: mpsc::Receiver<Result<SnapshotAnswer, TransportError>>,
}

/// The connections to the other nodes.
///
/// Requests may be lost, delayed or reordered, and may be answered twice or never. Callers must
/// tolerate this.
pub trait Transport: Send + Sync + 'static {
    /// Starts passing incoming requests to `node`. The host calls this once.
    fn serve(&self, node: Weak<dyn Serve>);

    /// Sends a request and waits up to `within` for the response.
    fn ask(
        &self,
        to: NodeId,
        group: GroupId,
        body: FrameBody,
        within: Duration,
    ) -> BoxFuture<'static, Result<FrameBody, TransportError>>;

    /// Opens a stream for one snapshot.
    fn open_snapshot(&self, to: NodeId) -> BoxFuture<'static, Result<SnapshotOut, TransportError>>;

    /// The maximum size of a frame.
    fn frame_bytes(&self) -> usize;

    fn figures(&self) -> TransportFigures;

    /// The nodes that are currently reached through a third node.
    fn detours(&self) -> Vec<NodeId> {
        Vec::new()
    }

    /// Permanently stops sending and serving requests.
    fn stop(&self);
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TransportFigures {
    /// The connections to other nodes, by node.
    pub peers: Vec<PeerFigures>,
    /// Open connections from other nodes.
    pub incoming: usize,
    /// Incoming streams that were rejected, for example for a wrong cluster, wrong protocol or
    /// missing greeting.
    pub strangers: u64,
    /// Unencrypted connections that were accepted although this node has certificates.
    pub plain_connections: u64,
    /// Requests served.
    pub answered: u64,
    /// The state of the certificates, or `None` without TLS.
    pub tls: Option<tls::TlsFigures>,
}

/// The connection to one node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PeerFigures {
    pub node: NodeId,
    /// Whether the node is reachable.
    pub up: bool,
    /// The reason why the node is unreachable.
    pub why: Option<String>,
    /// The number of streams opened to the node.
    pub connects: u64,
    pub frames_sent: u64,
    /// Lower than `frames_sent` when frames are batched.
    pub messages_sent: u64,
    /// The total size of the frames sent.
    pub bytes_sent: u64,
    /// Answers received.
    pub frames_received: u64,
    /// Frames that were not sent because a queue was full.
    pub refused_full: u64,
    /// Frames in the send queue.
    pub queue_frames: usize,
    /// Bytes in the send queue.
    pub queue_bytes: usize,
    /// Requests awaiting a response.
    pub unanswered: usize,
}

/// The transport of a node that has no peers.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NoPeersTransport;

impl Transport for NoPeersTransport {
    fn serve(&self, _node: Weak<dyn Serve>) {}

    fn ask(
        &self,
        to: NodeId,
        _group: GroupId,
        _body: FrameBody,
        _within: Duration,
    ) -> BoxFuture<'static, Result<FrameBody, TransportError>> {
        Box::pin(std::future::ready(Err(no_peers_error(to))))
    }

    fn open_snapshot(&self, to: NodeId) -> BoxFuture<'static, Result<SnapshotOut, TransportError>> {
        Box::pin(std::future::ready(Err(no_peers_error(to))))
    }

    fn frame_bytes(&self) -> usize {
        usize::MAX
    }

    fn figures(&self) -> TransportFigures {
        TransportFigures::default()
    }

    fn stop(&self) {}
}

fn no_peers_error(node: NodeId) -> TransportError {
    TransportError::Unreachable { node, why: "this host was opened without a transport".to_owned() }
}
