//! The Batches service, which applies one operation to all executions that match a filter.

pub(crate) mod change;
pub(crate) mod coordinator;
mod counts;
mod enrol;
pub(crate) mod estimate;
pub(crate) mod preview;
pub(crate) mod reach;
pub(crate) mod read;
mod register;
mod review;
pub(crate) mod validate;

pub(crate) use register::register;

use sojourn_engine::catalog::CatalogState;
use sojourn_node_runtime::errors::with_reason;
use sojourn_node_runtime::service;
use sojourn_proto::stored::CatalogBatch;
use tonic::{Code, Status};

service!(BatchesService {
    /// Lets this node scan one shard for a list at a time, which leaves the other processors to
    /// signals.
    scans: std::sync::Arc<tokio::sync::Semaphore>,
    /// Limits the threads that review members to one for each core.
    review_threads: std::sync::Arc<tokio::sync::Semaphore>,
    /// The same for samples, so that an estimate never waits for an exact count.
    sample_threads: std::sync::Arc<tokio::sync::Semaphore>,
    /// The counts of members that a repeated request continues.
    counts: std::sync::Arc<counts::UnfinishedCounts>,
});

/// Finds one of a workspace's batches.
fn find<'a>(
    state: &'a CatalogState,
    workspace: &str,
    number: u64,
) -> Result<&'a CatalogBatch, Status> {
    let found = state.batches.get(number);
    found.filter(|b| b.workspace == workspace).ok_or_else(|| {
        let text = format!(
            "there is no batch {number} in workspace {workspace}; list them with `sojourn batch list`"
        );
        with_reason(Code::NotFound, "not_found", text)
    })
}
