//! The log entry, response and snapshot types for openraft.

use crate::checkpoint::{CheckpointStore, Pin};
use crate::format::Manifest;
use crate::id::{NodeId, Position};
use crate::machine::{EntryKind, Machine};
use bytes::Bytes;
use std::sync::Arc;

/// The payload of a log entry. Cheap to clone.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Proposal {
    pub kind: EntryKind,
    pub body: Bytes,
}

/// The state machine's reply to an entry.
#[derive(Debug, Clone, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Reply(pub Bytes);

/// A completed checkpoint that can be sent to another replica.
#[derive(Clone)]
pub struct SnapshotHandle {
    pub(crate) manifest: Option<Manifest>,
    pub(crate) store: Arc<dyn CheckpointStore>,
    /// The state machine whose history is sent with the checkpoint.
    pub(crate) machine: Option<Arc<dyn Machine>>,
    /// Prevents the checkpoint's chunks from being deleted while this handle exists.
    pub(crate) _pin: Option<Arc<Pin>>,
    /// Whether the chunks are already in the store of the replica that will install them.
    pub(crate) own: bool,
}

impl std::fmt::Debug for SnapshotHandle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SnapshotHandle").field("manifest", &self.manifest).finish_non_exhaustive()
    }
}

openraft::declare_raft_types!(
    pub TypeConfig:
        D = Proposal,
        R = Reply,
        NodeId = NodeId,
        // The catalog stores the addresses, so a membership needs only node IDs.
        Node = openraft::EmptyNode,
        Entry = openraft::Entry<TypeConfig>,
        SnapshotData = SnapshotHandle,
        AsyncRuntime = crate::runtime::Runtime,
);

pub(crate) type Raft = openraft::Raft<TypeConfig>;
pub(crate) type LogId = openraft::LogId<NodeId>;
pub(crate) type Entry = openraft::Entry<TypeConfig>;
pub(crate) type Vote = openraft::Vote<NodeId>;
pub(crate) type StorageError = openraft::StorageError<NodeId>;
pub(crate) type StorageIoError = openraft::StorageIOError<NodeId>;
pub(crate) type Membership = openraft::Membership<NodeId, openraft::EmptyNode>;
pub(crate) type StoredMembership = openraft::StoredMembership<NodeId, openraft::EmptyNode>;
pub(crate) type SnapshotMeta = openraft::SnapshotMeta<NodeId, openraft::EmptyNode>;

impl From<LogId> for Position {
    fn from(id: LogId) -> Self {
        Position { term: id.leader_id.term, node: id.leader_id.node_id, index: id.index }
    }
}

impl From<Position> for LogId {
    fn from(at: Position) -> Self {
        LogId::new(openraft::CommittedLeaderId::new(at.term, at.node), at.index)
    }
}
