//! Tracks which process is admitted as each node. Raft is safe only if a single process with a
//! single history votes under each ID, so frames pass only between admitted processes.

use crate::id::NodeId;
use parking_lot::RwLock;
use std::collections::BTreeMap;

/// Why a greeting is not accepted.
#[derive(Debug, thiserror::Error)]
pub(super) enum GreetingError {
    /// The sender's process has not been admitted under its node ID yet, which is normal just after
    /// a node starts.
    #[error("the two processes have not been introduced yet")]
    NotAdmitted,
    #[error("{0}")]
    Stranger(String),
}

/// The process that is currently admitted for each node ID.
#[derive(Debug, Default)]
pub struct Admission {
    own: u64,
    admitted: RwLock<BTreeMap<NodeId, u64>>,
}

impl Admission {
    /// Creates an empty list for the process whose ID is `own`.
    pub fn new(own: u64) -> Admission {
        Admission { own, ..Admission::default() }
    }

    pub(super) fn own_process_id(&self) -> u64 {
        self.own
    }

    pub(super) fn admit(&self, node: NodeId, start: u64) {
        self.admitted.write().insert(node, start);
    }

    /// Whether the process with ID `start` may act as `node`. A list without an ID of its own
    /// admits every process.
    pub fn admits(&self, node: NodeId, start: u64) -> bool {
        self.own == 0 || self.admitted.read().get(&node) == Some(&start)
    }
}
