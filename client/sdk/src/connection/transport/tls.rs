//! TLS for `https://` addresses. The files are read for each new connection, so they can be renewed
//! in place.

use super::env_var;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{CertificateError, ClientConfig, RootCertStore};
use sojourn_types::internal::ExplainedError;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tonic::codegen::StdError;

static SYSTEM_ROOTS: LazyLock<Arc<RootCertStore>> = LazyLock::new(|| {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    Arc::new(roots)
});

/// The client's PEM files.
#[derive(Clone, Debug, Default)]
pub(crate) struct TlsFiles {
    /// The authorities to trust instead of the system's.
    pub ca: Option<PathBuf>,
    pub cert: Option<PathBuf>,
    pub key: Option<PathBuf>,
}

impl TlsFiles {
    pub fn or_from_environment(&self) -> TlsFiles {
        let or =
            |set: &Option<PathBuf>, name| set.clone().or_else(|| env_var(name).map(PathBuf::from));
        TlsFiles {
            ca: or(&self.ca, "SOJOURN_CA"),
            cert: or(&self.cert, "SOJOURN_CERT"),
            key: self.key.clone().or_else(private_key_file),
        }
    }

    pub fn config(&self) -> Result<ClientConfig, String> {
        #[allow(deprecated, reason = "deny.toml explains why we stay with ring")]
        let crypto = Arc::new(rustls::crypto::ring::default_provider());
        let builder = ClientConfig::builder_with_provider(crypto)
            .with_safe_default_protocol_versions()
            .map_err(|error| error.to_string())?
            .with_root_certificates(self.roots()?);
        let mut config = match (&self.cert, &self.key) {
            (None, None) => builder.with_no_client_auth(),
            (Some(cert), Some(key)) => {
                let chain = read_certificates("client certificate", cert)?;
                let unusable = |error: &dyn std::error::Error| {
                    format!("cannot use the private key {}: {error}", key.display())
                };
                let private = PrivateKeyDer::from_pem_file(key).map_err(|e| unusable(&e))?;
                builder.with_client_auth_cert(chain, private).map_err(|e| unusable(&e))?
            }
            _ => return Err("a client certificate needs both SOJOURN_CERT and SOJOURN_KEY".into()),
        };
        config.alpn_protocols = vec![b"h2".to_vec()];
        Ok(config)
    }

    fn roots(&self) -> Result<Arc<RootCertStore>, String> {
        let Some(ca) = &self.ca else {
            return Ok(SYSTEM_ROOTS.clone());
        };
        let mut roots = RootCertStore::empty();
        for root in read_certificates("CA certificate", ca)? {
            roots.add(root).map_err(|error| {
                format!("cannot use the CA certificate {}: {error}", ca.display())
            })?;
        }
        Ok(Arc::new(roots))
    }

    pub async fn connect(&self, host: &str, port: u16) -> Result<TlsStream<TcpStream>, StdError> {
        let name = ServerName::try_from(host.to_owned())?;
        let stream = TcpStream::connect((host, port)).await?;
        stream.set_nodelay(true)?;
        let connector = TlsConnector::from(Arc::new(self.config().map_err(ExplainedError)?));
        let connected = connector.connect(name, stream).await;
        Ok(connected.map_err(|error| ExplainedError(explain_handshake_error(&error)))?)
    }
}

/// Returns the private key file that the environment names.
///
/// For the program that it runs, `sojourn worker` sets `SOJOURN_KEY` to the call's idempotency key,
/// which is not a file.
pub fn private_key_file() -> Option<PathBuf> {
    let idempotency_key = env_var("SOJOURN_IDEMPOTENCY_KEY");
    env_var("SOJOURN_KEY")
        .filter(|key| Some(key) != idempotency_key.as_ref())
        .or_else(|| env_var("SOJOURN_KEY_FILE"))
        .map(PathBuf::from)
}

fn read_certificates(what: &str, path: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    let found = CertificateDer::pem_file_iter(path)
        .and_then(|all| all.collect::<Result<Vec<_>, _>>())
        .map_err(|error| format!("cannot read the {what} {}: {error}", path.display()))?;
    if found.is_empty() {
        let path = path.display();
        return Err(format!("the {what} {path} contains no PEM certificate"));
    }
    Ok(found)
}

fn explain_handshake_error(error: &io::Error) -> String {
    let cause = error.get_ref();
    let why = match cause.and_then(|cause| cause.downcast_ref::<rustls::Error>()) {
        Some(rustls::Error::InvalidCertificate(
            CertificateError::UnknownIssuer | CertificateError::BadSignature,
        )) => "the server's certificate is not from a trusted authority; set SOJOURN_CA to the CA's certificate".to_owned(),
        Some(rustls::Error::InvalidMessage(_)) => {
            "the server does not use TLS; connect with http://, or set listen.tls on the server".to_owned()
        }
        _ => error.to_string(),
    };
    format!("the TLS handshake failed: {why}")
}
