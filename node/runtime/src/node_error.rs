//! The reasons that a node cannot start or has to stop, which determine the exit code of
//! `sojourn serve`.

use crate::folder::FolderError;
use sojourn_cluster::transport::dial::describe_error_chain;
use sojourn_cluster::{Failure, OpenError};
use sojourn_proto::legacy::PeerError;
use std::net::SocketAddr;

/// Why a node cannot start, or had to stop.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    /// The data folder.
    #[error(transparent)]
    Folder(#[from] FolderError),
    /// Log or checkpoints.
    #[error("{0}")]
    Open(OpenError),
    /// History.
    #[error(transparent)]
    History(#[from] sojourn_engine::history::HistoryError),
    /// A listening address could not be bound.
    #[error(
        "cannot listen on {address} ({what}): {why}; choose another with --{what} ADDRESS:PORT"
    )]
    Listen {
        address: SocketAddr,
        /// The flag that sets the address.
        what: &'static str,
        why: std::io::Error,
    },
    /// A write or a sync failed while running.
    #[error("{0}")]
    Failed(Failure),
    /// Another node has seen a later state of this folder.
    #[error("{why}")]
    OlderCopy {
        why: String,
        /// That node's peer address.
        witness: String,
    },
    /// The folder is a running node's copy, or would make a second cluster.
    #[error("{0}")]
    Refused(String),
    /// The cluster has removed this node.
    #[error("{0}")]
    Removed(String),
    /// The configuration is incomplete or invalid.
    #[error("{0}")]
    Usage(String),
    #[error("{0}")]
    Other(String),
}

impl NodeError {
    /// Wraps any other error together with its causes, which many messages omit.
    pub fn other(error: &dyn std::error::Error) -> NodeError {
        NodeError::Other(describe_error_chain(error))
    }

    /// Decodes another node's refusal. `otherwise` makes the error for anything but a removal.
    pub(crate) fn from_refusal(why: String, otherwise: fn(String) -> NodeError) -> NodeError {
        match PeerError::parse(&why) {
            Some(PeerError::Removed) => NodeError::Removed(why),
            _ => otherwise(why),
        }
    }

    /// Whether the cluster has removed this node.
    pub fn is_removal(&self) -> bool {
        matches!(self, NodeError::Removed(_))
    }

    /// Whether the stored data is wrong, as opposed to a disk that is full or refuses a write.
    pub fn is_damage(&self) -> bool {
        match self {
            NodeError::Folder(folder) => folder.is_damage(),
            NodeError::Open(error) => {
                matches!(error, OpenError::Damaged { .. } | OpenError::Machine { .. })
            }
            NodeError::History(error) => error.is_damage(),
            NodeError::Failed(failure) => failure.is_damage,
            NodeError::OlderCopy { .. } => true,
            NodeError::Listen { .. }
            | NodeError::Refused(_)
            | NodeError::Removed(_)
            | NodeError::Usage(_)
            | NodeError::Other(_) => false,
        }
    }

    /// Whether data is damaged or unsafe (exit 5).
    pub fn is_data_error(&self) -> bool {
        match self {
            NodeError::Folder(folder) => folder.has_unusable_data,
            NodeError::Open(OpenError::Locked { .. } | OpenError::Config { .. }) => false,
            NodeError::Open(_)
            | NodeError::History(_)
            | NodeError::OlderCopy { .. }
            | NodeError::Refused(_)
            | NodeError::Failed(_) => true,
            NodeError::Listen { .. }
            | NodeError::Removed(_)
            | NodeError::Usage(_)
            | NodeError::Other(_) => false,
        }
    }
}

#[cfg(test)]
mod tests;
