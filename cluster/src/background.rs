//! Runs long computations at a low priority, so that signals keep their latency.

use std::io;

/// Runs `work` on a new thread with a low priority, and blocks until it is done. Threads that it
/// starts inherit the priority.
///
/// # Errors
/// The thread cannot be started.
///
/// # Panics
/// If `work` does.
pub fn run<T: Send>(work: impl FnOnce() -> T + Send) -> io::Result<T> {
    // A thread cannot raise its priority again, so it must not come from a shared pool.
    let thread = std::thread::Builder::new().name("sojourn-back".to_owned());
    std::thread::scope(|scope| {
        let running = thread.spawn_scoped(scope, || {
            // Only Linux applies this to the calling thread alone. If it fails, the work merely
            // competes with signals.
            #[cfg(target_os = "linux")]
            let _ = rustix::process::nice(10);
            work()
        })?;
        let ended = running.join();
        Ok(ended.unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    })
}
