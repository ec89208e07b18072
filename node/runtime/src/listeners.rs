//! The ports that clients connect to: gRPC, HTTP, the optional public port and the admin socket.

mod admin_socket;
mod port;
mod proxies;
pub mod rules;
mod serve;
mod tls;

pub(crate) use admin_socket::{ADMIN_SOCKET, AdminSocket};
pub(crate) use port::Port;
pub use proxies::{TrustedProxies, is_from_untrusted_proxy};
pub(crate) use serve::{GrpcPorts, serve_http};

use crate::config::{ClientTls, Config, Listen};
use crate::connections::Connections;
use crate::node_error::NodeError;
use axum::http::HeaderValue;
use port::AcceptedConnection;
use sojourn_cluster::transport::pem::TlsFigures;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tls::ServerKeys;
use tokio::net::TcpListener;

/// How one port treats its connections.
#[derive(Clone)]
struct PortSecurity {
    keys: Option<ServerKeys>,
    allows_plain: bool,
    plain_connections: Arc<AtomicU64>,
    proxies: TrustedProxies,
    /// The `Strict-Transport-Security` header of the port's HTTP responses.
    hsts: Option<HeaderValue>,
}

impl PortSecurity {
    fn new(keys: Option<ServerKeys>, allows_plain: bool, proxies: &TrustedProxies) -> PortSecurity {
        PortSecurity {
            keys,
            allows_plain,
            plain_connections: Arc::default(),
            proxies: proxies.clone(),
            hsts: None,
        }
    }

    /// Tells browsers to keep to HTTPS if that is how they reach this port, directly or at `url`.
    fn with_hsts(mut self, listen: &Listen, url: Option<&str>) -> PortSecurity {
        let is_https = url.map_or(self.requires_tls(), |url| url.starts_with("https://"));
        if is_https && !url.is_some_and(is_localhost) && !listen.shares_host_with_plain_http(url) {
            let value = format!("max-age={}", listen.hsts_seconds);
            self.hsts = HeaderValue::try_from(value).ok();
        }
        self
    }

    fn requires_tls(&self) -> bool {
        self.keys.is_some() && !self.allows_plain
    }
}

/// Whether a URL or a `Host` header names localhost, which developers need plain HTTP on.
fn is_localhost(url: &str) -> bool {
    let host = url.trim_start_matches("https://").split([':', '/']).next();
    host.is_some_and(|host| host.eq_ignore_ascii_case("localhost"))
}

/// The certificates and counters of a node's client ports.
pub struct Listeners {
    grpc: PortSecurity,
    http: PortSecurity,
    public: Option<PortSecurity>,
    /// Each set of files once, although ports may share one.
    keys: Vec<ServerKeys>,
    is_exposed: bool,
    allows_open_access: bool,
    obstacles: Vec<String>,
}

impl Listeners {
    /// Loads the certificates.
    ///
    /// # Errors
    /// [`NodeError::Usage`] if a file cannot be used.
    pub fn load(config: &Config) -> Result<Listeners, NodeError> {
        let listen = &config.listen;
        let peer_ca = listen.peer_tls.as_ref().map(|tls| tls.ca.clone());
        let open = |key: &str, files: &Option<ClientTls>| {
            let files = files.clone();
            files
                .map(|files| ServerKeys::open(files, peer_ca.clone()))
                .transpose()
                .map_err(|why| NodeError::Usage(format!("listen.{key}: {why}")))
        };
        let keys = open("tls", &listen.tls)?;
        let public_keys = open("public_tls", &listen.public_tls)?;

        let proxies = TrustedProxies::parse(&listen.trusted_proxies).map_err(NodeError::Usage)?;
        let public = listen.public.map(|_| {
            let keys = public_keys.clone().or_else(|| keys.clone());
            PortSecurity::new(keys, listen.public_allows_plain(), &proxies)
                .with_hsts(listen, listen.public_url.as_deref())
        });

        Ok(Listeners {
            grpc: PortSecurity::new(keys.clone(), listen.plain, &proxies),
            http: PortSecurity::new(keys.clone(), listen.plain, &proxies)
                .with_hsts(listen, listen.configured_console_url()),
            public,
            keys: keys.into_iter().chain(public_keys).collect(),
            is_exposed: rules::exposed_address(listen).is_some(),
            allows_open_access: config.allows_open_access(),
            obstacles: rules::security_problems(config),
        })
    }

    /// Returns whether gRPC clients must use TLS.
    pub fn requires_tls(&self) -> bool {
        self.grpc.requires_tls()
    }

    /// Returns whether the API listens beyond loopback.
    pub fn is_exposed(&self) -> bool {
        self.is_exposed
    }

    /// Returns whether this node may serve a cluster that requires no credentials.
    pub fn allows_open_access(&self) -> bool {
        self.allows_open_access
    }

    /// Lists what would keep this node from starting in a guarded cluster.
    pub fn security_problems(&self) -> &[String] {
        &self.obstacles
    }

    /// Returns the DNS names in the node's certificates.
    pub fn certificate_names(&self) -> Vec<String> {
        self.keys.iter().flat_map(ServerKeys::names).filter(|name| !name.contains(':')).collect()
    }

    /// Combines the state of these certificates with that of the peer port. Returns `None` if no
    /// port uses TLS.
    pub fn tls_stats(&self, peer: Option<TlsFigures>) -> Option<TlsFigures> {
        let all = self.keys.iter().map(ServerKeys::stats).chain(peer);
        all.reduce(|one, other| TlsFigures {
            reloads: one.reloads + other.reloads,
            refused: one.refused.or(other.refused),
            expires: one.expires.into_iter().chain(other.expires).min(),
            ca_expires: one.ca_expires.into_iter().chain(other.ca_expires).min(),
        })
    }

    /// Returns the number of unencrypted connections to each port that serves TLS.
    pub fn plain_connections(&self) -> Vec<(&'static str, u64)> {
        let ports = [
            ("grpc", Some(&self.grpc)),
            ("http", Some(&self.http)),
            ("public", self.public.as_ref()),
        ];
        let count = |(name, security): (&'static str, Option<&PortSecurity>)| {
            let security = security.filter(|security| security.keys.is_some())?;
            Some((name, security.plain_connections.load(Ordering::Relaxed)))
        };
        ports.into_iter().filter_map(count).collect()
    }
}

/// A node's bound ports, before anything serves them.
pub(crate) struct Ports {
    pub grpc: Port,
    pub http: Port,
    pub public: Option<Port>,
    pub peer: TcpListener,
}

impl Ports {
    pub async fn bind(config: &Config, listeners: &Listeners) -> Result<Ports, NodeError> {
        let listen = &config.listen;
        let grpc = bind(listen.grpc, "listen").await?;
        let grpc = Port::new(grpc, listeners.grpc.clone(), Connections::for_grpc())?;
        let http = bind(listen.http, "http").await?;
        let peer = bind(listen.peer, "peer").await?;
        let has_public = listen.public.is_some();
        let connections = Connections::for_http(has_public);
        let http = Port::new(http, listeners.http.clone(), connections)?;
        let mut public = None;
        if let Some((address, security)) = listen.public.zip(listeners.public.clone()) {
            let listener = TcpListener::bind(address).await.map_err(|why| {
                NodeError::Other(format!(
                    "cannot listen on {address}: {why}; choose another address for listen.public"
                ))
            })?;
            public = Some(Port::new(listener, security, Connections::for_http(true))?);
        }
        Ok(Ports { grpc, http, public, peer })
    }
}

async fn bind(address: SocketAddr, what: &'static str) -> Result<TcpListener, NodeError> {
    TcpListener::bind(address).await.map_err(|why| NodeError::Listen { address, what, why })
}
