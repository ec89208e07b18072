//! Ensures that there is one cluster, and one process for each of its nodes.
//!
//! A node with a new data directory joins or creates a cluster ([`newcomer`]). It then records its
//! own starts and those of other nodes ([`peers_file`]). When two processes find each other
//! ([`search`]), they compare these records before cooperating ([`introductions`]). A node
//! does not start beside a release that is too old (`older_peers`). See
//! docs/decisions/0007-identity.md.

pub mod env;
pub mod founder;
pub mod introductions;
pub mod newcomer;
pub(crate) mod older_peers;
pub mod peers_file;
pub mod search;

use env::Connection;
use sojourn_cluster::transport::dial::describe_error_chain;
use sojourn_proto::cluster::Introduction;
use std::time::Duration;
use tonic::Status;

/// The timeout for an introduction.
const INTRODUCTION_TIMEOUT: Duration = Duration::from_millis(1_500);

/// Asks a peer for its identity, without revealing ours.
async fn fetch_identity(channel: &dyn Connection) -> Result<Introduction, Status> {
    introduce(channel, Introduction::default(), INTRODUCTION_TIMEOUT).await
}

async fn introduce(
    channel: &dyn Connection,
    own: Introduction,
    within: Duration,
) -> Result<Introduction, Status> {
    match tokio::time::timeout(within, channel.introduce(own)).await {
        Ok(answer) => answer,
        Err(_) => Err(Status::unavailable("no response in time")),
    }
}

/// Why a call to another node failed, with its causes.
pub(crate) fn describe_failure(status: &Status) -> String {
    std::error::Error::source(status)
        .map_or_else(|| status.message().to_owned(), describe_error_chain)
}

/// The peer address of the process that introduces itself.
fn address_of(other: &Introduction) -> &str {
    other.starts.last().map_or("", |start| &start.peer)
}
