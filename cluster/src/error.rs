//! Errors, with messages that tell an operator what to do.

use crate::id::{GroupId, NodeId};
use std::fmt;
use std::path::PathBuf;

/// Why a host or a group could not be opened.
#[derive(Debug, Clone, thiserror::Error)]
pub enum OpenError {
    #[error("{what} failed at {path}: {why}")]
    Io { what: String, path: PathBuf, why: String },
    #[error(
        "the data directory {path} is in use by another process; stop that process, or choose another directory"
    )]
    Locked { path: PathBuf },
    /// Stored data cannot be trusted. Nothing was changed.
    #[error("{what} at {where_}: {consequence}; {todo}")]
    Damaged {
        what: String,
        /// The file and offset.
        where_: String,
        /// The effect on this node.
        consequence: String,
        /// Advice for the operator.
        todo: String,
    },
    #[error("setting {name}: {why}")]
    Config { name: String, why: String },
    /// The state machine could not restore its state or replay its log.
    #[error("{group} cannot be opened: {why}")]
    Machine { group: GroupId, why: String },
    #[error("{group} is already open")]
    AlreadyOpen { group: GroupId },
    /// Deleting the group on this node was interrupted, so what remains is not a valid state.
    #[error("{group} was only partly deleted on this node; finish deleting it before rejoining it")]
    HalfForgotten { group: GroupId },
    /// The host has stopped because a write failed.
    #[error("the node has stopped: {0}")]
    Failed(Failure),
}

/// An error from closing or deleting a group. Repeating the call resumes the operation.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ForgetError {
    /// The group is still in use. If it was open, it has stopped participating in Raft.
    #[error("{group} is still in use: {why}; try again")]
    Busy { group: GroupId, why: String },
    #[error("the checkpoints of {group} cannot be removed: {why}")]
    Store { group: GroupId, why: String },
    /// The host has stopped because a write failed.
    #[error("the node has stopped: {0}")]
    Failed(Failure),
}

impl OpenError {
    pub(crate) fn io(what: &str, path: impl Into<PathBuf>, why: impl fmt::Display) -> Self {
        OpenError::Io { what: what.to_owned(), path: path.into(), why: why.to_string() }
    }
}

/// A failed write or fsync. The node acknowledges nothing further and must stop.
///
/// The write is never retried, because after a failed fsync the files' contents are unknown until
/// they are reread.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    /// The failed operation and the operating system's error.
    pub what: String,
    pub where_: String,
    /// Advice for the operator.
    pub todo: String,
    /// Whether the stored data is wrong, so that a restart does not help.
    pub is_damage: bool,
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}; {}", self.what, self.where_, self.todo)
    }
}

/// Why an entry was not, or may not have been, applied.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// This node does not own the group. The entry was not appended.
    #[error("this node does not own the group{}", match leader { Some(n) => format!("; node {n} leads it"), None => "; its leader is unknown".to_owned() })]
    NotOwner {
        /// The current leader, if known.
        leader: Option<NodeId>,
    },
    /// The entry was submitted to Raft, and may have been applied or may still be.
    #[error("outcome unknown: {why}")]
    Unknown { why: String },
    /// The entry exceeds the size limit and was not appended.
    #[error("the entry has {bytes} bytes, the limit max_entry_bytes is {limit}")]
    TooLarge { bytes: usize, limit: usize },
    /// The group is closed on this node. The entry was not appended.
    #[error("the group is closed on this node: {reason}")]
    Closed { reason: String },
}

/// A failed checkpoint. The log keeps its entries, and the checkpoint is retried.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CheckpointError {
    /// The history before the cut could not be made durable.
    #[error("history could not be written: {0}")]
    History(String),
    #[error("the checkpoint store failed: {0}")]
    Store(String),
    /// The stored checkpoint is corrupt.
    #[error("the checkpoint is damaged: {0}")]
    Damaged(String),
    /// The machine panicked.
    #[error("the state machine panicked: {0}")]
    Machine(String),
    /// The group or the host is closed.
    #[error("the group is closed")]
    Closed,
}

/// The remedy for every kind of damage on a node with peers.
pub const REBUILD_ADVICE: &str = "run `sojourn repair --apply`, which makes the node rejoin and rebuilds its data from its peers";

/// Builds the advice for corrupt data; `alone` is the advice for a single node.
pub fn damage_advice(alone: &str) -> String {
    format!("on a single node, {alone}; in a cluster, {REBUILD_ADVICE}")
}

/// The text of a caught panic.
pub(crate) fn panic_text(panic: &(dyn std::any::Any + Send)) -> String {
    if let Some(text) = panic.downcast_ref::<&str>() {
        (*text).to_owned()
    } else if let Some(text) = panic.downcast_ref::<String>() {
        text.clone()
    } else {
        "a panic without a message".to_owned()
    }
}
