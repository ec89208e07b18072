//! A reconnecting stream to one node, and the requests that it carries.
//!
//! All queues are bounded, and a request whose caller has given up is not sent.

use super::dial::{Dialer, describe_status};
use super::peers::{Greeting, PeerConfig};
use super::{FrameBody, PeerFigures, TransportError};
use crate::id::{GroupId, NodeId};
use crate::runtime::Rng;
use parking_lot::Mutex;
use sojourn_proto::cluster::peers_client::PeersClient;
use sojourn_proto::cluster::{Frame, PeerMessage};
use std::collections::{BTreeMap, VecDeque};
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, mpsc, oneshot, watch};
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;

/// Messages that tonic may have taken from the queue and not yet put on the wire.
const MAX_BUFFERED_MESSAGES: usize = 2;
/// An allowance for a frame's number, group and length prefixes.
const FRAME_OVERHEAD_BYTES: usize = 32;

type Answer = Result<FrameBody, TransportError>;
/// Where each node is, as host:port.
pub(super) type AddressBook = BTreeMap<NodeId, String>;

enum LinkState {
    /// Requests are queued until the attempt finishes.
    Connecting,
    Up,
    /// Requests fail immediately with this reason.
    Down(String),
}

struct QueuedFrame {
    number: u64,
    group: GroupId,
    body: FrameBody,
    bytes: usize,
}

struct LinkInner {
    state: LinkState,
    queue: VecDeque<QueuedFrame>,
    queue_bytes: usize,
    pending: BTreeMap<u64, oneshot::Sender<Answer>>,
    next: u64,
    figures: PeerFigures,
}

/// The connection to one node.
pub(super) struct Link {
    to: NodeId,
    inner: Mutex<LinkInner>,
    /// Signals that a frame has been queued.
    filled: Notify,
    /// Cuts the reconnection backoff short.
    nudge: Notify,
    /// Signals that the link must reconnect, because it has switched to or from a relay.
    rerouted: Notify,
    queue_frames: usize,
    queue_bytes: usize,
    message_bytes: usize,
}

/// Cancels a pending request when it is dropped.
struct PendingRequest {
    link: Arc<Link>,
    number: u64,
}

impl Drop for PendingRequest {
    fn drop(&mut self) {
        self.link.inner.lock().pending.remove(&self.number);
    }
}

impl Link {
    pub(super) fn new(to: NodeId, cfg: &PeerConfig) -> Arc<Link> {
        Arc::new(Link {
            to,
            inner: Mutex::new(LinkInner {
                state: LinkState::Connecting,
                queue: VecDeque::new(),
                queue_bytes: 0,
                pending: BTreeMap::new(),
                next: 1,
                figures: PeerFigures { node: to, ..PeerFigures::default() },
            }),
            filled: Notify::new(),
            nudge: Notify::new(),
            rerouted: Notify::new(),
            queue_frames: cfg.queue_frames,
            queue_bytes: cfg.queue_bytes,
            message_bytes: cfg.message_bytes,
        })
    }

    pub(super) fn nudge(&self) {
        self.nudge.notify_one();
    }

    /// Replaces the current stream with one along the current route.
    pub(super) fn reconnect(&self) {
        self.rerouted.notify_waiters();
        self.nudge();
    }

    pub(super) fn metrics(&self) -> PeerFigures {
        let inner = self.inner.lock();
        let (up, why) = match &inner.state {
            LinkState::Up => (true, None),
            LinkState::Connecting => (false, Some("connecting".to_owned())),
            LinkState::Down(why) => (false, Some(why.clone())),
        };
        PeerFigures {
            up,
            why,
            queue_frames: inner.queue.len(),
            queue_bytes: inner.queue_bytes,
            unanswered: inner.pending.len().saturating_sub(inner.queue.len()),
            ..inner.figures.clone()
        }
    }

    /// Queues a request and returns the handle for awaiting its response.
    fn enqueue(
        self: &Arc<Self>,
        group: GroupId,
        body: FrameBody,
    ) -> Result<(PendingRequest, oneshot::Receiver<Answer>), TransportError> {
        let bytes = body.encoded_len() + FRAME_OVERHEAD_BYTES;
        if bytes > self.message_bytes {
            return Err(TransportError::TooLarge {
                node: self.to,
                bytes,
                limit: self.message_bytes,
            });
        }

        let mut inner = self.inner.lock();
        if let LinkState::Down(why) = &inner.state {
            return Err(TransportError::Unreachable { node: self.to, why: why.clone() });
        }

        let full = if inner.queue.len() >= self.queue_frames {
            Some(("frames", inner.queue.len(), "queue_frames"))
        } else if !inner.queue.is_empty() && inner.queue_bytes + bytes > self.queue_bytes {
            Some(("bytes", inner.queue_bytes, "queue_bytes"))
        } else {
            None
        };
        if let Some((what, waiting, limit)) = full {
            inner.figures.refused_full += 1;
            return Err(TransportError::Full { node: self.to, what, waiting, limit });
        }

        let number = inner.next;
        inner.next += 1;
        let (tx, rx) = oneshot::channel();
        inner.pending.insert(number, tx);
        inner.queue_bytes += bytes;
        inner.queue.push_back(QueuedFrame { number, group, body, bytes });
        drop(inner);

        self.filled.notify_one();
        let question = PendingRequest { link: self.clone(), number };
        Ok((question, rx))
    }

    /// Sends a request and waits up to `within` for the response.
    pub(super) fn send_request(
        self: Arc<Self>,
        group: GroupId,
        body: FrameBody,
        within: Duration,
    ) -> impl Future<Output = Answer> + Send + 'static {
        // Queue now rather than on the first poll, so that a caller's requests stay in order.
        let put = self.enqueue(group, body);
        let node = self.to;
        async move {
            let (_question, answer) = put?;
            match tokio::time::timeout(within, answer).await {
                Ok(Ok(answer)) => answer,
                // The sender is dropped only when the link is.
                Ok(Err(_)) => Err(TransportError::Unreachable {
                    node,
                    why: "the transport has stopped".to_owned(),
                }),
                Err(_) => Err(TransportError::Late { node, within }),
            }
        }
    }

    /// Dequeues up to about `most` bytes of frames, skipping cancelled requests.
    fn dequeue_frames(&self, most: usize) -> Vec<Frame> {
        let mut inner = self.inner.lock();
        let mut frames = Vec::new();
        let mut bytes = 0;
        while let Some(next) = inner.queue.front() {
            if !frames.is_empty() && bytes + next.bytes > most {
                break;
            }
            let Some(next) = inner.queue.pop_front() else {
                break;
            };
            inner.queue_bytes -= next.bytes;
            if !inner.pending.contains_key(&next.number) {
                continue;
            }
            bytes += next.bytes;
            frames.push(Frame { number: next.number, group: next.group.0, body: Some(next.body) });
        }
        if !frames.is_empty() {
            inner.figures.messages_sent += 1;
            inner.figures.frames_sent += frames.len() as u64;
            inner.figures.bytes_sent += bytes as u64;
        }
        frames
    }

    fn deliver_responses(&self, frames: Vec<Frame>) {
        let mut inner = self.inner.lock();
        for frame in frames {
            inner.figures.frames_received += 1;
            if let Some(caller) = inner.pending.remove(&frame.number)
                && let Some(body) = frame.body
            {
                // The caller may just have given up.
                drop(caller.send(Ok(body)));
            }
        }
    }

    fn set_state(&self, state: LinkState) {
        self.inner.lock().state = state;
    }

    /// Marks the link as down and fails all pending requests.
    fn mark_down(&self, why: &str) {
        let mut inner = self.inner.lock();
        inner.state = LinkState::Down(why.to_owned());
        inner.queue.clear();
        inner.queue_bytes = 0;
        let asked = std::mem::take(&mut inner.pending);
        drop(inner);
        for caller in asked.into_values() {
            let sent = caller
                .send(Err(TransportError::Unreachable { node: self.to, why: why.to_owned() }));
            // The caller may have stopped waiting.
            drop(sent);
        }
    }
}

/// Runs the link, reconnecting as needed, until `ended` is set.
pub(super) async fn maintain_link(
    link: Arc<Link>,
    cfg: Arc<PeerConfig>,
    dialer: Dialer,
    mut book: watch::Receiver<AddressBook>,
    mut ended: watch::Receiver<bool>,
) {
    let mut pause = cfg.retry_min;
    loop {
        let address = book.borrow_and_update().get(&link.to).cloned();
        let why = match &address {
            None => "its address is unknown".to_owned(),
            Some(address) => {
                link.set_state(LinkState::Connecting);
                tokio::select! {
                    biased;
                    () = wait_for_shutdown(&mut ended) => "this node is stopping".to_owned(),
                    _ = wait_for_address_change(&mut book, link.to, address) => "its address has changed".to_owned(),
                    () = link.rerouted.notified() => "its route has changed".to_owned(),
                    why = run_session(&link, &cfg, &dialer, address, &mut pause) => why,
                }
            }
        };

        link.mark_down(&why);
        tracing::debug!(node = link.to, %why, "no connection to a node");

        let jitter = Rng.draw() % 256;
        let wait = pause.mul_f64(0.75 + jitter as f64 / 1024.0);
        pause = (pause * 2).min(cfg.retry_max);
        tokio::select! {
            biased;
            () = wait_for_shutdown(&mut ended) => break,
            changed = book.changed() => {
                if changed.is_err() {
                    break;
                }
                pause = cfg.retry_min;
            }
            () = link.nudge.notified() => {}
            () = tokio::time::sleep(wait), if address.is_some() => {}
        }
        if *ended.borrow() {
            break;
        }
    }
    link.mark_down("this node is stopping");
}

/// Waits until `ended` is set or its sender is dropped.
pub(super) async fn wait_for_shutdown(ended: &mut watch::Receiver<bool>) {
    drop(ended.wait_for(|ended| *ended).await);
}

/// Waits until the node's address changes.
async fn wait_for_address_change(
    book: &mut watch::Receiver<AddressBook>,
    node: NodeId,
    address: &str,
) {
    let other = book.wait_for(|book| book.get(&node).map(String::as_str) != Some(address));
    if other.await.is_err() {
        // The address book's sender was dropped, so the address will never change.
        std::future::pending::<()>().await;
    }
}

pub(super) async fn connect(
    cfg: &PeerConfig,
    dialer: &Dialer,
    address: &str,
) -> Result<PeersClient<Channel>, String> {
    let channel = dialer.connect(address).await?;
    Ok(PeersClient::new(channel)
        .max_decoding_message_size(cfg.max_encoded_message_bytes())
        .max_encoding_message_size(cfg.max_encoded_message_bytes()))
}

/// Connects and runs one stream, and returns the reason why it ended.
async fn run_session(
    link: &Link,
    cfg: &PeerConfig,
    dialer: &Dialer,
    address: &str,
    pause: &mut Duration,
) -> String {
    let open = async {
        let mut client = connect(cfg, dialer, address).await?;
        let (tx, rx) = mpsc::channel(MAX_BUFFERED_MESSAGES);
        let hello = PeerMessage { hello: Some(cfg.greeting(link.to)), frames: Vec::new() };
        // There is room: the channel is new.
        drop(tx.try_send(hello));

        let mut answers = client
            .carry(ReceiverStream::new(rx))
            .await
            .map_err(|e| format!("{address} refused: {}", describe_status(&e)))?
            .into_inner();
        let first = answers
            .message()
            .await
            .map_err(|e| format!("{address} refused: {}", describe_status(&e)))?;
        Greeting::check(first.and_then(|m| m.hello).as_ref(), cfg, Some(link.to))
            .map_err(|why| format!("{address}: {why}"))?;
        Ok::<_, String>((tx, answers))
    };

    let (tx, mut answers) = match tokio::time::timeout(cfg.connect_within, open).await {
        Ok(Ok(opened)) => opened,
        Ok(Err(why)) => return why,
        Err(_) => {
            return format!(
                "{address} sent no greeting within {} ms",
                cfg.connect_within.as_millis()
            );
        }
    };

    *pause = cfg.retry_min;
    {
        let mut inner = link.inner.lock();
        inner.state = LinkState::Up;
        inner.figures.connects += 1;
    }

    let sending = async {
        loop {
            let frames = link.dequeue_frames(cfg.send_bytes);
            if frames.is_empty() {
                link.filled.notified().await;
                // Yield, so that other groups can queue their frames in time for the same message.
                tokio::task::yield_now().await;
                continue;
            }
            let message = PeerMessage { hello: None, frames };
            if tx.send(message).await.is_err() {
                return "the stream has ended".to_owned();
            }
        }
    };

    let receiving = async {
        loop {
            match answers.message().await {
                Ok(Some(message)) => link.deliver_responses(message.frames),
                Ok(None) => return "the other node closed the stream".to_owned(),
                Err(status) => return format!("the stream broke: {}", describe_status(&status)),
            }
        }
    };

    tokio::select! {
        why = receiving => why,
        why = sending => why,
    }
}
