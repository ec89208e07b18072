//! Opens connections to `http://`, `https://` and `unix:` addresses, and adds the client's token to
//! their calls.

pub(crate) mod socket;
mod tls;
mod token;

pub(crate) use tls::TlsFiles;
pub use tls::private_key_file;
pub(crate) use token::TokenSetting;

use hyper_util::rt::TokioIo;
use sojourn_types::internal::{ErrorExt as _, root_cause};
use sojourn_types::{Code, Error};
use std::ffi::OsString;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use token::Token;
use tokio::io::{AsyncRead, AsyncWrite};
use tonic::codegen::{BoxFuture, StdError};
use tonic::service::Interceptor;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::{Endpoint, Uri};
use tonic::{Request, Status};

/// An active but silent connection is pinged this often, which is the most that servers and proxies
/// allow by default (gRFC A8). [`crate::connection::presence`] notices sooner while a response is
/// outstanding.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(310);
/// How long the response to a ping may take.
const KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(20);

/// A connection whose calls carry the client's token.
#[doc(hidden)]
pub type Channel = InterceptedService<tonic::transport::Channel, Authorizer>;

/// Adds the token to a call, or fails the call if that would expose the token.
#[derive(Clone)]
#[doc(hidden)]
pub struct Authorizer {
    token: Option<Arc<Token>>,
    is_private: bool,
}

impl Interceptor for Authorizer {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        if let Some(token) = &self.token {
            if !self.is_private {
                let text = "the token was not sent, because the connection is not encrypted";
                return Err(Status::permission_denied(text));
            }
            let metadata = request.metadata_mut();
            metadata.insert("authorization", token.header());
        }
        Ok(request)
    }
}

/// A parsed server address.
pub(crate) enum Target {
    Plain(Uri),
    Tls(Uri),
    Socket(PathBuf),
}

impl Target {
    pub fn parse(server: &str) -> Result<Target, Error> {
        let bad = |why: &str| {
            let text = format!(
                "invalid server address {server:?}: {why}; expected an address such as http://127.0.0.1:7410, \
                 https://sojourn.example.org:7410 or unix:/var/lib/sojourn/admin.sock"
            );
            Error::new(Code::Invalid, text)
        };
        if let Some(path) = server.strip_prefix("unix:") {
            return match path.strip_prefix("//").unwrap_or(path) {
                "" => Err(bad("it has no path")),
                path => Ok(Target::Socket(path.into())),
            };
        }
        let uri = server.parse::<Uri>().map_err(|e| bad(&root_cause(&e)))?;
        match uri.scheme_str() {
            Some("http") => Ok(Target::Plain(uri)),
            Some("https") => Ok(Target::Tls(uri)),
            Some(_) => Err(bad("its scheme is not supported")),
            None => Err(bad("it has no scheme")),
        }
    }

    /// Whether the traffic is encrypted or stays on this machine.
    fn is_private(&self) -> bool {
        let Target::Plain(uri) = self else {
            return true;
        };
        let is_local = |ip: IpAddr| ip.to_canonical().is_loopback() || ip.is_unspecified();
        host(uri).eq_ignore_ascii_case("localhost") || host(uri).parse().is_ok_and(is_local)
    }
}

fn host(uri: &Uri) -> &str {
    uri.host().unwrap_or_default().trim_matches(['[', ']'])
}

/// Returns an environment variable. An empty one counts as unset.
fn env_var(name: &str) -> Option<OsString> {
    std::env::var_os(name).filter(|value| !value.is_empty())
}

/// How the client reaches the nodes that the topology names.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum ConnectionMode {
    /// With TLS if the topology asks for it.
    #[default]
    AsAdvertised,
    /// Only with TLS, because the caller asked for `https://`.
    Tls,
    /// Only through the node behind the admin socket, which forwards every request. The socket is
    /// what authenticates the caller, so direct connections to other nodes are not used.
    Socket,
}

/// A client's credentials and TLS settings. The default has neither.
#[derive(Clone, Default)]
#[doc(hidden)]
pub struct Transport {
    token: Option<Arc<Token>>,
    tls: Arc<TlsFiles>,
    allows_plain: bool,
    pub(crate) reach: ConnectionMode,
}

impl Transport {
    /// Completes the settings from the environment, and checks that they can be used with these
    /// servers.
    pub(crate) fn new(
        servers: &[String],
        token: &TokenSetting,
        tls: &TlsFiles,
    ) -> Result<Transport, Error> {
        let targets = servers
            .iter()
            .map(|server| Target::parse(server))
            .collect::<Result<Vec<Target>, Error>>()?;

        let reach = if targets.iter().any(|t| matches!(t, Target::Socket(_))) {
            ConnectionMode::Socket
        } else if targets.iter().any(|t| matches!(t, Target::Tls(_))) {
            ConnectionMode::Tls
        } else {
            ConnectionMode::AsAdvertised
        };
        if reach == ConnectionMode::Socket && servers.len() > 1 {
            let text = "a unix: address cannot be combined with other servers";
            return Err(Error::new(Code::Invalid, text));
        }

        let token = match token {
            // The socket must keep working when the token in the environment has expired.
            TokenSetting::Discover if reach == ConnectionMode::Socket => None,
            setting => Token::resolve(setting, &servers.join(","))?,
        };
        let transport = Transport {
            token: token.map(Arc::new),
            tls: Arc::new(tls.or_from_environment()),
            allows_plain: env_var("SOJOURN_ALLOW_PLAIN").is_some_and(|value| value == "1"),
            reach,
        };

        if reach == ConnectionMode::Tls {
            transport.tls.config().map_err(|why| Error::new(Code::Invalid, why))?;
        }
        if transport.token.is_some() {
            transport.require_private(servers)?;
        }

        Ok(transport)
    }

    /// Fails if credentials would travel unencrypted to any of these servers.
    pub(crate) fn require_private(&self, servers: &[impl AsRef<str>]) -> Result<(), Error> {
        for server in servers.iter().map(AsRef::as_ref) {
            if !self.allows_plain && !Target::parse(server)?.is_private() {
                let text = format!(
                    "refusing to send credentials to {server}, because the connection is not encrypted; use https://, \
                     or set SOJOURN_ALLOW_PLAIN=1 if you trust the network"
                );
                return Err(Error::new(Code::Invalid, text));
            }
        }
        Ok(())
    }

    /// Returns whether a call that failed with this error may succeed with the token file's next
    /// token.
    pub(crate) fn may_recover(&self, error: &Error) -> bool {
        error.is_unauthenticated()
            && self.token.as_ref().is_some_and(|token| token.retry_after_rejection())
    }

    /// Adds the source of a rejected token to the error.
    pub(crate) fn explain(&self, error: Error) -> Error {
        match self.token.as_ref().and_then(|token| token.source()) {
            Some(source) if error.is_unauthenticated() => {
                let text = format!("{} (the token came from {source})", error.message());
                error.with_message(text)
            }
            _ => error,
        }
    }

    /// Opens a new connection.
    ///
    /// # Errors
    /// The reason that it failed.
    pub async fn connect(&self, server: &str, within: Duration) -> Result<Channel, String> {
        let target = Target::parse(server).map_err(|e| e.to_string())?;
        let endpoint = endpoint(&target, within);
        let connected = match self.connector(&target) {
            None => endpoint.connect().await,
            Some(connector) => endpoint.connect_with_connector(connector).await,
        };
        let channel = connected.map_err(|e| root_cause(&e))?;
        Ok(self.add_authorizer(channel, &target))
    }

    /// Returns a connection that opens on its first use, and again after it breaks.
    pub(crate) fn connect_lazy(&self, server: &str, within: Duration) -> Channel {
        // Parsing cannot fail, because all addresses have been validated. The fallback only avoids
        // a panic.
        let target = Target::parse(server).unwrap_or_else(|_| Target::Socket(PathBuf::new()));
        let endpoint = endpoint(&target, within);
        let channel = match self.connector(&target) {
            None => endpoint.connect_lazy(),
            Some(connector) => endpoint.connect_with_connector_lazy(connector),
        };
        self.add_authorizer(channel, &target)
    }

    fn add_authorizer(&self, channel: tonic::transport::Channel, target: &Target) -> Channel {
        let authorizer = Authorizer {
            token: self.token.clone(),
            is_private: self.allows_plain || target.is_private(),
        };
        InterceptedService::new(channel, authorizer)
    }

    /// Returns `None` where tonic's own connector will do.
    fn connector(&self, target: &Target) -> Option<Connector> {
        match target {
            Target::Plain(_) => None,
            Target::Tls(uri) => Some(Connector::Tls(uri.clone(), self.tls.clone())),
            Target::Socket(path) => Some(Connector::Socket(path.clone())),
        }
    }
}

fn endpoint(target: &Target, connect_within: Duration) -> Endpoint {
    // Our connectors ignore this address. With `https`, tonic would attempt a handshake of its own.
    let custom = || Endpoint::from_static("http://localhost");
    let endpoint = match target {
        Target::Plain(uri) => Endpoint::from(uri.clone()),
        Target::Tls(uri) => custom().origin(uri.clone()),
        Target::Socket(_) => custom(),
    };
    endpoint
        .connect_timeout(connect_within)
        .tcp_nodelay(true)
        .initial_stream_window_size(4 << 20)
        .initial_connection_window_size(8 << 20)
        .http2_keep_alive_interval(KEEP_ALIVE_INTERVAL)
        .keep_alive_timeout(KEEP_ALIVE_TIMEOUT)
}

trait Io: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Io for T {}

#[derive(Clone)]
enum Connector {
    Tls(Uri, Arc<TlsFiles>),
    Socket(PathBuf),
}

impl Connector {
    async fn open(self) -> Result<TokioIo<Box<dyn Io>>, StdError> {
        let io: Box<dyn Io> = match self {
            Connector::Tls(uri, files) => {
                let port = uri.port_u16().unwrap_or(443);
                Box::new(files.connect(host(&uri), port).await?)
            }
            Connector::Socket(path) => Box::new(socket::connect(&path).await?),
        };
        Ok(TokioIo::new(io))
    }
}

impl tower::Service<Uri> for Connector {
    type Response = TokioIo<Box<dyn Io>>;
    type Error = StdError;
    type Future = BoxFuture<Self::Response, StdError>;

    fn poll_ready(
        &mut self,
        _: &mut std::task::Context<'_>,
    ) -> std::task::Poll<Result<(), StdError>> {
        std::task::Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Uri) -> Self::Future {
        Box::pin(self.clone().open())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_tls_and_local_addresses_count_as_private() {
        let cases = [
            ("http://127.0.0.1:7410", true),
            ("http://127.8.9.1:7410", true),
            ("http://[::1]:7410", true),
            ("http://LOCALHOST:7410", true),
            ("https://crm.example:7410", true),
            ("unix:/var/lib/sojourn/admin.sock", true),
            ("http://crm.example:7410", false),
            ("http://10.0.0.1:7410", false),
            ("http://localhost.example:7410", false),
            ("http://127.0.0.1.example:7410", false),
            ("http://localhost@crm.example:7410", false),
        ];
        for (server, is_private) in cases {
            let target = Target::parse(server).expect("a valid address");
            assert_eq!(target.is_private(), is_private, "{server}");
        }
    }

    #[test]
    fn a_token_is_not_added_to_an_unencrypted_call() {
        let setting = TokenSetting::Value("sjs_secret".into());
        let token = Token::resolve(&setting, "").expect("a valid token").map(Arc::new);
        let call = |is_private| {
            let token = token.clone();
            Authorizer { token, is_private }.call(Request::new(()))
        };
        let sent = call(true).expect("it is allowed");
        let header = sent.metadata().get("authorization").expect("a header");
        assert_eq!(header, "Bearer sjs_secret");
        let refusal = call(false).expect_err("it is refused");
        assert_eq!(refusal.code(), tonic::Code::PermissionDenied);
    }
}
