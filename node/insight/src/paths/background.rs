//! Runs a report at a low priority, so that signals keep their latency.

use sojourn_cluster::background;
use tonic::Status;

/// Runs `work` on a new thread. It continues even if the caller stops waiting.
pub(super) async fn run<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Status> {
    tokio::task::spawn_blocking(|| background::run(work))
        .await
        .map_err(|_| Status::internal("the report failed unexpectedly"))?
        .map_err(|error| Status::internal(format!("cannot start a thread: {error}")))
}
