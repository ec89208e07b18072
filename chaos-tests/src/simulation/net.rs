//! A simulated network that delays, duplicates, reorders and drops messages.
//!
//! Each node has its own runtime and clock. Messages are delivered only between steps, so no node
//! can react to an event that has not happened yet.

use futures::future::BoxFuture;
use parking_lot::Mutex;
use sojourn_cluster::sim::Dice;
use sojourn_cluster::transport::{
    FrameBody, Serve, SnapshotAnswer, SnapshotIn, SnapshotOut, SnapshotPart, Transport,
    TransportError, TransportFigures,
};
use sojourn_cluster::{GroupId, NodeId};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

/// The maximum frame size, as on real nodes.
const MAX_FRAME_BYTES: usize = 48 << 20;
/// Parts of a snapshot in transit at once.
const SNAPSHOT_PARTS_IN_TRANSIT: usize = 4;

/// The network's latency and reliability.
#[derive(Clone, Debug, PartialEq)]
pub struct LinkQuality {
    /// The minimum latency, in microseconds.
    pub least: u64,
    /// The maximum additional latency, in microseconds.
    pub more: u64,
    /// One in this many messages is lost, or none if it is 0.
    pub lost: u64,
    /// One in this many requests is duplicated, or none if it is 0.
    pub twice: u64,
}

impl LinkQuality {
    /// A fast, reliable network.
    pub const GOOD: LinkQuality = LinkQuality { least: 200, more: 600, lost: 0, twice: 0 };
}

type AnswerSender = oneshot::Sender<Result<FrameBody, TransportError>>;

enum Message {
    Question { token: u64, group: GroupId, body: FrameBody },
    Answer { token: u64, body: FrameBody },
    Begin(u64),
    Part(u64, SnapshotPart),
    PartsEnd(u64),
    StreamAnswer(u64, SnapshotAnswer),
}

impl Message {
    /// The stream and direction of a snapshot message.
    fn on_stream(&self) -> Option<(u64, usize)> {
        match self {
            Message::Begin(id) | Message::Part(id, _) | Message::PartsEnd(id) => Some((*id, 0)),
            Message::StreamAnswer(id, _) => Some((*id, 1)),
            Message::Question { .. } | Message::Answer { .. } => None,
        }
    }
}

struct Envelope {
    from: NodeId,
    to: NodeId,
    message: Message,
}

/// A snapshot in transit.
struct Stream {
    from: NodeId,
    to: NodeId,
    /// The channel to the receiver, while the stream is open.
    parts: Option<mpsc::UnboundedSender<SnapshotPart>>,
    answers: mpsc::UnboundedSender<Result<SnapshotAnswer, TransportError>>,
    /// The latest arrival time in each direction, which keeps the stream in order.
    arrives: [u64; 2],
}

/// A running node's connection to the network.
struct Port {
    handle: Handle,
    serve: Option<Weak<dyn Serve>>,
    /// The simulated time that corresponds to `started`.
    begun: u64,
    started: Instant,
}

struct NetState {
    dice: Dice,
    wires: LinkQuality,
    /// One-way cuts: (from, to).
    cut: BTreeSet<(NodeId, NodeId)>,
    /// Calls that are dropped: (caller, callee). Responses to calls in the other direction pass.
    blocked: BTreeSet<(NodeId, NodeId)>,
    /// The node whose outgoing Raft append requests are dropped.
    stuck: Option<NodeId>,
    ports: BTreeMap<NodeId, Port>,
    /// Keyed by arrival time and sequence number.
    in_transit: BTreeMap<(u64, u64), Envelope>,
    waiting: BTreeMap<u64, AnswerSender>,
    streams: BTreeMap<u64, Stream>,
    number: u64,
    delivered: u64,
    lost: u64,
}

pub struct Net {
    state: Mutex<NetState>,
}

impl Net {
    /// Creates a reliable network without nodes.
    pub fn new(dice: Dice) -> Arc<Net> {
        Arc::new(Net {
            state: Mutex::new(NetState {
                dice,
                wires: LinkQuality::GOOD,
                cut: BTreeSet::new(),
                blocked: BTreeSet::new(),
                stuck: None,
                ports: BTreeMap::new(),
                in_transit: BTreeMap::new(),
                waiting: BTreeMap::new(),
                streams: BTreeMap::new(),
                number: 0,
                delivered: 0,
                lost: 0,
            }),
        })
    }

    /// Returns a node's transport, which works once [`Net::plug`] has connected the node.
    pub fn transport_for(self: &Arc<Net>, node: NodeId) -> Arc<dyn Transport> {
        Arc::new(NodeNet { net: self.clone(), node })
    }

    /// Connects a node that started at the simulated time `begun`.
    pub fn plug(&self, node: NodeId, handle: Handle, begun: u64, started: Instant) {
        let port = Port { handle, serve: None, begun, started };
        self.state.lock().ports.insert(node, port);
    }

    /// Disconnects a stopped node, and breaks its streams.
    pub fn unplug(&self, node: NodeId) {
        let mut state = self.state.lock();
        state.ports.remove(&node);
        state.break_streams(|stream| stream.from == node || stream.to == node);
    }

    pub fn set_wires(&self, wires: LinkQuality) {
        self.state.lock().wires = wires;
    }

    /// Replaces the set of directed links that drop all messages.
    pub fn set_cut(&self, cut: BTreeSet<(NodeId, NodeId)>) {
        let mut state = self.state.lock();
        state.cut = cut;
        let cut = state.cut.clone();
        state.break_streams(|stream| {
            cut.contains(&(stream.from, stream.to)) || cut.contains(&(stream.to, stream.from))
        });
    }

    /// Drops the calls from one node to another, but not its responses to that node.
    pub fn set_blocked(&self, blocked: BTreeSet<(NodeId, NodeId)>) {
        let mut state = self.state.lock();
        state.break_streams(|stream| blocked.contains(&(stream.from, stream.to)));
        state.blocked = blocked;
    }

    /// Drops only a node's outgoing Raft append requests, so that it looks alive but replicates
    /// nothing.
    pub fn set_stuck(&self, node: Option<NodeId>) {
        self.state.lock().stuck = node;
    }

    /// Whether the link between two nodes is intact in both directions.
    pub fn are_connected(&self, one: NodeId, other: NodeId) -> bool {
        let state = self.state.lock();
        !state.cut.contains(&(one, other)) && !state.cut.contains(&(other, one))
    }

    /// How many messages arrived, and how many were lost.
    pub fn counts(&self) -> (u64, u64) {
        let state = self.state.lock();
        (state.delivered, state.lost)
    }

    /// Delivers the messages that are due by `now`. Those for `paused` nodes stay in transit.
    pub fn deliver(self: &Arc<Net>, now: u64, paused: &BTreeSet<NodeId>) {
        let mut held = Vec::new();
        loop {
            let mut state = self.state.lock();
            let Some(first) = state.in_transit.first_entry() else {
                break;
            };
            if first.key().0 > now {
                break;
            }

            let (key, envelope) = first.remove_entry();
            if paused.contains(&envelope.to) {
                held.push((key, envelope));
                continue;
            }

            let direction = (envelope.from, envelope.to);
            let is_call = matches!(envelope.message, Message::Question { .. } | Message::Begin(_));
            if state.cut.contains(&direction) || (is_call && state.blocked.contains(&direction)) {
                state.lost += 1;
                // As with TCP, a snapshot stream cannot lose a single message. The whole stream
                // breaks instead.
                if let Some((id, _)) = envelope.message.on_stream() {
                    state.break_streams_at(id);
                }
                continue;
            }

            state.delivered += 1;
            let (serve, handle) = match state.ports.get(&envelope.to) {
                Some(port) => {
                    (port.serve.as_ref().and_then(Weak::upgrade), Some(port.handle.clone()))
                }
                None => (None, None),
            };
            self.deliver_envelope(&mut state, envelope, serve, handle);
        }
        self.state.lock().in_transit.extend(held);
    }

    fn deliver_envelope(
        self: &Arc<Net>,
        state: &mut NetState,
        envelope: Envelope,
        serve: Option<Arc<dyn Serve>>,
        handle: Option<Handle>,
    ) {
        let Envelope { from, to, message } = envelope;
        match message {
            Message::Answer { token, body } => {
                if let Some(waiting) = state.waiting.remove(&token) {
                    // The caller may have given up.
                    drop(waiting.send(Ok(body)));
                }
            }
            Message::Question { token, group, body } => match (serve, handle) {
                (Some(serve), Some(handle)) => {
                    let net = self.clone();
                    handle.spawn(async move {
                        let body = serve.answer(from, group, body).await;
                        drop(serve);
                        net.send(to, from, Message::Answer { token, body });
                    });
                }
                _ => {
                    if let Some(waiting) = state.waiting.remove(&token) {
                        drop(waiting.send(Err(unreachable_error(to))));
                    }
                }
            },
            Message::Begin(id) => {
                let (Some(serve), Some(handle)) = (serve, handle) else {
                    state.break_streams_at(id);
                    return;
                };
                let Some(stream) = state.streams.get_mut(&id) else {
                    return;
                };

                let (parts, mut arriving) = mpsc::unbounded_channel();
                stream.parts = Some(parts);
                let (into, taken) = mpsc::channel(SNAPSHOT_PARTS_IN_TRANSIT);
                let (answers, mut replies) = mpsc::channel(SNAPSHOT_PARTS_IN_TRANSIT);
                handle.spawn(async move {
                    while let Some(part) = arriving.recv().await {
                        if into.send(part).await.is_err() {
                            return;
                        }
                    }
                });

                let net = self.clone();
                handle.spawn(async move {
                    while let Some(answer) = replies.recv().await {
                        net.send(to, from, Message::StreamAnswer(id, answer));
                    }
                });

                let taking = SnapshotIn { parts: taken, answers };
                handle.spawn(async move { serve.take_snapshot(from, taking).await });
            }
            Message::Part(id, part) => {
                let parts = state.streams.get(&id).and_then(|s| s.parts.as_ref());
                if parts.is_none_or(|parts| parts.send(part).is_err()) {
                    state.break_streams_at(id);
                }
            }
            Message::PartsEnd(id) => {
                if let Some(stream) = state.streams.get_mut(&id) {
                    stream.parts = None;
                }
            }
            Message::StreamAnswer(id, answer) => {
                if let Some(stream) = state.streams.get(&id) {
                    drop(stream.answers.send(Ok(answer)));
                }
            }
        }
    }

    /// Sends a message. This must run on the sender's runtime, whose clock it reads.
    fn send(&self, from: NodeId, to: NodeId, message: Message) {
        self.state.lock().send(from, to, message);
    }

    fn ask(
        &self,
        from: NodeId,
        to: NodeId,
        group: GroupId,
        body: FrameBody,
    ) -> (u64, AnswerReceiver) {
        let (tx, rx) = oneshot::channel();
        let mut state = self.state.lock();
        state.number += 1;
        let token = state.number;
        state.waiting.insert(token, tx);
        if state.stuck == Some(from) && matches!(body, FrameBody::Append(_)) {
            return (token, rx);
        }
        let once_more = state.wires.twice;
        if once_more > 0 && state.dice.once_in(once_more) {
            let body = body.clone();
            state.send(from, to, Message::Question { token, group, body });
        }
        state.send(from, to, Message::Question { token, group, body });
        (token, rx)
    }

    fn open_snapshot_stream(
        self: &Arc<Net>,
        from: NodeId,
        to: NodeId,
    ) -> Result<SnapshotOut, TransportError> {
        let (parts, mut given) = mpsc::channel(SNAPSHOT_PARTS_IN_TRANSIT);
        let (replies, answers) = mpsc::channel(SNAPSHOT_PARTS_IN_TRANSIT);
        let (heard, mut arriving) = mpsc::unbounded_channel();
        let id = {
            let mut state = self.state.lock();
            if state.cut.contains(&(from, to)) || !state.ports.contains_key(&to) {
                return Err(unreachable_error(to));
            }
            state.number += 1;
            let id = state.number;
            let stream = Stream { from, to, parts: None, answers: heard, arrives: [0, 0] };
            state.streams.insert(id, stream);
            state.send(from, to, Message::Begin(id));
            id
        };

        let net = self.clone();
        tokio::spawn(async move {
            while let Some(part) = given.recv().await {
                net.send(from, to, Message::Part(id, part));
            }
            net.send(from, to, Message::PartsEnd(id));
        });

        let net = self.clone();
        tokio::spawn(async move {
            while let Some(answer) = arriving.recv().await {
                let broken = answer.is_err();
                if replies.send(answer).await.is_err() || broken {
                    break;
                }
            }
            net.state.lock().streams.remove(&id);
        });
        Ok(SnapshotOut { parts, answers })
    }
}

type AnswerReceiver = oneshot::Receiver<Result<FrameBody, TransportError>>;

fn unreachable_error(node: NodeId) -> TransportError {
    TransportError::Unreachable { node, why: "it does not run, or its wires are cut".to_owned() }
}

impl NetState {
    fn send(&mut self, from: NodeId, to: NodeId, message: Message) {
        let on_stream = message.on_stream();
        let Some(port) = self.ports.get(&from) else {
            return;
        };
        let elapsed = Instant::now().saturating_duration_since(port.started);
        let sent = port.begun + u64::try_from(elapsed.as_micros()).unwrap_or(u64::MAX / 2);
        if on_stream.is_none() && self.wires.lost > 0 && self.dice.once_in(self.wires.lost) {
            self.lost += 1;
            return;
        }
        let mut arrives = sent + self.wires.least + self.dice.below(self.wires.more + 1);
        if let Some((id, direction)) = on_stream {
            let Some(stream) = self.streams.get_mut(&id) else {
                return;
            };
            let last = &mut stream.arrives[direction];
            arrives = arrives.max(*last);
            *last = arrives;
        }
        self.number += 1;
        let envelope = Envelope { from, to, message };
        self.in_transit.insert((arrives, self.number), envelope);
    }

    fn break_streams(&mut self, which: impl Fn(&Stream) -> bool) {
        let broken: Vec<u64> =
            self.streams.iter().filter(|(_, stream)| which(stream)).map(|(id, _)| *id).collect();
        for id in broken {
            self.break_streams_at(id);
        }
    }

    fn break_streams_at(&mut self, id: u64) {
        if let Some(stream) = self.streams.remove(&id) {
            drop(stream.answers.send(Err(unreachable_error(stream.to))));
        }
    }
}

/// One node's transport.
struct NodeNet {
    net: Arc<Net>,
    node: NodeId,
}

/// Unregisters a pending request when its caller stops waiting.
struct PendingRequestGuard {
    net: Arc<Net>,
    token: u64,
}

impl Drop for PendingRequestGuard {
    fn drop(&mut self) {
        self.net.state.lock().waiting.remove(&self.token);
    }
}

impl Transport for NodeNet {
    fn serve(&self, node: Weak<dyn Serve>) {
        if let Some(port) = self.net.state.lock().ports.get_mut(&self.node) {
            port.serve = Some(node);
        }
    }

    fn ask(
        &self,
        to: NodeId,
        group: GroupId,
        body: FrameBody,
        within: Duration,
    ) -> BoxFuture<'static, Result<FrameBody, TransportError>> {
        let net = self.net.clone();
        let from = self.node;
        Box::pin(async move {
            let (token, asked) = net.ask(from, to, group, body);
            let _waiting = PendingRequestGuard { net, token };
            match tokio::time::timeout(within, asked).await {
                Ok(Ok(answer)) => answer,
                Ok(Err(_)) => Err(unreachable_error(to)),
                Err(_) => Err(TransportError::Late { node: to, within }),
            }
        })
    }

    fn open_snapshot(&self, to: NodeId) -> BoxFuture<'static, Result<SnapshotOut, TransportError>> {
        let net = self.net.clone();
        let from = self.node;
        Box::pin(async move { net.open_snapshot_stream(from, to) })
    }

    fn frame_bytes(&self) -> usize {
        MAX_FRAME_BYTES
    }

    fn figures(&self) -> TransportFigures {
        TransportFigures::default()
    }

    fn stop(&self) {
        if let Some(port) = self.net.state.lock().ports.get_mut(&self.node) {
            port.serve = None;
        }
    }
}
