//! Runs previews and reviews on every core, at a low priority so that signals keep their latency.

use crate::executions::run_blocking_read;
use sojourn_cluster::background;
use sojourn_engine::catalog::rehearsal::with_current_rehearsal;
use std::sync::LazyLock;
use tokio::runtime::Handle;
use tonic::Status;

/// The number of threads that a scan may use.
pub(crate) fn thread_count() -> usize {
    static CORES: LazyLock<usize> =
        LazyLock::new(|| std::thread::available_parallelism().map_or(1, usize::from));
    *CORES
}

/// Runs `work` on a low-priority thread. Threads that it starts inherit the priority.
pub async fn run_at_low_priority<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Status> {
    run_blocking_read(move || run_at_low_priority_blocking(work)).await
}

/// Runs `worker` on one low-priority thread for each core. This blocks.
pub(crate) fn run_on_each_core(worker: &(dyn Fn() + Sync)) -> Result<(), Status> {
    run_at_low_priority_blocking(|| {
        std::thread::scope(|scope| {
            for _ in 1..thread_count() {
                // If a thread cannot be started, the others do its share.
                let _ =
                    std::thread::Builder::new().spawn_scoped(scope, with_callers_context(worker));
            }
            worker();
        });
    })
}

/// Carries the caller's runtime and rehearsal over to another thread. Reading a merged customer's
/// other records needs the runtime.
fn with_callers_context<T>(work: impl FnOnce() -> T) -> impl FnOnce() -> T {
    let runtime = Handle::current();
    with_current_rehearsal(move || {
        let _entered = runtime.enter();
        work()
    })
}

fn run_at_low_priority_blocking<T: Send>(work: impl FnOnce() -> T + Send) -> Result<T, Status> {
    background::run(with_callers_context(work))
        .map_err(|error| Status::internal(format!("cannot start a thread: {error}")))
}
