//! Runs long computations at a low priority, so that signals keep their latency.

use tokio::sync::oneshot;
use tonic::Status;

/// Runs `work` on a new thread. It continues even if the caller stops waiting.
pub(super) async fn run<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Status> {
    let (sender, result) = oneshot::channel();
    // A thread cannot raise its priority again, so it must not come from a shared pool.
    let thread = std::thread::Builder::new().name("sojourn-report".to_owned());
    let started = thread.spawn(move || {
        // Only Linux applies this to the calling thread alone. If it fails, the work merely competes with signals.
        #[cfg(target_os = "linux")]
        let _ = rustix::process::nice(10);
        drop(sender.send(work()));
    });
    started.map_err(|error| Status::internal(format!("cannot start a thread: {error}")))?;
    result
        .await
        .map_err(|_| Status::internal("the report failed unexpectedly"))
}
