//! Accepts a limited number of connections from other nodes and performs their TLS handshakes.
//!
//! The peer's node ID is checked later, from the first message of each stream.

use super::peers::TransportShared;
use super::tls::TlsKeys;
use super::wire::Wire;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{Stream, StreamExt};
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf};
use tokio::net::{TcpListener, TcpStream};
use tonic::transport::server::Connected;

/// The start of the HTTP/2 preface, which identifies a plaintext client.
const PREFACE: &[u8] = b"PRI";
/// The HTTP/2 response to a plaintext client: empty SETTINGS, then GOAWAY with
/// `INADEQUATE_SECURITY` and an explanation.
const EMPTY_SETTINGS_FRAME: &[u8] = b"\0\0\0\x04\0\0\0\0\0";
const GO_AWAY: &[u8] = b"\x07\0\0\0\0\0\0\0\0\0\0\0\0\x0c";
const TLS_REQUIRED_MESSAGE: &[u8] = b"this peer port wants TLS, and certificates of both sides";
/// How much to read from a rejected plaintext client before closing its connection.
const MAX_DRAINED_BYTES: u64 = 64 << 10;

/// Accepts connections, and immediately closes any that exceed the limit.
pub(super) struct IncomingConnections {
    listener: TcpListener,
    shared: Arc<TransportShared>,
    keys: Option<Arc<TlsKeys>>,
    /// TLS handshakes in progress, which count towards the connection limit.
    greeted: FuturesUnordered<BoxFuture<'static, Option<CountedConnection>>>,
}

impl IncomingConnections {
    pub(super) fn new(listener: TcpListener, shared: Arc<TransportShared>) -> Self {
        let keys = shared.dialer.keys().cloned();
        IncomingConnections { listener, shared, keys, greeted: FuturesUnordered::new() }
    }
}

impl Stream for IncomingConnections {
    type Item = io::Result<CountedConnection>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = &mut *self;
        loop {
            let (stream, from) = match this.listener.poll_accept(cx) {
                Poll::Pending => break,
                // tonic pauses briefly and keeps accepting.
                Poll::Ready(Err(e)) => return Poll::Ready(Some(Err(e))),
                Poll::Ready(Ok(accepted)) => accepted,
            };
            let Some(place) = ConnectionSlot::take(&this.shared) else {
                continue;
            };

            // Frames are small and latency-sensitive. If this fails, they are merely slower.
            drop(stream.set_nodelay(true));
            match &this.keys {
                None => {
                    return Poll::Ready(Some(Ok(CountedConnection {
                        wire: Wire::Plain(stream),
                        _place: place,
                    })));
                }
                Some(keys) => {
                    let greeting = perform_handshake(keys.clone(), stream, from, place);
                    this.greeted.push(Box::pin(greeting));
                }
            }
        }

        loop {
            match this.greeted.poll_next_unpin(cx) {
                Poll::Ready(Some(Some(counted))) => return Poll::Ready(Some(Ok(counted))),
                Poll::Ready(Some(None)) => {}
                // If no handshake is pending, the listener wakes this task.
                Poll::Ready(None) | Poll::Pending => return Poll::Pending,
            }
        }
    }
}

/// The TLS handshake; `None` when it fails.
async fn perform_handshake(
    keys: Arc<TlsKeys>,
    stream: TcpStream,
    from: SocketAddr,
    place: ConnectionSlot,
) -> Option<CountedConnection> {
    let shared = place.shared.clone();
    let within = shared.cfg.connect_within;
    let handshake = async {
        let mut first = [0; PREFACE.len()];
        let seen = stream.peek(&mut first).await.map_err(|e| e.to_string())?;
        if seen > 0 && first.get(..seen) == PREFACE.get(..seen) {
            if shared.cfg.allows_plain {
                shared.counts.lock().plain_connections += 1;
                return Ok(Wire::Plain(stream));
            }
            reject_plaintext_client(stream).await;
            return Err("it does not use TLS, but this node does".to_owned());
        }

        let stream = keys.accept(stream).await?;
        Ok(Wire::Layered(Box::new(stream)))
    };

    let why = match tokio::time::timeout(within, handshake).await {
        Ok(Ok(wire)) => {
            return Some(CountedConnection { wire, _place: place });
        }
        Ok(Err(why)) => why,
        Err(_) => format!("no TLS handshake within {} ms", within.as_millis()),
    };

    shared.counts.lock().strangers += 1;
    tracing::warn!(%from, %why, "refused a connection to the peer port");
    None
}

/// Tells a plaintext client, in HTTP/2, that TLS is required.
async fn reject_plaintext_client(mut stream: TcpStream) {
    let length = u32::try_from(8 + TLS_REQUIRED_MESSAGE.len()).unwrap_or(u32::MAX).to_be_bytes();
    let answer = [EMPTY_SETTINGS_FRAME, &length[1..], GO_AWAY, TLS_REQUIRED_MESSAGE].concat();
    // Drain the client's data, because closing a socket with unread bytes would discard the
    // response.
    if stream.write_all(&answer).await.is_ok() && stream.shutdown().await.is_ok() {
        let mut rest = stream.take(MAX_DRAINED_BYTES);
        drop(tokio::io::copy(&mut rest, &mut tokio::io::sink()).await);
    }
}

/// Counts towards the connection limit until it is dropped.
struct ConnectionSlot {
    shared: Arc<TransportShared>,
}

impl ConnectionSlot {
    /// Reserves a slot, or returns `None` if the connection limit has been reached.
    fn take(shared: &Arc<TransportShared>) -> Option<ConnectionSlot> {
        let mut counts = shared.counts.lock();
        if counts.incoming >= shared.cfg.connections {
            counts.strangers += 1;
            return None;
        }
        counts.incoming += 1;
        Some(ConnectionSlot { shared: shared.clone() })
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        self.shared.counts.lock().incoming -= 1;
    }
}

/// A connection that holds a [`ConnectionSlot`].
pub(super) struct CountedConnection {
    wire: Wire,
    _place: ConnectionSlot,
}

impl Connected for CountedConnection {
    type ConnectInfo = ();

    fn connect_info(&self) {}
}

impl AsyncRead for CountedConnection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.wire).poll_read(cx, buf)
    }
}

impl AsyncWrite for CountedConnection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.wire).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.wire).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.wire).poll_shutdown(cx)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.wire).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.wire.is_write_vectored()
    }
}
