//! Mutual TLS between nodes, with a single certificate authority.
//!
//! The files are reloaded periodically, so certificates can be renewed without a restart.
//! Certificates are not tied to node IDs: any certificate from the authority is accepted.

pub use super::pem::TlsFigures;

use super::pem::{self, Reader, Reloading};
use crate::error::OpenError;
use rustls::pki_types::{ServerName, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::{CertificateError, ClientConfig, ServerConfig};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, TlsConnector, TlsStream};

/// The PEM files for TLS. They are checked every 5 s and after a failed handshake. Changes apply to
/// new connections, and invalid files are logged and ignored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerTls {
    /// This node's certificate and any intermediates. It must allow both client and server
    /// authentication, and be valid for the host in this node's address.
    pub cert: PathBuf,
    /// Its private key.
    pub key: PathBuf,
    /// The certificates of one or more trusted authorities.
    pub ca: PathBuf,
}

struct TlsConfigs {
    server: Arc<ServerConfig>,
    client: Arc<ClientConfig>,
}

/// The most recent valid TLS configuration.
pub(super) struct TlsKeys {
    files: PeerTls,
    loaded: Arc<Reloading<TlsConfigs>>,
}

impl std::fmt::Debug for TlsKeys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Keys").field("files", &self.files).finish_non_exhaustive()
    }
}

impl TlsKeys {
    /// Loads the files, and checks them for changes as long as the result is held.
    pub(super) fn open(files: &PeerTls) -> Result<Arc<TlsKeys>, OpenError> {
        let watched = files.clone();
        let loaded = Reloading::open(move |reader| load(reader, &watched))
            .map_err(|why| OpenError::Config { name: "tls".to_owned(), why })?;
        let files = files.clone();
        Ok(Arc::new(TlsKeys { files, loaded }))
    }

    pub(super) fn metrics(&self) -> TlsFigures {
        self.loaded.figures()
    }

    /// Performs the server side of the handshake.
    pub(super) async fn accept(&self, stream: TcpStream) -> Result<TlsStream<TcpStream>, String> {
        let acceptor = TlsAcceptor::from(self.loaded.get().server.clone());
        let accepted = acceptor.accept(stream).await;
        accepted.map(TlsStream::from).map_err(|e| {
            self.loaded.nudge();
            describe_handshake_error(&e, &self.files)
        })
    }

    /// Performs the client side of the handshake with `host`.
    pub(super) async fn connect<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        host: &str,
        stream: S,
    ) -> io::Result<TlsStream<S>> {
        let name = ServerName::try_from(host.trim_matches(['[', ']']).to_owned())
            .map_err(|e| io::Error::new(io::ErrorKind::InvalidInput, e))?;
        let connector = TlsConnector::from(self.loaded.get().client.clone());
        let connected = connector.connect(name, stream).await;
        connected.map(TlsStream::from).map_err(|e| self.explain(&e))
    }

    /// Rewords a TLS error for the operator, and triggers a check for new certificates.
    pub(super) fn explain(&self, error: &io::Error) -> io::Error {
        self.loaded.nudge();
        io::Error::new(error.kind(), describe_handshake_error(error, &self.files))
    }
}

/// Describes a failed handshake for the operator.
fn describe_handshake_error(error: &io::Error, files: &PeerTls) -> String {
    let inner = error.get_ref().and_then(|e| e.downcast_ref::<rustls::Error>());
    match inner {
        Some(rustls::Error::InvalidMessage(_)) => {
            "the other side does not use TLS, but this node does".to_owned()
        }
        Some(rustls::Error::NoCertificatesPresented) => {
            "the other side presented no certificate, and one is required".to_owned()
        }
        Some(rustls::Error::InvalidCertificate(CertificateError::ExpiredContext {
            not_after,
            ..
        })) => {
            format!("the other side's certificate expired on {}", format_date(*not_after))
        }
        Some(rustls::Error::InvalidCertificate(CertificateError::NotValidYetContext {
            not_before,
            ..
        })) => {
            format!("the other side's certificate is not valid before {}", format_date(*not_before))
        }
        Some(rustls::Error::InvalidCertificate(why)) => format!(
            "the other side's certificate is not accepted: {why:?} (the trusted authorities are in {})",
            files.ca.display()
        ),
        Some(rustls::Error::AlertReceived(why)) => {
            format!("the other side rejected this node's certificate or TLS settings: {why:?}")
        }
        Some(other) => format!("the TLS handshake failed: {other}"),
        None if error.kind() == io::ErrorKind::UnexpectedEof => {
            "the connection closed during the handshake; the other side may not be using TLS"
                .to_owned()
        }
        None => error.to_string(),
    }
}

fn load(reader: &mut Reader, files: &PeerTls) -> Result<TlsConfigs, String> {
    let (chain, key) = reader.identity(&files.cert, &files.key)?;
    let roots = pem::roots(reader.authorities(&files.ca, &chain)?, &files.ca)?;
    let unusable = |e: rustls::Error| {
        format!(
            "the certificate {} cannot be used with the private key {}: {e}",
            files.cert.display(),
            files.key.display()
        )
    };

    #[allow(deprecated, reason = "deny.toml explains why we stay with ring")]
    let crypto = Arc::new(rustls::crypto::ring::default_provider());
    // Both sides are Sojourn, so nothing older is needed.
    let versions = &[&rustls::version::TLS13];

    let verifier = WebPkiClientVerifier::builder_with_provider(roots.clone(), crypto.clone())
        .build()
        .map_err(|e| format!("the CA certificate {} cannot be used: {e}", files.ca.display()))?;
    let mut server = ServerConfig::builder_with_provider(crypto.clone())
        .with_protocol_versions(versions)
        .map_err(unusable)?
        .with_client_cert_verifier(verifier)
        .with_single_cert(chain.clone(), key.clone_key())
        .map_err(unusable)?;

    let mut client = ClientConfig::builder_with_provider(crypto)
        .with_protocol_versions(versions)
        .map_err(unusable)?
        .with_root_certificates(roots)
        .with_client_auth_cert(chain, key)
        .map_err(unusable)?;

    server.alpn_protocols = vec![b"h2".to_vec()];
    client.alpn_protocols = vec![b"h2".to_vec()];
    Ok(TlsConfigs { server: Arc::new(server), client: Arc::new(client) })
}

fn format_date(time: UnixTime) -> String {
    let time = jiff::Timestamp::from_second(time.as_secs().cast_signed());
    time.unwrap_or(jiff::Timestamp::MAX).strftime("%Y-%m-%d, %H:%M UTC").to_string()
}
