//! Accepts TCP connections, and tells TLS from plain traffic by the first byte.

use super::PortSecurity;
use crate::access::Connection;
use crate::connections::{self, Connections};
use crate::node_error::NodeError;
use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::os::fd::AsFd as _;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tonic::transport::server::Connected;

/// How long a client has to complete the TLS handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// The first byte of every TLS connection: the record type of a handshake.
const TLS_HANDSHAKE_RECORD_TYPE: u8 = 0x16;

/// A listening TCP port.
pub(crate) struct Port {
    listener: TcpListener,
    address: SocketAddr,
    security: PortSecurity,
    connections: Arc<Connections>,
    /// These count towards the port's connection limit, and are evicted like any other quiet
    /// connection.
    handshakes: JoinSet<Option<AcceptedConnection>>,
}

impl Port {
    pub(super) fn new(
        listener: TcpListener,
        security: PortSecurity,
        connections: Arc<Connections>,
    ) -> Result<Port, NodeError> {
        Ok(Port {
            address: listener.local_addr().map_err(|e| NodeError::other(&e))?,
            listener,
            security,
            connections,
            handshakes: JoinSet::new(),
        })
    }

    pub fn address(&self) -> SocketAddr {
        self.address
    }

    pub(super) fn security(&self) -> PortSecurity {
        self.security.clone()
    }

    /// Returns a second handle to the same socket.
    pub(super) fn try_clone(&self) -> Result<Port, NodeError> {
        let shared = self.listener.as_fd().try_clone_to_owned();
        let listener = shared
            .and_then(|fd| TcpListener::from_std(fd.into()))
            .map_err(|e| NodeError::other(&e))?;
        Port::new(listener, self.security.clone(), self.connections.clone())
    }

    /// Waits for the next connection. Cancel safe.
    pub(super) async fn next(&mut self) -> AcceptedConnection {
        loop {
            let (stream, address) = tokio::select! {
                accepted = axum::serve::Listener::accept(&mut self.listener) => accepted,
                Some(finished) = self.handshakes.join_next() => match finished {
                    Ok(Some(accepted)) => return accepted,
                    Ok(None) | Err(_) => continue,
                },
            };
            // A failure only makes the connection slower.
            let _ = stream.set_nodelay(true);
            let stream = self.connections.admit(stream);
            if self.security.keys.is_none() {
                return AcceptedConnection::plain(stream, address);
            }
            let handshake = negotiate_tls(self.security.clone(), stream, address);
            self.handshakes.spawn(async move {
                let finished = tokio::time::timeout(HANDSHAKE_TIMEOUT, handshake).await;
                let accepted = finished.unwrap_or_else(|elapsed| Err(elapsed.into()));
                accepted
                    .inspect_err(
                        |error| tracing::debug!(%address, %error, "a TLS handshake failed"),
                    )
                    .ok()
            });
        }
    }
}

/// Also accepts a plain connection to a port that requires TLS, so that its requests can be refused
/// with an explanation.
async fn negotiate_tls(
    security: PortSecurity,
    mut stream: connections::Connection,
    address: SocketAddr,
) -> io::Result<AcceptedConnection> {
    let is_tls = stream.peek().await? == TLS_HANDSHAKE_RECORD_TYPE;
    let Some(keys) = security.keys.as_ref().filter(|_| is_tls) else {
        security.plain_connections.fetch_add(1, Ordering::Relaxed);
        return Ok(AcceptedConnection::plain(stream, address));
    };
    let (stream, names) = keys.accept(stream).await?;
    let connection = Connection {
        address: Some(address),
        tls: true,
        certificate_names: names.into(),
        socket_owner: false,
    };
    Ok(AcceptedConnection::new(stream, connection))
}

impl axum::serve::Listener for Port {
    type Io = AcceptedConnection;
    type Addr = ();

    async fn accept(&mut self) -> (AcceptedConnection, ()) {
        (self.next().await, ())
    }

    fn local_addr(&self) -> io::Result<()> {
        Ok(())
    }
}

trait Io: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Io for T {}

/// An established connection, and what is known about its client.
pub(crate) struct AcceptedConnection {
    io: Box<dyn Io>,
    connection: Connection,
}

impl AcceptedConnection {
    pub(super) fn new(
        io: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
        connection: Connection,
    ) -> AcceptedConnection {
        let io = Box::new(io);
        AcceptedConnection { io, connection }
    }

    fn plain(stream: connections::Connection, address: SocketAddr) -> AcceptedConnection {
        let connection = Connection { address: Some(address), ..Connection::default() };
        AcceptedConnection::new(stream, connection)
    }
}

/// tonic adds this to the extensions of every request.
impl Connected for AcceptedConnection {
    type ConnectInfo = Connection;

    fn connect_info(&self) -> Connection {
        self.connection.clone()
    }
}

impl AsyncRead for AcceptedConnection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_read(cx, buf)
    }
}

impl AsyncWrite for AcceptedConnection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.io).poll_write(cx, buf)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.io).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.io.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_shutdown(cx)
    }
}
