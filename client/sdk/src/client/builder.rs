//! The client builder, which sets the servers, workspace, deadline and credentials.

use super::{Client, DEADLINE, DEADLINE_MAX};
use crate::connection::nodes::Nodes;
use crate::connection::topology;
use crate::connection::transport::{ConnectionMode, TlsFiles, TokenSetting, Transport};
use crate::signals::sender::{
    self,
    signal_queue::{LinkError, MAX_QUEUED_BYTES},
};
use sojourn_types::{Code, Error};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Semaphore, mpsc, watch};

/// The capacity of the channel that passes signals to the sender.
const SUBMIT_CHANNEL_CAPACITY: usize = 1_024;

/// Builds a client with custom settings.
///
/// Unless you set a token, the client uses the first of `SOJOURN_TOKEN`, `SOJOURN_TOKEN_FILE` and
/// the token that `sojourn login` saved for the server. It refuses to send a token to another
/// machine without TLS, unless `SOJOURN_ALLOW_PLAIN` is 1.
///
/// ```no_run
/// # async fn example() -> Result<(), sojourn_sdk::Error> {
/// use sojourn_sdk::Client;
/// use std::time::Duration;
/// let client = Client::builder("http://127.0.0.1:7410,http://127.0.0.1:7420")
///     .workspace("acme")
///     .deadline(Duration::from_secs(2))
///     .connect()
///     .await?;
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct Builder {
    server: String,
    workspace: String,
    deadline: Duration,
    token: TokenSetting,
    tls: TlsFiles,
}

impl Builder {
    pub(super) fn new(server: String) -> Builder {
        Builder {
            server,
            workspace: "default".to_owned(),
            deadline: DEADLINE,
            token: TokenSetting::default(),
            tls: TlsFiles::default(),
        }
    }

    /// Sets the workspace. The default is `default`.
    pub fn workspace(mut self, workspace: impl Into<String>) -> Builder {
        self.workspace = workspace.into();
        self
    }

    /// Sets the deadline for each call. The default is [`DEADLINE`] and the maximum is
    /// [`DEADLINE_MAX`].
    pub fn deadline(mut self, deadline: Duration) -> Builder {
        self.deadline = deadline;
        self
    }

    /// Authenticates with this token.
    pub fn token(mut self, token: impl Into<String>) -> Builder {
        self.token = TokenSetting::Value(token.into());
        self
    }

    /// Authenticates with the token in this file. The client notices when the file changes, so you
    /// can rotate the token without a restart or a failed call.
    pub fn token_file(mut self, path: impl Into<PathBuf>) -> Builder {
        self.token = TokenSetting::File(path.into());
        self
    }

    /// Sends no token, even if the environment or the credentials file has one.
    pub fn no_token(mut self) -> Builder {
        self.token = TokenSetting::Anonymous;
        self
    }

    /// Trusts only the certificate authorities in this PEM file. The default is `SOJOURN_CA`, or
    /// else the system's.
    pub fn ca_file(mut self, path: impl Into<PathBuf>) -> Builder {
        self.tls.ca = Some(path.into());
        self
    }

    /// Presents the certificate and private key in these PEM files. The default is `SOJOURN_CERT`
    /// and `SOJOURN_KEY`.
    pub fn client_certificate(
        mut self,
        cert: impl Into<PathBuf>,
        key: impl Into<PathBuf>,
    ) -> Builder {
        self.tls.cert = Some(cert.into());
        self.tls.key = Some(key.into());
        self
    }

    /// Connects immediately, to the first server that responds.
    ///
    /// # Errors
    /// [`Code::Invalid`] if an address, the deadline or the credentials cannot be used, or
    /// [`Code::Unreachable`] if no server responds.
    pub async fn connect(self) -> Result<Client, Error> {
        let (nodes, views) = self.build_nodes()?;
        if let Err(failed) = nodes.connect(self.deadline).await {
            let each: Vec<String> =
                failed.iter().map(|(seed, why)| format!("{seed}: {why}")).collect();
            // TLS and socket errors come with advice of their own.
            let text = match nodes.transport().reach {
                ConnectionMode::AsAdvertised => format!(
                    "no server answers at {}; start one with `sojourn dev`, or name another with --server or SOJOURN_SERVER",
                    each.join("; nor at ")
                ),
                ConnectionMode::Tls | ConnectionMode::Socket => {
                    format!("cannot connect to {}", each.join("; nor to "))
                }
            };
            return Err(Error::new(Code::Unreachable, text));
        }
        Ok(self.start_client(nodes, views))
    }

    /// Creates a client that connects on its first call. Each call waits for a server until its
    /// deadline. This must be called inside a tokio runtime.
    ///
    /// # Errors
    /// [`Code::Invalid`] if an address, the deadline or the credentials cannot be used.
    pub fn connect_lazy(self) -> Result<Client, Error> {
        let (nodes, views) = self.build_nodes()?;
        Ok(self.start_client(nodes, views))
    }

    fn build_nodes(&self) -> Result<(Nodes, watch::Sender<Arc<topology::View>>), Error> {
        if self.deadline.is_zero() || self.deadline > DEADLINE_MAX {
            let text = format!(
                "the deadline is {} s, expected more than 0 and at most {} s",
                self.deadline.as_secs_f64(),
                DEADLINE_MAX.as_secs()
            );
            return Err(Error::new(Code::Invalid, text));
        }
        let (views, view) = watch::channel(Arc::default());
        // The path of a socket may contain commas.
        let is_list = !self.server.starts_with("unix:");
        let seeds: Vec<String> = self
            .server
            .split(|c| is_list && c == ',')
            .map(str::trim)
            .filter(|s| !s.is_empty())
            .map(str::to_owned)
            .collect();
        let transport = Transport::new(&seeds, &self.token, &self.tls)?;
        Ok((Nodes::new(&seeds, transport, self.deadline, view)?, views))
    }

    fn start_client(self, nodes: Nodes, views: watch::Sender<Arc<topology::View>>) -> Client {
        let nodes = Arc::new(nodes);
        let (sender, submits) = mpsc::channel(SUBMIT_CHANNEL_CAPACITY);
        let trouble = LinkError::default();
        tokio::spawn(topology::watch(Arc::downgrade(&nodes), views));
        tokio::spawn(sender::run(nodes.clone(), submits, trouble.clone()));
        Client {
            nodes,
            workspace: self.workspace.into(),
            deadline: self.deadline,
            server: self.server.into(),
            sender,
            queue_bytes: Arc::new(Semaphore::new(MAX_QUEUED_BYTES)),
            link_error: trouble,
            ordering: Arc::default(),
            show_report_progress: None,
        }
    }
}
