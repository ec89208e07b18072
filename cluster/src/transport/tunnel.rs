//! Carries the bytes of a connection through a third node. TLS and the greeting still run between
//! the two ends, so the node in the middle cannot speak for either of them.

use super::dial::{Dialer, describe_status};
use super::link::wait_for_shutdown;
use bytes::BytesMut;
use futures::StreamExt;
use futures::future::BoxFuture;
use sojourn_proto::cluster::TunnelPart;
use sojourn_proto::cluster::peers_client::PeersClient;
use std::io;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, DuplexStream};
use tokio::sync::{mpsc, watch};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Streaming;

/// The maximum payload of one tunnel message, in bytes.
const PART_BYTES: usize = 64 << 10;
/// The number of tunnel messages that may be queued for sending in each direction.
const MAX_QUEUED_PARTS: usize = 4;

/// A route to a peer through a relay node.
#[derive(Debug, Clone)]
pub(super) struct Route {
    /// The relay's address.
    pub via: String,
    /// The first message of each tunnel, which identifies this node and names the destination.
    pub opening: TunnelPart,
    /// The route's tunnels close when the sender is dropped.
    pub closed: watch::Receiver<bool>,
}

/// Opens a tunnel. `direct` must not use any routes itself.
pub(super) fn open(direct: Dialer, route: Route) -> BoxFuture<'static, io::Result<DuplexStream>> {
    Box::pin(async move {
        let Route { via, opening, closed } = route;
        let channel = direct.connect(&via).await.map_err(io::Error::other)?;
        let (outgoing, parts) = mpsc::channel(MAX_QUEUED_PARTS);
        outgoing.try_send(opening).map_err(io::Error::other)?;
        let incoming = PeersClient::new(channel).tunnel(ReceiverStream::new(parts)).await.map_err(
            |status| {
                io::Error::other(format!(
                    "the detour through {via} failed: {}",
                    describe_status(&status)
                ))
            },
        )?;
        let (near, far) = tokio::io::duplex(PART_BYTES);
        tokio::spawn(copy_both_ways(far, incoming.into_inner(), outgoing, closed));
        Ok(near)
    })
}

/// The relay's side of a tunnel: writes `incoming` to `destination`, and returns a stream of the
/// data that it sends back.
pub(super) fn relay_to(
    destination: tokio::net::TcpStream,
    incoming: Streaming<TunnelPart>,
    closed: watch::Receiver<bool>,
) -> ReceiverStream<TunnelPart> {
    let (outgoing, parts) = mpsc::channel(MAX_QUEUED_PARTS);
    tokio::spawn(copy_both_ways(destination, incoming, outgoing, closed));
    ReceiverStream::new(parts)
}

/// Copies in both directions until either one ends.
async fn copy_both_ways(
    connection: impl AsyncRead + AsyncWrite,
    mut incoming: Streaming<TunnelPart>,
    outgoing: mpsc::Sender<TunnelPart>,
    mut closed: watch::Receiver<bool>,
) {
    let (mut reader, mut writer) = tokio::io::split(connection);
    let receive = async {
        while let Some(Ok(part)) = incoming.next().await {
            if writer.write_all(&part.data).await.is_err() {
                return;
            }
        }
    };

    let send = async {
        let mut buffer = BytesMut::with_capacity(PART_BYTES);
        while let Ok(1..) = reader.read_buf(&mut buffer).await {
            let part = TunnelPart { data: buffer.to_vec().into(), ..TunnelPart::default() };
            buffer.clear();
            if outgoing.send(part).await.is_err() {
                return;
            }
        }
    };

    tokio::select! {
        () = receive => {}
        () = send => {}
        () = outgoing.closed() => {}
        () = wait_for_shutdown(&mut closed) => {}
    }
}
