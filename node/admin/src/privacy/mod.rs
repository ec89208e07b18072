//! Exports and erases customers across the cluster. `docs/decisions/0015-erasure.md` explains the
//! design.
//!
//! Both begin with a `scan` for the records that carry the identifier, of which `subject` chooses
//! the person's own. An erasure starts as an entry in the catalog (`request`). The catalog's owner
//! then finds and erases the customer's records (`records`, `coordinator`) through their shards'
//! owners (`peer`, `shard`). Each node clears its memory and rewrites its files (`purge`), and the
//! `receipt` reports how far all of this has come. `copies` covers the data outside customers'
//! records. `lists` erases the rows of a file, and `retention` erases inactive customers.

mod account_values;
mod coordinator;
mod copies;
mod downloads;
pub(crate) mod export;
mod lists;
pub(crate) mod peer;
mod purge;
mod purge_turn;
pub(crate) mod receipt;
mod records;
mod register;
pub(crate) mod request;
mod retention;
mod scan;
mod search;
pub(crate) mod service;
mod settings;
mod shard;
mod subject;

pub(crate) use register::register;

use crate::backups::leftovers::LeftoverBackups;
use parking_lot::Mutex;
use sojourn_engine::catalog::cluster::ClusterState;
use sojourn_engine::history::Store;
use sojourn_journey::data::time::Span;
use sojourn_node_runtime::config;
use sojourn_node_runtime::registry::{Caches, Registry};
use sojourn_proto::stored::Erasure;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use tokio::sync::Notify;

pub use request::erase_workspace;

/// A node waits this long before it asks for its turn to purge, so that one rewrite of its files
/// serves many erasures.
const MIN_PURGE_DELAY: Span = Span::from_seconds(16 * 3_600);
/// Receipts promise that running nodes have started their purge this long after the request.
const MAX_PURGE_DELAY: Span = Span::from_seconds(20 * 3_600);

/// What a node needs for erasures.
pub struct ErasureResources {
    dir: PathBuf,
    history: Arc<Store>,
    backup: config::Backup,
    leftovers: Arc<LeftoverBackups>,
    /// Why this node's last purge failed; empty if it did not.
    problem: Mutex<String>,
    /// Whether this node has, or is claiming, the turn to purge.
    purging: AtomicBool,
    /// Wakes the coordinator for a new erasure.
    requested: Arc<Notify>,
    /// The other features' copies of customer data.
    caches: Caches,
}

impl ErasureResources {
    fn new(registry: &Registry<'_>, leftovers: Arc<LeftoverBackups>) -> ErasureResources {
        ErasureResources {
            dir: registry.config.data.dir.clone(),
            history: registry.api.catalog.history().clone(),
            backup: registry.config.backup.clone(),
            leftovers,
            problem: Mutex::default(),
            purging: AtomicBool::new(false),
            requested: Arc::default(),
            caches: registry.caches.clone(),
        }
    }
}

/// The ID of the latest membership change; `None` while it is in progress. Moving a replica can
/// copy erased data from a node that has not purged to one that has, so a purge counts only until
/// the next change.
fn last_membership_change_id(cluster: &ClusterState) -> Option<String> {
    match &cluster.change {
        None => Some(String::new()),
        Some(change) => (change.ended_at > 0).then(|| change.id.clone()),
    }
}

/// When a node purged, if that still counts.
fn purged_at(erasure: &Erasure, node: u64, change: Option<&str>) -> Option<i64> {
    let found = erasure.nodes.iter().find(|listed| listed.node == node)?;
    let counts = erasure.settled_at > 0 || change == Some(found.change.as_str());
    (found.purged_at > 0 && counts).then_some(found.purged_at)
}
