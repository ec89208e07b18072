//! Serves the streams that other nodes open to this one.
//!
//! A client that does not belong to the cluster is rejected with a reason.

use super::admission::GreetingError;
use super::incoming::IncomingConnections;
use super::link::wait_for_shutdown;
use super::peers::{Greeting, TransportShared};
use super::{FrameBody, SNAPSHOT_CHANNEL_CAPACITY, Serve, SnapshotIn, tunnel};
use crate::id::{GroupId, NodeId};
use futures::FutureExt;
use futures::StreamExt;
use futures::stream::{BoxStream, FuturesUnordered};
use sojourn_proto::cluster::peers_server::{Peers, PeersServer};
use sojourn_proto::cluster::{
    Frame, PeerMessage, Refused, SnapshotAnswer as AnswerMessage, SnapshotPart as PartMessage,
    TunnelPart,
};
use std::sync::{Arc, Weak};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::service::Routes;
use tonic::{Request, Response, Status, Streaming};

/// The number of response messages that may be queued for sending.
const MAX_QUEUED_RESPONSES: usize = 4;

/// Serves the peer port.
#[derive(Clone)]
pub(super) struct Server {
    shared: Arc<TransportShared>,
    node: Weak<dyn Serve>,
}

impl Server {
    pub(super) fn new(shared: Arc<TransportShared>, node: Weak<dyn Serve>) -> Self {
        Server { shared, node }
    }

    pub(super) async fn run(self, incoming: IncomingConnections, routes: Routes) {
        let cfg = self.shared.cfg.clone();
        let mut ended = self.shared.ended.subscribe();
        let service = PeersServer::new(self)
            .max_decoding_message_size(cfg.max_encoded_message_bytes())
            .max_encoding_message_size(cfg.max_encoded_message_bytes());
        let serving = tonic::transport::Server::builder()
            .initial_stream_window_size(4 << 20)
            .initial_connection_window_size(16 << 20)
            .max_concurrent_streams(cfg.streams)
            .http2_keepalive_interval(Some(cfg.keep_alive))
            .http2_keepalive_timeout(Some(cfg.keep_alive))
            .add_routes(routes)
            .add_service(service)
            .serve_with_incoming_shutdown(
                incoming,
                async move { wait_for_shutdown(&mut ended).await },
            );
        if let Err(error) = serving.await {
            tracing::error!(%error, "stopped serving other nodes");
        }
    }

    fn refuse_greeting(&self, error: GreetingError) -> Status {
        match error {
            GreetingError::NotAdmitted => Status::unavailable(error.to_string()),
            GreetingError::Stranger(why) => self.refuse(why),
        }
    }

    fn refuse(&self, why: String) -> Status {
        self.shared.counts.lock().strangers += 1;
        tracing::warn!(%why, "refused a stream on the peer port");
        Status::failed_precondition(why)
    }

    /// Reads the first message of a stream.
    async fn read_first_message<M>(&self, stream: &mut Streaming<M>) -> Result<M, Status> {
        let first = tokio::time::timeout(self.shared.cfg.connect_within, stream.message());
        match first.await {
            Ok(Ok(Some(message))) => Ok(message),
            Ok(Ok(None)) => Err(self.refuse("the stream ended without a greeting".to_owned())),
            Ok(Err(status)) => {
                Err(self.refuse(format!("the first message cannot be read: {}", status.message())))
            }
            Err(_) => Err(self.refuse(format!(
                "no greeting within {} ms",
                self.shared.cfg.connect_within.as_millis()
            ))),
        }
    }

    fn node(&self) -> Result<Arc<dyn Serve>, Status> {
        self.node.upgrade().ok_or_else(|| Status::unavailable("this node is stopping"))
    }

    async fn serve_frames(
        self,
        from: NodeId,
        start: u64,
        mut stream: Streaming<PeerMessage>,
        answers: mpsc::Sender<Result<PeerMessage, Status>>,
    ) {
        let mut ended = self.shared.ended.subscribe();
        let mut running = FuturesUnordered::new();
        let at_once = self.shared.cfg.serving_frames;

        loop {
            let answered = tokio::select! {
                biased;
                () = wait_for_shutdown(&mut ended) => return,
                () = answers.closed() => return,
                Some(answered) = running.next(), if !running.is_empty() => Some(answered),
                message = stream.message(), if running.len() < at_once => {
                    let message = match message {
                        Ok(Some(message)) => message,
                        Ok(None) => return,
                        Err(status) => {
                            // A malformed message ends only this stream.
                            let why = format!("a message cannot be read: {}", status.message());
                            drop(answers.send(Err(Status::invalid_argument(why))).await);
                            return;
                        }
                    };
                    let Ok(node) = self.node() else { return };
                    if !self.shared.cfg.admission.admits(from, start) {
                        // Another process has since been admitted as that node.
                        return;
                    }
                    for frame in message.frames {
                        running.push(handle_frame(node.clone(), from, frame));
                    }
                    None
                }
            };

            if answered.is_some() && !running.is_empty() {
                // One log write completes the appends of several groups. Yield, so that their
                // responses can share a message.
                tokio::task::yield_now().await;
            }
            let mut frames: Vec<Frame> = answered.into_iter().collect();
            // Batch any other responses that are ready.
            while let Some(Some(more)) = running.next().now_or_never() {
                frames.push(more);
            }
            if frames.is_empty() {
                continue;
            }

            self.shared.counts.lock().answered += frames.len() as u64;
            let message = PeerMessage { hello: None, frames };
            if answers.send(Ok(message)).await.is_err() {
                return;
            }
        }
    }

    async fn serve_snapshot(
        self,
        from: NodeId,
        first: PartMessage,
        mut stream: Streaming<PartMessage>,
        answers: mpsc::Sender<Result<AnswerMessage, Status>>,
    ) {
        let Ok(node) = self.node() else { return };
        let mut ended = self.shared.ended.subscribe();
        let (part_sender, parts) = mpsc::channel(SNAPSHOT_CHANNEL_CAPACITY);
        let (reply_sender, mut replies) = mpsc::channel(SNAPSHOT_CHANNEL_CAPACITY);
        let installing = node.take_snapshot(from, SnapshotIn { parts, answers: reply_sender });
        drop(node);

        let reading = async move {
            let mut next = Some(first);
            while let Some(message) = next {
                if let Some(part) = message.part
                    && part_sender.send(part).await.is_err()
                {
                    break;
                }
                next = stream.message().await.ok().flatten();
            }
        };

        let mut hello = Some(self.shared.cfg.greeting(from));
        // Each future owns its channel end, so that nothing blocks on an unread channel after the
        // sender disconnects.
        let replying = async move {
            while let Some(answer) = replies.recv().await {
                let message = AnswerMessage { hello: hello.take(), answer: Some(answer) };
                if answers.send(Ok(message)).await.is_err() {
                    break;
                }
            }
        };

        tokio::select! {
            () = wait_for_shutdown(&mut ended) => {}
            // Keep running after the last part has arrived, because the final response still has to
            // be sent.
            () = async { reading.await; std::future::pending().await } => {}
            // Once the snapshot is installed or rejected, further parts are irrelevant.
            ((), ()) = async { tokio::join!(installing, replying) } => {}
        }
    }
}

/// Handles one frame. A panic here would end the stream without a response.
async fn handle_frame(node: Arc<dyn Serve>, from: NodeId, frame: Frame) -> Frame {
    let body = match frame.body {
        Some(body) => node.answer(from, GroupId(frame.group), body).await,
        None => FrameBody::Refused(Refused {
            why: "the frame's body is missing or of an unknown kind".to_owned(),
            behind: false,
        }),
    };
    Frame { number: frame.number, group: frame.group, body: Some(body) }
}

#[tonic::async_trait]
impl Peers for Server {
    type CarryStream = BoxStream<'static, Result<PeerMessage, Status>>;

    async fn carry(
        &self,
        request: Request<Streaming<PeerMessage>>,
    ) -> Result<Response<Self::CarryStream>, Status> {
        let mut stream = request.into_inner();
        let first = self.read_first_message(&mut stream).await?;
        let from = Greeting::check(first.hello.as_ref(), &self.shared.cfg, None)
            .map_err(|error| self.refuse_greeting(error))?;
        let (tx, rx) = mpsc::channel(MAX_QUEUED_RESPONSES);
        let hello = PeerMessage { hello: Some(self.shared.cfg.greeting(from)), frames: Vec::new() };
        // There is room: the channel is new.
        drop(tx.try_send(Ok(hello)));
        // The peer is evidently running, so retry the outgoing link to it without waiting for the
        // backoff.
        if let Some(link) = self.shared.links.lock().get(&from) {
            link.nudge();
        }
        let start = first.hello.map_or(0, |hello| hello.start);
        tokio::spawn(self.clone().serve_frames(from, start, stream, tx));
        Ok(Response::new(ReceiverStream::new(rx).boxed()))
    }

    type TunnelStream = BoxStream<'static, Result<TunnelPart, Status>>;

    async fn tunnel(
        &self,
        request: Request<Streaming<TunnelPart>>,
    ) -> Result<Response<Self::TunnelStream>, Status> {
        let cfg = &self.shared.cfg;
        let mut stream = request.into_inner();
        let TunnelPart { hello, address, .. } = self.read_first_message(&mut stream).await?;
        Greeting::check(hello.as_ref(), cfg, None).map_err(|error| self.refuse_greeting(error))?;
        let is_member = self.shared.book.borrow().values().any(|known| *known == address);
        if !is_member {
            return Err(Status::permission_denied(
                "the destination is not a member's peer address",
            ));
        }
        let destination = tokio::time::timeout(cfg.connect_within, TcpStream::connect(address))
            .await
            .map_err(|_| Status::unavailable("the destination did not respond"))??;
        destination.set_nodelay(true)?;
        let parts = tunnel::relay_to(destination, stream, self.shared.ended.subscribe());
        Ok(Response::new(parts.map(Ok).boxed()))
    }

    type GiveSnapshotStream = BoxStream<'static, Result<AnswerMessage, Status>>;

    async fn give_snapshot(
        &self,
        request: Request<Streaming<PartMessage>>,
    ) -> Result<Response<Self::GiveSnapshotStream>, Status> {
        let mut stream = request.into_inner();
        let first = self.read_first_message(&mut stream).await?;
        let from = Greeting::check(first.hello.as_ref(), &self.shared.cfg, None)
            .map_err(|error| self.refuse_greeting(error))?;
        let (tx, rx) = mpsc::channel(MAX_QUEUED_RESPONSES);
        tokio::spawn(self.clone().serve_snapshot(from, first, stream, tx));
        Ok(Response::new(ReceiverStream::new(rx).boxed()))
    }
}
