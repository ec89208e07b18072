//! What a listener knows about the other end of a connection.

use std::net::SocketAddr;
use std::sync::Arc;

/// Listeners put this into the extensions of each request.
#[derive(Clone, Debug, Default)]
pub struct Connection {
    /// The client's address, or the one that a trusted proxy reports for this request. The admin
    /// socket has none.
    pub address: Option<SocketAddr>,
    /// Whether the connection uses TLS.
    pub tls: bool,
    /// The DNS names and URIs in the client's verified certificate.
    pub certificate_names: Arc<[String]>,
    /// Whether the owner of the data directory connected through the admin socket.
    pub socket_owner: bool,
}
