//! The `[listen]` section: addresses, URLs and TLS.

use super::reading;
use crate::listeners::TrustedProxies;
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;
use std::path::PathBuf;
use url::Url;

/// The maximum of `listen.linger_seconds`.
const MAX_LINGER_SECONDS: u64 = 300;
/// The default of `listen.hsts_seconds`: one year.
const DEFAULT_HSTS_SECONDS: u32 = 365 * 86_400;

/// Where the node listens: loopback unless configured. Port 0 takes a free one, which is printed.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct Listen {
    /// gRPC and gRPC-Web. Default: `127.0.0.1:7410`. Since 0.1.
    #[serde(deserialize_with = "reading::deserialize_address")]
    pub grpc: SocketAddr,
    /// HTTP: health, readiness, metrics. Default: `127.0.0.1:7411`. Since 0.1.
    #[serde(deserialize_with = "reading::deserialize_address")]
    pub http: SocketAddr,
    /// Other nodes. Default: `127.0.0.1:7412`. Since 0.1.
    #[serde(deserialize_with = "reading::deserialize_address")]
    pub peer: SocketAddr,
    /// An HTTP port that serves only signal intake and email links. Default: none. Since 0.2.
    #[serde(default, deserialize_with = "reading::deserialize_optional_address")]
    pub public: Option<SocketAddr>,
    /// The host at which clients and other nodes reach this one. Default: the listening address, or
    /// the host name when listening on all interfaces. Since 0.1.
    pub advertise: Option<String>,
    /// The URL at which the outside world reaches the public port, or the HTTP port if there is
    /// none. It appears in hook URLs and email links. Default: none. Since 0.1.
    pub public_url: Option<String>,
    /// The URL at which users open the console. Default: `public_url`, unless there is a public
    /// port. Since 0.2.
    pub console_url: Option<String>,
    /// The addresses or networks of reverse proxies whose `X-Forwarded-For` header is believed.
    /// Default: none. Since 0.3.
    pub trusted_proxies: Vec<String>,
    /// How long browsers must keep to HTTPS, where they use it (`Strict-Transport-Security`); 0
    /// releases them. Default: one year. Since 0.3.
    pub hsts_seconds: u32,
    /// TLS for the gRPC and HTTP ports. Default: none. Since 0.2.
    pub tls: Option<ClientTls>,
    /// Allows gRPC and HTTP without TLS. Default: false. Since 0.2.
    pub plain: bool,
    /// TLS for the public port. Default: the same as `tls`. Since 0.2.
    pub public_tls: Option<ClientTls>,
    /// Allows the public port to be used without TLS. Default: the same as `plain`. Since 0.2.
    pub public_plain: Option<bool>,
    /// Mutual TLS between nodes. Default: none. Since 0.1.
    pub peer_tls: Option<PeerTls>,
    /// Allows traffic between nodes without TLS. Default: false. Since 0.2.
    pub peer_plain: bool,
    /// How long a stopping node keeps serving after it starts to fail its readiness check.
    /// Default: 0. Since 0.2.
    pub linger_seconds: u64,
}

/// PEM files for a client port. They are reloaded when they change.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct ClientTls {
    /// The node's certificate, followed by any intermediates. Since 0.2.
    pub cert: PathBuf,
    /// Its private key. Since 0.2.
    pub key: PathBuf,
    /// The authorities whose client certificates can identify a service account. Default: none.
    /// Since 0.2.
    pub client_ca: Option<PathBuf>,
}

/// PEM files; they are read again when they change.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct PeerTls {
    /// This node's certificate and any intermediates. It must be valid as both client and server,
    /// and for the advertised host. Since 0.1.
    pub cert: PathBuf,
    /// Its private key. Since 0.1.
    pub key: PathBuf,
    /// The authority whose certificates are trusted. Since 0.1.
    pub ca: PathBuf,
}

impl Default for Listen {
    fn default() -> Self {
        let local = |port| SocketAddr::from(([127, 0, 0, 1], port));
        Listen {
            grpc: local(7410),
            http: local(7411),
            peer: local(7412),
            public: None,
            advertise: None,
            public_url: None,
            console_url: None,
            trusted_proxies: Vec::new(),
            hsts_seconds: DEFAULT_HSTS_SECONDS,
            tls: None,
            plain: false,
            public_tls: None,
            public_plain: None,
            peer_tls: None,
            peer_plain: false,
            linger_seconds: 0,
        }
    }
}

impl Listen {
    /// Returns whether the public port serves TLS.
    pub fn public_has_tls(&self) -> bool {
        self.public_tls.is_some() || self.tls.is_some()
    }

    /// Returns whether the configuration explicitly allows the public port to be used without TLS.
    pub fn public_allows_plain(&self) -> bool {
        self.public_plain.unwrap_or(self.plain)
    }

    /// Returns the console's URL, if the configuration states it.
    pub fn configured_console_url(&self) -> Option<&str> {
        let shared = self.public_url.as_deref().filter(|_| self.public.is_none());
        self.console_url.as_deref().or(shared)
    }

    /// Returns whether browsers also need plain HTTP on the host of `url`, or on this node's own if
    /// there is no URL. `Strict-Transport-Security` would break that, because it covers all of a
    /// host's ports.
    pub(crate) fn shares_host_with_plain_http(&self, url: Option<&str>) -> bool {
        let host = |url: &str| Some(Url::parse(url).ok()?.host_str()?.to_owned());
        let is_configured = self.public_url.iter().chain(&self.console_url).any(|other| {
            other.starts_with("http://") && url.is_none_or(|url| host(url) == host(other))
        });
        let is_direct = self.public.is_some() && self.public_url.is_none();
        is_configured || (url.is_none() && is_direct && !self.public_has_tls())
    }

    /// Explains why the console cannot work at its configured URL, if that has a path.
    pub fn console_prefix_problem(&self) -> Option<String> {
        let given = self.console_url.as_ref()?;
        let url = Url::parse(given).ok()?;
        (!url.path().trim_matches('/').is_empty()).then(|| {
            format!(
                "listen.console_url is {given:?}, but the console cannot be served under a path; give it a host name \
                 or port of its own, such as https://sojourn.example.org"
            )
        })
    }

    pub(super) fn check(&self) -> Result<(), String> {
        let mut ports = vec![("grpc", self.grpc), ("http", self.http), ("peer", self.peer)];
        ports.extend(self.public.map(|address| ("public", address)));
        for (index, (one, a)) in ports.iter().enumerate() {
            for (other, b) in ports.iter().skip(index + 1) {
                let same_host = a.ip() == b.ip()
                    || (a.is_ipv4() == b.is_ipv4()
                        && (a.ip().is_unspecified() || b.ip().is_unspecified()));
                if same_host && a.port() == b.port() && a.port() != 0 {
                    return Err(format!(
                        "listen.{one} and listen.{other} both have port {}: each needs its own",
                        a.port()
                    ));
                }
            }
        }

        for (key, url) in [("public_url", &self.public_url), ("console_url", &self.console_url)] {
            if let Some(url) = url.as_ref().filter(|url| !is_url(url)) {
                return Err(format!(
                    "listen.{key} is {url:?}: expected one such as https://journeys.example.org"
                ));
            }
        }

        TrustedProxies::parse(&self.trusted_proxies)?;
        if self.public.is_none() && self.public_tls.is_some() {
            return Err("listen.public_tls has no effect without listen.public".into());
        }
        if self.linger_seconds > MAX_LINGER_SECONDS {
            return Err(format!(
                "listen.linger_seconds is {}: expected at most {MAX_LINGER_SECONDS}",
                self.linger_seconds
            ));
        }
        Ok(())
    }
}

fn is_url(url: &str) -> bool {
    let host = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://"));
    host.is_some_and(|host| !host.is_empty() && !host.contains(['?', '#', ' ']))
}
