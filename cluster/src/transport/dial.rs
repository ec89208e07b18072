//! Opens connections to other nodes' peer ports.
//!
//! It does not need this node's ID, so a node that has not joined yet can use it.

use super::peers::PeerConfig;
use super::probe::{ProbedConnection, probe};
use super::tls::TlsKeys;
use super::tunnel::{self, Route};
use super::wire::Wire;
use crate::error::OpenError;
use futures::future::BoxFuture;
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpStream;
use tonic::Status;
use tonic::transport::{Channel, Endpoint, Uri};

/// An invalid peer address.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{address:?} is not a valid address, expected host:port: {why}")]
pub struct AddressError {
    pub address: String,
    pub why: String,
}

/// Connects to peer ports. Clones share their certificates and routes.
#[derive(Debug, Clone)]
pub struct Dialer {
    connect_within: Duration,
    keep_alive: Duration,
    keys: Option<Arc<TlsKeys>>,
    allows_plain: bool,
    /// The detours in use, by destination address.
    routes: Arc<Mutex<BTreeMap<String, Route>>>,
}

impl Dialer {
    /// Creates a dialer, ignoring the node and cluster IDs in `cfg`. With TLS, this needs a tokio
    /// runtime and fails if the certificates are unusable.
    pub fn new(cfg: &PeerConfig) -> Result<Dialer, OpenError> {
        let keys = cfg.tls.as_ref().map(TlsKeys::open).transpose()?;
        Ok(Dialer {
            routes: Arc::default(),
            keys,
            allows_plain: cfg.allows_plain,
            connect_within: cfg.connect_within,
            keep_alive: cfg.keep_alive,
        })
    }

    pub(super) fn keys(&self) -> Option<&Arc<TlsKeys>> {
        self.keys.as_ref()
    }

    /// Returns a channel to `address` (host:port) that connects lazily and reconnects
    /// automatically. Must be called within a tokio runtime.
    pub fn channel_to(&self, address: &str) -> Result<Channel, AddressError> {
        let endpoint = self.endpoint(address)?;
        Ok(endpoint.connect_with_connector_lazy(tower::service_fn(self.connector(address))))
    }

    /// Connects immediately. The error includes its chain of causes.
    pub(super) async fn connect(&self, address: &str) -> Result<Channel, String> {
        let endpoint = self.endpoint(address).map_err(|e| e.to_string())?;
        let opening = tower::service_fn(self.connector(address));
        endpoint
            .connect_with_connector(opening)
            .await
            .map_err(|e| format!("connecting to {address} failed: {}", describe_error_chain(&e)))
    }

    /// Makes new connections to `address` go through the relay in `route`, or directly if it is
    /// `None`.
    pub(super) fn set_route(&self, address: &str, route: Option<Route>) {
        let mut routes = self.routes.lock();
        match route {
            Some(route) => routes.insert(address.to_owned(), route),
            None => routes.remove(address),
        };
    }

    pub(super) fn has_route(&self, address: &str) -> bool {
        self.routes.lock().contains_key(address)
    }

    /// Whether a peer port responds at `address`, directly or along a route.
    pub(super) async fn can_connect(&self, address: &str, route: Option<&Route>) -> bool {
        let Ok(endpoint) = self.endpoint(address) else {
            return false;
        };
        self.clone().open(endpoint.uri().clone(), route.cloned()).await.is_ok()
    }

    /// Returns a channel's connector. Each time it connects, it uses the current keys and route.
    fn connector(&self, address: &str) -> impl Fn(Uri) -> ConnectFuture + Clone + Send + use<> {
        let dialer = self.clone();
        let address = address.to_owned();
        move |uri: Uri| {
            let route = dialer.routes.lock().get(&address).cloned();
            dialer.clone().open(uri, route)
        }
    }

    fn open(self, uri: Uri, route: Option<Route>) -> ConnectFuture {
        let within = self.connect_within;
        let opened = tokio::time::timeout(within, async move {
            let falls_back = self.allows_plain && self.keys.is_some();
            match self.try_connect(self.keys.as_deref(), &uri, route.clone()).await {
                // Don't fall back to plaintext: a refused connection says nothing about whether the
                // peer uses TLS.
                Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => Err(error),
                // Retry in plaintext. If that fails too, report the TLS error, which is more
                // informative.
                Err(error) if falls_back => {
                    self.try_connect(None, &uri, route).await.map_err(|_| error)
                }
                opened => opened,
            }
        });
        Box::pin(async move {
            opened.await.unwrap_or_else(|_| {
                let late = format!("it sent no greeting within {} ms", within.as_millis());
                Err(io::Error::new(io::ErrorKind::TimedOut, late))
            })
        })
    }

    async fn try_connect(
        &self,
        keys: Option<&TlsKeys>,
        uri: &Uri,
        route: Option<Route>,
    ) -> io::Result<TokioIo<ProbedConnection>> {
        let host = uri.host().unwrap_or_default();
        let port = uri.port_u16().unwrap_or(0);

        let wire = if let Some(route) = route {
            let direct = Dialer { routes: Arc::default(), ..self.clone() };
            Wire::Layered(Box::new(tunnel::open(direct, route).await?))
        } else {
            let stream = TcpStream::connect((host.trim_matches(['[', ']']), port)).await?;
            stream.set_nodelay(true)?;
            Wire::Plain(stream)
        };

        let probed = match keys {
            None => probe(wire).await?,
            Some(keys) => {
                let stream = keys.connect(host, wire).await?;
                let probed = probe(Wire::Layered(Box::new(stream))).await;
                // With TLS 1.3, the other side's objections to this node's certificate arrive only
                // now.
                probed.map_err(|e| keys.explain(&e))?
            }
        };
        Ok(TokioIo::new(probed))
    }

    fn endpoint(&self, address: &str) -> Result<Endpoint, AddressError> {
        let none = |why: String| AddressError { address: address.to_owned(), why };
        let endpoint =
            Endpoint::from_shared(format!("http://{address}")).map_err(|e| none(e.to_string()))?;
        let uri = endpoint.uri();
        if uri.port_u16().is_none() {
            return Err(none("it has no port".to_owned()));
        }
        if uri.path() != "/" || uri.query().is_some() {
            return Err(none("unexpected text follows the port".to_owned()));
        }
        Ok(endpoint
            .tcp_nodelay(true)
            .http2_keep_alive_interval(self.keep_alive)
            .keep_alive_timeout(self.keep_alive)
            .keep_alive_while_idle(true)
            .initial_stream_window_size(4 << 20)
            .initial_connection_window_size(16 << 20))
    }
}

type ConnectFuture = BoxFuture<'static, io::Result<TokioIo<ProbedConnection>>>;

/// Formats a gRPC status with its causes.
pub(super) fn describe_status(status: &Status) -> String {
    match std::error::Error::source(status) {
        None => status.message().to_owned(),
        Some(cause) => format!("{}: {}", status.message(), describe_error_chain(cause)),
    }
}

/// Formats an error with its causes, because tonic's own message is just "transport error".
pub fn describe_error_chain(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(inner) = cause {
        let more = inner.to_string();
        // Some errors already include their cause.
        if !text.ends_with(&more) {
            text = format!("{text}: {more}");
        }
        cause = inner.source();
    }
    text
}
